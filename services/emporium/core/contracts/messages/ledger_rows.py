"""Messages and commands that carry ledger rows as their stored text, from feature level 5 on.

A row's hash covers that text, so the receiver verifies and stores it without encoding anything.
Each text ends with the log index at which the sender applied the row. The hash does not cover that
index.
"""

from typing import ClassVar, Final

from emporium.core.contracts.messages.catalog_requests import StockTaken
from emporium.core.replication.wire import Int64, Record

ROWS_LEVEL: Final = 5


class LedgerRows(Record, frozen=True):
    """The ledger rows after number `after`, which the catalog streams to the order leader. `length`
    is the total number of rows that clients may already see, and `stamp` is the catalog's log time.
    LedgerPart is the same message with decoded rows."""

    after: Int64
    rows: tuple[str, ...]
    length: Int64
    stamp: Int64


class RowTaken(StockTaken, frozen=True):
    """The catalog's response to a successful plain purchase, with the text of its ledger row."""

    row: str


class RecordRows(Record, frozen=True):
    """The log command that appends catalog rows to the order group's ledger. RecordSales is the
    same command with decoded rows."""

    min_level: ClassVar[int] = ROWS_LEVEL
    rows: tuple[str, ...]
