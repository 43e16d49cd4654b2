"""A ticket shop's backend. It holds tickets during payment, then confirms or cancels the order."""

import hmac
import os

from flask import Flask, request
from flask.typing import ResponseReturnValue

from emporium import Client, Line, Order, Refused, Unknown

FRONTENDS = os.environ["FRONTENDS"].split(",")
TOKEN = os.environ["SELL_TOKEN"]
KEY_SECRET = os.environ["KEY_SECRET"].encode()
HOLD_SECONDS = 600

app = Flask(__name__)


def charge(card: str, cents: int, order_number: int, key: str) -> bool:
    """Replace this with your payment provider, which must decide each key only once."""
    app.logger.info("charging %d cents for order %d, key %.8s", cents, order_number, key)
    return card != "declined"


@app.post("/checkout/<checkout_id>")
def checkout(checkout_id: str) -> ResponseReturnValue:
    """Buy tickets. Repeating a checkout continues it, and never buys or charges twice."""
    form = request.form
    customer = form["customer"]  # in production, take this from the login session
    card = form["card"]
    # The key confirms the order, so the customer must not be able to compute it.
    key = hmac.new(KEY_SECRET, f"{customer}/{checkout_id}".encode(), "sha256").hexdigest()
    quantity, price = form.get("quantity", 0, int), form.get("price", -1, int)
    if quantity < 1 or price < 0:
        return {"error": "quantity must be a positive integer, and price must be in cents"}, 400

    with Client(FRONTENDS, token=TOKEN) as store:
        order = store.place_order([Line("concert", quantity, price)], customer, HOLD_SECONDS, key)
        if isinstance(order, Order) and order.state == "held":
            paid = charge(card, order.total, order.number, key)
            settle = store.confirm if paid else store.cancel
            order = settle(order.number, key)  # after a restore, the number alone is ambiguous

    if isinstance(order, Unknown):
        return {"error": order.reason}, 503
    if isinstance(order, Refused):
        return {"error": order.state or order.reason}, 409
    return {"order": order.number, "state": order.state}, 200 if order.state == "confirmed" else 409
