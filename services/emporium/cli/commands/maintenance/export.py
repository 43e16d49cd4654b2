"""`export`: write each replica's items and orders to CSV files."""

import argparse
from pathlib import Path

from emporium.admin import audit_files
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.inspect.store_checks import edition_named
from emporium.admin.inspect.tables import export
from emporium.admin.inspect.verify import members_of
from emporium.admin.local_store.description import store_in
from emporium.cli.selection.stored_data import data_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_data
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.price_decimals import decimals_in


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("export")
    add_data(parser)
    parser.add_argument(
        "folder", metavar="DIR", help="output directory; existing files are replaced"
    )
    parser.set_defaults(run=export_store)


def export_store(arguments: argparse.Namespace, console: Console) -> int:
    """Write the tables of all replicas, and print the SHA-256 of each. Raises LocalError unless all
    were written."""
    folder = data_of(arguments)
    if isinstance(folder, StandaloneFolder):
        names, edition, like = sorted(folder.directories), folder.edition, folder.like
        decimals = folder.price_decimals
    else:
        store = store_in(folder)
        names = [name for role in GROUPS for name in members_of(folder, store).names[role]]
        edition, like = store["edition"], store.get("like", "")
        decimals = decimals_in(store)
    target = Path(arguments.folder)
    lines = export(
        folder,
        names,
        edition_named(edition),
        target,
        console.progress,
        like=like,
        decimals=decimals,
    )
    for number, line in enumerate(lines):
        # Write the audit entry after the first file, so that a partial export is audited too.
        if number == 0:
            audit_files.record(folder, "exported", to=arguments.folder)
        console.line(line)
    return 0
