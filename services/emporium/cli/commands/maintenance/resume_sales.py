"""`resume-sales`: accept the loss of orders, so that a store which lacks them sells again."""

import argparse

from emporium.admin.upgrade import Frontends
from emporium.cli.selection import advice
from emporium.cli.selection.connection import frontends_of
from emporium.cli.selection.options import ONE_URL, add_routes
from emporium.cli.shared.confirmation import require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.client import responses
from emporium.core.contracts.messages.missing_orders import PROCEDURE, source_text
from emporium.local.errors import LocalError


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "resume-sales",
        description="Resume the sales of a store that has stopped because orders are missing. Their"
        " stock and order numbers are used again. `emporium status` shows how to recover the"
        " orders instead.",
    )
    parser.add_argument("--yes", action="store_true", help="do not ask (default: ask)")
    add_routes(parser, "operator", url=ONE_URL)
    parser.set_defaults(run=run)


def run(arguments: argparse.Namespace, console: Console) -> int:
    """Ask for confirmation, then tell the store to resume sales without the missing orders."""
    frontends = frontends_of(arguments)
    if not (sources := _sources(frontends, "GET")):
        text = "No missing orders stop this store, so nothing was changed. See `emporium status`."
        console.line(advice.complete(text))
        return 0
    warning = (
        f"the store lacks orders or changes of {sources}{_count(frontends)}; it would sell their"
        " stock again, and expire the holds that were confirmed only there"
    )
    if arguments.yes:
        console.line(f"Warning: {warning}.", "yellow")
    else:
        require_yes(console, "resume-sales", warning)
    _sources(frontends, "POST")
    console.line(f"The later changes of {sources} no longer stop the store's sales.")
    console.line(f"Nothing was deleted. Reconcile those orders if they are real: {PROCEDURE}.")
    return 0


def _count(frontends: Frontends) -> str:
    """What the archiver has found missing, in parentheses; empty without such a report."""
    for _, response in frontends.responses_to("GET", "/v1/cluster", []):
        for replica in response.body.get("replicas", ()):
            if replica.get("leading") and (problem := replica.get("archive_problem")):
                return f" ({problem})"
    return ""


def _sources(frontends: Frontends, method: str) -> str:
    """Send the request, and return the names of the places that still have the missing orders. GET
    only lists them, while POST also resumes sales."""
    problems: list[str] = []
    for name, response in frontends.responses_to(method, "/v1/cluster/resume-sales", problems):
        if "sources" in response.body:
            return " and ".join(dict.fromkeys(map(source_text, response.body["sources"])))
        raise LocalError(f"{name}: {responses.describe(response)}", "check --url and --token-file")
    raise LocalError("; ".join(problems), "see `emporium status`; the command is safe to repeat")
