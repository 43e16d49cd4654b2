"""Gives single rows to an order replica's sequencer."""

from emporium.core.contracts.messages.catalog_requests import LedgerRecord
from emporium.core.ledger.sales import row_of
from emporium.roles.order.sequencer import SaleSequencer


def offer(sequencer: SaleSequencer, row: LedgerRecord) -> bool:
    """Return False if the row is already known, belongs to another ledger, or does not fit."""
    is_new = row.number not in sequencer._buffer
    sequencer.extend([(row, row_of(0, row))])
    return is_new and row.number in sequencer._buffer
