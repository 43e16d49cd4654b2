"""The buyer's pages. `/` is the same for everybody, and no cache may keep any other response."""

import gzip
import random
import sqlite3
from base64 import b64encode
from contextlib import nullcontext, suppress
from hashlib import sha256
from multiprocessing import RawValue
from pathlib import Path
from time import monotonic, time
from urllib.parse import urlencode, urlsplit

import stripe
from flask import Blueprint, Response, current_app, flash, redirect, render_template, request
from flask import session as cookie
from flask.typing import ResponseReturnValue
from stripe.checkout import Session

from emporium import Line, Refused, StoreError

from admission import customer, hold_slot, passes_challenge, sign_in
from billing import fulfil, is_ours, order_of, payments, read_session
from carts import Cart
from common import HEADING, SHOP_URL, money, store, timestamp
from offers import MAX_QUANTITY, Offers

MAX_PRICE = 100_000_000  # the store's limit
QUEUE_SECONDS = 150  # less than proxy_read_timeout in nginx.conf
LATE_SECONDS, RUSH_SECONDS = 0.1, 3  # a form that waits for a thread signals a rush
MAX_TURNS = 3  # through nginx's queue for /pay, so that a lasting rush cannot stop payments
RENEW_SECONDS = 300  # longer than those turns
STALE = "Your orders have changed since you opened the page. Check them before you continue."
RETURNING = "Check your earlier orders. To place a new order, check out again below."
HOLDING = "You already hold the tickets below. Pay for them, or change your order."
PENDING = "Your payment is in progress, so these tickets stay held. If it fails, we release them."
RELEASE = "Release your tickets to order at the new price."
CROWDED = "Your network has too many unpaid orders. Try again when one is paid or released."
REJECTIONS = {
    "out_of_stock": "Those tickets are not on sale now, or too few are left.",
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

rush_ends = RawValue("d")  # shared with the other workers
page = Blueprint("page", __name__)
page.context_processor(lambda: {"inline": INLINE, "shop_url": SHOP_URL, "now": int(time())})
page.add_app_template_global(HEADING, "heading")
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


@page.app_errorhandler(StoreError)
@page.app_errorhandler(stripe.StripeError)
@page.app_errorhandler(sqlite3.Error)
def retry_later(error: Exception) -> ResponseReturnValue:
    """Offer to repeat the request. A GET repeats itself, at a random time to spread the load."""
    current_app.logger.error("%s: %s", type(error).__name__, error)
    if request.blueprint != page.name:  # the JSON checkout or the webhook
        return {"error": "retry"}, 503
    headers = {"Refresh": str(random.randint(3, 15))} if request.method == "GET" else {}
    return render_template("problem.html"), 503, headers


def load_cart() -> Cart:
    """The buyer's cart, which is empty for a new visitor."""
    buyer = customer()
    return Cart(buyer, store.orders(customer=buyer) if buyer else [])


def opened_order() -> int:
    """The number of the order whose payment page this browser opened last, or 0."""
    return max(cookie.get("checkout", {}).values(), default=0)


def selection() -> dict[str, str]:
    """The request's quantities by ticket type."""
    fields = sorted((request.form or request.args).items())
    return {name: value for name, value in fields if not name.startswith("_") and value != "0"}


def show(**context: object) -> str:
    """Render a page for this buyer alone. A page without the cart's form needs only the titles."""
    offers = Offers.recent() if "cart" in context or not Offers.latest else Offers.latest
    return render_template("shop.html", offers=offers, **context)


def reject(cart: Cart, message: str) -> ResponseReturnValue:
    """Show the form again with its selection. A latecomer costs only this one request."""
    if not cart.orders and "attempt" not in cookie:
        return show(cart=cart, chosen=selection(), messages=[message]), 409
    flash(message)
    return redirect(f"/orders?{urlencode(selection())}", 303)


@page.get("/")
def index() -> ResponseReturnValue:
    """Show the tickets. nginx caches this page, so it must not depend on the visitor."""
    html, headers = show(cart=Cart("", [])), {"Vary": "Accept-Encoding"}
    if request.accept_encodings["gzip"]:
        return gzip.compress(html.encode()), headers | {"Content-Encoding": "gzip"}
    return html, headers


@page.get("/orders")
def orders() -> str:
    """Show the buyer's orders and the tickets, without calling Stripe."""
    cart = load_cart()
    return show(cart=cart, orders=cart.orders, chosen=selection())


@page.post("/cart")
def order() -> ResponseReturnValue:
    """Hold the chosen tickets, and say so before the buyer queues for the payment page."""
    if (waited := time() - request.headers.get("X-Request-Start", time(), float)) > LATE_SECONDS:
        rush_ends.value = monotonic() + RUSH_SECONDS
    if waited > QUEUE_SECONDS:
        raise StoreError("the form has waited so long that its buyer may have left")
    chosen = selection()
    if not chosen or not {*chosen.values()} <= {str(n + 1) for n in range(MAX_QUANTITY)}:
        return reject(load_cart(), f"Choose 1 to {MAX_QUANTITY} tickets of at least one type.")
    quantities = {item: int(value) for item, value in chosen.items()}
    # The previous offers may predate the start of the sale, so they alone reject nobody.
    lacking = Offers.recent().lacks(quantities) and Offers.recent(wait=True).lacks(quantities)
    # A first form needs no read: if it is a repetition, its key finds the order.
    buyer = customer()  # sets the cookie's "customer", unless the shop has a login
    is_first = "customer" in cookie and "buyer" not in request.cookies
    cart = Cart(buyer, []) if is_first and not lacking else load_cart()
    if quantities != cart.quantities:
        if lacking and (not cart.orders or quantities.keys() - Offers.latest.tickets.keys()):
            short = Offers.latest.exceeded(quantities)
            message = shortage(short.item, short.stock) if short else REJECTIONS["out_of_stock"]
            return reject(cart, message)
        if not cart.customer:
            return sign_in()
        if problem := objection(cart) or place(cart, quantities):
            return reject(cart, problem)
    elif any(request.form.get(f"_price_{x}", held, int) < held for x, held in cart.prices.items()):
        return reject(cart, REJECTIONS["price_changed"].format(advice=RELEASE))
    return show_hold(cart, 200, 1)  # after a longer delay, Back would return to this page


def show_hold(cart: Cart, status: int, seconds: int) -> ResponseReturnValue:
    """Show the held seats. The browser keeps this page on screen while it waits for `/pay`."""
    if not cart.hold:
        return redirect("/orders", 303)
    return show(orders=[cart.hold], queued=True), status, {"Refresh": f"{seconds}; url=/pay"}


def objection(cart: Cart) -> str:
    """Why this form may not order, or "". It may come from a cache, from Back or an old tab."""
    if cart.hold:  # a form may change the hold that it showed, but nothing after a payment
        if not cart.can_change():
            return "It is too late to change this order. Pay for it, or release the tickets."
        had_page = opened_order() >= cart.checkouts[-1].number
        if had_page and not payment_url(cart):  # the webhook may be late
            return PENDING if load_cart().hold else STALE
        return "" if request.form.get("_version") == cart.version else HOLDING
    may_have_paid = any(each.state != "cancelled" for each in cart.orders)
    if may_have_paid and request.form.get("_version") != cart.version:
        return RETURNING
    return "" if passes_challenge() else "We could not verify your request. Please try again."


def place(cart: Cart, quantities: dict[str, int]) -> str:
    """Hold the tickets at the prices that the buyer saw. Returns the rejection, or ""."""
    while "attempt" in cookie and isinstance(store.purchase(cart.key(cookie["attempt"])), Refused):
        cookie["attempt"] += 1  # the store remembers a rejection, so that key cannot order
    # Every line names a price, so the store rejects a ticket that has just become free.
    known = {item: offer.price for item, offer in Offers.latest.tickets.items()} | cart.prices
    lines = [
        Line(item, units, request.form.get(f"_price_{item}", known.get(item, 0), int))
        for item, units in quantities.items()
    ]
    if any(not 0 < line.price <= MAX_PRICE for line in lines):
        return "The form had an invalid price. Please check out again."
    with nullcontext(enter_result=True) if cart.hold else hold_slot(cart.customer) as admitted:
        if not admitted:
            return CROWDED
        if not isinstance(outcome := cart.place(lines, cookie.setdefault("attempt", 0)), Refused):
            if opened_order() and outcome.replaces == opened_order():
                with suppress(stripe.StripeError):  # /pay closes that page too, after its queue
                    payments.checkout.sessions.expire(next(iter(cookie["checkout"])))
            return ""
    if outcome.reason == "out_of_stock" and outcome.item in Offers.latest.used:
        return shortage(outcome.item, outcome.available)
    advice = RELEASE if outcome.item in cart.quantities else "Please check it."
    message = REJECTIONS.get(outcome.reason, "We cannot hold those tickets now.")
    return message.format(limit=outcome.limit, advice=advice)


def shortage(item: str, available: int) -> str:
    """Name the room or goods that a cart exceeds. `available` includes the buyer's own hold."""
    title = Offers.latest.title(item)
    if item not in Offers.latest.rooms:
        return f"Those tickets include “{title}”, and too few are left: {available}."
    seats = "1 free seat" if available == 1 else f"{available or 'no'} free seats"
    return f"Those tickets do not fit: “{title}” has {seats} for your order."


def payment_url(cart: Cart) -> str | None:
    """The hold's payment page, if it is open. Otherwise, bring the order up to date."""
    if not cart.hold:
        return None
    if not (session := cart.payment()):
        flash("The payment page is closed, and the unpaid tickets are released.")
        return None
    if session.status == "complete":
        conclude(session)
    cookie["checkout"] = {session.id: cart.hold.number}
    return session.url


def conclude(session: Session) -> None:
    """Issue the tickets of the buyer's payment, or say why they are still held."""
    fulfil(session)
    if load_cart().hold:
        flash(PENDING)


@page.get("/pay")
@page.get("/waiting")  # nginx asks for this instead when its queue for /pay is full
def pay() -> ResponseReturnValue:
    """Go to the payment page. While Stripe is busy, keep the seats and retry."""
    turn = request.args.get("turn", 1, int)
    if request.path == "/pay" and turn < MAX_TURNS and monotonic() < rush_ends.value:
        return redirect(f"/pay?turn={turn + 1}", 303)  # which leaves the CPU to the forms
    cart = load_cart()
    if request.path == "/pay":
        try:
            return redirect(payment_url(cart) or "/orders", 303)
        except stripe.StripeError as error:
            current_app.logger.warning("%s: %s", type(error).__name__, error)
    is_unpaid = cart.hold and opened_order() < cart.checkouts[0].number
    if is_unpaid and timestamp(cart.hold.expires_at) < time() + RENEW_SECONDS:
        cart.renew()
    return show_hold(cart, 503, random.randint(3, 15))


@page.get("/paid")
def paid() -> ResponseReturnValue:
    """Show a payment's order, even before the webhook or without the cookie."""
    session_id = request.args.get("session", "")
    number = cookie.get("checkout", {}).get(session_id)
    order = store.order(number) if number else None
    if order and order.state == "confirmed" and order.customer == customer():
        return show(orders=[order])  # the webhook came first, which saves a request to Stripe
    session = None
    with suppress(stripe.InvalidRequestError):
        session = read_session(session_id)
    if not session or not is_ours(session):
        if session_id:
            flash("That payment is not for this sale. If you were charged, please contact us.")
        payment_url(load_cart())
        return redirect("/orders", 303)
    tickets, difference = fulfil(session)
    order = tickets or order_of(session)
    if order and session.payment_status == "paid" and not tickets and not difference:
        cookie["refunded"] = (order.number, order.committed_at)  # the store knows no payments
    return show(orders=[order] if order else [])


@page.post("/release")
def release() -> ResponseReturnValue:
    """Close the payment page, and release the hold unless a payment came first."""
    cart = load_cart()
    if cart.hold and request.form.get("_version") != cart.version:
        flash(STALE)
    elif cart.hold and (session := cart.release()):
        conclude(session)
    return redirect("/orders", 303)
