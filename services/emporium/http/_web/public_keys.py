"""Decides whether the key of a plain purchase may be logged.

Only the outcome tells: the request may be the retry of a one-line cart, whose key is a credential.
"""

from __future__ import annotations

from emporium.contracts._messages.catalog_requests import Sale
from emporium.contracts._messages.order_requests import OrderRecorded, PurchaseRefused
from emporium.contracts._rules.plain_purchases import is_cart
from emporium.http._web import audit, logged_keys
from emporium.http._web.current import current_request
from emporium.http._web.limits import Limits


def note_outcome(limits: Limits, outcome: object, *, repeated: bool = False) -> None:
    """Audit the outcome, and mark the request's key as public if it is an order that shows it."""
    if isinstance(outcome, OrderRecorded):
        repeated, outcome = outcome.repeated, outcome.sale
    if not isinstance(outcome, Sale):
        audit.note("rejected" if isinstance(outcome, PurchaseRefused) else "unknown")
        return
    audit.note("unchanged" if repeated else "ok", order=outcome.number)
    if not is_cart(outcome):
        logged_keys.mark_public(current_request().environ, limits)
