"""What a frontend makes of an order's key, of nulls and of its own retries."""

import logging

import jsonschema
import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.failures import OutcomeUnknown
from emporium.core.contracts.messages.order_requests import OrderRecorded, Purchase
from tests.support.in_memory.cart_frontend import CART, CART_KEY, cart_frontend
from tests.support.in_memory.frontend import OPERATOR

OTHER_KEY = "the-key-of-a-lost-order"
LINE = {"item": "1", "quantity": 1}
ITEM = {"item": "a", "price": 1, "stock": 1}
both_actions = pytest.mark.parametrize("action", ["confirm", "cancel"])


def writes(frontend):
    """The writes that reached a replica."""
    kinds = (Purchase, shop.PlaceOrder, shop.SettleOrder, shop.CreateItems, shop.EditItems)
    return [payload for *_, payload in frontend.store.asked if isinstance(payload, kinds)]


@both_actions
@pytest.mark.parametrize(
    ("number", "parameter", "headers", "status"),
    [
        (1, CART_KEY, OPERATOR, 200),
        (1, CART_KEY, OPERATOR | {"Idempotency-Key": OTHER_KEY}, 200),
        (1, None, OPERATOR | {"Idempotency-Key": OTHER_KEY}, 404),
        (1, CART_KEY, {"Idempotency-Key": OTHER_KEY}, 200),
        (1, OTHER_KEY, OPERATOR, 404),
        (1, OTHER_KEY, OPERATOR | {"Idempotency-Key": CART_KEY}, 404),
        (1, OTHER_KEY, {"Idempotency-Key": CART_KEY}, 401),
        (2, CART_KEY, OPERATOR, 404),
        (1, OTHER_KEY, {}, 401),
    ],
)
def test_confirm_and_cancel_fail_if_the_request_id_parameter_is_not_the_orders_key(
    action, number, parameter, headers, status
):
    """After a restore, the order number may belong to another customer. The Idempotency-Key
    header counts only without the parameter."""
    frontend = cart_frontend()
    response = frontend.client.post(
        f"/v1/orders/{number}/{action}", query_string={"request_id": parameter}, headers=headers
    )
    assert response.status_code == status
    assert len(writes(frontend)) == (status == 200)


def test_confirming_a_cancelled_hold_returns_409_but_503_if_an_attempt_had_an_unknown_outcome():
    """The first attempt's outcome is unknown, and the second finds the hold cancelled."""
    frontend, unknown = cart_frontend(), [OutcomeUnknown("")]
    cancelled = frontend.store.respond("order", 0, shop.SettleOrder("", 1, "cancelled"))
    frontend.connections.rule = lambda *_: unknown.pop() if unknown else cancelled
    problems = [frontend.client.post("/v1/orders/1/confirm", headers=OPERATOR).json for _ in "12"]
    assert [(each["status"], each["definite"]) for each in problems] == [(503, False), (409, True)]


@pytest.mark.parametrize("outcome", [OrderRecorded(CART, repeated=True), OutcomeUnknown(CART_KEY)])
@pytest.mark.parametrize(
    ("edition", "route", "body"),
    [
        ("bookstore", "POST /v1/orders", LINE),
        ("bookstore", "POST /v1/orders", LINE | {"quantity": 0}),
        ("bookstore", "GET /buy/1", None),
        ("toys", "POST /orders", {"name": "1", "quantity": 1}),
        ("toys", "PATCH /v1/items/1", {"price": -1}),
    ],
)
def test_the_request_log_identifies_a_cart_by_a_hash_of_its_secret_key(
    edition, route, body, outcome, caplog
):
    """The key can cancel the order, so it stays secret even if the order is retried in a form
    whose keys are public."""
    frontend = cart_frontend(edition=edition, timeout_ms=20)
    frontend.store.responses[Purchase] = outcome
    assert logged_key(frontend, route, body, caplog).startswith("sha256:")


@pytest.mark.parametrize(
    ("edition", "route", "body"),
    [
        ("bookstore", "POST /v1/orders", LINE),
        ("bookstore", "GET /buy/1", None),
        ("toys", "POST /orders", {"name": "1", "quantity": 1}),
    ],
)
def test_the_request_log_identifies_a_plain_purchase_by_its_public_key(
    edition, route, body, caplog
):
    """Anyone can read this key in the order."""
    frontend = cart_frontend(edition=edition)
    frontend.store.sales.clear()
    assert logged_key(frontend, route, body, caplog) == CART_KEY


def logged_key(frontend, route, body, caplog):
    """How the request log identifies a request with `CART_KEY`."""
    (method, path), headers = route.split(), OPERATOR | {"Idempotency-Key": CART_KEY}
    with caplog.at_level(logging.INFO):
        frontend.client.open(path, method=method, json=body, headers=headers)
    (record,) = [each for each in caplog.records if each.msg == "answered"]
    return record.lines[0].fields()["purchase"]


def sent(route, body):
    """The status of a request, and the writes that it causes."""
    (method, path), frontend = route.split(), cart_frontend()
    headers = OPERATOR | {"Idempotency-Key": OTHER_KEY}
    response = frontend.client.open(f"/v1/{path}", method=method, json=body, headers=headers)
    return response.status_code, writes(frontend)


@pytest.mark.parametrize(
    ("path", "body", "status"),
    [
        ("items/1", {"restock": 5}, 400),
        ("items/1", {"restock": -5, "title": "A"}, 400),
        ("items", {"items": [{"item": "2", "price": 1}, {"item": "1", "restock": 5}]}, 400),
        ("items/1", {"stock": 5, "restock": None}, 200),
    ],
)
def test_a_restock_requires_an_idempotency_key(path, body, status):
    """Without a key, the retry after a lost response would add the units again."""
    frontend = cart_frontend()
    response = frontend.client.patch(f"/v1/{path}", json=body, headers=OPERATOR)
    assert (response.status_code, len(writes(frontend))) == (status, status == 200)


def nulls(*names):
    """These fields as null."""
    return dict.fromkeys(names)


@pytest.mark.parametrize(
    ("route", "schema", "body", "with_nulls"),
    [
        ("POST orders", "OrderRequest", LINE, LINE | nulls("customer", "hold_seconds", "side")),
        ("POST orders", None, LINE, LINE | nulls("lines")),
        ("POST orders", None, {"lines": [LINE]}, {"lines": [LINE]} | nulls("item", "quantity")),
        (
            "POST orders",
            "OrderRequest",
            {"lines": [LINE]},
            {"lines": [LINE | nulls("price")]} | nulls("customer", "side"),
        ),
        ("POST items", "ItemCreation", ITEM, ITEM | nulls("title", "topic", "on_sale")),
        ("POST items", "ItemCreation", {"items": [ITEM]}, {"items": [ITEM | nulls("on_sale")]}),
        ("PATCH items/1", "ItemChange", {"stock": 2}, {"stock": 2} | nulls("restock", "price")),
        (
            "PATCH items",
            "ItemChanges",
            {"items": [{"item": "1", "stock": 2}]},
            {"items": [{"item": "1", "stock": 2} | nulls("title", "restock")]},
        ),
    ],
)
def test_a_null_optional_field_is_treated_as_absent(route, schema, body, with_nulls):
    """Go sends a nil pointer as null. The OpenAPI document allows it for a schema's own fields."""
    status, expected = sent(route, body)
    assert (status < 300, len(expected)) == (True, 1)
    assert sent(route, with_nulls) == (status, expected)
    if schema:
        document = cart_frontend().client.get("/v1/openapi.json").json
        jsonschema.validate(with_nulls, document | {"$ref": f"#/components/schemas/{schema}"})


@pytest.mark.parametrize(
    ("route", "body"),
    [
        ("POST orders", LINE | nulls("quantity")),
        ("POST orders", LINE | nulls("colour")),
        ("POST orders", {"lines": [LINE | nulls("colour")]}),
        ("POST items", ITEM | nulls("price")),
        ("PATCH items/1", nulls("price")),
        ("POST cluster/faults", {"action": "cut", "target": None}),
    ],
)
def test_a_null_required_or_unknown_field_returns_400_and_writes_nothing(route, body):
    assert sent(route, body) == (400, [])
