"""Admission of replicas that are not listed in the settings."""

import pytest

from emporium.core.replication import messages as m
from emporium.core.replication.membership.newcomers import (
    LARGEST_GROUP,
    REFUSALS_REPORTED,
    Newcomers,
)
from tests.support.in_memory.parts import Parts

QUESTION = m.PreVote(1, 0, 1)


def test_an_unlisted_replica_of_the_same_group_becomes_a_non_voting_peer() -> None:
    """Only the log determines the voters."""
    for sender in (0, LARGEST_GROUP - 1):
        parts = Parts(1)
        parts.replica.voters.rebase(((1, "i1"),))
        newcomers = Newcomers(parts.replica, parts.outbox)
        admitted = newcomers.admit(m.Envelope(parts.replica.group, sender, "new", QUESTION))
        assert admitted is parts.replica.peers[sender]
        assert not parts.replica.counts(sender, "new")


@pytest.mark.parametrize(("group", "sender"), [("other", 3), ("", LARGEST_GROUP), ("", -1)])
def test_a_sender_with_a_wrong_group_or_invalid_id_is_always_rejected_but_reported_only_once(
    group: str, sender: int
) -> None:
    parts = Parts(0)
    newcomers = Newcomers(parts.replica, parts.outbox)
    envelope = m.Envelope(group or parts.replica.group, sender, "i", QUESTION)
    for _ in range(3):
        assert newcomers.admit(envelope) is None
    assert parts.events() == ["stranger_refused"]


def test_unlisted_replicas_are_rejected_before_the_group_has_formed() -> None:
    """The initial voters come from the settings."""
    parts = Parts(0)
    parts.replica.bootstrap, parts.replica.group = None, ""
    newcomers = Newcomers(parts.replica, parts.outbox)
    assert newcomers.admit(m.Envelope("", 3, "i3", QUESTION)) is None


def test_the_number_of_events_that_report_rejected_senders_is_bounded() -> None:
    """Otherwise anyone who can reach the port could flood the log."""
    parts = Parts(0)
    newcomers = Newcomers(parts.replica, parts.outbox)
    for sender in range(10, 11 + REFUSALS_REPORTED):
        newcomers.admit(m.Envelope("other", sender, "i", QUESTION))
    assert len(parts.events()) == REFUSALS_REPORTED
