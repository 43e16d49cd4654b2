"""How a leader sends entries and snapshots to its followers (PROTOCOL 1.5)."""

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.log.replicator import IN_FLIGHT, Replicator
from emporium.core.replication.membership.voters import replacement
from tests.support.in_memory.parts import Parts


def replicating(entries: int, **settings: object) -> tuple[Parts, Replicator]:
    """Replica 0 leads, with so many entries after the first."""
    parts = Parts(0, **settings)
    parts.lead()
    parts.log(*[1] * entries)
    parts.replica.durable = parts.replica.log.last_index
    parts.replica.noop_index = 2
    return parts, Replicator(parts.replica, parts.outbox, parts.tracker, parts.rounds)


def appends(parts: Parts, peer: int) -> list[tuple[int, int]]:
    """(previous index, number of entries) of each append that was sent to a peer."""
    sent = [message for to, message in parts.take_sent() if to == peer]
    return [(a.previous_index, len(a.entries)) for a in sent if isinstance(a, m.Append)]


def test_appends_are_pipelined_up_to_the_in_flight_limit() -> None:
    parts, part = replicating(20, batch_entries=1)
    part.flush()
    assert appends(parts, 1) == [(index, 1) for index in range(1, 1 + IN_FLIGHT)]
    part.on_appended(parts.peer(1), m.Appended(1, accepted=True, match=3, round=0))
    part.flush()
    assert appends(parts, 1) == [(9, 1), (10, 1)]


def test_after_a_rejection_the_leader_retries_one_append_from_the_hint() -> None:
    parts, part = replicating(20, batch_entries=1)
    part.flush()
    parts.take_sent()
    part.on_appended(parts.peer(1), m.Appended(1, accepted=False, match=0, round=0))
    part.flush()
    assert appends(parts, 1) == [(0, 1)]


def test_unacknowledged_entries_are_resent_after_two_heartbeats() -> None:
    parts, part = replicating(2)
    for now, expected in ((0.0, [(1, 2)]), (200.0, []), (201.0, [(1, 2)])):
        parts.replica.now = now
        part.flush()
        assert appends(parts, 1) == expected


def test_a_peers_reconnection_makes_the_leader_send_again_immediately_and_only_once() -> None:
    """Earlier messages may have been lost with the connection."""
    parts, part = replicating(2)
    part.flush()
    parts.take_sent()
    part.on_connected(fx.Connected(1))
    part.on_connected(fx.Connected(9))
    part.flush()
    assert parts.take_sent()
    part.flush()
    assert not parts.take_sent()


def test_a_leader_sends_a_voter_replacement_only_after_persisting_it() -> None:
    """A follower that stores the entry then knows that it is on two disks."""
    parts, part = replicating(1)
    parts.writer.append(m.REPLACE, replacement(2, "i2", "new"))
    part.flush()
    assert appends(parts, 1) == [(1, 1)]
    parts.replica.durable = 3
    part.flush()
    assert appends(parts, 1) == [(2, 1)]


@pytest.mark.parametrize("first_missing", [2, 6])
def test_a_follower_that_lacks_compacted_entries_is_told_to_fetch_the_state(
    first_missing: int,
) -> None:
    """The leader repeats the message until the follower has the state. It is enough that the
    follower lacks the newest deleted entry."""
    parts, part = replicating(5)
    parts.replica.commit = parts.replica.applied = 6
    parts.replica.log.compact_to(6)
    parts.tracker.progress(1).next = first_missing
    for now in (0.0, 201.0):
        parts.replica.now = now
        part.flush()
        sent = [message for to, message in parts.take_sent() if to == 1]
        assert sent == [m.EntriesDeleted(1, 6, parts.rounds.sent)]
    part.on_appended(parts.peer(1), m.Appended(1, accepted=True, match=6, round=0))
    parts.log(1)
    part.flush()
    assert appends(parts, 1) == [(6, 1)]


def test_a_late_rejection_does_not_advance_the_next_index() -> None:
    """Every append in flight is rejected, and the first rejection has the oldest hint."""
    parts, part = replicating(20, batch_entries=1)
    part.flush()
    for hint in (3, 7):
        part.on_appended(parts.peer(1), m.Appended(1, accepted=False, match=hint, round=0))
        assert parts.tracker.progress(1).next == 4


def test_an_acknowledgement_beyond_the_leaders_log_is_ignored_and_reported_in_an_event() -> None:
    parts, part = replicating(1)
    part.on_appended(parts.peer(1), m.Appended(1, accepted=True, match=3, round=0))
    assert (parts.events(), parts.tracker.progress(1).match) == (["match_beyond_log"], 0)


def test_a_rejected_append_reports_a_resync_event_only_after_a_timeout_without_rejections() -> None:
    parts, part = replicating(9)
    reports = []
    for now in (0.0, 400.0, 800.0, 1_201.0):
        parts.replica.now = now
        part.on_appended(parts.peer(1), m.Appended(1, accepted=False, match=1, round=0))
        reports.append(parts.events())
        parts.outbox.begin()
    assert reports == [["resync"], [], [], ["resync"]]


def test_a_follower_that_recently_served_reads_gets_each_commit_index_at_once() -> None:
    """This lasts for one timeout. Other followers wait for the next round."""
    parts, part = replicating(3)
    for peer in (1, 2):
        part.on_appended(parts.peer(peer), m.Appended(1, accepted=True, match=4, round=0))
    part.flush()
    parts.tracker.progress(1).wants_reads = 0.0
    told = []
    for now, commit in ((0.0, 2), (400.0, 3), (401.0, 4)):
        parts.replica.now, parts.replica.commit = now, commit
        parts.take_sent()
        part.flush()
        told.append([to for to, _ in parts.take_sent()])
    assert told == [[1], [1], []]


def test_only_unacknowledged_entries_are_resent() -> None:
    parts, part = replicating(4, batch_entries=2)
    part.flush()
    assert appends(parts, 1) == [(1, 2), (3, 2)]
    part.on_appended(parts.peer(1), m.Appended(1, accepted=True, match=3, round=0))
    parts.replica.now = 201.0
    part.flush()
    assert appends(parts, 1) == [(3, 2)]
