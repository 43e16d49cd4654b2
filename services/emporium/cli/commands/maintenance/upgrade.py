"""`upgrade status` and `upgrade finalize`: show or raise the store's feature level."""

import argparse
import json
import sys

from emporium.admin import upgrade
from emporium.cli.selection import advice
from emporium.cli.selection.connection import frontends_of
from emporium.cli.selection.options import ONE_URL, add_routes, is_remote
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, folder_of
from emporium.cli.shared.other_release import require_current_up, warn_if_up_runs_another_release
from emporium.local.launcher import Launcher


def register(commands: Commands) -> None:
    """Add the parsers."""
    parser = commands.add_parser("upgrade")
    actions = parser.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    status = actions.add_parser(
        "status",
        help="show the feature level and what blocks the next one",
        description="Show the feature level and the processes that block the next one.",
    )
    finalize = actions.add_parser(
        "finalize",
        help="enable the newest feature level",
        description="Enable the newest feature level once every process supports it. Afterwards,"
        " the store cannot be rolled back to an older release.",
    )
    for action in (status, finalize):
        add_routes(action, "operator", writes=action is finalize, url=ONE_URL)
        add_json(action)
        action.set_defaults(run=run)
    upgrade.add_wait(finalize)


def run(arguments: argparse.Namespace, console: Console) -> int:
    """Print the store's feature level. For `finalize`, raise the level first."""
    frontends = frontends_of(arguments)
    if not is_remote(arguments):
        launcher = Launcher.running(folder_of(arguments))
        if arguments.action == "finalize":
            require_current_up(launcher)
        warn_if_up_runs_another_release(launcher)
    if arguments.action == "finalize":
        status = frontends.finalize(arguments.wait, Console(sys.stderr).line)
        command = advice.complete("`emporium edit-item ROOM --capacity N`")
        Console(sys.stderr).line(f"If a room has no capacity yet, give it one: {command}.")
    else:
        status = frontends.status()
    console.line(json.dumps(status) if arguments.json else advice.complete(upgrade.summary(status)))
    return 0
