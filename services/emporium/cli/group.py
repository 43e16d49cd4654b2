"""`switchover`, `group add`, `remove` and `force-new`: what an operator does to a whole group."""

from __future__ import annotations

import argparse
import json

from emporium.admin import force_new, group_size
from emporium.cli.console import Console
from emporium.cli.options import Commands, add_data, add_json, folder_of, store_in
from emporium.cli.shop import operate
from emporium.contracts.roles import GROUPS
from emporium.local.layout import GROUP_SIZES
from emporium.ops.config.arguments import whole_number
from emporium.ops.terminal import plural

ACCEPT = "--i-accept-losing-acknowledged-purchases"
NOT_CONFIRMED = 2
STEPS = "Voters change one at a time; a group ends at 1, 3 or 5."


def register(commands: Commands) -> None:
    """Add the parsers."""
    switchover = commands.add_parser(
        "switchover",
        help="have another replica lead its group",
        description="Transfer the leadership of a group while customers go on buying. The replica"
        " leads until it stops; then the group's mode decides again.",
    )
    add_data(switchover)
    switchover.add_argument("role", choices=sorted(GROUPS), help="the group")
    switchover.add_argument(
        "--to", type=whole_number(0, max(GROUP_SIZES) - 1), required=True, metavar="ID"
    )
    add_json(switchover)
    switchover.set_defaults(run=run_switchover)
    group = commands.add_parser("group", help="add or remove voters; force a new group")
    actions = group.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    for name, summary, run in (
        ("add", "make a replica a voter, and start it if there is none", run_add),
        ("remove", "make a voter a learner", run_remove),
    ):
        change = actions.add_parser(name, help=summary, description=f"{summary}. {STEPS}")
        add_data(change)
        change.add_argument("role", choices=sorted(GROUPS), help="the group")
        change.add_argument("id", type=whole_number(0, max(GROUP_SIZES) - 1), help="the replica")
        change.set_defaults(run=run)
    force = actions.add_parser(
        "force-new",
        help="begin a new group from the most up-to-date journal that is left",
        description="After the loss of a majority's disks: begin a new group from the most"
        " up-to-date journal that is left. Without the confirmation it only explains what it"
        " would do, and exits with code 2.",
    )
    add_data(force)
    force.add_argument("role", choices=sorted(GROUPS), help="the group that lost its majority")
    force.add_argument(ACCEPT, dest="accepted", action="store_true", help="really do it")
    force.set_defaults(run=run_force_new)


def run_switchover(arguments: argparse.Namespace, console: Console) -> int:
    """Have another replica lead."""
    path = f"/v1/cluster/leaders/{arguments.role}"
    led = operate(arguments, "PUT", path, {"id": arguments.to})
    text = f"{led['role']}-{led['id']} leads its group, epoch {led['epoch']}"
    console.line(json.dumps(led) if arguments.json else text)
    return 0


def run_add(arguments: argparse.Namespace, console: Console) -> int:
    """Make a replica a voter."""
    folder = folder_of(arguments)
    voters = group_size.add_voter(folder, arguments.role, arguments.id, console.line)
    _show_voters(console, arguments.role, voters)
    return 0


def run_remove(arguments: argparse.Namespace, console: Console) -> int:
    """Make a voter a learner."""
    folder = folder_of(arguments)
    voters = group_size.remove_voter(folder, arguments.role, arguments.id, console.line)
    _show_voters(console, arguments.role, voters)
    return 0


def _show_voters(console: Console, role: str, voters: list[int]) -> None:
    count, lost = len(voters), (len(voters) - 1) // 2
    listed = ", ".join(map(str, voters))
    console.line(f"{role} has {plural(count, 'voter')} ({listed}): {lost} may be lost")
    if count not in GROUP_SIZES:
        console.line(f"That is a step on the way. {STEPS}", "red")


def run_force_new(arguments: argparse.Namespace, console: Console) -> int:
    """Explain what a new group would lose; with the confirmation, make it."""
    folder = folder_of(arguments)
    plan = force_new.make_plan(folder, arguments.role, store_in(folder))
    for line in force_new.explain(plan):
        console.line(line, "red" if line.startswith("WARNING") else "")
    console.line()
    if not arguments.accepted:
        command = folder.command(f"group force-new {arguments.role} {ACCEPT}")
        console.line("Nothing is done yet. To do it:", "bold")
        console.line(f"  {command.strip('`')}")
        return NOT_CONFIRMED
    for line in force_new.force_new(plan):
        console.line(f"  {line}")
    console.line(f"{folder.command('up')} forms the new group; then {folder.command('verify')}.")
    return 0
