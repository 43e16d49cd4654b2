"""What a leader appends and commits, and when it steps down (PROTOCOL 1.1, 1.2, 2.1)."""

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.leadership import Leadership
from tests.support.in_memory.parts import Parts


def leading(*epochs: int, epoch: int = 1) -> tuple[Parts, Leadership]:
    """Replica 0 begins to lead with entries of these epochs, none of them known to be committed."""
    parts = Parts(0)
    parts.log(*epochs)
    parts.lead(epoch)
    part = Leadership(parts.replica, parts.outbox, parts.writer, parts.tracker, parts.rounds)
    part.begin()
    parts.replica.durable = parts.replica.log.last_index
    return parts, part


def test_a_new_leader_rejects_proposals_until_its_no_op_is_committed() -> None:
    parts, part = leading()
    assert parts.replica.log.entry(2).kind == m.NOOP
    part.on_propose(fx.Propose("p", '"word"'))
    assert parts.outbox.take_answers() == [fx.Answer("p", fx.NOT_LEADER)]
    parts.replica.commit = parts.replica.applied = 2
    part.on_propose(fx.Propose("p", '"word"'))
    part.applied(3, "a fact")
    assert parts.outbox.take_answers() == [fx.Answer("p", fx.DONE, 3, "a fact")]


def test_older_entries_commit_only_together_with_an_entry_of_the_current_epoch() -> None:
    """As in figure 8 of the Raft paper, entry 2 is on a majority but may still be replaced."""
    parts, part = leading(1, epoch=3)
    parts.tracker.progress(1).match = 2
    part.commit_majority()
    assert parts.replica.commit == 1
    parts.tracker.progress(1).match = 3
    part.commit_majority()
    assert parts.replica.commit == 3


def test_a_leader_without_a_majority_steps_down_after_a_timeout() -> None:
    """In a group of three, one peer's acknowledgement is enough."""
    parts, part = leading()
    parts.rounds.want()
    parts.replica.now = 300.0
    parts.rounds.send(300.0, 100.0)
    parts.tracker.progress(1).round = 1
    assert part.tick() is None
    for now in (400.0, 500.0, 600.0, 700.0):
        parts.replica.now = now
        assert part.tick() is None
        parts.rounds.send(now, 100.0)
    parts.replica.now = 701.0
    assert part.tick() == ev.SteppedDown("no majority answered for a timeout")


@pytest.mark.parametrize(("stood_until", "leads"), [(1250.0, True), (1251.0, False)])
def test_a_briefly_paused_leader_gets_one_extra_timeout_to_reach_a_majority_before_stepping_down(
    stood_until: float,
    leads: bool,
) -> None:
    """The leader could not receive anything during the stall. It gets no grace period if it may
    have been replaced by then, and no second grace period soon afterwards."""
    parts, part = leading()
    for now in (0.0, 350.0):  # a short time doesn't count
        parts.replica.now = now
        assert part.tick() is None
        parts.rounds.want()
        parts.rounds.send(now, 100.0)
    parts.replica.now = stood_until
    stepped_down = ev.SteppedDown("no majority answered for a timeout")
    assert part.tick() == (None if leads else stepped_down)
    if leads:
        parts.rounds.send(stood_until, 100.0)
        parts.replica.now = stood_until + 401.0
        assert part.tick() == stepped_down


def test_an_uncommitted_proposal_has_an_unknown_outcome_when_the_leader_steps_down() -> None:
    """The next leader may still commit the entry."""
    parts, part = leading()
    parts.replica.commit = parts.replica.applied = 2
    part.on_propose(fx.Propose("p", '"word"'))
    part.end()
    assert parts.outbox.take_answers() == [fx.Answer("p", fx.UNKNOWN, 3)]


def test_a_leader_rejects_a_command_that_is_too_large_for_a_message() -> None:
    parts, part = leading()
    parts.replica.commit = parts.replica.applied = 2
    most = parts.settings.command_bytes
    part.on_propose(fx.Propose("large", "x" * (most + 1)))
    assert parts.outbox.take_answers() == [fx.Answer("large", fx.TOO_LARGE)]
    part.on_propose(fx.Propose("fits", "x" * most))
    assert (parts.outbox.answering, parts.replica.log.last_index) == (False, 3)
