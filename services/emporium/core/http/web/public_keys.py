"""Decides whether the idempotency key of a plain purchase may be logged.

The request alone does not tell. If it reuses the key of a matching one-line cart, the store treats
it as a retry and returns that cart. A cart's key is secret, because it authorizes cancelling the
order. The decision is therefore based on the returned order.
"""

from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    PurchaseConflict,
    PurchaseRefused,
)
from emporium.core.contracts.messages.shop_requests import OrderResult, Rejection
from emporium.core.contracts.rules.plain_purchases import is_cart
from emporium.core.http.web import audit, logged_keys
from emporium.core.http.web.current import current_request
from emporium.core.http.web.limits import Limits


def note_outcome(limits: Limits, outcome: object) -> None:
    """Note a purchase's outcome for the audit log. If the outcome is an order other than a cart,
    also mark the request's idempotency key as public."""
    if not isinstance(outcome, (OrderRecorded, OrderResult)):
        rejected = isinstance(outcome, (PurchaseRefused, PurchaseConflict, Rejection))
        audit.note("rejected" if rejected else "unknown")
        return
    order = outcome.sale if isinstance(outcome, OrderRecorded) else outcome.order
    audit.note("unchanged" if outcome.repeated else "ok", order=order.number)
    if not is_cart(order):
        logged_keys.mark_public(current_request().environ, limits)
