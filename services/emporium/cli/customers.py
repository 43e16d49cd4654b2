"""`client`: customers who buy in a running store, check their orders, and report what they noticed.

The exit code is 0 when every request was answered and every order is as the customers remember it.
"""

from __future__ import annotations

import argparse
import csv
import json
from collections.abc import Sequence
from pathlib import Path

from emporium.cli.console import Console
from emporium.cli.options import Commands, add_data, folder_of
from emporium.client.addresses import frontends
from emporium.client.http_client import StoreError
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.report.customers import (
    LATENCY_HEAD,
    REQUEST_HEAD,
    latency_rows,
    request_row,
)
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
        help="customers who buy in a running store and check their orders",
        description="Each customer looks up a random item, trades it with probability p, and at"
        " the end compares all its orders with the store's. Ctrl-C is such an end.",
    )
    add = parser.add_argument
    add_data(parser)
    add_shop(parser, "the store of the data folder")
    add("--p", type=share, default=CustomerSettings().p, metavar="P", help="of a trade (0.5)")
    add_customers(parser)
    add("--verbose", "-v", action="store_true", help="print each request and its response")
    add("--json", metavar="FILE", default="", help="write the figures there too")
    add("--csv", metavar="FILE", default="", help="write a line for each request")
    parser.set_defaults(run=run_client)


def add_shop(parser: argparse.ArgumentParser, default: str) -> None:
    """Add `--frontends` and `--edition`."""
    parser.add_argument(
        "--frontends",
        type=frontends,
        metavar="HOST:PORT,…",
        help=f"of a running store (default: {default})",
    )
    parser.add_argument("--edition", default="", metavar="NAME", help="what the store sells")


def edition_of(frontends: Sequence[str], named: str) -> str:
    """The edition of a running store. Raises CommandLineError where `--edition` has `named` another
    one, and StoreError."""
    edition = customers.edition_of(frontends)
    if named not in ("", edition):
        raise CommandLineError(f"--edition {named}: the edition of this store is {edition}")
    return edition


def run_client(arguments: argparse.Namespace, console: Console) -> int:
    """Let the customers buy, and print what they found. Raises LocalError."""
    urls = arguments.frontends or LocalCluster.running(folder_of(arguments)).frontends()
    try:
        with stop_signals_interrupt():
            edition = edition_of(urls, arguments.edition)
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
    finally:
        console.progress("")
    console.table(LATENCY_HEAD, latency_rows(report.latencies()))
    for line in report.lines():
        console.line(line)
    if arguments.json:
        Path(arguments.json).write_text(json.dumps(report.figures(), indent=1) + "\n", "utf-8")
    if arguments.csv:
        with Path(arguments.csv).open("w", encoding="utf-8", newline="") as file:
            rows = (request_row(request) for request in report.requests)
            csv.writer(file).writerows([REQUEST_HEAD, *rows])
    return 0 if report.good else 1
