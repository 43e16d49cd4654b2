"""The shop's calls to Stripe: one payment page for each checkout, and refunds."""

import logging
import os
import re
import sys
from collections.abc import Iterable, Iterator
from time import time
from urllib.parse import urlencode

import click
import stripe
from stripe.checkout import Session

from emporium import Order, StoreError

from common import CURRENCY, SHOP_URL, key_for, money, store, store_id, timestamp
from offers import Offers

# The page's customers, references and keys start with this. The JSON checkout allows no colon.
PAGE_PREFIX = "web:"
PAY_SECONDS = 2100  # Stripe's minimum of 30 minutes, and 5 for the queue and for retries
MAX_PAY_SECONDS = 24 * 3600  # Stripe's maximum
KEY_SECONDS = 23 * 3600  # Stripe keeps an idempotency key for at least 24 hours
REPLAYED = "Idempotent-Replayed"  # Stripe saves a key's first response, even an error

stripe.enable_telemetry = False
payments = stripe.StripeClient(
    os.environ["STRIPE_KEY"],
    base_addresses={"api": os.environ["STRIPE_API"]},
    max_network_retries=2,
    http_client=stripe.RequestsClient(timeout=8),
).v1


def is_checkout(order: Order) -> bool:
    """Whether the buyer's page has placed this order, which then has its own payment page."""
    return order.request_id.startswith(PAGE_PREFIX)


def closes_at(order: Order) -> int:
    """When an order's payment page expires."""
    return timestamp(order.committed_at) + PAY_SECONDS


def is_lasting(error: stripe.StripeError) -> bool:
    """Whether a retry of the request would get the same error."""
    return isinstance(error, stripe.InvalidRequestError) or REPLAYED in error.headers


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
        found = listed_session(order)
        return found if found or suffix else session_of(order, reference, f" {order.committed_at}")
    except stripe.StripeError as error:
        may_pass = strict or REPLAYED not in error.headers
        if may_pass and not isinstance(error, stripe.InvalidRequestError):
            raise
        logging.getLogger(__name__).warning("order %d: %s", order.number, error)
        return None
    is_stale = REPLAYED in session.last_response.headers
    return payments.checkout.sessions.retrieve(session.id) if is_stale else session


def find_session(order: Order) -> Session | None:
    """The session of a checkout of any age. It creates a missing session while that is possible,
    so that a concurrent request cannot open a page that this request does not know."""
    is_recent = time() < timestamp(order.committed_at) + KEY_SECONDS
    return session_of(order) if is_recent else listed_session(order)


def listed_session(order: Order) -> Session | None:
    """Search for an order's session, which was created 24 hours to 30 minutes before its end."""
    created = {"gte": closes_at(order) - MAX_PAY_SECONDS, "lte": closes_at(order) - 25 * 60}
    return next((each for each in sessions(created=created) if is_for(each, order)), None)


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


def has_failed(session: Session) -> bool:
    """Whether a session will never be paid. Only its payment intent shows a failed bank debit."""
    if session.status != "complete" or session.payment_status != "unpaid":
        return session.status == "expired"
    intent = payments.payment_intents.retrieve(session.payment_intent)
    return intent.status in {"requires_payment_method", "canceled"}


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


def refunds_of(session: Session) -> list[stripe.Refund]:
    """All refunds of a paid session, oldest first."""
    listed = payments.refunds.list({"payment_intent": session.payment_intent})
    return list(listed.auto_paging_iter())[::-1]


def refunded(refunds: Iterable[stripe.Refund]) -> int:
    """The amount of the refunds that have succeeded or are pending."""
    return sum(each.amount for each in refunds if each.status in {"succeeded", "pending"})


def pay_back(session: Session, amount: int, earlier: int) -> None:
    """Make a refund. Concurrent calls that saw the same refunds share a key, so it is made once."""
    refund = {"payment_intent": session.payment_intent, "amount": amount}
    options = {"idempotency_key": f"refund {session.id} after {earlier}"}
    try:
        made = payments.refunds.create(refund, options)
    except stripe.StripeError as error:
        # A refund may yet appear after a 500. Another key is safe only if the payment cannot
        # cover both; otherwise wait until Stripe forgets the key.
        if REPLAYED not in error.headers or earlier + 2 * amount <= session.amount_total:
            raise
        made = payments.refunds.create(refund)
    click.echo(f"{session.id}: refund {made.id} of {money(made.amount)}, {made.status}")
