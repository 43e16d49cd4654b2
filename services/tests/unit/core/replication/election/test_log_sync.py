"""A candidate fetches the most up-to-date log (PROTOCOL 1.4)."""

from msgspec.structs import replace

from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.election.log_sync import LogSync
from emporium.core.replication.states import State
from tests.support.in_memory.parts import Parts


def syncing(*epochs: int) -> tuple[Parts, LogSync]:
    """Replica 1, with entries of these epochs after the first, syncs from 2 in epoch 5."""
    parts = Parts(1)
    parts.log(*epochs)
    parts.writer.vote(5, 1)
    parts.replica.state = State.SYNCING
    part = LogSync(parts.replica, parts.outbox)
    part.start(2, 5)
    assert parts.take_sent() == [(2, m.FetchLog(5, parts.replica.commit))]
    return parts, part


def part_of_source(after: int, *epochs: int) -> m.LogEntries:
    """The source's entries after `after`, all that it has."""
    log = Parts(2).log(*epochs)
    return m.LogEntries(5, after, log.after(after, 99, 99_999), log.last_index)


def test_a_candidate_fetches_the_entries_after_its_commit_index_part_by_part() -> None:
    """Each part is requested when the previous part has arrived. A duplicate part is ignored."""
    parts, part = syncing()
    whole = part_of_source(1, 1, 1, 2)
    for after in (1, 2):
        one = m.LogEntries(5, after, whole.entries[after - 1 : after], whole.last_index)
        assert part.on_log_entries(parts.peer(2), one) == ev.LogPartReceived()
        assert parts.take_sent() == [(2, m.FetchLog(5, after + 1))]
        assert part.on_log_entries(parts.peer(2), one) is None
    last = m.LogEntries(5, 3, whole.entries[2:], whole.last_index)
    assert part.on_log_entries(parts.peer(0), last) is None, "0 isn't the source"
    assert part.on_log_entries(parts.peer(2), replace(last, epoch=4)) is None
    assert part.on_log_entries(parts.peer(2), last) == ev.LogFetched(whole.entries)
    parts.replica.state = State.CANDIDATE
    assert part.on_log_entries(parts.peer(2), whole) is None, "nothing is fetched any more"


def test_log_sync_succeeds_if_the_candidate_has_the_entries_that_the_source_compacted() -> None:
    """The source has compacted these entries. The candidate has them, but has not committed
    them."""
    parts, part = syncing(1, 1)
    compacted = part_of_source(3, 1, 1, 2)
    assert part.on_log_entries(parts.peer(2), compacted) == ev.LogFetched(compacted.entries)


def test_log_sync_fails_if_the_candidate_lacks_entries_that_the_source_compacted() -> None:
    """The candidate's entries are missing or differ, so it leaves the election to the source."""
    for own in ((1,), (1, 3)):
        parts, part = syncing(*own)
        compacted = part_of_source(3, 1, 1, 2)
        assert part.on_log_entries(parts.peer(2), compacted) == ev.SourceCompacted()
        nothing = replace(compacted, entries=(), last_index=3)
        assert part.on_log_entries(parts.peer(2), nothing) == ev.SourceCompacted()


def test_a_replica_sends_its_log_only_to_the_candidate_that_has_its_current_vote() -> None:
    """After a newer vote, the log may change."""
    parts = Parts(2)
    parts.log(1)
    parts.writer.vote(5, 1)
    part = LogSync(parts.replica, parts.outbox)
    for sender, epoch in ((0, 5), (1, 4)):
        part.on_fetch_log(parts.peer(sender), m.FetchLog(epoch, 1))
        assert not parts.take_sent()
    part.on_fetch_log(parts.peer(1), m.FetchLog(5, 1))
    assert parts.take_sent() == [(1, m.LogEntries(5, 1, (parts.replica.log.entry(2),), 2))]
