"""`cut`, `delay`, `slow-disk`, `heal`: link and disk faults in a running store."""

import argparse
import json

from emporium.cli.selection.options import add_routes, is_remote
from emporium.cli.selection.store_client import operator_of
from emporium.cli.shared.cluster_requests import operate
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, chosen_names, folder_of
from emporium.core.contracts.messages.fault_requests import MAX_DISK_DELAY_MS
from emporium.core.ops.config.arguments import whole_number
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher

LONGEST_MS = 60_000


def register(commands: Commands) -> None:
    """Add the parsers."""
    cut = commands.add_parser("cut")
    _add_ends(cut)
    cut.set_defaults(run=lambda arguments, console: _disturb("cut", arguments, console))
    delay = commands.add_parser("delay")
    _add_ends(delay)
    delay.add_argument(
        "--ms",
        type=whole_number(1, LONGEST_MS),
        default=300,
        metavar="N",
        help="added one-way latency in ms (default: 300)",
    )
    delay.set_defaults(run=lambda arguments, console: _disturb("delay", arguments, console))
    _add_slow_disk(commands)
    heal = commands.add_parser("heal")
    add_routes(heal, "operator")
    heal.add_argument(
        "name",
        metavar="ROLE-ID",
        nargs="?",
        default="",
        help="replica whose links and disk to restore (default: all)",
    )
    add_json(heal)
    heal.set_defaults(run=_heal)


def _add_slow_disk(commands: Commands) -> None:
    parser = commands.add_parser("slow-disk")
    add_routes(parser, "operator")
    parser.add_argument(
        "name", metavar="ROLE-ID", help="target replica, such as catalog-0 or order-leader"
    )
    parser.add_argument(
        "--ms",
        type=whole_number(1, MAX_DISK_DELAY_MS),
        default=300,
        metavar="N",
        help="latency added to each durable write in ms (default: 300)",
    )
    add_json(parser)
    parser.set_defaults(run=_slow_disk)


def _add_ends(parser: argparse.ArgumentParser) -> None:
    add_routes(parser, "operator")
    parser.add_argument(
        "name", metavar="ROLE-ID", help="target process, such as catalog-0 or order-leader"
    )
    parser.add_argument(
        "other",
        metavar="ROLE-ID",
        nargs="?",
        default="",
        help="peer at the other end of the link (default: all peers)",
    )
    add_json(parser)


def _disturb(action: str, arguments: argparse.Namespace, console: Console) -> int:
    name = _name(arguments, arguments.name)
    wanted: dict[str, object] = {"action": action, "target": name}
    if arguments.other:
        wanted["from"] = _name(arguments, arguments.other)
    if action == "delay":
        wanted["ms"] = arguments.ms
    ends = f"{name} and {wanted.get('from', 'all peers')}"
    what = "Injected a partition" if action == "cut" else f"Added {arguments.ms} ms of latency"
    return _ask(arguments, console, wanted, f"{what} between {ends}.")


def _slow_disk(arguments: argparse.Namespace, console: Console) -> int:
    name = _name(arguments, arguments.name)
    wanted: dict[str, object] = {"action": "slow-disk", "target": name, "ms": arguments.ms}
    done = f"Added {arguments.ms} ms of latency to each disk write of {name}."
    return _ask(arguments, console, wanted, done)


def _heal(arguments: argparse.Namespace, console: Console) -> int:
    wanted: dict[str, object] = {"action": "heal"}
    if arguments.name:
        wanted["target"] = _name(arguments, arguments.name)
    whose = wanted.get("target", "all processes")
    return _ask(arguments, console, wanted, f"Removed the link and disk faults of {whose}.")


def _name(arguments: argparse.Namespace, word: str) -> str:
    """Resolve a name such as `order-leader` to exactly one process. Raises LocalError."""
    if is_remote(arguments):
        names = _remote_names(arguments, word)
    else:
        names = chosen_names(Launcher.running(folder_of(arguments)), [word])
    if len(names) != 1:
        raise LocalError(
            f"{word} matches {len(names)} processes", f"choose one of {', '.join(names)}"
        )
    return names[0]


def _remote_names(arguments: argparse.Namespace, word: str) -> list[str]:
    """Resolve a role or ROLE-leader to replica names. Any other word is returned unchanged, for the
    store to validate."""
    with operator_of(arguments) as store:
        rows = store.get("/v1/cluster").get("replicas", ())
    return [
        f"{row['role']}-{row['id']}"
        for row in rows
        if word == row["role"] or (word == f"{row['role']}-leader" and row.get("leading"))
    ] or [word]


def _ask(
    arguments: argparse.Namespace, console: Console, wanted: dict[str, object], done: str
) -> int:
    operate(arguments, "POST", "/v1/cluster/faults", wanted)
    console.line(json.dumps(wanted) if arguments.json else done)
    return 0
