"""Detects a rejected confirmation or cancellation whose earlier attempt may have succeeded.

Other writes have an idempotency key, so every attempt gets the same outcome. A confirmation or
cancellation has no stored outcome. Each attempt is decided by the order's current state, which can
change between attempts (PROTOCOL 6.3).
"""

from emporium.core.contracts.messages.batches import Outcome, Undecided, Write
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, HELD
from emporium.core.contracts.messages.failures import OutcomeUnknown
from emporium.core.contracts.messages.shop_requests import (
    ConditionalSettle,
    OrderResult,
    SettleOrder,
)


def after_retry(write: Write, outcome: Outcome) -> Outcome:
    """The outcome to report if an earlier attempt of the write may have had an effect."""
    if isinstance(outcome, Undecided) or may_hide_success(write, outcome):
        return OutcomeUnknown(write.request_id)
    return outcome


def may_hide_success(request: object, response: object) -> bool:
    """Whether `response` rejects a request of which an earlier attempt may have succeeded.

    There are two cases. If a confirmation finds its hold cancelled, an earlier attempt may have
    confirmed the hold before the cancellation. If a cancellation with `if_state="confirmed"` finds
    the order still held, a delayed earlier attempt may yet cancel it after it is confirmed."""
    match request, response:
        case ConditionalSettle(if_state=required), OrderResult(order=order):
            return (required, order.state) == (CONFIRMED, HELD)
        case SettleOrder(state=wanted), OrderResult(order=order):
            return (wanted, order.state) == (CONFIRMED, CANCELLED) and order.expires_at > 0
    return False
