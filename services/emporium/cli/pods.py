"""`pods pull`, `fetch` and `place`: the data of a store on Kubernetes."""

from __future__ import annotations

import argparse
from pathlib import Path

from emporium.admin._backup import pods
from emporium.admin._backup.store_backup import check_target, read_store_backup
from emporium.cli._selection import release
from emporium.cli._selection.options import KUBERNETES, Use, declare
from emporium.cli.console import Console
from emporium.cli.options import Commands, folder_of
from emporium.local.errors import LocalError

ACCEPT = "--i-accept-that-the-store-stops"
NOT_CONFIRMED = 2


def register(commands: Commands) -> None:
    """Add the parsers."""
    group = commands.add_parser("pods", help="copy data to or from a store on Kubernetes")
    actions = group.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    pull = actions.add_parser(
        "pull",
        help="copy all replicas' journals to a new directory",
        description="Copy all replicas' journals to a new directory while the store runs."
        " A group that is scaled to zero is read from its volumes.",
    )
    pull.set_defaults(run=run_pull)
    place = actions.add_parser(
        "place",
        help="write restored or recovered data to the volumes",
        description="Stop the affected groups, write the result of `restore` or"
        " `group force-new` to their volumes, and restart them.",
    )
    place.add_argument(
        ACCEPT,
        dest="accepted",
        action="store_true",
        help="stop the affected groups and replace their data (default: only print the plan)",
    )
    place.set_defaults(run=run_place)
    fetch = actions.add_parser(
        "fetch",
        help="download the latest scheduled backup",
        description="Download the latest backup from the CronJob's volume and verify it.",
    )
    fetch.add_argument("file", metavar="FILE", type=Path, help="output file; it must not exist")
    fetch.set_defaults(run=run_fetch)
    for parser in (pull, fetch, place):
        declare(
            parser,
            Use(writes=parser is place),
            *(KUBERNETES if parser is fetch else ("data", *KUBERNETES)),
            data={"required": True, "help": "local data directory (required)"},
            namespace={"required": True, "help": "Kubernetes namespace of the store (required)"},
        )


def _pods(arguments: argparse.Namespace, console: Console) -> pods.Pods:
    return release.find(arguments, console.progress)


def run_pull(arguments: argparse.Namespace, console: Console) -> int:
    """Copy the journals, and print the state of each. Exit code 1 when not every one came whole."""
    folder = folder_of(arguments)
    complete = True
    for line, intact in pods.pull_checked(_pods(arguments, console), folder):
        console.progress("")
        console.line(f"  {line}")
        complete &= intact
    console.line(f"Next, run {folder.command('verify')} or {folder.command('backup FILE')}.")
    return 0 if complete else 1


def run_fetch(arguments: argparse.Namespace, console: Console) -> int:
    """Copy the newest backup out of its volume, and check it."""
    path: Path = arguments.file
    check_target(path)
    if path.exists():
        raise LocalError(f"{path} already exists", "choose another file name")
    try:
        _pods(arguments, console).fetch(path)
        found = read_store_backup(path, console.progress)
    except BaseException:
        path.unlink(missing_ok=True)
        raise
    console.line(f"{path}: backup of {found.made} with {found.orders('order')} orders.")
    return 0


def run_place(arguments: argparse.Namespace, console: Console) -> int:
    """Explain what would be stopped; with the confirmation, do it."""
    folder = folder_of(arguments)
    roles = pods.starting_states(folder)
    store = _pods(arguments, console)
    if not arguments.accepted:
        console.line(
            f"This would stop {' and '.join(roles)} in {store.namespace}/{store.store} and"
            f" restart from the data in {folder.root}. The old journals would be quarantined in"
            " their volumes."
        )
        console.line(f"Nothing was changed. To proceed, add {ACCEPT}.", "bold")
        return NOT_CONFIRMED
    try:
        for line in pods.place(store, folder):
            console.progress("")
            console.line(f"  {line}")
    except LocalError as error:
        raise LocalError(
            f"placement failed: {error}", "no data was deleted; run the command again"
        ) from None
    console.line("The replicas are forming their groups. Run `helm test` to check the store.")
    return 0
