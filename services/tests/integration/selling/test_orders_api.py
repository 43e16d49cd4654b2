"""Items, carts and holds over HTTP on real stores. Every body is checked against OpenAPI."""

import csv
import re
import uuid
from datetime import UTC, datetime
from functools import partial

import pytest
import requests
from jsonschema import Draft202012Validator

from emporium import Client, RejectedError
from emporium.lab.cluster.local import LocalCluster
from tests.support import contract
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
PATIENT = (("REQUEST_TIMEOUT_MS", "20000"), ("FAILURE_TIMEOUT_MS", "10000"))
"""A frontend that takes a stalled replica for dead retries, which turns a 201 into a 200."""


def unique():
    """A new key, item id or customer."""
    return uuid.uuid4().hex


def line(item, quantity=1, **more):
    """An order line."""
    return {"item": item, "quantity": quantity, **more}


def includes(body, **expected):
    """Assert that the body has these fields."""
    assert {name: body.get(name, "absent") for name in expected} == expected


class Api:
    """Calls `/v1` as the operator, unless `public` is set, and asserts the status."""

    def __init__(self, cluster):
        self.cluster, self.url = cluster, cluster.frontends()[0]

    def __call__(self, status, route, body=None, *, key="", public=False):
        method, path = route.split(" ", 1)
        headers = {} if public else {"Authorization": f"Bearer {self.cluster.operator_token()}"}
        if key or (method != "GET" and not path.startswith("orders/")):
            headers["Idempotency-Key"] = key or unique()
        url = f"{self.url}/v1/{path}"
        response = requests.request(method, url, json=body, headers=headers, timeout=60)
        assert response.status_code == status, response.text[:500]
        self._check_schema(method, f"/v1/{path.partition('?')[0]}", response)
        return response.json()

    def _check_schema(self, method, path, response):
        document = contract.document()
        (operation,) = (
            methods[method.lower()]
            for template, methods in document["paths"].items()
            if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", template), path)
        )
        declared = contract.resolved(operation["responses"][str(response.status_code)], "bookstore")
        schema = declared["content"][response.headers["Content-Type"]]["schema"]
        validator = Draft202012Validator(schema | {"components": document["components"]})
        validator.validate(response.json())

    def item(self, **fields):
        body = {"item": unique(), "price": 100, "stock": 5} | fields
        return self(201, "POST items", body)["item"]

    def units(self, item):
        found = self(200, f"GET items/{item}")
        return found["stock"], found["held"]


@pytest.fixture(scope="module")
def api():
    """One store for the module; each test creates its own items."""
    with LocalCluster.fresh(
        COUNTS, cache_mode="frontend", faults=False, settings=PATIENT
    ) as cluster:
        yield Api(cluster)


def test_items_are_created_once_and_atomically(api):
    """One existing id rejects the whole batch."""
    first, second = ({"item": unique(), "price": 1, "stock": 2} for _ in range(2))
    key = unique()
    for status in (201, 200):
        created = api(status, "POST items", first, key=key)
        includes(created, **first, title=first["item"], topic="", limit_per_customer=None)
    api(422, "POST items", second, key=key)
    rejected = api(409, "POST items", {"items": [second, first]})
    includes(rejected, reason="item_exists", line=1, item=first["item"])
    api(404, f"GET items/{second['item']}")


def test_changes_reach_cached_reads_and_search(api):
    """Creating an item or changing its topic invalidates the topic's list."""
    topic = unique()
    assert api(200, f"GET items?topic={topic}")["items"] == []
    a, b = api.item(limit_per_customer=2), api.item(topic=topic)
    assert api(200, f"GET items/{a}") == api(200, f"GET items/{a}")
    change = {"title": "Größe L", "topic": topic, "stock": 9, "limit_per_customer": 0}
    changed = change | {"limit_per_customer": None}
    includes(api(200, f"PATCH items/{a}", change), **changed)
    includes(api(200, f"GET items/{a}"), **changed)
    assert [each["item"] for each in api(200, f"GET items?topic={topic}")["items"]] == [a, b]
    includes(api(200, f"GET items?q={topic.upper()}&limit=1"), next=a)
    includes(api(200, f"GET items?q={topic}&after={a}")["items"][0], item=b)
    batch = [{"item": a, "stock": 1}, {"item": b, "restock": -6}]
    includes(api(409, "PATCH items", {"items": batch}), line=1, available=5)
    assert api.units(a) == (9, 0)


def test_a_hold_is_confirmed_and_cancelled_once_with_its_key(api):
    """Retries neither extend the hold nor return its stock twice."""
    a, b, owner = api.item(), api.item(price=30), {"key": unique(), "public": True}
    cart = {"lines": [line(a), line(b, price=30), line(a, 2)], "hold_seconds": 600}
    held = api(201, "POST orders", cart, **owner)
    includes(held, state="held", total=330, lines=[line(a, 3, price=100), line(b, price=30)])
    assert api(200, "POST orders", cart, **owner) == held
    assert api.units(a) == (2, 3)
    path = f"orders/{held['number']}"
    api(401, f"POST {path}/cancel", public=True)
    for action, state, stock in ("confirm", "confirmed", 2), ("cancel", "cancelled", 5):
        includes(api(200, f"POST {path}/{action}", **owner), state=state, expires_at=None)
        api(200, f"POST {path}/{action}?request_id={owner['key']}", {}, public=True)
        assert api.units(a) == (stock, 0)
    includes(api(409, f"POST {path}/confirm"), state="cancelled")
    includes(api(200, "POST orders", cart, **owner), state="cancelled")
    api(422, "POST orders", cart | {"hold_seconds": 601}, **owner)
    api(404, "POST orders/999999/cancel")


def test_an_expired_hold_cannot_be_settled(api):
    """Its stock returns without any request."""
    item = api.item()
    held = api(201, "POST orders", line(item, hold_seconds=1))
    eventually(lambda: api.units(item) == (5, 0), "the hold expires", every_s=0.1)
    assert api(200, f"GET orders/{held['number']}") == held | {"state": "expired"}
    for action in ("confirm", "cancel"):
        includes(api(409, f"POST orders/{held['number']}/{action}"), state="expired")


@pytest.mark.parametrize(
    ("fields", "customer", "problem", "members"),
    [
        ({"stock": 1}, {}, "out-of-stock", {"available": 1}),
        ({"price": 101}, {}, "price-changed", {"price": 101}),
        ({"on_sale": False}, {}, "not-on-sale", {}),
        ({"limit_per_customer": 1}, {"customer": "c"}, "customer-limit", {"limit": 1}),
        ({"limit_per_customer": 2}, {}, "customer-required", {}),
    ],
)
def test_a_rejection_names_the_line_and_changes_nothing(api, fields, customer, problem, members):
    """The position refers to the request, before repeated items are summed."""
    good, bad, key = api.item(), api.item(**fields), unique()
    cart = {"lines": [line(good), line(good), line(bad, 2, price=100)], **customer}
    rejected = api(409, "POST orders", cart, key=key)
    includes(rejected, type=f"urn:emporium:problem:{problem}", line=2, item=bad, **members)
    assert api(409, "POST orders", cart, key=key) == rejected
    includes(api(200, f"GET purchases/{key}"), state="refused", reason=rejected["reason"])
    assert api.units(good) == (5, 0)


def test_a_plain_purchase_has_a_state_and_its_public_key_cannot_cancel_it(api):
    """A retry and the ledger show the cancellation."""
    item, key = api.item(), unique()
    order = api(201, "POST orders", line(item), key=key, public=True)
    includes(order, state="confirmed", item=item, total=100)
    api(401, f"POST orders/{order['number']}/cancel", key=key, public=True)
    cancelled = api(200, f"POST orders/{order['number']}/cancel")
    assert cancelled == order | {"state": "cancelled"}
    assert api(200, "POST orders", line(item), key=key) == cancelled
    assert api(200, "GET ledger?limit=1", public=True)["orders"] == [cancelled]
    includes(api(409, "POST orders", line(api.item(on_sale=False))), reason="not_on_sale")


def test_a_customers_orders_are_paged_and_not_public(api):
    """Anonymous readers see neither the customer nor the key."""
    item, customer = api.item(), unique()
    first, _, last = (
        api(201, "POST orders", line(item, customer=name)) for name in (customer, "other", customer)
    )
    route = f"GET orders?customer={customer}&limit=1"
    includes(page := api(200, route), orders=[first])
    for after in page["next"], first["number"]:
        includes(api(200, f"{route}&after={after}"), orders=[last], next=None)
    api(401, route, public=True)
    masked = last | {"request_id": "", "customer": None}
    assert api(200, f"GET orders/{last['number']}", public=True) == masked
    assert api(200, "GET ledger?limit=1", public=True)["orders"] == [masked]


@pytest.mark.full
def test_the_largest_requests_fit_and_larger_ones_name_the_limit(api):
    """The store has the default body limit."""
    ids, price = [f"{number:064}" for number in range(2_000)], 10**8
    items = [{"item": each, "title": "t" * 200, "price": price, "stock": 10**9} for each in ids]
    api(201, "POST items", {"items": items})
    lines = [line(each, 10**6, price=price) for each in ids]
    order = api(201, "POST orders", {"lines": lines, "customer": "c", "hold_seconds": 604_800})
    includes(api(200, f"POST orders/{order['number']}/cancel"), lines=lines, total=2 * 10**17)
    api(200, "PATCH items", {"items": items[:1_000]})
    for status, route, body, limit in (
        (400, "POST orders", {"lines": [*lines, line("1")]}, "2000"),
        (400, "POST items", {"items": items + items[:1]}, "2000"),
        (400, "PATCH items", {"items": items[:1_001]}, "1000"),
        (413, "POST orders", {"lines": lines * 50}, "1048576"),
        (413, "POST orders", line("x" * 70_000), "65536"),
    ):
        assert limit in api(status, route, body)["detail"]


@pytest.mark.full
def test_used_items_appear_in_the_feed_and_in_rejections_but_not_in_orders(api):
    """Also through the edition's route, and in cached reads of the used item."""
    hall = api.item(stock=3)
    ticket = api.item(uses={hall: 1})
    assert api.units(hall) == (3, 0)
    order = api(201, "POST orders", line(ticket, 2))
    includes(order, lines=[line(ticket, 2, price=100)], total=200, replaces="absent")
    assert api.units(hall) == (1, 0)
    for body in (line(ticket, 2), {"lines": [line(ticket, 2)]}):
        includes(api(409, "POST orders", body), reason="out_of_stock", item=hall, available=1)
    bought = requests.get(f"{api.url}/buy?item_number={ticket}", timeout=60).json()
    assert (bought, api.units(hall)) == ({"result": "Success"}, (0, 0))
    with Client(api.url, token=api.cluster.operator_token()) as store:
        assert [each.uses for each in {store.lookup(ticket)}] == [{hall: 1}]  # still hashable
        feed = store.events()
        event = next(e for e in feed if e.order and e.order.number == order["number"])
    assert (event.order.lines, event.order.used) == (((ticket, 2, 100),), ((hall, 2, 0),))
    assert (event.order.item, event.order.quantity, event.order.total) == (ticket, 2, 200)
    includes(api(200, f"PATCH items/{ticket}", {"uses": {}}), uses="absent")


@pytest.mark.parametrize(
    ("name", "value"),
    [
        *[("uses", each) for each in ({"a b": 1}, {"1": 0}, ["1"], {"missing": 1}, {"self": 1})],
        ("uses", {str(n): 1 for n in range(9)}),
        *[("sale_starts_at", each) for each in ("2030-01-01T10:00:00", "2030-02-30T10:00:00Z", 5)],
        *[("sale_ends_at", each) for each in ("1970-01-01T00:00:00Z", "2020-01-01T00:00:00Z")],
    ],
)
def test_invalid_uses_and_windows_name_the_field(api, name, value):
    """Alone and in a batch, for new and for existing items."""
    window = {"sale_starts_at": "2030-01-01T10:00:00+01:00"}
    new, old = unique(), api.item(**window)
    valid = {"item": unique(), "price": 1, "stock": 1}

    def bad(item):
        return {name: {item: 1} if value == {"self": 1} else value}

    body = valid | window | {"item": new} | bad(new)
    includes(api(400, "POST items", body), field=name)
    includes(api(400, "POST items", {"items": [valid, body]}), field=f"items[1].{name}")
    includes(api(400, f"PATCH items/{old}", {"price": 7} | bad(old)), field=name)
    api(404, f"GET items/{valid['item']}")
    includes(api(200, f"GET items/{old}"), price=100, sale_starts_at="2030-01-01T09:00:00.000Z")


def test_the_sdk_reports_windows_replacements_and_conditions(api):
    """Every rejection settles its key, also one that the caller has chosen."""
    start = datetime(2999, 1, 1, tzinfo=UTC)
    with Client(api.url, token=api.cluster.operator_token()) as store:
        item = store.create_item(unique(), price=5, stock=5, sale_starts_at=start).item
        for early in (store.buy(item), store.place_order({item: 1})):
            assert (early.reason, early.sale_starts_at) == (
                "not_on_sale",
                "2999-01-01T00:00:00.000Z",
            )
        with pytest.raises(RejectedError, match="uses"):
            store.change(item, uses={item: 1}, request_id=unique())
        store.change(item, sale_starts_at="")
        paid = store.place_order({item: 3}, "ann")
        assert store.cancel(paid.number, if_state="held").state == "confirmed"
        assert api.units(item) == (2, 0)
        old = {"replaces": paid.number, "replaces_request_id": paid.request_id}
        api(401, "POST orders", line(item) | old, public=True)
        includes(api(400, "POST orders", line(item) | old | {"replaces": None}), field="replaces")
        wrong = store.place_order({item: 2}, **old | {"replaces_request_id": unique()})
        assert wrong.reason == "unknown_order"
        new = store.place_order({item: 2}, **old)
        assert (new.replaces, new.customer, api.units(item)) == (paid.number, "ann", (3, 0))
        for late in (
            store.place_order({item: 1}, request_id=unique(), **old),
            store.confirm(paid.number),
        ):
            assert (late.reason, late.state, late.replaced_by) == (
                "order_state",
                "cancelled",
                new.number,
            )
        assert store.order(paid.number).replaced_by == new.number
    includes(api(400, f"POST orders/{new.number}/cancel", {"if_state": "paid"}), field="if_state")
    includes(api(400, f"POST orders/{new.number}/confirm", {"if_state": "held"}), field="if_state")


@pytest.mark.full
def test_only_a_local_read_returns_an_order_without_the_catalog():
    with LocalCluster.fresh(COUNTS, cache_mode="off", settings=PATIENT) as cluster:
        api = Api(cluster)
        order = api(201, "POST orders", line("1"))
        assert api(200, "GET orders/1") == order  # now the order group has recorded it
        cluster.kill("catalog-0")
        assert api(200, "GET orders/1?read=local") == order
        api(503, "GET orders/1")


def test_sales_are_reported_with_the_items_that_they_use(api):
    """A report includes every acknowledged write. In a large catalog it picks the best sellers."""
    api(
        201,
        "POST items",
        {"items": [{"item": unique(), "price": 1, "stock": 1} for _ in range(30)]},
    )
    hall, before = api.item(stock=10), api(200, "GET sales")["totals"]
    ticket = api.item(price=90_000_000, uses={hall: 2})
    api(201, "POST orders", {"lines": [line(ticket, 3)]})
    api(201, "POST orders", {"lines": [line(ticket)], "hold_seconds": 600})
    sales = api(200, f"GET sales?items={ticket}&last=3600&utc_offset=345")
    rows = [(n["item"]["item"], n["sold"], n["item"]["held"], n["revenue"]) for n in sales["items"]]
    assert rows == [(ticket, 3, 1, 270_000_000), (hall, 6, 2, 0)]
    assert sales["totals"]["revenue"] - before["revenue"] == 270_000_000
    assert sum(sales["series"]["revenue"]) == sales["totals"]["revenue"]

    def is_first():
        found = api(200, "GET sales")
        return not found["all_items"] and found["items"][0]["item"]["item"] == ticket

    eventually(is_first, "the ticket is the best seller")
    api(404, f"GET sales?items={unique()}")
    includes(api(400, "GET sales?items=a,,b"), field="items")


def test_a_customers_orders_are_private_in_every_report(api):
    """Orders are public in this edition, but their customers are not."""
    item, customer = api.item(), unique()
    cart = {"lines": [line(item)], "customer": customer, "hold_seconds": 600}
    first, second = (api(201, "POST orders", cart)["number"] for _ in range(2))
    for action in ("confirm", "cancel"):
        api(200, f"POST orders/{first}/{action}")
    history = api(200, f"GET orders/{first}/history")["history"]
    assert [each["state"] for each in history] == ["held", "confirmed", "cancelled"]
    page = api(200, f"GET ledger?customer={customer}&limit=1")
    rest = api(200, f"GET ledger?customer={customer}&before={page['next']}")
    assert [each["number"] for each in page["orders"] + rest["orders"]] == [second, first]
    assert rest["next"] is None
    for path in ("sales", "orders.csv", f"orders/{first}/history", f"ledger?customer={customer}"):
        api(401, f"GET {path}", public=True)
    assert [api(200, "GET access", public=n)["token"] for n in (True, False)] == [None, "operator"]


@pytest.mark.full
def test_the_pages_of_the_csv_export_join_into_one_safe_file(api):
    """A spreadsheet sees neither a formula nor a number in a customer or an item id."""
    item, customer = api.item(item=f"00{uuid.uuid4().int}", price=150, stock=999), '=A1;@x,"y"'
    with Client(api.url, token=api.cluster.operator_token(), direct=True) as client:
        keys = [client.place_order({item: 2}, customer=customer).request_id for _ in range(257)]
    headers = {"Authorization": f"Bearer {api.cluster.operator_token()}"}
    get = partial(requests.get, headers=headers, timeout=60)
    first = get(f"{api.url}/v1/orders.csv", params={"customer": customer, "limit": 256})
    oldest = int(first.text.splitlines()[1].partition(",")[0])
    api(201, "POST orders", {"lines": [line(item, 1)], "replaces": oldest})  # after the first page
    second = get(api.url + first.links["next"]["url"])
    assert not second.links
    rows = list(csv.DictReader((first.text + second.text).splitlines()))
    assert len({row["order"] for row in rows}) == len(rows) == len(keys)
    includes(rows[-1], customer="'=A1;'@x,\"y\"", item=f"'{item}", price="1.50", amount="3.00")
    assert keys[0] not in first.text


def test_only_one_of_two_colleagues_restocks_or_cancels(api):
    """The second edit is rejected, and the second cancellation says that it changed nothing."""
    item = api.item(stock=20)
    revision = api(200, f"GET sales?items={item}")["items"][0]["revision"]
    number = api(201, "POST orders", line(item, 1))["number"]
    edit = {"restock": 5, "if_revision": revision}
    includes(api(200, f"PATCH items/{item}", edit), stock=24, if_revision="absent")
    includes(api(409, f"PATCH items/{item}", edit), reason="item_changed", item=item)
    for invalid in ({"if_revision": revision}, {"deducted_units": 1}):
        api(400, f"PATCH items/{item}", invalid)
    headers = {"Authorization": f"Bearer {api.cluster.operator_token()}"}
    url = f"{api.url}/v1/orders/{number}/cancel"
    answers = [requests.post(url, headers=headers, timeout=60) for _ in range(2)]
    assert [each.headers["Emporium-Changed"] for each in answers] == ["true", "false"]
