"""Which settings a core refuses, and what it does with those on a bound."""

from __future__ import annotations

import re
from typing import Any

import pytest

from emporium.replication import effects as fx
from emporium.replication import messages as m
from emporium.replication.settings import CoreSettings
from tests.support.lone_leader import LoneLeader

FINE: dict[str, Any] = {"role": "catalog", "replica": 0, "members": (0, 1, 2)}


@pytest.mark.parametrize(
    ("changed", "text"),
    [
        ({"replica": 3}, "replica: 3 is not among members (0, 1, 2)"),
        ({"members": (0, 1)}, "members: 1, 3 or 5 distinct ids are allowed, got (0, 1)"),
        ({"members": (0, 1, 1)}, "members: 1, 3 or 5 distinct ids are allowed, got (0, 1, 1)"),
        ({"heartbeat_interval_ms": 0.0}, "heartbeat_interval_ms: must be above 0"),
        (
            {"heartbeat_interval_ms": 251.0},
            "heartbeat_interval_ms: 251 is more than a quarter of failure_timeout_ms 1000",
        ),
        ({"lease_ms": -1.0}, "lease_ms: -1 must be 0 or at most half of failure_timeout_ms 1000"),
        ({"lease_ms": 501.0}, "lease_ms: 501 must be 0 or at most half of failure_timeout_ms 1000"),
    ],
)
def test_settings_that_cant_work_are_refused_by_name(changed: dict[str, Any], text: str) -> None:
    """The text has the value and what is allowed."""
    with pytest.raises(ValueError, match=f"^{re.escape(text)}$"):
        CoreSettings(**FINE | changed)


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
def test_the_bounds_themselves_are_allowed(changed: dict[str, Any]) -> None:
    """A value on a bound is inside it."""
    CoreSettings(**FINE | changed)


def test_a_group_without_leases_grants_none() -> None:
    """A holder gets a refusal at once."""
    lone = LoneLeader(lease_ms=0.0)
    assert lone.receive(m.Renew("holder", "", lone.now)) == [("holder", m.NotGranted(-1, 1))]
    assert not lone.step()


def test_a_leader_that_shuts_down_looks_often_for_a_target() -> None:
    """Four times in each heartbeat interval, while no replica can take over."""
    lone = LoneLeader()
    often = lone.core.replica.settings.heartbeat_interval_ms / 4
    lone.step(fx.ShutDown())
    for _ in range(3):
        assert lone.core.wake_at() - lone.now <= often
        lone.step(after=often)
    assert lone.core.replica.leading
