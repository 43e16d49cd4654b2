"""Mismatched voters and failed reloads, from the replicas' statuses to a frontend's health."""

from types import SimpleNamespace

import pytest

from emporium.core.net.frames import Peer
from emporium.core.node import gauges
from emporium.core.ops import watched_files
from emporium.core.ops.clock import ManualClock
from emporium.core.replication import wire
from emporium.roles.frontend.monitor.divergence import Divergence
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.health import assess

THREE, FIVE = range(3), range(5)


@pytest.fixture
def run(shop, monkeypatch):
    """Lets the order replicas report for some seconds. The frontend has three addresses."""
    clock = ManualClock()
    watch = FaultWatch(lambda _: None, 1_000, clock)
    monkeypatch.setattr(watched_files, "problems", dict)

    def run(seconds, voters, running=THREE, **more):
        status = {"role": "order", "commit": 1, "caught_up": True, **more}
        status["voters"] = [(each, "incarnation") for each in voters]
        sent = []
        streams = [
            SimpleNamespace(peer=Peer("order", each), rows_requested_at=0) for each in running
        ]
        streams.append(
            SimpleNamespace(peer=Peer("frontend", 4), rows_requested_at=0, send=sent.append)
        )
        gauges.report(status, streams)
        for _ in range(seconds):
            clock.advance(1_000)
            for replica in {*running} & {*THREE}:
                for record in sent:
                    watch.received("order", replica, wire.decode(wire.encode(record)))
        problems = assess(shop.cluster, Divergence(), watch).problems
        return [(each.kind, *each.processes) for each in problems]

    return run


def test_health_reports_a_voter_with_no_known_address_only_if_it_is_not_running(run):
    """A running voter that only this frontend does not know yet is not a problem."""
    assert run(200, FIVE, FIVE) == run(5, FIVE) == []
    assert run(10, FIVE) == [("voter_without_address", f"order-{each}") for each in (3, 4)]
    assert run(1, THREE) == []


def test_a_voter_is_reported_as_down_only_after_a_long_absence(run):
    """A restart is normal, but `kubectl scale` removes a pod and leaves its address."""
    assert run(60, THREE, (0, 1)) == []
    assert run(70, THREE, (0, 1)) == [("voter_down", "order-2")]
    assert run(200, THREE, caught_up=False) == []


def test_health_reports_a_caught_up_replica_that_stays_a_non_voter_for_a_long_time(run):
    """Catching up and rolling restarts are normal, but a later restart must not hide the
    problem."""
    assert run(200, (0, 1), caught_up=False) == []
    for _ in range(3):
        assert run(60, (0, 1)) == run(20, (0, 1), (0, 2)) == []
    learner = [("replica_without_vote", "order-2")]
    assert run(130, (0, 1)) == run(20, (0, 1), (0, 2)) == run(1, (0, 1)) == learner
    assert run(1, THREE) == []


def test_health_reports_a_failed_token_file_reload_without_revealing_the_error_text(
    run, shop, monkeypatch
):
    """The cause may be confidential, and anyone can read the health report."""
    monkeypatch.setattr(watched_files, "problems", lambda: {"tokens": "alice", "intact": ""})
    assert ("reload_failed", "order-1") in run(1, THREE)
    (own,) = shop.client.get("/v1/cluster").json["health"]["problems"]
    assert own["processes"] == ["frontend-0"]
    assert [word for word in ("tokens", "alice", "intact") if word in own["text"]] == ["tokens"]
