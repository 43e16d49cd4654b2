"""Copies the catalog's committed rows to an archive. The chart runs this module as a program.

An archiver has no state of its own and queues nothing: the archive says where to continue, and the
ledger keeps the rows. It appends only to a history whose last hash the store's ledger has.
"""

from __future__ import annotations

import argparse
import contextlib
import sys
import threading
import time
from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from emporium.admin._archive.bases import Retention, maintain
from emporium.admin._archive.layout import VERSION, Header, History, Origin, Say
from emporium.admin._archive.source import (
    CatalogLeader,
    NoLeader,
    OtherHistory,
    Source,
    next_object,
    read_after,
)
from emporium.admin._backup.object_store import Objects, StorageError, open_target
from emporium.contracts._archive import LATE_S, MAX_PROBLEM, ReadRows, RowPage
from emporium.contracts.events import EVENTS_LEVEL
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.ops.config._token_files import token_to_send
from emporium.ops.config.arguments import of_kind
from emporium.ops.config.setting_kinds import ADDRESSES
from emporium.ops.config.settings import SETTINGS

PERIOD_S: Final = 1.0
IDLE_CHECK_MS: Final = 10_000
"""How often the target is read while nothing is sold, so that its loss shows early."""
MAINTENANCE_S: Final = 300.0
WAIT_S: Final = 4.0
"""How long starting and stopping wait for the archive."""
_EVERY_ROW: Final = 2**53  # the highest row that a leader accepts


class _LevelTooLow(LocalError):
    """Below this level, the ledger lacks the items."""


class Archiver:
    """Follows the store in `source`. `say` gets a line whenever its condition changes."""

    def __init__(self, source: Source, objects: Objects, say: Say) -> None:
        self._source, self._objects, self._say = source, objects, say
        self.history: History | None = None
        self._branch = 1
        self._tip: Header | None = None  # the newest that is known to be stored and the store's
        self._taken = -1  # the tip at which the last append found an object
        self._checked = 0  # when the target was last read
        self._reads_ahead = False  # wasteful while writes fail or another archiver stores the rows
        self._condition, self._succeeded_at = "", time.monotonic()

    def sync(self) -> bool:
        """Copy everything that is committed, and report to the catalog. False after a failure."""
        try:
            done = False
            while not done:
                done = self.copy()
                self._report()
        except Exception as error:  # noqa: BLE001 - it is reported, and archiving must go on
            self._checked, self._reads_ahead = 0, False
            self._failed(error)
            return False
        self._succeeded_at = time.monotonic()
        name = self.history.name if self.history else ""
        self._announce(name, f"up to date in {self._objects.url}, history {name}")
        return True

    def copy(self) -> bool:
        """Write at most one object. True if the archive is up to date. Raises LocalError."""
        known = self._tip
        last = _EVERY_ROW if self._reads_ahead else 0
        page = self._source(ReadRows(known.last if known else 0, last))
        if page.store.level < EVENTS_LEVEL:
            raise _LevelTooLow(
                f"it needs feature level {EVENTS_LEVEL}; run `emporium upgrade finalize`"
            )
        if self.history is None or not self.history.belongs_to(page.group):
            self.history = self._switch(page, 1)
        elif (
            known is not None
            and (known.last, known.chain, known.store) == (page.length, page.previous, page.store)
            and 0 <= page.now - self._checked < IDLE_CHECK_MS
        ):
            return True
        try:
            return self._append(self.history, page)
        except OtherHistory as error:
            self._say(f"{error}; that history is left as it is")
            self.history = self._switch(page, self._branch + 1)
            return False

    def _switch(self, page: RowPage, branch: int) -> History:
        self._branch, self._tip, self._taken = branch, None, -1
        return History.of(self._objects, page.group, branch)

    def _append(self, history: History, page: RowPage) -> bool:
        run = history.ledger
        # Read before every write: the write replaces the marker, which would hide a lost archive.
        tip = marker = run.marker()
        if tip is None or self._tip is None or tip.last < self._tip.last or self._taken >= 0:
            tip = run.tip()
        if tip is None:
            if history.bases():
                raise OtherHistory(f"history {history.name} has lost its newest objects")
            origin = Origin(page.began, page.length, page.inherited)
            if self._branch > 1:  # nobody has chosen it as a successor
                origin = Origin(page.now, page.length)
            tip = Header(VERSION, origin, page.store, page.store.base)
        if tip.last == self._taken:
            raise OtherHistory(f"{self._objects.url}/{run.key(tip.last + 1)} is corrupt")
        self._reads_ahead = tip == self._tip
        if tip.last < page.length:
            first_page = page if self._reads_ahead and page.rows else None
            header, rows = next_object(self._source, history, tip, page.length, first_page)
            if not run.append(header, rows):
                self._tip, self._taken = tip, tip.last
                return False
        else:
            header = replace(
                tip, store=read_after(self._source, history, tip.last, tip.chain).store
            )
            if header != marker:
                run.mark(header)
        self._tip, self._taken, self._checked = header, -1, page.now
        return header.last >= page.length

    def _report(self, problem: str = "") -> None:
        rows = self._tip.last if self._tip else 0
        self._source(ReadRows(rows, report=True, problem=problem[:MAX_PROBLEM]))

    def _failed(self, error: Exception) -> None:
        """The problem appears in public status pages, so only the log gets the details."""
        problem = str(error) if isinstance(error, _LevelTooLow) else "the archiver has failed"
        if isinstance(error, StorageError):
            problem = f"its target is unavailable ({error.code})"
        if not isinstance(error, NoLeader):
            with contextlib.suppress(Exception):
                self._report(problem)
        elif time.monotonic() - self._succeeded_at < LATE_S:
            return  # a failover
        self._announce(problem, f"failed, and will retry: {error}")

    def _announce(self, condition: str, line: str) -> None:
        if condition != self._condition:
            self._condition = condition
            self._say(line)


@contextlib.contextmanager
def archiving(source: Source, target: str, retention: Retention, say: Say) -> Iterator[None]:
    """Archive in the background during the block, and once more at its end. Raises LocalError."""
    started, stopping, flushed = threading.Event(), threading.Event(), threading.Event()

    def tell(line: str) -> None:
        with contextlib.suppress(OSError):  # a full or closed output must not stop the archive
            say(line)

    def follow() -> None:
        while not stopping.is_set():
            due = time.monotonic() + PERIOD_S
            archiver.sync()
            started.set()
            stopping.wait(due - time.monotonic())
        if archiver.sync():
            flushed.set()

    def keep() -> None:
        started.wait()
        read_back_at = time.monotonic()
        while not stopping.is_set():
            try:
                if history := archiver.history:
                    is_due = time.monotonic() >= read_back_at
                    for _ in maintain(source, history, retention, tell, read_back=is_due):
                        if stopping.wait(PERIOD_S):
                            return
                    if is_due:
                        read_back_at = time.monotonic() + 3600 * retention.base_interval_hours
            except Exception as error:  # noqa: BLE001 - as in `sync`
                tell(f"base backups and retention will be retried: {error}")
            stopping.wait(MAINTENANCE_S)

    with open_target(target) as objects:
        archiver = Archiver(source, objects, tell)
        follower = threading.Thread(target=follow, name="archive", daemon=True)
        follower.start()
        threading.Thread(target=keep, name="archive-bases", daemon=True).start()
        try:
            started.wait(WAIT_S)
            yield
        finally:
            stopping.set()
            follower.join(WAIT_S)
            if not flushed.is_set():
                tell("stopped, and may lack the latest changes")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of `run`."""
    parser.add_argument("target", metavar="TARGET", help="s3://BUCKET/PREFIX or a directory")
    parser.add_argument(
        "--catalog",
        required=True,
        type=of_kind(ADDRESSES),
        metavar="ADDRESSES",
        help="comma-separated public addresses of the catalog replicas (required)",
    )
    parser.add_argument(
        "--token-file",
        required=True,
        metavar="FILE",
        help="file with the operator token (required)",
    )
    for name in ("retention_days", "base_interval_hours"):
        setting = SETTINGS[f"archive_{name}"]
        parser.add_argument(
            f"--{name.replace('_', '-')}",
            type=of_kind(setting.kind),
            default=setting.default,
            metavar="N",
            help=f"{setting.meaning} (default: %(default)s)",
        )


def run(given: argparse.Namespace, say: Say) -> int:
    """Archive until a stop signal. Raises LocalError."""
    try:
        token_to_send(given.token_file)
    except (OSError, UnicodeError) as error:
        raise LocalError(f"cannot read --token-file {given.token_file}: {error}") from None
    source = CatalogLeader(lambda: given.catalog, lambda: token_to_send(given.token_file))
    retention = Retention(given.retention_days, given.base_interval_hours)
    with (
        contextlib.suppress(KeyboardInterrupt),
        stop_signals_interrupt(),
        archiving(source, given.target, retention, lambda line: say(f"Archive: {line}")),
    ):
        while True:
            time.sleep(PERIOD_S)
    return 0


if __name__ == "__main__":
    add_arguments(_parser := argparse.ArgumentParser(prog="archiver"))
    try:
        run(_parser.parse_args(), lambda line: print(line, file=sys.stderr, flush=True))
    except LocalError as _error:
        sys.exit(str(_error))
