"""Decides whether the idempotency key of a plain purchase may be logged.

The request alone does not tell. If it reuses the key of a matching one-line cart, the store treats
it as a retry and returns that cart. A cart's key is secret, because it authorizes cancelling the
order. The decision is therefore based on the returned order.
"""

from __future__ import annotations

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.order_requests import OrderRecorded, PurchaseRefused
from emporium.core.contracts.rules.plain_purchases import is_cart
from emporium.core.http.web import audit, logged_keys
from emporium.core.http.web.current import current_request
from emporium.core.http.web.limits import Limits


def note_outcome(limits: Limits, outcome: object, *, repeated: bool = False) -> None:
    """Note a purchase's outcome for the audit log. If the outcome is an order other than a cart,
    also mark the request's idempotency key as public."""
    if isinstance(outcome, OrderRecorded):
        repeated, outcome = outcome.repeated, outcome.sale
    if not isinstance(outcome, Sale):
        audit.note("rejected" if isinstance(outcome, PurchaseRefused) else "unknown")
        return
    audit.note("unchanged" if repeated else "ok", order=outcome.number)
    if not is_cart(outcome):
        logged_keys.mark_public(current_request().environ, limits)
