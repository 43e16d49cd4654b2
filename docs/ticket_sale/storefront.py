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
from flask import Blueprint, Response, current_app, flash, g, redirect, render_template, request
from flask import session as cookie
from flask.typing import ResponseReturnValue

from emporium import Line, Refused, StoreError

import rejections
from admission import customer, hold_slot, passes_challenge, sign_in
from billing import read_session
from carts import Cart, label
from common import HEADING, SHOP_URL, money, store, timestamp
from offers import MAX_QUANTITY, Offers
from purchases import is_ours, purchase_of, settle_session
from rejections import STALE

MAX_PRICE = 100_000_000  # the store's limit
QUEUE_SECONDS = 150  # less than proxy_read_timeout in nginx.conf
LATE_SECONDS, RUSH_SECONDS = 0.1, 3  # a form that waits for a thread signals a rush
MAX_TURNS = 3  # through nginx's queue for /pay, so that a lasting rush cannot stop payments
RENEW_SECONDS = 300  # longer than those turns
MAX_SESSION_IDS = 25  # a cookie holds 4 kB
RETURNING = "Check your earlier orders. To place a new order, check out again below."
HOLDING = "You already hold the tickets below. Pay for them, or change your order."
PENDING = "Your payment is in progress, so these tickets stay held. If it fails, we release them."
UNSETTLED = "An earlier payment is in progress. You can order again once it has a result."
UNCHECKED = "We cannot check your payments now. If you have paid, do not pay again. Please reload."
CROWDED = "Your network has too many unpaid orders. Try again when one is paid or released."
STATIC = Path(__file__).with_name("static")
INLINE = {  # so that a visit is one request
    kind: "".join(each.read_text("utf-8") for each in sorted(STATIC.glob(pattern)))
    for kind, pattern in {"style": "*.css", "script": "*.js"}.items()
}
POLICY = "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'" + "".join(
    f"; {kind}-src 'sha256-{b64encode(sha256(text.encode()).digest()).decode()}'"
    for kind, text in INLINE.items()
)

rush_ends = RawValue("d")  # shared with the other workers
page = Blueprint("page", __name__)
page.context_processor(lambda: {"inline": INLINE, "shop_url": SHOP_URL, "now": int(time())})
page.add_app_template_global(HEADING, "heading")
page.add_app_template_global(UNSETTLED, "unsettled")
page.add_app_template_global(store.lookup, "lookup")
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


@page.after_request
def remember(response: Response) -> Response:
    """Save the cart's session ids, also after an error. Tell the script that there are orders."""
    if (cart := g.get("cart")) and cart.orders:
        labels = [label(each.checkout) for each in cart.purchases[-MAX_SESSION_IDS:]]
        known = {each: cart.session_ids[each] for each in labels if each in cart.session_ids}
        if known != cookie.get("sessions", {}):
            cookie["sessions"] = known
        if "has-orders" not in request.cookies:
            lifetime = current_app.permanent_session_lifetime
            response.set_cookie("has-orders", "1", lifetime, samesite="Lax")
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


def load_cart(*, is_empty: bool = False) -> Cart:
    """The buyer's cart, which is empty for a new visitor."""
    orders = store.orders(customer=buyer) if (buyer := customer()) and not is_empty else []
    g.cart = Cart(buyer, orders, dict(cookie.get("sessions", {})))
    return g.cart


def selection() -> dict[str, str]:
    """The request's quantities by ticket type."""
    fields = sorted((request.form or request.args).items())
    return {name: value for name, value in fields if not name.startswith("_") and value != "0"}


def show(**context: object) -> str:
    """Render a page. A page without the cart's form needs only the titles."""
    offers = Offers.recent() if "cart" in context or not Offers.latest else Offers.latest
    return render_template("shop.html", offers=offers, **context)


def reject(cart: Cart, message: str) -> ResponseReturnValue:
    """Show the form again with its selection. A latecomer costs only this one request."""
    if not cart.orders and "attempt" not in cookie and "_noscript" not in request.form:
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
    """Settle and show the buyer's purchases, and offer the tickets."""
    cart, is_checked = load_cart(), True
    try:
        cart.settle(audit=True)
    except stripe.StripeError as error:
        current_app.logger.warning("%s: %s", type(error).__name__, error)
        flash(UNCHECKED)
        cart, is_checked = load_cart(), False
    if cart.hold and not cart.current.is_payable:
        cookie["shown"] = label(cart.hold)
    return show(cart=cart, purchases=cart.purchases, chosen=selection(), unchecked=not is_checked)


@page.get("/cart")
def return_to_cart() -> ResponseReturnValue:
    """The form's address, which stays in the browser's history."""
    return redirect("/orders", 303)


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
    customer()  # sets the cookie's "customer", unless the shop has a login
    is_first = "customer" in cookie and "buyer" not in request.cookies
    cart = load_cart(is_empty=is_first and not lacking)
    if quantities != cart.quantities:
        if lacking and (not cart.orders or quantities.keys() - Offers.latest.tickets.keys()):
            return reject(cart, rejections.predict(cart, quantities))
        if not cart.customer:
            return sign_in()
        if problem := objection(cart) or place(cart, quantities):
            return reject(cart, problem)
    for item, price in cart.prices.items():
        if request.form.get(f"_price_{item}", price, int) < price:
            return reject(cart, rejections.new_price(item, cart))
    if "_noscript" in request.form:  # history.js spares the other browsers this request
        return redirect("/held", 303)
    return show_hold(cart, 200, 1)  # after a longer delay, Back would return to this page


@page.get("/held")
def held() -> ResponseReturnValue:
    """Show the form's result to a browser without scripts."""
    return show_hold(load_cart(), 200, 1)


def show_hold(cart: Cart, status: int, seconds: int) -> ResponseReturnValue:
    """Show the held seats. The browser keeps this page on screen while it waits for `/pay`."""
    if not cart.hold:
        return redirect("/orders", 303)
    html = show(purchases=[cart.current], queued=True)
    return html, status, {"Refresh": f"{seconds}; url=/pay"}


def objection(cart: Cart) -> str:
    """Why this form may not order, or "". It may come from a cache, from Back or an old tab."""
    cart.settle()  # the webhook may be late
    if not cart.is_settled:
        return UNSETTLED
    if cart.hold:  # a form may change the hold that it showed, but nothing after a payment
        if not cart.can_change():
            return "It is too late to change this order. Pay for it, or release the tickets."
        if cart.current.session and cart.current.session.status == "complete":
            return PENDING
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
        outcome = cart.place(lines, cookie.setdefault("attempt", 0))
    if isinstance(outcome, Refused):
        if outcome.reason != "out_of_stock":  # staff may have changed a ticket
            Offers.latest.invalidate()
        return rejections.explain(outcome, cart, quantities)
    if outcome.replaces:
        with suppress(stripe.StripeError):  # /pay closes the old page too, after its queue
            cart.settle()
    return ""


def payment_url(cart: Cart) -> str | None:
    """The hold's payment page, or None if the buyer must see their orders instead."""
    cart.settle(paying=True)
    if not cart.hold or not cart.is_settled:
        return None
    if not cart.current.is_payable and cookie.get("shown") != label(cart.hold):
        flash("We have changed your order. Check it before you pay.")
        return None
    cart.open_page()
    if not cart.hold:
        flash("The payment page is closed. Check your order below.")
        return None
    if not (session := cart.current.session).url:
        flash(PENDING)
    cookie["paying"] = {session.id: cart.current.checkout.number}
    return session.url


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
    is_ending = cart.hold and timestamp(cart.hold.expires_at) < time() + RENEW_SECONDS
    if is_ending and not cart.has_page():
        cart.renew()
    return show_hold(cart, 503, random.randint(3, 15))


@page.get("/paid")
def paid() -> ResponseReturnValue:
    """Show a payment's order, even before the webhook or without the cookie."""
    session_id = request.args.get("session", "")
    # The return from Stripe is part of the rush, so it asks Stripe only if the webhook is late.
    if number := cookie.get("paying", {}).get(session_id):
        del cookie["paying"]
        order = store.order(number)
        if order and order.state == "confirmed" and order.customer == customer():
            return show(purchases=[purchase_of(order)])
    try:
        session = read_session(session_id)
    except stripe.InvalidRequestError:
        session = None
    except stripe.StripeError:
        if session_id in cookie.get("sessions", {}).values():
            return redirect("/orders", 303)  # which shows the tickets even without Stripe
        raise
    is_known = session and is_ours(session)
    if is_known and (purchase := settle_session(session, audit=not number, strict=False)):
        return show(purchases=[purchase])
    if session_id:
        flash("We have no order for that payment. If you were charged, please contact us.")
    return redirect("/orders", 303)


@page.post("/release")
def release() -> ResponseReturnValue:
    """Close the payment page, and release the hold unless a payment came first."""
    cart = load_cart()
    if cart.hold and request.form.get("_version") != cart.version:
        flash(STALE)
    elif cart.hold:
        cart.release()
        if cart.hold:
            flash(PENDING)
    return redirect("/orders", 303)
