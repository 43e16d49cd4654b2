"""Serves ledger rows to archivers, and measures how far the archive lags.

The leader measures the lag, so that it also grows while every archiver is dead.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from emporium.catalog.state_machine import CatalogState
from emporium.contracts._archive import ReadRows, RowPage, StoreInfo
from emporium.contracts.limits import LINEARIZABLE
from emporium.node.node import Context
from emporium.node.pending_requests import HeldReply, ReadState, Steps, not_leader, unread
from emporium.replication.effects import READY, Request

PAGE_ROWS: Final = 2_048
PAGE_CHARACTERS: Final = 256 * 1024
SILENT_MS: Final = 5_000


def page_of(
    state: CatalogState, query: ReadRows, group: str, now: int, store: StoreInfo
) -> RowPage:
    """The response to `query`."""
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
        began=first_own.stamp if first_own and first_own.stamp else now,
        store=replace(store, level=state.level, base=ledger.base, sells_within_stock=within),
    )


class ArchiveFeed:
    """The archive as one replica sees it. Nothing here is replicated."""

    def __init__(self, state: CatalogState, store: StoreInfo) -> None:
        self._state, self._store = state, store
        self._leader: Context | None = None  # while this replica leads
        self._archived = 0  # rows; 0: unknown
        self._succeeded_at = self._failed_at = 0.0
        self._problem = ""

    def tick(self, context: Context) -> None:
        """Start measuring with each leadership."""
        if not context.leading:
            self._leader = None
        elif self._leader is None:
            self._leader, self._succeeded_at, self._archived = context, context.now, 0

    def serve(self, context: Context, request: Request) -> Steps:
        """Answer `ReadRows`. The read is linearizable, so a row that the archive has and this
        ledger lacks proves another history."""
        query: ReadRows = request.payload
        if not context.leading:
            return not_leader(context)
        answer = yield ReadState(LINEARIZABLE)
        if answer.status != READY:
            return unread(context, answer)
        if query.problem:  # another archiver may be further
            self._problem, self._failed_at = query.problem, context.now
            self._archived = max(self._archived, query.after)
        elif query.report:
            self._archived, self._succeeded_at = query.after, context.now
        page = page_of(self._state, query, context.group, context.clock, self._store)
        return HeldReply(page, context.applied)

    def status(self) -> dict[str, object]:
        """At the leader, the age of the oldest row that the archive lacks. While no archiver
        succeeds, the lag is at least the time since one did."""
        if (context := self._leader) is None:
            return {}
        ledger, silent_ms = self._state.ledger, context.now - self._succeeded_at
        lag_ms, problem = 0.0, ""
        if oldest := ledger.sale(self._archived + 1):
            lag_ms = context.clock - oldest.stamp if self._archived and oldest.stamp else silent_ms
        if silent_ms > SILENT_MS:
            lag_ms = max(lag_ms, silent_ms)
            is_recent = context.now - self._failed_at < 6 * SILENT_MS  # an attempt may time out
            problem = (is_recent and self._problem) or "no archiver is reporting"
        return {
            "archive_lag_seconds": round(max(lag_ms, 0) / 1000, 3),
            "archive_lag_rows": max(ledger.length - self._archived, 0),
            "archive_problem": problem,
        }
