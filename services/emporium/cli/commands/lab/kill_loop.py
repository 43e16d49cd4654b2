"""`kill-loop`: kill and pause random replicas of a temporary store, and check the result."""

import argparse
import random
from pathlib import Path

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.cli.shared.temporary_store import (
    Prepare,
    add_output,
    add_store,
    conclude,
    fresh_store,
)
from emporium.core.ops.config.arguments import whole_number
from emporium.core.ops.terminal import plural
from emporium.editions import DEFAULT, find_edition
from emporium.editions.files import items_as_lines, parse_items
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.lab.scenarios import kill_loop
from emporium.lab.scenarios.items import scenario_items
from emporium.local.errors import CommandLineError
from emporium.local.interrupts import stop_signals_interrupt

LARGEST_SEED = 2**31 - 1


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("kill-loop")
    parser.add_argument(
        "--n",
        type=whole_number(1, 100_000),
        default=50,
        metavar="N",
        help="number of faults to inject (default: 50)",
    )
    parser.add_argument(
        "--seed",
        type=whole_number(0, LARGEST_SEED),
        metavar="N",
        help="random seed that determines the sequence of faults (default: random)",
    )
    parser.add_argument(
        "--without-waiting",
        action="store_true",
        help="let faults overlap, even on a majority; checks safety but not availability",
    )
    parser.add_argument(
        "--sales",
        type=whole_number(1, 1_000_000_000),
        metavar="N",
        help="number of sales to preload, for the bookstore only (default: none)",
    )
    add_store(parser)
    add_output(parser)
    parser.set_defaults(run=run_kill_loop)


def _write_sales(arguments: argparse.Namespace, console: Console) -> Prepare:
    """A function that preloads the data directory for `--sales`. Raises CommandLineError."""
    if not arguments.sales:
        return lambda _: None
    if arguments.edition != DEFAULT:
        raise CommandLineError(f"--sales requires --edition {DEFAULT}, not {arguments.edition}")
    items = parse_items(scenario_items(items_as_lines(find_edition(DEFAULT).items)))
    return lambda folder: write_sold_store(folder, arguments.sales, console.progress, items)


def run_kill_loop(arguments: argparse.Namespace, console: Console) -> int:
    """Inject a random sequence of faults, and print its random seed."""
    seed = arguments.seed
    if seed is None:
        seed = random.randrange(LARGEST_SEED)
    output = Path(arguments.output) / "kill-loop"
    prepare = _write_sales(arguments, console)
    console.line(f"Starting a temporary store for {plural(arguments.n, 'fault')} (seed {seed}) …")
    with stop_signals_interrupt(), fresh_store(arguments, output, prepare) as cluster:
        report = kill_loop.run(
            cluster,
            arguments.n,
            seed,
            not arguments.without_waiting,
            output,
            progress=console.line,
        )
    return conclude(report, output / "kill-loop.html", console)
