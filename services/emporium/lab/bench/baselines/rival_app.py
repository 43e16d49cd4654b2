"""A conventional shop as a benchmark baseline: Flask with PostgreSQL and Redis.

`python -m emporium.lab.bench.baselines.rival_app` serves two routes, with the same gunicorn
options as the store's roles. An item lookup reads from Redis, and from the database on a miss. A
purchase is one transaction, with a unique constraint on the client's idempotency key.
"""

import importlib
import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from flask import Flask, Response, request

from emporium.core.ops.config import settings
from emporium.lab.bench.baselines.bare_app import BareServer

CONNECTIONS = 32
DATABASE, CACHE = "RIVAL_DATABASE", "RIVAL_CACHE"  # environment variables: a DSN and a Redis port
TAKE = "UPDATE items SET stock = stock - %s WHERE item = %s AND stock >= %s"
RECORD = """INSERT INTO orders (item, quantity, request_id) VALUES (%s, %s, %s)
    ON CONFLICT (request_id) DO NOTHING RETURNING number"""


def create_app() -> Flask:
    """Create the app, connected to the database and the cache given in the environment."""
    pool = importlib.import_module("psycopg2.pool")
    # psycopg2 closes every returned connection above the minimum, so the pool has a fixed size.
    connections = pool.ThreadedConnectionPool(CONNECTIONS, CONNECTIONS, os.environ[DATABASE])
    cache = importlib.import_module("redis").Redis(port=int(os.environ[CACHE]))
    app = Flask(__name__, static_folder=None)

    @contextmanager
    def transaction() -> Iterator[Any]:
        connection = connections.getconn()
        try:
            with connection, connection.cursor() as cursor:
                yield cursor
        finally:
            connections.putconn(connection)

    @app.get("/v1/items/<item>")
    def look_up(item: str) -> Response:
        cache_entry = cache.get(item)
        if cache_entry is None:
            with transaction() as cursor:
                cursor.execute("SELECT title, stock FROM items WHERE item = %s", (item,))
                title, stock = cursor.fetchone()
            cache_entry = json.dumps({"item": item, "title": title, "stock": stock})
            cache.set(item, cache_entry)
        return Response(cache_entry, content_type="application/json")

    @app.post("/v1/orders")
    def place_order() -> tuple[dict[str, Any], int]:
        wanted, request_id = request.get_json(), request.headers["Idempotency-Key"]
        item, quantity = wanted["item"], wanted["quantity"]
        with transaction() as cursor:
            cursor.execute(TAKE, (quantity, item, quantity))
            if not cursor.rowcount:
                return {"detail": "out of stock"}, 409
            cursor.execute(RECORD, (item, quantity, request_id))
            row = cursor.fetchone()
            if row is None:
                cursor.connection.rollback()
                return {"detail": "recorded before"}, 200
        cache.delete(item)
        return {"number": row[0], "item": item, "request_id": request_id}, 201

    return app


class RivalServer(BareServer):
    """Serves this app with the gunicorn configuration of `BareServer`."""

    def load(self) -> Any:
        """Create the Flask app. gunicorn calls this in the worker process."""
        return create_app()


def main() -> int:
    """Run the server until it receives a stop signal."""
    RivalServer(settings.read(dict(os.environ), "client")).run()
    return 0


if __name__ == "__main__":
    sys.exit(main())
