"""Extracts ledger rows, decoded and as text, from messages and commands of any feature level."""

from emporium.core.contracts.messages.catalog_requests import (
    LedgerPart,
    LedgerRecord,
    Sale,
    StockTaken,
)
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.ledger_rows import LedgerRows, RecordRows, RowTaken
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ledger.sales import decode_row, decode_rows, row_of
from emporium.core.replication.feature_levels import levels

ReceivedRow = tuple[LedgerRecord, str]
"""A decoded row and its text, whose hash has not been verified yet."""


def rows_in(
    message: LedgerRows | RecordRows | LedgerPart | RecordSales | StockTaken,
) -> list[ReceivedRow]:
    """Return the ledger rows in a message, each decoded and as text. Raises Unsupported.

    Below feature level 5, a message has the decoded records without their text. The layouts of
    those records never change, so encoding them restores the stored text."""
    if isinstance(message, (LedgerRows, RecordRows)):
        return list(zip(decode_rows(message.rows), message.rows, strict=True))
    if isinstance(message, RowTaken):
        return [(decode_row(message.row), message.row)]
    records = (message.sale,) if isinstance(message, StockTaken) else message.sales
    return [(record, row_of(0, record)) for record in records]


def required_level(record: LedgerRecord) -> int:
    """The lowest feature level at which a group may store the record."""
    return levels.BASE if isinstance(record, Sale) else max(EVENTS_LEVEL, record.change.min_level)
