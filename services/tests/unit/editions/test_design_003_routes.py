"""Access control and input checks of `/buy_qty` and `/set_leader`."""

import pytest

from tests.support.in_memory.frontend import OPERATOR
from tests.unit.editions.test_market_replicas import replica_of


@pytest.mark.parametrize(("role", "path"), [("catalog", "/buy_qty"), ("order", "/set_leader")])
def test_the_adapters_need_the_token_and_the_dialect(role, path):
    """They are operator routes of dialect 003."""
    assert replica_of(role, dialect="003")[0].post(path, json={}).status_code == 401
    other, _ = replica_of(role, dialect="004")
    assert other.post(path, json={}, headers=OPERATOR).status_code == 404


@pytest.mark.parametrize("quantity", [0, -1, 1.5, "x", None, True])
def test_buy_qty_needs_a_positive_integer(quantity):
    """A negative quantity must not add stock."""
    client, _ = replica_of("catalog", dialect="003")
    response = client.post("/buy_qty", json={"name": "Tux", "quantity": quantity}, headers=OPERATOR)
    assert (response.status_code, response.json["error"]["field"]) == (400, "quantity")


@pytest.mark.parametrize(
    ("leader", "expected"),
    [("3", [(2, 7)]), (1, [(0, 7)]), (0, []), (4, []), ("x", []), (None, []), (True, [])],
)
def test_set_leader_nominates_by_an_id_from_one_in_the_replicas_epoch(leader, expected):
    """An invalid id nominates nobody."""
    client, replica = replica_of("order", dialect="003")
    nominations = []
    replica.status = lambda: {"epoch": 7, "voters": [(0, "a"), (1, "b"), (2, "c")]}
    replica.nominate = lambda *nomination: nominations.append(nomination)
    body = {"leader_id": leader, "current_term": 99}
    response = client.post("/set_leader", json=body, headers=OPERATOR)
    assert (response.status_code, nominations) == (200 if expected else 400, expected)
