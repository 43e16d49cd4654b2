"""`availability`: show how many units of each item can be bought now."""

import argparse
import json
from dataclasses import asdict

from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import operator_of
from emporium.cli.shared.amounts import decimals_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json
from emporium.client.catalog import Availability
from emporium.core.contracts.rules.prices import format_price


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("availability")
    add_routes(parser, "")
    parser.add_argument("items", nargs="*", metavar="ITEM", help="item IDs (default: all items)")
    add_json(parser)
    parser.set_defaults(run=show)


def show(arguments: argparse.Namespace, console: Console) -> int:
    """Print a row for each item."""
    with operator_of(arguments) as store:
        found = store.availability(arguments.items or [each.item for each in store.items()])
        decimals = decimals_of(store)
    if arguments.json:
        console.line(json.dumps([asdict(each) for each in found], indent=1))
        return 0
    rows = [
        (each.item, str(each.available), format_price(each.price, decimals), _reason(each))
        for each in found
    ]
    console.table(("item", "available", "price", "reason"), rows)
    return 0


def _reason(item: Availability) -> str:
    match item.reason:
        case "sale_not_started":
            return f"the sale starts at {item.sale_starts_at}"
        case "sale_ended":
            return f"the sale ended at {item.sale_ends_at}"
        case _:
            text = (item.reason or "").replace("_", " ")
            return f"{text}; held units may return" if item.may_return else text
