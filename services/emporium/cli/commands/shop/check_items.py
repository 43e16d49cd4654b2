"""`check-items`: validate an item file, and show or convert its items."""

import argparse
import sys
from pathlib import Path

from emporium.cli.shared import shop_output
from emporium.cli.shared.console import Console
from emporium.cli.shared.item_files import add_item_options, read_item_file, write_new
from emporium.cli.shared.options import Commands
from emporium.core.contracts.rules.price_decimals import DEFAULT_DECIMALS, MAX_DECIMALS
from emporium.core.ops.config.arguments import whole_number
from emporium.editions import DEFAULT
from emporium.editions.files import items_as_lines


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("check-items")
    parser.add_argument(
        "items",
        metavar="FILE",
        help="a CSV file, an .xlsx or .ods workbook, or init lines",
    )
    add_item_options(parser)
    parser.add_argument(
        "--topic", default=DEFAULT, help=f"topic of items that have none (default: {DEFAULT})"
    )
    parser.add_argument(
        "--price-decimals",
        type=whole_number(0, MAX_DECIMALS),
        default=DEFAULT_DECIMALS,
        metavar="N",
        help="decimal places of the store's currency (default: %(default)s)",
    )
    parser.add_argument(
        "--currency", default="", metavar="SIGN", help="the store's currency (default: any)"
    )
    parser.add_argument(
        "--output",
        metavar="FILE",
        help="write the items to this new, normalized item file (default: print a table)",
    )
    parser.set_defaults(run=check_items)


def check_items(arguments: argparse.Namespace, console: Console) -> int:
    """Print or write the items, and report on standard error how they were read."""
    decimals = arguments.price_decimals
    found = read_item_file(
        arguments, arguments.topic, decimals=decimals, currency=arguments.currency
    )
    if arguments.output:
        write_new(Path(arguments.output), items_as_lines(found.items, decimals))
    else:
        shop_output.print_items(console, found.items, ("topic", "title"), decimals)
    Console(sys.stderr).line("\n".join(found.summary()))
    return 0
