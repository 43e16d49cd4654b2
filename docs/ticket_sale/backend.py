"""A conference's ticket shop, with Emporium for the seats and Stripe Checkout for payment.

The shop has no database. This file has the JSON checkout, the webhook and the staff's commands.
"""

import re
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click
import stripe
from flask import Flask, request
from flask.typing import ResponseReturnValue

from emporium import Line, Refused, StoreError

sys.path.insert(0, str(Path(__file__).parent))  # a WSGI server may start in another directory

from billing import create_session, hold_key, hold_of, is_ours, payments, replace, settle
from common import (
    HOLD_SECONDS,
    SHOP_URL,
    WEBHOOK_SECRET,
    check_currency,
    decided,
    key_for,
    money,
    store,
    ticket_types,
)
from storefront import page

ABANDONED = ("checkout.session.expired", "checkout.session.async_payment_failed")

app = Flask(__name__, root_path=str(Path(__file__).parent))
app.config.update(
    SECRET_KEY=key_for("cookie"),
    SESSION_COOKIE_NAME="buyer",
    SESSION_COOKIE_SAMESITE="Lax",
    SESSION_COOKIE_SECURE=SHOP_URL.startswith("https:"),
    SESSION_REFRESH_EACH_REQUEST=False,  # a slow page view must not overwrite a newer cookie
    PERMANENT_SESSION_LIFETIME=365 * 24 * 3600,
)
app.register_blueprint(page)
check_currency()


@app.errorhandler(StoreError)
@app.errorhandler(stripe.StripeError)
def retry_later(error: Exception) -> ResponseReturnValue:
    """Ask the browser or Stripe to repeat the request."""
    app.logger.error("%s: %s", type(error).__name__, error)
    return {"error": "retry"}, 503


@app.post("/checkout/<checkout_id>")
def checkout(checkout_id: str) -> ResponseReturnValue:
    """Hold tickets and return their payment page. A retry returns the same page."""
    customer = request.form["customer"]  # in production, take this from the login session
    reference = f"{customer}/{checkout_id}"
    if not re.fullmatch(r"[\w-]{1,64}/[\w-]{1,64}", reference, re.ASCII):
        return {"error": "ids must be 1 to 64 letters, digits, - or _"}, 400
    fields = {name: ",".join(values) for name, values in request.form.lists() if name != "customer"}
    cart = {item: quantity for item, quantity in sorted(fields.items()) if quantity != "0"}
    if not cart or not all(re.fullmatch(r"[1-9][0-9]?", each) for each in cart.values()):
        return {"error": "order 1 to 99 tickets of at least one type, naming each type once"}, 400

    lines, key = [Line(item, int(cart[item])) for item in cart], hold_key(reference)
    if unknown := cart.keys() - ticket_types(store.items()).keys():
        return {"error": "unknown_item", "item": min(unknown)}, 400
    order = decided(store.place_order(lines, customer, HOLD_SECONDS, key))
    if isinstance(order, Refused):
        return {"error": order.reason, "item": order.item}, 409
    if order.state != "held":
        return {"order": order.number, "error": order.state}, 409
    try:
        session = create_session(order, reference)
    except stripe.InvalidRequestError as error:  # for example, a retry came too late
        app.logger.warning("order %d: %s", order.number, error)
        decided(store.cancel(order.number, key, if_state="held"))
        return {"order": order.number, "error": "not_payable"}, 409
    return {"order": order.number, "url": session.url}


@app.get("/thanks")
def thanks() -> str:
    """Anyone can open this page, so it issues no tickets."""
    return "Thank you. Your tickets follow when the payment has arrived.\n"


@app.post("/webhook")
def webhook() -> ResponseReturnValue:
    """Handle an event. Stripe sends it again unless the response is a success."""
    signature = request.headers.get("Stripe-Signature")
    try:
        event = stripe.Webhook.construct_event(request.get_data(), signature, WEBHOOK_SECRET)
    except (ValueError, stripe.SignatureVerificationError):
        return {"error": "invalid signature"}, 400
    if event.type.startswith("checkout.session.") and is_ours(session := event.data.object):
        if session.payment_status == "paid":
            _, difference = settle(session)
            if difference:  # a retry would not resolve it
                app.logger.error("%s: %s", session.id, difference)
        elif event.type in ABANDONED:
            decided(store.cancel(*hold_of(session), if_state="held"))
    return {}


# Staff actions are commands instead of routes, so the public cannot reach them.


@contextmanager
def plain_errors() -> Iterator[None]:
    """Report a failure of the store or of Stripe without a traceback."""
    try:
        yield
    except (StoreError, stripe.StripeError) as error:
        raise click.ClickException(str(error)) from error


@app.cli.command()
@click.argument("session_id")
@click.option("--keep", type=(str, click.IntRange(1)), multiple=True, metavar="ITEM QUANTITY")
@plain_errors()
def refund(session_id: str, keep: tuple[tuple[str, int], ...]) -> None:
    """Refund all tickets of a payment except those to keep. It is safe to repeat."""
    session, kept = payments.checkout.sessions.retrieve(session_id), Counter()
    for item, quantity in keep:
        kept[item] += quantity
    if not is_ours(session) or session.payment_status != "paid":
        raise click.ClickException("this session has not paid for tickets")
    order, _ = settle(session)
    owned = {line.item: line.quantity for line in order.lines} if order else {}
    if any(quantity > owned.get(item, 0) for item, quantity in kept.items()):
        raise click.ClickException(f"the customer has only {owned}")
    if order and not kept:
        decided(store.cancel(order.number, order.request_id))
    elif order and kept != owned:
        replace(order, [Line(*each) for each in kept.items()])
    order, difference = settle(session)
    if kept != ({line.item: line.quantity for line in order.lines} if order else {}):
        raise click.ClickException("the order has changed meanwhile; run the command again")
    if difference:
        raise click.ClickException(difference)
    click.echo(f"refunded {money(session.amount_total - (order.total if order else 0))} in total")


@app.cli.command()
@plain_errors()
def reconcile() -> None:
    """Settle every payment, and list each remaining difference between money and tickets."""
    problems = []
    # Read the orders first, so that an order that is paid during the run does not look unpaid.
    unpaid = {each.number for each in store.orders() if each.state == "confirmed"}
    for session in payments.checkout.sessions.list({"status": "complete"}).auto_paging_iter():
        if not is_ours(session) or session.payment_status != "paid":
            continue
        try:
            order, problem = settle(session)
        except (StoreError, stripe.StripeError) as error:
            order, problem = None, f"not settled: {error}"
        if order:
            unpaid.discard(order.number)
        if problem:
            problems.append(f"{session.id}: {problem}")
    problems += [
        f"order {order.number}: tickets for {money(order.total)} have no settled payment"
        for order in map(store.order, sorted(unpaid))
        if order.state == "confirmed" and order.total
    ]
    if problems:
        raise click.ClickException("\n".join(["check these payments and orders", *problems]))
