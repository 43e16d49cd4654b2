"""What a follower takes from a leader, and what it takes for committed (PROTOCOL 1.5, 1.9)."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from emporium._core.replication import effects as fx
from emporium._core.replication import events as ev
from emporium._core.replication import messages as m
from emporium._core.replication.log.follower import Follower
from emporium._core.replication.log.halting import Halt
from emporium._core.replication.log.log import Log, LogBroken
from emporium._core.replication.log.replicator import IN_FLIGHT
from emporium._core.replication.membership.voters import replacement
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


def test_a_leader_of_an_older_epoch_gets_the_newer_one() -> None:
    """A newer leader gets this replica's vote, and is followed."""
    parts, part = following()
    log = parts.replica.log
    assert not part.accepts(parts.peer(2), append(log, 1, 1, epoch=1))
    assert parts.take_sent() == [(2, m.StaleEpoch(2))]
    assert part.accepts(parts.peer(2), append(log, 1, 1, epoch=3))
    assert parts.replica.voted_for == fx.VotedFor(3, 2)


def test_entries_that_conflict_with_the_leaders_are_replaced() -> None:
    """Up to there the log is the leader's, and committed as far as the leader says."""
    parts, part = following(1, 1)
    leaders = Parts(0).log(1, 2)
    part.on_append(parts.peer(0), append(leaders, 2, commit=9))
    assert parts.take_sent() == [(0, m.Appended(2, accepted=True, match=3, round=3))]
    assert (parts.replica.log.entry(3), parts.replica.commit) == (leaders.entry(3), 3)


def test_a_log_that_doesnt_fit_names_where_to_try() -> None:
    """Before the whole epoch that is in the way."""
    parts, part = following(1, 1, 1)
    leaders = Parts(0).log(2, 2, 2)
    part.on_append(parts.peer(0), append(leaders, 4, commit=1))
    assert parts.take_sent() == [(0, m.Appended(2, accepted=False, match=1, round=3))]


def test_nothing_is_committed_beyond_what_was_compared_with_the_leaders_log() -> None:
    """An entry after it may be another one there."""
    parts, part = following(1, 1)
    part.observe_index(ev.IndexObserved(2, 3, 0))
    assert parts.replica.commit == 1
    part.on_append(parts.peer(0), append(Parts(0).log(1), 2, commit=1))
    for epoch, expected in ((1, 1), (2, 2)):
        part.observe_index(ev.IndexObserved(epoch, 3, 0))
        assert parts.replica.commit == expected


def test_the_state_is_fetched_where_the_leader_has_deleted_entries() -> None:
    """When it is installed, the leader learns at once that it can go on."""
    parts, part = following()
    deleted = m.EntriesDeleted(2, 9, 3)
    assert part.on_deleted(parts.peer(0), deleted) == ev.StateMissing(0, None)
    assert parts.take_sent() == [(0, m.Appended(2, accepted=False, match=1, round=3))]
    parts.replica.commit = 10
    part.state_installed()
    answer = m.Appended(2, accepted=True, match=9, round=3)
    assert parts.take_sent() == [(0, answer)]
    assert part.on_deleted(parts.peer(0), deleted) is None


def test_entries_are_left_while_a_newer_state_comes() -> None:
    """Those that the leader has deleted: for others it may need this replica, and so may a new
    leader."""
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


def test_a_state_that_arrives_in_a_later_epoch_is_no_answer_to_the_old_leader() -> None:
    """The new one sends what it wants to know."""
    parts, part = following()
    part.state_installed()
    assert not parts.take_sent(), "nobody has asked"
    part.on_deleted(parts.peer(0), m.EntriesDeleted(2, 9, 3))
    parts.take_sent()
    parts.replica.commit = 10
    parts.writer.vote(3, 2)
    part.state_installed()
    assert not parts.take_sent()


def test_who_voted_for_another_candidate_still_follows_the_one_that_won() -> None:
    """The vote on the disk stays as it is: there is one in each epoch."""
    parts, part = following()
    parts.writer.vote(2, 2)
    assert part.accepts(parts.peer(0), append(parts.replica.log, 1, 1))
    assert parts.replica.voted_for == fx.VotedFor(2, 2)


@pytest.mark.parametrize("compacted", [False, True])
def test_logs_that_differ_below_an_equal_entry_stop_the_process(compacted: bool) -> None:
    """Memory, a disk or the network gave back something else."""
    parts, part = following(1)
    if compacted:
        parts.replica.log.compact_to(2)
    broken = replace(append(parts.replica.log, 2, 2), previous_chain="another")
    with pytest.raises(LogBroken, match="the logs differ at or before entry 2"):
        part.on_append(parts.peer(0), broken)


@pytest.mark.parametrize("verified", [2, 1])
def test_a_loser_of_an_election_commits_what_its_winner_replaced(verified: int) -> None:
    """It voted for itself, so only what the leader has sent proves that there are two disks."""
    parts, part = following(epoch=2)
    parts.replica.voted_for = fx.VotedFor(2, 1)
    part.verify_anew(verified)
    parts.writer.append(m.REPLACE, replacement(2, "i2", "new"))
    parts.replica.durable = 2
    part.commit_replacement()
    assert parts.replica.commit == verified


def test_a_returning_replica_reports_once_which_entries_it_missed() -> None:
    """As far as the leader's first message shows; a new replica missed none."""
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


def test_the_visible_index_follows_the_leaders_and_never_goes_back() -> None:
    """Lease holders have dropped what is older."""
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


def test_a_backlog_delays_entries_but_no_round() -> None:
    """Nothing is rejected, and the entries are stored together, long before the backlog ends."""
    follower, echo = Backlogged(), m.Appended(2, accepted=True, match=200, round=3)
    for after, count in ((200, 3), (203, 2), (205, 0)):
        assert follower.send(after, count) == [echo]
    assert (follower.apply(9), follower.replica.log.last_index) == ([], 200)
    assert [each.match for each in follower.apply(1)] == [203, 205]


def test_an_uncommitted_tail_is_no_backlog() -> None:
    """It can be applied only after the new leader's no-op is stored."""
    assert [each.match for each in Backlogged(commit=1).send(200, 1)] == [201]


def test_a_gap_is_rejected_despite_a_backlog() -> None:
    """The leader of a restarted follower need not wait for its replay to rewind."""
    assert Backlogged().send(250, 1) == [m.Appended(2, accepted=False, match=200, round=3)]


def test_a_follower_holds_one_window_of_appends() -> None:
    """Those that are sent again replace their earlier copies."""
    follower = Backlogged()
    follower.send(199, 2)
    for count in (1, 2):
        for after in range(200, 280, count):
            follower.send(after, count)
    assert len(follower.apply(199)) == IN_FLIGHT
    assert follower.replica.log.last_index == 200 + 2 * IN_FLIGHT


@pytest.mark.parametrize("new_leader", [False, True])
def test_held_entries_are_dropped_in_a_newer_epoch(new_leader: bool) -> None:
    """The old leader could otherwise commit an entry that its successor lacks."""
    follower = Backlogged()
    follower.send(200, 1)
    follower.parts.writer.vote(3, 2)
    if new_leader:
        follower.part.verify_anew(3)
    assert (follower.apply(199), follower.replica.log.last_index) == ([], 200)


def test_a_held_append_of_another_history_halts_the_replica() -> None:
    """It does not end the process, which would then never rejoin."""
    follower = Backlogged()
    follower.leaders = Parts(0).log(1, *[2] * 298)
    follower.send(200, 1)
    with pytest.raises(Halt):
        follower.apply(199)
