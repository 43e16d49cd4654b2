"""`load`: clients that buy and read in a running store until they are stopped."""

import argparse
import json
import sys
import time

from emporium.cli.selection.connection import remote_urls
from emporium.cli.selection.options import ROUTES
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_json, folder_of
from emporium.cli.shared.simulated_clients import add_shop, edition_of, require_open_ordering
from emporium.client.http_client import StoreError
from emporium.core.ops.config.arguments import share, whole_number
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.steady_load import PaceSettings, SteadyLoad
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt

MOST_CLIENTS = 64
MOST_RATE = 100_000
RATE_OF_ONE = 10
LOOK_S = 0.5


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "load",
        description="Send lookups and purchases to a running store at a steady rate. The exit code"
        " is 1 if the outcome of a purchase is unknown or every read failed.",
    )
    add = parser.add_argument
    add_shop(parser, "none", ROUTES)
    add(
        "--clients",
        type=whole_number(1, MOST_CLIENTS),
        default=4,
        metavar="N",
        help="number of concurrent clients (default: %(default)s)",
    )
    add(
        "--rate",
        type=whole_number(1, MOST_RATE),
        metavar="N",
        help=f"total lookups per second (default: {RATE_OF_ONE} per client)",
    )
    add(
        "--p",
        type=share,
        default=0.5,
        metavar="P",
        help="probability that a purchase follows a lookup (default: %(default)s)",
    )
    add(
        "--seconds",
        type=whole_number(1, 86_400),
        metavar="N",
        help="stop after N seconds (default: run until Ctrl-C)",
    )
    add(
        "--restock",
        action="store_true",
        help="restock items that are nearly sold out, using the operator token in the data"
        " directory; ignored for a remote store",
    )
    add_json(parser)
    parser.set_defaults(run=run_load)


def run_load(arguments: argparse.Namespace, console: Console) -> int:
    """Run the clients, and print their request counts and latencies. The exit code is 1 if a
    purchase has no known outcome, or if every read has failed."""
    remote = remote_urls(arguments)
    if arguments.restock and remote:
        Console(sys.stderr).line("emporium: --restock is ignored for a remote store; use --data")
    cluster = None if remote else LocalCluster.running(folder_of(arguments))
    token = cluster.operator_token() if cluster and arguments.restock else ""
    rate = float(arguments.rate or RATE_OF_ONE * arguments.clients)
    settings = PaceSettings(arguments.clients, rate, arguments.p, token)
    urls = remote or (cluster.frontends() if cluster else [])
    try:
        edition_of(urls, arguments.edition)
        if arguments.p:
            require_open_ordering(urls)
        load = SteadyLoad(urls, settings)
    except StoreError as error:
        raise LocalError(str(error)) from None
    watched = cluster is not None and cluster.launcher.supervisor() is not None
    end = time.monotonic() + (arguments.seconds or float("inf"))
    load.start()
    try:
        with stop_signals_interrupt():
            while time.monotonic() < end:
                time.sleep(min(LOOK_S, max(0.0, end - time.monotonic())))
                console.progress(_line(load.figures()))
                if watched and cluster is not None and cluster.launcher.supervisor() is None:
                    break  # `up` has exited, so nothing else would stop this process
    except KeyboardInterrupt:
        pass
    load.stop()
    figures = load.figures()
    console.line(json.dumps(figures) if arguments.json else _line(figures))
    return 1 if figures["unknown"] or (figures["failed_reads"] and not figures["reads"]) else 0


def _line(figures: dict[str, float | int]) -> str:
    return (
        f"{figures['purchases']} purchases, {figures['refused']} rejected,"
        f" {figures['unknown']} unknown; {figures['reads']} reads,"
        f" {figures['failed_reads']} failed;"
        f" purchase latency p50 {figures['p50_ms']:g} ms, p99 {figures['p99_ms']:g} ms"
    )
