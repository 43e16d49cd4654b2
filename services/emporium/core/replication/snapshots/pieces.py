"""Splits large disk writes into chunks (`Piece`), each small enough for one step of the core.

Disk work is counted in units. A unit is either 2 KiB of text, or one key in the row table's index,
because each key may change a different database page.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from heapq import heappop, heappush
from itertools import accumulate, repeat
from typing import Final, NamedTuple

from emporium.core.replication.effects import Persist
from emporium.core.replication.log.log import Log
from emporium.core.replication.messages import Snapshot
from emporium.core.replication.snapshots.rows import INDEXED, Row, index_entries, secondary_counts

STEP_UNITS: Final = 128
UNIT_CHARACTERS: Final = 2_048
_RECORD_CHARACTERS: Final = 64  # the cost of a row or an entry, besides its text
_ROW_NUMBERS: Final = 2**63
# Creates a `Row` without the cost of a Python call frame.
_new_row: Callable[[tuple[int, str, str]], Row] = partial(tuple.__new__, Row)


class Piece(NamedTuple):
    """A chunk of writes for one transaction, and its cost in units."""

    units: float
    writes: Persist

    def add_to(self, persist: Persist) -> None:
        """Add this chunk's writes to the transaction `persist`."""
        writes = self.writes
        persist.keys += writes.keys
        persist.rows += writes.rows
        persist.secondary_counts |= writes.secondary_counts
        persist.sections |= writes.sections
        if writes.snapshot is not None:
            persist.snapshot = writes.snapshot
        if writes.compact_to is not None:
            persist.compact_to = writes.compact_to


class Batch:
    """Rows that are written together. Their keys are hashed when the rows are added, and are taken
    from a heap chunk by chunk, so that no single step has to hash or sort all keys."""

    def __init__(self) -> None:
        # A heap of (hash, row number) pairs. Each pair is packed into one integer, because the
        # garbage collector does not track integers.
        self._keys: list[int] = []
        self._numbers, self._texts = list[int](), list[str]()
        self._secondary_counts: dict[int, int] = {}
        self.rows = self.keys = self.characters = 0  # not yet handed out by `pieces`

    @property
    def units(self) -> float:
        """The disk work, in units, of the keys and rows that `pieces` has not yielded yet."""
        return self.keys + (self.characters + self.rows * _RECORD_CHARACTERS) / UNIT_CHARACTERS

    def add(self, numbers: Sequence[int], keys: Sequence[str], texts: Sequence[str]) -> None:
        """Add rows in ascending order. Call this only before iterating over `pieces`."""
        entries = index_entries(zip(numbers, keys, strict=True))
        for hashed, number in entries:
            heappush(self._keys, hashed * _ROW_NUMBERS + number)
        if len(entries) > len(keys):
            self._secondary_counts |= secondary_counts(entries)
        self._numbers += numbers
        self._texts += texts
        self.rows, self.keys = len(self._texts), len(self._keys)
        self.characters += sum(map(len, texts))

    def pieces(self, units: int) -> Iterator[Piece]:
        """Yield chunks of the sorted index entries, and then chunks of the rows.

        Sorting puts the keys of one index page into the same chunk. The keys are written first in
        case of a crash: a key without its row is ignored, but a row without its key could not be
        found.
        """
        while count := min(self.keys, units):
            self.keys -= count
            keys = [divmod(heappop(self._keys), _ROW_NUMBERS) for _ in range(count)]
            yield Piece(count, Persist(keys=keys))
        for start, end, cost in _runs(self._texts, units):
            numbers, texts = self._numbers[start:end], self._texts[start:end]
            self._texts[start:end] = repeat("", len(texts))  # so that written rows free memory
            self.rows -= len(texts)
            self.characters -= sum(map(len, texts))
            rows = list(map(_new_row, zip(numbers, repeat(INDEXED), texts)))
            counts = {n: self._secondary_counts[n] for n in self._secondary_counts.keys() & numbers}
            yield Piece(cost, Persist(rows=rows, secondary_counts=counts))


def of_snapshot(snapshot: Snapshot, sections: Mapping[str, str]) -> Iterator[Piece]:
    """Yield a chunk for each new section, and then for the snapshot that uses the sections."""
    for name, text in sections.items():
        yield Piece(1 + len(text) / UNIT_CHARACTERS, Persist(sections={name: text}))
    yield Piece(1 + len(snapshot.head) / UNIT_CHARACTERS, Persist(snapshot=snapshot))


def of_compaction(log: Log, base: int, units: int) -> Iterator[Piece]:
    """Yield chunks that delete the log entries before `base`.

    Deleting entries changes as many pages as writing them did. Entry `base` stays on disk, because
    a restart needs its chain hash.
    """
    first = log.base_index + 1
    commands = [log.entry(index).command for index in range(first, base + 1)]
    for _, end, cost in _runs(commands, units):
        yield Piece(cost, Persist(compact_to=first + end - 2))


def _runs(texts: Sequence[str], units: int) -> Iterator[tuple[int, int, float]]:
    """Split the texts into runs that cost about `units` each, and yield (start, end, cost)."""
    sums = [0, *accumulate([len(text) + _RECORD_CHARACTERS for text in texts])]
    start = 0
    while start < len(texts):
        end = bisect_left(sums, sums[start] + units * UNIT_CHARACTERS, hi=len(texts))
        yield start, end, (sums[end] - sums[start]) / UNIT_CHARACTERS
        start = end
