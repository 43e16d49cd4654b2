"""The frontend caches toys, and forwards orders to the leader of the order replicas."""

import threading
from contextlib import suppress

import requests
from common import CATALOG, FRONTEND, REPLICAS, Reply, call, error
from flask import Flask, request

app = Flask(__name__)
lock = threading.Lock()
cache: dict[str, Reply] = {}


@app.get("/products/<name>")
def lookup(name: str) -> Reply:
    """A toy, from the cache if possible."""
    key = f"/products/{name}"
    with lock:
        if key in cache:
            return cache[key]
    reply = call(CATALOG, key)
    with lock:
        if "data" in reply[0]:
            cache[key] = reply
    return reply


@app.post("/invalidate")
def invalidate() -> Reply:
    """The catalog calls this after a toy's stock has changed."""
    key = request.json["name"]
    with lock:
        cache.pop(key, None)
    return {}, 200


def elect() -> int:
    """The port of the reachable replica with the highest ID."""
    for port in REPLICAS.values():
        with suppress(requests.ConnectionError):
            call(port, "/ping")
            return port
    raise requests.ConnectionError("all order replicas are down")


@app.post("/orders")
@app.get("/orders/<_number>")
def forward(_number: str = "") -> Reply:
    """Pass a purchase or an order query to the leader."""
    body = request.json if request.method == "POST" else None
    try:
        return call(app.config["leader"], request.path, body)
    except requests.ConnectionError:
        return error(503, "the order service is down")


app.config["leader"] = elect()
app.run(port=FRONTEND)
