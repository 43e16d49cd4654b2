"""A conference's ticket shop, with Emporium for the seats and Stripe Checkout for payment.

The shop stores no orders or payments itself. This file has the JSON checkout and the webhook.
"""

import hmac
import os
import re
import sys
from pathlib import Path

import stripe
from flask import Flask, request
from flask.typing import ResponseReturnValue

from emporium import Line, Refused

sys.path.insert(0, str(Path(__file__).parent))  # a WSGI server may start in another directory

import watcher
from admission import BuyerCookies
from billing import check_key_secret, hold_key, session_of
from common import HOLD_SECONDS, SHOP_URL, TOPIC, check_currency, decided, key_for, store, store_id
from offers import ticket_types
from purchases import is_ours, purchase_of, release, settle, settle_session
from staff import commands
from storefront import page

WEBHOOK_SECRET = os.environ["WEBHOOK_SECRET"]
CHECKOUT_SECRET = os.environ.get("CHECKOUT_SECRET")  # without it, the JSON checkout is off
THIN_EVENT = "thin events are not supported; register the webhook for snapshot events"

app = Flask(__name__, root_path=str(Path(__file__).parent))
app.config.update(
    SECRET_KEY=key_for("cookie"),
    MAX_CONTENT_LENGTH=2**20,  # the webhook reads a body before it can check the signature
    SESSION_COOKIE_NAME="buyer",
    SESSION_COOKIE_SAMESITE="Lax",
    SESSION_COOKIE_SECURE=SHOP_URL.startswith("https:"),
    SESSION_REFRESH_EACH_REQUEST=False,  # a slow page view must not overwrite a newer cookie
    PERMANENT_SESSION_LIFETIME=365 * 24 * 3600,
)
app.session_interface = BuyerCookies()
app.before_request(watcher.start)  # gunicorn.conf.py does not wait for a request
app.register_blueprint(page)
app.register_blueprint(commands)
app.jinja_env.get_template("shop.html")  # or each of the first requests would compile it
check_currency()
check_key_secret()
store_id()  # read the feed now, instead of during the rush
if free := [x.item for x in store.items(TOPIC) if x.on_sale and not x.price]:
    app.logger.warning("the shop cannot issue free tickets, and omits %s", ", ".join(free))
if not ticket_types():
    app.logger.warning("nothing is sold until an item has a price and the TOPIC %r", TOPIC)


@app.post("/checkout/<checkout_id>")
def checkout(checkout_id: str) -> ResponseReturnValue:
    """Hold tickets and return their payment page. A retry returns the same page."""
    sent = request.headers.get("Authorization", "").encode()
    if not CHECKOUT_SECRET or not hmac.compare_digest(sent, f"Bearer {CHECKOUT_SECRET}".encode()):
        return {"error": "set CHECKOUT_SECRET, and send it as the bearer token"}, 403
    customer = request.form["customer"]
    reference = f"{customer}/{checkout_id}"
    if not re.fullmatch(r"[\w-]{1,64}/[\w-]{1,64}", reference, re.ASCII):
        return {"error": "ids must be 1 to 64 letters, digits, - or _"}, 400
    fields = {name: ",".join(values) for name, values in request.form.lists() if name != "customer"}
    cart = {item: quantity for item, quantity in sorted(fields.items()) if quantity != "0"}
    if not cart or not all(re.fullmatch(r"[1-9][0-9]?", each) for each in cart.values()):
        return {"error": "order 1 to 99 tickets of at least one type, naming each type once"}, 400

    lines, key = [Line(item, int(cart[item])) for item in cart], hold_key(reference)
    if unknown := cart.keys() - ticket_types().keys():
        return {"error": "unknown_item", "item": min(unknown)}, 400
    order = decided(store.place_order(lines, customer, HOLD_SECONDS, key))
    if isinstance(order, Refused):
        return {"error": order.reason, "item": order.item}, 409
    if order.state != "held":
        return {"order": order.number, "error": order.state}, 409
    session = session_of(order, reference)
    # The hold may have ended while Stripe was creating the page.
    purchase = purchase_of(store.order(order.number), session)
    if not session or session.status == "expired" or not purchase.is_payable:
        (settle if session else release)(purchase)
        return {"order": order.number, "error": "not_payable"}, 409
    return {"order": order.number, "url": session.url or session.success_url}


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
    except UnicodeDecodeError, stripe.SignatureVerificationError:
        return {"error": "invalid signature"}, 400
    except ValueError:  # it is signed, but a thin event lacks the session
        app.logger.error(THIN_EVENT)  # noqa: TRY400
        return {"error": THIN_EVENT}, 400
    if event.type.startswith("checkout.session.") and is_ours(session := event.data.object):
        purchase = settle_session(session, audit=False)
        if purchase and purchase.difference:  # a retry would not resolve it
            app.logger.error("%s: %s", session.id, purchase.difference)
    return {}
