"""Cuts large writes into pieces, each of which is small enough for one step.

Disk work is counted in units. A unit is an index key, which may need a page of its own, or 2 KiB
of text.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import accumulate, islice, repeat
from typing import Final, NamedTuple

from emporium.replication.effects import Persist
from emporium.replication.log import Log
from emporium.replication.messages import Snapshot
from emporium.replication.rows import INDEXED, Row

STEP_UNITS: Final = 128
UNIT_CHARACTERS: Final = 2_048
_RECORD_CHARACTERS: Final = 64  # the cost of a row or an entry, besides its text
_new_row: Callable[[tuple[int, str, str]], Row] = partial(tuple.__new__, Row)  # no Python frame


class Piece(NamedTuple):
    """A part of a transaction, and its cost."""

    units: float
    writes: Persist

    def add_to(self, persist: Persist) -> None:
        """Add the writes to a step's transaction."""
        writes = self.writes
        persist.keys += writes.keys
        persist.rows += writes.rows
        persist.secondary_counts |= writes.secondary_counts
        persist.sections |= writes.sections
        if writes.snapshot is not None:
            persist.snapshot = writes.snapshot
        if writes.compact_to is not None:
            persist.compact_to = writes.compact_to


def of_rows(
    keys: Iterator[tuple[int, int]],
    numbers: Sequence[int],
    texts: Sequence[str],
    secondary_counts: Mapping[int, int],
    units: int,
) -> Iterator[Piece]:
    """The sorted index entries of some rows, and then the rows.

    Sorted keys share pages. They come first because a stored row must be found by its key, whereas
    a key without its row means nothing.
    """
    while some := list(islice(keys, units)):
        yield Piece(len(some), Persist(keys=some))
    for start, end, cost in _runs(texts, units):
        own = numbers[start:end]
        rows = list(map(_new_row, zip(own, repeat(INDEXED), texts[start:end])))
        counts = {number: secondary_counts[number] for number in secondary_counts.keys() & own}
        yield Piece(cost, Persist(rows=rows, secondary_counts=counts))


def of_snapshot(snapshot: Snapshot, sections: Mapping[str, str]) -> Iterator[Piece]:
    """Each new section, and then the snapshot that uses them."""
    for name, text in sections.items():
        yield Piece(1 + len(text) / UNIT_CHARACTERS, Persist(sections={name: text}))
    yield Piece(1 + len(snapshot.head) / UNIT_CHARACTERS, Persist(snapshot=snapshot))


def of_compaction(log: Log, base: int, units: int) -> Iterator[Piece]:
    """The deletion of the entries before `base`, which changes as many pages as writing them did.
    The base's entry stays on the disk, because a restart needs its chain hash."""
    first = log.base_index + 1
    commands = [log.entry(index).command for index in range(first, base + 1)]
    for _, end, cost in _runs(commands, units):
        yield Piece(cost, Persist(compact_to=first + end - 2))


def _runs(texts: Sequence[str], units: int) -> Iterator[tuple[int, int, float]]:
    """Cut the texts into runs that each reach `units`: their start, end and cost."""
    sums = [0, *accumulate([len(text) + _RECORD_CHARACTERS for text in texts])]
    start = 0
    while start < len(texts):
        end = bisect_left(sums, sums[start] + units * UNIT_CHARACTERS, hi=len(texts))
        yield start, end, (sums[end] - sums[start]) / UNIT_CHARACTERS
        start = end
