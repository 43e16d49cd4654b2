"""Copies the catalog's committed rows to an archive, and reports the archive's condition.

An archiver needs no queue: it finds the last archived row in the archive, and reads the later rows
from the store's ledger. It appends to a history only if the ledger contains that history's last
hash. Otherwise it starts a new *branch*, that is, another history of the same catalog group.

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
from emporium.admin.archive.choice import Survey
from emporium.admin.archive.gap import Gap, gap_in_history
from emporium.admin.archive.layout import VERSION, BadObject, Header, History, Origin, Report
from emporium.admin.archive.markers import End, find_end, follow_end, mark
from emporium.admin.archive.proofs import proofs_before
from emporium.admin.archive.source import (
    NoLeader,
    OtherHistory,
    Source,
    next_object,
    read_after,
)
from emporium.admin.archive.target_check import check_target
from emporium.admin.backup.object_store import Objects, StorageError
from emporium.core.contracts.messages.archive import (
    LATE_S,
    MAX_PROBLEM,
    ROLLED_BACK,
    ReadRows,
    RowPage,
    archiver_id,
)
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.missing_orders import PROCEDURE
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.ledger.sales import orders_in
from emporium.core.ops.terminal import plural
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.snapshots.proofs import RowProof
from emporium.local.errors import LocalError

IDLE_MARK_MS: Final = 10_000
"""How often a new marker confirms that the archive is up to date while nothing is sold."""
MAINTENANCE_S: Final = 300
_EVERY_ROW: Final = 2**53  # the highest row number that the leader accepts in a query
_UPLOAD, _BRANCHES, _CHECK, _TARGET, _WRITERS = _DUTIES = (
    "upload",
    "comparison with the store",
    "check, base backup or retention",
    "test of the target",
    "search for other stores",
)


class _LevelTooLow(LocalError):
    """The store's feature level is below `EVENTS_LEVEL`, so its ledger lacks the items."""


class Archiver:
    """Archives the store in `source`. `notify` is called with a message whenever the archive's
    condition changes. One thread may call `maintain` while another calls `sync`."""

    def __init__(
        self, source: Source, objects: Objects, retention: Retention, notify: Report
    ) -> None:
        self._source, self._objects, self._retention = source, objects, retention
        self._notify = notify
        self.history: History | None = None
        self.was_in_use = False  # whether this store has archived to the target before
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
        self._compared: History | None = None
        self._proofs: list[RowProof] = []  # proofs of committed rows that the store lacks
        self._gaps: dict[str, Gap | None] = {}  # by the hash of another history's last row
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
                    if self.history and self.history != self._compared:
                        self._compare_branches(self.history)
                    self._report()
                    copied()
        except Exception as error:  # noqa: BLE001 - it is reported, and archiving must go on
            self._searched, self._reads_ahead = 0, False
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
        last = _EVERY_ROW if self._reads_ahead else 0
        page = self._source(ReadRows(known.last if known else 0, last))
        if page.store.level < EVENTS_LEVEL:
            raise _LevelTooLow(
                f"it needs feature level {EVENTS_LEVEL}; run `emporium upgrade finalize`"
            )
        if self.history is None or not self.history.belongs_to(page.group):
            self.history = self._switch(page, 1)
        elif known and known.chain == page.previous and self._searched and _is_current(known, page):
            return True
        try:
            return self._append(self.history, page)
        except OtherHistory as error:
            self._notify(f"{error}; that history is left as it is")
            self.history = self._switch(page, self.history.branch + 1)
            self._proofs = proofs_before(self.history)
            self._send_proofs()  # before the new branch is written, which may be slow or fail
            return False

    def _switch(self, page: RowPage, branch: int) -> History:
        """Forget the last archived row, and return the catalog group's first existing branch from
        number `branch` on, or else a new branch. Numbers can be missing, because branches may have
        been moved."""
        own = [each for each in History.all(self._objects) if each.belongs_to(page.group)]
        numbers = (each.branch for each in own if each.branch >= branch and each.any_key())
        branch = min(numbers, default=branch)
        self._tip, self._unmarked, self._searched, self._gaps = None, None, 0, {}
        return History.of(self._objects, page.group, branch)

    def _append(self, history: History, page: RowPage) -> bool:
        # Check where the archive ends before every write. The write replaces the marker, after
        # which nothing would show that the archive had been lost.
        known = self._tip if 0 <= page.now - self._searched < 1000 * MAINTENANCE_S else None
        end = follow_end(history, known) if known else find_end(history)
        if end.tip is None and self.was_in_use:
            history.expect_mounted()
        if not self._is_tested:
            # Compare with the store before testing the target, so that a rollback is detected even
            # if the target rejects writes.
            if end.tip:
                read_after(self._source, history, end.tip.last, end.tip.chain)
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
        self._tip, self.was_in_use = header, True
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
        """Test the target, check whether other stores write to it, and verify the history with
        `Maintenance.run`. Yields regularly, so that the caller can pause or cancel the work.
        Failures are reported with the next `sync`."""
        history, tip = self.history, self._tip
        if not history or not tip or not self.is_uploading:
            return
        if self._maintenance is None or self._maintenance.history != history:
            self._maintenance = Maintenance(
                self._source, history, self._retention, self._notify, self._damaged
            )
        if self._problems[_TARGET]:
            with self._doing(_TARGET):
                history.expect_mounted()
                self._note(_TARGET, check_target(self._objects))
        self._compare_branches(history)
        with self._doing(_WRITERS):
            rivals = ", ".join(Survey(self._objects).rivals(history.name, tip.origin.time))
            problem = rivals and f"another store has written to its target (history {rivals})"
            advice = (
                "stop that store, and move its history elsewhere; if it has this store's later"
                f" orders instead, {PROCEDURE}"
            )
            self._note(_WRITERS, problem, advice)
        with self._doing(_CHECK):
            yield from self._maintenance.run(tip)
            self._note(_CHECK, "")
            self.checks += 1

    def _compare_branches(self, history: History) -> None:
        """Report a problem if the store lacks rows of another branch of its own group, or orders of
        an earlier store from which it should have been restored."""
        with self._doing(_BRANCHES):
            self._proofs = proofs_before(history)
            self._compared = history
            others = (each for each in History.all(self._objects) if each != history)
            lacking = {each: tip for each in others if (tip := self._lacking_tip(each, history))}
            gaps = {each.name: self._gap(each, tip) for each, tip in lacking.items()}
            names = ", ".join(
                f"{name} ({gap.extent})" if gap else name for name, gap in gaps.items()
            )
            items = [line for gap in gaps.values() if gap for line in gap.items]
            self._note(
                _BRANCHES,
                names and f"{ROLLED_BACK}, because it lacks changes of history {names}",
                "; ".join([*items, PROCEDURE]),
            )

    def _lacking_tip(self, other: History, own: History) -> Header | None:
        """The tip of `other` if the store should have that row, but lacks it."""
        tip = find_end(other).tip if other.belongs_to(own.name) else self._unrestored_tip(other)
        return None if tip is None or self._holds(tip.last, tip.chain) else tip

    def _holds(self, row: int, chain: str) -> bool:
        return self._source(ReadRows(row)).previous == chain

    def _gap(self, other: History, tip: Header) -> Gap | None:
        """What the store lacks of `other`; None if the objects with those rows are unreadable."""
        if tip.chain not in self._gaps:
            with contextlib.suppress(LocalError):
                self._gaps[tip.chain] = gap_in_history(other, tip, self._holds)
        return self._gaps.get(tip.chain)

    def _unrestored_tip(self, other: History) -> Header | None:
        """The tip of `other` if this store should have been restored from it; otherwise None.

        That is the case if `other` is an earlier history with orders, and this store started either
        empty or from the same restored rows as `other`. Two stores start from the same rows if a
        disk snapshot was taken between a restore and the first start.
        """
        if (own := self._tip) is None or (tip := find_end(other).tip) is None:
            return None
        is_repeated = own.origin.inherited in (0, tip.origin.inherited)
        return tip if is_repeated and tip.orders and tip.origin.time < own.origin.time else None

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
            return "was not written during this run, and lacks its changes"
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

    def _send_proofs(self) -> None:
        """Send the catalog the number and hash of archived rows that it has lost (`proofs`). Every
        report repeats them, because the catalog may not have kept them: its data may have been
        rolled back since."""
        for proof in self._proofs:
            self._source(ReadRows(proof=wire.encode(proof)))

    def _report(self) -> None:
        self._send_proofs()
        report = ReadRows(
            self._tip.last if self._tip else 0,
            report=True,
            problem=self.problem[:MAX_PROBLEM],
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
        problem = f"its {duty} has failed"
        if isinstance(error, _LevelTooLow):
            problem = str(error)
        elif isinstance(error, StorageError):
            problem = (
                f"{'its target is unavailable' if duty == _UPLOAD else problem} ({error.code})"
            )
        elif isinstance(error, BadObject):
            problem += " (an object that it wrote is unreadable)"
        self._note(duty, problem, f"will retry after: {error}")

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
