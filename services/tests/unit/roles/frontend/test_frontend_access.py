"""Whom a frontend serves: private orders, the purchase rate, and while it is being stopped."""

from pathlib import Path

import pytest

from emporium.core.contracts.messages.shop_requests import KeyedConfirmation
from emporium.core.ops.telemetry.audit_log import MAX_SUMS, AuditLog
from tests.support.in_memory.cart_frontend import cart_frontend
from tests.support.in_memory.frontend import OPERATOR, Frontend, make_frontend


def buy(shop: Frontend, key: str) -> int:
    """The status of a purchase."""
    body, headers = {"item": "1", "quantity": 1}, {"Idempotency-Key": key * 16}
    return shop.client.post("/v1/orders", json=body, headers=headers).status_code


@pytest.mark.parametrize("path", ["/v1/audit", "/v1/ledger"])
def test_with_private_orders_the_audit_and_the_ledger_need_a_token(path: str) -> None:
    client = make_frontend(private=True).client
    assert client.get(path).status_code == 401
    assert client.get(path, headers=OPERATOR).status_code == 200


def test_an_item_edit_without_a_token_gets_a_401_that_asks_for_a_manage_or_operator_token() -> None:
    """The title is already released, so it stays that of the operator routes."""
    problem = make_frontend().client.patch("/v1/items/1", json={"price": 1}).get_json()
    assert (problem["status"], problem["title"]) == (401, "Operator token required")
    assert "the manage or operator token" in problem["detail"]


def test_a_frontend_that_is_told_to_pause_rejects_purchases_with_503_until_it_resumes() -> None:
    """The signal follows the response; when that call returns, the frontend has been resumed."""
    shop = make_frontend(supervised=True)
    fault = {"action": "pause", "target": "frontend-0"}
    with shop.client.post("/v1/cluster/faults", json=fault, headers=OPERATOR) as response:
        assert response.get_json()["done"] is False
        assert buy(shop, "a") == 503
    assert buy(shop, "a") == 201


def test_retries_of_accepted_purchases_are_exempt_from_the_rate_limit() -> None:
    shop = make_frontend(purchases=2)
    assert [buy(shop, key) for key in "aaabcca"] == [201, 200, 200, 201, 429, 429, 200]


@pytest.mark.parametrize("path", ["/orders/1", "/orders?order_number=1", "/v1/orders/1"])
def test_reading_a_missing_private_order_gets_401_with_a_bad_bearer_token_but_404_with_basic_auth(
    path: str,
) -> None:
    """The bearer token is rejected although the request has a key and the order does not exist."""
    client = make_frontend(private=True, edition="toys").client
    for scheme, status in (("Bearer", 401), ("Basic", 404)):
        headers = {"Authorization": f"{scheme} stale", "Idempotency-Key": "k" * 16}
        assert client.get(path, headers=headers).status_code == status


@pytest.mark.parametrize(("more", "status"), [({}, 201), ({"hold_seconds": 60}, 401)])
def test_when_ordering_needs_no_token_an_invalid_token_fails_a_hold_but_not_a_purchase(
    more: dict[str, int], status: int
) -> None:
    """The caller could not confirm the hold with that token."""
    headers = {"Authorization": "Bearer stale", "Idempotency-Key": "k" * 16}
    body = {"item": "1", "quantity": 1} | more
    response = make_frontend().client.post("/v1/orders", json=body, headers=headers)
    assert response.status_code == status


def test_confirmations_with_an_unknown_outcome_do_not_flood_the_audit_log(tmp_path: Path) -> None:
    """The catalog compares a confirmation's key, so without its outcome any key may be right."""
    shop = cart_frontend(KeyedConfirmation.min_level, audit=AuditLog("x", 0, str(tmp_path)))
    shop.connections.rule = lambda *_: object()
    for number in range(1, 2 * MAX_SUMS):
        response = shop.client.post(f"/v1/orders/{number}/confirm?request_id={'k' * 16}")
        assert response.status_code == 503
    assert (tmp_path / "audit/x-0.log").read_text().count("outcome=unknown") == MAX_SUMS + 1
