"""Faults and load through a frontend: what reaches the replicas and the supervisor."""

from typing import Any

import pytest

from emporium.core.contracts.messages.fault_requests import (
    ChangeFaults,
    DiskAndLinkFaults,
    StreamFault,
)
from emporium.core.replication.messages import ChooseLeader, LeaderChosen
from emporium.roles.frontend.monitor.controls import kubectl
from tests.support.in_memory.frontend import OPERATOR, Frontend, make_frontend
from tests.unit.roles.frontend.api.test_frontend_v1 import is_problem


def post(shop: Frontend, **wanted: Any) -> Any:
    """An operator's request."""
    return shop.client.post("/v1/cluster/faults", json=wanted, headers=OPERATOR)


def rules(shop: Frontend) -> dict[str, tuple[StreamFault, ...]]:
    """What each replica was told."""
    return {
        f"{role}-{replica}": payload.rules
        for role, replica, payload in shop.store.asked
        if isinstance(payload, ChangeFaults)
    }


def test_partitioning_two_replicas_tells_each_to_drop_its_messages_to_the_other(
    shop: Frontend,
) -> None:
    assert post(shop, action="cut", target="order-2", **{"from": "order-0"}).status_code == 202
    assert rules(shop) == {
        "order-2": (StreamFault("order-0", cut=True, delay_ms=0),),
        "order-0": (StreamFault("order-2", cut=True, delay_ms=0),),
    }


def test_isolating_a_replica_partitions_it_from_all_others_in_both_directions(
    shop: Frontend,
) -> None:
    assert post(shop, action="cut", target="order-2").status_code == 202
    told = rules(shop)
    assert told.pop("order-2") == (StreamFault("*", cut=True, delay_ms=0),)
    assert set(told) == {"catalog-0", "catalog-1", "catalog-2", "order-0", "order-1"}
    assert set(told.values()) == {(StreamFault("order-2", cut=True, delay_ms=0),)}


def test_healing_clears_the_faults_of_the_target_or_all_faults_if_there_is_no_target(
    shop: Frontend,
) -> None:
    assert post(shop, action="heal", target="order-2").status_code == 202
    told = rules(shop)
    assert told.pop("order-2") == ()
    assert set(told.values()) == {(StreamFault("order-2", cut=False, delay_ms=0),)}
    assert post(shop, action="heal").status_code == 202
    assert set(rules(shop).values()) == {()}


@pytest.mark.parametrize(
    ("wanted", "status", "field"),
    [
        ({}, 400, "action"),
        ({"action": "cut"}, 400, "target"),
        ({"action": "cut", "target": "order-7"}, 400, "target"),
        ({"action": "cut", "target": "order-1", "from": "order-1"}, 400, "from"),
        ({"action": "delay", "target": "order-1", "ms": 0}, 400, "ms"),
        ({"action": "kill", "target": "order-1"}, 409, None),
    ],
)
def test_an_invalid_fault_returns_400_and_a_kill_without_a_supervisor_returns_409(
    shop: Frontend, wanted: dict[str, Any], status: int, field: str | None
) -> None:
    """Only the supervisor of `emporium up` can kill a process."""
    answer = post(shop, **wanted)
    assert (answer.status_code, answer.get_json().get("field")) == (status, field)


def test_faults_that_a_replica_reports_appear_in_the_cluster_status_and_history(
    shop: Frontend,
) -> None:
    shop.connections.tell(
        1, DiskAndLinkFaults("order", 1, (StreamFault("*", cut=True, delay_ms=0),), 0)
    )
    shop.live.gather()
    rows = shop.client.get("/v1/cluster").get_json()["replicas"]
    faults = {(row["role"], row["id"]): row["faults"] for row in rows if row["faults"]}
    assert faults == {("order", 1): [{"kind": "cut", "from": None, "ms": None}]}
    shop.connections.tell(1, DiskAndLinkFaults("order", 1, (), 0))
    shop.live.gather()
    changes = shop.client.get("/v1/cluster/history").get_json()["changes"]
    assert [each["what"] for each in changes if each["number"]] == ["cut", "heal"]


def choose(shop: Frontend, replica: int) -> Any:
    """An operator wants another replica to lead the catalog, which 0 does."""
    path = "/v1/cluster/leaders/catalog"
    return shop.client.put(path, json={"id": replica}, headers=OPERATOR)


def takes_over(shop: Frontend, replica: int) -> None:
    """Let this one lead when the catalog's leader is asked for another one."""

    def rule(_role: str, asked: int, payload: object) -> object:
        assert (asked, payload) == (0, ChooseLeader(2))
        shop.connections.heartbeat("catalog", replica, leading=True, epoch=7)
        return LeaderChosen(1)

    shop.connections.rule = rule


def test_a_switchover_returns_the_chosen_leader_and_its_epoch(shop: Frontend) -> None:
    takes_over(shop, 2)
    done = choose(shop, 2)
    assert (done.status_code, done.get_json()) == (200, {"role": "catalog", "id": 2, "epoch": 7})


def test_a_switchover_fails_if_the_target_is_unknown_or_no_voter_or_another_replica_wins(
    shop: Frontend,
) -> None:
    refused = choose(shop, 1)
    assert is_problem(refused, 409, "switchover-refused")
    assert refused.get_json()["detail"] == "replica 1 is no voter"
    assert is_problem(choose(shop, 3), 400, "bad-request", "id")
    takes_over(shop, 1)
    assert is_problem(choose(shop, 2), 409, "switchover-refused")


def test_the_load_generator_and_the_kill_action_require_a_supervisor() -> None:
    for supervised, status in ((True, 202), (False, 409)):
        shop = make_frontend(supervised=supervised)
        answer = shop.client.post("/v1/cluster/load", json={"clients": 4}, headers=OPERATOR)
        assert answer.status_code == status
        shown = shop.client.get("/v1/cluster").get_json()
        assert (shown["load"] is not None) is supervised
        assert ("kill" in shown["controls"]["actions"]) is supervised


def test_the_kubectl_delete_command_is_derived_only_from_a_kubernetes_address() -> None:
    address = "shop-catalog-0.shop-catalog-headless.demo.svc.cluster.local:8001"
    assert kubectl(address) == "kubectl -n demo delete pod shop-{role}-{id}"
    assert kubectl("127.0.0.1:8001") is None


def test_the_ledger_pages_through_orders_newest_first(shop: Frontend) -> None:
    for number in range(3):
        headers = {"Idempotency-Key": f"customer-{number:08}"}
        shop.client.post("/v1/orders", json={"item": "1", "quantity": 1}, headers=headers)
    first = shop.client.get("/v1/ledger?limit=2").get_json()
    rest = shop.client.get(f"/v1/ledger?limit=2&before={first['next']}").get_json()
    numbers = [[each["number"] for each in page["orders"]] for page in (first, rest)]
    assert numbers == [[3, 2], [1]]
    assert rest["next"] is None
