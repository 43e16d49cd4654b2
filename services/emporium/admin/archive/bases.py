"""Keeps a history restorable: verifies and repairs it, takes base backups, and applies retention.

A base backup is a second copy of the ledger's first rows, in large objects. Like the archived
ledger, it is a `Run`: a sequence of objects with consecutive rows.

A restore reads the newest base backup and the ledger after it. One loop reads those objects, and
rewrites every unreadable object from the store's ledger. The same loop takes a new base backup, by
treating it as a `Run` whose objects are all missing.
"""

import hashlib
from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise, takewhile
from typing import NamedTuple

from msgspec.structs import replace

from emporium.admin.archive.layout import (
    HOUR_MS,
    BadObject,
    Header,
    History,
    MissingObject,
    Report,
    Run,
    encode,
    number_of,
)
from emporium.admin.archive.source import OBJECT_CHARACTERS, Source, next_object, read_after
from emporium.admin.archive.survey import expect_mounted
from emporium.core.ledger.sales import decode_row


class Retention(NamedTuple):
    """How long superseded objects are kept, and how often a base backup is taken."""

    days: int
    base_interval_hours: int


@dataclass
class _Read:
    """Verification progress in a `Run`. `row` is the text of the last verified row. `digest` hashes
    the listing of the run's objects up to row number `listed`. It is computed before the objects
    are read, so that the next verification notices any later change to the listing."""

    row: str
    listed: int = 0
    digest: bytes = b""


class Maintenance:
    """Maintains one history. Any archiver can resume or share the work. `damaged` is called with a
    message for each missing or corrupt object."""

    def __init__(
        self,
        source: Source,
        history: History,
        retention: Retention,
        notify: Report,
        damaged: Report,
    ) -> None:
        self._source, self.history, self._retention = source, history, retention
        self._notify, self._damaged = notify, damaged
        self._read: dict[str, _Read] = {}  # by the key prefix of each run
        self._base = self._read_since = 0
        # When the last successful check began, in log time, which a clock reset does not move.
        self.verified = 0

    def run(self, tip: Header) -> Iterator[None]:
        """Verify the rows up to the end of the archived object whose header is `tip`, and take or
        prune base backups if that is due. Yields after every `OBJECT_CHARACTERS` of rows read, so
        that the caller sets the pace. Raises LocalError."""
        history, interval = self.history, self._retention.base_interval_hours * HOUR_MS
        page = read_after(self._source, history, tip.last, tip.chain)
        now, age = page.log_time, abs(page.now - tip.origin.time)  # the clock may have been reset
        tips = {rows: run.tip() for rows, run in history.bases().items()}
        complete = {rows: each.written for rows, each in tips.items() if each and each.last == rows}
        base = max(tips, default=0)
        written = max((each.written for each in tips.values() if each), default=now - age)
        if now - written >= interval:
            base = max(base, tip.last)
        if base != self._base or now - self._read_since >= interval:
            self._read, self._base, self._read_since = {}, base, now
        row = ""
        if base:
            damaged = self._damaged if base in complete else lambda _: None
            row = yield from self._complete(run := history.base(base), tip, row, base, damaged)
            # Copy the header of the base backup's last object to a separate object named `latest`,
            # so that a loss of the last object can be detected.
            if not run.latest() and (end := run.tip()):
                run.objects.put(run.key(), encode(end, ()))
            if base not in complete:
                self._notify(f"base backup of {base:,} rows is complete")
        if row := (yield from self._complete(history.ledger, tip, row, tip.last, self._damaged)):
            read_after(self._source, history, number_of(row), decode_row(row).chain)
        self.verified = now
        expired = now - self._retention.days * 24 * HOUR_MS
        if old := [rows for rows, time in complete.items() if time <= expired]:
            self._prune(max(old), tips)

    def _complete(
        self, run: Run, tip: Header, previous: str, last: int, damaged: Report
    ) -> Generator[None, None, str]:
        """Verify the rows after the row `previous` up to row number `last`, and rewrite missing or
        corrupt objects. Returns the text of the last verified row."""
        read, characters = self._resume(run, previous, last), 0
        copied_after, exists = -1, True
        while number_of(read.row) < last:
            try:
                run.expect(number_of(read.row) + 1)
                for rows in run.read(read.row, last):
                    read.row, characters = rows[-1], characters + sum(map(len, rows))
                    if characters >= OBJECT_CHARACTERS:
                        characters = 0
                        yield
            except BadObject as error:
                if copied_after == number_of(read.row):
                    # The run's first object is unreadable although it was just created. Delete it,
                    # because every retry would otherwise leave another unusable base backup.
                    if not read.row and not exists:
                        run.objects.delete([run.key(1)])
                    raise
                damaged(str(error))
                read.digest, copied_after = b"", number_of(read.row)
                exists = not isinstance(error, MissingObject)
                self._copy(run, tip, read.row, last, exists=exists)
        return read.row

    def _resume(self, run: Run, previous: str, last: int) -> _Read:
        """Return the position at which the verification of `run` continues. If the listing of the
        objects that were already verified has changed, verification restarts after the row whose
        text is `previous`."""
        known = self._read.get(run.prefix) or _Read(previous)
        digest, digest_of_known = hashlib.sha256(), hashlib.sha256()
        for entry in takewhile(lambda each: each[0] <= last, run.entries(number_of(previous))):
            digest.update(text := repr(entry).encode())
            if entry[0] <= known.listed:
                digest_of_known.update(text)
        row = known.row if known.digest == digest_of_known.digest() else previous
        read = self._read[run.prefix] = _Read(row, last, digest.digest())
        return read

    def _copy(self, run: Run, tip: Header, previous: str, last: int, *, exists: bool) -> None:
        """Write the object that follows the row `previous`."""
        done = number_of(previous)
        chain = decode_row(previous).chain if previous else tip.store.base
        last = min(last, next(run.firsts(done + 1), last + 1) - 1)
        start = replace(tip, last=done, chain=chain, complete=0)
        header, rows = next_object(self._source, self.history, start, last)
        # Check that the store was not replaced in the meantime.
        read_after(self._source, self.history, tip.last, tip.chain)
        expect_mounted(run.objects)
        (run.overwrite if exists else run.append)(header, rows)

    def _prune(self, rows: int, bases: Iterable[int]) -> None:
        """Delete the older base backups and the ledger objects that the base backup of `rows` rows
        supersedes. The ledger object with row number `rows` is kept, so that the archived ledger is
        never empty."""
        ledger = self.history.ledger

        def superseded() -> Iterator[int]:
            covered = takewhile(lambda first: first <= rows, ledger.firsts())
            return (first for first, _ in pairwise(covered))

        older = [self.history.base(length) for length in bases if length < rows]
        if older or any(superseded()):
            for run in older:
                run.delete()
            ledger.objects.delete(map(ledger.key, superseded()))
            self._notify(f"deleted the objects that the base backup of {rows:,} rows supersedes")
