"""The commands that list a running store's items and orders, and add or change one item."""

from __future__ import annotations

import argparse
import dataclasses
import json
from collections import deque
from itertools import islice
from typing import Any

from emporium.admin._importing.earlier_sales import overfull
from emporium.admin._importing.open_users import after_write
from emporium.admin._items.order_search import Progress, indirect_orders, scan
from emporium.cli._selection.options import add_routes, is_remote
from emporium.cli._selection.store_client import idempotency_key, nonempty_text, operator_of
from emporium.cli._shared import item_changes, shop_output
from emporium.cli._shared.amounts import amount, decimals_of, minor_units
from emporium.cli._shared.attribute_options import add_options, values_of
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands, add_json
from emporium.client.http_client import Client
from emporium.contracts._messages.catalog_requests import MOST_STOCK
from emporium.contracts._messages.shop_requests import ORDER_STATES
from emporium.contracts._rules.attributes import ITEM_ATTRIBUTES
from emporium.contracts._rules.limits import ITEM_ID, LAST_NUMBER
from emporium.contracts._rules.prices import format_price
from emporium.editions.money import LARGEST_CENTS, text_as_cents
from emporium.local.errors import CommandLineError, LocalError
from emporium.ops.config.arguments import whole_number

MOST_PIECES = 1_000_000
MOST_SHOWN = 100_000
PAGE = 256
_ITEM_FIELDS = ("price", "stock", "title", "topic")


def register(commands: Commands) -> None:
    """Add the parsers."""
    items = commands.add_parser("items", help="list items with their stock and price")
    add_routes(items, "")
    items.add_argument(
        "--topic", default="", help="list only the items of this topic (default: all topics)"
    )
    items.add_argument(
        "--search",
        type=nonempty_text,
        default=None,
        metavar="WORDS",
        help="list only items with all these words in their ID, title or topic (default: all)",
    )
    add_json(items)
    items.set_defaults(run=show_items)
    orders = commands.add_parser("orders", help="list the most recent orders, or show one order")
    add_routes(orders, "read")
    orders.add_argument(
        "--last",
        type=whole_number(1, MOST_SHOWN),
        default=20,
        metavar="N",
        help="number of orders to list (default: 20)",
    )
    selection = orders.add_mutually_exclusive_group()
    selection.add_argument(
        "number",
        type=whole_number(1, LAST_NUMBER),
        nargs="?",
        metavar="NUMBER",
        help="show this order with its lines (default: list orders)",
    )
    selection.add_argument(
        "--customer",
        type=nonempty_text,
        metavar="ID",
        help="list only this customer's orders (default: all customers)",
    )
    orders.add_argument(
        "--item",
        type=_item_id,
        action="append",
        help="list only orders with a line of this item; repeatable (default: all items)",
    )
    orders.add_argument(
        "--state", choices=ORDER_STATES, help="list only orders in this state (default: all states)"
    )
    orders.add_argument(
        "--key",
        type=idempotency_key,
        help="idempotency key of order NUMBER, instead of a token (default: none)",
    )
    add_json(orders)
    orders.set_defaults(run=show_orders)
    restock = commands.add_parser(
        "restock", help="adjust an item's stock or capacity (negative to reduce it)"
    )
    add_routes(restock, "manage")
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
    add_routes(price, "manage")
    price.add_argument("item", metavar="ITEM", help="item ID, as listed by `emporium items`")
    price.add_argument("cents", type=amount, metavar="AMOUNT", help="the new price, such as 12.50")
    add_json(price)
    price.set_defaults(run=set_price)
    add = commands.add_parser("add-item", help="add an item to a running store")
    _add_item_fields(add, is_new=True)
    add.set_defaults(run=add_item)
    edit = commands.add_parser("edit-item", help="change an item, or start or stop selling it")
    _add_item_fields(edit, is_new=False)
    edit.add_argument(
        "--deduct",
        action="store_true",
        help="deduct earlier sales from the stock of the items in --uses that have no capacity",
    )
    edit.set_defaults(run=edit_item)


def _add_item_fields(parser: argparse.ArgumentParser, *, is_new: bool) -> None:
    def option(name: str, meaning: str, initial: str, **options: Any) -> None:
        default = initial if is_new else "unchanged"
        text = f"{meaning} (default: {default})" if default else f"{meaning} (required)"
        parser.add_argument(name, required=not default, help=text, **options)

    add_routes(parser, "manage")
    units = whole_number(0, MOST_STOCK)
    parser.add_argument("item", type=_item_id, metavar="ITEM", help="item ID")
    option("--price", "unit price, such as 12.50", "", type=amount, metavar="AMOUNT")
    option(
        "--stock",
        "units that can be bought, excluding held units",
        "none; pass --capacity instead",
        type=units,
        metavar="N",
    )
    option("--title", "name shown to customers", "the ID")
    option("--topic", "category", "none")
    add_options(parser, ITEM_ATTRIBUTES, is_new=is_new)
    add_json(parser)


def _item_id(text: str) -> str:
    if not ITEM_ID.fullmatch(text):
        raise argparse.ArgumentTypeError(
            f"{text!r} must be 1 to 64 characters from A-Z a-z 0-9 . _ -, starting with a letter"
            " or digit"
        )
    return text


def cents(text: str) -> int:
    """The argument type of a price with two decimal places."""
    try:
        return text_as_cents(text)
    except ValueError:
        raise argparse.ArgumentTypeError(
            f"{text!r} must be an amount such as 12.50, from 0 to {format_price(LARGEST_CENTS)}"
        ) from None


def _orders(
    store: Client, count: int, filters: dict[str, str], progress: Progress
) -> list[dict[str, Any]]:
    """The newest orders, newest first. Raises StoreError."""
    if filters.get("customer"):  # `/v1/ledger` has this filter only from feature level 5 on
        return list(deque(scan(store, filters, progress), maxlen=count))[::-1]
    query = filters | {"limit": str(PAGE if any(filters.values()) else min(PAGE, count))}
    return list(islice(scan(store, query, progress, newest_first=True), count))


def show_items(arguments: argparse.Namespace, console: Console) -> int:
    """Print all items, page by page."""
    with operator_of(arguments) as store:
        items = store.search(getattr(arguments, "search", None) or "", arguments.topic)
        decimals = decimals_of(store)
    if arguments.json:
        console.line(json.dumps([dataclasses.asdict(each) for each in items], indent=1))
        return 0
    shop_output.print_items(console, items, decimals=decimals)
    lacking = (each for each in items if getattr(each, "uncounted_units", None))
    item_changes.warn(overfull(dataclasses.asdict(each)) for each in lacking)
    return 0


def show_orders(arguments: argparse.Namespace, console: Console) -> int:
    """Print the newest orders, the newest first."""
    number, customer, key = map(vars(arguments).get, ("number", "customer", "key"))
    items, state = vars(arguments).get("item") or [], vars(arguments).get("state")
    if number and (items or state):
        raise CommandLineError("--item and --state cannot be combined with an order NUMBER")
    if number:
        return _show_order(arguments, console)
    if key:
        raise CommandLineError("--key needs an order NUMBER")
    with operator_of(arguments) as store:
        item_changes.warn(indirect_orders(store, items).values())
        filters = {"customer": customer or "", "item": ",".join(items), "state": state or ""}
        orders = _orders(store, arguments.last, filters, console.progress)
        decimals = decimals_of(store)
    if arguments.json:
        console.line(json.dumps(orders, indent=1))
        return 0
    shop_output.print_orders(console, orders, decimals)
    return 0


def _show_order(arguments: argparse.Namespace, console: Console) -> int:
    with operator_of(arguments) as store:
        order = store.order(arguments.number, request_id=arguments.key or "")
        decimals = decimals_of(store)
    if order is None:
        hint = "a private order needs its --key or a --token-file" if is_remote(arguments) else ""
        raise LocalError(f"order {arguments.number} was not found", hint)
    shop_output.print_order(console, order, as_json=arguments.json, decimals=decimals)
    return 0


def _item_fields(arguments: argparse.Namespace) -> dict[str, Any]:
    fields = {name: getattr(arguments, name) for name in _ITEM_FIELDS}
    return fields | values_of(arguments, ITEM_ATTRIBUTES)


def add_item(arguments: argparse.Namespace, console: Console) -> int:
    """Create an item, and print it."""
    if (arguments.stock is None) == (vars(arguments).get("capacity") in (None, "")):
        raise CommandLineError("pass either --stock for goods or --capacity for seats")
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        fields = _item_fields(arguments) | {"price": minor_units(arguments.price, decimals)}
        item = store.create_item(arguments.item, **fields)
        item_changes.warn(after_write(store, item, fields, is_new=True))
    shop_output.print_item(console, item, as_json=arguments.json, decimals=decimals)
    return 0


def edit_item(arguments: argparse.Namespace, console: Console) -> int:
    """Change an item, and print it."""
    fields = _item_fields(arguments)
    deduct = bool(vars(arguments).get("deduct"))
    if deduct and not fields["uses"]:
        raise CommandLineError("--deduct needs --uses; a used item has --deduct-earlier-sales")
    if all(value is None for value in fields.values()):
        options = ", ".join(f"--{name.replace('_', '-')}" for name in fields)
        raise CommandLineError(f"nothing to change; pass at least one of {options}")
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        fields["price"] = minor_units(arguments.price, decimals)
        item = item_changes.edit(store, arguments.item, fields, deduct=deduct)
        item_changes.warn(after_write(store, item, fields))
    shop_output.print_item(console, item, as_json=arguments.json, decimals=decimals)
    return 0


def restock_item(arguments: argparse.Namespace, console: Console) -> int:
    """Add pieces, and print the new stock."""
    with operator_of(arguments) as store:
        item = item_changes.restock(store, arguments.item, arguments.pieces)
    if arguments.json:
        console.line(json.dumps(item))
    else:
        seats = "".join(
            f", {name} {item[name]}" for name in ("capacity", "occupied") if name in item
        )
        console.line(f"{item['title']}: {item['stock']} in stock{seats}")
    return 0


def set_price(arguments: argparse.Namespace, console: Console) -> int:
    """Set the price, and print it."""
    with operator_of(arguments) as store:
        decimals = decimals_of(store)
        item = store.change(arguments.item, price=minor_units(arguments.cents, decimals))
    text = f"{item['title']}: the price is {format_price(item['price'], decimals)}"
    console.line(json.dumps(item) if arguments.json else text)
    return 0
