"""The durability marker: a file that reveals whether a journal lost transactions (PROTOCOL 1.7).

The code calls it the high-water mark. It is unrelated to Kafka's high watermark.

SQLite silently drops a corrupt tail of its write-ahead log, and a replica that lost a vote that way
could elect a second leader. After each transaction, the journal's unique id (incarnation),
transaction counter and vote are therefore written to one of two alternating, checksummed slots,
without an fsync. A torn write leaves the other slot intact. A write lost in a power cut leaves an
older marker, which never rejects a good journal.

A third slot has the last entry that the replica knew to be committed (PROTOCOL 1.17). Releases
before 0.5.0 never update this slot, so it may be stale. The slot therefore includes the entry's
chain hash, which shows whether the entry belongs to the current journal.
"""

import os
import re
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

from msgspec import Struct

from emporium.core.ops.files import sync_file
from emporium.core.storage.journal_rows import JournalState, checksum

SLOT_BYTES = 512  # one disk sector, so that slots never share a sector
_PREFIX = "emporium-high-water-mark-1"
_COMMIT_OFFSET = 2 * SLOT_BYTES
_COMMIT = re.compile(rb"committed ([0-9]+) ([0-9a-f]+)\n")


class Slot(Struct, frozen=True):
    """One record of the durability marker: the journal's incarnation, transaction count and
    vote."""

    incarnation: str
    counter: int
    voted_epoch: int
    candidate: int

    def encode(self) -> bytes:
        """Encode the slot as a line of text with a checksum, padded to `SLOT_BYTES`."""
        text = f"{_PREFIX} {self.incarnation} {self.counter} {self.voted_epoch} {self.candidate}"
        return f"{text} {checksum(text)}\n".encode().ljust(SLOT_BYTES)


def slot_of(state: JournalState) -> Slot:
    """The slot that describes the journal's state."""
    return Slot(state.incarnation, state.counter, state.voted_epoch, state.candidate)


def decode(data: bytes) -> Slot | None:
    """The slot in `data`; None when it is torn, empty or of another version."""
    try:
        text, _, check = data.decode("ascii").strip().rpartition(" ")
        prefix, incarnation, counter, epoch, candidate = text.split(" ")
        if prefix != _PREFIX or check != checksum(text):
            return None
        return Slot(incarnation, int(counter), int(epoch), int(candidate))
    except ValueError:
        return None


def read_slots(path: Path) -> tuple[Slot, ...]:
    """The readable slots of the marker at `path`; empty if there is no file. Raises OSError."""
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return ()
    slots = (decode(data[start : start + SLOT_BYTES]) for start in (0, SLOT_BYTES))
    return tuple(slot for slot in slots if slot is not None)


def read_commit(path: Path) -> tuple[int, str] | None:
    """The index and chain hash of a committed entry, if the marker has one. Raises OSError."""
    try:
        found = _COMMIT.match(path.read_bytes(), _COMMIT_OFFSET)
    except FileNotFoundError:
        return None
    return (int(found[1]), found[2].decode()) if found else None


def behind(slots: Sequence[Slot], state: JournalState) -> str:
    """Explain why a journal in `state` is behind its durability marker; empty if it is not.

    Without a readable slot, the journal is trusted.
    """
    for slot in slots:
        if slot.incarnation != state.incarnation:
            return (
                f"the durability marker belongs to another journal, incarnation {slot.incarnation}"
            )
        if slot.counter > state.counter:
            return (
                f"the journal ends at transaction {state.counter}, but its durability marker is at"
                f" {slot.counter}"
            )
        if slot.voted_epoch > state.voted_epoch:
            return (
                f"the journal's last vote is in epoch {state.voted_epoch}, but its durability"
                f" marker records epoch {slot.voted_epoch}"
            )
    return ""


class HighWaterMark:
    """The durability marker's file, which `start` opens. All methods raise OSError."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._file = -1

    def start(self, state: JournalState) -> None:
        """Open the file, write the current state, and sync it. The file is preallocated, so later
        writes need no new disk space."""
        self._file = os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600)
        if (size := os.fstat(self._file).st_size) < 3 * SLOT_BYTES:
            _write(self._file, b" " * (3 * SLOT_BYTES - size), size)
        self.write(state)
        sync_file(self._path)

    def write(self, state: JournalState) -> None:
        """Record `state` in the older slot. Consecutive transaction counters alternate slots."""
        _write(self._file, slot_of(state).encode(), state.counter % 2 * SLOT_BYTES)

    def write_commit(self, index: int, chain: str) -> None:
        """Record the last committed entry in the third slot."""
        _write(self._file, f"committed {index} {chain}\n".encode(), _COMMIT_OFFSET)

    def close(self) -> None:
        """Close the file; a second call does nothing."""
        if self._file >= 0:
            os.close(self._file)
            self._file = -1


def leave_mark(path: Path, state: JournalState) -> None:
    """Write the marker for a journal that was deleted or overwritten while in use. `state` is that
    journal's last state. At its next start, the replica then rejects both an older copy of the
    journal and a missing journal. An existing marker is left unchanged if it belongs to another
    incarnation or is ahead of `state`. Raises OSError."""
    if not behind(read_slots(path), state):
        with closing(HighWaterMark(path)) as mark:
            mark.start(state)


def _write(file: int, data: bytes, offset: int) -> None:
    written = os.pwrite(file, data, offset)
    if written != len(data):
        raise OSError(f"short write to the durability marker: {written} of {len(data)} bytes")
