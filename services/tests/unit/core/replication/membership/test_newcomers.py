"""Replicas that the settings don't name."""

from __future__ import annotations

import pytest

from emporium._core.replication import messages as m
from emporium._core.replication.membership.newcomers import (
    LARGEST_GROUP,
    REFUSALS_REPORTED,
    Newcomers,
)
from tests.support.in_memory.parts import Parts

QUESTION = m.PreVote(1, 0, 1)


def test_a_replica_of_the_same_group_becomes_a_peer() -> None:
    """It counts for nothing: the log names the voters."""
    for sender in (0, LARGEST_GROUP - 1):
        parts = Parts(1)
        parts.replica.voters.rebase(((1, "i1"),))
        newcomers = Newcomers(parts.replica, parts.outbox)
        admitted = newcomers.admit(m.Envelope(parts.replica.group, sender, "new", QUESTION))
        assert admitted is parts.replica.peers[sender]
        assert not parts.replica.counts(sender, "new")


@pytest.mark.parametrize(("group", "sender"), [("other", 3), ("", LARGEST_GROUP), ("", -1)])
def test_a_stranger_is_refused_and_reported_once(group: str, sender: int) -> None:
    """Of another group, or with an id that no group has."""
    parts = Parts(0)
    newcomers = Newcomers(parts.replica, parts.outbox)
    envelope = m.Envelope(group or parts.replica.group, sender, "i", QUESTION)
    for _ in range(3):
        assert newcomers.admit(envelope) is None
    assert parts.events() == ["stranger_refused"]


def test_a_group_that_isnt_formed_takes_nobody() -> None:
    """Its voters are those of the settings."""
    parts = Parts(0)
    parts.replica.bootstrap, parts.replica.group = None, ""
    newcomers = Newcomers(parts.replica, parts.outbox)
    assert newcomers.admit(m.Envelope("", 3, "i3", QUESTION)) is None


def test_the_reports_of_strangers_are_bounded() -> None:
    """Whoever reaches the port could fill the log."""
    parts = Parts(0)
    newcomers = Newcomers(parts.replica, parts.outbox)
    for sender in range(10, 11 + REFUSALS_REPORTED):
        newcomers.admit(m.Envelope("other", sender, "i", QUESTION))
    assert len(parts.events()) == REFUSALS_REPORTED
