"""How a follower stores and commits a leader's entries (PROTOCOL 1.5, 1.9)."""

import pytest
from msgspec.structs import replace

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.follower import Follower
from emporium.core.replication.log.halting import Halt
from emporium.core.replication.log.log import Log, LogBroken
from emporium.core.replication.log.replicator import IN_FLIGHT
from emporium.core.replication.membership.voters import replacement
from tests.support.in_memory.parts import Parts


def following(*epochs: int, epoch: int = 2) -> tuple[Parts, Follower]:
    """Replica 1 follows 0, with entries of these epochs after the first."""
    parts = Parts(1)
    parts.log(*epochs)
    parts.follow(0, epoch)
    part = Follower(parts.replica, parts.outbox, parts.writer)
    part.verify_anew(epoch)
    return parts, part


def append(log: Log, after: int, commit: int, epoch: int = 2) -> m.Append:
    """The leader's entries after an index."""
    entries = log.after(after, 99, 99_999)
    seam = {"previous_epoch": log.epoch_at(after), "previous_chain": log.chain_at(after)}
    return m.Append(
        epoch=epoch,
        previous_index=after,
        entries=entries,
        commit=commit,
        visible_index=0,
        round=3,
        transferring=False,
        **seam,  # type: ignore[arg-type]
    )


def test_a_follower_rejects_an_older_leader_and_follows_a_newer_leader() -> None:
    parts, part = following()
    log = parts.replica.log
    assert not part.accepts(parts.peer(2), append(log, 1, 1, epoch=1))
    assert parts.take_sent() == [(2, m.StaleEpoch(2))]
    assert part.accepts(parts.peer(2), append(log, 1, 1, epoch=3))
    assert parts.replica.voted_for == fx.VotedFor(3, 2)


def test_a_follower_replaces_entries_that_conflict_with_the_leaders_log() -> None:
    parts, part = following(1, 1)
    leaders = Parts(0).log(1, 2)
    part.on_append(parts.peer(0), append(leaders, 2, commit=9))
    assert parts.take_sent() == [(0, m.Appended(2, accepted=True, match=3, round=3))]
    assert (parts.replica.log.entry(3), parts.replica.commit) == (leaders.entry(3), 3)


def test_a_follower_rejects_a_mismatched_append_with_a_hint_before_the_conflicting_epoch() -> None:
    parts, part = following(1, 1, 1)
    leaders = Parts(0).log(2, 2, 2)
    part.on_append(parts.peer(0), append(leaders, 4, commit=1))
    assert parts.take_sent() == [(0, m.Appended(2, accepted=False, match=1, round=3))]


def test_a_follower_commits_only_entries_verified_against_the_leaders_log() -> None:
    """A later entry may differ in the leader's log."""
    parts, part = following(1, 1)
    part.observe_index(ev.IndexObserved(2, 3, 0))
    assert parts.replica.commit == 1
    part.on_append(parts.peer(0), append(Parts(0).log(1), 2, commit=1))
    for epoch, expected in ((1, 1), (2, 2)):
        part.observe_index(ev.IndexObserved(epoch, 3, 0))
        assert parts.replica.commit == expected


def test_a_follower_fetches_a_snapshot_when_the_leader_has_compacted_needed_entries() -> None:
    """The follower acknowledges the snapshot as soon as it is installed."""
    parts, part = following()
    deleted = m.EntriesDeleted(2, 9, 3)
    assert part.on_deleted(parts.peer(0), deleted) == ev.StateMissing(0, None)
    assert parts.take_sent() == [(0, m.Appended(2, accepted=False, match=1, round=3))]
    parts.replica.commit = 10
    part.state_installed()
    answer = m.Appended(2, accepted=True, match=9, round=3)
    assert parts.take_sent() == [(0, answer)]
    assert part.on_deleted(parts.peer(0), deleted) is None


def test_a_follower_receiving_a_snapshot_ignores_appends_of_entries_its_leader_compacted() -> None:
    """It ignores only entries that the leader has deleted. The leader may need this follower for
    other entries, and so may a new leader."""
    parts, part = following()
    sent = append(Parts(0).log(1), 1, commit=1)
    part.on_deleted(parts.peer(0), m.EntriesDeleted(2, 9, 3))
    parts.replica.state_received = parts.replica.now
    parts.take_sent()
    part.on_append(parts.peer(0), sent)
    assert (parts.take_sent(), parts.replica.log.last_index) == ([], 1)
    part.on_append(parts.peer(2), replace(sent, epoch=3))
    assert parts.take_sent() == [(2, m.Appended(3, accepted=True, match=2, round=3))]
    parts.replica.now += 2 * parts.replica.timeout
    part.on_append(parts.peer(0), sent)
    assert parts.take_sent() == [(0, m.Appended(2, accepted=True, match=2, round=3))]


def test_an_installed_snapshot_is_not_acknowledged_to_the_leader_of_an_older_epoch() -> None:
    parts, part = following()
    part.state_installed()
    assert not parts.take_sent(), "nobody has asked"
    part.on_deleted(parts.peer(0), m.EntriesDeleted(2, 9, 3))
    parts.take_sent()
    parts.replica.commit = 10
    parts.writer.vote(3, 2)
    part.state_installed()
    assert not parts.take_sent()


def test_a_replica_that_voted_for_another_candidate_follows_the_winner() -> None:
    """The stored vote does not change, because a replica has one vote per epoch."""
    parts, part = following()
    parts.writer.vote(2, 2)
    assert part.accepts(parts.peer(0), append(parts.replica.log, 1, 1))
    assert parts.replica.voted_for == fx.VotedFor(2, 2)


@pytest.mark.parametrize("compacted", [False, True])
def test_an_append_whose_previous_entry_matches_in_epoch_but_not_in_chain_hash_raises_log_broken(
    compacted: bool,
) -> None:
    """Such a mismatch means that memory, a disk or the network has corrupted data."""
    parts, part = following(1)
    if compacted:
        parts.replica.log.compact_to(2)
    broken = replace(append(parts.replica.log, 2, 2), previous_chain="another")
    with pytest.raises(LogBroken, match="the logs differ at or before entry 2"):
        part.on_append(parts.peer(0), broken)


@pytest.mark.parametrize("verified", [2, 1])
def test_an_election_loser_commits_a_voter_replacement_only_if_the_winner_sent_it(
    verified: int,
) -> None:
    """The replica voted for itself, so only an entry from the leader is known to be on two
    disks."""
    parts, part = following(epoch=2)
    parts.replica.voted_for = fx.VotedFor(2, 1)
    part.verify_anew(verified)
    parts.writer.append(m.REPLACE, replacement(2, "i2", "new"))
    parts.replica.durable = 2
    part.commit_replacement()
    assert parts.replica.commit == verified


def test_a_restarted_follower_reports_the_range_of_missed_entries_in_one_event() -> None:
    """The leader's first message determines the range. A new replica has missed nothing."""
    leader = Parts(0).log(1, 1, 1, 1)
    for replayed, events in ((3, ["entries_missed"]), (0, []), (1, []), (5, [])):
        parts = Parts(1)
        parts.log(1, 1)
        parts.follow(0, 2)
        parts.replica.replayed = replayed
        part = Follower(parts.replica, parts.outbox, parts.writer)
        part.verify_anew(2)
        for commit in (4, 5):
            part.on_append(parts.peer(0), append(leader, 3, commit))
        assert parts.events() == events
        if events:
            missed = parts.outbox.effects.events[0]
            assert (missed.leader, missed.first, missed.last) == (0, 4, 4)


def test_a_follower_adopts_the_leaders_index_of_visible_writes_but_never_lowers_it() -> None:
    """Lease holders have already invalidated older cache entries."""
    parts, part = following(1, 1)
    for visible, expected in ((2, 2), (3, 3), (1, 3)):
        part.on_append(
            parts.peer(0), replace(append(parts.replica.log, 3, 3), visible_index=visible)
        )
        assert parts.replica.visible_index == expected


class Backlogged:
    """A follower that has stored entries up to 200, and applied only the first."""

    def __init__(self, commit: int = 200) -> None:
        self.parts, self.part = following(*[2] * 199)
        self.replica, self.leaders = self.parts.replica, Parts(0).log(*[2] * 299)
        self.commit = commit
        self.send(200, 0)

    def send(self, after: int, count: int) -> list[m.Appended]:
        """The responses to an append of `count` entries."""
        message = append(self.leaders, after, self.commit)
        self.part.on_append(self.parts.peer(0), replace(message, entries=message.entries[:count]))
        return self.apply(0)

    def apply(self, count: int) -> list[m.Appended]:
        """The responses of a step that applies `count` entries."""
        self.replica.applied += count
        self.part.store_held()
        return [each for _, each in self.parts.take_sent() if isinstance(each, m.Appended)]


def test_a_follower_behind_on_applying_buffers_new_entries_but_still_answers_the_leader() -> None:
    """No append is rejected. The held entries are stored together, long before the backlog ends."""
    follower, echo = Backlogged(), m.Appended(2, accepted=True, match=200, round=3)
    for after, count in ((200, 3), (203, 2), (205, 0)):
        assert follower.send(after, count) == [echo]
    assert (follower.apply(9), follower.replica.log.last_index) == ([], 200)
    assert [each.match for each in follower.apply(1)] == [203, 205]


def test_a_follower_stores_an_append_at_once_if_all_its_unapplied_entries_are_uncommitted() -> None:
    """They can be applied only after the new leader's no-op is stored."""
    assert [each.match for each in Backlogged(commit=1).send(200, 1)] == [201]


def test_a_follower_behind_on_applying_rejects_an_append_with_a_gap_at_once() -> None:
    """The leader can then rewind without waiting for a restarted follower's replay."""
    assert Backlogged().send(250, 1) == [m.Appended(2, accepted=False, match=200, round=3)]


def test_a_follower_behind_on_applying_buffers_appends_only_up_to_the_in_flight_limit() -> None:
    """A resent append replaces its earlier copy."""
    follower = Backlogged()
    follower.send(199, 2)
    for count in (1, 2):
        for after in range(200, 280, count):
            follower.send(after, count)
    assert len(follower.apply(199)) == IN_FLIGHT
    assert follower.replica.log.last_index == 200 + 2 * IN_FLIGHT


@pytest.mark.parametrize("new_leader", [False, True])
def test_a_follower_drops_its_buffered_entries_when_a_newer_epoch_begins(new_leader: bool) -> None:
    """The old leader could otherwise commit an entry that its successor lacks."""
    follower = Backlogged()
    follower.send(200, 1)
    follower.parts.writer.vote(3, 2)
    if new_leader:
        follower.part.verify_anew(3)
    assert (follower.apply(199), follower.replica.log.last_index) == ([], 200)


def test_a_follower_halts_if_a_buffered_append_comes_from_a_conflicting_log_history() -> None:
    """The replica halts instead of crashing, because a crashing process would never rejoin."""
    follower = Backlogged()
    follower.leaders = Parts(0).log(1, *[2] * 298)
    follower.send(200, 1)
    with pytest.raises(Halt):
        follower.apply(199)
