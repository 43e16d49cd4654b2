"""`items`, `orders`, `restock`, `price`: list and change what a running store sells."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
from collections.abc import Iterator
from typing import Any

from emporium.cli.console import Console
from emporium.cli.options import Commands, add_data, add_json, folder_of
from emporium.client.http_client import Client, StoreError
from emporium.contracts.prices import format_price
from emporium.editions.money import LARGEST_CENTS, text_as_cents
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher
from emporium.ops.config.arguments import whole_number

MOST_PIECES = 1_000_000
MOST_SHOWN = 100_000
DEADLINE_S = 10.0
PAGE = 256


def register(commands: Commands) -> None:
    """Add the parsers."""
    items = commands.add_parser("items", help="list items with their stock and price")
    add_data(items)
    items.add_argument(
        "--topic", default="", help="list only the items of this topic (default: all topics)"
    )
    add_json(items)
    items.set_defaults(run=show_items)
    orders = commands.add_parser("orders", help="list the most recent orders")
    add_data(orders)
    orders.add_argument(
        "--last",
        type=whole_number(1, MOST_SHOWN),
        default=20,
        metavar="N",
        help="number of orders to list (default: 20)",
    )
    add_json(orders)
    orders.set_defaults(run=show_orders)
    restock = commands.add_parser("restock", help="adjust an item's stock (negative to reduce it)")
    add_data(restock)
    restock.add_argument("item", metavar="ITEM", help="item ID, as listed by `emporium items`")
    restock.add_argument(
        "pieces",
        type=whole_number(-MOST_PIECES, MOST_PIECES),
        metavar="N",
        help="number of units to add; a negative number removes units",
    )
    add_json(restock)
    restock.set_defaults(run=restock_item)
    price = commands.add_parser("price", help="set an item's price")
    add_data(price)
    price.add_argument("item", metavar="ITEM", help="item ID, as listed by `emporium items`")
    price.add_argument("cents", type=_cents, metavar="AMOUNT", help="the new price, such as 12.50")
    add_json(price)
    price.set_defaults(run=set_price)


def _cents(text: str) -> int:
    try:
        return text_as_cents(text)
    except ValueError:
        raise argparse.ArgumentTypeError(
            f"{text!r} must be an amount such as 12.50, from 0 to {format_price(LARGEST_CENTS)}"
        ) from None


@contextlib.contextmanager
def operator_of(arguments: argparse.Namespace) -> Iterator[Client]:
    """A client of the running store, with the operator's token. Raises LocalError, also for a
    StoreError inside the block."""
    folder = folder_of(arguments)
    frontends = [each.url for each in Launcher.running(folder).plan.of("frontend")]
    try:
        with Client(frontends, token=folder.token(), retry_s=DEADLINE_S, direct=True) as client:
            yield client
    except StoreError as error:
        raise LocalError(str(error)) from None


def operate(
    arguments: argparse.Namespace, method: str, path: str, wanted: dict[str, object]
) -> dict[str, Any]:
    """Have a frontend do something, once. Returns its answer. Raises LocalError with its reason."""
    with operator_of(arguments) as store:
        store.get("/v1/cluster")  # fails over to a frontend that is running
        answer, reason = store.attempt(method, path, body=wanted)
    if answer is None or answer.status >= 300:  # noqa: PLR2004 (not a success)
        raise LocalError(reason if answer is None else str(answer.body.get("detail", reason)))
    return answer.body


def _orders(store: Client, count: int) -> list[dict[str, Any]]:
    """The newest orders, the newest first, page by page. Raises StoreError."""
    found: list[dict[str, Any]] = []
    before = 0
    while len(found) < count:
        limit = min(PAGE, count - len(found))
        page = store.get(f"/v1/ledger?before={before}&limit={limit}")
        if "orders" not in page:
            raise StoreError(f"cannot list the orders: {page.get('detail')}")
        found += page["orders"]
        if not page["next"]:
            break
        before = page["next"]
    return found


def show_items(arguments: argparse.Namespace, console: Console) -> int:
    """Print all items, page by page."""
    with operator_of(arguments) as store:
        items = store.items(arguments.topic)
    if arguments.json:
        console.line(json.dumps([dataclasses.asdict(each) for each in items], indent=1))
        return 0
    rows = [[each.item, str(each.stock), format_price(each.price), each.title] for each in items]
    console.table(("item", "stock", "price", "title"), rows)
    return 0


def show_orders(arguments: argparse.Namespace, console: Console) -> int:
    """Print the newest orders, the newest first."""
    with operator_of(arguments) as store:
        orders = _orders(store, arguments.last)
    if arguments.json:
        console.line(json.dumps(orders, indent=1))
        return 0
    names = ("number", "item", "quantity", "side", "price", "committed_at", "request_id")
    shown = [each | {"price": format_price(each["price"])} for each in orders]
    console.table(names, [[str(each[name]) for name in names] for each in shown])
    return 0


def restock_item(arguments: argparse.Namespace, console: Console) -> int:
    """Add pieces, and print the new stock."""
    with operator_of(arguments) as store:
        item = store.change(arguments.item, restock=arguments.pieces)
    if arguments.json:
        console.line(json.dumps(item))
    else:
        console.line(f"{item['title']}: {item['stock']} in stock")
    return 0


def set_price(arguments: argparse.Namespace, console: Console) -> int:
    """Set the price, and print it."""
    with operator_of(arguments) as store:
        item = store.change(arguments.item, price=arguments.cents)
    text = f"{item['title']}: the price is {format_price(item['price'])}"
    console.line(json.dumps(item) if arguments.json else text)
    return 0
