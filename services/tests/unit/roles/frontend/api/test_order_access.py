"""Which token and which key it takes to read or change an order."""

import pytest

from emporium.core.ops.random_ids import new_request_id
from emporium.core.ops.telemetry.audit_log import AuditLog
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend

KEY, LOST_KEY = "the-key-of-the-hold", "the-key-of-a-lost-order"
SELL, READ = {"Authorization": "Bearer s"}, {"Authorization": "Bearer r"}
LINE = {"item": "a", "quantity": 1}
both_actions = pytest.mark.parametrize("action", ["confirm", "cancel"])


@pytest.fixture
def store():
    """A shop whose items are public, with a hold as order 1."""
    rules = {"keys_private": True, "ordering_needs_token": True, "private": True}
    store = WiredFrontend(edition="shop", sell_token="s", read_token="r", **rules)
    hold = LINE | {"customer": "ada", "hold_seconds": 60}
    store.client.post("/v1/orders", json=hold, headers=SELL | {"Idempotency-Key": KEY})
    return store


def replace(store, token, **fields):
    """The response to a replacement of order 1."""
    headers = token | {"Idempotency-Key": new_request_id()}
    return store.client.post("/v1/orders", json=LINE | {"replaces": 1} | fields, headers=headers)


@pytest.mark.parametrize(
    "route",
    ["POST orders/1/confirm", "POST orders/1/cancel", "GET orders/1", f"GET purchases/{KEY}"],
)
def test_in_a_shop_an_orders_key_authorizes_nothing(store, route):
    """A backend may use an id that the buyer knows as the key."""
    method, path = route.split()
    request = {"path": f"/v1/{path}", "method": method}
    key = {"Idempotency-Key": KEY}
    assert store.client.open(**request, headers=key).status_code == 401
    reading = store.client.open(**request, headers=key | READ)
    assert reading.status_code == (200 if method == "GET" else 401)
    assert store.shop.states() == ["held"]
    assert store.client.open(**request, headers=key | SELL).status_code == 200


@both_actions
def test_in_a_course_edition_a_write_by_key_alone_has_one_audit_line(action, tmp_path):
    """Wrong keys and repetitions add none."""
    client = WiredFrontend(audit=AuditLog("x", 0, str(tmp_path))).client
    client.post("/v1/orders", json=LINE | {"hold_seconds": 60}, headers={"Idempotency-Key": KEY})
    responses = [client.post(f"/v1/orders/1/{action}?request_id={k}") for k in (LOST_KEY, KEY, KEY)]
    assert [each.status_code for each in responses] == [401, 200, 200]
    (line,) = (tmp_path / "audit/x-0.log").read_text().splitlines()
    assert {"name=anonymous", "order=1"} <= set(line.split())


@both_actions
def test_the_sell_token_changes_an_order_only_with_its_key(store, action):
    """After a restore, the number may belong to another customer's order."""
    path = f"/v1/orders/1/{action}"
    unnamed = store.client.post(path, headers=SELL)
    assert (unnamed.status_code, unnamed.json.get("field")) == (400, "request_id")
    lost = SELL | {"Idempotency-Key": LOST_KEY}
    assert store.client.post(path, headers=lost).status_code == 404
    assert store.shop.states() == ["held"]
    assert store.client.post(f"{path}?request_id={KEY}", headers=lost).status_code == 200


def test_the_sell_token_replaces_an_order_only_with_its_key(store):
    unnamed = replace(store, SELL)
    assert (unnamed.status_code, unnamed.json.get("field")) == (400, "replaces_request_id")
    assert replace(store, SELL, replaces_request_id=LOST_KEY).status_code == 404
    assert store.shop.states() == ["held"]
    assert replace(store, SELL, replaces_request_id=KEY).status_code == 201


def test_staff_change_an_order_by_its_number(store):
    assert store.client.post("/v1/orders/1/confirm", headers=OPERATOR).status_code == 200
    assert replace(store, OPERATOR).status_code == 201


@pytest.mark.parametrize("body", [{}, {"if_state": "held"}])
def test_cancelling_a_replaced_order_fails_and_names_its_successor(store, body):
    """The successor keeps the units, so the caller must not refund them."""
    replace(store, OPERATOR)
    response = store.client.post(f"/v1/orders/1/cancel?request_id={KEY}", json=body, headers=SELL)
    assert (response.status_code, response.json["replaced_by"]) == (409, 2)
