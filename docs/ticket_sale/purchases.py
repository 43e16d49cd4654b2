"""What is true for a buyer: their tickets, their money, and what has changed.

`purchase_of` derives it from a chain of orders and its payment. The pages, the webhook and the
staff's commands all act on that result. `settle` does whatever the result still lacks, so it can
run at any time, repeatedly and concurrently.
"""

import logging
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from stripe import Refund, StripeError
from stripe.checkout import Session

from emporium import Line, Order, Refused, StoreError

import billing
from common import CURRENCY, decided, key_for, money, store, store_id, timestamp

type Read = Callable[[int], Order | None]


def quantities(order: Order) -> Counter[str]:
    """An order's units by item."""
    return Counter({line.item: line.quantity for line in order.lines})


@dataclass(frozen=True)
class Purchase:
    """A checkout, and what became of its tickets and its payment."""

    checkout: Order  # the order for which the payment page was made
    chain: list[Order]  # that order, its predecessors and its replacements, oldest first
    session: Session | None  # None if nothing can be paid, or if Stripe was not asked
    refunds: Sequence[Refund]

    @property
    def order(self) -> Order:
        """The order that the payment is for now. After a transfer, the buyer must not see it."""
        return self.chain[-1]

    @property
    def own(self) -> list[Order]:
        """The buyer's part of the chain."""
        return [each for each in self.chain if each.customer == self.checkout.customer]

    @property
    def state(self) -> str:
        """The order's state for its buyer, which can also be `transferred` or `refunded`."""
        if self.order.customer != self.checkout.customer:
            return "transferred"
        is_over = self.order.state in {"cancelled", "expired"}
        return "refunded" if is_over and self.paid and not self.kept else self.order.state

    @property
    def tickets(self) -> Counter[str]:
        """The buyer's issued tickets."""
        return quantities(self.order) if self.state == "confirmed" else Counter()

    @property
    def changes(self) -> dict[str, int]:
        """The units that staff have added to the order, or removed if the number is negative."""
        net = Counter[str]()
        for old, new in pairwise(self.own):
            if not billing.is_checkout(new):
                net.update(quantities(new))
                net.subtract(quantities(old))
        return {item: units for item, units in net.items() if units}

    @property
    def has_checkout(self) -> bool:
        """Whether the buyer's page made the order. Otherwise someone else may have paid for it."""
        return billing.is_checkout(self.checkout)

    @property
    def is_payable(self) -> bool:
        """Whether the buyer still has the tickets that the payment page charges for. The JSON
        checkout cannot show a new page, so it keeps its page, and the excess is refunded."""
        is_same = {*self.order.lines} == {*self.checkout.lines}
        is_active = self.state in {"held", "confirmed"}
        return is_active and (is_same or not self.has_checkout)

    @property
    def is_pending(self) -> bool:
        """Whether money may still arrive, from an open page or a bank debit."""
        return bool(self.session) and not self.paid

    @property
    def paid(self) -> int:
        """The amount that has arrived. A bank debit completes its session days before that."""
        is_paid = self.session and self.session.payment_status == "paid"
        return self.session.amount_total if is_paid else 0

    @property
    def refunded(self) -> int:
        """The amount that has been paid back."""
        return billing.refunded(self.refunds)

    @property
    def kept(self) -> int:
        """The amount that the shop has."""
        return self.paid - self.refunded

    @property
    def worth(self) -> int:
        """The price of the issued tickets, whoever holds them."""
        return self.order.total if self.order.state == "confirmed" else 0

    @property
    def owed(self) -> int:
        """The amount that the shop has yet to pay back."""
        return max(self.kept - self.worth, 0)

    @property
    def difference(self) -> str:
        """Describes how the payment differs from the tickets, or is empty."""
        if self.kept and self.session.currency != CURRENCY:
            return f"paid in {self.session.currency} instead of {CURRENCY}"
        if not self.paid or self.kept == self.worth:
            return ""
        failed = sum(each.amount for each in self.refunds) - self.refunded
        cause = f"; refunds of {money(failed)} have not succeeded" if failed else ""
        owned = f"order {self.order.number} has tickets for {money(self.worth)}"
        return f"{money(self.kept)} remains paid, but {owned}{cause}"


def purchase_of(
    checkout: Order,
    session: Session | None = None,
    refunds: Sequence[Refund] = (),
    read: Read = store.order,
) -> Purchase:
    """Derive a checkout's purchase. Replacements inherit its payment, except that a further
    checkout, such as a changed cart, needs its own."""
    chain = [checkout]
    while chain[0].replaces:
        chain.insert(0, read(chain[0].replaces))
    while chain[-1].replaced_by and not billing.is_checkout(later := read(chain[-1].replaced_by)):
        chain.append(later)
    return Purchase(checkout, chain, session, refunds)


def reread(purchase: Purchase) -> Purchase:
    """The purchase after a write to the store, which may have lost against another write."""
    return purchase_of(store.order(purchase.checkout.number), purchase.session, purchase.refunds)


def paid_by(session: Session, read: Read = store.order) -> Purchase | None:
    """The purchase of a ticket shop's session, or None if this store lacks its order."""
    order = read(int(session.metadata["emporium_order"]))
    is_found = order and billing.is_for(session, order)
    return purchase_of(order, session, read=read) if is_found else None


def with_sessions(orders: Iterable[Order], **filters: object) -> Iterator[Purchase]:
    """The purchases in these orders' chains whose sessions match Stripe's filters."""
    chains = {str(each.number): each for order in orders for each in purchase_of(order).chain}
    if not chains:
        return
    since = min(map(billing.closes_at, chains.values())) - billing.MAX_PAY_SECONDS
    for session in billing.sessions(created={"gte": since}, **filters):
        if session.metadata["emporium_order"] in chains and (purchase := paid_by(session)):
            yield purchase


def is_ours(session: Session) -> bool:
    """Whether the session belongs to this store, even if a restore has lost its order."""
    if "emporium_order" not in (session.metadata or {}):
        return False
    if "emporium_store" in session.metadata:
        is_named = session.metadata["emporium_store"] == store_id()
    else:
        is_named = store_id() and session.expires_at - billing.PAY_SECONDS >= timestamp(store_id())
    return bool(is_named or paid_by(session))


def settle_session(session: Session, *, audit: bool = True, strict: bool = True) -> Purchase | None:
    """Settle one of our sessions. None means that its order is lost, and that no money is kept."""
    if purchase := paid_by(session):
        return settle(purchase, audit=audit, strict=strict)
    is_paid = session.payment_status == "paid"
    if is_paid and billing.refunded(billing.refunds_of(session)) < session.amount_total:
        raise StoreError(f"no order matches {session.id}; check KEY_SECRET and recent restores")
    return None


def settle(purchase: Purchase, *, audit: bool = True, strict: bool = True) -> Purchase:
    """Close a page whose tickets are gone, release a hold whose payment has failed, issue paid
    tickets, and refund the rest. Without `audit`, tickets that match their payment cost no request
    to Stripe, so the result lacks any refunds from its Dashboard. Without `strict`, a refund that
    Stripe keeps rejecting stays `owed` and raises nothing, so that a page can show it."""
    if purchase.session and not purchase.is_payable:
        purchase = replace(purchase, session=billing.close(purchase.session))
    if purchase.session and billing.has_failed(purchase.session):
        purchase = replace(purchase, session=None)
        return release(purchase) if purchase.is_payable else purchase
    if not purchase.paid:
        return purchase
    purchase = confirm(purchase)  # first, because the hold could expire while Stripe is unavailable
    if not audit and not purchase.difference:
        return purchase
    purchase = replace(purchase, refunds=billing.refunds_of(purchase.session))
    attempted, order = sum(each.amount for each in purchase.refunds), purchase.order
    # The store forgets rejections, so without this check a refunded payment could get seats later.
    if attempted < purchase.paid and order.state == "expired" and not order.replaced_by:
        exchange(order, order.lines)
        purchase = confirm(reread(purchase))
    if not purchase.owed or attempted != purchase.refunded:
        return purchase
    try:
        billing.pay_back(purchase.session, purchase.owed, attempted)
    except StripeError as error:
        if strict or not billing.is_lasting(error):
            raise
        logging.getLogger(__name__).warning("%s: %s", purchase.session.id, error)
        return purchase
    return settle(reread(purchase), strict=strict)  # check the result, because a refund can fail


def abandon(purchase: Purchase) -> Purchase:
    """Close the payment page and release the hold, unless a payment has come first."""
    if purchase.session:
        purchase = settle(replace(purchase, session=billing.close(purchase.session)), audit=False)
    return purchase if purchase.session else release(purchase)


def release(purchase: Purchase) -> Purchase:
    """Cancel the order only if it is a hold."""
    if (order := purchase.order).state != "held":
        return purchase
    decided(store.cancel(order.number, order.request_id, if_state="held"))
    return reread(purchase)


def confirm(purchase: Purchase) -> Purchase:
    """Confirm the order only if it is a hold."""
    while (order := purchase.order).state == "held":
        outcome = store.confirm(order.number, order.request_id)
        if not isinstance(outcome, Refused) or outcome.reason != "order_state":
            return replace(purchase, chain=[*purchase.chain[:-1], outcome.unwrap()])
        purchase = reread(purchase)
    return purchase


def exchange(old: Order, lines: Iterable[Line]) -> None:
    """Replace an order with a confirmed order of these lines, or change nothing."""
    names = {"replaces": old.number, "replaces_request_id": old.request_id}
    decided(store.place_order(lines, request_id=key_for(f"after {old.request_id}"), **names))
