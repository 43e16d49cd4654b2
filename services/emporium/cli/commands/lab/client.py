"""`client`: run simulated customers who buy in a running store and verify their orders.

The exit code is 0 if every request got a response, and all orders match the customers' records.
"""

import argparse
from pathlib import Path

from emporium.cli.selection.connection import remote_urls
from emporium.cli.selection.options import ROUTES
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, folder_of
from emporium.cli.shared.simulated_clients import add_shop, edition_of, require_open_ordering
from emporium.client.http_client import StoreError
from emporium.core.ops.config.arguments import share
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.report import writer
from emporium.lab.report.customers import REQUEST_HEAD, request_row, summary
from emporium.lab.workload import customers
from emporium.lab.workload.customer_arguments import add_customers, customers_of
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.errors import LocalError
from emporium.local.interrupts import stop_signals_interrupt


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "client",
        description="Run simulated customers against a running store. Each customer repeatedly"
        " looks up a random item and trades it with probability P. After the last iteration, or"
        " after Ctrl-C, it reads its orders back and verifies them. The exit code is 1 if a request"
        " failed or an order does not match.",
    )
    add = parser.add_argument
    add_shop(parser, "none", ROUTES)
    add(
        "--p",
        type=share,
        default=CustomerSettings().p,
        metavar="P",
        help="probability that a trade follows a lookup (default: %(default)s)",
    )
    add_customers(parser)
    output = parser.add_argument_group("output")
    output.add_argument(
        "--verbose", "-v", action="store_true", help="print each request and its response"
    )
    output.add_argument(
        "--json",
        metavar="FILE",
        default="",
        help="also write the results to FILE as JSON (default: none)",
    )
    output.add_argument(
        "--csv",
        metavar="FILE",
        default="",
        help="write one CSV row per request to FILE (default: none)",
    )
    parser.set_defaults(run=run_client)


def run_client(arguments: argparse.Namespace, console: Console) -> int:
    """Run the simulated customers, and print their report. Raises LocalError."""
    urls = remote_urls(arguments) or LocalCluster.running(folder_of(arguments)).frontends()
    try:
        with stop_signals_interrupt():
            edition = edition_of(urls, arguments.edition)
            if arguments.p:
                require_open_ordering(urls)
            visit = customers_of(arguments, arguments.p, edition)
            report = customers.run(
                urls,
                visit,
                (lambda _text: None) if arguments.verbose else console.progress,
                checks_when_interrupted=True,
                show=console.line if arguments.verbose else None,
            )
    except StoreError as error:
        raise LocalError(str(error)) from None
    writer.show(console, *summary(edition, report))
    if arguments.json:
        writer.write_json(Path(arguments.json), report.figures())
    if arguments.csv:
        writer.write_csv(Path(arguments.csv), REQUEST_HEAD, map(request_row, report.requests))
    return 0 if report.good else 1
