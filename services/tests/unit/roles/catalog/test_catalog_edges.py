"""Edge cases of the catalog: digests, paging, limits, cluster time and order group registration."""

import json
from unittest.mock import ANY

import pytest

from emporium.core.contracts.messages.catalog_requests import (
    SELL,
    AskLedgerLength,
    ChangeItem,
    ForwardChange,
    ItemChanged,
    ItemList,
    ItemMissing,
    LedgerLength,
    OrdersRegistered,
    QueryItem,
    QueryTopic,
    RequestTake,
    TakeFenced,
)
from emporium.core.contracts.messages.failures import Malformed, NotLeader, Overloaded
from emporium.core.contracts.rules import limits
from emporium.core.ledger.json_text import BadState
from emporium.core.replication import wire
from emporium.roles.catalog.idempotency.outcomes import Outcomes
from emporium.roles.catalog.idempotency.refusals import COST_BYTES, KEEP_MS
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.items.inventory import LIST_BYTES, Inventory, view_of
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.fakes.fake_context import FakeContext, Replica
from tests.support.in_memory.catalog_data import (
    DATA,
    START,
    change,
    open_catalog,
    register,
    take,
    take_stock,
)

DIGESTS = (
    "e74b3dba050351a0b1c16886bf5567c7",
    "ea942ecd3dabf8ff3a7710b7a134d621",
    "bbc67d52f4a9a1a27a05893a6ec449d6",
)
LONG = "x" * (limits.TEXT_LIMIT + 1)


def test_the_inventory_digest_depends_only_on_the_current_items() -> None:
    """A replica that loads a snapshot must get the digest of the replica that wrote it."""
    state = open_catalog()
    for number in range(3):
        state.apply(3 + number, take(f"r{number}"))
    state.apply(6, change("c", "2", 7, 1))
    copy = Inventory()
    copy.load(state.inventory.rows())
    assert copy.digest == state.inventory.digest != Inventory().digest
    assert len(copy) == len(state.inventory) == 3
    book = state.inventory.get("2")
    assert book is not None
    before = state.inventory.digest
    state.inventory.change(book, 8, None)
    assert state.inventory.digest != before
    state.inventory.change(book, 7, None)
    assert state.inventory.digest == before


def shop(count: int, title: str = "t", topics: int = 1) -> Inventory:
    """Items 0, 1, 2 …, their topics in turn."""
    books = Inventory()
    books.load(
        [str(number), title, f"topic {number % topics}", 1, 5, 0, 0, 0, 5]
        for number in range(count)
    )
    return books


def pages_of(books: Inventory, topic: str = "", limit: int = 0) -> list[list[str]]:
    """The items of all pages, page by page."""
    pages, after = [], ""
    while True:
        page = books.page(topic, after, limit)
        assert page is not None
        pages.append([book.item for book in page[0]])
        after = page[1]
        if not after:
            return pages
        assert after == pages[-1][-1]


@pytest.mark.parametrize("limit", [1, 2, 3, 7, 8, 9])
def test_the_pages_of_an_item_list_contain_every_item_once_and_in_order(limit: int) -> None:
    books = shop(8, topics=3)
    for topic in ("", "topic 0", "topic 2", "none"):
        whole = [book.item for book in books.topic(topic)]
        pages = pages_of(books, topic, limit)
        assert [item for page in pages for item in page] == whole
        assert all(len(page) == limit for page in pages[:-1])
        assert len(pages[-1]) <= limit
        assert pages[-1] or not whole


@pytest.mark.full
@pytest.mark.parametrize("title", ["t", '"' * 200, "東" * 200, "\U0001f600" * 200])
def test_an_item_list_page_stays_below_its_byte_limit_even_with_long_titles(title: str) -> None:
    """A store of ordinary size still needs only one page."""
    books = shop(20_000, title)
    pages = pages_of(books)
    assert sum(len(page) for page in pages) == 20_000
    page = books.page("", "", 0)
    assert page is not None
    views = tuple(view_of(book, 2**53) for book in page[0])
    size = len(wire.encode(ItemList("", views, 2**53, page[1])).encode())
    assert LIST_BYTES / 5 < size < LIST_BYTES
    assert len(pages_of(shop(400))) == 1


def test_an_item_larger_than_the_byte_limit_of_a_list_page_gets_its_own_page() -> None:
    """Otherwise paging would make no progress."""
    assert [len(page) for page in pages_of(shop(3, "x" * LIST_BYTES))] == [1, 1, 1]


@pytest.mark.parametrize("after", ["9", "1 "])
def test_a_page_cursor_that_is_not_an_item_id_is_malformed(after: str) -> None:
    assert shop(3).page("", after, 0) is None
    state = open_catalog()
    replica = Replica(state, CatalogService(state), FakeContext())
    replica.ask(QueryTopic("", "linearizable", after))
    replica.confirm()
    (said,) = replica.context.said
    assert said.payload == Malformed("after", ANY)


def test_the_idempotency_tables_digest_depends_only_on_its_unexpired_entries() -> None:
    table, young = Outcomes(), Outcomes()
    assert table.digest == 0
    table.add("a", START, ("m",), Malformed("x", "y"))
    table.add("b", START + 5, ("change", "9", 1, None), ItemMissing("9", 3))
    young.add("b", START + 5, ("change", "9", 1, None), ItemMissing("9", 3))
    assert table.digest != young.digest
    table.age(START + KEEP_MS - 1)
    assert len(table) == 2
    assert table.next_free == START + KEEP_MS
    table.age(START + KEEP_MS)
    assert (len(table), table.digest) == (1, young.digest)
    copy = Outcomes()
    ((_, rows),) = table.pages(())
    copy.load(json.loads(f"[{rows}]"), table.deleted)
    assert (copy.digest, copy.find("b")) == (young.digest, table.find("b"))
    table.age(START + 5 + KEEP_MS)
    assert (table.digest, table.next_free) == (0, 0)


def test_the_idempotency_table_is_full_exactly_at_its_limit() -> None:
    table = Outcomes(limit=2)
    for name, full in (("a", False), ("b", True)):
        table.add(name, START, ("m",), Malformed("x", "y"))
        assert table.full is full


def test_an_item_change_advances_cluster_time_and_expires_day_old_idempotency_keys() -> None:
    """Cluster time never goes back, and outcomes expire after a day."""
    state = open_catalog()
    state.apply(3, change("c1", "1", 5, None, stamp=START + 9))
    assert state.stamp == START + 9
    state.apply(4, change("c2", "1", 6, None, stamp=START + 3))
    assert state.stamp == START + 9
    assert isinstance(state.apply(5, change("c1", "1", 5, None)).fact, ItemChanged)
    assert state.inventory.text().count('"price":6') == 1
    state.apply(6, change("c3", "1", 7, None, stamp=START + 9 + KEEP_MS))
    assert len(state.outcomes) == 1


@pytest.mark.parametrize(
    ("price", "stock", "good"),
    [(0, 0, True), (1, 0, True), (-1, 1, False), (1, -1, False), (1.0, 1, False), (1, True, False)],
)
def test_initial_prices_and_stocks_must_be_non_negative_integers(
    price: object, stock: object, *, good: bool
) -> None:
    item = {"item": "1", "title": "One", "topic": "a", "price": price, "stock": stock}
    data = json.dumps({"items": [item]})
    if good:
        assert len(open_catalog(data).inventory) == 1
    else:
        with pytest.raises((BadState, RuntimeError)):
            CatalogState().start(data)


@pytest.mark.parametrize(
    ("asked", "field"),
    [
        (ChangeItem("", 5, None, "c"), "item"),
        (ChangeItem(LONG, 5, None, "c"), "item"),
        (ChangeItem("1", 5, None, ""), "request_id"),
        (ChangeItem("1", 5, None, LONG), "request_id"),
        (ChangeItem("1", None, None, "c"), "price"),
        (ChangeItem("1", -1, None, "c"), "price"),
        (ChangeItem("1", limits.PRICE_LIMIT + 1, None, "c"), "price"),
        (ChangeItem("1", None, limits.QUANTITY_LIMIT + 1, "c"), "restock"),
        (ChangeItem("1", None, -limits.QUANTITY_LIMIT - 1, "c"), "restock"),
        (ChangeItem("1", 0, 0, "c"), ""),
        (ChangeItem("x" * limits.TEXT_LIMIT, limits.PRICE_LIMIT, None, "c"), ""),
        (ChangeItem("1", None, -limits.QUANTITY_LIMIT, "c"), ""),
    ],
)
def test_each_field_of_an_item_change_is_checked_against_its_limits(
    asked: ChangeItem, field: str
) -> None:
    problem = limits.change_problem(asked)
    assert (problem.field if problem else "") == field


def test_a_new_order_cluster_can_register_with_a_lower_epoch_and_locks_out_the_old_one() -> None:
    """Epochs are compared only within a group."""
    state = open_catalog()
    assert state.apply(3, register(epoch=9)).fact == OrdersRegistered(START)
    assert isinstance(state.apply(4, register(epoch=8)).fact, TakeFenced)
    assert state.apply(5, register("another", epoch=1)).fact == OrdersRegistered(START)
    for group in ("", "order-group"):
        assert isinstance(state.apply(6, register(group, epoch=99)).fact, TakeFenced)
    assert isinstance(state.apply(7, take("r1")).fact, TakeFenced)


def test_an_item_change_is_rejected_as_overloaded_until_the_idempotency_table_has_space() -> None:
    """The response says how long to wait, and the idempotency key stays unused."""
    state = open_catalog()
    state.outcomes.limit = 1
    state.apply(3, change("c1", "1", 5, None))
    full = state.apply(4, change("c2", "1", 6, None, stamp=START + 10)).fact
    assert full == Overloaded(KEEP_MS - 10)
    assert state.inventory.text().count('"price":5') == 2  # of items 1 and 3
    later = state.apply(5, change("c2", "1", 6, None, stamp=START + KEEP_MS)).fact
    assert isinstance(later, ItemChanged)


@pytest.mark.parametrize(
    ("quantity", "good"),
    [(0, False), (1, True), (limits.QUANTITY_LIMIT, True), (limits.QUANTITY_LIMIT + 1, False)],
)
def test_a_purchase_quantity_must_be_between_one_and_the_limit(
    quantity: int, *, good: bool
) -> None:
    problem = limits.purchase_problem(take_stock("r1", quantity=quantity))
    assert (problem is None) is good
    assert problem is None or problem.field == "quantity"


def test_state_digests_match_fixed_values_so_that_releases_stay_comparable() -> None:
    """Replicas of different versions are compared by their digests."""
    state = open_catalog()
    assert state.digest() == DIGESTS[0]
    state.apply(3, take("r1"))
    state.apply(4, take("r2", "3"))
    state.apply(5, change("c1", "2", 7, 1))
    assert state.digest() == DIGESTS[1]
    fresh = CatalogState()
    fresh.start(json.dumps({"items": [], "ledger_chain": "base"}))
    assert fresh.digest() == DIGESTS[2]


def test_the_status_reports_sales_and_how_full_the_rejection_table_is() -> None:
    state = open_catalog()
    service = CatalogService(state, refusal_bytes=3 * COST_BYTES)
    assert service.status()["last_sale_timestamp_seconds"] == 0.0
    state.apply(3, take("r0"))
    state.apply(3, take("r1", stamp=START + 5_000))
    state.apply(4, take("r2", "3"))
    status = service.status()
    assert status == status | {
        "sales": 2,
        "last_sale_timestamp_seconds": START / 1000 + 5,
        "refusals": 1,
        "refusals_full_ratio": 0.3333,
    }


def test_a_full_rejection_table_gains_space_as_each_rejection_becomes_a_day_old() -> None:
    """Only a command deletes old rejections, and a sold-out store has no other commands."""
    state = open_catalog()
    replica = Replica(state, CatalogService(state, refusal_bytes=2 * COST_BYTES), FakeContext())
    refused = []
    for number, wait_ms in enumerate((0, 1_000, KEEP_MS - 1_001, 1, 999, 1)):
        replica.wait(wait_ms)
        take_of_none = RequestTake(number + 1, take_stock(f"r{number}", "3"))
        replica.receive(take_of_none, role="order", replica=1)
        refused.append(len(replica.context.proposed))
        replica.commit()
        assert len(state.refusals) <= 2
    assert refused == [1, 1, 0, 1, 0, 1]


@pytest.mark.parametrize("primary", [-1, 0, 2])
def test_a_follower_forwards_an_item_change_only_if_it_knows_another_leader(primary: int) -> None:
    """Otherwise it responds with NotLeader. A leader proposes the change itself."""
    state = open_catalog()
    backup = Replica(state, CatalogService(state), FakeContext(leading=False, leader=primary))
    backup.ask(ChangeItem("1", 5, None, "c"))
    said = [each.payload for each in backup.context.take_said()]
    sent = [call.payload for call in backup.context.calls]
    if primary == 2:
        assert (said, sent) == ([], [ForwardChange(ChangeItem("1", 5, None, "c"))])
    else:
        assert ([type(each) for each in said], sent) == ([NotLeader], [])
    leading = Replica(state, CatalogService(state), FakeContext(leading=True, leader=2))
    leading.ask(ChangeItem("1", 5, None, "c"))
    assert leading.context.calls == []
    assert len(leading.context.proposed) == 1


@pytest.mark.parametrize("within", [False, True])
def test_initial_data_loads_with_the_items_and_sell_back_setting_it_was_written_with(
    within: bool,
) -> None:
    items = CatalogState().start(DATA)
    state = CatalogState()
    assert state.start(data_set(items, sells_within_stock=within)) == items
    assert state.sells_within_stock is within


def test_queries_count_both_purchases_and_sell_backs_in_traded_units_and_ledger_length() -> None:
    """Traded units include both purchases and sell-backs."""
    state = open_catalog()
    state.apply(3, take("r1", "2", 3))
    state.apply(4, take("r2", "2", 2, side=SELL))
    replica = Replica(state, CatalogService(state), FakeContext())
    said = []
    for query in (QueryItem("2", "linearizable"), AskLedgerLength()):
        replica.ask(query)
        replica.confirm()
        said += [each.payload for each in replica.context.take_said()]
    assert said[0].traded == 5
    assert said[1] == LedgerLength(2)
