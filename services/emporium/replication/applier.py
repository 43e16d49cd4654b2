"""Brings committed entries into the state machine, and its state to the disk (PROTOCOL 1.10, 1.14).

Rows are written in batches, each of which is spread over many steps (`_write_queue`). Some batches
end with a snapshot of the moment at which they began. A restart loads the last complete snapshot,
and applies the entries after it again.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Container, Iterator, Sequence
from typing import Final

from msgspec.structs import replace

from emporium.replication import _pieces, levels, unsupported
from emporium.replication import messages as m
from emporium.replication._write_queue import WriteQueue
from emporium.replication.bootstrap import data_within, voters_of
from emporium.replication.effects import Durable
from emporium.replication.log import Log
from emporium.replication.log_writer import raise_fence
from emporium.replication.outbox import Outbox
from emporium.replication.state import ReplicaState
from emporium.replication.state_machine import Leveled, Outcome, Section, Sectioned, StateMachine

ROWS_A_WRITE: Final = 64
"""Rows join the next batch in groups of this size. Fewer wait for more, or for a snapshot."""
WRITE_CHARACTERS: Final = 16 * 1024
"""Fewer rows join it if they have this total size."""
_PATIENCE_MS: Final = 150.0
APPLY_CHARACTERS: Final = 32 * 1024
"""A step stops applying entries at this size, counting the larger of each command and its rows."""
SNAPSHOT_CHARACTERS: Final = 1024 * 1024
"""A snapshot is due after this total size, however few entries it took."""
STAGE_CHARACTERS: Final = 1024 * 1024
"""The size of the changed sections that one step encodes."""
MAX_STAGING_STEPS: Final = 64
"""After this many, the snapshot is taken even if the tables change faster than they are encoded."""
_SECTION_CHARACTERS: Final = 8 * 1024  # the cost of encoding a section, however short it is


class Applier:
    """The one user of the state machine's methods."""

    def __init__(self, replica: ReplicaState, outbox: Outbox, machine: StateMachine) -> None:
        """`machine` has no state yet."""
        self.replica, self.outbox, self.machine = replica, outbox, machine
        self._leveled = machine if isinstance(machine, Leveled) else None
        self._changed = machine.changed_sections if isinstance(machine, Sectioned) else None
        self._characters = 0  # applied since the last snapshot
        self._staged: dict[str, str] = {}  # sections encoded for the next snapshot
        self._staging_steps = 0
        self._marked = 0  # the commit index at the start: replay must not lower the marker
        self._queue = WriteQueue(replica, outbox)
        self._urgent = 0  # the index that a snapshot must reach as soon as possible
        self.write_due = math.inf  # when `write_state` has work without new entries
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
        if self._queue.full:  # only `write_state` fills it, so a replay without writes never waits
            return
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
                if type(outcome.fact) is m.SetLevel:  # a replay would count the whole ledger
                    self._characters += SNAPSHOT_CHARACTERS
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
        """Whether a snapshot or batch is under way, which continues even without new entries."""
        return self._staging_steps > 0 or self._queue.piece is not None

    def write_state(self, *, at_once: bool) -> None:
        """Write the pieces that are due, and start the next batch after the last one. `at_once`
        asks for a snapshot without pauses, after a change of the voters: a replica that starts must
        know that the change is committed, or neither incarnation counts for it."""
        replica, queue, rows = self.replica, self._queue, self.machine.rows
        if rows.waiting >= ROWS_A_WRITE or rows.waiting_characters >= WRITE_CHARACTERS:
            queue.collect(rows)
        if at_once:
            self._urgent = replica.applied
        urgent = self._urgent > (replica.snapshot.index if replica.snapshot else 0)
        if hurry := urgent or queue.full:
            queue.due = replica.now
        if not queue.busy and not self._start_batch(urgent=urgent):
            self.write_due = math.inf
            return
        if replica.now >= queue.due:
            queue.write(replica.settings.write_units)
        self.write_due = -math.inf if hurry or self._postponed else queue.due

    def _start_batch(self, *, urgent: bool) -> bool:
        """Start a batch if its time has come. Returns whether there is enough to write for one."""
        queue = self._queue
        if urgent or (self._head_due() and not self.replica.gets_state):
            if urgent or not self._postpone():
                self._take_snapshot()
            return True
        if (collected := queue.collected) and self.replica.now >= queue.due:
            queue.start(self.machine.rows)
        return collected

    def wake_at(self) -> float:
        """When a due write gets a step of its own. Sharing another step is cheaper."""
        return max(self.write_due + _PATIENCE_MS, self.replica.now)

    def drain(self) -> bool:
        """Write the next pieces without a pause. Returns whether more is left to write."""
        queue = self._queue
        if not queue.busy:
            queue.start(self.machine.rows)
        queue.write(self.replica.settings.write_units)
        self.write_due = queue.due
        return bool(queue.piece or queue.collected or self.machine.rows.waiting)

    def persisted(self) -> None:
        """The last step's transaction is written, so its rows can leave the memory."""
        self._queue.release(self.machine.rows)

    def _postpone(self) -> bool:
        """Whether the due snapshot is too much work for this step."""
        if self._changed and not self._postponed and self._staging_steps < MAX_STAGING_STEPS:
            self._staging_steps += 1
            self._postponed = self._room < -APPLY_CHARACTERS or self._stage(self._changed)
        return self._postponed

    def _stage(self, changed: Callable[[Container[str]], Iterator[Section]]) -> bool:
        """Encode changed sections ahead of the snapshot. True if they fill this step."""
        stored, room = self._stored(), STAGE_CHARACTERS
        for name, text in changed(stored):
            if name not in stored:
                self._staged[name] = text
            room -= len(text) + _SECTION_CHARACTERS
            if room < 0:
                return True
        return False

    def _stored(self) -> set[str]:
        return {*self._staged, *(self.replica.snapshot.sections if self.replica.snapshot else ())}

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
        """Start a batch of the waiting rows, the snapshot of this moment, and log compaction."""
        replica, log, settings = self.replica, self.replica.log, self.replica.settings
        snapshot, sections = self._encode(self._snapshot(""), self._stored())
        replica.voters.settle(snapshot.index)
        start = log.start_of(snapshot.index, settings.keep_characters)
        # A peer fetches 64 sections in the time in which it applies some thousand entries.
        fetching = len(snapshot.sections) // 64 * 1_024
        base = max(snapshot.index - settings.keep_entries - fetching, start)
        self._queue.start(
            self.machine.rows,
            *_pieces.of_snapshot(snapshot, sections),
            *_pieces.of_compaction(log, base, settings.write_units),
        )

    def _encode(
        self, snapshot: m.Snapshot, stored: Container[str]
    ) -> tuple[m.Snapshot, dict[str, str]]:
        """The snapshot with its head, and those of its sections that the disk lacks."""
        (head, sections), staged = self.machine.sections(stored), self._staged
        names = tuple([name for name, _ in sections])
        missing = {name: staged[name] for name in names if name in staged}
        missing |= {name: text for name, text in sections if name not in stored}
        self._characters, self._staging_steps, self._staged = 0, 0, {}
        return replace(snapshot, head=head, sections=names), missing

    # --- a state that comes from elsewhere ---

    def begin(self, data: str) -> None:
        """Begin with a data set that isn't in the first entry."""
        replica = self.replica
        self.outbox.effects.activity.extend(self._start(data))
        self._update_level()
        replica.commit = replica.applied = 1
        self._take_snapshot()
        self._queue.write(math.inf)  # the bootstrap entry must not be stored without its state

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
        self._queue.clear()
        replica.snapshot, sections = self._encode(snapshot, ())
        persist.snapshot = replica.snapshot
        persist.sections |= sections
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
