"""Brings committed entries into the state machine, and its state to the disk (PROTOCOL 1.10, 1.14).

The rows of the state go to the disk soon after they are made, a few with each transaction. Now and
then its head follows, with which a restart begins: the entries after it are applied once more.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from emporium.replication import levels, unsupported
from emporium.replication import messages as m
from emporium.replication.bootstrap import data_within, voters_of
from emporium.replication.effects import Durable
from emporium.replication.log import Log
from emporium.replication.log_writer import raise_fence
from emporium.replication.outbox import Outbox
from emporium.replication.state import ReplicaState
from emporium.replication.state_machine import Leveled, Outcome, Section, Sectioned, StateMachine

ROWS_A_WRITE: Final = 64
"""So many rows wait in memory before they are written. One by one they would cost more pages."""
WRITE_CHARACTERS: Final = 16 * 1024
"""Fewer rows are written if they have this total size."""
_BULK_STEPS, _BULK_CHARACTERS = 16, 512 * 1024
"""Under load, the rows of this many steps wait, up to this size, so that keys share index pages."""
_BULK_KEYS: Final = 4_000
"""Secondary keys that may wait. A cart has one per line, and all replicas write at once."""
APPLY_CHARACTERS: Final = 32 * 1024
"""A step stops applying entries at this size, counting the larger of each command and its rows."""
SNAPSHOT_CHARACTERS: Final = 1024 * 1024
"""A snapshot is due after this total size, however few entries it took."""
STAGE_CHARACTERS: Final = 1024 * 1024
"""The size of the changed sections that one step encodes and writes."""
MAX_STAGING_STEPS: Final = 64
"""After this many, the snapshot is taken even if the tables change faster than they are written."""
_SECTION_CHARACTERS: Final = 8 * 1024  # the cost of encoding a section, however short it is


class Applier:
    """The one user of the state machine's methods."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, machine: StateMachine) -> None:
        """`machine` has no state yet."""
        self.replica, self.outbox, self.machine = replica, outbox, machine
        self._leveled = machine if isinstance(machine, Leveled) else None
        self._changed = machine.changed_sections if isinstance(machine, Sectioned) else None
        self._characters = 0  # applied since the last snapshot
        self._staged: set[str] = set()  # sections on disk for the next snapshot
        self._staging_steps = 0
        self._marked = 0  # the commit index at the start: replay must not lower the marker
        self._largest_step = 0  # in characters, since rows were last written
        self.failure: Exception | None = None  # raised by the entry at `replica.applied`
        self.begin_step()

    def begin_step(self) -> None:
        """Renew the work budget."""
        self._room = APPLY_CHARACTERS
        self._postponed = False  # the snapshot, in this step

    # --- entries ---

    @property
    def behind(self) -> int:
        """The number of committed, durable entries that wait to be applied. It is 0 during a state
        transfer, which ends sooner than they could be applied."""
        replica = self.replica
        behind = min(replica.commit, replica.durable) - replica.applied
        return 0 if behind and replica.gets_state else behind

    def apply_committed(self) -> Iterator[tuple[m.Entry, Outcome | None]]:
        """Apply the entries that can be, but not more than a step may take: after a restart there
        are very many. Each is given when it is applied, with its outcome if it is a command."""
        replica, most = self.replica, self.replica.settings.apply_entries
        rows, most_rows = self.machine.rows, self.machine.rows.length + most
        limit = replica.applied + min(self.behind, most)
        while replica.applied < limit and rows.length < most_rows and self._room > 0:
            entry, outcome = replica.log.entry(replica.applied + 1), None
            replica.applied = entry.index
            facts: tuple[object, ...] = ()
            if entry.kind == m.COMMAND:
                before = rows.appended_characters
                try:
                    outcome = self.machine.apply(entry.index, entry.command)
                except Exception as error:
                    self.failure = error
                    raise
                facts = outcome.activity
                size = max(len(entry.command), rows.appended_characters - before)
                self._characters += size
                self._room -= size
            elif entry.kind == m.BOOTSTRAP:
                facts = self._start(data_within(entry))
            self._update_level()
            if entry.index > replica.replayed:  # an operation is logged once, not on replay
                self.outbox.effects.activity.extend(facts)
            if entry.index > self._marked:
                self.outbox.effects.committed = (entry.index, entry.chain)
            yield entry, outcome

    def _update_level(self) -> None:
        level = levels.BASE if self._leveled is None else self._leveled.level
        if level > self.replica.level:
            self.replica.level = level
            raise_fence(self.replica, self.outbox, level)

    def _start(self, data: str) -> tuple[object, ...]:
        with unsupported.located("log entry 1"):
            return self.machine.start(data)

    def _resume(self, snapshot: m.Snapshot) -> None:
        with unsupported.located(f"snapshot at index {snapshot.index}"):
            self.machine.resume(snapshot.head)
        self._update_level()

    # --- to the disk ---

    @property
    def staging(self) -> bool:
        """Whether a snapshot is under way, which continues even without new entries."""
        return self._staging_steps > 0

    def write_state(self, *, at_once: bool) -> None:
        """Write the rows that wait, if they are many; write the head if it is due, or `at_once`
        after a change of the voters: a replica that starts must know that the change is committed,
        or neither incarnation counts for it."""
        rows = self.machine.rows
        many = rows.waiting >= ROWS_A_WRITE or rows.waiting_characters >= WRITE_CHARACTERS
        self._largest_step = max(self._largest_step, APPLY_CHARACTERS - self._room)
        if (bulk := _BULK_STEPS * self._largest_step) > WRITE_CHARACTERS:
            many = rows.waiting_characters >= min(bulk, _BULK_CHARACTERS)
            many = many or rows.waiting_keys >= _BULK_KEYS
        if at_once or (self._head_due() and not self.replica.gets_state and not self._postpone()):
            self._take_snapshot()
        elif many and (taken := rows.take()):
            self.outbox.persist().rows += taken
        if not rows.waiting:
            self._largest_step = 0

    def _postpone(self) -> bool:
        """Whether the due snapshot is too much work for this step."""
        if self._changed and not self._postponed and self._staging_steps < MAX_STAGING_STEPS:
            self._staging_steps += 1
            self._postponed = self._room < -APPLY_CHARACTERS or self._stage(self._changed)
        return self._postponed

    def _stage(self, changed: Callable[[Container[str]], Iterator[Section]]) -> bool:
        """Write some changed sections ahead of the snapshot, if they are too many for one step."""
        stored, batch, room = self._stored(), {}, STAGE_CHARACTERS
        for name, text in changed(stored):
            if name not in stored:
                batch[name] = text
            room -= len(text) + _SECTION_CHARACTERS
            if room < 0:
                self.outbox.persist().sections |= batch
                self._staged.update(batch)
                return True
        return False

    def _stored(self) -> set[str]:
        return self._staged.union(self.replica.snapshot.sections if self.replica.snapshot else ())

    def _head_due(self) -> bool:
        """Whether a restart would have many entries to apply, or many rows to make: an entry of the
        orders has up to 128."""
        replica, settings, head = self.replica, self.replica.settings, self.replica.snapshot
        # A large head is written less often, so that its cost per entry stays constant.
        size = len(head.head) // 256 if head else 0
        entries = replica.applied - (head.index if head else 0)
        rows = self.machine.rows.length - (head.rows if head else 0)
        return (
            entries >= max(settings.snapshot_entries, size)
            or rows >= max(settings.snapshot_rows, size)
            or self._characters >= max(SNAPSHOT_CHARACTERS, 256 * size)
        )

    def snapshot(self) -> m.Snapshot:
        """The state of this moment: its head, and how many rows it has."""
        return self._snapshot(self.machine.head())

    def _snapshot(self, head: str) -> m.Snapshot:
        replica, at = self.replica, self.replica.applied
        return m.Snapshot(
            index=at,
            epoch=replica.log.epoch_at(at),
            chain=replica.log.chain_at(at),
            voters=replica.voters.at(at),
            head=head,
            rows=self.machine.rows.length,
        )

    def _take_snapshot(self) -> None:
        replica, log = self.replica, self.replica.log
        snapshot = self._snapshot("")
        replica.voters.settle(snapshot.index)
        persist = self.outbox.persist()
        persist.rows += self.machine.rows.take()
        self._write_head(snapshot, self._stored())
        settings = replica.settings
        start = log.start_of(snapshot.index, settings.keep_characters)
        # A peer fetches 64 sections in the time in which it applies some thousand entries.
        fetching = len(replica.snapshot.sections) // 64 * 1_024 if replica.snapshot else 0
        keep = max(snapshot.index - settings.keep_entries - fetching, start)
        if keep > log.base_index:
            log.compact_to(keep)
            persist.compact_to = keep - 1  # the base's entry stays: its chain is needed at a start
        self.outbox.report("snapshot_taken", f"index {snapshot.index}")

    def _write_head(self, snapshot: m.Snapshot, stored: Container[str]) -> None:
        """Write the head, and those of its sections that the disk lacks."""
        head, sections = self.machine.sections(stored)
        persist = self.outbox.persist()
        persist.sections |= {name: text for name, text in sections if name not in stored}
        names = tuple([name for name, _ in sections])
        persist.snapshot = self.replica.snapshot = replace(snapshot, head=head, sections=names)
        self._characters, self._staging_steps, self._staged = 0, 0, set()

    # --- a state that comes from elsewhere ---

    def begin(self, data: str) -> None:
        """Begin with a data set that isn't in the first entry."""
        replica = self.replica
        self.outbox.effects.activity.extend(self._start(data))
        self._update_level()
        replica.commit = replica.applied = 1
        self._take_snapshot()

    def install(self, snapshot: m.Snapshot) -> None:
        """Replace the state by a fetched one, which is ahead of what is committed here. Its rows
        are on the disk, or in this step's transaction."""
        replica, log = self.replica, self.replica.log
        self._resume(snapshot)
        known = snapshot.index <= log.last_index
        fits = known and log.epoch_at(snapshot.index) == snapshot.epoch
        persist = self.outbox.persist()
        if not fits:
            persist.truncate_from = min(log.base_index, snapshot.index) + 1
            persist.compact_to = snapshot.index
            persist.entries = []
            log.reset(snapshot.index, snapshot.epoch, snapshot.chain)
        self._write_head(snapshot, ())
        kept = [log.entry(i) for i in range(snapshot.index + 1, log.last_index + 1)]
        replica.voters.rebase(snapshot.voters, kept)
        replica.commit = replica.applied = snapshot.index
        replica.durable = min(replica.durable, log.last_index)
        self.outbox.report("snapshot_installed", f"index {snapshot.index}")

    # --- start ---

    def restore(self, durable: Durable) -> None:
        """Take log and state over from the journal, after its bootstrap entry."""
        replica = self.replica
        assert durable.bootstrap is not None  # noqa: S101 - the caller has looked
        replica.log = Log()
        voters = tuple(voters_of(durable.bootstrap))
        if durable.snapshot is not None:
            voters = self._restore_snapshot(durable.snapshot, durable.entries)
        for entry in durable.entries:
            if entry.index > replica.log.last_index:
                replica.log.add(entry)
        replica.voters.rebase(voters, durable.entries)  # the last change of each id decides
        replica.durable = replica.replayed = replica.log.last_index
        index, chain = durable.committed or (0, "")
        if replica.commit < index <= replica.durable and replica.log.chain_at(index) == chain:
            replica.commit = index
        self._marked = replica.commit

    def _restore_snapshot(
        self, snapshot: m.Snapshot, entries: Sequence[m.Entry]
    ) -> tuple[tuple[int, str], ...]:
        """Load a snapshot of the own journal; the voters at its index."""
        self._resume(snapshot)
        replica = self.replica
        replica.snapshot = replace(snapshot, head="")  # the next one is as large as what changes
        replica.commit = replica.applied = snapshot.index
        kept = bool(entries) and entries[0].index <= snapshot.index  # for peers that lack a few
        base = entries[0] if kept else snapshot
        replica.log.reset(base.index, base.epoch, base.chain)
        return snapshot.voters
