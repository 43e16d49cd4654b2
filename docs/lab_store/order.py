"""A replica of the order service. Usage: python order.py ID."""

import sys
import threading
from contextlib import suppress
from typing import Any

import requests
from common import CATALOG, REPLICAS, Reply, call, error, load, save
from flask import Flask, request

ID = int(sys.argv[1])
PEERS = [port for replica, port in REPLICAS.items() if replica != ID]

app = Flask(__name__)
lock = threading.RLock()
orders = load(f"order-{ID}", {})  # by number, which is a string in JSON


def store(new: dict[str, Any]) -> None:
    """Add orders to this replica's database."""
    with lock:
        orders.update(new)
        save(f"order-{ID}", orders)


@app.post("/orders")
def buy() -> Reply:
    """As the leader: deduct the stock, number the order, and send it to the followers."""
    name, quantity = request.json.get("name"), request.json.get("quantity")
    if not isinstance(quantity, int) or quantity < 1:
        return error(400, "quantity must be a positive integer")
    body, status = call(CATALOG, "/deduct", {"name": name, "quantity": quantity})
    if "error" in body:
        return body, status
    with lock:
        number = max(map(int, orders), default=0) + 1
        new = {str(number): {"number": number, "name": name, "quantity": quantity}}
        store(new)
    for peer in PEERS[1:]:  # everyone but the leader
        with suppress(requests.ConnectionError):
            call(peer, "/replica", new)
    return {"data": {"order_number": number}}, 200


@app.get("/orders/<number>")
def lookup(number: str) -> Reply:
    """An order."""
    return ({"data": orders[number]}, 200) if number in orders else error(404, "order not found")


@app.post("/replica")
def replicate() -> Reply:
    """As a follower: store the leader's new order."""
    store(request.json)
    return {}, 200


@app.get("/replica")
def all_orders() -> Reply:
    """This replica's database."""
    with lock:
        return dict(orders), 200


@app.get("/ping")
def ping() -> Reply:
    """The health check."""
    return {}, 200


app.run(port=REPLICAS[ID])
