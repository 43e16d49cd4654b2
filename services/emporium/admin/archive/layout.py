"""The layout of an archive (docs/internals/formats.md).

    claims/NUMBER.json.gz                   which store owns the archive (see `claims`)
    HISTORY/ledger/FIRST_ROW.jsonl.gz       the rows committed in about one second
    HISTORY/base/ROWS/FIRST_ROW.jsonl.gz    a base backup: the first ROWS rows, in large objects
    HISTORY/markers/HOUR/ROWS-TIME.jsonl.gz a marker, which records where the ledger ends

The ledger and the base backups are runs: sequences of objects with consecutive rows. An object
is named after its first row and is created only if that name is free, so concurrent writers agree
on one sequence without an election. A run's `latest.jsonl.gz` holds a copy of a recent header. It
may lag, but never names rows that were not stored.
"""

import contextlib
import gzip
import re
import zlib
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import chain, islice, takewhile
from typing import Final

import msgspec

from emporium.admin.backup.object_store import CONNECTIONS, Objects, StorageError
from emporium.admin.inspect.replay import UnsupportedState
from emporium.core.contracts.messages.archive import StoreInfo
from emporium.core.ledger.sales import Ledger, chain_of, decode_row
from emporium.core.replication.wire import Unsupported
from emporium.local.errors import LocalError

VERSION: Final = 1
HOUR_MS: Final = 3_600_000
_SUFFIX: Final = ".jsonl.gz"
_OBJECT: Final = re.compile(r"([0-9]{12})\.jsonl\.gz")
_MARKER: Final = re.compile(r"[0-9]{12}-[0-9]{14}\.jsonl\.gz")
_HISTORY: Final = re.compile(r"[0-9a-f]{16}-[0-9]+")

Report = Callable[[str], object]


class BadObject(LocalError):
    """An object is missing or corrupt."""


class MissingObject(BadObject):
    """An object does not exist."""

    def __init__(self, objects: Objects, key: str) -> None:
        super().__init__(f"{objects.url}/{key} is missing")


class Origin(msgspec.Struct, frozen=True):
    """The start of a history. At that `time`, the store's ledger already had `rows` rows. Until all
    of those rows are archived, the history lacks acknowledged orders."""

    time: int
    rows: int
    inherited: int = 0  # the number of ledger rows that the store was restored with
    reset_row: int = 0  # row of the newest clock reset before the history began

    @property
    def rank(self) -> tuple[int, int]:
        """The sort key. `reset_row` comes first because a clock reset can move time backward: by
        time alone, a restored history could sort before the history that it was restored from."""
        return self.reset_row, self.time


class Header(msgspec.Struct, frozen=True):
    """The first line of an object. Times are cluster time, in ms since 1970."""

    version: int
    origin: Origin
    store: StoreInfo
    chain: str
    # The number of the last ledger row. `chain` is that row's hash, `stamp` is its timestamp, and
    # `orders` is the number of orders up to it.
    last: int = 0
    orders: int = 0
    stamp: int = 0
    written: int = 0  # when it was written, in log time (cluster time without clock resets)
    # The time at which `last` was known to be the store's last row. 0 means unknown, and None means
    # that release 0.3.0 wrote the header.
    complete: int | None = None

    @property
    def complete_until(self) -> int:
        """The time before which every acknowledged change is in the rows up to `last`."""
        return max(self.complete or 0, self.stamp) or self.origin.time

    @property
    def is_partial(self) -> bool:
        """Whether some rows that existed when the history began are not archived yet."""
        return self.last < self.origin.rows


class _Versioned(msgspec.Struct):
    version: int


@dataclass(frozen=True)
class Run:
    """A sequence of objects with consecutive rows: the ledger or one base backup. Every method may
    raise StorageError and UnsupportedState."""

    objects: Objects
    prefix: str

    def append(self, header: Header, rows: Sequence[str]) -> Header:
        """Store `rows`, which end with row number `header.last`, as one object, unless a readable
        object begins with the same row. Returns the header of the object that is stored."""
        first = header.last - len(rows) + 1
        if not self.objects.create(self.key(first), encode(header, rows)):
            if other := self._header(first):
                return other
            self.overwrite(header, rows)
        return header

    def overwrite(self, header: Header, rows: Sequence[str]) -> None:
        """Replace a corrupt object."""
        self.objects.put(self.key(header.last - len(rows) + 1), encode(header, rows))

    def key(self, first: int = 0) -> str:
        """The key of the object that begins with row `first`, or of the `latest` object if `first`
        is 0."""
        return f"{self.prefix}/{f'{first:012d}' if first else 'latest'}{_SUFFIX}"

    def firsts(self, after: int = 0) -> Iterator[int]:
        """The first row of each object that begins above row `after`."""
        names = self.objects.names(self.prefix, f"{after:012d}{_SUFFIX}")
        return (int(found[1]) for found in map(_OBJECT.fullmatch, names) if found)

    def entries(self, after: int) -> Iterator[tuple[int, str]]:
        """Like `firsts`, with a version string that changes whenever the object does."""
        for name, text in self.objects.entries(self.prefix, f"{after:012d}{_SUFFIX}"):
            if found := _OBJECT.fullmatch(name):
                yield int(found[1]), text

    def containing(self, row: int) -> int:
        """The first row of the last object that begins at or before this row, or 0."""
        return max(takewhile(lambda first: first <= row, self.firsts()), default=0)

    def latest(self) -> Header | None:
        """The header in the run's `latest` object; None if it is missing or corrupt."""
        with contextlib.suppress(BadObject):
            return read_header(self.objects, self.key())
        return None

    def tip(self, known: Header | None = None) -> Header | None:
        """Return the run's newest readable header. Only objects after the header `known` (default:
        `latest`) are searched, and `known` is returned if none is readable."""
        known = known or self.latest()
        firsts = deque(self.firsts(known.last if known else 0), CONNECTIONS)
        return next(filter(None, map(self._header, reversed(firsts))), known)

    def _header(self, first: int) -> Header | None:
        """The header of an object that exists; None if it is corrupt."""
        try:
            return read_header(self.objects, self.key(first), first)
        except MissingObject:
            # S3 may report a listed object as missing for some minutes after versioning is enabled.
            raise StorageError(f"{self.objects.url}/{self.key(first)}", "NoSuchKey") from None
        except BadObject:
            return None

    def expect(self, first: int) -> None:
        """Raise BadObject unless an object begins with this row."""
        if next(self.firsts(first - 1), 0) != first:
            raise MissingObject(self.objects, self.key(first))

    def read(self, previous: str, last: int) -> Iterator[list[str]]:
        """Yield the rows after the row `previous` (empty: from row 1), with their hash chain
        verified, up to the end of the object that has row `last`. Objects may overlap. Raises
        BadObject."""
        done, cause = number_of(previous), None
        later = self.firsts(done)
        firsts = list(islice(later, 1))
        if done and firsts != [done + 1] and (inside := self.containing(done)):
            firsts.insert(0, inside)
        wanted = takewhile(lambda first: first <= last, chain(firsts, later))
        for first, data in self.download(wanted):
            if first > done + 1:
                break
            try:
                rows = self.rows(first, data)[done + 1 - first :]
                self.check(first, previous, rows)
            except BadObject as error:
                cause = error
                continue
            if rows:
                previous, done, cause = rows[-1], done + len(rows), None
                yield rows
        if done < last:
            raise cause or MissingObject(self.objects, self.key(done + 1))

    def delete(self) -> None:
        """Delete the whole run."""
        self.objects.delete(map(self.key, chain(self.firsts(), [0])))

    def download(self, firsts: Iterable[int]) -> Iterator[tuple[int, bytes | None]]:
        """Yield each row number in `firsts` with the bytes of the object that begins there, or None
        if it is missing. Later objects are prefetched concurrently."""
        with ThreadPoolExecutor(CONNECTIONS) as pool:
            started = ((first, pool.submit(self.objects.get, self.key(first))) for first in firsts)
            ahead = deque(islice(started, CONNECTIONS))
            while ahead:
                first, future = ahead.popleft()
                yield first, future.result()
                ahead.extend(islice(started, 1))

    def rows(self, first: int, data: bytes | None) -> list[str]:
        """The rows of a downloaded object. Raises BadObject."""
        return _decode(self.objects, self.key(first), data, first)[1]

    def check(self, first: int, previous: str, rows: Sequence[str]) -> None:
        """Raise BadObject unless these rows of an object follow the row `previous`."""
        with _checking(self.objects, self.key(first)):
            Ledger.check_hashes(previous, rows)


def number_of(row: str) -> int:
    """The number of a row, or 0 for the empty string that precedes row 1."""
    return decode_row(row).number if row else 0


def newest(*headers: Header | None) -> Header | None:
    """The header with the most rows, and among those the one written last."""
    return max(filter(None, headers), key=lambda each: (each.last, each.written), default=None)


def read_header(objects: Objects, key: str, first: int = 0) -> Header:
    """Read the header of the object `key`, whose rows must begin with row `first`. Pass 0 for an
    object that has only a header, such as a marker. Raises BadObject."""
    return _decode(objects, key, objects.get(key), first)[0]


def _decode(objects: Objects, key: str, data: bytes | None, first: int) -> tuple[Header, list[str]]:
    if data is None:
        raise MissingObject(objects, key)
    with _checking(objects, key):
        line, *rows = gzip.decompress(data).decode().removesuffix("\n").split("\n")
        if (version := msgspec.json.decode(line, type=_Versioned).version) != VERSION:
            raise Unsupported(f"archive version {version}")
        header = msgspec.json.decode(line, type=Header)
        if first and (not rows or first + len(rows) - 1 != header.last):
            raise ValueError(f"it does not have rows {first} to {header.last}")
        base = header.store.base if first == 1 else ""
        if base and not rows[0].endswith(f'"{chain_of(base, rows[0])}",0]'):
            raise ValueError("row 1 does not match its hash")
    return header, rows


@contextlib.contextmanager
def _checking(objects: Objects, key: str) -> Iterator[None]:
    try:
        yield
    except Unsupported as error:
        raise UnsupportedState(f"{objects.url}/{key}", error) from None
    except (ValueError, OSError, EOFError, zlib.error, msgspec.DecodeError) as error:
        raise BadObject(f"{objects.url}/{key} is corrupt ({error})") from None


def encode(header: Header, rows: Sequence[str]) -> bytes:
    """Serialize an object's header and rows as gzipped JSON lines."""
    text = "\n".join([msgspec.json.encode(header).decode(), *rows, ""])
    return gzip.compress(text.encode(), compresslevel=1, mtime=0)


def is_of_group(history: str, group: str) -> bool:
    """Whether a history is a branch of the catalog group with the id `group`."""
    return history.startswith(f"{group[:16]}-")


@dataclass(frozen=True)
class History:
    """The archived ledger of one catalog group. A restored or reinitialized store has a new group,
    and therefore a new history."""

    objects: Objects
    name: str

    @staticmethod
    def of(objects: Objects, group: str, branch: int) -> History:
        """The history of a group with this branch number. A group starts a new branch when it was
        rolled back to an old copy of its disks, and so no longer continues its history."""
        return History(objects, f"{group[:16]}-{branch}")

    @staticmethod
    def all(objects: Objects) -> list[History]:
        """List the histories in an archive. Unrelated objects are ignored. Raises StorageError."""
        return [History(objects, name) for name in objects.names("") if _HISTORY.fullmatch(name)]

    @property
    def branch(self) -> int:
        """The branch number, which is the last part of the name."""
        return int(self.name.partition("-")[2])

    @property
    def ledger(self) -> Run:
        """The run to which the archiver appends newly committed rows."""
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

    def marker_key(self, header: Header) -> str:
        """The key of the marker for `header`. A later marker sorts after an earlier one."""
        name = f"{header.last:012d}-{header.written:014d}{_SUFFIX}"
        return f"{self.name}/markers/{header.written // HOUR_MS:07d}/{name}"

    def markers(self, since: int = 0) -> Iterator[str]:
        """Yield the keys of the markers written in or after the hour that contains `since`. Raises
        StorageError."""
        hours = self.objects.names(f"{self.name}/markers", f"{since // HOUR_MS - 1:07d}z")
        for hour in filter(str.isdecimal, hours):
            yield from self.markers_in(f"{self.name}/markers/{hour}")

    def markers_in(self, prefix: str, after: str = "") -> Iterator[str]:
        """The keys of one hour's markers whose names sort after `after`. Raises StorageError."""
        names = filter(_MARKER.fullmatch, self.objects.names(prefix, after))
        return (f"{prefix}/{name}" for name in names)

    def any_key(self) -> str:
        """Return the key of any ledger or base backup object of this history; empty if none exists.
        Raises StorageError."""
        runs = (self.ledger, *self.bases().values())
        keys = (f"{run.prefix}/{name}" for run in runs for name in self.objects.names(run.prefix))
        return next((key for key in keys if key.endswith(_SUFFIX)), "")

    def chain_at(self, row: int) -> str | None:
        """The hash of a row; None if no readable object has it. Raises LocalError."""
        for run in (*reversed(self.bases().values()), self.ledger):
            if first := run.containing(row):
                with contextlib.suppress(BadObject, IndexError, ValueError):
                    rows = run.rows(first, self.objects.get(run.key(first)))
                    return decode_row(rows[row - first]).chain
        return None

    def delete(self) -> None:
        """Delete the whole history. Raises StorageError."""
        for run in (*self.bases().values(), self.ledger):
            run.delete()
        self.objects.delete(self.markers())
