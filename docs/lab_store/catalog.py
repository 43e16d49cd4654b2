"""The catalog service keeps the stock."""

import threading
import time
from contextlib import suppress

import requests
from common import CATALOG, FRONTEND, Reply, call, error, load, save
from flask import Flask, request

app = Flask(__name__)
lock = threading.Lock()
stock = load("catalog", {"Tux": 100, "Whale": 100, "Lego": 100})


@app.get("/products/<name>")
def lookup(name: str) -> Reply:
    """A toy and its stock."""
    toy = {"name": name, "price": 19.99, "quantity": stock[name]}
    time.sleep(0.3)  # a slow network, which is the reason for the frontend's cache
    return {"data": toy}, 200


@app.post("/deduct")
def deduct() -> Reply:
    """Reduce a toy's stock, if there is enough."""
    name, quantity = request.json["name"], request.json["quantity"]
    if name not in stock:
        return error(404, "product not found")
    left = stock[name] - quantity
    if left < 0:
        return error(409, "not enough stock")
    with lock:
        time.sleep(0.03)  # a slow disk
        stock[name] = left
        save("catalog", stock)
    call(FRONTEND, "/invalidate", {"name": name})
    return {}, 200


def restock() -> None:
    """Every 10 seconds, refill the toys that are sold out."""
    while True:
        time.sleep(10)
        with lock:
            refilled = {name: 100 for name in stock if stock[name] == 0}
            stock.update(refilled)
            save("catalog", stock)
        for toy in refilled:
            with suppress(requests.ConnectionError):  # a frontend restarts with an empty cache
                call(FRONTEND, "/invalidate", {"name": toy})


threading.Thread(target=restock, daemon=True).start()
app.run(port=CATALOG)
