"""Reads filtered lists of orders for the commands, with progress."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final
from urllib.parse import urlencode

from emporium.cli.console import Console
from emporium.client.http_client import Client, StoreError

Progress = Callable[[str], None]
_LOG_INTERVAL_S: Final = 5.0
_NAMED_USERS: Final = 25


@contextmanager
def progress_line() -> Iterator[Progress]:
    """Progress on standard error: one line on a terminal, and occasional lines in a log."""
    status, due = Console(sys.stderr), time.monotonic() + _LOG_INTERVAL_S

    def log(text: str) -> None:
        nonlocal due
        if text and time.monotonic() >= due:
            due = time.monotonic() + _LOG_INTERVAL_S
            status.line(text)

    try:
        yield status.progress if status.stream.isatty() else log
    finally:
        status.progress("")


def scan(
    store: Client,
    query: Mapping[str, object],
    progress: Progress = lambda _: None,
    *,
    newest_first: bool = False,
) -> Iterator[dict[str, Any]]:
    """The orders of a list, read on demand. Empty parameters are omitted. Raises StoreError."""
    route, cursor = ("/v1/ledger", "before") if newest_first else ("/v1/orders", "after")
    given = {name: value for name, value in query.items() if value}
    while True:
        page = store.get(f"{route}?{urlencode(given)}")
        if "orders" not in page:
            raise StoreError(f"cannot list the orders: {page.get('detail')}")
        yield from page["orders"]
        if not (reached := page.get("next")):
            return
        given[cursor] = reached
        left = reached - 1 if newest_first else page["watermark"] - reached
        progress(f"Searching the orders: {left:,} left")


def indirect_orders(store: Client, items: Sequence[str]) -> dict[str, str]:
    """A warning for each of these items that other items use. Raises StoreError, also for an
    unknown item."""
    users: dict[str, list[str]] = {store.lookup(item).item: [] for item in items}
    for other in store.items() if items else ():
        for used in getattr(other, "uses", None) or ():
            if used in users and other.item not in users:
                users[used].append(other.item)
    return {
        item: f"orders that only use {item} are not included; it is used by"
        f" {' '.join(names[:_NAMED_USERS])}{' and others' * (len(names) > _NAMED_USERS)}"
        for item, names in users.items()
        if names
    }
