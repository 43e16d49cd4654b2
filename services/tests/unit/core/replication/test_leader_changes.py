"""The new leader knows why its predecessor's leadership ended."""

import pytest

from emporium.core.replication.election.causes import TransferCause
from emporium.core.replication.heartbeats.fitness import Fitness
from tests.unit.core.replication.test_raft_rules import RaftGroup


class Group(RaftGroup):
    """With `older`, the peers do not get the record that the previous release lacks."""

    older = False

    def _send(self, process, target, message):
        if not (self.older and isinstance(message, TransferCause)):
            super()._send(process, target, message)

    def last_change(self):
        lines = self.play(["run 2000"])
        cores = [each.core for each in self._processes if each.core]
        changes = [change for core in cores if (change := core.status().get("leader_change"))]
        change = max(changes, key=lambda each: each["epoch"])
        assert any("leadership_began" in line and change["cause"] in line for line in lines)
        return change["previous"], change["cause"]


@pytest.mark.parametrize(
    ("event", "older", "cause"),
    [
        ("shutdown 0", False, "shutdown"),
        ("shutdown 0", True, "shutdown"),
        ("choose 0 2", False, "requested"),
        ("choose 0 2", True, "transfer"),
        ("remove 0 0", False, "removed"),
        ("crash 0", False, "refused_connections"),
        ("pause 0", False, "silence"),
        ("cut 1>0 2>0", False, "stepped_down"),
    ],
)
def test_the_new_leader_reports_the_cause(event, older, cause):
    group = Group()
    group.older = older
    group.play([event])
    assert group.last_change() == (0, cause)


def test_an_impaired_leader_says_so(monkeypatch):
    group = Group()
    monkeypatch.setattr(Fitness, "tick", lambda _: None)
    leader = group.state(0)
    leader.impaired, leader.costs_ms = frozenset({0}), {0: 900.0, 1: 1.0, 2: 1.0}
    assert group.last_change() == (0, "impaired")


def test_a_failed_campaign_does_not_explain_a_later_change():
    group = Group()
    group.play(["cut 0>1", "run 2000", "mend 0>1", "run 500", "cut 0>2", "run 2000", "mend 0>2"])
    group.play(["run 500", "crash 0"])
    assert group.last_change() == (0, "refused_connections")
