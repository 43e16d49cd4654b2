"""A stopping frontend retries its requests for as long as it is connected to any replica."""

import pytest

from emporium.core.ops import errors
from emporium.core.ops.lifecycle import PROCESS
from tests.support.in_memory.frontend import Frontend, make_frontend

ATTEMPTS = 5
PURCHASE = {"item": "1", "quantity": 1}
KEY = {"Idempotency-Key": "a-key-that-is-long-enough"}


def failing_at_first(
    monkeypatch, *, stopping: bool, connected: set[tuple[str, int]], sent: bool = False
) -> Frontend:
    """A frontend whose first `ATTEMPTS` calls fail. With `sent`, they may have taken effect."""
    shop = make_frontend()

    def rule(role: str, replica: int, payload: object) -> object:
        if len(shop.connections.calls) <= ATTEMPTS:
            raise errors.Unreachable("The connection was lost.", sent=sent)
        return shop.store(role, replica, payload)

    shop.connections.rule = rule
    monkeypatch.setattr(shop.connections, "connected", lambda *name: name in connected)
    monkeypatch.setattr(type(PROCESS), "shutting_down", property(lambda _: stopping))
    return shop


@pytest.mark.parametrize("sent", [False, True])
def test_a_stopping_frontend_without_replicas_fails_a_purchase_after_one_attempt(monkeypatch, sent):
    """The failure is definite only if no attempt can have taken effect."""
    shop = failing_at_first(monkeypatch, stopping=True, connected=set(), sent=sent)
    response = shop.client.post("/v1/orders", json=PURCHASE, headers=KEY)
    assert response.status_code >= 500
    assert response.json["definite"] is not sent
    assert len(shop.connections.calls) == 1


def test_a_stopping_frontend_without_replicas_fails_a_read_with_503(monkeypatch):
    shop = failing_at_first(monkeypatch, stopping=True, connected=set())
    assert shop.client.get("/v1/items/1").status_code == 503


@pytest.mark.parametrize(
    ("stopping", "connected"), [(True, {("order", 2)}), (True, {("catalog", 1)}), (False, set())]
)
@pytest.mark.parametrize("method", ["GET", "POST"])
def test_requests_are_retried_unless_the_frontend_is_stopping_and_has_no_replica(
    monkeypatch, stopping, connected, method
):
    """An election or a restart must not fail a request, even with a single replica left."""
    shop = failing_at_first(monkeypatch, stopping=stopping, connected=connected)
    if method == "GET":
        assert shop.client.get("/v1/items/1").status_code == 200
    else:
        assert shop.client.post("/v1/orders", json=PURCHASE, headers=KEY).status_code == 201
