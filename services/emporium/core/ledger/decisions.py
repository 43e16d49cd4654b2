"""Converts the catalog's results for a batch of writes to the response that frontends get."""

from collections.abc import Iterable
from typing import Any

from emporium.core.contracts.messages.batches import Decided
from emporium.core.contracts.messages.catalog_requests import StockTaken, TakeConflict, TakeRefused
from emporium.core.contracts.messages.order_requests import OrderRecorded, PurchaseConflict
from emporium.core.contracts.messages.shop_requests import OrderResult
from emporium.core.contracts.rules.plain_purchases import relayed
from emporium.core.ledger.records import sale_of


def decided_of(results: Iterable[Any]) -> Decided:
    """The response for these results of `apply`. Only a bare `StockTaken` is a new sale."""
    outcomes, newest = [], (0, "")
    for result in results:
        outcome = result
        if isinstance(result, StockTaken):
            outcome = OrderRecorded(sale_of(result.sale), type(result) is not StockTaken)
            newest = max(newest, (result.sale.number, result.sale.chain))
        elif isinstance(result, OrderResult):
            newest = max(newest, (result.sequence, result.chain))
        elif isinstance(result, TakeRefused):
            outcome = relayed(result)
        elif isinstance(result, TakeConflict):
            outcome = PurchaseConflict()
        outcomes.append(outcome)
    return Decided(tuple(outcomes), *newest)
