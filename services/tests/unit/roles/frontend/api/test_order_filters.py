"""Orders by item, state, customer and reference, and the times in the orders file."""

import csv
import random
from functools import partial
from itertools import product
from urllib.parse import urlencode

import pytest

from emporium.core.contracts.messages.shop_requests import ORDER_STATES
from emporium.core.contracts.rules import order_cursors
from emporium.core.contracts.rules.limits import LAST_NUMBER
from emporium.core.ledger import order_index, order_scan
from emporium.core.replication import wire
from emporium.roles.catalog.items import inventory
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
    monkeypatch.setattr(order_index, "PAGE_ROWS", 8)
    monkeypatch.setattr(order_index, "MAX_EXAMINED", 6)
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
    """Each page of a list, as read by a program that knows only `next`."""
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
@pytest.mark.parametrize("level", sampled([7, 6, 5]))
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
    assert len(list(pages(store, "orders", "after", q="x"))) >= 3
    numbers = iter(range(24, 0, -1))

    def change():
        store.shop.race(cancel(next(numbers)), cart(("a", 1)))

    assert download(store, "item=a") == download(store, "item=a", change)


def numbers_in(store, route, cursor, **query):
    """The order numbers of a whole list."""
    return [order["number"] for page in pages(store, route, cursor, **query) for order in page]


def place(store, item="a", **fields):
    """Order one unit through the frontend, and return the order."""
    headers = OPERATOR | {"Idempotency-Key": key() * 4}
    body = {"item": item, "quantity": 1, **fields}
    response = store.client.post("/v1/orders", json=body, headers=headers)
    assert response.status_code == 201, response.json
    return response.json


def guests(count=6):
    """A store with confirmed orders of one customer, and those orders."""
    store = WiredFrontend()
    store.shop.operate(edit("a", stock=99))
    return store, [place(store, customer="ada") for _ in range(count)]


@pytest.mark.parametrize("query", [{}, {"state": "confirmed"}, {"customer": "ada"}])
@pytest.mark.parametrize(("route", "cursor", "step"), DIRECTIONS)
def test_following_next_keeps_the_instant_of_the_first_page(route, cursor, step, query):
    """Between pages, orders are replaced on both sides of the cursor."""
    (store, orders), found = guests(), []
    for page, old in zip(pages(store, route, cursor, limit=2, **query), (1, 6, 3), strict=False):
        found += page
        place(store, replaces=old)
    assert found == orders[::step]


@pytest.mark.parametrize(("route", "cursor", "step"), DIRECTIONS)
def test_at_keeps_the_instant_beside_next_or_an_order_number(route, cursor, step):
    """`next` is an integer that JSON parsers keep exact. Without `at`, a number reads anew."""
    store, orders = guests(3)

    def get(**query):
        return store.client.get(f"/v1/{route}?{urlencode(query)}", headers=OPERATOR)

    first, rest = get(limit=1).json, orders[::step][1:]
    store.shop.ask(cancel(2))
    assert 0 < first["next"] <= LAST_NUMBER
    for start in first["next"], first["orders"][0]["number"]:
        assert get(**{cursor: start}, at=first["at"]).json["orders"] == rest
    assert get(**{cursor: start}).json["orders"][0]["state"] == "cancelled"
    assert len(get(**{cursor: LAST_NUMBER}).json["orders"]) == (3 if step < 0 else 0)
    store, _ = guests(1)  # as after a restore
    assert get(**{cursor: first["next"]}).status_code == 410


def test_the_csv_export_continues_a_list_at_its_instant():
    store, _ = guests(2)
    after = store.client.get("/v1/orders?limit=1", headers=OPERATOR).json["next"]
    place(store, replaces=2)
    [row] = store.client.get(f"/v1/orders.csv?after={after}", headers=OPERATOR).text.splitlines()
    assert "confirmed" in row.split(",")


def test_pages_suit_a_frontend_of_the_previous_release_while_one_runs():
    """It takes every `next` for an order number, and its ledger rejects `at`."""
    store = WiredFrontend(has_older_peers=lambda: True)
    store.shop.race(*[cart(("a", 1)) for _ in range(3)])
    get = partial(store.client.get, headers=OPERATOR)
    oldest, newest = get("/v1/orders?limit=1").json, get("/v1/ledger?limit=1").json
    assert (oldest["next"], "at" in oldest, newest["next"], "at" in newest) == (1, True, 3, False)


def test_a_later_release_recognizes_the_processes_of_0_8_0():
    """They speak message version 14. `has_older_peers` has no other evidence."""
    assert wire.NEWEST_MESSAGE_VERSION > 14


@pytest.mark.parametrize("number", [1, 10**7, 10**8 - 1, 10**8, 10**12])
@pytest.mark.parametrize("later_rows", [0, 1, 6 * 10**7, 10**12])
def test_a_cursor_of_any_size_names_its_order(number, later_rows):
    """In a ledger that is too long, it loses only the instant."""
    position = number + later_rows
    cursor = order_cursors.pack(position, number)
    assert cursor <= LAST_NUMBER
    assert order_cursors.unpack(cursor) == (position if position < 7 * 10**7 else 0, number)


@pytest.mark.usefixtures("short_scans")
@pytest.mark.parametrize(("route", "cursor", "step"), DIRECTIONS)
def test_a_search_by_reference_item_or_state_reads_only_its_own_orders(
    route, cursor, step, monkeypatch
):
    """This holds even after a snapshot has been loaded."""
    store, decoded = WiredFrontend(level=8), []
    shop, rows = store.shop, store.shop.order_state.rows
    shop.operate(edit("a", stock=99))
    create(shop, hall=(99, {}), ticket=(99, {"uses": HALL}))
    shop.race(*[cart(("a", 1)) for _ in range(30)])
    place(store, "ticket", reference="r-1")
    place(store, "ticket", reference="r-2", hold_seconds=900)
    shop.race(*[cart(("a", 1)) for _ in range(30)])
    shop.ask(cancel(50))
    shop.states()
    rows.table = restarted(shop.order_state).rows.table
    shop.order_state.resume(shop.order_state.head())
    searches = [
        ({"reference": "r-1"}, [31]),
        ({"reference": "r"}, []),
        ({"item": "ticket"}, [31, 32]),
        ({"item": "hall"}, [31, 32]),
        ({"state": "held"}, [32]),
        ({"state": "cancelled"}, [50]),
        ({"item": "a", "state": "cancelled"}, [50]),
    ]
    for query, expected in searches:
        assert numbers_in(store, route, cursor, **query) == expected[::step]

    def examine(record, original=order_scan.order_change_of):
        decoded.append(original(record).number)
        return original(record)

    monkeypatch.setattr(order_scan, "order_change_of", examine)
    for query, expected in searches:
        decoded.clear()
        assert numbers_in(store, route, cursor, **query) == expected[::step]
        assert set(decoded) == set(expected)


@pytest.mark.usefixtures("short_scans")
@pytest.mark.parametrize("colliding", [False, True])
def test_orders_are_found_by_a_whole_reference_or_a_part_of_the_customer(colliding, monkeypatch):
    """A replacement inherits its reference, and references may share a hash."""
    if colliding:
        monkeypatch.setattr(order_index, "_place_of", lambda _: (0, 0))
    store, odd = WiredFrontend(level=8), 'a"b\\ &é'
    store.shop.operate(edit("a", stock=99))
    first = place(store, customer="Zoë Strauß", reference="pay-7")
    place(store, customer="c-pay-71", reference="pay-71")
    place(store, customer=odd, reference=odd)
    place(store)
    place(store, replaces=1, replaces_request_id=first["request_id"], customer="ΟΔΟΣ")
    for query, expected in [
        ({"reference": "pay-7"}, [1, 5]),
        ({"reference": "PAY-7"}, []),
        ({"reference": odd}, [3]),
        ({"reference": "pay-7", "state": "confirmed"}, [5]),
        ({"reference": "pay-7", "customer": "Zoë Strauß"}, [1]),
        ({"reference": "pay-7", "item": "b"}, []),
        ({"q": "pay-7"}, [1, 2, 5]),
        ({"q": "ZOE STRAUSS"}, [1]),
        ({"q": "δος"}, [5]),
        ({"q": '"B\\'}, [3]),
        ({"q": "pay", "item": "a"}, [2]),
    ]:
        for route, cursor, step in DIRECTIONS:
            assert numbers_in(store, route, cursor, limit=1, **query) == expected[::step], query
        assert numbers_in(store, "orders", "after", read="local", **query) == expected
        assert [int(row["order"]) for row in download(store, urlencode(query))] == expected


@pytest.mark.usefixtures("short_scans")
@pytest.mark.parametrize("state", ["held", "confirmed"])
def test_a_download_keeps_its_instant_while_other_searches_extend_the_index(state):
    store = busy_store()
    store.shop.race(*[cart(("a", 1), hold_seconds=900) for _ in range(4)])
    expected = download(store, f"state={state}")

    def change():
        store.shop.race(*map(cancel, range(1, 29)))
        assert numbers_in(store, "orders", "after", state=state) == []

    assert download(store, f"state={state}&limit=1", change) == expected


@pytest.mark.parametrize("level", [6, 8])
def test_a_room_lists_the_orders_that_occupy_it(level, monkeypatch):
    """Its tickets fill several pages of the catalog, and one of them moves to another room."""
    monkeypatch.setattr(inventory, "LIST_BYTES", 1)
    store = WiredFrontend(level=level)
    rooms = [{"item": each, "stock": 9, "price": 1} for each in ("hall", "annex")]
    tickets = [{"item": x, "price": 1, "stock": 9, "uses": {"hall": 1}} for x in ("seat", "box")]
    store.client.post("/v1/items", json={"items": rooms + tickets}, headers=OPERATOR)
    for items in ["seat"], ["a"], ["box", "seat"], ["hall"], ["box"]:
        store.shop.ask(cart(*[(each, 1) for each in items]))

    def expect(item, numbers):
        for route, cursor, step in DIRECTIONS:
            assert numbers_in(store, route, cursor, item=item, limit=2) == numbers[::step]
        assert numbers_in(store, "orders", "after", item=item, read="local") == numbers
        assert sorted({int(row["order"]) for row in download(store, f"item={item}")}) == numbers

    expect("hall", [1, 3, 4, 5])
    store.client.patch("/v1/items/box", json={"uses": {"annex": 1}}, headers=OPERATOR)
    expect("hall", [1, 3, 4])
    expect("annex,a", [2, 3, 5])


def test_the_csv_export_can_have_the_titles_as_text():
    store = WiredFrontend()
    store.shop.operate(edit("a", title='=1+1, "x"'))
    store.shop.ask(cart(("a", 1), ("b", 1)))
    other = store.client.get("/v1/items/b", headers=OPERATOR).json["title"]
    assert [row["title"] for row in download(store, "titles=true")] == ['\'=1+1, "x"', other]
    assert "title" not in download(store)[0]


@pytest.mark.usefixtures("short_scans")
def test_an_item_filter_misses_no_order_while_items_are_being_created():
    """Some queries name items that do not exist yet, and some abandon their search."""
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
    for query in ("state=paid", "state=", "item=", "item=a,", "reference=", "q=", "q=%0A"):
        problem = client.get(f"/v1/{route}?{query}", headers=OPERATOR).json
        assert (problem["status"], problem["field"]) == (400, query.partition("=")[0])
    for name in ("item", "reference", "q"):
        assert client.get(f"/v1/{route}?{name}=a").status_code == 401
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
