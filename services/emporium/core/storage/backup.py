"""Encodes and decodes backups of a group's state, and verifies journals.

A backup has the state, the voters' ids and the log position. It has no incarnation and no vote: a
replica that starts from it forms a new group, so an old vote is never reused (PROTOCOL 1.8). A
backup is read and written line by line, because it may not fit in memory:

    {"format": "emporium-backup", "version": 3, "checksum": …, "body": {…}}
    a line for each row of the state
    {"rows": 123, "checksum": …}

`body` has the fields of `Backup`. The checksums are BLAKE2b over the body's canonical text, and
over the lines of the rows.

The module `restore` forms a new group from a backup.
"""

import contextlib
import hashlib
import json
import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict, dataclass, fields
from itertools import islice
from pathlib import Path
from typing import Any

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.paths import exists
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.core.replication.snapshots.rows import KeysOf
from emporium.core.replication.wire import Unsupported
from emporium.core.storage import journal_rows as rows
from emporium.core.storage import row_table
from emporium.core.storage.high_water_mark import behind, read_slots
from emporium.core.storage.journal import HIGH_WATER_MARK, RESTORED_ROWS
from emporium.core.storage.journal_failures import POISONED, is_corruption, unavailable
from emporium.core.storage.row_table import Progress
from emporium.core.storage.sqlite_access import check_version, connect_read_only, retry_busy

FORMAT, VERSION = "emporium-backup", 3
VERSIONS = tuple(formats.backup for formats in levels.FORMATS.values())
"""The supported backup format versions, one per feature level. They all share one file layout."""
LONGEST_LINE = 1 << 30
"""The maximum line length in characters. The catalog's size bounds a snapshot, and the request size
bounds a row, so no valid backup has a longer line."""


@dataclass(frozen=True, slots=True)
class Backup:
    """A backup's header: the state of a group after applying entry `index`, without the rows."""

    role: str
    group: str  # id of the group it was taken from
    index: int
    epoch: int  # of the entry at `index`
    chain: str  # chain hash of the log at `index`
    voters: tuple[int, ...]  # ids only
    ledger_length: int  # in rows; from feature level 3 on, not every row is an order
    ledger_chain: str  # the ledger's chain hash at that length
    head: str  # the snapshot, from the state machine's `head()`
    stamp: int = 0  # when it was taken, ms since 1970; 0: unknown

    @property
    def version(self) -> int:
        """The backup's format version. It depends on the state's feature level, so that releases
        without that level reject the backup."""
        return levels.FORMATS[levels.of_snapshot(self.head)].backup


# --- the file format ---


def encode_backup(backup: Backup) -> str:
    """Encode the header, which is the first line of a backup."""
    body = asdict(backup)
    document = {
        "format": FORMAT,
        "version": backup.version,
        "checksum": digest_of_body(body),
        "body": body,
    }
    return json.dumps(document) + "\n"


def backup_lines(backup: Backup, texts: Iterable[str]) -> Iterator[str]:
    """Yield all lines of a backup. `texts` are its encoded rows."""
    yield encode_backup(backup)
    digest, count = hashlib.blake2b(digest_size=16), 0
    for text in texts:
        line = f"{text}\n"
        digest.update(line.encode())
        count += 1
        yield line
    yield json.dumps({"rows": count, "checksum": digest.hexdigest()}) + "\n"


def decode_backup(text: str) -> Backup:
    """Decode a backup's first line. Raises Corrupt, and JournalError for an unsupported version."""
    try:
        document = json.loads(text)
    except ValueError:
        raise Corrupt("the backup is truncated or is not valid JSON") from None
    if not isinstance(document, dict) or document.get("format") != FORMAT:
        raise Corrupt("the file is not an Emporium backup")
    version, body = document.get("version"), document.get("body")
    if isinstance(version, int) and version not in VERSIONS:
        raise JournalError(
            f"unsupported backup version {version}; expected {VERSION} to {VERSIONS[-1]}."
            " Run `emporium restore FILE` again, with a release that reads this version"
        )
    if version not in VERSIONS or not isinstance(body, dict):
        raise Corrupt(f"malformed backup header (version {version!r})")
    if document.get("checksum") != digest_of_body(body):
        raise Corrupt("checksum mismatch in the backup header")
    return _from_body(body)


def digest_of_body(body: Mapping[str, Any]) -> str:
    """The checksum of a backup's fields."""
    text = json.dumps(body, sort_keys=True, separators=(",", ":"))
    return hashlib.blake2b(text.encode(), digest_size=16).hexdigest()


def _from_body(body: dict[str, Any]) -> Backup:
    names = {field.name for field in fields(Backup)}
    unsupported.check_keys("backup", body, names)
    if set(body) != names:
        raise Corrupt(f"unexpected set of backup fields: {', '.join(sorted(body))}")
    voters = body["voters"]
    integers = ("index", "epoch", "ledger_length", "stamp")
    wrong = [name for name in integers if type(body[name]) is not int]
    texts = ("role", "group", "chain", "ledger_chain", "head")
    wrong += [name for name in texts if not isinstance(body[name], str)]
    if not isinstance(voters, list) or not all(type(voter) is int for voter in voters):
        wrong.append("voters")
    if wrong:
        raise Corrupt(f"invalid backup fields: {', '.join(wrong)}")
    return Backup(**{**body, "voters": tuple(voters)})


def read_rows(lines: Iterator[str], count: int) -> Iterator[str]:
    """Yield the `count` rows that follow a backup's header, then verify the checksum in its last
    line. Raises Corrupt, but only after all rows have been yielded."""
    digest = hashlib.blake2b(digest_size=16)
    for line in islice(lines, count):
        digest.update(line.encode())
        yield line.removesuffix("\n")
    try:
        end = json.loads(next(lines, ""))
    except ValueError:
        end = None
    if end != {"rows": count, "checksum": digest.hexdigest()}:
        raise Corrupt("checksum mismatch in the backup's rows")


def read_lines(path: Path) -> Iterator[str]:
    """Yield the lines of a backup file, tolerating converted line endings and a byte order mark.
    Raises OSError and Corrupt."""
    with path.open(encoding="utf-8-sig") as file:
        try:
            while line := file.readline(LONGEST_LINE):
                yield line
        except UnicodeDecodeError as error:
            raise Corrupt(f"the backup is not valid UTF-8: {error}") from None


# --- journal verification ---


@dataclass(frozen=True, slots=True)
class JournalReport:
    """The result of verifying a journal: a summary of its contents, and any problems found."""

    path: str
    problems: tuple[str, ...]
    format_version: int = 0
    incarnation: str = ""
    counter: int = 0
    high_water_mark: int = -1  # the durability marker's transaction count; -1 if unreadable
    voted_epoch: int = 0
    candidate: int = -1
    group: str = ""  # chain hash of the bootstrap entry; empty before the group has formed
    snapshot_index: int = 0
    first_index: int = 0  # the first retained entry; 0 if there is none
    last_index: int = 0
    last_epoch: int = 0
    last_chain: str = ""
    entries: int = 0
    inaccessible: bool = False  # it could not be checked, and may be intact
    unsupported: str = ""  # the data in it that this release does not understand

    @property
    def whole(self) -> bool:
        """Whether the journal has no problem."""
        return not self.problems


def read_journal(
    path: Path,
    show_rows: Progress | None = None,
    keys_of: KeysOf = lambda _previous, _texts: (),
    *,
    untrusted: bool = False,
) -> tuple[JournalReport, rows.Contents | None]:
    """Verify a journal's entries, hash chain, format version and durability marker.

    By default only the last ledger row is checked. With the progress callback `show_rows`, every
    row is checked, and `keys_of` verifies that each row follows its predecessor.

    Returns a report and, if the journal is intact, its contents without the rows. With `untrusted`,
    the contents are also returned if the journal is readable, but marked as poisoned after a disk
    error or older than its durability marker.

    `path` is the data directory or the journal file. This function reads a consistent view without
    writing, so it does not disturb a process that is using the journal. Never call it from inside
    that process.
    """
    try:
        path = path / JOURNAL if path.is_dir() else path
        report, contents = _check_journal(path, show_rows, keys_of)
    except (sqlite3.Error, OSError) as error:
        problem = unavailable("read", error, path).detail
        return JournalReport(str(path), (problem,), inaccessible=True), None
    return report, contents if report.whole or untrusted else None


def _check_journal(
    path: Path, show_rows: Progress | None, keys_of: KeysOf
) -> tuple[JournalReport, rows.Contents | None]:
    if not exists(path) or not path.is_file():
        is_restored = exists(path.with_name(RESTORED_ROWS))
        hint = "; a restored store has none before its first start (`emporium up`)" * is_restored
        return JournalReport(str(path), (f"no journal found at {path}{hint}",)), None
    note = path.with_name(POISONED)
    problems = [f"the journal is marked as poisoned; see {note}"] if exists(note) else []
    slots = read_slots(
        path.with_name(HIGH_WATER_MARK)
    )  # read first, so that a concurrent commit cannot make the journal appear to be behind
    try:
        contents = retry_busy(lambda: _read(path, show_rows, keys_of))
    except Unsupported as error:
        found = (*problems, unsupported.explain(error))
        return JournalReport(str(path), found, inaccessible=True, unsupported=str(error)), None
    except rows.UnsupportedFormat as error:
        found = (*problems, error.detail)
        return JournalReport(str(path), found, error.version, inaccessible=True), None
    except JournalError as error:
        unchecked = not isinstance(error, Corrupt)
        return JournalReport(str(path), (*problems, error.detail), inaccessible=unchecked), None
    except sqlite3.Error as error:
        if not is_corruption(error):
            raise
        return JournalReport(
            str(path), (*problems, f"SQLite cannot read the journal: {error}")
        ), None
    if reason := behind(slots, contents.state):
        problems.append(reason)
    high_water_mark = max((slot.counter for slot in slots), default=-1)
    return _report(path, problems, contents, high_water_mark), contents


def _read(path: Path, show_rows: Progress | None, keys_of: KeysOf) -> rows.Contents:
    """Open the journal read-only, and return its verified contents. Raises Corrupt, JournalError
    for a newer format, and sqlite3.Error."""
    check_version()
    with contextlib.closing(connect_read_only(path)) as connection:
        connection.execute("PRAGMA cell_size_check = ON")
        try:
            contents = rows.read_contents(connection)
        except (ValueError, OverflowError) as error:
            raise Corrupt(f"the journal is corrupt: {error}") from error
        rows.quick_check(connection)
        if show_rows is not None:
            length = contents.snapshot.rows if contents.snapshot else 0
            row_table.check_rows(connection, length, show_rows, keys_of)
        return contents


def _report(
    path: Path, problems: list[str], contents: rows.Contents, high_water_mark: int
) -> JournalReport:
    state, snapshot, entries = contents.state, contents.snapshot, contents.entries
    last_epoch = entries[-1].epoch if entries else (snapshot.epoch if snapshot else 0)
    return JournalReport(
        path=str(path),
        problems=tuple(problems),
        format_version=contents.version,
        incarnation=state.incarnation,
        counter=state.counter,
        high_water_mark=high_water_mark,
        voted_epoch=state.voted_epoch,
        candidate=state.candidate,
        group=state.bootstrap,
        snapshot_index=state.snapshot_index,
        first_index=entries[0].index if entries else 0,
        last_index=state.last_index,
        last_epoch=last_epoch,
        last_chain=state.last_chain,
        entries=len(entries),
    )
