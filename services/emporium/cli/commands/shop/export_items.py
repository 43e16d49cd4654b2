"""`export-items`: write the items of a running store to a file for editing."""

import argparse
from collections.abc import Iterator
from pathlib import Path

from emporium.admin.importing.item_export import exported_pages
from emporium.admin.inspect.tables import write_file
from emporium.cli.selection.options import add_routes
from emporium.cli.selection.store_client import operator_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "export-items",
        description="Write the items of a running store to a CSV file. The file records what each"
        " row was, so `emporium import` applies only the cells that you edit.",
    )
    parser.add_argument(
        "file", metavar="FILE", type=_csv_path, help="CSV file; an existing file is replaced"
    )
    add_routes(parser, "read")
    parser.set_defaults(run=export_items)


def _csv_path(text: str) -> Path:
    path = Path(text)
    if path.suffix.lower() != ".csv":
        raise argparse.ArgumentTypeError(f"{text!r} must end with .csv")
    return path


def export_items(arguments: argparse.Namespace, console: Console) -> int:
    """Export all items to the CSV file. A failure leaves no partly written file."""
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
