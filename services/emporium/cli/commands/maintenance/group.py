"""`switchover` and `group`: change a replica group's leader or voters, or rebuild the group."""

import argparse
import json

from emporium.admin import audit_files, group_size
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.public_ports import PublicPorts
from emporium.admin.recovery.preparation import prepare_force_new
from emporium.admin.upgrade import Frontends
from emporium.admin.voters import Group, VoterChangeError
from emporium.cli.selection.connection import frontends_of
from emporium.cli.selection.options import Use, add_routes, declare, is_remote
from emporium.cli.selection.store_client import status_hint
from emporium.cli.selection.stored_data import data_of, description_of
from emporium.cli.shared.cluster_requests import operate
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, folder_of
from emporium.client._paths import path_to
from emporium.client._transports import tls
from emporium.client.addresses import base_url
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.terminal import plural
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.layout import GROUP_SIZES
from emporium.local.owner import become_owner

ACCEPT = "--i-accept-losing-acknowledged-purchases"
NOT_CONFIRMED = 2
STEPS = "Change voters one at a time until the group has 1, 3 or 5."
_REPLICA_URL = (
    "URL of the group's leader, not of a frontend; repeatable for all replicas (default: the store"
    " in the data directory)"
)


def register(commands: Commands) -> None:
    """Add the parsers."""
    switchover = commands.add_parser(
        "switchover",
        description="Transfer a group's leadership without stopping the store. The chosen"
        " replica leads until it stops or is impaired; then the group elects a leader"
        " according to its mode.",
    )
    add_routes(switchover, "operator")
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
    group = commands.add_parser("group")
    actions = group.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    for name, summary, run in (
        ("add", "add a voter, starting a local replica if it is new", run_add),
        ("remove", "demote a voter to a learner", run_remove),
    ):
        change = actions.add_parser(
            name, help=summary, description=f"{summary.capitalize()}. {STEPS}"
        )
        add_routes(change, "operator", url={"help": _REPLICA_URL})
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
    declare(force, Use(replaces_data=True), "data")
    force.add_argument("role", choices=sorted(GROUPS), help="group to replace")
    force.add_argument(
        ACCEPT,
        dest="accepted",
        action="store_true",
        help="replace the group, possibly losing data (default: only print the plan)",
    )
    force.set_defaults(run=run_force_new)


def run_switchover(arguments: argparse.Namespace, console: Console) -> int:
    """Transfer leadership to the chosen replica."""
    path = path_to("/v1/cluster/leaders/{}", arguments.role)
    led = operate(arguments, "PUT", path, {"id": arguments.to})
    text = f"{led['role']}-{led['id']} is the leader in epoch {led['epoch']}"
    console.line(json.dumps(led) if arguments.json else text)
    return 0


def run_add(arguments: argparse.Namespace, console: Console) -> int:
    """Make a replica a voter."""
    return _change_voters(arguments, console, voter=True)


def run_remove(arguments: argparse.Namespace, console: Console) -> int:
    """Make a voter a learner."""
    return _change_voters(arguments, console, voter=False)


def _change_voters(arguments: argparse.Namespace, console: Console, *, voter: bool) -> int:
    role, replica = arguments.role, arguments.id
    if is_remote(arguments):
        replicas = frontends_of(arguments, role)
        _check_role(replicas, role)
        urls, ports = tuple(map(base_url, replicas.urls.values())), PublicPorts(tls.chosen())
        group = Group(urls, replicas.token, console.line, ports)
        try:
            voters = group.change(replica, group_size.CHANGE_S, voter=voter)
        except VoterChangeError as error:
            message = f"the {role} membership change did not complete: {error}"
            raise LocalError(message, status_hint(error.status, arguments)) from None
    elif arguments.token_file:
        raise CommandLineError("--token-file needs --url or --namespace in this command")
    else:
        become_owner(folder_of(arguments))
        change = group_size.add_voter if voter else group_size.remove_voter
        voters = change(folder_of(arguments), role, replica, console.line)
    _show_voters(console, role, voters)
    return 0


def _check_role(replicas: Frontends, role: str) -> None:
    """Check that each URL is a replica of this role. The membership route does not name its group,
    so a wrong URL would change the other group."""
    problems: list[str] = []
    for name, response in replicas.responses_to("GET", "/v1/status", problems):
        if response.body.get("role") != role:
            raise CommandLineError(f"{name} is not a replica of the {role} group", "check --url")
    if problems:
        raise LocalError("; ".join(problems), "nothing was changed; name only running replicas")


def _show_voters(console: Console, role: str, voters: list[int]) -> None:
    count, lost = len(voters), (len(voters) - 1) // 2
    listed = ", ".join(map(str, voters))
    console.line(
        f"{role} has {plural(count, 'voter')} ({listed}) and tolerates {plural(lost, 'failure')}"
    )
    if count not in GROUP_SIZES:
        console.line(f"This group size is transitional. {STEPS}", "red")


def run_force_new(arguments: argparse.Namespace, console: Console) -> int:
    """Print the data that a new group would lose, and create the group if the user confirms."""
    folder, role = data_of(arguments), arguments.role
    if isinstance(folder, StandaloneFolder):
        folder.check_replaceable()
    elif arguments.accepted:
        become_owner(folder)
    explanation, place = prepare_force_new(folder, role, description_of, console.progress)
    for line in explanation:
        console.line(line, "red" if line.startswith("WARNING") else "")
    console.line()
    if not arguments.accepted:
        command = folder.command(f"group force-new {role} {ACCEPT}")
        console.line("Nothing was changed. To proceed, run:", "bold")
        console.line(f"  {command.strip('`')}")
        return NOT_CONFIRMED
    # Write the audit entry before changing any data, so that an interrupted run is audited too.
    audit_files.record(folder, "forced_new", group=role)
    for line in place():
        console.line(f"  {line}")
    by_hand = isinstance(folder, StandaloneFolder)
    start = "Start the replicas" if by_hand else f"Run {folder.command('up')}"
    console.line(
        f"{start} to form the new group, then run {folder.command('verify')}."
        " For journals pulled from Kubernetes, run `emporium pods place` instead."
    )
    return 0
