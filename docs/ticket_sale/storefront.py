"""The buyer's page. A signed cookie names the buyer, and the store has the buyer's orders."""

import hmac
import random
import secrets
from time import time

import stripe
from flask import Blueprint, Response, current_app, flash, g, redirect, render_template, request
from flask import session as cookie
from flask.typing import ResponseReturnValue

from emporium import Line, ReadItem, Refused, StoreError

from billing import PAGE_PREFIX, settle
from carts import Cart, close
from common import key_for, money, store, ticket_types, timestamp

MAX_QUANTITY = 10
STALE = "Your orders have changed since you opened the page. Check them before you continue."
REJECTIONS = {
    "out_of_stock": "There are not enough tickets left for that selection.",
    "customer_limit": "That exceeds the limit of {limit} per buyer, including earlier orders.",
    "not_on_sale": "One of those tickets is not on sale now.",
    "price_changed": "A price has changed. Release any held tickets to order at the new price.",
    "conflict": STALE,
    "order_state": STALE,
}

page = Blueprint("page", __name__)


@page.before_request
def identify() -> ResponseReturnValue | None:
    """Name the buyer, and reject forms from other sites."""
    if "customer" not in cookie and request.method != "POST":
        cookie.permanent = True
        cookie["customer"] = PAGE_PREFIX + secrets.token_hex(16)  # or an opaque id from your login
    g.token = key_for(f"form {cookie.get('customer')}")
    sent = request.form.get("_token", "")
    if request.method == "POST" and not hmac.compare_digest(sent.encode(), g.token.encode()):
        return render_template("problem.html", forbidden=True), 403
    return None


@page.after_request
def finish(response: Response) -> Response:
    """Keep the buyer's orders out of caches and other sites' frames."""
    response.headers["Cache-Control"] = "no-store"
    response.headers["Content-Security-Policy"] = "default-src 'self'; frame-ancestors 'none'"
    return response


@page.errorhandler(StoreError)
@page.errorhandler(stripe.StripeError)
def retry_later(error: Exception) -> ResponseReturnValue:
    """Offer to repeat the request. A GET repeats itself, at a random time to spread the load."""
    current_app.logger.error("%s: %s", type(error).__name__, error)
    headers = {"Refresh": str(random.randint(3, 15))} if request.method == "GET" else {}
    return render_template("problem.html"), 503, headers


def load_cart() -> Cart:
    """The buyer's cart. Orders are not cached, so skip them for visitors who only look."""
    orders = store.orders(customer=cookie["customer"]) if "attempt" in cookie else []
    return Cart(cookie["customer"], orders)


def home(message: str = "") -> ResponseReturnValue:
    """Redirect to the page, so that a reload sends no form."""
    if message:
        flash(message)
    return redirect("/", 303)


def limit_of(ticket: ReadItem, items: dict[str, ReadItem]) -> int:
    """The largest quantity to offer. The store enforces the limits across types and orders."""
    units = {ticket.item: 1, **(ticket.uses or {})}
    limits = [limit // units[each] for each in units if (limit := items[each].limit_per_customer)]
    return min([MAX_QUANTITY, *limits])


@page.get("/")
def index() -> str:
    """Show the tickets and the buyer's orders, without calling Stripe."""
    cart, items = load_cart(), {each.item: each for each in store.items()}
    offers = []
    for offer in store.availability(ticket_types(list(items.values()))):
        limit = limit_of(items[offer.item], items)
        # The buyer's own hold counts as taken, but a change can reuse its seats.
        if not (cart.hold and (offer.available or offer.may_return)):
            limit = min(limit, offer.available)
        offers.append((offer, max(limit, cart.quantities.get(offer.item, 0))))
    helpers = {"money": money, "timestamp": timestamp, "now": int(time())}
    return render_template("shop.html", cart=cart, items=items, offers=offers, **helpers)


@page.post("/cart")
def order() -> ResponseReturnValue:
    """Hold the chosen tickets. Availability cannot answer this, because it may be a retry."""
    if "attempt" not in cookie:  # the browser must have this mark before an order can exist
        cookie["attempt"] = 0
        return redirect("/cart", 307)
    fields = {name: value for name, value in request.form.items() if not name.startswith("_")}
    chosen = {item: value for item, value in sorted(fields.items()) if value != "0"}
    if not chosen or not {*chosen.values()} <= {str(n + 1) for n in range(MAX_QUANTITY)}:
        return home(f"Choose 1 to {MAX_QUANTITY} tickets of at least one type.")
    cart, quantities = load_cart(), {item: int(value) for item, value in chosen.items()}
    if quantities == cart.quantities:
        return redirect("/pay", 303)
    if quantities.keys() - ticket_types(store.items()).keys():
        return home(REJECTIONS["not_on_sale"])
    # After Back, a form may change the hold that it has placed, but nothing after a payment.
    name, current = ("_paid", cart.paid) if cart.hold else ("_version", cart.version)
    if request.form.get(name) != current:
        return home(STALE)
    if not cart.can_change():
        return home("It is too late to change this order. Pay for it, or release the tickets.")
    if cart.hold and not payment_url(cart):
        return home(STALE)
    while isinstance(store.purchase(cart.key(cookie["attempt"])), Refused):
        cookie["attempt"] += 1  # the store remembers a rejection, so that key cannot order
    lines = [  # with the prices that the buyer saw
        Line(item, units, request.form.get(f"_price_{item}", type=int))
        for item, units in quantities.items()
    ]
    if isinstance(outcome := cart.place(lines, cookie["attempt"]), Refused):
        message = REJECTIONS.get(outcome.reason, "We cannot hold those tickets now.")
        return home(message.format(limit=outcome.limit))
    return redirect("/pay", 303)


def payment_url(cart: Cart) -> str | None:
    """The hold's payment page, if it is open. Otherwise, bring the order up to date."""
    if not cart.hold:
        return None
    if not (session := cart.payment()):
        flash("The payment page is closed, and the unpaid tickets are released.")
        return None
    if session.payment_status == "paid":
        settle(session)
    return session.url


@page.get("/pay")
def pay() -> ResponseReturnValue:
    """Go to the payment page."""
    return redirect(payment_url(load_cart()) or "/", 303)


@page.get("/paid")
def paid() -> ResponseReturnValue:
    """Return from the payment page, possibly before the webhook."""
    payment_url(load_cart())
    return home()


@page.post("/release")
def release() -> ResponseReturnValue:
    """Close the payment page, and release the hold unless a payment came first."""
    cart = load_cart()
    if cart.hold and request.form.get("_version") != cart.version:
        return home(STALE)
    if cart.hold and (session := cart.payment()):
        close(session)
        payment_url(cart)
    return home()
