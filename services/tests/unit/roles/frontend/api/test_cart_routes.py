"""Carts and item writes at a frontend: validation, secrets, paging and feature levels."""

from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import AskLedgerLength, ItemList, Sale
from emporium.core.contracts.messages.failures import LevelTooLow, Unavailable
from emporium.core.contracts.messages.order_requests import OrderRecorded, Purchase
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.http.web.access import Scope
from emporium.core.ops.coroutines import run_blocking
from emporium.roles.frontend.api.routes.order_access import Viewer
from emporium.roles.frontend.monitor.sales_meter import SalesMeter
from emporium.roles.frontend.routing import order_reader
from emporium.roles.frontend.routing.purchasing import Writer
from tests.support.in_memory.cart_frontend import CART, CART_KEY, CannedStore, cart_frontend
from tests.support.in_memory.frontend import OPERATOR, make_frontend

KEY = {"Idempotency-Key": CART_KEY}
LINE = {"item": "1", "quantity": 1}
ITEM = {"item": "a", "price": 1, "stock": 1}
SALE = Sale(1, CART_KEY, "1", 1, "buy", 1000, 0, "")


@pytest.fixture(scope="module")
def unused():
    """A frontend whose replicas no request may reach."""
    return cart_frontend()


@pytest.mark.parametrize(
    ("route", "body", "field", "limit"),
    [
        ("POST orders", {"lines": []}, "lines", "2000"),
        ("POST orders", {"customer": "c"}, "lines", ""),
        ("POST orders", {"lines": [LINE, 5]}, "lines[1]", ""),
        ("POST orders", {"lines": [LINE], **LINE}, "item", ""),
        ("POST orders", {"lines": [LINE | {"price": -1}]}, "lines[0].price", "100000000"),
        ("POST orders", {"lines": [LINE | {"cost": 1}]}, "lines[0].cost", ""),
        (
            "POST orders",
            {"lines": [LINE | {"quantity": 10**6}, LINE]},
            "lines[0].quantity",
            "1000000",
        ),
        ("POST orders", LINE | {"quantity": 1001}, "quantity", "1000"),
        ("POST orders", LINE | {"hold_seconds": 0}, "hold_seconds", "604800"),
        ("POST orders", LINE | {"hold_seconds": 604_801}, "hold_seconds", "604800"),
        ("POST orders", LINE | {"customer": ""}, "customer", "128"),
        ("POST orders", LINE | {"customer": "\ud800"}, "customer", "128"),
        ("POST orders", LINE | {"customer": "c", "side": "sell"}, "side", "buy"),
        ("POST orders/1/cancel", {"lines": [LINE]}, "lines", ""),
        ("POST items", {"item": "a", "price": 1}, "stock", ""),
        ("POST items", ITEM | {"title": "a\n"}, "title", "500"),
        ("POST items", ITEM | {"on_sale": 1}, "on_sale", "true"),
        ("POST items", {"items": [ITEM, ITEM]}, "items[1].item", ""),
        ("POST items", {"items": [ITEM], "price": 1}, "price", ""),
        ("PATCH items", {"items": [{"item": "a"}]}, "items[0].price", ""),
        ("PATCH items/1", {"limit_per_customer": -1}, "limit_per_customer", "0"),
        ("PATCH items/1", {"capacity": "5"}, "capacity", "remove"),
        ("PATCH items/1", {"title": ""}, "title", "500"),
        ("PATCH items/1", {"title": "  "}, "title", "spaces"),
        ("PATCH items", {"items": [{"item": "a", "title": "\u3000"}]}, "items[0].title", "spaces"),
        ("POST items", ITEM | {"title": " \xa0\u200b"}, "title", "spaces"),
        ("POST item-preview", {"create": [ITEM | {"title": " "}]}, "items[0].title", "spaces"),
    ],
)
def test_an_invalid_cart_or_item_returns_400_with_the_field_and_reaches_no_replica(
    unused, route, body, field, limit
):
    method, path = route.split()
    response = unused.client.open(f"/v1/{path}", method=method, json=body, headers=OPERATOR | KEY)
    assert (response.status_code, response.json["field"]) == (400, field)
    assert limit in response.json["detail"]
    assert unused.store.asked == []


@pytest.mark.parametrize("reason", ["", *shop.ALL_REASONS])
def test_the_fast_path_and_flask_return_the_same_status_and_body_for_a_cart(reason):
    """A Content-Encoding header bypasses the fast path."""
    frontend = cart_frontend()
    if reason:
        frontend.store.responses[shop.PlaceOrder] = shop.Rejection(reason, 0, 2)
    fast, flask = (
        frontend.client.post("/v1/orders", json={"lines": [LINE]}, headers=KEY | extra)
        for extra in ({}, {"Content-Encoding": "identity"})
    )
    assert (fast.status, fast.data) == (flask.status, flask.data)
    assert (fast.json["request_id"], fast.json.get("reason", "")) == (CART_KEY, reason)


def test_a_cart_over_the_purchase_rate_limit_returns_429():
    client = cart_frontend(purchases=1).client
    responses = [
        client.post("/v1/orders", json={"lines": [LINE]}, headers={"Idempotency-Key": key * 16})
        for key in "ab"
    ]
    assert [each.status_code for each in responses] == [201, 429]


def test_sales_metrics_count_a_rejected_cart_but_only_a_successful_one_is_tracked_for_loss():
    """The check for lost orders depends on the acknowledgements."""
    frontend, count, acknowledged = cart_frontend(), Mock(), []
    gate, meter = RequestPermits(1).line(), SalesMeter(count=count)
    writer = Writer(frontend.cluster, gate, 30_000, meter, acknowledged.extend)
    run_blocking(writer.order_async(shop.PlaceOrder(CART_KEY, ())))
    frontend.store.responses[shop.PlaceOrder] = shop.Rejection("not_on_sale")
    run_blocking(writer.order_async(shop.PlaceOrder(CART_KEY, ())))
    assert [call.args[0] for call in count.call_args_list] == ["recorded", "refused"]
    assert acknowledged == [CART]


@pytest.mark.parametrize(
    ("order", "scope", "key", "keys_private", "expected"),
    [
        (CART, Scope.PUBLIC, "wrong", False, ("", None, False)),
        (CART, Scope.PUBLIC, CART_KEY, False, (CART_KEY, "alice", True)),
        (CART, Scope.READ, "wrong", False, ("", "alice", False)),
        (CART, Scope.SELL, "wrong", False, (CART_KEY, "alice", False)),
        (SALE, Scope.PUBLIC, CART_KEY, False, (CART_KEY, None, False)),
        (SALE, Scope.READ, "wrong", True, ("", None, False)),
        (CART, Scope.PUBLIC, CART_KEY, True, (CART_KEY, None, False)),
    ],
)
def test_the_callers_token_and_key_decide_if_they_own_an_order_and_see_its_key_and_customer(
    order, scope, key, keys_private, expected
):
    """Only a secret key proves ownership. A caller who cannot cancel an order must never see a
    key that can."""
    viewer = Viewer(scope, key, keys_private)
    shown = viewer.view(order)
    assert (shown.request_id, shown.customer, viewer.owns(order)) == expected


@pytest.mark.parametrize("longest_page", [1, 3, 100])
def test_paging_in_either_direction_lists_every_order_once_even_with_short_pages(longest_page):
    frontend = cart_frontend()
    frontend.store.sales = [replace(CART, number=number) for number in range(1, 18)]
    frontend.store.longest_page = longest_page
    for path, expected in ("ledger?before", range(17, 0, -1)), ("orders?after", range(1, 18)):
        numbers, cursor = [], 0
        while cursor is not None:
            page = frontend.client.get(f"/v1/{path}={cursor}&limit=8", headers=OPERATOR).json
            numbers += [order["number"] for order in page["orders"]]
            cursor = page["next"]
        assert numbers == list(expected)


@pytest.mark.parametrize("route", ["GET orders/1", "GET ledger", "POST orders/1/confirm"])
def test_a_request_with_several_replica_calls_takes_one_concurrency_permit(route, monkeypatch):
    """The only permit is never released here, so the request could not take a second permit."""
    method, path = route.split()
    monkeypatch.setattr(RequestPermits, "release", release := Mock())
    client = cart_frontend(waiters=1).client
    assert client.open(f"/v1/{path}", method=method, headers=KEY).status_code == 200
    assert release.call_count == 1


def outdated_frontend():
    """Its heartbeats predate the upgrade."""
    store = CannedStore()
    store.responses[shop.SearchItems] = ItemList("", (), 7)
    return make_frontend(store=store)


@pytest.mark.parametrize("make", [cart_frontend, outdated_frontend])
@pytest.mark.parametrize("route", ["POST orders/1/cancel", "GET orders?customer=alice"])
def test_a_request_is_retried_when_a_replica_lags_behind_the_feature_level(make, route):
    frontend, failures = make(), [LevelTooLow(3)]
    frontend.connections.rule = lambda *call: failures.pop() if failures else frontend.store(*call)
    method, path = route.split()
    assert frontend.client.open(f"/v1/{path}", method=method, headers=OPERATOR).status_code == 200


@pytest.mark.parametrize("catalog_replays", [False, True])
def test_a_frontend_with_an_outdated_feature_level_never_shows_a_cancelled_order_as_confirmed(
    catalog_replays, monkeypatch
):
    monkeypatch.setattr(order_reader, "STATE_TIMEOUT_MS", 20)
    frontend = outdated_frontend()
    frontend.store.sales = [SALE]
    cancelled = replace(order_reader.confirmed(SALE), state="cancelled")
    frontend.store.responses[shop.ListOrders] = shop.OrderList(
        (cancelled,), more=False, watermark=1
    )
    if catalog_replays:
        frontend.store.responses[AskLedgerLength] = Unavailable("replaying")
        frontend.store.responses[shop.SearchItems] = LevelTooLow(3)
    for path in ("/v1/orders/1", "/v1/ledger"):
        response = frontend.client.get(path)
        assert response.status_code == 200
        assert "confirmed" not in response.text


def test_without_a_catalog_majority_an_order_is_not_returned_without_its_state(monkeypatch):
    """A retry's 503 is not definite, because the frontend's own first attempt may have bought."""
    monkeypatch.setattr("emporium.roles.frontend.routing.reading.MOST_TRIES", 3)
    frontend = cart_frontend()
    frontend.store.sales.append(replace(SALE, number=2))
    frontend.store.responses[shop.ListOrders] = Unavailable("no majority")
    assert frontend.client.get("/v1/orders/1").status_code == 503
    assert frontend.client.get("/v1/orders/1?read=local").json["state"] == "held"
    assert frontend.client.get("/v1/orders/2").status_code == 503
    frontend.store.responses[Purchase] = OrderRecorded(SALE, repeated=True)
    retry = frontend.client.post("/v1/orders", json=LINE, headers=KEY)
    assert (retry.status_code, retry.json["definite"]) == (503, False)


@pytest.mark.parametrize(
    "broken",
    [
        "emporium.roles.frontend.monitor.sales_meter.SalesMeter._second",
        "emporium.core.http.web.request_log.add",
    ],
)
def test_a_telemetry_error_is_logged_and_the_order_still_succeeds(broken, monkeypatch, caplog):
    """The sale has already been committed when the error occurs."""
    caplog.set_level("INFO", "emporium")
    monkeypatch.setattr(broken, Mock(side_effect=KeyError))
    request = {"json": {"lines": [LINE]}, "headers": {"Idempotency-Key": CART_KEY}}
    assert cart_frontend().client.post("/v1/orders", **request).status_code == 201
    assert any(each.exc_info for each in caplog.records)


def test_an_order_succeeds_and_is_not_counted_as_waiting_when_monitoring_callbacks_raise():
    """An order that kept waiting would count as write downtime."""
    meter = SalesMeter(count=(broken := Mock(side_effect=KeyError)))
    writer = Writer(cart_frontend().cluster, RequestPermits(1).line(), 30_000, meter, broken)
    assert run_blocking(writer.order_async(shop.PlaceOrder(CART_KEY, ())))[0].order == CART
    assert not meter.waiting_since()
