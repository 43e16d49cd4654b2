"""`switchover`, `group add`, `remove` and `force-new`: what an operator does to a whole group."""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable
from functools import partial

from emporium.admin import group_size
from emporium.admin._inspect.standalone import StandaloneFolder
from emporium.admin._recovery import force_new, new_group
from emporium.cli._stored_data import data_of, description_of
from emporium.cli.console import Console
from emporium.cli.options import Commands, add_data, add_json, folder_of
from emporium.cli.shop import operate
from emporium.contracts.roles import GROUPS
from emporium.local.folder import StoreFolder
from emporium.local.layout import GROUP_SIZES
from emporium.ops.config.arguments import whole_number
from emporium.ops.terminal import plural

ACCEPT = "--i-accept-losing-acknowledged-purchases"
NOT_CONFIRMED = 2
STEPS = "Change voters one at a time until the group has 1, 3 or 5."


def register(commands: Commands) -> None:
    """Add the parsers."""
    switchover = commands.add_parser(
        "switchover",
        help="transfer leadership to another replica",
        description="Transfer a group's leadership without stopping the store. The chosen"
        " replica leads until it stops or is impaired; then the group elects a leader"
        " according to its mode.",
    )
    add_data(switchover)
    switchover.add_argument("role", choices=sorted(GROUPS), help="group whose leader changes")
    switchover.add_argument(
        "--to",
        type=whole_number(0, max(GROUP_SIZES) - 1),
        required=True,
        metavar="ID",
        help="replica ID of the new leader (required)",
    )
    add_json(switchover)
    switchover.set_defaults(run=run_switchover)
    group = commands.add_parser("group", help="change membership or recover from majority loss")
    actions = group.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    for name, summary, run in (
        ("add", "add a voter, starting the replica if it is new", run_add),
        ("remove", "demote a voter to a learner", run_remove),
    ):
        change = actions.add_parser(
            name, help=summary, description=f"{summary.capitalize()}. {STEPS}"
        )
        add_data(change)
        change.add_argument("role", choices=sorted(GROUPS), help="group to change")
        change.add_argument(
            "id", type=whole_number(0, max(GROUP_SIZES) - 1), help="replica ID, from 0 to 4"
        )
        change.set_defaults(run=run)
    force = actions.add_parser(
        "force-new",
        help="rebuild a group after its disks were lost or rolled back",
        description="Form a new group from the surviving journals when the group cannot elect a"
        " leader. A new catalog also gets the orders that only the order group or a quarantined"
        " journal has, and resolves conflicting histories in both groups. Without the confirmation"
        " flag, print the plan and exit with code 2.",
    )
    add_data(force)
    force.add_argument("role", choices=sorted(GROUPS), help="group to replace")
    force.add_argument(
        ACCEPT,
        dest="accepted",
        action="store_true",
        help="replace the group, possibly losing data (default: only print the plan)",
    )
    force.set_defaults(run=run_force_new)


def run_switchover(arguments: argparse.Namespace, console: Console) -> int:
    """Have another replica lead."""
    path = f"/v1/cluster/leaders/{arguments.role}"
    led = operate(arguments, "PUT", path, {"id": arguments.to})
    text = f"{led['role']}-{led['id']} is the leader in epoch {led['epoch']}"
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
    console.line(
        f"{role} has {plural(count, 'voter')} ({listed}) and tolerates {plural(lost, 'failure')}"
    )
    if count not in GROUP_SIZES:
        console.line(f"This group size is transitional. {STEPS}", "red")


def run_force_new(arguments: argparse.Namespace, console: Console) -> int:
    """Explain what a new group would lose; with the confirmation, make it."""
    folder, role = data_of(arguments), arguments.role
    if isinstance(folder, StandaloneFolder):
        folder.check_replaceable()
    explanation, place = _prepare_force_new(folder, role, console)
    console.progress("")
    for line in explanation:
        console.line(line, "red" if line.startswith("WARNING") else "")
    console.line()
    if not arguments.accepted:
        command = folder.command(f"group force-new {role} {ACCEPT}")
        console.line("Nothing was changed. To proceed, run:", "bold")
        console.line(f"  {command.strip('`')}")
        return NOT_CONFIRMED
    for line in place():
        console.line(f"  {line}")
    by_hand = isinstance(folder, StandaloneFolder)
    start = "Start the replicas" if by_hand else f"Run {folder.command('up')}"
    console.line(
        f"{start} to form the new group, then run {folder.command('verify')}."
        " For journals pulled from Kubernetes, run `emporium pods place` instead."
    )
    return 0


def _prepare_force_new(
    folder: StoreFolder, role: str, console: Console
) -> tuple[list[str], Callable[[], list[str]]]:
    """The explanation, and the function that replaces the group or finishes an interrupted run."""
    unfinished = new_group.unfinished(folder, role)
    if unfinished is not None and unfinished.source is not None:
        text = (
            f"An earlier run was interrupted. It would be finished from the new {role} state in"
            f" {unfinished.source.name}."
        )
        return [text], unfinished.finish
    store = description_of(folder) if unfinished is None else unfinished.store
    plan = force_new.make_plan(folder, role, store, console.progress)
    return force_new.explain(plan), partial(force_new.force_new, plan, console.progress)
