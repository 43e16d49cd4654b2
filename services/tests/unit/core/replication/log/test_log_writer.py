"""The log writer changes the vote and the log in memory and in the disk transaction together."""

import pytest

from emporium.core.replication import messages as m
from emporium.core.replication.log.log import Log, LogBroken
from emporium.core.replication.membership.voters import addition
from emporium.core.replication.states import InvariantError
from tests.support.in_memory.parts import Parts


def entries_of(log: Log) -> tuple[m.Entry, ...]:
    """All but the first."""
    return log.after(1, 99, 99_999)


def test_conflicting_entries_are_truncated_on_disk_as_well() -> None:
    parts, other = Parts(0), Parts(1).log(1, 2, 2)
    parts.log(1, 1, 1, 1)
    parts.replica.durable = 6
    parts.writer.take(entries_of(other))
    persist = parts.outbox.persist()
    assert (persist.truncate_from, persist.entries) == (3, list(entries_of(other)[1:]))
    assert parts.replica.log.last_chain == other.last_chain
    assert parts.replica.durable == 2


@pytest.mark.parametrize(
    ("first", "second", "cut"), [((1, 2, 2), (1, 2, 3), 3), ((1, 2, 2), (3, 3), 2)]
)
def test_entries_appended_and_truncated_in_one_step_are_never_written(
    first: tuple[int, ...], second: tuple[int, ...], cut: int
) -> None:
    """Entries from two leaders may arrive together. The disk is truncated at the lowest
    conflict."""
    parts, last = Parts(0), Parts(2).log(*second)
    parts.log(1, 1, 1)
    parts.writer.take(entries_of(Parts(1).log(*first)))
    parts.writer.take(entries_of(last))
    persist = parts.outbox.persist()
    assert (persist.truncate_from, persist.entries) == (cut, list(last.after(cut - 1, 99, 99_999)))


def test_truncating_a_membership_change_restores_the_previous_voters() -> None:
    parts = Parts(0)
    parts.writer.append(m.ADD, addition(3, "i3"))
    assert 3 in parts.replica.voters.ids
    parts.writer.take(entries_of(Parts(1).log(2)))
    assert parts.replica.voters.ids == (0, 1, 2)


def test_truncating_a_committed_entry_raises_an_invariant_error() -> None:
    parts = Parts(0)
    parts.log(1)
    parts.replica.commit = 2
    with pytest.raises(InvariantError, match="entry 2 is committed"):
        parts.writer.take(entries_of(Parts(1).log(2)))


def test_different_entries_with_the_same_epoch_and_index_raise_log_broken() -> None:
    """Such a difference means that memory, a disk or the network has corrupted data."""
    parts, other = Parts(0), Parts(1).log()
    parts.log(1)
    other.make(1, m.COMMAND, '"another"')
    with pytest.raises(LogBroken, match="entry 2 differs"):
        parts.writer.take(entries_of(other))


def test_a_repeated_vote_is_not_written_to_disk_again() -> None:
    parts = Parts(0)
    for _ in range(2):
        parts.writer.vote(3, 1)
        written = parts.outbox.effects.persist is not None
        parts.outbox.begin()
    assert not written
