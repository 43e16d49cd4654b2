"""A buyer's purchases. Their cart is a hold in the store, with one payment page at Stripe.

Each request starts from the buyer's orders, so it continues wherever an earlier request stopped.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from time import time

from stripe.checkout import Session

from emporium import Line, Order, Refused

from billing import closes_at, find_session, hold_key, is_checkout, read_session, session_of
from common import HOLD_SECONDS, decided, key_for, store, timestamp
from purchases import Purchase, abandon, purchase_of, quantities, reread, settle

CHANGE_SECONDS = 600  # each change starts a new hold, so changes must end
MAX_CHECKOUTS = 20  # so must renewals while Stripe keeps failing


def label(order: Order) -> str:
    """Names an order outside the store. A restored store can reuse its number."""
    return f"{order.number} {order.committed_at}"


def _settled(purchase: Purchase, session: Session | None, *, is_new: bool, audit: bool) -> Purchase:
    """Settle a purchase with its session. The watcher cannot close a page that does not exist yet,
    so the order of a new page is read again: it may have ended while Stripe was creating it."""
    purchase = replace(purchase, session=session)
    return settle(reread(purchase) if is_new else purchase, audit=audit, strict=False)


class Cart:
    """A buyer's purchases, and the unpaid hold among them.

    `session_ids` remembers each checkout's session by its `label`, or "" if nothing can be paid.
    It only saves requests: a checkout that it lacks is looked up at Stripe.
    """

    def __init__(
        self, customer: str, orders: list[Order], session_ids: dict[str, str] | None = None
    ) -> None:
        self.customer, self.session_ids = customer, session_ids or {}
        self._load(orders)

    def _load(self, orders: list[Order]) -> None:
        own, purchases = {each.number: each for each in orders}, []
        for order in orders:
            if not any(order in each.chain for each in purchases):
                purchases.append(purchase_of(order, read=lambda n: own.get(n) or store.order(n)))
        self._adopt(purchases)

    def _adopt(self, purchases: list[Purchase]) -> None:
        self.purchases = purchases
        self.orders = list({x.number: x for each in purchases for x in each.own}.values())
        self.version = key_for(f"orders {sorted((x.number, x.state) for x in self.orders)}")
        # Orders by staff have no payment page.
        held = [each for each in purchases if each.state == "held" and each.has_checkout]
        self.current = held[0] if held else None
        self.hold = self.current and self.current.order
        self.checkouts = list(filter(is_checkout, self.current.own)) if held else []
        self.quantities = dict(quantities(self.hold)) if held else {}
        self.prices = {line.item: line.price for line in self.hold.lines} if held else {}
        others = [each for each in purchases if each is not self.current]
        active = [each.order for each in others if each.state in {"held", "confirmed"}]
        self.tickets = sum(map(quantities, active), Counter())
        self.is_settled = not any(x.is_pending and x.state != "confirmed" for x in others)

    def settle(self, *, audit: bool = False, paying: bool = False) -> None:
        """Ask Stripe about each payment, and settle it. Only `audit` asks about an order that is
        confirmed and unchanged. Only `paying` creates the hold's page, since nginx paces that."""
        queued = {each.number for each in self.checkouts if not paying}
        for index, purchase in enumerate(self.purchases):
            checkout, known = purchase.checkout, self.session_ids.get(label(purchase.checkout))
            is_plain = purchase.state == "confirmed" and purchase.order.number == checkout.number
            is_queued = known is None and checkout.number in queued
            if known == "" or not is_checkout(checkout) or is_queued or (is_plain and not audit):
                continue
            session = read_session(known) if known else find_session(checkout)
            self._update(index, _settled(purchase, session, is_new=not known, audit=audit))

    def _update(self, index: int, purchase: Purchase) -> None:
        self.session_ids[label(purchase.checkout)] = purchase.session.id if purchase.session else ""
        self._adopt([*self.purchases[:index], purchase, *self.purchases[index + 1 :]])

    def has_page(self) -> bool:
        """Whether the buyer has been to the hold's payment page, and may be paying there."""
        return bool(self.session_ids.get(label(self.current.checkout)))

    def can_change(self) -> bool:
        """Whether the buyer may choose other quantities."""
        return not self.hold or time() < timestamp(self.checkouts[0].committed_at) + CHANGE_SECONDS

    def deadline(self) -> int:
        """When the hold or its payment page expires."""
        return min(closes_at(self.current.checkout), timestamp(self.hold.expires_at))

    def key(self, attempt: int | str) -> str:
        """The next order's key. Concurrent clicks and tabs share it, so only one of them orders."""
        return hold_key(f"{self.customer}.{len(self.orders)}.{attempt}")

    def place(self, lines: Iterable[Line], attempt: int | str) -> Order | Refused:
        """Hold these tickets instead of the current hold, or change nothing."""
        old, key = self.hold, self.key(attempt)
        names = {"replaces": old.number, "replaces_request_id": old.request_id} if old else {}
        outcome = decided(store.place_order(lines, self.customer, HOLD_SECONDS, key, **names))
        if old:
            self._load(store.orders(customer=self.customer))
        elif isinstance(outcome, Order):
            self._adopt([*self.purchases, purchase_of(outcome)])
        return outcome

    def renew(self) -> None:
        """Hold the same seats for another period and with a new payment page, if allowed."""
        if len(self.checkouts) < MAX_CHECKOUTS:
            self.place(self.hold.lines, "renewal")

    def open_page(self) -> None:
        """Give a settled cart's hold a session, or release the hold. The first session is missing
        if staff have changed the hold, Stripe has saved an error, or a wait has been too long."""
        if self.hold and not self.current.session:
            self.renew()
        if self.hold and not self.current.session:
            session = session_of(self.current.checkout, strict=True)
            purchase = _settled(self.current, session, is_new=True, audit=False)
            index = self.purchases.index(self.current)
            self._update(index, purchase if purchase.session else abandon(purchase))

    def release(self) -> None:
        """Close the payment page and release the hold, unless a payment has come first."""
        self.settle(paying=True)
        if self.hold:
            self._update(self.purchases.index(self.current), abandon(self.current))
