"""What frontends tell each other, so that every viewer sees the same store, whichever he asks.

All times are milliseconds since 1970, by the clock of the frontend that has measured them.
"""

from __future__ import annotations

from emporium.replication.wire import Int64, Record


class SalesSecond(Record, frozen=True):
    """The purchases of one second at one frontend. `latencies` has (bucket, count) pairs of
    `frontend.latencies`. `decided` has moments at which a purchase was decided, each with the start
    of the longest wait that it ended; those that follow closely are left out."""

    at: Int64
    purchases: Int64
    refused: Int64
    unknown: Int64
    reads: Int64
    latencies: tuple[tuple[Int64, Int64], ...]
    decided: tuple[tuple[Int64, Int64], ...]


class FrontendReport(Record, frozen=True):
    """A frontend's heartbeat to the others. `started` decides who keeps the history: the oldest.
    `waiting_since` is 0 while no purchase waits, `decided_at` 0 before the first purchase; `lost`
    counts the purchases that it has acknowledged and, at `checked_at`, hasn't found in the ledger;
    `seconds` are the last ones, so that a lost report loses none."""

    replica: Int64
    started: Int64
    viewers: Int64
    waiting_since: Int64
    decided_at: Int64
    last_change: Int64
    lost: Int64
    checked_at: Int64
    seconds: tuple[SalesSecond, ...]


class HistoryChange(Record, frozen=True):
    """One change in the history, numbered from 1. `replica` is -1 for a whole role."""

    number: Int64
    at: Int64
    what: str
    role: str
    replica: Int64
    epoch: Int64
    detail: str


class ShowHistory(Record, frozen=True):
    """Ask the frontend that keeps the history for the changes after a number. Answer:
    HistoryPart."""

    after: Int64


class HistoryPart(Record, frozen=True):
    """The changes after a number. An answer to `after` 0 also has `began` and `known`, what was so
    before the first change, and the seconds so far, of all frontends together."""

    began: Int64
    known: tuple[HistoryChange, ...]
    changes: tuple[HistoryChange, ...]
    seconds: tuple[SalesSecond, ...]
