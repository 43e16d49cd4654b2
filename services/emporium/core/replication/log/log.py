"""The in-memory part of the replicated log: a base, and the entries after it.

The base is the (index, epoch, chain hash) of the last compacted entry, initially (0, 0, ""). Each
entry's chain hash covers all earlier entries, so two logs with the same hash at an index are
identical up to that index.
"""

import contextlib
import hashlib
import json
from bisect import bisect_left
from collections.abc import Iterable

from emporium.core.replication.log.migrated import COMMAND_PREFIX, MIGRATED_GROUP
from emporium.core.replication.messages import Entry


def chain_hash(previous: str, epoch: int, index: int, kind: str, command: str) -> str:
    """The chain hash of an entry, given the `previous` entry's hash; 32 hex digits.

    An entry that was migrated from journal format 1 keeps its original hash (see `migrated`).
    """
    if str(command).startswith(COMMAND_PREFIX):
        # A corrupt command is hashed as it is, so the caller sees a hash mismatch.
        with contextlib.suppress(ValueError):
            _, command = json.loads(command)
    elif index == 1 and (group := MIGRATED_GROUP.match(str(command))):
        return group[1]
    text = f"{previous}|{epoch}|{index}|{kind}|{command}"
    return hashlib.blake2b(text.encode(), digest_size=16).hexdigest()


_ENTRY_BYTES = 96
"""The size of an entry in a message, excluding its command."""


def wire_bytes(text: str) -> int:
    """The size in bytes of a JSON text when it is embedded as a string in a message. This counts
    multi-byte characters, and the escapes of quotes and backslashes."""
    size = len(text) if text.isascii() else len(text.encode("utf-8", "surrogatepass"))
    return size + text.count('"') + text.count("\\")


def part_of(text: str, offset: int, most: int) -> str:
    """The slice of a JSON text from `offset` that fits in `most` bytes of a message. It has at
    least one character, unless the text has ended."""
    part = text[offset : offset + most]
    while len(part) > 1 and wire_bytes(part) > most:
        part = part[: max(1, len(part) * most // wire_bytes(part))]
    return part


class LogBroken(Exception):
    """Two logs differ where they must agree, for example because of data corruption."""


class Log:
    """The consecutive log entries that follow the last compacted entry (the base)."""

    base_index: int
    last_index: int  # the base's index if there is no entry

    def __init__(self, entries: Iterable[Entry] = ()) -> None:
        """Begin with `entries`, the first of which is entry 1."""
        self._entries: list[Entry] = []
        self.reset(0, 0, "")
        for entry in entries:
            self.add(entry)

    @property
    def last_epoch(self) -> int:
        """Epoch of the last entry."""
        return self._entries[-1].epoch if self._entries else self.base_epoch

    @property
    def last_chain(self) -> str:
        """Chain hash at the last entry."""
        return self._entries[-1].chain if self._entries else self.base_chain

    @property
    def last_position(self) -> tuple[int, int]:
        """How up to date the log is: (last entry's epoch, last index), compared in that order."""
        return self.last_epoch, self.last_index

    def epoch_at(self, index: int) -> int:
        """The epoch at `index`, which must not precede the base."""
        return self.base_epoch if index == self.base_index else self.entry(index).epoch

    def chain_at(self, index: int) -> str:
        """The chain hash at `index`, which must not precede the base."""
        return self.base_chain if index == self.base_index else self.entry(index).chain

    def entry(self, index: int) -> Entry:
        """The entry at `index`; IndexError when it isn't kept."""
        if not self.base_index < index <= self.last_index:
            raise IndexError(f"entry {index} is not in {self.base_index + 1}…{self.last_index}")
        return self._entries[index - self.base_index - 1]

    def make(self, epoch: int, kind: str, command: str = "") -> Entry:
        """Append a new entry, and return it."""
        index = self.last_index + 1
        chain = chain_hash(self.last_chain, epoch, index, kind, command)
        entry = Entry(epoch, index, kind, command, chain)
        self._entries.append(entry)
        self.last_index += 1
        return entry

    def add(self, entry: Entry) -> None:
        """Append an existing entry. Raises LogBroken if its chain hash does not follow the log."""
        fits = chain_hash(self.last_chain, entry.epoch, entry.index, entry.kind, entry.command)
        if entry.chain != fits:
            raise LogBroken(f"entry {entry.index} of epoch {entry.epoch} doesn't fit the log")
        self._entries.append(entry)
        self.last_index += 1

    def truncate_from(self, index: int) -> None:
        """Forget every entry from `index` on."""
        del self._entries[index - self.base_index - 1 :]
        self.last_index = self.base_index + len(self._entries)

    def compact_to(self, index: int) -> None:
        """Forget every entry up to `index`, which becomes the base."""
        entry = self.entry(index)
        del self._entries[: index - self.base_index]
        self.base_index, self.base_epoch, self.base_chain = index, entry.epoch, entry.chain

    def reset(self, index: int, epoch: int, chain: str) -> None:
        """Discard all entries, and set a new base."""
        self._entries.clear()
        self.base_index, self.base_epoch, self.base_chain = index, epoch, chain
        self.last_index = index

    def after(self, index: int, entries: int, size: int) -> tuple[Entry, ...]:
        """The entries after `index`, limited to `entries` entries and about `size` message bytes.
        The first entry is included whatever its size."""
        start = index - self.base_index
        chosen = self._entries[start : start + entries]
        for count, entry in enumerate(chosen):
            size -= wire_bytes(entry.command) + _ENTRY_BYTES
            if size < 0 and count > 0:
                return tuple(chosen[:count])
        return tuple(chosen)

    def characters(self, after: int, last: int) -> int:
        """The size of the commands above index `after`, up to `last`."""
        entries = self._entries[after - self.base_index : last - self.base_index]
        return sum([len(entry.command) for entry in entries])

    def start_of(self, index: int, characters: int) -> int:
        """Return the index up to which the log must be compacted, so that the remaining commands up
        to `index` have at most `characters` characters."""
        for entry in reversed(self._entries[: index - self.base_index]):
            characters -= len(entry.command)
            if characters < 0:
                return entry.index
        return self.base_index

    def first_of_epoch(self, index: int) -> int:
        """The first kept index whose entry has the same epoch as the one at `index`."""
        epoch = self.epoch_at(index)
        return self.base_index + 1 + bisect_left(self._entries, epoch, key=lambda e: e.epoch)

    def runs(self, most: int) -> tuple[tuple[int, int], ...]:
        """The (first retained index, epoch) of the log's newest `most` epochs, in log order."""
        found: list[tuple[int, int]] = []
        index = self.last_index
        while index > self.base_index and len(found) < most:
            first = self.first_of_epoch(index)
            found.append((first, self.epoch_at(index)))
            index = first - 1
        return tuple(reversed(found))
