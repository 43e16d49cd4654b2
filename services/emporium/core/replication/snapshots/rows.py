"""The unbounded part of a state machine's state: numbered, append-only rows.

A state machine keeps its bounded state in memory, where snapshots capture it (`StateMachine.head`),
and its rows in a table on disk. A row stays in memory until the table has it. By row number:

    up to `on_disk`   in the table
    up to `_taken`    in memory, and in a batch that is being written
    up to `length`    in memory, waiting for the next batch

Only committed entries create rows, so rows are identical at every replica of a group. A row may
therefore reach the disk before the snapshot that covers it. After a crash, the table has rows
beyond the snapshot, and replaying the log recreates the same rows. For the same reason, a state
transfer writes rows long before their snapshot arrives (`incoming_rows`), and resumes from the last
stored row after a restart.
"""

import hashlib
from abc import ABC, abstractmethod
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import chain, compress, repeat
from operator import itemgetter, ne
from typing import Final, NamedTuple, Protocol

PAGE_ROWS: Final = 256  # the number of rows read from the table at once
PAGE_CHARACTERS: Final = 2 * 1024 * 1024
"""The size limit of a page of rows that is read outside a replica's step, such as for a backup."""
INDEXED: Final = ""
"""The placeholder for `Row.key` when the row's keys are already in the index, the on-disk map from
key hashes to row numbers."""
_ABSENT_KEYS: Final = 10_000
"""The size limit of the cache of keys that are known to be absent from the table."""
_CACHED_HASHES: Final = 4_096
"""The size of the cache of key hashes. A hash is needed twice: when the key is looked up, and when
its row is added to a write batch."""
# The bytes that `int(..., 16)` can accept.
_IN_NUMBERS: Final = b"0123456789abcdefABCDEFxX_+ \t\n\v\f\r"
_hash = hashlib.blake2b(digest_size=8).copy  # copying is several times faster than constructing


@lru_cache(_CACHED_HASHES)
def key_hash(key: str) -> int:
    """The 63-bit value under which the index stores a key.

    If the key starts with ten hexadecimal digits, the value is their low 21 bits followed by 42
    bits of a hash. Otherwise all 63 bits are a hash. Version 7 UUIDs start with a timestamp, so
    those created within the same 256 ms are adjacent in the index. A new key is thus usually
    inserted into a page that is already cached. Fewer than 42 hash bits would let an attacker
    create many keys with the same value, and a lookup must read all rows that share a value.
    """
    digest, data = _hash(), key.encode("utf-8", "surrogatepass")
    digest.update(data)
    hashed = int.from_bytes(digest.digest(), "big") >> 1
    prefix = data.replace(b"-", b"")[:10]
    # Detect most non-hexadecimal prefixes here, because a ValueError costs more than the hash.
    if prefix.strip(_IN_NUMBERS):
        return hashed
    try:
        return (int(prefix, 16) & 0x1F_FFFF) << 42 | hashed & 0x3FF_FFFF_FFFF
    except ValueError:
        return hashed


def secondary_hash(key: str) -> int:
    """The value under which the index stores a secondary key.

    It differs from the `key_hash` of the same text. Otherwise a client could choose an idempotency
    key that equals a secondary key, and make `Rows.find` read all rows that share that key.
    """
    return key_hash(f"{key}\n")


def index_entries(keys: Iterable[tuple[int, str]]) -> list[tuple[int, int]]:
    """The (hash, row number) entries of the index for these (row number, `Row.key`) pairs."""
    entries = []
    for number, key in keys:
        if "\n" in key:
            primary, *secondary = key.split("\n")
            entries.append((key_hash(primary), number))
            entries += [(hashed, number) for hashed in set(map(secondary_hash, secondary))]
        elif key != INDEXED:
            entries.append((key_hash(key), number))
    return entries


def secondary_counts(entries: Iterable[tuple[int, int]]) -> dict[int, int]:
    """The number of secondary keys among these index entries, for each row that has any."""
    counts = Counter(map(itemgetter(1), entries))
    return {number: count - 1 for number, count in counts.items() if count > 1}


def limit_size(texts: Iterable[str], max_characters: int) -> list[str]:
    """The longest prefix of `texts` within `max_characters`, but at least one text."""
    if isinstance(texts, list) and sum(map(len, texts)) <= max_characters:
        return texts.copy()
    page: list[str] = []
    for text in texts:
        max_characters -= len(text)
        if max_characters < 0 and page:
            break
        page.append(text)
    return page


class Row(NamedTuple):
    """One row. `key` holds one key per line: the primary key, which is unique within a state, then
    any secondary keys, which rows may share."""

    number: int  # from 1, without a gap
    key: str
    text: str


class RowTable(Protocol):
    """The rows on disk. The table may have rows above `Rows.length`, which are not yet part of the
    state."""

    @property
    def last(self) -> int:
        """The highest row number; 0 if the table is empty."""

    def text(self, number: int) -> str | None:
        """The text of row `number`."""

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        """The (number, text) of the rows with this key, including any hash collisions."""

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterable[int]:
        """The numbers above `after` and up to `last` that the index lists for a secondary key."""

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:
        """The texts of at most `count` rows after row `number`. It stops after the row that exceeds
        `max_characters`."""


class BulkLookups(ABC):
    """A `RowTable` that can look up many keys with one query."""

    @abstractmethod
    def absent(self, keys: Sequence[str]) -> Sequence[str]:
        """The subset of `keys` that no row has."""

    @abstractmethod
    def newest(self, keys: Sequence[str], last: int) -> Sequence[int]:
        """The newest row number up to `last` for each secondary key. It is 0 if there is no such
        row, and -1 if the caller must use `matching`."""


class NoTable:
    """The table of a state machine without a disk: all rows stay in memory."""

    last = 0

    def text(self, number: int) -> str | None:  # noqa: ARG002
        """Return None, because the table is always empty."""
        return None

    def find(self, key: str) -> Sequence[tuple[int, str]]:  # noqa: ARG002
        """Return no rows."""
        return ()

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterable[int]:  # noqa: ARG002
        """Return no row numbers."""
        return ()

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:  # noqa: ARG002
        """Return no rows."""
        return ()


KeysOf = Callable[[str, Sequence[str]], Sequence[str]]
"""Returns the keys of consecutive rows, given the preceding row's text ("" before row 1) and their
texts. Raises ValueError if a row is not a valid successor."""


class Rows:
    """Appends and reads a state machine's rows, whether they are in memory or on disk."""

    def __init__(self, table: RowTable, keys_of: KeysOf) -> None:
        """Start with an empty state, even if the table has rows."""
        self.table, self.keys_of = table, keys_of
        self.appended_characters = 0  # a counter that is never reset
        self.clear()

    def clear(self) -> None:
        """Reset the state to zero rows, without changing the table on disk."""
        self.resume(0)

    def resume(self, length: int) -> None:
        """Reset the state to the first `length` rows of the table."""
        self.length = self._taken = self._on_disk = length
        self.waiting_characters = 0
        # The rows after `_on_disk`, as parallel lists. Creating an object for each row would cost
        # more than writing the row.
        self._primary, self._keys, self._texts = list[str](), list[str](), list[str]()
        self._numbers: dict[str, int] = {}
        self._secondary: dict[str, list[int]] = {}  # ascending numbers of recent rows, by key
        self._absent: set[str] = set()  # keys that no row on the disk has

    # --- reading ---

    def text(self, number: int) -> str:
        """The text of row `number` of the state. Raises LookupError for another number."""
        if not 0 < number <= self.length:
            raise LookupError(f"row {number} isn't in 1…{self.length}")
        at = number - self._on_disk - 1
        text = self.table.text(number) if at < 0 else self._texts[at]
        if text is None:
            raise LookupError(f"row {number} isn't on the disk")
        return text

    def find(self, key: str) -> list[str]:
        """The texts of the row with this key and of any hash collisions.

        A new key is looked up when its command arrives, and again when it is applied. Misses are
        cached, so that the table is read only once.
        """
        number = self._numbers.get(key)
        if number is not None:
            return [self.text(number)]
        if not self._on_disk or key in self._absent:
            return []
        found = [text for number, text in self.table.find(key) if number <= self._on_disk]
        if not found:
            if len(self._absent) >= _ABSENT_KEYS:
                self._absent.clear()
            self._absent.add(key)
        return found

    def prefetch(self, keys: Iterable[str]) -> None:
        """Look up many keys with one query and cache the misses, so that `find` needs no query for
        a new key."""
        unknown = [key for key in keys if key not in self._absent and key not in self._numbers]
        if len(unknown) > 1 and self._on_disk and isinstance(self.table, BulkLookups):
            if len(self._absent) >= _ABSENT_KEYS:
                self._absent.clear()
            self._absent.update(self.table.absent(unknown))

    def matching_each(self, keys: Sequence[str]) -> Iterator[Iterator[int]]:
        """Return `matching_numbers` for each key, newest row first. A single query finds the newest
        row of every key."""
        if isinstance(self.table, BulkLookups):
            return map(
                self._from_newest, keys, self.table.newest(keys, self._on_disk), strict=False
            )
        return map(self._from_newest, keys, repeat(-1))

    def _from_newest(self, key: str, stored: int) -> Iterator[int]:
        if stored < 0 or key in self._secondary:
            yield from self.matching_numbers(key, newest_first=True)
        elif stored:
            yield stored
            yield from self.table.matching(key, 0, stored - 1, newest_first=True)

    def matching_numbers(
        self, key: str, *, after: int = 0, newest_first: bool = False, last: int = 2**62
    ) -> Iterator[int]:
        """The numbers of the rows above `after` and up to `last` with this secondary key, including
        any hash collisions. They are read on demand; rows appended later are not included."""
        recent = self._secondary.get(key, [])
        recent = recent[bisect_right(recent, after) : bisect_right(recent, last)]
        stored: Iterable[int] = ()
        if max(after, 0) < (last := min(last, self._on_disk)):
            stored = self.table.matching(key, after, last, newest_first=newest_first)
        return chain(reversed(recent), stored) if newest_first else chain(stored, recent)

    def after(
        self, number: int, last: int, count: int, max_characters: int | None = None
    ) -> list[str]:
        """The texts of at most `count` rows after row `number`, up to row `last`. Together they
        have at most `max_characters`, unless there is only one."""
        first, last = max(number, 0) + 1, min(max(number, 0) + count, last, self.length)
        stored = min(last, self._on_disk) - first + 1
        texts = self.table.after(first - 1, stored, max_characters) if stored > 0 else []
        if len(texts) < stored:
            if not texts or max_characters is None or sum(map(len, texts)) <= max_characters:
                raise LookupError(f"rows are missing after row {first - 1}")
            return limit_size(texts, max_characters)
        recent = slice(max(first - 1 - self._on_disk, 0), max(last - self._on_disk, 0))
        found = [*texts, *self._texts[recent]]
        return found if max_characters is None else limit_size(found, max_characters)

    def texts(self) -> Iterator[str]:
        """The texts of all rows, read page by page."""
        number = 0
        while page := self.after(number, self.length, 16 * PAGE_ROWS, PAGE_CHARACTERS):
            number += len(page)
            yield from page

    # --- from the state to the disk ---

    def append(self, key: str, text: str) -> None:
        """Add the next row."""
        self.length = number = self.length + 1
        self.appended_characters += len(text)
        self.waiting_characters += len(text)
        self._keys.append(key)
        self._texts.append(text)
        if "\n" not in key:
            self._primary.append(key)
            self._numbers[key] = number
            return
        primary, *secondary = key.split("\n")
        self._primary.append(primary)
        self._numbers[primary] = number
        for each in set(secondary):
            self._secondary.setdefault(each, []).append(number)

    @property
    def on_disk(self) -> int:
        """The last row of the state that is known to be in the table."""
        return self._on_disk

    @property
    def waiting(self) -> int:
        """The number of rows that have not been added to a write batch yet."""
        return self.length - self._taken

    def take(self) -> list[Row]:
        """Like `take_columns`, but return `Row` objects."""
        return list(map(Row, *self.take_columns(), strict=False))

    def take_columns(self) -> tuple[Sequence[int], list[str], list[str]]:
        """Mark the waiting rows as batched, and return their numbers, keys and texts for writing.

        Rows that the table already has are omitted. After a restart, replaying the log recreates
        many rows, and the table already has nearly all of them.
        """
        taken, start = self._taken, self._taken - self._on_disk
        numbers = range(taken + 1, self.length + 1)
        keys, texts = self._keys[start:], self._texts[start:]
        self._taken, self.waiting_characters = self.length, 0
        if self.table.last <= taken:
            return numbers, keys, texts
        new = list(
            map(ne, texts, chain(self.table.after(taken, len(texts)), repeat("")), strict=False)
        )
        return list(compress(numbers, new)), list(compress(keys, new)), list(compress(texts, new))

    def persisted(self, last: int = 2**62) -> None:
        """Release the batched rows up to row `last` from memory, if the table has them."""
        last = min(last, self._taken)
        if last <= self._on_disk or self.table.last < last:
            return
        count, self._on_disk = last - self._on_disk, last
        written = self._primary[:count]
        self._absent.difference_update(written)
        for key in written:
            self._numbers.pop(key, None)
        for key in self._secondary.keys() & "\n".join(self._keys[:count]).split("\n"):
            numbers = self._secondary[key]
            if numbers[-1] <= last:
                del self._secondary[key]
            else:
                del numbers[: bisect_right(numbers, last)]
        del self._primary[:count], self._keys[:count], self._texts[:count]

    # --- from a peer ---

    def fetched_up_to(self) -> int:
        """The number of the last local row, even if it is not part of the state yet."""
        return max(self.length, self.table.last)

    def known_text(self, number: int) -> str:
        """The text of a local row, even beyond the state; empty for row 0 or a missing row."""
        if number <= self.length:
            return self.text(number) if number else ""
        return self.table.text(number) or ""
