"""`items`: list the items of a running store."""

import argparse
import dataclasses
import json

from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import nonempty_text, operator_of
from emporium.cli.shared import item_changes, shop_output
from emporium.cli.shared.amounts import decimals_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json
from emporium.core.contracts.preview.seat_effects import overfull


def register(commands: Commands) -> None:
    """Add the parser."""
    items = commands.add_parser("items")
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


def show_items(arguments: argparse.Namespace, console: Console) -> int:
    """Print the items that match `--topic` and `--search`."""
    with operator_of(arguments) as store:
        items = store.search(arguments.search or "", arguments.topic)
        decimals = decimals_of(store)
    if arguments.json:
        console.line(json.dumps([dataclasses.asdict(each) for each in items], indent=1))
        return 0
    shop_output.print_items(console, items, decimals=decimals)
    sized = (each for each in items if each.uncounted_units and each.capacity is not None)
    item_changes.warn(
        overfull(x.item, x.capacity or 0, x.occupied or 0, has_uses=bool(x.uses)) for x in sized
    )
    return 0
