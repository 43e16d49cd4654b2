"""The one response that does not account for the earlier attempts of its request.

Other writes have an idempotency key, so every attempt gets the same outcome. A confirmation or
cancellation has only the order's state (PROTOCOL 6.3).
"""

from __future__ import annotations

from emporium.contracts.events import CANCELLED, CONFIRMED
from emporium.contracts.shop_requests import OrderResult, SettleOrder


def may_hide_success(request: object, response: object) -> bool:
    """Whether `response` rejects a request of which an earlier attempt may have succeeded. That
    attempt may have confirmed a hold that has been cancelled since."""
    match request, response:
        case SettleOrder(state=wanted), OrderResult(order=order):
            return (wanted, order.state) == (CONFIRMED, CANCELLED) and order.expires_at > 0
    return False
