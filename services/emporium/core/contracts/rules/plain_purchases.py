"""Converts between plain purchases and their equivalent one-line orders.

The first releases had only `Purchase`, `TakeStock` and `Sale`. Those records remain the messages
and log commands of a plain purchase, so that old and new processes can run side by side.
"""

from msgspec.structs import astuple

from emporium.core.contracts.messages.catalog_requests import Order, Sale, TakeRefused, TakeStock
from emporium.core.contracts.messages.events import CONFIRMED, Line
from emporium.core.contracts.messages.order_requests import Purchase, PurchaseRefused
from emporium.core.contracts.messages.shop_requests import (
    CartLine,
    ExplainedPurchaseRefused,
    ExplainedRejection,
    ExplainedTakeRefused,
    PlaceOrder,
    Rejection,
)


def as_cart(purchase: Purchase | TakeStock) -> PlaceOrder:
    """Convert a plain purchase to a one-line cart. A cart has no `side` (buy or sell), so callers
    pass that separately."""
    return PlaceOrder(purchase.request_id, (CartLine(purchase.item, purchase.quantity),))


def as_refusal(rejection: Rejection | None) -> TakeRefused | None:
    """Convert a cart's rejection to the catalog's response to TakeStock. None stays None."""
    if isinstance(rejection, ExplainedRejection):
        return ExplainedTakeRefused(rejection.reason, rejection)
    return None if rejection is None else TakeRefused(rejection.reason)


def relayed(refusal: TakeRefused) -> PurchaseRefused:
    """Convert the catalog's rejection of TakeStock to the order role's response to Purchase."""
    if isinstance(refusal, ExplainedTakeRefused):
        return ExplainedPurchaseRefused(refusal.reason, refusal.rejection)
    return PurchaseRefused(refusal.reason)


def as_order(sale: Sale) -> Order:
    """Convert a `Sale` to a confirmed one-line `Order`. An `Order` is returned unchanged."""
    if isinstance(sale, Order):
        return sale
    lines = (Line(sale.item, sale.quantity, sale.price),)
    return Order(*astuple(sale), lines, "", CONFIRMED, 0, False)  # type: ignore[call-arg]  # noqa: FBT003


def is_cart(sale: Sale) -> bool:
    """Whether the order was placed as a cart. Its idempotency key is then a secret credential."""
    return isinstance(sale, Order) and sale.cart
