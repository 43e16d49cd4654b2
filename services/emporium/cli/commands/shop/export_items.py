"""`export-items`: write the items of a running store to a file for editing."""

import argparse
import re
from collections.abc import Iterator
from pathlib import Path

from emporium.admin.importing.item_export import exported_pages
from emporium.admin.inspect.tables import write_file
from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import operator_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.core.ledger.item_export import RECORD_COLUMN
from emporium.core.ledger.tables import ITEM_COLUMNS
from emporium.core.ops.text_files import decoded
from emporium.local.errors import LocalError


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "export-items",
        description="Write the items of a running store to a CSV file. The file records what each"
        " row was, so `emporium import` applies only the cells that you edit.",
    )
    parser.add_argument(
        "file", metavar="FILE", type=_csv_path, help="CSV file; only an earlier export is replaced"
    )
    add_routes(parser, "read")
    parser.set_defaults(run=export_items)


def _csv_path(text: str) -> Path:
    path = Path(text)
    if path.suffix.lower() != ".csv":
        raise argparse.ArgumentTypeError(f"{text!r} must end with .csv")
    return path


def _check_replaceable(path: Path) -> None:
    """Raise LocalError for a file with other columns than an export's. A spreadsheet may have saved
    the export with another separator or encoding."""
    try:
        text = decoded(path.read_bytes() if path.is_file() else b"", errors="replace")
    except OSError as error:
        raise LocalError(f"{path}: {error.strerror}") from None
    names = {*re.findall(r'[^,;|\t"]+', text.partition("\n")[0])}
    if text and names - ITEM_COLUMNS.keys() != {RECORD_COLUMN}:
        raise LocalError(f"{path} has other columns than an export", "choose another file name")


def export_items(arguments: argparse.Namespace, console: Console) -> int:
    """Export all items to the CSV file. A failure leaves no partly written file."""
    _check_replaceable(arguments.file)
    total = 0

    def texts() -> Iterator[str]:
        nonlocal total
        for text, count in exported_pages(store):
            total += count
            console.progress(f"Read {total:,} items")
            yield text

    with operator_of(arguments) as store:
        write_file(arguments.file, texts())
    console.line(f"Wrote {total:,} item{'s' * (total != 1)} to {arguments.file}")
    return 0
