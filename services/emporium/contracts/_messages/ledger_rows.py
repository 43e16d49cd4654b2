"""Messages and commands that carry ledger rows as their stored text, from feature level 5 on.

A row's hash covers that text, so the receiver verifies and stores it without encoding anything.
Each text ends with the log index at which the sender applied the row. The hash does not cover that
index.
"""

from __future__ import annotations

from typing import ClassVar, Final

from emporium.contracts._messages.catalog_requests import StockTaken
from emporium.replication.wire import Int64, Record

ROWS_LEVEL: Final = 5


class LedgerRows(Record, frozen=True):
    """Like LedgerPart, with the rows as text."""

    after: Int64
    rows: tuple[str, ...]
    length: Int64
    stamp: Int64


class RowTaken(StockTaken, frozen=True):
    """A StockTaken response that includes the row's text."""

    row: str


class RecordRows(Record, frozen=True):
    """Like RecordSales, with the rows as text."""

    min_level: ClassVar[int] = ROWS_LEVEL
    rows: tuple[str, ...]
