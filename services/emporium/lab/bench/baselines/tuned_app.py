"""A minimal shop on PostgreSQL (ASGI and asyncpg), which benchmarks use as the tuned baseline.

It implements only the requests of `wrk_workloads` and `_cloud_sale`, and does not validate them.
"""

import asyncio
import importlib
import json
import os
from collections.abc import Awaitable, Callable
from typing import Any

from emporium.lab.bench.baselines import tuned_sql
from emporium.lab.bench.cloud_sale import sql as sale_sql

DATABASE = "TUNED_DATABASE"  # environment variable with a libpq connection string
CONNECTIONS = "TUNED_CONNECTIONS"  # environment variable with the size of the pool
POOL_SIZE = 16

Json = dict[str, Any]
Receive = Callable[[], Awaitable[Json]]
Send = Callable[[Json], Awaitable[None]]
Reply = tuple[int, Json]

OUT_OF_STOCK: Reply = (409, {"detail": "out of stock"})


async def _skip_reset(_connection: object) -> None:
    """Do nothing. This replaces the reset query that asyncpg sends when a connection returns to the
    pool, and so saves a round trip."""


async def _read_body(receive: Receive) -> bytes | None:
    """The request body, or None if the client has disconnected."""
    body = b""
    while (message := await receive())["type"] == "http.request":
        body += bytes(message["body"])
        if not message["more_body"]:
            return body
    return None


class TunedApp:
    """The ASGI application; uvicorn calls the class as a factory."""

    def __init__(self) -> None:
        self._asyncpg = importlib.import_module("asyncpg")
        self._pool: Any = None
        self._size = int(os.environ.get(CONNECTIONS, POOL_SIZE))
        # Limit the concurrent orders, so that some pool connections can stay free for
        # confirmations. Unlike asyncpg's pool, the semaphore serves its waiters first in, first
        # out.
        self._orders = asyncio.Semaphore(int(os.environ.get(sale_sql.HOLD_CONNECTIONS, self._size)))

    async def __call__(self, scope: Json, receive: Receive, send: Send) -> None:
        """Serve one request, or the lifespan protocol."""
        if scope["type"] == "lifespan":
            await self._lifespan(receive, send)
            return
        path = scope["path"]
        if scope["method"] == "GET":
            row = await self._pool.fetchrow(tuned_sql.READ_ITEM, path.removeprefix("/v1/items/"))
            status, document = (200, dict(row)) if row else (404, {"detail": "unknown item"})
        else:
            body = await _read_body(receive)
            if body is None:
                return
            key = dict(scope["headers"])[b"idempotency-key"].decode()
            if path == "/v1/orders":
                order = json.loads(body)
                place = self._place_cart if "lines" in order else self._place_order
                async with self._orders:
                    status, document = await place(order, key)
            else:
                status, document = await self._confirm(int(path.split("/")[3]), key)
        payload = json.dumps(document).encode()
        headers = [
            (b"content-type", b"application/json"),
            (b"content-length", b"%d" % len(payload)),
        ]
        await send({"type": "http.response.start", "status": status, "headers": headers})
        await send({"type": "http.response.body", "body": payload})

    async def _lifespan(self, receive: Receive, send: Send) -> None:
        await receive()
        options = dict(pair.split("=") for pair in os.environ[DATABASE].split())
        self._pool = await self._asyncpg.create_pool(
            "postgresql://{user}@{host}:{port}/{dbname}".format_map(options),
            min_size=self._size,
            max_size=self._size,
            reset=_skip_reset,
        )
        await send({"type": "lifespan.startup.complete"})
        await receive()
        self._pool.terminate()
        await send({"type": "lifespan.shutdown.complete"})

    async def _place_order(self, order: Json, key: str) -> Reply:
        status = 201
        try:
            number = await self._pool.fetchval(
                tuned_sql.PLACE_ORDER, order["item"], order["quantity"], key
            )
        except self._asyncpg.UniqueViolationError:
            status, number = 200, await self._pool.fetchval(tuned_sql.FIND_ORDER, key)
        if number is None:
            return OUT_OF_STOCK
        return status, {"number": number, "request_id": key, **order}

    async def _place_cart(self, cart: Json, key: str) -> Reply:
        lines = sorted((line["item"], line["quantity"]) for line in cart["lines"])
        items, quantities = zip(*lines, strict=True)
        hold_seconds = cart.get("hold_seconds")
        status, state = 201, "held" if hold_seconds else "confirmed"
        values = items, quantities, key, state, hold_seconds
        try:
            if customer := cart.get("customer"):
                number = await self._pool.fetchval(sale_sql.PLACE_CART, *values, customer)
            else:
                number = await self._pool.fetchval(tuned_sql.PLACE_CART, *values)
        except self._asyncpg.UniqueViolationError:
            status = 200
            number, state = await self._pool.fetchrow(tuned_sql.FIND_CART, key)
        except self._asyncpg.RaiseError:
            return OUT_OF_STOCK
        return status, {"number": number, "request_id": key, "state": state, **cart}

    async def _confirm(self, number: int, key: str) -> Reply:
        if await self._pool.fetchval(tuned_sql.CONFIRM_CART, number, key) is None:
            return 409, {"detail": "no such hold"}
        return 200, {"number": number, "request_id": key, "state": "confirmed"}
