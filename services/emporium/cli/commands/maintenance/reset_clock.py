"""`reset-clock`: set the replicated cluster time to the clocks of the catalog's machines."""

import argparse
import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

from emporium.admin.upgrade import Frontends
from emporium.cli.selection.connection import frontends_of
from emporium.cli.selection.options import ONE_URL, add_routes
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json
from emporium.client import responses
from emporium.core.ops.terminal import plural
from emporium.local.errors import CommandLineError, LocalError

_HINTS: Final = {
    "feature-not-enabled": "run `emporium upgrade finalize` first",
    "clocks-disagree": "nothing was changed; correct the clocks, or start the stopped replicas",
}


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "reset-clock",
        description="Set the cluster time of a running store to the clocks of the catalog's"
        " machines. Sale windows follow the new time, and open holds keep their remaining time.",
    )
    parser.add_argument(
        "--yes", action="store_true", help="reset the time (default: show what would change)"
    )
    add_routes(parser, "operator", url=ONE_URL)
    add_json(parser)
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, console: Console) -> int:
    """Reset cluster time. Without `--yes`, only show what the reset would change."""
    reset = _request(frontends_of(arguments), "POST" if arguments.yes else "GET")
    for line in [json.dumps(reset)] if arguments.json else _summary(reset, done=arguments.yes):
        console.line(line)
    if reset["offset_seconds"] and not arguments.yes:
        raise CommandLineError("nothing was changed", "if the clocks are right, pass --yes")
    return 0


def _request(frontends: Frontends, method: str) -> dict[str, Any]:
    problems: list[str] = []
    for name, response in frontends.responses_to(method, "/v1/cluster/clock", problems):
        if "offset_seconds" in response.body:
            return response.body
        hint = _HINTS.get(responses.problem_of(response), "check --url and --token-file")
        raise LocalError(f"{name}: {responses.describe(response)}", hint)
    raise LocalError("; ".join(problems), "see `emporium status`; the command is safe to repeat")


def _summary(reset: Mapping[str, Any], *, done: bool) -> Iterator[str]:
    if not (offset := reset["offset_seconds"]):
        yield f"Cluster time matches the machines' clocks: {reset['after']}."
        return
    step = f"{'forward' if offset > 0 else 'back'} by {_duration(round(abs(offset)))}"
    yield f"Cluster time {'moved' if done else 'would move'} {step} to match the machines' clocks."
    yield f"  From {reset['before']} to {reset['after']}"
    yield f"  Open holds, which keep their remaining time: {reset['open_holds']:,}"
    for verb, sales in (("open", reset["opening"]), ("close", reset["closing"])):
        more = sales["count"] - len(sales["items"])
        names = ", ".join(sales["items"]) + (f" and {more:,} more" if more else "")
        yield f"  Sales that {verb}: {names or 'none'}"


def _duration(seconds: int) -> str:
    parts = []
    for unit, length in (("day", 86_400), ("hour", 3_600), ("minute", 60), ("second", 1)):
        count, seconds = divmod(seconds, length)
        if count:
            parts.append(plural(count, unit))
    return " ".join(parts)
