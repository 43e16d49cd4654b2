"""Creates payment pages, and turns payments into tickets or refunds.

`settle` compares a payment with its order and does whatever is missing, so it can run at any time,
repeatedly and concurrently.
"""

import os
from collections.abc import Iterable

import click
import stripe
from stripe.checkout import Session

from emporium import Line, Order, Refused, StoreError

from common import CURRENCY, PAY_SECONDS, SHOP_URL, decided, key_for, money, store, timestamp

# The page's customers, references and keys start with this. The JSON checkout allows no colon.
PAGE_PREFIX = "web:"

stripe.enable_telemetry = False
payments = stripe.StripeClient(
    os.environ["STRIPE_KEY"], base_addresses={"api": os.environ["STRIPE_API"]}
).v1


def create_session(order: Order, reference: str) -> Session:
    """Create the payment page. Retries must send equal parameters, so none uses the clock."""
    line_items = [
        {
            "quantity": line.quantity,
            "price_data": {
                "currency": CURRENCY,
                "unit_amount": line.price,
                "product_data": {"name": line.item},
            },
        }
        for line in order.lines
    ]
    parameters = {
        "mode": "payment",
        "managed_payments": {"enabled": False},  # it requires tax codes, and adds tax to the price
        "line_items": line_items,
        "client_reference_id": reference,
        "metadata": {"emporium_order": str(order.number)},
        "expires_at": timestamp(order.committed_at) + PAY_SECONDS,
        "success_url": f"{SHOP_URL}/thanks",
    }
    if reference.startswith(PAGE_PREFIX):
        parameters |= {"success_url": f"{SHOP_URL}/paid", "cancel_url": f"{SHOP_URL}/"}
        parameters["allowed_payment_method_types"] = ["card"]  # a debit would outlast the hold
    options = {"idempotency_key": key_for(f"session {reference}")}
    return payments.checkout.sessions.create(parameters, options)


def is_ours(session: Session) -> bool:
    """Whether this backend created the session. The Stripe account may sell other things too."""
    return "emporium_order" in (session.metadata or {})


def hold_key(reference: str) -> str:
    """A checkout's key. The page's keys include the reference, to find an order's session."""
    key = key_for(f"hold {reference}")
    return f"{reference}.{key}" if reference.startswith(PAGE_PREFIX) else key


def hold_of(session: Session) -> tuple[int, str]:
    """The number and key of the order that a session was created for."""
    return int(session.metadata["emporium_order"]), hold_key(session.client_reference_id)


def settle(session: Session) -> tuple[Order | None, str]:
    """Issue a paid session's tickets and refund the rest. Returns the confirmed order, if any,
    and a description of any remaining difference between money and tickets."""
    payment = {"payment_intent": session.payment_intent}
    refunds = list(payments.refunds.list(payment).auto_paging_iter())
    refunded = sum(each.amount for each in refunds)
    failed = sum(each.amount for each in refunds if each.status not in {"succeeded", "pending"})
    # The store forgets rejections, so without this check a refunded payment could get seats later.
    find_order = issue_tickets if refunded < session.amount_total else existing_tickets
    order = find_order(*hold_of(session))
    paid, worth = session.amount_total - refunded + failed, order.total if order else 0
    if paid > worth and not failed:
        # Concurrent calls that saw the same refunds share this key, so only one takes effect.
        options = {"idempotency_key": f"refund {session.id} after {refunded}"}
        made = payments.refunds.create(payment | {"amount": paid - worth}, options)
        click.echo(f"{session.id}: refund {made.id} of {money(made.amount)}, {made.status}")
        return settle(session)  # check the result, because a refund can fail
    if paid and session.currency != CURRENCY:
        return order, f"paid in {session.currency} instead of {CURRENCY}"
    if paid == worth:
        return order, ""
    owned = f"order {order.number} is worth {money(worth)}" if order else "there are no tickets"
    cause = f"; refunds of {money(failed)} have not succeeded" if failed else ""
    return order, f"{money(paid)} remains paid, but {owned}{cause}"


def successor_of(order: Order) -> Order | None:
    """The replacement that inherits an order's payment. A changed cart needs its own payment."""
    successor = store.order(order.replaced_by) if order.replaced_by else None
    return None if successor and successor.request_id.startswith(PAGE_PREFIX) else successor


def existing_tickets(number: int, key: str) -> Order | None:
    """The latest order of a fully refunded payment, if it is still confirmed."""
    order = store.order(number, request_id=key)
    if order is None:
        click.echo(f"refunded order {number} not checked: lost in a restore, or wrong KEY_SECRET")
    while order and order.replaced_by:
        order = successor_of(order)
    return order if order and order.state == "confirmed" else None


def issue_tickets(number: int, key: str) -> Order | None:
    """Confirm a hold, or replace it if it has expired. Returns the latest order if confirmed."""
    decided(store.confirm(number, key))
    order = store.order(number)
    if order is None or order.request_id != key or order.state == "held":
        raise StoreError(f"cannot confirm order {number}; check KEY_SECRET and recent restores")
    if order.state == "expired" and not order.replaced_by:
        outcome = replace(order, order.lines, require_on_sale=True)
        if isinstance(outcome, Refused) and outcome.reason == "feature_not_enabled":
            raise StoreError(outcome.detail)  # an unfinished upgrade is no reason for a refund
        order = store.order(number)
    if successor := successor_of(order):  # a hold, if staff reduced the order before payment
        return issue_tickets(successor.number, successor.request_id)
    return order if order.state == "confirmed" else None


def replace(old: Order, lines: Iterable[Line], **conditions: bool) -> Order | Refused:
    """Exchange an order for a confirmed order with these lines, or change nothing."""
    names = {"replaces": old.number, "replaces_request_id": old.request_id}
    key = key_for(f"after {old.request_id}")
    return decided(store.place_order(lines, request_id=key, **names, **conditions))
