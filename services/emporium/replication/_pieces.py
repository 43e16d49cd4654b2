"""Cuts large writes into pieces, each of which is small enough for one step.

Disk work is counted in units. A unit is an index key, which may need a page of its own, or 1 KiB
of text.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from typing import Final, NamedTuple

from emporium.replication.effects import Persist
from emporium.replication.log import Log
from emporium.replication.messages import Snapshot
from emporium.replication.rows import INDEXED, Row

STEP_UNITS: Final = 128
UNIT_CHARACTERS: Final = 1_024
_RECORD_CHARACTERS: Final = 64  # the cost of a row or an entry, besides its text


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
    rows: Iterable[tuple[int, str]],
    secondary_counts: Mapping[int, int],
    units: int,
) -> Iterator[Piece]:
    """The sorted index entries of some rows, and then the rows, which are (number, text).

    Sorted keys share pages. They come first because a stored row must be found by its key, whereas
    a key without its row means nothing.
    """
    while some := list(islice(keys, units)):
        yield Piece(len(some), Persist(keys=some))
    writes, characters = Persist(), 0
    for number, text in rows:
        writes.rows.append(Row(number, INDEXED, text))
        if number in secondary_counts:
            writes.secondary_counts[number] = secondary_counts[number]
        characters += len(text) + _RECORD_CHARACTERS
        if characters >= units * UNIT_CHARACTERS:
            yield Piece(characters / UNIT_CHARACTERS, writes)
            writes, characters = Persist(), 0
    if writes.rows:
        yield Piece(characters / UNIT_CHARACTERS, writes)


def of_snapshot(snapshot: Snapshot, sections: Mapping[str, str]) -> Iterator[Piece]:
    """Each new section, and then the snapshot that uses them."""
    for name, text in sections.items():
        yield Piece(1 + len(text) / UNIT_CHARACTERS, Persist(sections={name: text}))
    yield Piece(1 + len(snapshot.head) / UNIT_CHARACTERS, Persist(snapshot=snapshot))


def of_compaction(log: Log, base: int, units: int) -> Iterator[Piece]:
    """The deletion of the entries before `base`, which changes as many pages as writing them did.
    The base's entry stays on the disk, because a restart needs its chain hash."""
    characters = 0
    for index in range(log.base_index + 1, base + 1):
        characters += len(log.entry(index).command) + _RECORD_CHARACTERS
        if characters >= units * UNIT_CHARACTERS or index == base:
            yield Piece(characters / UNIT_CHARACTERS, Persist(compact_to=index - 1))
            characters = 0
