"""A confirmation that names its order's key has the same result at every feature level."""

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.order_requests import OrderMissing
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import WiredShop, cart

HOLD, PLAIN, WRONG = "h" * 20, "p" * 20, "w" * 20


def selling(level, **options):
    """Order 1 is a hold, and order 2 a plain purchase."""
    store = WiredFrontend(level=level, **options)
    for key, more in ((HOLD, {"hold_seconds": 60}), (PLAIN, {})):
        body = {"item": "a", "quantity": 1, **more}
        store.client.post("/v1/orders", json=body, headers={"Idempotency-Key": key})
    store.take_calls()
    return store


def confirm(store, number, named="", header="", token=None):
    """The status and the body."""
    path = f"/v1/orders/{number}/confirm" + (named and f"?request_id={named}")
    headers = ({"Idempotency-Key": header} if header else {}) | (token or {})
    response = store.client.post(path, headers=headers)
    return response.status_code, response.json


@pytest.mark.parametrize("private", [False, True])
def test_confirming_with_a_right_wrong_or_missing_key_gives_the_same_result_at_levels_5_and_6(
    private,
):
    """Below level 6 the frontend checks the order's key, and from level 6 the catalog does."""
    old, new = selling(5, private=private), selling(6, private=private)
    statuses = set()
    for token in (None, OPERATOR):
        for number, key in ((3, HOLD), (2, PLAIN), (1, HOLD)):
            for keys in [(a, b) for a in (WRONG, "", key) for b in (WRONG, "", key)]:
                result = confirm(new, number, *keys, token)
                assert result == confirm(old, number, *keys, token), (number, keys, token)
                assert new.shop.states() == old.shop.states()
                statuses.add(result[0])
    assert statuses == {200, 401, 404}


@pytest.mark.parametrize("proof", [(HOLD,), ("", HOLD), (HOLD, WRONG, OPERATOR)])
def test_a_confirmation_with_the_orders_key_takes_one_replica_call(proof):
    """The frontend does not read the order first."""
    store = selling(6)
    assert confirm(store, 1, *proof)[1]["state"] == "confirmed"
    assert store.take_calls() == ["order"]


def test_a_confirmation_with_a_wrong_key_returns_401_and_adds_no_entry_to_the_replicated_log():
    """Otherwise anyone could fill the replicated log."""
    store = selling(6)
    applied = store.shop.catalog.context.applied
    assert confirm(store, 1, WRONG)[0] == 401
    assert store.shop.catalog.context.applied == applied


def test_the_catalog_state_machine_rejects_a_confirmation_with_a_wrong_key():
    """The result must not depend on the leader's earlier check."""
    store = WiredShop()
    store.ask(cart(("a", 1), hold_seconds=60))
    request = shop.KeyedConfirmation("label", 1, "confirmed", order_key=WRONG)
    assert store.state.ordering.settle(99, store.state.stamp, request).fact == OrderMissing(1)
    assert store.units("a") == (4, 1)
