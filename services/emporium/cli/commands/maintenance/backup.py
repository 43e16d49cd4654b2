"""`backup`: write a store's catalog and orders to a file."""

import argparse
from functools import partial
from pathlib import Path

from emporium.admin import audit_files
from emporium.admin.backup import release_data, store_backup
from emporium.cli.selection import release
from emporium.cli.selection.options import KUBERNETES, Use, declare
from emporium.cli.selection.stored_data import data_of, description_of
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.core.ops.terminal import plural


def register(commands: Commands) -> None:
    """Add the parser."""
    backup = commands.add_parser("backup")
    declare(backup, Use(), "data", *KUBERNETES)
    backup.add_argument("file", metavar="FILE", help="new file, or a backup to replace")
    backup.set_defaults(run=backup_store)


def backup_store(arguments: argparse.Namespace, console: Console) -> int:
    """Write a backup, and print how many orders it has from the catalog and the order group."""
    path, warn = Path(arguments.file), partial(console.line, style="yellow")
    store_backup.check_target(path)
    if arguments.namespace:
        store = release.find(arguments, console.progress)
        scratch = arguments.cleanup.enter_context(release_data.scratch())
        folder = release_data.pulled(store, scratch / "pulled", warn)
    else:
        folder = data_of(arguments)
    backup = store_backup.back_up(folder, description_of(folder), path, warn, console.progress)
    audit_files.record(folder, "backed_up", to=arguments.file)
    console.line(
        f"{path}: {plural(backup.orders('catalog'), 'sale')} (catalog up to entry"
        f" {backup.catalog.index}), {plural(backup.orders('order'), 'order')} (order up to"
        f" entry {backup.order.index})"
    )
    return 0
