"""The layout of an archive (docs/internals/formats.md).

    HISTORY/ledger/FIRST_ROW.jsonl.gz       the rows of about a second
    HISTORY/base/ROWS/FIRST_ROW.jsonl.gz    the first ROWS rows again, in large objects

Each of these directories is a run. An object is named after its first row and is created only if
that name is free, so concurrent writers agree on one sequence without an election. A run's marker,
`latest.jsonl.gz`, repeats a recent header. It may lag, but never names rows that were not stored.
"""

from __future__ import annotations

import contextlib
import gzip
import re
import zlib
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import chain, islice
from typing import Final

import msgspec

from emporium.admin._backup.object_store import CONNECTIONS, Objects, StorageError
from emporium.admin._inspect.replay import UnsupportedState
from emporium.contracts._archive import StoreInfo
from emporium.ledger.sales import decode_row, keys_of_rows
from emporium.local.errors import LocalError
from emporium.replication.wire import Unsupported

VERSION: Final = 1
_SUFFIX: Final = ".jsonl.gz"
_OBJECT: Final = re.compile(r"([0-9]{12})\.jsonl\.gz")
_HISTORY: Final = re.compile(r"[0-9a-f]{16}-[0-9]+")

Say = Callable[[str], object]


class BadObject(LocalError):
    """An object is missing or corrupt."""


class Origin(msgspec.Struct, frozen=True):
    """How a history began. It lacks acknowledged orders until it has `rows` rows."""

    time: int
    rows: int
    inherited: int = 0  # the rows that its store was restored with


class Header(msgspec.Struct, frozen=True):
    """The first line of an object. Times are cluster time, in ms since 1970."""

    version: int
    origin: Origin
    store: StoreInfo
    chain: str
    last: int = 0  # the row that `chain`, `orders` and `stamp` describe
    orders: int = 0
    stamp: int = 0
    written: int = 0


class _Versioned(msgspec.Struct):
    version: int


@dataclass(frozen=True)
class Run:
    """Consecutive objects. Every method raises StorageError and UnsupportedState."""

    objects: Objects
    prefix: str

    def append(self, header: Header, rows: Sequence[str]) -> bool:
        """Store the rows that end at `header`, unless another writer has stored the first."""
        created = self.objects.create(self.key(header.last - len(rows) + 1), _encode(header, rows))
        if created:
            self.mark(header)
        return created

    def mark(self, header: Header) -> None:
        """Record that the run reaches at least this far."""
        self.objects.put(self.key(), _encode(header, ()))

    def key(self, first: int = 0) -> str:
        """The key of the object that begins with this row, or of the marker."""
        return f"{self.prefix}/{f'{first:012d}' if first else 'latest'}{_SUFFIX}"

    def firsts(self, after: int = 0) -> Iterator[int]:
        """The first row of each object that begins above row `after`."""
        names = self.objects.names(self.prefix, f"{after:012d}{_SUFFIX}")
        return (int(found[1]) for found in map(_OBJECT.fullmatch, names) if found)

    def marker(self, warn: Say = lambda _: None) -> Header | None:
        """None if it is missing or corrupt."""
        try:
            return self._decode(0, self.objects.get(self.key()))[0]
        except BadObject as error:
            warn(f"{error}, so a loss of the newest objects cannot be detected")
            return None

    def tip(self) -> Header | None:
        """The newest readable header. Unlike `marker`, it costs a listing."""
        marker = self.marker()
        for first in reversed(deque(self.firsts(marker.last if marker else 0), CONNECTIONS)):
            if (data := self.objects.get(self.key(first))) is None:
                # S3 may deny a listed object for some minutes after versioning is enabled.
                raise StorageError(f"{self.objects.url}/{self.key(first)}", "NoSuchKey")
            with contextlib.suppress(BadObject):
                return self._decode(first, data)[0]
        return marker

    def expect(self, first: int) -> None:
        """Raise BadObject unless an object begins with this row."""
        if next(self.firsts(first - 1), 0) != first:
            raise self._missing(first)

    def read(self, previous: str, last: int) -> Iterator[list[str]]:
        """The rows after the row `previous` (empty: from row 1), with their hash chain verified,
        up to the end of the object that has row `last`. Raises BadObject."""
        done = decode_row(previous).number if previous else 0
        firsts = list(self.firsts(done))
        if done and firsts[:1] != [done + 1]:  # the next row may be inside an object
            firsts = list(self.firsts())
            del firsts[: max(bisect_right(firsts, done) - 1, 0)]
        for first, data in self._download([each for each in firsts if each <= last]):
            if first > done + 1:
                break
            if rows := self._decode(first, data)[1][done + 1 - first :]:
                with self._checking(first):
                    keys_of_rows(previous, rows)
                previous, done = rows[-1], done + len(rows)
                yield rows
        if done < last:
            raise self._missing(done + 1)

    def delete(self) -> None:
        """Delete the whole run."""
        self.objects.delete(map(self.key, chain(self.firsts(), [0])))

    def _download(self, firsts: Sequence[int]) -> Iterator[tuple[int, bytes | None]]:
        with ThreadPoolExecutor(CONNECTIONS) as pool:
            started = (pool.submit(self.objects.get, self.key(first)) for first in firsts)
            ahead = deque(islice(started, CONNECTIONS))
            for first in firsts:
                yield first, ahead.popleft().result()
                ahead.extend(islice(started, 1))

    def _missing(self, first: int) -> BadObject:
        return BadObject(f"{self.objects.url}/{self.key(first)} is missing")

    def _decode(self, first: int, data: bytes | None) -> tuple[Header, list[str]]:
        if data is None:
            raise self._missing(first)
        with self._checking(first):
            line, *rows = gzip.decompress(data).decode().removesuffix("\n").split("\n")
            if (version := msgspec.json.decode(line, type=_Versioned).version) != VERSION:
                raise Unsupported(f"archive version {version}")
            header = msgspec.json.decode(line, type=Header)
            if first and (not rows or first + len(rows) - 1 != header.last):
                raise ValueError(f"it does not have rows {first} to {header.last}")
        return header, rows

    @contextlib.contextmanager
    def _checking(self, first: int) -> Iterator[None]:
        where = f"{self.objects.url}/{self.key(first)}"
        try:
            yield
        except Unsupported as error:
            raise UnsupportedState(where, error) from None
        except (ValueError, OSError, EOFError, zlib.error, msgspec.DecodeError) as error:
            raise BadObject(f"{where} is corrupt ({error})") from None


def _encode(header: Header, rows: Sequence[str]) -> bytes:
    text = "\n".join([msgspec.json.encode(header).decode(), *rows, ""])
    return gzip.compress(text.encode(), compresslevel=1, mtime=0)


@dataclass(frozen=True)
class History:
    """One ledger of one catalog group. A restored or reinitialized store is another group."""

    objects: Objects
    name: str

    @staticmethod
    def of(objects: Objects, group: str, branch: int) -> History:
        """A group needs a further branch when it was started from an old copy of its disks."""
        return History(objects, f"{group[:16]}-{branch}")

    @staticmethod
    def all(objects: Objects) -> list[History]:
        """Unrelated objects are ignored. Raises StorageError."""
        return [History(objects, name) for name in objects.names("") if _HISTORY.fullmatch(name)]

    def belongs_to(self, group: str) -> bool:
        """Whether it is a branch of this group."""
        return self.name.startswith(f"{group[:16]}-")

    @property
    def ledger(self) -> Run:
        """The run that grows with the store."""
        return Run(self.objects, f"{self.name}/ledger")

    def base(self, rows: int) -> Run:
        """The base backup that has this many rows when it is complete."""
        return Run(self.objects, f"{self.name}/base/{rows:012d}")

    def bases(self) -> dict[int, Run]:
        """Complete and incomplete base backups, oldest first. Raises StorageError."""
        names = self.objects.names(f"{self.name}/base")
        runs = {int(name): self.base(int(name)) for name in names if name.isdecimal()}
        # Some servers list a prefix for a while after its last object is deleted.
        return {rows: run for rows, run in runs.items() if any(self.objects.names(run.prefix))}
