"""`orders`: list the most recent orders of a running store, or show one order."""

import argparse
import json

from emporium.admin.items.order_search import newest_orders
from emporium.cli.selection.options import add_routes, is_remote
from emporium.cli.selection.store_client import idempotency_key, nonempty_text, operator_of
from emporium.cli.shared import shop_output
from emporium.cli.shared.amounts import decimals_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, item_id
from emporium.client.orders import order_from
from emporium.core.contracts.messages.shop_requests import ORDER_STATES
from emporium.core.contracts.rules.limits import LAST_NUMBER
from emporium.core.ops.config.arguments import whole_number
from emporium.local.errors import CommandLineError, LocalError

MOST_SHOWN = 100_000


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("orders")
    add_routes(parser, "read")
    parser.add_argument(
        "--last",
        type=whole_number(1, MOST_SHOWN),
        default=20,
        metavar="N",
        help="number of orders to list (default: 20)",
    )
    selection = parser.add_mutually_exclusive_group()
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
    parser.add_argument(
        "--reference",
        type=nonempty_text,
        metavar="TEXT",
        help="list only orders with exactly this reference (default: all orders)",
    )
    parser.add_argument(
        "--search",
        type=nonempty_text,
        metavar="TEXT",
        help="list only orders whose reference is this text, or whose customer contains it in any"
        " letter case; slower than --reference (default: all orders)",
    )
    parser.add_argument(
        "--item",
        type=item_id,
        action="append",
        help="list only orders of this item, or of items that use it; repeatable (default: all)",
    )
    parser.add_argument(
        "--state", choices=ORDER_STATES, help="list only orders in this state (default: all states)"
    )
    parser.add_argument(
        "--key",
        type=idempotency_key,
        help="idempotency key of order NUMBER, which must match (default: none)",
    )
    add_json(parser)
    parser.set_defaults(run=show_orders)


def show_orders(arguments: argparse.Namespace, console: Console) -> int:
    """Print the newest orders, the newest first."""
    number, key, items = arguments.number, arguments.key, arguments.item or []
    filters = {name: vars(arguments)[name] or "" for name in ("customer", "reference", "state")}
    filters |= {"item": ",".join(items), "q": arguments.search or ""}
    if number and any(filters.values()):
        raise CommandLineError(
            "--reference, --search, --item and --state cannot be combined with an order NUMBER"
        )
    if number:
        return _show_order(arguments, console)
    if key:
        raise CommandLineError("--key needs an order NUMBER")
    with operator_of(arguments) as store:
        for item in items:
            store.lookup(item)  # fails for an unknown item
        orders = newest_orders(store, arguments.last, filters, console.progress)
        decimals = decimals_of(store)
    if arguments.json:
        console.line(json.dumps(orders, indent=1))
        return 0
    shop_output.print_orders(console, [*map(order_from, orders)], decimals)
    return 0


def _show_order(arguments: argparse.Namespace, console: Console) -> int:
    with operator_of(arguments) as store:
        order = store.order(arguments.number, request_id=arguments.key)
        decimals = decimals_of(store)
    if order is None:
        hint = "a private order needs its --key or a --token-file" if is_remote(arguments) else ""
        raise LocalError(f"order {arguments.number} was not found", hint)
    shop_output.print_order(console, order, as_json=arguments.json, decimals=decimals)
    return 0
