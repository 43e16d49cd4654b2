"""What a leader appends and commits, and when it stops leading (PROTOCOL 1.1, 1.2, 2.1)."""

from __future__ import annotations

import pytest

from emporium._core.replication import effects as fx
from emporium._core.replication import events as ev
from emporium._core.replication import messages as m
from emporium._core.replication.log.leadership import Leadership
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


def test_a_leadership_begins_with_a_no_op() -> None:
    """Until it is committed, proposals are refused."""
    parts, part = leading()
    assert parts.replica.log.entry(2).kind == m.NOOP
    part.on_propose(fx.Propose("p", '"word"'))
    assert parts.outbox.take_answers() == [fx.Answer("p", fx.NOT_LEADER)]
    parts.replica.commit = parts.replica.applied = 2
    part.on_propose(fx.Propose("p", '"word"'))
    part.applied(3, "a fact")
    assert parts.outbox.take_answers() == [fx.Answer("p", fx.DONE, 3, "a fact")]


def test_older_entries_are_committed_with_one_of_the_own_epoch() -> None:
    """Raft, figure 8: entry 2 is at a majority, and may still be replaced."""
    parts, part = leading(1, epoch=3)
    parts.tracker.progress(1).match = 2
    part.commit_majority()
    assert parts.replica.commit == 1
    parts.tracker.progress(1).match = 3
    part.commit_majority()
    assert parts.replica.commit == 3


def test_a_leader_without_a_majority_steps_down_after_a_timeout() -> None:
    """An echo of one peer is enough among three."""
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
def test_a_leader_that_stood_still_waits_for_one_more_timeout(
    stood_until: float,
    leads: bool,
) -> None:
    """It has heard nobody meanwhile. Not if others have replaced it by then, nor again soon."""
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


def test_what_isnt_committed_at_the_end_has_an_unknown_outcome() -> None:
    """The next leader may commit it."""
    parts, part = leading()
    parts.replica.commit = parts.replica.applied = 2
    part.on_propose(fx.Propose("p", '"word"'))
    part.end()
    assert parts.outbox.take_answers() == [fx.Answer("p", fx.UNKNOWN, 3)]


def test_a_command_that_is_too_large_for_a_message_is_refused() -> None:
    """It surely wasn't appended."""
    parts, part = leading()
    parts.replica.commit = parts.replica.applied = 2
    most = parts.settings.command_bytes
    part.on_propose(fx.Propose("large", "x" * (most + 1)))
    assert parts.outbox.take_answers() == [fx.Answer("large", fx.TOO_LARGE)]
    part.on_propose(fx.Propose("fits", "x" * most))
    assert (parts.outbox.answering, parts.replica.log.last_index) == (False, 3)
