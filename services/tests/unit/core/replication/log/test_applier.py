"""The applier applies each committed entry once, and takes, installs and restores snapshots."""

import json
from collections.abc import Container

import pytest
from msgspec.structs import replace

from emporium.core.replication import messages as m
from emporium.core.replication.effects import Durable, Persist, VotedFor
from emporium.core.replication.log.applier import ROWS_A_WRITE, Applier
from emporium.core.replication.membership.voters import addition, removal
from emporium.core.replication.snapshots.rows import Row
from emporium.core.replication.state_machine import Outcome, Section
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.memory_journal import MemoryJournal
from tests.support.in_memory.parts import Parts


def test_entries_are_applied_once_and_in_order_when_committed_and_durable() -> None:
    parts, words = Parts(0), Words()
    applier = Applier(parts.replica, parts.outbox, words)
    parts.log(1, 1, 1)
    for commit, durable, expected in ((3, 2, [2]), (3, 4, [3]), (4, 4, [4]), (4, 4, [])):
        parts.replica.commit, parts.replica.durable = commit, durable
        assert [entry.index for entry, _ in applier.apply_committed()] == expected
    assert len(words.words) == 3


class Several(Words):
    """Each command gives two words."""

    def apply(self, index: int, command: str) -> Outcome:
        """Two more words."""
        super().apply(index, command)
        return super().apply(index, command)


def test_a_step_applies_a_bounded_number_of_entries() -> None:
    """A restart replays thousands of entries, and a leader that applied them in one step would lose
    its leadership. An entry with many rows counts for more."""
    for words, expected in ((Words(), [[2, 3, 4], [5], []]), (Several(), [[2, 3], [4, 5], []])):
        parts = Parts(0, apply_entries=3)
        applier = Applier(parts.replica, parts.outbox, words)
        parts.log(1, 1, 1, 1)
        parts.replica.commit = parts.replica.durable = 5
        applied = [[entry.index for entry, _ in applier.apply_committed()] for _ in expected]
        assert applied == expected
        assert applier.behind == 0


def test_a_periodic_snapshot_compacts_the_log_but_keeps_recent_entries() -> None:
    """A peer that lacks only those entries then needs no snapshot."""
    parts = Parts(0, snapshot_entries=4, keep_entries=2)
    applier = Applier(parts.replica, parts.outbox, Words())
    for index in range(2, 6):
        parts.log(1)
        parts.replica.commit = parts.replica.durable = index
        list(applier.apply_committed())
        applier.write_state(at_once=False)
    assert parts.replica.snapshot is not None
    assert (parts.replica.snapshot.index, parts.replica.log.base_index) == (4, 2)
    # On the disk the base's own entry stays: a start needs its chain.
    assert parts.outbox.persist().compact_to == 1


@pytest.mark.parametrize(("characters", "base"), [(100, 2), (12, 4), (11, 5), (5, 6)])
def test_compaction_keeps_fewer_entries_when_their_commands_are_long(
    characters: int, base: int
) -> None:
    """Kept entries use memory. Here five commands of six characters precede the snapshot at 6."""
    parts = Parts(0, snapshot_entries=6, keep_entries=4, keep_characters=characters)
    applier = Applier(parts.replica, parts.outbox, Words())
    parts.log(*[1] * 9)
    parts.replica.commit = parts.replica.durable = 6
    list(applier.apply_committed())
    applier.write_state(at_once=False)
    assert (parts.replica.log.base_index, parts.replica.log.last_index) == (base, 10)


def test_a_snapshot_is_taken_once_the_applied_entries_have_added_enough_table_rows() -> None:
    """A restart must recreate all rows after the snapshot."""
    parts, taken = Parts(0, snapshot_rows=6), []
    applier = Applier(parts.replica, parts.outbox, Several())
    for index in range(2, 11):
        parts.log(1)
        parts.replica.commit = parts.replica.durable = index
        list(applier.apply_committed())
        applier.write_state(at_once=False)
        taken += [index] * parts.events().count("snapshot_taken")
        parts.outbox.begin()
    assert taken == [4, 7, 10]


def test_a_large_snapshot_is_taken_less_often() -> None:
    """The interval is one entry per 256 characters, so the cost per entry stays constant."""
    parts, words = Parts(0, snapshot_entries=2), Words()
    applier, taken = Applier(parts.replica, parts.outbox, words), []
    words.head = lambda: "x" * 1_280  # type: ignore[method-assign]
    for index in range(2, 14):
        parts.log(1)
        parts.replica.commit = parts.replica.durable = index
        list(applier.apply_committed())
        applier.write_state(at_once=False)
        taken += [index] * parts.events().count("snapshot_taken")
        parts.outbox.begin()
    assert taken == [2, 7, 12]


def test_installing_a_snapshot_discards_entries_appended_in_the_same_step() -> None:
    """Otherwise the journal would find a gap."""
    parts = Parts(0)
    parts.writer.append(m.NOOP)
    snapshot = m.Snapshot(9, 1, "chain", ((0, "i0"),), json.dumps(["", 0]), 0)
    Applier(parts.replica, parts.outbox, Words()).install(snapshot)
    persist = parts.outbox.persist()
    assert (persist.truncate_from, persist.compact_to, persist.entries) == (1, 9, [])


def test_compaction_keeps_more_entries_when_the_snapshot_is_large() -> None:
    """With full tables of rejections and outcomes, a peer would need seconds to fetch the state."""

    class Full(Words):
        def sections(self, stored: Container[str]) -> tuple[str, list[Section]]:
            return "", [(f"{n}", "" if f"{n}" in stored else "x") for n in range(64)]

    for words, base in ((Words(), 1_096), (Full(), 72)):
        parts = Parts(0, snapshot_entries=1_000, keep_entries=4, write_units=2_000)
        applier = Applier(parts.replica, parts.outbox, words)
        parts.log(*[1] * 1_200)
        parts.replica.commit = parts.replica.durable = 1_100
        while list(applier.apply_committed()):
            pass
        applier.write_state(at_once=True)
        assert parts.replica.log.base_index == base


def test_a_snapshot_writes_only_the_sections_that_are_not_on_disk_yet() -> None:
    """For a snapshot from another replica, all sections are written."""

    class Sectioned(Words):
        """The head has a section for each of the newest three words."""

        def sections(self, stored: Container[str]) -> tuple[str, list[Section]]:
            newest = range(max(1, self.rows.length - 2), self.rows.length + 1)
            return "start", [(f"{n}", "" if f"{n}" in stored else f"word {n}") for n in newest]

    parts, written = Parts(0, snapshot_entries=2), []
    applier = Applier(parts.replica, parts.outbox, Sectioned())
    for index in range(2, 8):
        parts.log(1)
        parts.replica.commit = parts.replica.durable = index
        list(applier.apply_committed())
        applier.write_state(at_once=False)
        written.append(sorted(parts.outbox.persist().sections))
        parts.outbox.begin()
    assert written == [["1"], [], ["2", "3"], [], ["4", "5"], []]
    snapshot = parts.replica.snapshot
    assert snapshot is not None
    assert (snapshot.head, snapshot.sections) == ("start", ("3", "4", "5"))
    applier.install(replace(snapshot, head=json.dumps(["", 5])))
    assert parts.outbox.persist().sections == {"3": "word 3", "4": "word 4", "5": "word 5"}


def test_state_machine_rows_are_written_to_disk_in_full_batches_or_with_a_snapshot() -> None:
    """Rows are read from memory until they are on disk."""
    parts, words = Parts(0, snapshot_entries=ROWS_A_WRITE + 3), Words()
    applier, written = Applier(parts.replica, parts.outbox, words), []
    for index in range(2, 2 * ROWS_A_WRITE):
        parts.log(1)
        parts.replica.commit = parts.replica.durable = index
        list(applier.apply_committed())
        applier.write_state(at_once=False)
        persist = parts.outbox.effects.persist
        if persist is not None:
            written.append((len(persist.rows), persist.snapshot and persist.snapshot.rows))
        assert len(words.words) == index - 1
        words.rows.persisted()  # without a table they stay in memory
        parts.outbox.begin()
    assert written == [(ROWS_A_WRITE, None), (2, ROWS_A_WRITE + 2)]


def test_installing_a_snapshot_replaces_the_state_and_drops_a_conflicting_log() -> None:
    """A log suffix that continues from the snapshot is kept."""
    for epoch, last_index in ((1, 4), (2, 3)):
        journal = MemoryJournal(lambda: "a")
        journal.open()
        journal.write(Persist(rows=[Row(1, "1", "1 a"), Row(2, "2", "2 b")]))
        parts, words = Parts(0), Words(journal.table)
        log = parts.log(1, 1, 1)
        parts.replica.durable = 4
        snapshot = m.Snapshot(3, epoch, log.chain_at(3), ((0, "i0"),), json.dumps(["", 2]), 2)
        Applier(parts.replica, parts.outbox, words).install(snapshot)
        assert words.words == ["a", "b"]
        assert (parts.replica.applied, parts.replica.log.last_index) == (3, last_index)
        assert parts.replica.durable == last_index


def test_installing_a_snapshot_keeps_a_log_that_ends_at_the_same_entry() -> None:
    """Peers that lack only a few entries can still get them."""
    parts = Parts(0)
    log = parts.log(1, 1)
    snapshot = m.Snapshot(3, 1, log.chain_at(3), ((0, "i0"),), json.dumps(["", 0]), 0)
    Applier(parts.replica, parts.outbox, Words()).install(snapshot)
    assert (parts.replica.log.base_index, parts.replica.log.last_index) == (0, 3)


class Logged(Words):
    """Each word is an operation for the activity log."""

    def apply(self, index: int, command: str) -> Outcome:
        """One more word."""
        return Outcome(super().apply(index, command).fact, activity=(index,))


def test_entries_replayed_after_a_restart_are_not_reported_as_new_activity() -> None:
    parts = Parts(0)
    parts.log(1, 1, 1)
    parts.replica.replayed, parts.replica.commit, parts.replica.durable = 3, 4, 4
    list(Applier(parts.replica, parts.outbox, Logged()).apply_committed())
    assert parts.outbox.effects.activity == [4]


def test_the_voters_are_rebuilt_from_a_snapshot_and_the_entries_after_it() -> None:
    """The newest voter set counts, even if its entry is not committed."""
    parts, words = Parts(0), Words()
    log = parts.log(1, 1)
    log.make(1, m.ADD, addition(3, "i3"))
    snapshot = m.Snapshot(3, 1, log.chain_at(3), ((0, "i0"), (1, "i1")), json.dumps(["", 0]), 0)
    Applier(parts.replica, parts.outbox, words).install(snapshot)
    assert parts.replica.voters.ids == (0, 1, 3)


@pytest.mark.parametrize(("first", "base"), [(3, 3), (5, 5), (6, 5), (9, 5)])
def test_a_restart_restores_the_snapshot_and_the_entries_from_the_journal(
    first: int, base: int
) -> None:
    """The journal has a snapshot at 5 and the entries from `first` to 8. The entries may begin
    before or after the snapshot, and there may be none."""
    log = Parts(1).log(*[1] * 7)
    log.entry(5)
    entries = tuple(log.entry(index) for index in range(first, 9))
    snapshot = m.Snapshot(5, 1, log.chain_at(5), ((0, "i0"),), json.dumps(["", 0]), 0)
    parts = Parts(0)
    bootstrap = parts.replica.bootstrap
    restored = Durable("i0", VotedFor(1, 1), bootstrap, snapshot, entries)
    Applier(parts.replica, parts.outbox, Words()).restore(restored)
    replica = parts.replica
    assert (replica.log.base_index, replica.log.last_index) == (base, 8 if entries else 5)
    assert replica.log.last_chain == log.chain_at(replica.log.last_index)
    assert (replica.commit, replica.applied) == (5, 5)
    assert replica.snapshot == replace(snapshot, head="")  # nobody needs it any more
    assert replica.durable == replica.replayed == replica.log.last_index
    assert replica.voters.ids == (0,)


def test_taking_a_snapshot_drops_all_but_the_newest_change_from_the_membership_history() -> None:
    """Peers may not know the newest change yet."""
    parts, words = Parts(0), Words()
    parts.writer.append(m.ADD, addition(3, "i3"))
    parts.writer.append(m.REMOVE, removal(3, "i3"))
    parts.replica.commit = parts.replica.applied = parts.replica.durable = 3
    Applier(parts.replica, parts.outbox, words).write_state(at_once=True)
    assert (parts.replica.voters.changed_at(2), parts.replica.voters.changed_at(3)) == (0, 3)


def test_raising_the_feature_level_triggers_a_snapshot() -> None:
    """Otherwise every restart would count all earlier orders in one step."""
    parts, words = Parts(0), Words()
    words.apply = lambda *_: Outcome(m.SetLevel(7))
    applier = Applier(parts.replica, parts.outbox, words)
    parts.log(1)
    parts.replica.commit = parts.replica.durable = 2
    list(applier.apply_committed())
    applier.write_state(at_once=False)
    assert parts.outbox.persist().snapshot.index == 2
