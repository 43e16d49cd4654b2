"""`sweep`: the experiments of the course designs 002 to 004, with their questions answered.

The exit code is 0 when all requests were answered, all orders verified and all replicas equal.
"""

from __future__ import annotations

import argparse
import csv
import json
from dataclasses import replace
from pathlib import Path

from emporium.cli.console import Console
from emporium.cli.customers import add_shop, edition_of
from emporium.cli.options import Commands
from emporium.client.http_client import StoreError
from emporium.editions import DEFAULT, EditionError, find_edition
from emporium.editions.files import items_as_lines
from emporium.lab.bench import parameter_sweep
from emporium.lab.bench.parameter_sweep import KILLS, NONE, RANDOM, ParameterSweep
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.lab.report import parameter_sweep as parameter_sweep_report
from emporium.lab.workload.customer_arguments import (
    LARGEST_SEED,
    MOST_CLIENTS,
    MOST_ITERATIONS,
    probabilities,
)
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import CACHE_MODES
from emporium.local.modes import add_mode, settings_of
from emporium.ops.config.arguments import whole_number

STOCK = 9_000_000
"""Pieces of each item, so that none runs out."""


def _caches(text: str) -> tuple[str, ...]:
    found = tuple(dict.fromkeys(text.split(",")))
    if not set(found) <= set(CACHE_MODES):
        raise argparse.ArgumentTypeError(f"{text!r}: there are {', '.join(CACHE_MODES)}")
    return found


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "sweep",
        help="response times over the share of trades, with and without a cache, and under kills",
        description="Customers visit fresh stores, or a running one with --frontends. Writes"
        " tables, plots, and the answers to the course designs' questions.",
    )
    add = parser.add_argument
    add_shop(parser, "fresh stores")
    add(
        "--p",
        type=probabilities,
        default=(0.0, 0.2, 0.4, 0.6, 0.8),
        metavar="P,P",
        help="probabilities of a trade (0,0.2,0.4,0.6,0.8)",
    )
    add("--clients", type=whole_number(1, MOST_CLIENTS), default=5, metavar="N", help="(5)")
    add(
        "--iterations",
        type=whole_number(1, MOST_ITERATIONS),
        default=200,
        metavar="N",
        help="lookups of each client, for each setting (200)",
    )
    add(
        "--cache",
        type=_caches,
        metavar="MODE,MODE",
        help="cache modes to compare, a store for each (frontend,off)",
    )
    add(
        "--cache-items",
        type=whole_number(1, 1_000_000),
        default=0,
        metavar="N",
        help="copies that a cache may hold (as the edition has it)",
    )
    add_mode(parser, "primary-backup")
    add(
        "--store-delay-ms",
        type=whole_number(0, 60_000),
        default=0,
        metavar="N",
        help="answer so much later where a replica is needed, as 003 does (0)",
    )
    add("--kill", choices=KILLS, help="order replicas to kill afterwards (random)")
    add("--kills", type=whole_number(1, 1000), default=3, metavar="N", help="how many (3)")
    add("--seed", type=whole_number(0, LARGEST_SEED), default=1, metavar="N", help="(1)")
    add("--output", metavar="DIR", default="output/sweep", help="(output/sweep)")
    add("--no-plots", action="store_true", help="needs no matplotlib")
    parser.set_defaults(run=run_parameter_sweep)


def run_parameter_sweep(arguments: argparse.Namespace, console: Console) -> int:
    """Measure, write the files, print the answers. Raises LocalError."""
    try:
        with stop_signals_interrupt():
            result = parameter_sweep.measure(_requested(arguments), console.line)
    except (StoreError, DeadlinePassedError, FaultInjectionError, EditionError) as error:
        raise LocalError(str(error)) from None
    folder = Path(arguments.output)
    folder.mkdir(parents=True, exist_ok=True)
    stem = folder / result.asked.edition
    document = parameter_sweep_report.document(result, plots=not arguments.no_plots)
    stem.with_suffix(".md").write_text(document, "utf-8")
    content = json.dumps(parameter_sweep_report.figures(result), indent=1)
    stem.with_suffix(".json").write_text(content + "\n", "utf-8")
    with stem.with_suffix(".csv").open("w", encoding="utf-8", newline="") as file:
        rows = parameter_sweep_report.csv_rows(result)
        csv.writer(file).writerows([parameter_sweep_report.CSV_HEAD, *rows])
    if not arguments.no_plots:
        parameter_sweep_report.draw(result, folder / parameter_sweep_report.IMAGES)
    for question, answer in parameter_sweep_report.answers(result).items():
        console.title(question)
        console.line(answer)
    console.line()
    console.line(f"Written: {stem}.md, .json, .csv")
    return 0 if result.good else 1


def _requested(arguments: argparse.Namespace) -> ParameterSweep:
    """The sweep that the command line asks for. Raises CommandLineError, StoreError and
    EditionError."""
    running = arguments.frontends or ()
    changes = (arguments.cache, arguments.mode, arguments.store_delay_ms)
    if running and (any(changes) or arguments.kill not in (None, NONE)):
        raise CommandLineError(
            "--cache, --mode, --store-delay-ms and --kill need fresh stores, not --frontends of a"
            " running one",
            "`emporium client` can run beside `emporium kill`",
        )
    named = arguments.edition
    edition = edition_of(running, named) if running else named or DEFAULT
    shop = None if running else find_edition(edition)
    items = [replace(item, stock=STOCK) for item in shop.items] if shop else []
    visits = CustomerSettings(
        edition=edition,
        clients=arguments.clients,
        iterations=arguments.iterations,
        tries=1,
        seed=arguments.seed,
    )
    return ParameterSweep(
        edition,
        items_as_lines(items),
        visits,
        arguments.p,
        arguments.cache or ("frontend", "off"),
        running,
        arguments.kill or (NONE if running else RANDOM),
        arguments.kills,
        arguments.cache_items or (shop.defaults.cache_items if shop else 0),
        shop.orders_table.file if shop else "",
        settings_of(arguments.mode),
        arguments.store_delay_ms,
    )
