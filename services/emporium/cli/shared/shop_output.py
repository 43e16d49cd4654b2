"""Prints items and orders. Optional columns appear only if a row uses them."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

from emporium.cli.shared.attribute_options import default_texts, set_texts, texts_of
from emporium.cli.shared.console import Console
from emporium.client.catalog import ReadItem, with_numbers
from emporium.client.orders import CONFIRMED, Order
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT, json_values
from emporium.core.contracts.rules.attributes import ORDER_ATTRIBUTES, SHOWN_ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import item_values
from emporium.core.contracts.rules.prices import format_price


def print_items(
    console: Console,
    items: Sequence[ReadItem | InitialItem],
    texts: Sequence[str] = ("title",),
    decimals: int = 2,
) -> None:
    """Print a table of items. `texts` names the fields to show in the last columns."""
    rows = [
        (
            each.item,
            "-" if values["capacity"] == NO_OWN_LIMIT else str(each.stock),
            str(each.held if isinstance(each, ReadItem) else 0),
            format_price(each.price, decimals),
            *texts_of(values, SHOWN_ITEM_ATTRIBUTES),
            *(getattr(each, name) for name in texts),
        )
        for each, values in zip(items, map(_values, items), strict=True)
    ]
    optional = {
        "limit" if name == "limit_per_customer" else name: text
        for name, text in default_texts(SHOWN_ITEM_ATTRIBUTES).items()
    }
    header = ("item", "stock", "held", "price", *optional, *texts)
    print_table(console, header, rows, {"held": "0"} | optional)


def _values(item: ReadItem | InitialItem) -> dict[str, Any]:
    return (
        json_values(with_numbers(item), SHOWN_ITEM_ATTRIBUTES)
        if isinstance(item, ReadItem)
        else item_values(item)
    )


def print_item(console: Console, item: ReadItem, *, as_json: bool, decimals: int = 2) -> None:
    """Print one item."""
    if as_json:
        console.line(json.dumps(asdict(item)))
    else:
        print_items(console, [item], ("topic", "title"), decimals)


def print_orders(console: Console, orders: Sequence[Order], decimals: int = 2) -> None:
    """Print one row for each order."""
    has_carts = any(len(each.lines) > 1 for each in orders)
    rows = [
        (
            str(each.number),
            each.item or f"({len(each.lines)} items)",
            str(each.quantity),
            each.side,
            format_price(each.lines[0].price or 0, decimals) if each.item else "-",
            each.committed_at,
            each.request_id or "-",
            format_price(each.total, decimals) if has_carts else "",
            each.state,
            *texts_of(json_values(each, ORDER_ATTRIBUTES), ORDER_ATTRIBUTES),
        )
        for each in orders
    ]
    optional = {"total": "", "state": CONFIRMED} | default_texts(ORDER_ATTRIBUTES)
    header = ("number", "item", "quantity", "side", "price", "committed_at", "request_id")
    print_table(console, (*header, *optional), rows, optional)


def order_document(order: Order) -> dict[str, Any]:
    """Convert an order to the object that `--json` prints."""
    parts = {"lines": order.lines, "used": order.used}
    return asdict(order) | {name: [line._asdict() for line in parts[name]] for name in parts}


def print_order(console: Console, order: Order, *, as_json: bool, decimals: int = 2) -> None:
    """Print one order with its lines."""
    if as_json:
        console.line(json.dumps(order_document(order)))
        return
    until = f" until {order.expires_at}" if order.state == "held" else ""
    console.line(f"Order {order.number}: {order.state}{until}", "bold")
    rows = [
        (item, str(quantity), *(format_price(n * (price or 0), decimals) for n in (1, quantity)))
        for item, quantity, price in order.lines
    ]
    console.table(("item", "quantity", "price", "amount"), rows)
    details = {
        "total": format_price(order.total, decimals),
        **set_texts(order, ORDER_ATTRIBUTES),
        "key": order.request_id,
    }
    for name, value in details.items():
        if value:
            console.line(f"{name.replace('_', ' ').capitalize()}: {value}")


def print_table(
    console: Console,
    header: Sequence[str],
    rows: Sequence[Sequence[str]],
    defaults: Mapping[str, str],
) -> None:
    """Print a table. A column named in `defaults` is omitted if every row has that default."""
    shown = [
        index
        for index, name in enumerate(header)
        if name not in defaults or any(row[index] != defaults[name] for row in rows)
    ]
    console.table([header[at] for at in shown], [[row[at] for at in shown] for row in rows])
