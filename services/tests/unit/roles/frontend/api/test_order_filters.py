"""Orders by item and state, and the times in the orders file."""

import csv
import random
from itertools import product
from urllib.parse import urlencode

import pytest

from emporium.core.contracts.messages.shop_requests import ORDER_STATES
from emporium.core.ledger import item_creations, order_scan
from emporium.roles.order import state_reads
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.restarts import restarted
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import cancel, cart, confirm, edit, key
from tests.support.sampling import sampled
from tests.unit.roles.order.test_conference import HALL, create

DIRECTIONS = [("orders", "after", 1), ("ledger", "before", -1)]


@pytest.fixture
def short_scans(monkeypatch):
    """A request reads at most 8 rows, and fewer if they are large."""
    monkeypatch.setattr(order_scan, "STEP_ROWS", 4)
    monkeypatch.setattr(order_scan, "PAGE_BYTES", 700)
    monkeypatch.setattr(item_creations, "SEARCH_ROWS", 8)
    monkeypatch.setattr(state_reads, "_SCAN_STEPS", 2)


def busy_store(level=7):
    """Orders in every state. A customer has the name of an item."""
    store, draw = WiredFrontend(level=level), random.Random(1)
    for item in "ab":
        store.shop.operate(edit(item, stock=99))
    for number in range(1, 25):
        lines = [(item, 1) for item in draw.choice(["a", "a", "b", "ab"])]
        options = {"customer": draw.choice("bc"), "hold_seconds": draw.choice([0, 1, 900])}
        store.shop.ask(cart(*lines, **options))
        store.shop.ask(draw.choice([cancel, confirm])(draw.randint(1, number)))
    store.wait(2_000)
    assert set(store.shop.states()) == set(ORDER_STATES)
    return store


def pages(store, route, cursor, **query):
    """Each page of a list."""
    query = {name: value for name, value in query.items() if value} | {cursor: 0}
    while query[cursor] is not None:
        page = store.client.get(f"/v1/{route}?{urlencode(query)}", headers=OPERATOR).json
        yield page["orders"]
        query[cursor] = page["next"]


def download(store, query="", between_pages=lambda: None):
    """The rows of the orders file."""
    text, path = "", f"/v1/orders.csv?{query}"
    while path:
        response = store.client.get(path, headers=OPERATOR)
        text, path = text + response.text, response.headers.get("Link", "")[1:].partition(">")[0]
        between_pages()
    return list(csv.DictReader(text.splitlines()))


@pytest.mark.usefixtures("short_scans")
@pytest.mark.parametrize("level", sampled([7, 6, pytest.param(5, marks=pytest.mark.long)]))
def test_filtered_order_lists_and_the_csv_export_contain_exactly_the_matching_orders(level):
    """This holds in both directions and wherever the pages end."""
    store = busy_store(level)
    [everything] = pages(store, "orders", "after")
    for item, state, customer in product(["", "b", "b,x,a"], ["", *ORDER_STATES], ["", "b"]):
        expected = [
            order
            for order in everything
            if state in ("", order["state"])
            and customer in ("", order["customer"])
            and (not item or any(line["item"] in item for line in order["lines"]))
        ]
        query = {"item": item, "state": state, "customer": customer}
        for route, cursor, step in DIRECTIONS:
            found = list(pages(store, route, cursor, limit=3 if level == 7 else 10, **query))
            assert [order for page in found for order in page] == expected[::step]
        rows = download(store, urlencode({name: each for name, each in query.items() if each}))
        numbers = [order["number"] for order in expected for _ in order["lines"]]
        assert [int(row["order"]) for row in rows] == numbers


@pytest.mark.usefixtures("short_scans")
def test_a_filtered_scan_is_split_into_pages_and_the_csv_export_ignores_concurrent_writes():
    store = busy_store()
    assert len(list(pages(store, "orders", "after", item="x"))) >= 3
    numbers = iter(range(24, 0, -1))

    def change():
        store.shop.race(cancel(next(numbers)), cart(("a", 1)))

    assert download(store, "item=a") == download(store, "item=a", change)


def numbers_in(store, route, cursor, **query):
    """The order numbers of a whole list."""
    return [order["number"] for page in pages(store, route, cursor, **query) for order in page]


@pytest.mark.usefixtures("short_scans")
@pytest.mark.parametrize(("route", "cursor", "step"), DIRECTIONS)
def test_an_item_filter_avoids_scanning_most_orders_that_predate_the_item(
    route, cursor, step, monkeypatch
):
    """This holds even after a snapshot has been loaded. The hall has no orders of its own."""
    store, read = WiredFrontend(), set()
    shop, rows = store.shop, store.shop.order_state.rows
    shop.operate(edit("a", stock=99))
    shop.race(*[cart(("a", 1)) for _ in range(60)])
    create(shop, hall=(99, {}), ticket=(99, {"uses": HALL}))
    shop.race(*[cart(("ticket", 1)) for _ in range(20)])
    shop.states()
    rows.table = restarted(shop.order_state).rows.table
    shop.order_state.resume(shop.order_state.head())

    def after(number, *limits, original=rows.after):
        texts = original(number, *limits)
        read.update(range(number + 1, number + len(texts) + 1))
        return texts

    monkeypatch.setattr(rows, "after", after)
    assert numbers_in(store, route, cursor, item="ticket") == [*range(61, 81)][::step]
    assert not read & set(range(15, 55))
    read.clear()
    assert numbers_in(store, route, cursor, item="hall") == []
    assert min(read) >= 60


@pytest.mark.usefixtures("short_scans")
def test_an_item_filter_misses_no_order_while_items_are_being_created():
    """Some queries name items that do not exist yet, and some abandon their search. An edit must
    not count as a creation."""
    store, draw = WiredFrontend(), random.Random(2)
    names, ordered = ["a", "created", "c", "d", "e", "f"], []
    store.shop.operate(edit("a", stock=99))
    for count, name in enumerate(names[1:], 2):
        create(store.shop, **{name: (99, {})})
        for item in [name, *draw.choices(names[:count], k=9)]:
            store.shop.ask(cart((item, 1), customer="created"))
            store.shop.operate(edit(item, title="created"))
            ordered.append(item)
        next(pages(store, "orders", "after", item="f", limit=1))
        for route, cursor, step in DIRECTIONS * (4 * (count % 2 == 0)):
            items = draw.sample(names, draw.randint(1, 2))
            query = {"item": ",".join(items), "customer": draw.choice(["", "created"]), "limit": 3}
            expected = [number for number, item in enumerate(ordered, 1) if item in items]
            assert numbers_in(store, route, cursor, **query) == expected[::step]


@pytest.mark.parametrize("route", ["orders", "ledger", "orders.csv"])
def test_an_invalid_order_filter_returns_400_and_filtering_without_a_token_returns_401(route):
    """An empty value must not select everything."""
    client = WiredFrontend().client
    for query in ("state=paid", "state=", "item=", "item=a,"):
        problem = client.get(f"/v1/{route}?{query}", headers=OPERATOR).json
        assert (problem["status"], problem["field"]) == (400, query.partition("=")[0])
    assert client.get(f"/v1/{route}?item=a").status_code == 401
    assert client.get(f"/v1/{route}?item=a", headers=OPERATOR).status_code == 200


def test_an_item_filter_finds_orders_written_at_feature_level_2():
    """Rows from before the event ledger have another layout."""
    store = WiredFrontend(level=2)
    for item in "aba":
        body = {"item": item, "quantity": 1}
        store.client.post("/v1/orders", json=body, headers={"Idempotency-Key": key() * 4})
    upgraded = WiredFrontend()
    upgraded.shop = store.shop
    store.shop.set_level(7)
    assert [row["order"] for row in download(upgraded, "item=b")] == ["2"]


@pytest.mark.parametrize("level", [6, 7])
def test_the_csv_export_has_confirmation_and_cancellation_times_from_feature_level_7(level):
    """A cancelled hold has no confirmation time. Below level 7 both columns say "unknown"."""
    store = WiredFrontend(level=level)
    store.shop.race(cart(("a", 1)), *[cart(("a", 1), hold_seconds=60) for _ in range(4)])
    for change in confirm(2), confirm(3), cancel(1), cancel(2), cancel(4):
        store.wait(1_000)
        store.shop.ask(change)
    rows = download(store)
    assert list(rows[0])[9:13] == ["replaces", "replaced_by", "confirmed_at", "cancelled_at"]
    for row in rows:
        history = store.client.get(f"/v1/orders/{row['order']}/history", headers=OPERATOR).json
        times = {each["state"]: each["at"] for each in history["history"]}
        for state in "confirmed", "cancelled":
            assert row[f"{state}_at"] == (times.get(state, "") if level == 7 else "unknown")
