"""A replica's log: a base, the entries after it, and a hash chain over all entries."""

import pytest

from emporium.core.replication.log.log import Log, LogBroken, chain_hash
from emporium.core.replication.messages import BOOTSTRAP, COMMAND, NOOP, Entry


def filled(*epochs: int) -> Log:
    """A log with one entry for each of `epochs`."""
    log = Log()
    for number, epoch in enumerate(epochs):
        log.make(epoch, COMMAND, f"command {number}")
    return log


def test_entries_are_numbered_from_1_and_hash_chained() -> None:
    log = Log()
    first, second = log.make(0, BOOTSTRAP, "{}"), log.make(1, NOOP)
    assert (first.index, second.index) == (1, 2)
    assert first.chain == chain_hash("", 0, 1, BOOTSTRAP, "{}")
    assert second.chain == chain_hash(first.chain, 1, 2, NOOP, "")
    assert (log.last_index, log.last_epoch, log.last_chain) == (2, 1, second.chain)
    assert log.last_position == (1, 2)


def test_a_log_built_from_another_logs_entries_has_the_same_last_chain_hash() -> None:
    log = filled(1, 1, 2)
    copy = Log(log.after(0, 10, 10_000))
    assert copy.last_chain == log.last_chain


def test_the_log_rejects_an_entry_that_does_not_continue_its_chain() -> None:
    """The cases are a gap, a repeated index, another history and a changed command."""
    log = filled(1, 1)
    third = filled(1, 1, 1).entry(3)
    other = filled(1, 2, 2).entry(3)
    changed = Entry(third.epoch, 3, COMMAND, "something else", third.chain)
    for bad in (filled(1, 1, 1, 1).entry(4), log.entry(2), other, changed):
        with pytest.raises(LogBroken):
            log.add(bad)
    log.add(third)


def test_a_truncated_log_continues_after_the_last_kept_entry() -> None:
    log = filled(1, 1, 1, 1)
    kept = log.entry(2).chain
    log.truncate_from(3)
    log.compact_to(1)
    log.make(2, COMMAND, "another")
    log.truncate_from(3)
    assert (log.last_index, log.last_chain) == (2, kept)
    assert log.make(2, NOOP).index == 3


def test_compaction_keeps_later_entries_and_their_chain_hashes() -> None:
    log = filled(1, 1, 2, 2)
    chains = [log.entry(index).chain for index in (2, 3, 4)]
    log.compact_to(2)
    assert (log.base_index, log.base_epoch, log.base_chain) == (2, 1, chains[0])
    assert [log.chain_at(index) for index in (2, 3, 4)] == chains
    assert [log.epoch_at(index) for index in (2, 3, 4)] == [1, 2, 2]
    with pytest.raises(IndexError):
        log.entry(2)


def test_a_reset_log_continues_after_its_new_base() -> None:
    """Installing a snapshot resets the log."""
    log = filled(1)
    log.reset(7, 3, "chain")
    assert log.last_position == (3, 7)
    assert log.make(3, NOOP).chain == chain_hash("chain", 3, 8, NOOP, "")


def test_a_batch_is_bounded_by_count_and_size_but_has_at_least_one_entry() -> None:
    log = filled(1, 1, 1, 1)
    assert [entry.index for entry in log.after(1, 2, 10_000)] == [2, 3]
    two = 2 * (96 + len("command 0"))
    assert [entry.index for entry in log.after(0, 10, two)] == [1, 2]
    assert [entry.index for entry in log.after(0, 10, two - 1)] == [1]
    assert [entry.index for entry in log.after(0, 10, 1)] == [1]
    assert log.after(4, 10, 10_000) == ()


def test_first_of_epoch_returns_the_first_kept_index_of_an_entrys_epoch() -> None:
    """The result determines the index to retry after a conflict."""
    log = filled(1, 1, 2, 2, 2, 3)
    assert [log.first_of_epoch(index) for index in (1, 2, 3, 5, 6)] == [1, 1, 3, 3, 6]
    log.compact_to(3)
    assert log.first_of_epoch(5) == 4


def test_the_log_lists_its_most_recent_epochs_each_with_its_first_uncompacted_index() -> None:
    log = filled(1, 1, 2, 4, 4)
    assert log.runs(9) == ((1, 1), (3, 2), (4, 4))
    assert log.runs(2) == ((3, 2), (4, 4))
    log.compact_to(1)
    assert log.runs(9) == ((2, 1), (3, 2), (4, 4))
