"""Linearizable reads wait for a round that was sent after them (PROTOCOL 1.9), unless the leader
has a lease (1.11)."""

from __future__ import annotations

import pytest

from emporium._core.replication import effects as fx
from emporium._core.replication import events as ev
from emporium._core.replication import messages as m
from emporium._core.replication.reads.reads import Reads
from emporium._core.replication.states import State
from tests.support.in_memory.parts import Parts


def reads(parts: Parts) -> Reads:
    """The part alone."""
    return Reads(parts.replica, parts.outbox, parts.tracker, parts.rounds)


def at_leader(**settings: object) -> tuple[Parts, Reads]:
    """Replica 0 leads, and its no-op is applied."""
    parts = Parts(0, **settings)
    parts.lead()
    parts.replica.noop_index = 1
    return parts, reads(parts)


def test_a_read_waits_for_a_round_that_is_sent_after_it() -> None:
    """The echo of a round that is under way may be older than another leader's writes."""
    parts, part = at_leader()
    parts.rounds.want()
    parts.rounds.send(0.0, 100.0)
    part.on_read(fx.Read("r", "linearizable"))
    parts.rounds.confirm(1)
    part.advance()
    assert not parts.outbox.answering
    parts.rounds.send(1.0, 100.0)
    parts.rounds.confirm(2)
    part.advance()
    assert parts.outbox.take_answers() == [fx.Answer("r", fx.READY, 1)]


def test_a_backup_asks_once_for_all_its_reads() -> None:
    """The answer is for those that were there; a later read asks again."""
    parts = Parts(1)
    parts.follow(0)
    parts.replica.verified_epoch = 1
    part = reads(parts)
    for name in ("a", "b"):
        part.on_read(fx.Read(name, "linearizable"))
    part.tick()
    assert parts.take_sent() == [(0, m.AskReadIndex(1, 2))]
    part.on_read(fx.Read("c", "linearizable"))
    assert part.on_read_index(parts.peer(0), m.ReadIndex(1, 2, 1, 1)) == ev.IndexObserved(1, 1, 1)
    part.advance()
    assert [answer.correlation_id for answer in parts.outbox.take_answers()] == ["a", "b"]
    part.tick()
    assert parts.take_sent() == [(0, m.AskReadIndex(1, 3))]


def test_an_index_of_an_older_epoch_answers_no_read() -> None:
    """Another leader may have committed more since."""
    parts = Parts(1)
    parts.follow(0, epoch=2)
    parts.replica.verified_epoch = 2
    part = reads(parts)
    part.on_read(fx.Read("r", "linearizable"))
    part.tick()
    assert part.on_read_index(parts.peer(0), m.ReadIndex(1, 1, 1, 1)) is None
    part.advance()
    assert not parts.outbox.answering


def test_the_leader_confirms_an_index_for_a_backup() -> None:
    """With the commit index of the question's arrival. From now on that backup gets commits at
    once."""
    parts, part = at_leader()
    part.on_ask(parts.peer(2), m.AskReadIndex(1, 7))
    parts.replica.commit = 5
    parts.rounds.send(0.0, 100.0)
    parts.rounds.confirm(1)
    part.advance()
    assert parts.take_sent() == [(2, m.ReadIndex(1, 7, 1, 0))]
    assert parts.tracker.progress(2).wants_reads == 0.0


def test_reads_at_a_leader_end_with_its_leadership() -> None:
    """They were not served, and can be repeated elsewhere."""
    parts, part = at_leader()
    part.on_read(fx.Read("r", "linearizable"))
    part.leader_changed()
    assert parts.outbox.take_answers() == [fx.Answer("r", fx.NOT_LEADER)]


def test_other_levels_look_at_the_own_state() -> None:
    """`primary` at the leader alone."""
    _, part = at_leader()
    follower = Parts(1)
    for level, where, status in (
        ("local", part, fx.READY),
        ("primary", part, fx.READY),
        ("primary", reads(follower), fx.NOT_LEADER),
    ):
        where.on_read(fx.Read("r", level))
        assert where.outbox.take_answers() == [fx.Answer("r", status, 1)]


def test_a_leader_with_a_lease_answers_at_once() -> None:
    """A majority has confirmed it less than a lease ago, counted from when the round was sent."""
    parts, part = at_leader(lease_ms=200.0)
    parts.rounds.want()
    parts.rounds.send(10.0, 100.0)
    parts.rounds.confirm(1)
    parts.replica.now = 209.0
    part.on_read(fx.Read("r", "linearizable"))
    assert parts.outbox.take_answers() == [fx.Answer("r", fx.READY, 1)]
    part.on_ask(parts.peer(2), m.AskReadIndex(1, 7))
    assert parts.take_sent() == [(2, m.ReadIndex(1, 7, 1, 0))]
    parts.replica.now = 210.0
    part.on_read(fx.Read("late", "linearizable"))
    assert not parts.outbox.answering


@pytest.mark.parametrize("why", ["transferring", "not open", "not applied", "round"])
def test_a_read_waits_for_a_round_where_the_lease_counts_for_nothing(why: str) -> None:
    """The next leader doesn't wait for a lease that was given away; before the no-op the own state
    may be old; what is committed has to be applied; and careful users trust no clock."""
    parts, part = at_leader(lease_ms=200.0, leased_reads=why != "round")
    if why == "transferring":
        parts.replica.state = State.TRANSFERRING
    elif why == "not open":
        parts.replica.noop_index = 2
    elif why == "not applied":
        parts.replica.commit = 2
    part.on_read(fx.Read("r", "linearizable"))
    assert not parts.outbox.answering


@pytest.mark.parametrize(
    ("asked", "answer"), [(2, m.ReadIndex(2, 7, 1, 0)), (1, m.StaleEpoch(2)), (3, None)]
)
def test_a_leader_names_an_index_in_its_own_epoch_alone(asked: int, answer: object) -> None:
    """A backup that has seen a newer one asks its leader; a replica that doesn't lead says
    nothing."""
    for leads in (True, False):
        parts, part = at_leader(lease_ms=200.0)
        parts.lead(2)
        if not leads:
            parts.follow(1, 2)
            parts.replica.state = State.FOLLOWER
        part.on_ask(parts.peer(2), m.AskReadIndex(asked, 7))
        expected = answer if leads or isinstance(answer, m.StaleEpoch) else None
        assert parts.take_sent() == ([(2, expected)] if expected else [])


def test_an_answer_to_the_process_before_this_one_fits_no_read() -> None:
    """Numbers begin with the time."""
    parts = Parts(1)
    parts.follow(0)
    parts.replica.verified_epoch = 1
    before = reads(parts)
    for _ in range(3):
        before.on_read(fx.Read("old", "linearizable"))
    before.tick()
    [(_, ask)] = parts.take_sent()
    assert isinstance(ask, m.AskReadIndex)
    parts.replica.now = 1.0
    after = reads(parts)
    after.on_read(fx.Read("new", "linearizable"))
    after.on_read_index(parts.peer(0), m.ReadIndex(1, ask.read, 1, 1))
    after.advance()
    assert not parts.outbox.answering


def test_a_backup_asks_again_after_a_heartbeat() -> None:
    """The question or its answer was lost; not for reads that have an index."""
    parts = Parts(1)
    parts.follow(0)
    parts.replica.verified_epoch = 1
    part = reads(parts)
    part.on_read(fx.Read("r", "linearizable"))
    for now, asks in ((0.0, 1), (99.0, 0), (100.0, 1), (199.0, 0), (200.0, 1)):
        parts.replica.now = now
        part.tick()
        assert len(parts.take_sent()) == asks
    assert part.wake_at() == 300.0
    part.on_read_index(parts.peer(0), m.ReadIndex(1, 1, 9, 1))
    parts.replica.now = 300.0
    part.tick()
    assert not parts.take_sent()
    part.on_read(fx.Read("later", "linearizable"))
    for now in (300.0, 400.0):
        parts.replica.now = now
        part.tick()
        assert parts.take_sent() == [(0, m.AskReadIndex(1, 2))]


def test_a_read_waits_until_what_was_committed_is_applied() -> None:
    """Its round may be confirmed before that."""
    parts, part = at_leader()
    parts.replica.commit = 2
    part.on_read(fx.Read("r", "linearizable"))
    parts.rounds.send(0.0, 100.0)
    parts.rounds.confirm(1)
    part.advance()
    assert not parts.outbox.answering
    parts.replica.applied = 2
    part.advance()
    assert parts.outbox.take_answers() == [fx.Answer("r", fx.READY, 2)]


def test_a_backup_asks_a_new_leader_at_once() -> None:
    """Whatever it has asked the one before."""
    parts = Parts(1)
    parts.follow(0)
    parts.replica.verified_epoch = 1
    part = reads(parts)
    part.on_read(fx.Read("r", "linearizable"))
    part.tick()
    parts.take_sent()
    parts.follow(2, epoch=2)
    part.leader_changed()
    part.tick()
    assert parts.take_sent() == [(2, m.AskReadIndex(2, 1))]
