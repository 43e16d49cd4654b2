"""Serves ledger rows to archivers, collects their reports, and measures the archive's lag.

The lag is measured by the leader instead of an archiver, so that the metric keeps growing while
every archiver is dead.
"""

from typing import Final

from msgspec.structs import replace

from emporium.core.contracts.messages.archive import ReadRows, RowPage, StoreInfo, level_of_archiver
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import HeldReply, ReadState, Steps, not_leader, unread
from emporium.core.replication.effects import READY, LevelRequest, Request
from emporium.roles.catalog.replica.sales_stop import proofs_of
from emporium.roles.catalog.state_machine import CatalogState

PAGE_ROWS: Final = 2_048
PAGE_CHARACTERS: Final = 256 * 1024
SILENT_MS: Final = 5_000  # a longer time without a successful report is shown as a problem
GONE_MS: Final = 30_000
"""How long an archiver's report is valid. This is long because an archiver may have to wait for a
request to time out before it can report again."""
MAX_ARCHIVERS: Final = 16
_ARCHIVER: Final = "archiver"  # their name among the processes that block an upgrade


def page_of(
    state: CatalogState, query: ReadRows, group: str, now: int, store: StoreInfo
) -> RowPage:
    """Build the page of ledger rows that an archiver has requested. `now` is the log time, which is
    cluster time without the shift of clock resets."""
    now += state.clock_shift
    ledger, within = state.ledger, state.sells_within_stock
    initial = ledger.visible(0)
    last_initial, first_own = ledger.sale(initial), ledger.sale(initial + 1)
    return RowPage(
        group,
        now,
        ledger.length,
        ledger.chain_at(query.after),
        state.rows.after(query.after, query.last, PAGE_ROWS, PAGE_CHARACTERS),
        inherited=initial if last_initial and last_initial.stamp else 0,
        began=min(first_own.stamp, now) if first_own and first_own.stamp else now,
        store=replace(store, level=state.level, base=ledger.base, sells_within_stock=within),
        clock_shift=state.clock_shift,
        reset_row=ledger.shifts.last_row,
    )


class ArchiveFeed:
    """Serves archivers at one catalog replica, and tracks their progress. Nothing here is
    replicated."""

    def __init__(self, state: CatalogState, store: StoreInfo) -> None:
        self._state, self._store = state, store
        self._leader: Context | None = None  # None unless this replica leads
        self._archived = 0  # the number of archived rows; 0 if unknown
        self._succeeded_at = 0.0
        self._reports: dict[str, tuple[ReadRows, float]] = {}  # by archiver, oldest first
        # The log times at which the leadership began and the archive was last verified.
        self._began = self._verified = 0
        self._failures = 0

    def tick(self, context: Context) -> None:
        """Reset the measurements when this replica becomes leader."""
        if not context.leading:
            self._leader = None
        elif self._leader is None:
            self._leader, self._succeeded_at, self._archived = context, context.now, 0
            self._reports, self._began, self._verified = {}, context.clock, 0

    def serve(self, context: Context, request: Request) -> Steps:
        """Serve `ReadRows`. The read is linearizable, so if the archive has a row that this ledger
        lacks, their histories have diverged."""
        query: ReadRows = request.payload
        if not context.leading:
            return not_leader(context)
        answer = yield ReadState(LINEARIZABLE)
        if answer.status != READY:
            return unread(context, answer)
        self.tick(context)
        if query.report or query.problem:
            self._record(query, context.now)
        page = page_of(self._state, query, context.group, context.clock, self._store)
        silent_ms = int(context.now - self._succeeded_at)
        proofs = proofs_of(context).known
        return HeldReply(replace(page, silent_ms=silent_ms, proofs=proofs), context.applied)

    def _record(self, report: ReadRows, now: float) -> None:
        # A failing archiver must not lower the number of archived rows, because another archiver
        # may have uploaded more.
        if report.problem and not report.uploading:
            self._archived = max(self._archived, report.after)
        else:
            self._archived, self._succeeded_at = report.after, now
        others = self._recent(now)
        previous, _ = others.pop(report.archiver, (ReadRows(), now))
        self._reports = dict([*others.items(), (report.archiver, (report, now))][-MAX_ARCHIVERS:])
        self._verified = max(self._verified, report.verified)
        self._failures += max(report.failures - max(report.counted, previous.failures), 0)

    def _recent(self, now: float) -> dict[str, tuple[ReadRows, float]]:
        return {
            name: (each, at) for name, (each, at) in self._reports.items() if now - at < GONE_MS
        }

    def with_archivers(self, context: Context, request: LevelRequest) -> LevelRequest:
        """Add the oldest archiver to the processes that must support a new feature level. If none
        reports, the level must wait too, because an old archiver may only be stalled."""
        self.tick(context)
        if supported := [level_of_archiver(each) for each in self._recent(context.now)]:
            oldest = {_ARCHIVER: min(supported)}
            return replace(request, supported=request.supported | oldest)
        return replace(request, absent=(_ARCHIVER,))

    def status(self) -> dict[str, object]:
        """The archive's metrics. The lag is the age of the oldest row that the archive lacks. While
        no archiver succeeds, it is at least the time since the last success.

        A follower reports only the failure counter. Prometheus detects an increase by comparing two
        samples, so the counter must already exist before the follower becomes leader and counts its
        first failure."""
        if (context := self._leader) is None:
            return {"archive_failures": self._failures}
        ledger, silent_ms = self._state.ledger, context.now - self._succeeded_at
        problems = {each.problem for each, _ in self._recent(context.now).values()}
        lag_ms, problem = 0.0, "; ".join(sorted(problems - {""}))
        if oldest := ledger.sale(self._archived + 1):
            age_ms = context.clock + ledger.shifts.at(oldest.number) - oldest.stamp
            lag_ms = age_ms if self._archived and oldest.stamp else silent_ms
        if silent_ms > SILENT_MS:
            lag_ms, problem = max(lag_ms, silent_ms), problem or "no archiver is reporting"
        elif not self._reports:
            problem = "no archiver has reported to this leader yet"
        # Show only verifications by the archivers that reported last. An archiver that has been
        # replaced may have verified another bucket or directory.
        verified = max((each.verified for each, _ in self._reports.values()), default=0)
        unverified_ms = context.clock - (self._verified or self._began)
        return {
            "archive_lag_seconds": round(max(lag_ms, 0) / 1000, 3),
            "archive_lag_rows": max(ledger.length - self._archived, 0),
            "archive_problem": problem,
            "archive_verified_at": verified + self._state.clock_shift if verified else None,
            "archive_unverified_seconds": max(unverified_ms, 0) // 1000,
            "archive_failing": bool(problem),
            "archive_failures": self._failures,
        }
