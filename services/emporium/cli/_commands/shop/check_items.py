"""`check-items`, and the options that say how to read an item file."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from emporium.cli._shared import shop_output
from emporium.cli._shared.console import Console
from emporium.cli._shared.option_groups import ITEM_FILE
from emporium.cli._shared.options import Commands
from emporium.contracts._messages.catalog_requests import MOST_STOCK
from emporium.contracts._rules.price_decimals import DEFAULT_DECIMALS, MAX_DECIMALS
from emporium.editions import DEFAULT
from emporium.editions.files import FileError, items_as_lines
from emporium.editions.item_files import reader
from emporium.editions.item_files.columns import FIELDS, checked_choices
from emporium.editions.item_files.drafts import ItemFile, ReadOptions
from emporium.local.errors import CommandLineError, LocalError
from emporium.ops.config.arguments import whole_number


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("check-items", help="validate an item file and show its items")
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
        "--output",
        metavar="FILE",
        help="write the items to this new, normalized item file (default: print a table)",
    )
    parser.set_defaults(run=check_items)


def add_item_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that `read_item_file` uses."""
    group = parser.add_argument_group(ITEM_FILE)
    group.add_argument(
        "--column",
        type=_column,
        action="append",
        default=[],
        metavar="FIELD=NAME",
        help=f"read a field ({', '.join(FIELDS)}) from this column of the item file; repeatable"
        " (default: detected from the header row)",
    )
    group.add_argument(
        "--ignore-column",
        action="append",
        default=[],
        metavar="NAME",
        help="read the item file as if it lacked this column; repeatable (default: none)",
    )
    group.add_argument(
        "--sheet",
        metavar="NAME",
        help="read this sheet of a workbook (default: the first visible sheet with a header row)",
    )
    group.add_argument(
        "--strict",
        action="store_true",
        help="load nothing if a column or sheet of the item file is not used (default: warn)",
    )
    group.add_argument(
        "--round-prices",
        action="store_true",
        help="round prices that have too many decimal places, half up (default: reject them)",
    )
    group.add_argument(
        "--apply-discounts",
        action="store_true",
        help="also apply sale prices and discounts that have dates, or that accompany a list price"
        " or --column price=NAME",
    )
    group.add_argument(
        "--skip-invalid",
        action="store_true",
        help="load the valid rows of the item file and list the others (default: load nothing)",
    )
    group.add_argument(
        "--stock",
        type=whole_number(0, MOST_STOCK),
        metavar="N",
        help="initial stock of every item that is not marked as sold out (default: as in the item"
        " file)",
    )
    group.add_argument(
        "--decimal-mark",
        choices=(".", ","),
        metavar="MARK",
        help="decimal mark of the item file, '.' or ',', for numbers such as 1,299 (default: as in"
        " the file's other numbers)",
    )
    group.add_argument(
        "--encoding",
        metavar="NAME",
        help="encoding of the item file, such as cp1251 (default: Unicode or Windows-1252)",
    )


def _column(text: str) -> tuple[str, str]:
    field, _, name = text.partition("=")
    try:
        return checked_choices({field: name}).popitem()
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"expected FIELD=NAME: {error}") from None


def read_item_file(
    arguments: argparse.Namespace,
    topic: str,
    *,
    is_import: bool = False,
    decimals: int = 2,
    capacities: bool = False,
) -> ItemFile:
    """Read the file that the command line names. Raises LocalError."""
    columns = dict(arguments.column)
    for field, name in arguments.column:
        if columns[field] != name:
            raise CommandLineError(f"--column {field} is both {name!r} and {columns[field]!r}")
    adds, sets = map(vars(arguments).get, ("add_stock", "set_stock"))
    options = ReadOptions(
        topic,
        columns,
        arguments.stock,
        arguments.decimal_mark or "",
        arguments.encoding or "",
        is_import,
        # A caller's namespace may predate these options.
        skip_invalid=getattr(arguments, "skip_invalid", False),
        apply_discounts=getattr(arguments, "apply_discounts", False),
        ignored_columns=tuple(getattr(arguments, "ignore_column", ())),
        strict=getattr(arguments, "strict", False),
        sheet=getattr(arguments, "sheet", None) or "",
        round_prices=getattr(arguments, "round_prices", False),
        price_decimals=decimals,
        capacities=capacities,
        stock_use="add" if adds else "set" if sets else "",
    )
    try:
        return reader.read(arguments.items, options)
    except FileError as error:
        raise LocalError(str(error)) from None


def check_items(arguments: argparse.Namespace, console: Console) -> int:
    """Print or write the items, and report on standard error how they were read."""
    decimals = getattr(arguments, "price_decimals", DEFAULT_DECIMALS)
    found = read_item_file(arguments, arguments.topic, decimals=decimals, capacities=True)
    if arguments.output:
        write_new(Path(arguments.output), items_as_lines(found.items, decimals))
    else:
        shop_output.print_items(console, found.items, ("topic", "title"), decimals)
    Console(sys.stderr).line("\n".join(found.summary()))
    return 0


def write_new(path: Path, text: str) -> None:
    """Create a file; an existing one is never replaced. Raises LocalError."""
    try:
        path.touch(exist_ok=False)
        try:
            path.write_text(text, "utf-8")
        except OSError:
            path.unlink()
            raise
    except OSError as error:
        raise LocalError(f"{path}: {error.strerror}") from None
