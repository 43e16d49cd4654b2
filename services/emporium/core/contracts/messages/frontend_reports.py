"""The messages that frontends exchange, so that all show the same sales and cluster history.

All times are milliseconds since 1970, by the clock of the frontend that has measured them.
"""

from emporium.core.replication.wire import Int64, Record


class SalesSecond(Record, frozen=True):
    """The purchases of one second at one frontend.

    `latencies` has (bucket, count) pairs; see `frontend.monitor.latencies`. `decided` is used to
    measure write downtime. Each of its pairs has two times: when a purchase got its outcome, and
    when the oldest purchase that was pending at that moment began to wait. Outcomes that closely
    follow another are omitted."""

    at: Int64
    purchases: Int64
    refused: Int64
    unknown: Int64
    reads: Int64
    latencies: tuple[tuple[Int64, Int64], ...]
    decided: tuple[tuple[Int64, Int64], ...]


class FrontendReport(Record, frozen=True):
    """A frontend's heartbeat to the other frontends.

    - The frontend with the earliest `started` maintains the cluster history.
    - `waiting_since` is 0 while no purchase waits, and `decided_at` is 0 before the first purchase.
    - `lost` counts the acknowledged purchases that were missing from the ledger at `checked_at`.
    - `seconds` repeats the last few seconds, so that a lost report loses no data."""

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
    """One change in the cluster history, numbered from 1. `replica` is -1 for a whole role."""

    number: Int64
    at: Int64
    what: str
    role: str
    replica: Int64
    epoch: Int64
    detail: str


class ShowHistory(Record, frozen=True):
    """Ask the frontend that maintains the cluster history for the changes after number `after`.
    Response: HistoryPart."""

    after: Int64


class HistoryPart(Record, frozen=True):
    """The requested `changes` of the history that started at `began`. If `after` was 0, `known` has
    the state before the first change, and `seconds` has the sales of all frontends so far."""

    began: Int64
    known: tuple[HistoryChange, ...]
    changes: tuple[HistoryChange, ...]
    seconds: tuple[SalesSecond, ...]
