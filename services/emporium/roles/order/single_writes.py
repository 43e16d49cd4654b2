"""Speaks to a catalog leader of 0.8.0 during a rolling upgrade. It takes one write per attempt."""

from msgspec.structs import replace

from emporium.core.contracts.messages.batches import Decided, SubmitBatch
from emporium.core.contracts.messages.catalog_requests import (
    LedgerRecord,
    RequestTake,
    StockTaken,
    TakeConflict,
    TakeDecided,
    TakenBefore,
    TakeRefused,
    TakeStock,
)
from emporium.core.contracts.messages.order_requests import OrderMissing, Purchase
from emporium.core.contracts.messages.shop_requests import OrderResult, Rejection, SubmitOrder
from emporium.core.ledger.decisions import decided_of
from emporium.core.ledger.records import caused_by
from emporium.core.ledger.sales import fingerprint


def attempt_of(batch: SubmitBatch) -> RequestTake | SubmitOrder:
    """The message for a batch of one write."""
    (write,), fence = batch.writes, (batch.order_group, batch.order_epoch, batch.deadline_stamp)
    if isinstance(write, Purchase):
        take = TakeStock(write.item, write.quantity, write.side, write.request_id, *fence)
        return RequestTake(batch.number, take)
    return SubmitOrder(batch.number, write, *fence)


def as_batch(response: TakeDecided) -> TakeDecided:
    """The response to a single write, as that to a batch. A sale in it is never new."""
    match response.outcome:
        case StockTaken(sale=row):
            return replace(response, outcome=decided_of([TakenBefore(row)]))
        case OrderResult() | Rejection() | OrderMissing() | TakeRefused() | TakeConflict():
            return replace(response, outcome=decided_of([response.outcome]))
    return response


def decided_by(purchase: Purchase, row: LedgerRecord) -> Decided:
    """The outcome of a purchase whose key has this ledger row."""
    is_same = caused_by(row, ("take", *fingerprint(purchase)))
    return decided_of([TakenBefore(row) if is_same else TakeConflict()])
