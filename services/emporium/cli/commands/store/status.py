"""`status`: show the state of each process, and whether the store can sell."""

import argparse
import contextlib
import json
import sys
import time
from dataclasses import asdict

from emporium.cli.selection import advice, release
from emporium.cli.selection.connection import frontends_of, remote_urls
from emporium.cli.selection.options import ONE_URL, add_routes, is_remote
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, folder_of
from emporium.cli.shared.other_release import warn_if_up_runs_another_release
from emporium.cli.status import health as status_health
from emporium.cli.status import remote, table
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher
lazy from emporium.cli.status import stopped_groups

REFRESH_S = 1.0
_Status = tuple[str, list[table.ProcessReport], status_health.StoreHealth]
"""The store's URL or directory, its processes and its health."""


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("status")
    add_routes(parser, "", url=ONE_URL)
    parser.add_argument("--watch", action="store_true", help="refresh every second")
    parser.add_argument("--json", action="store_true", help="print one JSON array per refresh")
    parser.set_defaults(run=show_status)


def show_status(arguments: argparse.Namespace, console: Console) -> int:
    """Print the processes and the store's health: once, or every second with `--watch`. The exit
    code is 1 if the store cannot sell, or a problem needs an operator."""
    while True:
        launcher = None if is_remote(arguments) else Launcher.running(folder_of(arguments))
        store, reports, health = _read_local(launcher) if launcher else _read_remote(arguments)
        if arguments.watch and not arguments.json:
            console.clear()
            console.line(f"{store}  {time.strftime('%H:%M:%S')}", "dim")
        if arguments.json:
            # Existing scripts expect a JSON array of processes, which has no place for a top-level
            # field. The store's health is therefore repeated in every row.
            verdict = {"store_health": asdict(health)}
            rows = [asdict(report) | verdict for report in reports]
            for row in rows:
                row.update(row.pop("gauges") or {})
            console.line(json.dumps(rows, indent=None if arguments.watch else 1))
        else:
            table.show(console, reports)
            status_health.show(console, health)
            if launcher:
                warn_if_up_runs_another_release(launcher)
        if not arguments.watch:
            return 1 if health.failed else 0
        time.sleep(REFRESH_S)


def _read_local(launcher: Launcher) -> _Status:
    folder, reports = launcher.folder, table.read_reports(launcher)
    return str(folder.root), reports, status_health.assess(reports, folder.command)


def _read_remote(arguments: argparse.Namespace) -> _Status:
    urls = remote_urls(arguments)
    while True:
        try:
            reports = remote.read_reports(urls[0], lambda: frontends_of(arguments))
        except LocalError as error:
            if not (arguments.watch and vars(arguments).get("namespace")):
                raise
            Console(sys.stderr).line(
                advice.without_tunnels(f"warning: {error}; retrying"), "yellow"
            )
            time.sleep(REFRESH_S)
        else:
            health = _with_causes(status_health.assess(reports), arguments)
            return advice.without_tunnels(urls[0]), reports, health


def _with_causes(
    health: status_health.StoreHealth, arguments: argparse.Namespace
) -> status_health.StoreHealth:
    if health.failed and arguments.namespace:
        with contextlib.suppress(LocalError):  # the frontend's diagnosis is still worth showing
            return stopped_groups.with_causes(health, release.find(arguments))
    return health
