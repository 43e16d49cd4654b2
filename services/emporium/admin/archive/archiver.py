"""Copies the catalog's committed rows to an archive, and reports the archive's condition.

An archiver needs no queue: it finds the last archived row in the archive, and reads the later rows
from the store's ledger. It appends only to the history that its store has claimed (see `claimant`).

Every archive object begins with a header that describes its last row. The newest header of a
history is its *tip*. A *marker* is a small object that records the tip (see `markers`).
"""

import contextlib
import secrets
import time
from collections.abc import Callable, Iterator
from typing import Final

from msgspec.structs import replace

from emporium.admin.archive.bases import Maintenance, Retention
from emporium.admin.archive.claimant import Claimant, NotOwner
from emporium.admin.archive.layout import VERSION, BadObject, Header, History, Origin, Report
from emporium.admin.archive.markers import IDLE_MARK_MS, End, find_end, follow_end, mark
from emporium.admin.archive.ownership import EVERY_ROW
from emporium.admin.archive.source import (
    NoLeader,
    OtherHistory,
    Source,
    next_object,
    read_after,
)
from emporium.admin.archive.survey import NoArchiveError, expect_mounted
from emporium.admin.archive.target_check import check_target
from emporium.admin.backup.object_store import Objects, StorageError
from emporium.core.contracts.messages.archive import (
    LATE_S,
    ReadRows,
    RowPage,
    archiver_id,
)
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.ledger.sales import orders_in
from emporium.core.ops.terminal import plural
from emporium.core.replication.feature_levels import levels
from emporium.local.errors import LocalError

MAINTENANCE_S: Final = 300
_UPLOAD, _CHECK, _TARGET = _DUTIES = (
    "upload",
    "check, base backup or retention",
    "test of the target",
)


class _LevelTooLow(LocalError):
    """The store's feature level is below `EVENTS_LEVEL`, so its ledger lacks the items."""


class Archiver:
    """Archives the store in `source`. `notify` is called with a message whenever the archive's
    condition changes. One thread may call `maintain` while another calls `sync`."""

    def __init__(
        self,
        source: Source,
        objects: Objects,
        claimant: Claimant,
        retention: Retention,
        notify: Report,
    ) -> None:
        self._source, self._objects, self._retention = source, objects, retention
        self.claimant, self._notify = claimant, notify
        self.history: History | None = None
        self.checks = 0  # number of successful maintenance runs
        self.silent_ms = 0  # time since any archiver succeeded, as of the last report
        # The newest header that is known to be stored and to match the ledger.
        self._tip: Header | None = None
        # If the last append found that its object already existed, this is that object's header.
        self._unmarked: Header | None = None
        self._searched = 0  # when the history's end was last searched for
        # Whether each poll also fetches the new rows. That is wasteful while writes fail or another
        # archiver stores the rows.
        self._reads_ahead = False
        self._is_tested = False
        self._maintenance: Maintenance | None = None
        self._id, self._failures = archiver_id(secrets.token_hex(8), levels.NEWEST), 0
        self._problems = dict.fromkeys(_DUTIES, "")
        self._announced: History | None = None
        self._succeeded_at = time.monotonic()

    def sync(self, *, is_last: bool = False, copied: Callable[[], None] = lambda: None) -> bool:
        """Copy everything that is committed. After each archive object, report the progress to the
        catalog and call `copied`. `is_last` marks the final call before the archiver stops. Returns
        False after a failure."""
        if is_last:
            self._searched = 0
        try:
            done = False
            while not done:
                done = self.copy()
                if self._searched:  # a marker was written since the start or the last failure
                    self._note(_UPLOAD, "")
                    self._report()
                    copied()
        except Exception as error:  # noqa: BLE001 - it is reported, and archiving must go on
            self._searched, self._reads_ahead = 0, False
            if isinstance(error, NoLeader) and not is_last:
                # A restored store may start next, and should not have to watch the archive again.
                with contextlib.suppress(LocalError):
                    self.claimant.look()
            if not isinstance(error, NoLeader) or time.monotonic() - self._succeeded_at >= LATE_S:
                self._announced = None
                self._failed(_UPLOAD, error)
                if isinstance(error, NoLeader) and self.history is None:
                    # An archiver may start before its store, so do not count this as a failure.
                    self._failures -= 1
                with contextlib.suppress(Exception):
                    self._report()
            return False
        self._succeeded_at = time.monotonic()
        if self.history and self.history != self._announced:
            self._announced = self.history
            self._notify(f"up to date in {self._objects.url}, history {self.history.name}")
        return True

    def copy(self) -> bool:
        """Write at most one archive object. Returns whether the archive is now up to date. Raises
        LocalError."""
        known = self._tip
        last = EVERY_ROW if self._reads_ahead else 0
        page = self._source(ReadRows(known.last if known else 0, last))
        is_due = not 0 <= page.now - self._searched < 1000 * MAINTENANCE_S
        history = self.claimant.history(page, anew=is_due)
        if page.store.level < EVENTS_LEVEL:
            raise _LevelTooLow(
                f"it needs feature level {EVENTS_LEVEL}; run `emporium upgrade finalize`"
            )
        if history != self.history:
            self.history, self._tip, self._unmarked, self._searched = history, None, None, 0
        elif known and known.chain == page.previous and not is_due and _is_current(known, page):
            return True
        try:
            return self._append(history, page, None if is_due else self._tip)
        except OtherHistory:
            if self.claimant.history(self._source(ReadRows()), anew=True) == history:
                raise
            return False

    def _append(self, history: History, page: RowPage, known: Header | None) -> bool:
        # Check where the archive ends before every write. The write replaces the marker, after
        # which nothing would show that the archive had been lost.
        end = follow_end(history, known) if known else find_end(history)
        if known and end.tip is None:  # the claim may be gone too
            self._searched = 0
            return False
        if not self._is_tested:
            self._note(_TARGET, check_target(self._objects))
            self._is_tested = True
        header = tip = self._continuation(end, page)
        self._reads_ahead = tip == self._tip
        if tip.last < page.length:
            first_page = page if self._reads_ahead and page.rows else None
            header, rows = next_object(self._source, history, tip, page.length, first_page)
            header = _as_of(page, header, tip)
            if (stored := history.ledger.append(header, rows)) is not header:
                self._unmarked = stored
                return False
        else:
            # Read the store's description again. Since `page` was read, the feature level may have
            # risen, and another archiver may have stored rows of the new level.
            page = replace(page, store=read_after(self._source, history, tip.last, tip.chain).store)
            if not known or not _is_current(tip, page):
                header = _as_of(page, replace(tip, store=page.store), tip)
        if not known or end.doubt or end.markers != [history.marker_key(header)]:
            self._mark(history, header, end)
        self._tip = header
        self._searched = self._searched if known else page.now
        return header.last >= page.length

    def _continuation(self, end: End, page: RowPage) -> Header:
        """Return the header of the last archived row, after which the next object begins. For an
        empty history, build a header without rows."""
        tip, unmarked, self._unmarked = end.tip, self._unmarked, None
        if tip is None:
            origin = Origin(page.began, page.length, page.inherited, page.reset_row)
            # A later branch results from a rollback, not from a deliberate restore. It therefore
            # begins now, and its count of restored rows (`inherited`) is 0.
            if self.history and self.history.branch > 1:
                origin = Origin(page.now, page.length, reset_row=page.reset_row)
            tip = Header(VERSION, origin, page.store, page.store.base)
        elif end.doubt:  # rows may be lost, so the history is incomplete until it has caught up
            tip = replace(tip, origin=replace(tip.origin, rows=max(tip.origin.rows, page.length)))
        return (
            replace(unmarked, origin=tip.origin) if unmarked and unmarked.last > tip.last else tip
        )

    def _mark(self, history: History, header: Header, end: End) -> None:
        replaced = mark(history, header, end)
        if end.doubt and self._tip:
            self._failures += 1
            self._notify(f"{end.doubt}; it was written again")
        try:
            self._objects.delete(replaced)
        except StorageError:
            # The old markers could not be deleted, so run `check_target` again before the next
            # upload. Skip that if the target's problem is already reported, because repeated tests
            # would slow the uploads.
            if not self._problems[_TARGET]:
                self._is_tested = False
                raise

    def maintain(self) -> Iterator[None]:
        """Test the target, and verify the history with `Maintenance.run`. Yields regularly, so that
        the caller can pause or cancel the work. Failures are reported with the next `sync`."""
        history, tip = self.history, self._tip
        if not history or not tip or not self.is_uploading:
            return
        if self._maintenance is None or self._maintenance.history != history:
            self._maintenance = Maintenance(
                self._source, history, self._retention, self._notify, self._damaged
            )
        if self._problems[_TARGET]:
            with self._doing(_TARGET):
                expect_mounted(self._objects)
                self._note(_TARGET, check_target(self._objects))
        with self._doing(_CHECK):
            yield from self._maintenance.run(tip)
            self._note(_CHECK, "")
            self.checks += 1

    @property
    def is_uploading(self) -> bool:
        """Whether the first copy of the ledger is finished, and the last upload has succeeded."""
        tip = self._tip
        return tip is not None and not tip.is_partial and not self._problems[_UPLOAD]

    @property
    def problem(self) -> str:
        """All current problems, without details that must not be public."""
        return "; ".join(filter(None, self._problems.values()))

    @property
    def verified(self) -> int:
        """When the current history was last verified, or 0. The value is in log time: cluster time
        without the shifts of clock resets."""
        own = self._maintenance
        return own.verified if own and own.history == self.history else 0

    def shortfall(self) -> str:
        """Describe the ledger rows that the archive lacks, or its problem; empty if all is well."""
        if (tip := self._tip) is None:
            cause = self.problem and f": {self.problem}"
            return f"was not written during this run, and lacks its changes{cause}"
        since = f"complete only until {time_text(tip.complete_until)}"
        try:
            length = self._source(ReadRows()).length
            if length <= tip.last:
                return self.problem and f"has a problem: {self.problem}"
            orders = orders_in(self._source(ReadRows(length - 1, length)).rows[0], length)
        except LocalError:
            return f"is known to be {since}"
        rows = plural(length - tip.last, "ledger row")
        return f"lacks {rows} with {plural(orders - tip.orders, 'order')}, and is {since}"

    def _report(self) -> None:
        report = ReadRows(
            self._tip.last if self._tip else 0,
            report=True,
            problem=self.problem,
            archiver=self._id,
            uploading=not self._problems[_UPLOAD],
            verified=self.verified,
            failures=self._failures,
        )
        self.silent_ms = self._source(report).silent_ms

    @contextlib.contextmanager
    def _doing(self, duty: str) -> Iterator[None]:
        try:
            yield
        except NoLeader:
            pass  # `sync` reports a missing leader if the outage lasts longer than a failover
        except Exception as error:  # noqa: BLE001 - as in `sync`
            self._failed(duty, error)

    def _damaged(self, what: str) -> None:
        self._problems[_CHECK] = ""
        self._note(_CHECK, "a bad object is being repaired", what)

    def _failed(self, duty: str, error: Exception) -> None:
        problem, details = f"its {duty} has failed", f"will retry after: {error}"
        if isinstance(error, _LevelTooLow | NotOwner):
            problem, details = str(error), error.hint
        elif isinstance(error, StorageError):
            problem = (
                f"{'its target is unavailable' if duty == _UPLOAD else problem} ({error.code})"
            )
        elif isinstance(error, NoArchiveError):
            problem, details = "its directory has no archive", f"{error}; {error.hint}"
        elif isinstance(error, BadObject):
            problem += " (an object that it wrote is unreadable)"
        self._note(duty, problem, details)

    def _note(self, duty: str, problem: str, details: str = "") -> None:
        """Record or clear the problem of one of the tasks in `_DUTIES`, and log any change. The
        problem appears in public status pages, so only the log gets the details."""
        self._failures += bool(problem)
        if problem != self._problems[duty]:
            self._problems[duty] = problem
            if problem:
                self._notify("; ".join(filter(None, [problem, details])))
            elif duty != _UPLOAD:
                self._notify(f"the problem with its {duty} is resolved")


def _is_current(tip: Header, page: RowPage) -> bool:
    is_recent = abs(page.now - (tip.complete or 0)) < IDLE_MARK_MS
    return is_recent and tip.last >= page.length and tip.store == page.store


def _as_of(page: RowPage, header: Header, before: Header) -> Header:
    """Return `header` with the timestamps of `page`. Markers are sorted by `written`, so that field
    must increase even if the clock does not."""
    complete = page.now if header.last >= page.length else 0
    return replace(header, written=max(before.written + 1, page.log_time), complete=complete)
