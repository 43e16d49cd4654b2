"""`pods pull`, `fetch`, `place` and `delete`: manage the data of a store on Kubernetes."""

import argparse
import re
from pathlib import Path

from emporium.admin.backup import pods
from emporium.admin.backup.store_backup import check_target
from emporium.cli.selection import release
from emporium.cli.selection.options import KUBERNETES, Use, declare
from emporium.cli.shared.confirmation import require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, folder_of
from emporium.local.errors import CommandLineError, LocalError

ACCEPT = "--i-accept-that-the-store-stops"
NOT_CONFIRMED = 2
_DELETABLE = "a backup from `pods fetch --list`, or a journal such as catalog-0/set-aside-1"


def register(commands: Commands) -> None:
    """Add the parsers."""
    group = commands.add_parser("pods")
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
        help="download or list scheduled backups",
        description="Download a backup from the CronJob's volume and verify it.",
    )
    wanted = fetch.add_mutually_exclusive_group(required=True)
    wanted.add_argument(
        "file",
        metavar="FILE",
        nargs="?",
        type=Path,
        help="new output file (default: none, for --list)",
    )
    wanted.add_argument(
        "--list", action="store_true", help="list the backups, oldest first (default: download)"
    )
    fetch.add_argument(
        "--name",
        help="backup to download, from --list (default: the latest, if all have one history)",
    )
    fetch.set_defaults(run=run_fetch)
    delete = actions.add_parser(
        "delete",
        help="delete a scheduled backup or a quarantined journal",
        description="Delete a backup from the CronJob's volume, or a quarantined journal from a"
        " running replica's volume.",
    )
    delete.add_argument("name", metavar="NAME", help=_DELETABLE)
    delete.add_argument("--yes", action="store_true", help="delete without asking (default: ask)")
    delete.set_defaults(run=_run_delete)
    for parser in (pull, fetch, place, delete):
        declare(
            parser,
            Use(writes=parser in (place, delete)),
            *(KUBERNETES if parser in (fetch, delete) else ("data", *KUBERNETES)),
            data={"required": True, "help": "local data directory (required)"},
            namespace={"required": True, "help": "Kubernetes namespace of the store (required)"},
        )


def _pods(arguments: argparse.Namespace, console: Console) -> pods.Pods:
    return release.find(arguments, console.progress)


def run_pull(arguments: argparse.Namespace, console: Console) -> int:
    """Copy the journals, and print the state of each. Exit code 1 unless all are intact."""
    folder = folder_of(arguments)
    complete = True
    for line, intact in pods.pull_checked(_pods(arguments, console), folder):
        console.line(f"  {line}")
        complete &= intact
    console.line(f"Next, run {folder.command('verify')} or {folder.command('backup FILE')}.")
    return 0 if complete else 1


def run_fetch(arguments: argparse.Namespace, console: Console) -> int:
    """Copy a backup out of its volume and check it, or list the backups."""
    name = arguments.name
    if arguments.list:
        if name is not None:
            raise CommandLineError("--list and --name cannot be combined")
        for line in _pods(arguments, console).backups():
            console.line(line)
        return 0
    path: Path = arguments.file
    check_target(path)
    if path.exists():
        raise LocalError(f"{path} already exists", "choose another file name")
    try:
        found = _pods(arguments, console).fetch(path, name)
    except BaseException:
        path.unlink(missing_ok=True)
        raise
    console.line(f"{path}: {found.orders('order')} orders, last change at {found.made}.")
    return 0


def _run_delete(arguments: argparse.Namespace, console: Console) -> int:
    if not re.fullmatch(r"[^/]+\.backup|(catalog|order)-[0-9]/set-aside-[0-9]+", arguments.name):
        raise CommandLineError(f"{arguments.name!r} must be {_DELETABLE}")
    store = _pods(arguments, console)
    what = f"{arguments.name} of {store.namespace}/{store.store}"
    if not arguments.yes:
        require_yes(console, "deletion", f"{what} may have the only copy of some orders")
    replica, _, name = arguments.name.rpartition("/")
    store.delete(name, replica)
    console.line(f"Deleted {what}.")
    return 0


def run_place(arguments: argparse.Namespace, console: Console) -> int:
    """Write the restored or recovered data in `--data` to the replicas' volumes. Without the
    confirmation flag, only print what would happen."""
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
            console.line(f"  {line}")
    except LocalError as error:
        raise LocalError(
            f"placement failed: {error}", error.hint or "no data was deleted; run the command again"
        ) from None
    console.line("The replicas are forming their groups. Run `helm test` to check the store.")
    return 0
