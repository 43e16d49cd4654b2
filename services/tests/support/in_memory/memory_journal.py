"""An in-memory journal for tests, with the rules of the real journal and simulated disk faults.

A test keeps one `MemoryJournal` per replica in place of a data directory, and reopens it after a
crash. The durability marker is a separate record of the number of transactions written, and a
poisoned journal refuses to open until it is repaired. The faults are:

    crash()          loses unsynced transactions, which exist only with `skip_sync`
    set_back(n)      loses the newest n transactions but keeps the durability marker, so the next
                     `open` detects the loss
    erase()          loses everything, including the marker, like a new disk
    break_entry(i)   corrupts entry i, which the next `open` detects
    fail(error)      makes the next write raise; any error but DiskFull poisons the journal
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from itertools import accumulate

from msgspec import structs

from emporium.core.ops.errors import Corrupt, DiskFull, JournalError
from emporium.core.replication.effects import Durable, Persist, VotedFor
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.messages import Entry, Snapshot
from emporium.core.replication.snapshots.rows import Row, index_entries, key_hash, secondary_hash
from emporium.core.storage.data_folder import AMNESIAC, FRESH, INTACT, Opened
from emporium.core.storage.journal_rows import check_follows, with_sections

_NONE = VotedFor()
_HISTORY = 64  # the number of recent transactions that `set_back` can undo


@dataclass(slots=True)
class _Contents:
    """The contents of a journal; the log is everything after (base_index, base_chain)."""

    counter: int = 0
    fence: int = 1
    voted_for: VotedFor = _NONE
    bootstrap: Entry | None = None
    snapshot: Snapshot | None = None
    sections: dict[str, str] = field(default_factory=dict)  # never changed, only replaced
    base_index: int = 0
    base_chain: str = ""
    entries: list[Entry] = field(default_factory=list)
    rows: dict[int, Row] = field(default_factory=dict)
    keys: dict[int, frozenset[int]] = field(default_factory=dict)  # row numbers by key hash

    def copy(self) -> _Contents:
        """An independent copy."""
        return replace(self, entries=list(self.entries), rows=dict(self.rows), keys=dict(self.keys))

    @property
    def last_index(self) -> int:
        """The index of the last entry, or `base_index` if the log is empty."""
        return self.base_index + len(self.entries)

    def chain_at(self, index: int) -> str:
        """The chain hash at `index`, which must be `base_index` or a retained entry."""
        if index == self.base_index:
            return self.base_chain
        if not self.base_index < index <= self.last_index:
            raise JournalError(f"entry {index} isn't in the journal")
        return self.entries[index - self.base_index - 1].chain

    def apply(self, persist: Persist) -> None:
        """Apply one transaction in the order that `Persist` documents. Raises JournalError if it is
        inconsistent with the contents."""
        if persist.voted_for is not None:
            self._vote(persist.voted_for)
        if persist.bootstrap is not None:
            if self.bootstrap not in (None, persist.bootstrap):
                raise JournalError("the journal belongs to another group")
            self.bootstrap = persist.bootstrap
        if persist.truncate_from is not None:
            self._truncate(persist.truncate_from, replaced=persist.snapshot is not None)
        self.rows |= {row.number: row for row in persist.rows}
        new = index_entries((row.number, row.key) for row in persist.rows)
        for hashed, number in (*persist.keys, *new):
            self.keys[hashed] = self.keys.get(hashed, frozenset()) | {number}
        self.sections = self.sections | persist.sections
        if persist.snapshot is not None:
            self._put_snapshot(persist.snapshot, self.sections)
        if persist.compact_to is not None:
            self._compact(persist.compact_to)
        if persist.entries:
            self._append(persist.entries)
        self.fence = persist.fence or self.fence
        self.counter += 1

    @property
    def _snapshot_index(self) -> int:
        return self.snapshot.index if self.snapshot else 0

    def _vote(self, voted_for: VotedFor) -> None:
        if voted_for.epoch < self.voted_for.epoch:
            raise JournalError(f"epoch {self.voted_for.epoch} is promised already")
        self.voted_for = voted_for

    def _truncate(self, index: int, *, replaced: bool) -> None:
        if index <= max(self.base_index, self._snapshot_index) and not replaced:
            raise JournalError(f"entry {index} is covered by the snapshot and can't be truncated")
        del self.entries[max(0, index - self.base_index - 1) :]

    def _put_snapshot(self, snapshot: Snapshot, sections: dict[str, str]) -> None:
        index = snapshot.index
        if index < max(self.base_index, self._snapshot_index):
            raise JournalError(f"the snapshot at {index} is older than what the journal has")
        counted = self.snapshot.rows if self.snapshot else 0
        for number in range(counted + 1, snapshot.rows + 1):
            if number not in self.rows:  # the real journal does not check this
                raise JournalError(f"the snapshot at {index} counts row {number}, which is missing")
        if index > self.last_index or self.chain_at(index) != snapshot.chain:
            self.base_index, self.base_chain = index, snapshot.chain
            self.entries.clear()
        self.snapshot = snapshot
        self.sections = {name: sections[name] for name in snapshot.sections}

    def _compact(self, index: int) -> None:
        if index <= self.base_index:
            return
        if index > self._snapshot_index:
            raise JournalError(f"entry {index} isn't covered by the snapshot")
        chain = self.chain_at(index)
        del self.entries[: index - self.base_index]
        self.base_index, self.base_chain = index, chain

    def _append(self, entries: list[Entry]) -> None:
        entries = [entry for entry in entries if entry.index > self.base_index]
        check_follows(entries, self.last_index, self.chain_at(self.last_index))
        self.entries.extend(entries)

    def check(self) -> None:
        """Verify the chain from the base to the end. Raises Corrupt."""
        index, chain = self.base_index, self.base_chain
        for entry in self.entries:
            fits = chain_hash(chain, entry.epoch, entry.index, entry.kind, entry.command)
            if entry.index != index + 1 or entry.chain != fits:
                raise Corrupt(f"the chain is broken at entry {entry.index}")
            index, chain = entry.index, entry.chain
        if self.snapshot is not None and self.snapshot.rows > max(self.rows, default=0):
            raise Corrupt(f"row {self.snapshot.rows} of the state is missing")


class _Rows:
    """A `replication.snapshots.rows.RowTable` over an open journal's ledger rows, synced or not."""

    def __init__(self, contents: _Contents) -> None:
        self._rows, self._keys = contents.rows, contents.keys

    @property
    def last(self) -> int:
        """The highest row number; 0 if the table is empty."""
        return max(self._rows, default=0)

    def text(self, number: int) -> str | None:
        """The text of row `number`."""
        row = self._rows.get(number)
        return None if row is None else row.text

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        """The (number, text) of each row that is indexed under this key's hash."""
        numbers = sorted(self._keys.get(key_hash(key), ()))
        return [(number, self._rows[number].text) for number in numbers if number in self._rows]

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Sequence[int]:
        """The row numbers in (`after`, `last`] that the index lists for a secondary key."""
        numbers = self._keys.get(secondary_hash(key), ())
        return sorted((each for each in numbers if after < each <= last), reverse=newest_first)

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:
        """The texts of at most `count` rows after row `number`. It stops after the row that exceeds
        `max_characters`."""
        numbers = range(number + 1, number + 1 + count)
        texts = [self._rows[each].text for each in numbers if each in self._rows]
        if max_characters is None:
            return texts
        return texts[: bisect_right(list(accumulate(map(len, texts))), max_characters) + 1]


class MemoryJournal:
    """A replica's `Storage` together with its simulated disk, which survives restarts."""

    def __init__(self, incarnation: Callable[[], str]) -> None:
        """`incarnation` returns a new, unique id for each journal that is created."""
        self._new_incarnation = incarnation
        self.skip_sync = False  # an injected bug: writes return before they are durable
        self.set_aside = 0  # the number of quarantined journals
        self.incarnation = ""
        self._erase()

    def _erase(self) -> None:
        self.made = False
        self._marked: tuple[int, VotedFor] | None = None
        self._committed: tuple[int, str] | None = None
        self._poisoned = ""
        self._failure: JournalError | None = None
        self._oldest = _Contents()  # the contents before the transactions in `_recent`
        self._recent: deque[Persist] = deque()
        self._unsynced = 0  # how many of the newest transactions in `_recent` are not durable
        self._now: _Contents | None = None  # what the process sees; None while it is closed

    # --- methods for the driver ---

    def open(self) -> Durable:
        """Verify and return the simulated disk's contents. Raises Corrupt, as `Journal` does."""
        if self._poisoned:
            raise Corrupt(f"the journal is poisoned ({self._poisoned})")
        if not self.made and self._marked is not None:
            raise Corrupt("the journal is gone, but its high-water mark is there")
        contents = self._contents()
        contents.check()
        if self._marked is not None:
            counter, voted_for = self._marked
            if contents.counter < counter or contents.voted_for.epoch < voted_for.epoch:
                raise Corrupt(
                    f"the journal is at transaction {contents.counter},"
                    f" its high-water mark at {counter}"
                )
        if not self.made:
            self.made, self.incarnation = True, self._new_incarnation()
        self._failure = None
        self._now = contents
        self._high_water(contents)
        return self.durable()

    @property
    def table(self) -> _Rows:
        """The ledger rows, including unsynced writes."""
        if self._now is None:
            raise JournalError("the journal isn't open")
        return _Rows(self._now)

    def write(self, persist: Persist) -> None:
        """Write one transaction. Raises JournalError, after which the journal is closed."""
        contents = self._now
        if contents is None:
            raise JournalError("the journal isn't open")
        try:
            if self._failure is not None:
                raise self._failure
            contents.apply(persist)
        except JournalError:
            self._now = None
            raise
        self._recent.append(
            structs.replace(
                persist,
                entries=list(persist.entries),
                rows=list(persist.rows),
                keys=list(persist.keys),
                sections=dict(persist.sections),
            )
        )
        self._high_water(contents)
        if self.skip_sync:
            self._unsynced += 1
        elif len(self._recent) - self._unsynced > _HISTORY:
            self._oldest.apply(self._recent.popleft())

    def mark_committed(self, committed: tuple[int, str]) -> None:
        """Record the index and chain hash of the last committed entry."""
        self._committed = committed

    def close(self) -> None:
        """Close the journal as in a graceful exit, making all transactions durable."""
        self.sync()
        self._now = None

    # --- methods for tests ---

    def durable(self) -> Durable:
        """A copy of the contents of the disk."""
        contents = self._contents()
        return Durable(
            incarnation=self.incarnation,
            fence=contents.fence,
            voted_for=contents.voted_for,
            bootstrap=contents.bootstrap,
            snapshot=contents.snapshot and with_sections(contents.snapshot, contents.sections),
            entries=tuple(contents.entries),
            committed=self._committed,
        )

    @property
    def counter(self) -> int:
        """The number of durable transactions."""
        return self._oldest.counter + len(self._recent) - self._unsynced

    def sync(self) -> None:
        """Make all transactions durable."""
        self._unsynced = 0
        while len(self._recent) > _HISTORY:
            self._oldest.apply(self._recent.popleft())

    def crash(self) -> int:
        """Simulate a machine crash, and return the number of unsynced transactions lost. The
        durability marker is not synced either, so it is rolled back with them."""
        lost = self._unsynced
        self._forget(lost)
        if lost and self._marked is not None:
            contents = self._contents()
            self._marked = (contents.counter, contents.voted_for)
        self._unsynced = 0
        self._now = None
        return lost

    def set_back(self, transactions: int) -> int:
        """Drop the newest transactions but keep the durability marker. Return the number
        dropped."""
        lost = min(transactions, len(self._recent))
        self._forget(lost)
        self._unsynced = 0
        self._now = None
        return lost

    def _forget(self, transactions: int) -> None:
        for _ in range(transactions):
            self._recent.pop()

    def erase(self) -> None:
        """Replace the disk by an empty one."""
        self._erase()

    def put_aside(self) -> None:
        """Quarantine an untrusted journal and continue with an empty disk, as startup does."""
        self.set_aside += 1
        self._erase()

    def break_entry(self, index: int) -> bool:
        """Corrupt the command of a stored entry. Return whether the entry exists."""
        contents = self._contents()
        place = index - contents.base_index - 1
        if not 0 <= place < len(contents.entries):
            return False
        entry = contents.entries[place]
        contents.entries[place] = structs.replace(entry, command=entry.command + " ")
        self._oldest, self._now = contents, None
        self._recent.clear()
        self._unsynced = 0
        return True

    def fail(self, error: JournalError) -> None:
        """Let every write from now to the next open raise `error`."""
        self._failure = error
        if not isinstance(error, DiskFull):
            self._poisoned = error.detail

    def repair(self) -> None:
        """Clear the poisoned flag that `fail` has set, as the repair at startup does. `open` then
        accepts the journal if it has lost no transaction."""
        self._poisoned = ""

    def _contents(self) -> _Contents:
        contents = self._oldest.copy()
        for number in range(len(self._recent) - self._unsynced):
            contents.apply(self._recent[number])
        return contents

    def _high_water(self, contents: _Contents) -> None:
        self._marked = (contents.counter, contents.voted_for)


def open_memory(journal: MemoryJournal) -> Opened:
    """Open like `DataFolder.open`: the journal is intact, fresh, or quarantined and replaced."""
    fresh = not journal.made
    try:
        durable = journal.open()
    except Corrupt as error:
        journal.put_aside()
        durable = journal.open()
        return Opened(journal, durable, AMNESIAC, f"{error.detail}: set aside")
    return Opened(journal, durable, FRESH if fresh else INTACT, "")
