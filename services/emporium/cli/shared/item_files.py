"""Reads and writes item files for `check-items`, `import` and `up`, and declares the options."""

import argparse
from collections.abc import Callable, Collection
from pathlib import Path

from emporium.cli.shared.option_groups import ITEM_FILE
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages.catalog_requests import MOST_STOCK
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import reader
from emporium.editions.item_files.columns.columns import FIELDS, checked_choices
from emporium.editions.item_files.drafts import ItemFile
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.item_files.values.times import zone_of
from emporium.local.errors import CommandLineError, LocalError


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
        help="read this sheet of a workbook (default: the only visible sheet)",
    )
    group.add_argument("--strict", action="store_true", help="no effect; this is the default")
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
        type=_encoding,
        metavar="NAME",
        help="encoding of an item file without a byte order mark, such as cp1252 (default: UTF-8)",
    )
    group.add_argument(
        "--time-zone",
        type=_time_zone,
        metavar="NAME",
        help="time zone of the item file's times without an offset, such as Europe/Berlin or"
        " UTC-05:00 (default: reject such times)",
    )


def _column(text: str) -> tuple[str, str]:
    field, _, name = text.partition("=")
    try:
        return checked_choices({field: name}).popitem()
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"expected FIELD=NAME: {error}") from None


def _encoding(name: str) -> str:
    try:
        # Unlike `codecs.lookup`, this also rejects codecs such as base64 and idna.
        b"a".decode(name, "replace")
    except LookupError, UnicodeError:
        raise argparse.ArgumentTypeError(
            f"unknown encoding {name!r}; use a name such as cp1252"
        ) from None
    return name


def _time_zone(name: str) -> str:
    try:
        zone_of(name)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
    return name


def read_item_file(
    arguments: argparse.Namespace,
    topic: str,
    *,
    is_import: bool = False,
    decimals: int = 2,
    currency: str = "",
    stored_items: Callable[[], Collection[InitialItem]] = tuple,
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
        arguments.encoding or "utf-8",
        is_import,
        skip_invalid=arguments.skip_invalid,
        apply_discounts=arguments.apply_discounts,
        ignored_columns=tuple(arguments.ignore_column),
        sheet=arguments.sheet or "",
        round_prices=arguments.round_prices,
        price_decimals=decimals,
        currency=currency,
        stock_use="add" if adds else "set" if sets else "",
        time_zone=arguments.time_zone or "",
        stored_items=stored_items,
    )
    try:
        return reader.read(arguments.items, options)
    except FileError as error:
        raise LocalError(str(error)) from None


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
