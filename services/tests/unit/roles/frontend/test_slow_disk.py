"""The action `slow-disk` of a frontend, and how the frontend shows the fault."""

from typing import Any

import pytest

from emporium.core.contracts.messages.fault_requests import (
    MAX_DISK_DELAY_MS,
    DiskAndLinkFaults,
    SlowDisk,
)
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.errors import Abandoned
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from tests.support.in_memory.frontend import Frontend
from tests.unit.roles.frontend.api.test_controls import post


def replicas_respond(shop: Frontend, response: DiskAndLinkFaults) -> list[tuple[str, object]]:
    """Make every replica give this response. Returns the growing list of `SlowDisk` requests."""
    requests: list[tuple[str, object]] = []

    def rule(role: str, replica: int, payload: object) -> object:
        if isinstance(payload, SlowDisk):
            requests.append((f"{role}-{replica}", payload))
        return response

    shop.connections.rule = rule
    return requests


def test_the_slow_disk_fault_is_listed_as_available_and_is_sent_only_to_the_target_replica(
    shop: Frontend,
) -> None:
    requests = replicas_respond(shop, DiskAndLinkFaults("order", 1, (), 0))
    assert post(shop, action="slow-disk", target="order-1", ms=400).status_code == 202
    assert requests == [("order-1", SlowDisk(400))]
    assert "slow-disk" in shop.client.get("/v1/cluster").get_json()["controls"]["actions"]


@pytest.mark.parametrize(
    ("wanted", "field"),
    [
        ({}, "target"),
        ({"target": "frontend-0"}, "target"),
        ({"target": "cache-0"}, "target"),
        ({"target": "order-7"}, "target"),
        ({"target": "order-1", "from": "order-0"}, "from"),
        ({"target": "order-1", "ms": 0}, "ms"),
        ({"target": "order-1", "ms": MAX_DISK_DELAY_MS + 1}, "ms"),
    ],
)
def test_a_bad_slow_disk_request_gets_400_names_the_field_and_slows_no_disk(
    shop: Frontend, wanted: dict[str, Any], field: str
) -> None:
    requests = replicas_respond(shop, DiskAndLinkFaults("order", 1, (), 0))
    response = post(shop, action="slow-disk", **wanted)
    assert (response.status_code, response.get_json()["field"], requests) == (400, field, [])


def test_healing_a_slow_disk_is_retried_with_a_timeout_that_covers_several_writes(
    shop: Frontend, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The replica responds after several writes, and appears silent in the meantime."""
    shop.connections.tell(0, DiskAndLinkFaults("catalog", 0, (), 2_000))
    attempts: list[float] = []

    def call(_self: object, role: str, replica: int, _payload: object, deadline: float) -> object:
        if (role, replica) == ("catalog", 0):
            attempts.append(deadline - shop.clock.now_ms())
            if len(attempts) == 1:
                raise Abandoned("silent")
        return DiskAndLinkFaults(role, replica, (), 0), {}

    monkeypatch.setattr(ClusterClient, "call", call)
    assert post(shop, action="heal", target="catalog-0").status_code == 202
    assert attempts[-1] > 2 * 2_000


def test_a_slow_disk_fault_shows_in_the_cluster_status_until_healed_and_once_in_the_history(
    shop: Frontend,
) -> None:

    def faults_after(delay_ms: float) -> dict[tuple[str, int], object]:
        shop.connections.tell(1, DiskAndLinkFaults("order", 1, (), delay_ms))
        shop.live.gather()
        rows = shop.client.get("/v1/cluster").get_json()["replicas"]
        return {(row["role"], row["id"]): row["faults"] for row in rows if row["faults"]}

    slow = {("order", 1): [{"kind": "slow-disk", "from": None, "ms": 400}]}
    assert [faults_after(ms) for ms in (400, 400, 0)] == [slow, slow, {}]
    changes = shop.client.get("/v1/cluster/history").get_json()["changes"]
    assert [each["what"] for each in changes if each["number"]] == ["slow-disk", "heal"]


def test_a_slow_disk_fault_stays_listed_if_its_report_is_late_and_expires_if_reports_stop() -> None:
    clock = ManualClock()
    watch = FaultWatch(lambda _changes: None, 1_000, clock)
    watch.received("order", 1, DiskAndLinkFaults("order", 1, (), 2_000))
    clock.advance(2_500)
    assert watch.of("order", 1)
    clock.advance(60_000)
    assert not watch.of("order", 1)
