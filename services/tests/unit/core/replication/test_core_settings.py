"""Validation of the core's settings, and the core's behavior at their limits."""

from typing import Any

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.settings import CoreSettings
from tests.support.in_memory.lone_leader import LoneLeader

FINE: dict[str, Any] = {"role": "catalog", "replica": 0, "members": (0, 1, 2)}


@pytest.mark.parametrize(
    ("name", "value", "limit"),
    [
        ("replica", 3, "(0, 1, 2)"),
        ("members", (0, 1), "5"),
        ("members", (0, 1, 1), "5"),
        ("heartbeat_interval_ms", 0, "0"),
        ("heartbeat_interval_ms", 251, "1000"),
        ("lease_ms", -1, "1000"),
        ("lease_ms", 501, "1000"),
    ],
)
def test_an_invalid_setting_is_rejected_with_its_name_value_and_limit(
    name: str, value: Any, limit: str
) -> None:
    with pytest.raises(ValueError, match=f"^{name}:") as raised:
        CoreSettings(**FINE | {name: value})
    assert str(value) in str(raised.value)
    assert limit in str(raised.value)


@pytest.mark.parametrize(
    "changed",
    [
        {"members": (0,)},
        {"members": (0, 1, 2, 3, 4)},
        {"heartbeat_interval_ms": 250.0},
        {"heartbeat_interval_ms": 0.5},
        {"lease_ms": 500.0},
        {"lease_ms": 0.0},
    ],
)
def test_settings_exactly_at_their_limits_are_accepted(changed: dict[str, Any]) -> None:
    CoreSettings(**FINE | changed)


def test_a_leader_rejects_a_request_for_a_cache_lease_when_leases_are_disabled() -> None:
    lone = LoneLeader(lease_ms=0.0)
    assert lone.receive(m.Renew("holder", "", lone.now)) == [("holder", m.NotGranted(-1, 1))]
    assert not lone.step()


def test_a_lone_leader_keeps_leading_during_shutdown_and_wakes_every_quarter_heartbeat() -> None:
    lone = LoneLeader()
    often = lone.core.replica.settings.heartbeat_interval_ms / 4
    lone.step(fx.ShutDown())
    for _ in range(3):
        assert lone.core.wake_at() - lone.now <= often
        lone.step(after=often)
    assert lone.core.replica.leading
