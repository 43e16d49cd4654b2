"""`client`: customers who buy in a running store, check their orders, and report what they noticed.

The exit code is 0 when every request was answered and every order is as the customers remember it.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

from emporium.cli._selection.connection import remote_urls
from emporium.cli._selection.options import ROUTES, Use, declare
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands, folder_of
from emporium.client.http_client import Client, StoreError
from emporium.editions import DEFAULT
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.report import writer
from emporium.lab.report.customers import REQUEST_HEAD, request_row, summary
from emporium.lab.workload import customers
from emporium.lab.workload.customer_arguments import add_customers, customers_of
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.ops.config.arguments import share


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "client",
        help="run simulated customers and verify their orders",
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


def add_shop(
    parser: argparse.ArgumentParser, default: str, options: Sequence[str] = ("ca_file",)
) -> None:
    """Add `--frontends`, these other store options, and `--edition`."""
    declare(
        parser,
        Use(),
        *options,
        "frontends",
        frontends={"help": f"frontend addresses of a running store (default: {default})"},
    )
    parser.add_argument(
        "--edition",
        default="",
        metavar="NAME",
        help="edition of the store, which a running store must match (default: the running store's"
        f" edition, otherwise {DEFAULT})",
    )


def edition_of(frontends: Sequence[str], named: str) -> str:
    """The edition of a running store. Raises CommandLineError where `--edition` has `named` another
    one, and StoreError."""
    edition = customers.edition_of(frontends)
    if named not in ("", edition):
        raise CommandLineError(f"--edition {named} does not match the store's edition, {edition}")
    return edition


def require_open_ordering(frontends: Sequence[str]) -> None:
    """Raise LocalError unless anonymous clients can order. Raises StoreError."""
    with Client(frontends, retry_s=customers.START_S) as client:
        access = client.get("/v1/cluster").get("access") or {}
    if access.get("ordering_needs_token"):
        raise LocalError(
            "this store accepts orders only with the sell token, which simulated clients lack",
            "pass --p 0 to read only, or use a test store started with `emporium up --faults`",
        )


def run_client(arguments: argparse.Namespace, console: Console) -> int:
    """Let the customers buy, and print what they found. Raises LocalError."""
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
    writer.show(console, *summary(report))
    if arguments.json:
        writer.write_json(Path(arguments.json), report.figures())
    if arguments.csv:
        writer.write_csv(Path(arguments.csv), REQUEST_HEAD, map(request_row, report.requests))
    return 0 if report.good else 1
