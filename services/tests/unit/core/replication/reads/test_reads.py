"""Linearizable reads wait for a round that was sent after them (PROTOCOL 1.9), unless the leader
has a lease (1.11)."""

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.reads.reads import Reads
from emporium.core.replication.states import State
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


def test_a_linearizable_read_waits_for_a_quorum_check_that_starts_after_it_arrives() -> None:
    """The acknowledgement of a round in flight may be older than another leader's writes."""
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


def test_a_follower_requests_one_read_index_for_all_pending_reads() -> None:
    """The index covers only those reads. A later read needs a new request."""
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


def test_a_read_index_from_an_older_epoch_is_ignored() -> None:
    """Another leader may have committed more entries since."""
    parts = Parts(1)
    parts.follow(0, epoch=2)
    parts.replica.verified_epoch = 2
    part = reads(parts)
    part.on_read(fx.Read("r", "linearizable"))
    part.tick()
    assert part.on_read_index(parts.peer(0), m.ReadIndex(1, 1, 1, 1)) is None
    part.advance()
    assert not parts.outbox.answering


def test_a_leader_answers_a_followers_read_index_request_after_a_quorum_check() -> None:
    """The index is the commit index at the request's arrival. From then on, that follower gets each
    new commit index at once."""
    parts, part = at_leader()
    part.on_ask(parts.peer(2), m.AskReadIndex(1, 7))
    parts.replica.commit = 5
    parts.rounds.send(0.0, 100.0)
    parts.rounds.confirm(1)
    part.advance()
    assert parts.take_sent() == [(2, m.ReadIndex(1, 7, 1, 0))]
    assert parts.tracker.progress(2).wants_reads == 0.0


def test_pending_reads_fail_when_the_leader_steps_down() -> None:
    """Clients can retry the reads at another replica."""
    parts, part = at_leader()
    part.on_read(fx.Read("r", "linearizable"))
    part.leader_changed()
    assert parts.outbox.take_answers() == [fx.Answer("r", fx.NOT_LEADER)]


def test_a_leader_serves_local_and_primary_reads_but_a_follower_rejects_primary_reads() -> None:
    _, part = at_leader()
    follower = Parts(1)
    for level, where, status in (
        ("local", part, fx.READY),
        ("primary", part, fx.READY),
        ("primary", reads(follower), fx.NOT_LEADER),
    ):
        where.on_read(fx.Read("r", level))
        assert where.outbox.take_answers() == [fx.Answer("r", status, 1)]


def test_a_leader_serves_linearizable_reads_without_a_quorum_check_until_its_lease_ends() -> None:
    """The lease counts from the time at which the confirmed round was sent."""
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
def test_a_leader_with_a_lease_delays_a_read_if_transferring_behind_or_lease_reads_are_off(
    why: str,
) -> None:
    """After a transfer, the next leader does not wait for the lease. Before the no-op, the leader's
    state may be stale. Committed entries must be applied first. Users may also choose not to trust
    clocks."""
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
def test_a_leader_grants_a_read_index_only_for_its_own_epoch(asked: int, answer: object) -> None:
    """A follower in a newer epoch must ask its own leader. A replica that is not the leader sends
    no index."""
    for leads in (True, False):
        parts, part = at_leader(lease_ms=200.0)
        parts.lead(2)
        if not leads:
            parts.follow(1, 2)
            parts.replica.state = State.FOLLOWER
        part.on_ask(parts.peer(2), m.AskReadIndex(asked, 7))
        expected = answer if leads or isinstance(answer, m.StaleEpoch) else None
        assert parts.take_sent() == ([(2, expected)] if expected else [])


def test_a_read_index_requested_before_a_restart_completes_no_new_read() -> None:
    """Read numbers start from the current time."""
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


def test_a_follower_retries_an_unanswered_read_index_request_every_heartbeat() -> None:
    """Reads that already have an index need no retry."""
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


def test_a_read_waits_until_the_committed_entries_are_applied() -> None:
    """The read's round may be confirmed earlier."""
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


def test_a_follower_requests_a_read_index_from_a_new_leader_at_once() -> None:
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
