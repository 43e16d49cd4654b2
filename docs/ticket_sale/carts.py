"""A buyer's cart is a hold in the store, with one payment page at Stripe.

Each request starts from the buyer's orders, so it continues wherever an earlier request stopped.
"""

import logging
from collections.abc import Iterable
from contextlib import suppress
from time import time

import stripe
from stripe.checkout import Session

from emporium import Line, Order, Refused

from billing import PAGE_PREFIX, create_session, hold_key, payments
from common import HOLD_SECONDS, PAY_SECONDS, decided, key_for, store, timestamp

CHANGE_SECONDS = 600  # each change starts a new hold, so changes must end


class Cart:
    """A buyer's orders, and the unpaid hold among them."""

    def __init__(self, customer: str, orders: list[Order]) -> None:
        self.customer = customer
        self._load(orders)

    def _load(self, orders: list[Order]) -> None:
        self.orders = orders
        self.version = key_for(f"orders {[(each.number, each.state) for each in orders]}")
        self.paid = str(sum(each.state == "confirmed" for each in orders))
        held = next((each for each in orders if each.state == "held"), None)
        # The hold and its predecessors, newest first. Orders by staff have no payment page.
        self.checkouts: list[Order] = []
        order, by_number = held, {each.number: each for each in orders}
        while order:
            if order.request_id.startswith(PAGE_PREFIX):
                self.checkouts.append(order)
            order = by_number.get(order.replaces)
        self.hold = held if self.checkouts else None
        self.quantities = {line.item: line.quantity for line in held.lines} if self.hold else {}
        self.prices = {line.item: line.price for line in held.lines} if self.hold else {}

    def can_change(self) -> bool:
        """Whether the buyer may choose other quantities."""
        return not self.hold or time() < timestamp(self.checkouts[-1].committed_at) + CHANGE_SECONDS

    def deadline(self) -> int:
        """When the hold or its payment page expires."""
        closes = timestamp(self.checkouts[0].committed_at) + PAY_SECONDS
        return min(closes, timestamp(self.hold.expires_at))

    def key(self, attempt: int | str) -> str:
        """The next order's key. Concurrent clicks and tabs share it, so only one of them orders."""
        return hold_key(f"{self.customer}.{len(self.orders)}.{attempt}")

    def place(self, lines: Iterable[Line], attempt: int | str) -> Order | Refused:
        """Hold these tickets instead of the current hold, or change nothing."""
        old, key = self.hold, self.key(attempt)
        names = {"replaces": old.number, "replaces_request_id": old.request_id} if old else {}
        outcome = store.place_order(lines, self.customer, HOLD_SECONDS, key, **names)
        return decided(outcome)

    def payment(self, *, may_renew: bool = True) -> Session | None:
        """Close the previous cart's payment page, and return the hold's open or completed session.
        A hold that can no longer be paid is released."""
        if len(self.checkouts) > 1:  # if that page stays open, its payment is refunded
            with suppress(stripe.InvalidRequestError, stripe.IdempotencyError):
                close(session_of(self.checkouts[1]))
        try:
            session = session_of(self.checkouts[0])
        except stripe.InvalidRequestError as error:  # unlike IdempotencyError: there is no session
            logging.getLogger(__name__).warning("order %d: %s", self.hold.number, error)
            if may_renew:  # after long throttling, the hold is too short for a session
                self.place(self.hold.lines, "renewal")
                self._load(store.orders(customer=self.customer))
                return self.payment(may_renew=False) if self.hold else None
        else:
            if session.last_response.headers.get("Idempotent-Replayed"):  # its status is stale
                session = payments.checkout.sessions.retrieve(session.id)
            if session.status != "expired":
                return session
        decided(store.cancel(self.hold.number, self.hold.request_id, if_state="held"))
        return None


def session_of(order: Order) -> Session:
    """Create an order's session, or find it again by its idempotency key."""
    return create_session(order, order.request_id.rpartition(".")[0])


def close(session: Session) -> None:
    """Close a payment page, unless it is already closed or paid."""
    with suppress(stripe.InvalidRequestError):
        payments.checkout.sessions.expire(session.id)
