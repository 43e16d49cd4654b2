"""Decides whether the key of a plain purchase may be logged.

Only the outcome tells: the request may be the retry of a one-line cart, whose key is a credential.
"""

from __future__ import annotations

from emporium.contracts._plain_purchases import is_cart
from emporium.contracts.catalog_requests import Sale
from emporium.contracts.order_requests import OrderRecorded
from emporium.http._web import logged_keys
from emporium.http._web.current import current_request
from emporium.http._web.limits import Limits


def note_outcome(limits: Limits, outcome: object) -> None:
    """Mark the current request's key as public if `outcome` is an order that shows it."""
    sale = outcome.sale if isinstance(outcome, OrderRecorded) else outcome
    if isinstance(sale, Sale) and not is_cart(sale):
        logged_keys.mark_public(current_request().environ, limits)
