"""The buyer's pages. `/` is the same for everybody, and no cache may keep any other response."""

import gzip
import random
import sqlite3
from base64 import b64encode
from contextlib import nullcontext, suppress
from functools import lru_cache
from hashlib import sha256
from pathlib import Path
from time import time
from urllib.parse import urlencode, urlsplit

import stripe
from flask import (
    Blueprint,
    Response,
    current_app,
    flash,
    get_flashed_messages,
    redirect,
    render_template,
    request,
)
from flask import session as cookie
from flask.typing import ResponseReturnValue
from stripe.checkout import Session

from emporium import Line, Refused, StoreError

from admission import customer, hold_slot, passes_challenge, sign_in
from billing import fulfil, is_ours, order_of, read_session
from carts import Cart
from common import SHOP_URL, money, store, timestamp
from offers import MAX_QUANTITY, Offers

MAX_PRICE = 100_000_000  # the store's limit
STALE = "Your orders have changed since you opened the page. Check them before you continue."
RETURNING = "Check your earlier orders. To place a new order, check out again below."
RELEASE = "Release your tickets to order at the new price."
CROWDED = "Your network has too many unpaid orders. Try again when one is paid or released."
REJECTIONS = {
    "out_of_stock": "There are not enough tickets left for that selection.",
    "customer_limit": "That exceeds the limit of {limit} per buyer, including earlier orders.",
    "not_on_sale": "One of those tickets is not on sale now.",
    "price_changed": "A price has changed. {advice}",
    "conflict": STALE,
    "order_state": STALE,
}
INLINE = {  # so that a visit is one request
    kind: (Path(__file__).with_name("static") / name).read_text("utf-8")
    for kind, name in {"style": "shop.css", "script": "countdown.js"}.items()
}
POLICY = "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'" + "".join(
    f"; {kind}-src 'sha256-{b64encode(sha256(text.encode()).digest()).decode()}'"
    for kind, text in INLINE.items()
)

page = Blueprint("page", __name__)
page.context_processor(lambda: {"inline": INLINE, "shop_url": SHOP_URL, "now": int(time())})
page.add_app_template_global(money)
page.add_app_template_global(timestamp)


@page.before_request
def check_origin() -> ResponseReturnValue | None:
    """Move to the host that Stripe returns to, and reject forms from other sites."""
    host = urlsplit(SHOP_URL).hostname
    if request.path == "/" and request.headers.get("X-Server-Name", host) != host:
        # nginx takes the shop's own host for an alias, so a redirect would never end.
        current_app.logger.error("the first server_name in nginx.conf must be %s", host)
    elif urlsplit(request.host_url).hostname != host:
        path = "/" if request.method == "POST" else request.full_path.removesuffix("?")
        return redirect(SHOP_URL + path, 303)
    # Browsers send Sec-Fetch-Site only over HTTPS or loopback. Other programs need neither header.
    site = request.headers.get("Sec-Fetch-Site")
    is_own = site in {"same-origin", "none"} if site else request.origin in {SHOP_URL, None}
    if request.method == "POST" and not is_own:
        return render_template("problem.html", forbidden=True), 403
    return None


@page.after_app_request
def finish(response: Response) -> Response:
    """Keep the buyer's orders out of caches, and away from other sites."""
    is_public = request.endpoint == "page.index" and response.status_code in {200, 303}
    response.headers["Cache-Control"] = "public, max-age=1" if is_public else "no-store"
    response.headers["Content-Security-Policy"] = POLICY
    response.headers["Referrer-Policy"] = "same-origin"
    return response


@page.errorhandler(StoreError)
@page.errorhandler(stripe.StripeError)
@page.errorhandler(sqlite3.Error)
def retry_later(error: Exception) -> ResponseReturnValue:
    """Offer to repeat the request. A GET repeats itself, at a random time to spread the load."""
    current_app.logger.error("%s: %s", type(error).__name__, error)
    headers = {"Refresh": str(random.randint(3, 15))} if request.method == "GET" else {}
    return render_template("problem.html"), 503, headers


def load_cart() -> Cart:
    """The buyer's cart, which is empty for a new visitor."""
    buyer = customer()
    return Cart(buyer, store.orders(customer=buyer) if buyer else [])


def selection() -> dict[str, str]:
    """The request's quantities by ticket type."""
    fields = sorted((request.form or request.args).items())
    return {name: value for name, value in fields if not name.startswith("_") and value != "0"}


def show(**context: object) -> str:
    """Render a page for this buyer alone."""
    refunded = cookie.get("refunded")
    return render_template("shop.html", offers=Offers.recent(), refunded=refunded, **context)


def reject(cart: Cart, message: str) -> ResponseReturnValue:
    """Show the form again with its selection. A latecomer costs only this one request."""
    if not cart.orders and "attempt" not in cookie:
        return show(cart=cart, chosen=selection(), messages=[message]), 409
    flash(message)
    return redirect(f"/orders?{urlencode(selection())}", 303)


@lru_cache(maxsize=2)
def public_page(offers: Offers, *, compress: bool) -> bytes:
    """The page for everybody, which must not depend on the request."""
    html = render_template("shop.html", offers=offers, cart=Cart("", [])).encode()
    return gzip.compress(html) if compress else html


@page.get("/")
def index() -> ResponseReturnValue:
    """Show the tickets."""
    compress = bool(request.accept_encodings["gzip"])
    headers = {"Vary": "Accept-Encoding"} | ({"Content-Encoding": "gzip"} if compress else {})
    return public_page(Offers.recent(), compress=compress), headers


@page.get("/orders")
def orders() -> str:
    """Show the buyer's orders and the tickets, without calling Stripe."""
    cart = load_cart()
    return show(cart=cart, orders=cart.orders, chosen=selection(), messages=get_flashed_messages())


@page.post("/cart")
def order() -> ResponseReturnValue:
    """Hold the chosen tickets, and go to the payment page."""
    chosen, tickets, cart = selection(), Offers.recent().tickets, load_cart()
    if not chosen or not {*chosen.values()} <= {str(n + 1) for n in range(MAX_QUANTITY)}:
        return reject(cart, f"Choose 1 to {MAX_QUANTITY} tickets of at least one type.")
    quantities = {item: int(value) for item, value in chosen.items()}
    if quantities != cart.quantities:
        if quantities.keys() - tickets.keys():
            return reject(cart, REJECTIONS["not_on_sale"])
        if not cart.orders:  # this is no retry, so the availability can answer it
            for item, units in quantities.items():
                if units > tickets[item].available:
                    is_open = tickets[item].reason in {None, "out_of_stock"}
                    return reject(cart, REJECTIONS["out_of_stock" if is_open else "not_on_sale"])
        if not cart.customer:
            return sign_in()
        if problem := objection(cart) or place(cart, quantities):
            return reject(cart, problem)
    elif any(request.form.get(f"_price_{x}", held, int) < held for x, held in cart.prices.items()):
        return reject(cart, REJECTIONS["price_changed"].format(advice=RELEASE))
    with suppress(StoreError, stripe.StripeError):
        return redirect(payment_url(cart) or "/orders", 303)
    return redirect("/pay", 303)  # which retries by itself


def objection(cart: Cart) -> str:
    """Why this form may not order, or "". It may come from a cache, from Back or an old tab."""
    if cart.hold:  # a form may change the hold that it has placed, but nothing after a payment
        if not cart.can_change():
            return "It is too late to change this order. Pay for it, or release the tickets."
        return "" if request.form.get("_paid", "0") == cart.paid and payment_url(cart) else STALE
    may_have_paid = any(each.state != "cancelled" for each in cart.orders)
    if may_have_paid and request.form.get("_version") != cart.version:
        return RETURNING
    return "" if passes_challenge() else "We could not verify your request. Please try again."


def place(cart: Cart, quantities: dict[str, int]) -> str:
    """Hold the tickets at the prices that the buyer saw. Returns the rejection, or ""."""
    while "attempt" in cookie and isinstance(store.purchase(cart.key(cookie["attempt"])), Refused):
        cookie["attempt"] += 1  # the store remembers a rejection, so that key cannot order
    lines = [
        Line(item, units, request.form.get(f"_price_{item}", type=int))
        for item, units in quantities.items()
    ]
    if any(not 0 <= (line.price or 0) <= MAX_PRICE for line in lines):
        return "The form had an invalid price. Please check out again."
    with nullcontext(enter_result=True) if cart.hold else hold_slot(cart.customer) as admitted:
        if not admitted:
            return CROWDED
        if not isinstance(outcome := cart.place(lines, cookie.setdefault("attempt", 0)), Refused):
            return ""
    is_held = outcome.item in cart.quantities
    advice = RELEASE if is_held else "Please check it."
    message = REJECTIONS.get(outcome.reason, "We cannot hold those tickets now.")
    return message.format(limit=outcome.limit, advice=advice)


def payment_url(cart: Cart) -> str | None:
    """The hold's payment page, if it is open. Otherwise, bring the order up to date."""
    if not cart.hold:
        return None
    if not (session := cart.payment()):
        flash("The payment page is closed, and the unpaid tickets are released.")
        return None
    if session.payment_status == "paid":
        fulfil(session)
    cookie["checkout"] = {session.id: cart.hold.number}
    return session.url


@page.get("/pay")
def pay() -> ResponseReturnValue:
    """Go to the payment page."""
    return redirect(payment_url(load_cart()) or "/orders", 303)


def find_session(session_id: str) -> Session | None:
    """This shop's session with an id that a visitor has sent."""
    with suppress(stripe.InvalidRequestError):
        session = read_session(session_id)
        return session if is_ours(session) else None
    return None


@page.get("/paid")
def paid() -> ResponseReturnValue:
    """Show a payment's order, even before the webhook or without the cookie."""
    session_id = request.args.get("session", "")
    number = cookie.get("checkout", {}).get(session_id)
    order = store.order(number) if number else None
    if order and order.state == "confirmed" and order.customer == customer():
        return show(orders=[order])  # the webhook came first, which saves a request to Stripe
    if not (session := find_session(session_id)):
        if session_id:
            flash("That payment is not for this sale. If you were charged, please contact us.")
        payment_url(load_cart())
        return redirect("/orders", 303)
    is_paid = session.payment_status == "paid"
    tickets, difference = fulfil(session) if is_paid else (None, "")
    order = tickets or order_of(session)
    if order and is_paid and not tickets and not difference:
        cookie["refunded"] = (order.number, order.committed_at)  # the store knows no payments
    return show(orders=[order] if order else [])


@page.post("/release")
def release() -> ResponseReturnValue:
    """Close the payment page, and release the hold unless a payment came first."""
    cart = load_cart()
    if cart.hold and request.form.get("_version") != cart.version:
        flash(STALE)
    elif cart.hold and (session := cart.release()):
        fulfil(session)
    return redirect("/orders", 303)
