"""Readiness without any leader, by the number of frontends that are in reach."""

from unittest.mock import Mock

import pytest

from emporium.core.ops.clock import SYSTEM
from emporium.roles.frontend.monitor.peers import Peers
from emporium.roles.frontend.monitor.readiness import DegradedReport, Readiness


@pytest.mark.parametrize(
    ("minimum", "heard", "ready"),
    [(1, (), True), (2, (), False), (2, (1,), True), (3, (2,), True), (4, (1, 4), False)],
)
def test_without_a_leader_a_frontend_stays_ready_only_if_it_reaches_most_permanent_frontends(
    monkeypatch, minimum, heard, ready
):
    """Additional frontends that an autoscaler may start do not count."""
    monkeypatch.setattr(
        "emporium.roles.frontend.monitor.readiness.PROCESS", Mock(shutting_down=False)
    )
    cluster, peers = Mock(), Peers(0, ("address",) * 5, 600_000.0, minimum)
    readiness = Readiness(cluster, peers)
    readiness.observe()
    cluster.leader.return_value = None
    for each in heard:
        peers.receive(DegradedReport(each, *[0] * 7, ()), SYSTEM.now_ms())
    assert (not readiness.unready()) is ready
