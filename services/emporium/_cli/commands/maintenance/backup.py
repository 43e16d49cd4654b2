"""`backup`: write a store's catalog and orders to a file."""

from __future__ import annotations

import argparse
from pathlib import Path

from emporium._cli.selection.stored_data import data_of, description_of
from emporium._cli.shared.console import Console
from emporium._cli.shared.options import Commands, add_data
from emporium._core.ops.terminal import plural
from emporium._tools.admin import audit_files
from emporium._tools.admin.backup import store_backup


def register(commands: Commands) -> None:
    """Add the parser."""
    backup = commands.add_parser("backup", help="back up the catalog and orders to a file")
    add_data(backup)
    backup.add_argument("file", metavar="FILE", help="new file, or a backup to replace")
    backup.set_defaults(run=backup_store)


def backup_store(arguments: argparse.Namespace, console: Console) -> int:
    """Write a backup, and print how many orders it has from the catalog and the order group."""
    folder = data_of(arguments)
    path = Path(arguments.file)
    store_backup.check_target(path)
    store = description_of(folder)
    backup = store_backup.back_up(
        folder, store, path, lambda text: console.line(text, "yellow"), console.progress
    )
    audit_files.record(folder, "backed_up", to=arguments.file)
    console.line(
        f"{path}: {plural(backup.orders('catalog'), 'sale')} (catalog up to entry"
        f" {backup.catalog.index}), {plural(backup.orders('order'), 'order')} (order up to"
        f" entry {backup.order.index})"
    )
    return 0
