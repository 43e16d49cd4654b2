"""The files that people compare: what is in them, and when they are written."""

from pathlib import Path

import pytest

from emporium.contracts.csv_table import Table
from emporium.contracts.edition import Edition
from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.tables import order_lines
from emporium.core.node import table_writer
from emporium.core.node.table_writer import PAGES, TableWriter
from emporium.core.ops.errors import NotServing
from emporium.editions import find_edition
from emporium.roles.catalog.service import CatalogService
from emporium.roles.order import audit_queries
from tests.support.fakes.fake_context import Replica
from tests.support.in_memory.catalog_data import open_catalog, take
from tests.support.in_memory.paired_states import PairedStates

HEADER = "order_no,name,quantity,price\n"
PAGE = 2


class Catalog:
    """Asks the service of a catalog."""

    def __init__(self) -> None:
        self.state = open_catalog()
        self.replica = Replica(self.state, CatalogService(self.state))

    def ask(self, payload: object, _timeout_ms: float) -> tuple[object, dict[str, float]]:
        """The reply, without an activity."""
        self.replica.ask(payload)
        assert not self.replica.context.activity
        return self.replica.context.take_said()[0].payload, {}


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    """Two ledger rows per page."""
    monkeypatch.setattr(audit_queries, "PAGE_ROWS", PAGE)


class Orders(PairedStates):
    """Answers as an order replica, two orders a page. It serves when `serving`."""

    def __init__(self, count: int, level: int = 2) -> None:
        super().__init__(level=level)
        self.count = count
        self.serving = True
        self.asked: list[int] = []

    def ask(self, payload: object, _timeout_ms: float) -> tuple[object, dict[str, float]]:
        """One page."""
        if not self.serving:
            raise NotServing("not yet")
        self.asked.append(payload.row)
        for number in range(self.catalog.ledger.orders, self.count):
            self.apply(take(f"r{number}", "1", 2))
        self.record()
        return audit_queries.respond(self.order, 0, payload), {}


def rows(count: int) -> str:
    """The file with so many orders."""
    return HEADER + "".join(f"{number},1,2,25.99\n" for number in range(1, count + 1))


def edition() -> Edition:
    """Any."""
    return find_edition("bookstore")


def test_the_items_are_written_as_they_are_applied(tmp_path: Path) -> None:
    """The file changes with the stock."""
    catalog = Catalog()
    writer = TableWriter(catalog, "catalog", 1, edition(), tmp_path)
    writer.tick()
    file = tmp_path / "catalog1" / "catalog.csv"
    assert file.read_text() == "name,price,stock\n1,10.00,3\n2,20.50,5\n3,0.05,0\n"
    before = file.stat().st_ino
    writer.tick()
    assert file.stat().st_ino == before  # nothing has changed
    catalog.state.apply(3, take("r1", "2", 2))
    writer.tick()
    assert "2,20.50,3\n" in file.read_text()


def test_a_new_store_has_a_header_and_then_all_orders(tmp_path: Path) -> None:
    """Only new orders are asked for; what an earlier process left isn't read."""
    orders = Orders(5)
    orders.serving = False
    writer = TableWriter(orders, "order", 0, edition(), tmp_path)
    writer.tick()
    file = tmp_path / "order0" / "orders.csv"
    assert file.read_text() == HEADER
    orders.serving = True
    writer.tick()
    assert file.read_text() == rows(5)
    orders.count, orders.asked = 6, []
    writer.tick()
    assert (file.read_text(), orders.asked) == (rows(6), [5])
    file.write_text("somebody's own")
    TableWriter(orders, "order", 0, edition(), tmp_path).tick()
    assert file.read_text() == rows(6)


def test_a_long_list_appears_when_it_is_whole(tmp_path: Path) -> None:
    """A replica with many orders reads them in several goes."""
    orders = Orders(PAGE * PAGES + 1)
    writer = TableWriter(orders, "order", 0, edition(), tmp_path)
    writer.tick()
    file = tmp_path / "order0" / "orders.csv"
    assert file.read_text() == HEADER
    writer.tick()
    assert file.read_text() == rows(orders.count)


def test_of_very_many_orders_the_file_has_the_newest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It is the same at a replica that was restarted, and at one that wasn't."""
    monkeypatch.setattr(table_writer, "NEWEST_ORDERS", 4)
    orders = Orders(11)
    writer = TableWriter(orders, "order", 0, edition(), tmp_path)
    for count, first in ((11, 5), (12, 9), (15, 9), (16, 13)):
        orders.count = count
        writer.tick()
        TableWriter(orders, "order", 1, edition(), tmp_path).tick()
        expected = HEADER + rows(count).removeprefix(rows(first - 1))
        files = [tmp_path / f"order{number}" / "orders.csv" for number in range(2)]
        assert [file.read_text() for file in files] == [expected] * 2


def test_dropping_old_orders_reads_no_row_again(tmp_path, monkeypatch):
    """Holds on both sides of the cut are confirmed with it and after it."""
    monkeypatch.setattr(table_writer, "NEWEST_ORDERS", 4)
    orders = Orders(0, level=3)
    writer = TableWriter(orders, "order", 0, edition(), tmp_path)
    for _ in range(7):
        orders.place("0", "1", hold_seconds=9)
    writer.tick()
    for confirmed, listed in (((4, 6), "668"), ((1, 5), "556689")):
        read, orders.asked = orders.order.watermark, []
        for number in confirmed:
            orders.settle(number, "confirmed")
        orders.place("2")
        writer.tick()
        lines = (tmp_path / "order0" / "orders.csv").read_text().splitlines()
        assert [line.split(",")[0] for line in lines[1:]] == list(listed)
        assert min(orders.asked) == read


def test_an_unchanged_replica_is_not_asked(tmp_path):
    """A list that takes several updates is still completed, and a change is noticed."""
    orders = Orders(PAGE * PAGES + 1)
    writer = TableWriter(orders, "order", 0, edition(), tmp_path, version=lambda: orders.count)
    for _ in range(2):
        for _ in range(3):
            writer.tick()
        orders.asked.clear()
        writer.tick()
        assert not orders.asked
        assert (tmp_path / "order0" / "orders.csv").read_text() == rows(orders.count)
        orders.count += 1


def test_a_write_that_fails_is_made_good(tmp_path: Path) -> None:
    """No order is missing or there twice."""
    orders = Orders(3)
    writer = TableWriter(orders, "order", 0, edition(), tmp_path)
    writer.tick()
    hidden = tmp_path / "order0" / ".orders.csv"
    hidden.unlink()
    hidden.mkdir()
    orders.count = 4
    writer.tick()
    file = tmp_path / "order0" / "orders.csv"
    assert file.read_text() == rows(3)
    hidden.rmdir()
    writer.tick()
    assert file.read_text() == rows(4)


def test_only_confirmed_orders_are_listed_with_a_row_per_line(tmp_path):
    """A running replica, a restarted replica and the export agree after every change."""
    orders = Orders(0, level=3)
    writer = TableWriter(orders, "order", 0, edition(), tmp_path)
    for act, expected in (
        (lambda: orders.place("0", "1", hold_seconds=1), []),
        (lambda: orders.apply(take("old form", "2", 2)), ["2,2"]),
        (lambda: orders.place("3", hold_seconds=1), ["2,2"]),
        (lambda: orders.settle(1, "confirmed"), ["1,0", "1,1", "2,2"]),
        (orders.expire, ["1,0", "1,1", "2,2"]),
        (lambda: orders.settle(2, "cancelled"), ["1,0", "1,1"]),
        (lambda: orders.place("4"), ["1,0", "1,1", "4,4"]),
    ):
        act()
        writer.tick()
        TableWriter(orders, "order", 1, edition(), tmp_path).tick()
        text = "".join(f"{row},2,25.99\n" for row in expected)
        assert [file.read_text() for file in tmp_path.glob("*/orders.csv")] == [HEADER + text] * 2
        exported, _ = OrderBook(orders.order.orders).page(0, 9)
        assert order_lines(edition().orders_table, exported) == text


def test_a_name_with_a_comma_is_one_field() -> None:
    """An edition chooses the columns."""
    table = Table("orders.csv", ("type", "name"))
    order = Sale(1, "r1", "Lego, red", 1, "sell", 1, 1, "")
    assert order_lines(table, [order]) == 'sell,"Lego, red"\n'
