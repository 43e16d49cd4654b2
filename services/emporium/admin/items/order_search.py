"""Reads filtered lists of orders for the commands, with progress."""

import csv
import io
import re
from collections.abc import Callable, Iterator, Mapping
from http import HTTPStatus
from itertools import islice
from typing import Any

from emporium.admin.items.responses import require_field
from emporium.client._paths import path_to
from emporium.client.http_client import Client
from emporium.core.contracts.rules import order_cursors

Progress = Callable[[str], None]
PAGE = 256
_CSV = "/v1/orders.csv"


def read_page(store: Client, route: str, **query: object) -> dict[str, Any]:
    """Fetch one page of orders from `route`. Raises StoreError, also if the query is rejected."""
    page = store.get(path_to(route, **query))
    require_field(page, "orders", "cannot list the orders")
    return page


def scan(
    store: Client,
    query: Mapping[str, object],
    progress: Progress = lambda _: None,
    *,
    newest_first: bool = False,
) -> Iterator[dict[str, Any]]:
    """Yield the orders that match `query`, fetching pages as needed. Empty parameters are omitted.
    Raises StoreError."""
    route, cursor = ("/v1/ledger", "before") if newest_first else ("/v1/orders", "after")
    given = {name: value for name, value in query.items() if value}
    while True:
        page = read_page(store, route, **given)
        yield from page["orders"]
        if not page["next"]:
            return
        given |= {cursor: page["next"], "at": page.get("at")}
        _, reached = order_cursors.unpack(page["next"])
        left = reached - 1 if newest_first else page["watermark"] - reached
        progress(f"Searching the orders: {left:,} left")


def state_times(store: Client, number: int) -> dict[str, str]:
    """The time at which an order entered each of its states so far. Raises StoreError."""
    response = store.get(path_to("/v1/orders/{}/history", number))
    require_field(response, "history", f"order {number}")
    return {each["state"]: each["at"] for each in response["history"]}


def csv_rows(store: Client, query: Mapping[str, object]) -> Iterator[dict[str, str]]:
    """Yield rows of `/v1/orders.csv`, which unlike the lists has the orders' times. No request is
    retried, so the rows end early if a page fails."""
    path, columns = path_to(_CSV, **query, limit=PAGE), None
    while (page := store.attempt("GET", path)[0]) and page.status == HTTPStatus.OK:
        yield from (rows := csv.DictReader(io.StringIO(page.content.get("csv", "")), columns))
        if not (link := re.search(r"\?[^>]*", page.headers.get("Link", ""))):
            return
        path, columns = _CSV + link[0], rows.fieldnames


def newest_orders(
    store: Client, count: int, filters: dict[str, str], progress: Progress
) -> list[dict[str, Any]]:
    """Fetch the `count` newest orders that match `filters`, newest first. Raises StoreError."""
    query = filters | {"limit": str(PAGE if any(filters.values()) else min(PAGE, count))}
    return list(islice(scan(store, query, progress, newest_first=True), count))
