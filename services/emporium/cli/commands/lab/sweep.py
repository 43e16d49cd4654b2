"""`sweep`: run the latency and failure experiments of the course designs 002 to 004.

The exit code is 0 if all requests got responses, all orders match and all replicas are equal.
"""

import argparse
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from emporium.cli.selection.connection import remote_urls
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.cli.shared.simulated_clients import add_shop, edition_of
from emporium.client.http_client import Client, StoreError
from emporium.core.ops.config.arguments import whole_number
from emporium.editions import DEFAULT, EditionError, find_edition
from emporium.editions.files import items_as_lines
from emporium.lab.bench.course import parameter_sweep
from emporium.lab.bench.course.parameter_sweep import ParameterSweep
from emporium.lab.bench.course.replica_kills import KILLS, NONE, RANDOM
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.lab.report import parameter_sweep as parameter_sweep_report
from emporium.lab.report import writer
from emporium.lab.report.comparisons import sections
from emporium.lab.report.matplotlib import require_matplotlib
from emporium.lab.report.sweep_answers import answers
from emporium.lab.workload.customer_arguments import (
    LARGEST_SEED,
    MOST_CLIENTS,
    MOST_ITERATIONS,
    probabilities,
)
from emporium.lab.workload.customers import START_S, CustomerSettings
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import CACHE_MODES
from emporium.local.modes import add_mode, settings_of

STOCK = 9_000_000
"""The initial stock of each item, large enough that no item sells out."""


def _caches(text: str) -> tuple[str, ...]:
    found = tuple(dict.fromkeys(text.split(",")))
    if not set(found) <= set(CACHE_MODES):
        raise argparse.ArgumentTypeError(
            f"invalid cache mode in {text!r}; choose from {', '.join(CACHE_MODES)}"
        )
    return found


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "sweep",
        description="Run simulated customers at several trade probabilities, with and without a"
        " cache, and then while order replicas are killed. Writes a Markdown report, JSON, CSV and"
        " plots. The exit code is 1 if a request failed, an order does not match or the replicas"
        " differ.",
    )
    add = parser.add_argument
    # --namespace is not offered, because `kubectl port-forward` would distort the latencies.
    add_shop(parser, "start temporary stores", ("url", "ca_file"))
    workload = parser.add_argument_group("workload")
    workload.add_argument(
        "--p",
        type=probabilities,
        default=(0.0, 0.2, 0.4, 0.6, 0.8),
        metavar="P,P",
        help="probabilities that a trade follows a lookup (default: 0,0.2,0.4,0.6,0.8)",
    )
    workload.add_argument(
        "--clients",
        type=whole_number(1, MOST_CLIENTS),
        default=5,
        metavar="N",
        help="number of concurrent clients (default: %(default)s)",
    )
    workload.add_argument(
        "--iterations",
        type=whole_number(1, MOST_ITERATIONS),
        default=200,
        metavar="N",
        help="lookups per client for each probability and cache mode (default: %(default)s)",
    )
    stores = parser.add_argument_group("temporary stores")
    stores.add_argument(
        "--cache",
        type=_caches,
        metavar="MODE,MODE",
        help="cache modes to compare, each in its own store (default: frontend,off)",
    )
    stores.add_argument(
        "--cache-items",
        type=whole_number(1, 1_000_000),
        default=0,
        metavar="N",
        help="maximum number of cache entries (default: set by the edition)",
    )
    add_mode(stores, "primary-backup")
    stores.add_argument(
        "--store-delay-ms",
        type=whole_number(0, 60_000),
        default=0,
        metavar="N",
        help="simulated storage latency in ms (default: %(default)s)",
    )
    stores.add_argument(
        "--kill",
        choices=KILLS,
        help="order replicas to kill after the sweep (default: random; none with --frontends)",
    )
    stores.add_argument(
        "--kills",
        type=whole_number(1, 1000),
        default=3,
        metavar="N",
        help="number of replica kills (default: %(default)s)",
    )
    workload.add_argument(
        "--seed",
        type=whole_number(0, LARGEST_SEED),
        default=1,
        metavar="N",
        help="random seed for the workload and the kills (default: %(default)s)",
    )
    add(
        "--output",
        metavar="DIR",
        default="output/sweep",
        help="directory for the report files (default: %(default)s)",
    )
    add("--no-plots", action="store_true", help="skip the plots, which require matplotlib")
    parser.set_defaults(run=run_parameter_sweep)


def run_parameter_sweep(arguments: argparse.Namespace, console: Console) -> int:
    """Measure, write the report files, and print the conclusions. Raises LocalError."""
    if not arguments.no_plots:
        require_matplotlib()
    try:
        with stop_signals_interrupt():
            result = parameter_sweep.measure(_requested(arguments), console.line)
    except (StoreError, DeadlinePassedError, FaultInjectionError, EditionError) as error:
        raise LocalError(str(error)) from None
    folder = Path(arguments.output)
    stem = folder / result.asked.edition
    document = parameter_sweep_report.document(result, plots=not arguments.no_plots)
    rows = parameter_sweep_report.csv_rows(result)
    writer.write_text(stem.with_suffix(".md"), document)
    writer.write_json(stem.with_suffix(".json"), parameter_sweep_report.figures(result))
    writer.write_csv(stem.with_suffix(".csv"), parameter_sweep_report.CSV_HEAD, rows)
    if not arguments.no_plots:
        parameter_sweep_report.draw(result, folder / parameter_sweep_report.IMAGES)
    writer.show(console, *sections(answers(result)))
    console.line()
    console.line(f"Wrote {stem}.md, .json and .csv")
    return 0 if result.good else 1


def _requested(arguments: argparse.Namespace) -> ParameterSweep:
    """The sweep that the command line asks for. Raises CommandLineError, StoreError and
    EditionError."""
    running = remote_urls(arguments) or ()
    changes = (arguments.cache, arguments.mode, arguments.store_delay_ms)
    if running and (any(changes) or arguments.kill not in (None, NONE)):
        raise CommandLineError(
            "--cache, --mode, --store-delay-ms and --kill cannot be combined with --frontends"
            " or --url",
            "to test failures in a running store, use `emporium kill` while `emporium client` runs",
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
        settings_of(_modes_of(running) if running else arguments.mode),
        arguments.store_delay_ms,
    )


def _modes_of(frontends: Sequence[str]) -> dict[str, str]:
    """The election modes of a running store, by role. Raises StoreError."""
    with Client(frontends, retry_s=START_S) as client:
        return dict(client.get("/v1/cluster").get("modes") or {})
