"""Creates payment pages, and turns payments into tickets or refunds.

`settle` compares a payment with its order and does whatever is missing, so it can run at any time,
repeatedly and concurrently.
"""

import logging
import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from urllib.parse import urlencode

import click
import stripe
from stripe.checkout import Session

from emporium import Line, Order, Refused, StoreError

from common import CURRENCY, SHOP_URL, decided, key_for, money, store, store_id, timestamp
from offers import Offers

# The page's customers, references and keys start with this. The JSON checkout allows no colon.
PAGE_PREFIX = "web:"
PAY_SECONDS = 2100  # Stripe's minimum of 30 minutes, and 5 for the queue and for retries
REPLAYED = "Idempotent-Replayed"  # Stripe saves a key's first response, even an error

stripe.enable_telemetry = False
payments = stripe.StripeClient(
    os.environ["STRIPE_KEY"],
    base_addresses={"api": os.environ["STRIPE_API"]},
    max_network_retries=2,
    http_client=stripe.RequestsClient(timeout=8),
).v1


def closes_at(order: Order) -> int:
    """When an order's payment page expires."""
    return timestamp(order.committed_at) + PAY_SECONDS


def session_parameters(order: Order, reference: str) -> dict:
    """Describe the payment page. Stripe compares a retry's parameters, so none uses the clock."""
    line_items = [
        {
            "quantity": line.quantity,
            "price_data": {
                "currency": CURRENCY,
                "unit_amount": line.price,
                "product_data": {"name": Offers.recent().title(line.item)},
            },
        }
        for line in order.lines
    ]
    parameters = {
        "mode": "payment",
        "managed_payments": {"enabled": False},  # it requires tax codes, and adds tax to the price
        "line_items": line_items,
        "client_reference_id": reference,
        "metadata": {
            "emporium_store": store_id(),
            "emporium_order": str(order.number),
            "emporium_placed": order.committed_at,
        },
        "expires_at": closes_at(order),
        "success_url": f"{SHOP_URL}/thanks",
    }
    if reference.startswith(PAGE_PREFIX):
        parameters["success_url"] = SHOP_URL + "/paid?session={CHECKOUT_SESSION_ID}"
        parameters["cancel_url"] = SHOP_URL + "/orders"
        parameters["allowed_payment_method_types"] = ["card"]  # a debit would outlast the hold
    return parameters


def session_of(
    order: Order, reference: str = "", suffix: str = "", *, strict: bool = False
) -> Session | None:
    """Create an order's only session, or find it again. None means that Stripe will never show it.
    A session may exist behind a saved 500, but no buyer has its URL. `strict` raises that 500."""
    reference = reference or order.request_id.rpartition(".")[0]
    if order.request_id != hold_key(reference):
        raise StoreError(f"order {order.number} was placed with another KEY_SECRET")
    if not order.total:  # its tickets have just become free, so no payment would confirm it
        return None
    options = {"idempotency_key": key_for(f"session {reference}{suffix}")}
    try:
        session = payments.checkout.sessions.create(session_parameters(order, reference), options)
    except stripe.IdempotencyError:
        # A title or a deployment has changed the parameters, or another store has used the key.
        # Stripe creates a session only between 24 hours and about 30 minutes before its end.
        created = {"gte": closes_at(order) - 24 * 3600, "lte": closes_at(order) - 25 * 60}
        found = next((each for each in sessions(created=created) if is_for(each, order)), None)
        return found if found or suffix else session_of(order, reference, f" {order.committed_at}")
    except stripe.StripeError as error:
        may_pass = strict or REPLAYED not in error.headers
        if may_pass and not isinstance(error, stripe.InvalidRequestError):
            raise
        logging.getLogger(__name__).warning("order %d: %s", order.number, error)
        return None
    is_stale = REPLAYED in session.last_response.headers
    return payments.checkout.sessions.retrieve(session.id) if is_stale else session


def sessions(**filters: object) -> Iterator[Session]:
    """The sessions of all ticket shops. The Stripe account may sell other things too."""
    listed = payments.checkout.sessions.list({"limit": 100, **filters}).auto_paging_iter()
    return (each for each in listed if "emporium_order" in (each.metadata or {}))


def close(session: Session) -> Session:
    """Close a payment page unless a payment comes first, and return the resulting session."""
    if session.status != "open":
        return session
    try:
        return payments.checkout.sessions.expire(session.id)
    except stripe.InvalidRequestError:
        return payments.checkout.sessions.retrieve(session.id)


def hold_key(reference: str) -> str:
    """A checkout's key. The page's keys include the reference, to find an order's session."""
    key = key_for(f"hold {reference}")
    return f"{reference}.{key}" if reference.startswith(PAGE_PREFIX) else key


def check_key_secret() -> None:
    """Exit if the page's first order has another secret. Its payment could not be settled."""
    query = urlencode({"after": os.environ.get("KEY_SECRET_AFTER", "0")})
    for order in store.get(f"/v1/orders?{query}")["orders"]:  # only the first page
        if (key := order["request_id"]).startswith(PAGE_PREFIX):
            if key == hold_key(key.rpartition(".")[0]):
                return
            sys.exit(
                f"order {order['number']} was placed with another KEY_SECRET. Restore it, or,"
                " after its last refund, set KEY_SECRET_AFTER to the number of its last order."
            )


def read_session(session_id: str) -> Session:
    """The session with an id from outside. Stripe's library would leave "" or ".." in its path."""
    if not re.fullmatch(r"cs_\w{1,250}", session_id, re.ASCII):
        raise stripe.InvalidRequestError(f"{session_id!r} is not a session id (cs_...)", "id")
    return payments.checkout.sessions.retrieve(session_id)


def is_for(session: Session, order: Order) -> bool:
    """Whether this is the order's session. A new or restored store can reuse numbers and keys."""
    if order.request_id != hold_key(session.client_reference_id):
        return False
    if "emporium_placed" not in session.metadata:  # from release 0.4.0 or earlier
        return session.expires_at == closes_at(order)
    return session.metadata["emporium_placed"] == order.committed_at


def is_ours(session: Session) -> bool:
    """Whether the session belongs to this store, even if a restore has lost its order."""
    if "emporium_order" not in (session.metadata or {}):
        return False
    if "emporium_store" in session.metadata:
        is_named = session.metadata["emporium_store"] == store_id()
    else:
        is_named = store_id() and session.expires_at - PAY_SECONDS >= timestamp(store_id())
    return bool(is_named or order_of(session))


def order_of(session: Session, read: Callable[[int], Order | None] = store.order) -> Order | None:
    """The order that a session pays for now, in any state. Replacements inherit a payment, except
    that a changed cart needs its own."""
    order = read(int(session.metadata["emporium_order"]))
    if not order or not is_for(session, order):
        return None
    while order.replaced_by and not read(order.replaced_by).request_id.startswith(PAGE_PREFIX):
        order = read(order.replaced_by)
    return order


def release(order: Order | None) -> None:
    """Cancel an order only if it is a hold."""
    if order and order.state == "held":
        decided(store.cancel(order.number, order.request_id, if_state="held"))


def confirm(session: Session) -> Order | None:
    """Confirm a paid session's hold if it is open, and return the order in any state."""
    while (order := order_of(session)) and order.state == "held":
        outcome = store.confirm(order.number, order.request_id)
        if not isinstance(outcome, Refused) or outcome.reason != "order_state":
            return outcome.unwrap()
    return order


def fulfil(session: Session) -> tuple[Order | None, str]:
    """Like `settle`, but for any session, because only a paid session has an effect. It makes no
    request to Stripe if the tickets match the payment."""
    if session.payment_status != "paid":  # a bank debit completes its session days before that
        return None, ""
    order, matching = confirm(session), ("confirmed", session.amount_total, session.currency)
    if order and (order.state, order.total, CURRENCY) == matching:
        return order, ""
    return settle(session)


def refund_totals(refunds: list[stripe.Refund]) -> tuple[int, int]:
    """The amount of all refunds, and of those that have not succeeded and are not pending."""
    failed = [each for each in refunds if each.status not in {"succeeded", "pending"}]
    return sum(each.amount for each in refunds), sum(each.amount for each in failed)


def settle(session: Session) -> tuple[Order | None, str]:
    """Issue a paid session's tickets and refund the rest. Returns the confirmed order, if any,
    and a description of any remaining difference between money and tickets."""
    order = confirm(session)  # first, because the hold could expire while Stripe is unavailable
    refunds = payments.refunds.list({"payment_intent": session.payment_intent})
    refunded, failed = refund_totals(list(refunds.auto_paging_iter()))
    paid = session.amount_total - refunded + failed
    if not order and paid:
        raise StoreError(f"no order matches {session.id}; check KEY_SECRET and recent restores")
    # The store forgets rejections, so without this check a refunded payment could get seats later.
    if refunded < session.amount_total and order.state == "expired" and not order.replaced_by:
        replace(order, order.lines)
        order = confirm(session)
    order, worth = (order, order.total) if order and order.state == "confirmed" else (None, 0)
    if paid > worth and not failed:
        pay_back(session, paid - worth, refunded)
        return settle(session)  # check the result, because a refund can fail
    if paid and session.currency != CURRENCY:
        return order, f"paid in {session.currency} instead of {CURRENCY}"
    if paid == worth:
        return order, ""
    owned = f"order {order.number} is worth {money(worth)}" if order else "there are no tickets"
    cause = f"; refunds of {money(failed)} have not succeeded" if failed else ""
    return order, f"{money(paid)} remains paid, but {owned}{cause}"


def pay_back(session: Session, amount: int, refunded: int) -> None:
    """Make a refund. Concurrent calls that saw the same refunds share a key, so it is made once."""
    refund = {"payment_intent": session.payment_intent, "amount": amount}
    options = {"idempotency_key": f"refund {session.id} after {refunded}"}
    try:
        made = payments.refunds.create(refund, options)
    except stripe.StripeError as error:
        # A refund may yet appear after a 500. Another key is safe only if the payment cannot
        # cover both; otherwise wait until Stripe forgets the key.
        if REPLAYED not in error.headers or refunded + 2 * amount <= session.amount_total:
            raise
        made = payments.refunds.create(refund)
    click.echo(f"{session.id}: refund {made.id} of {money(made.amount)}, {made.status}")


def replace(old: Order, lines: Iterable[Line]) -> Order | Refused:
    """Exchange an order for a confirmed order with these lines, or change nothing."""
    names = {"replaces": old.number, "replaces_request_id": old.request_id}
    key = key_for(f"after {old.request_id}")
    return decided(store.place_order(lines, request_id=key, **names))
