"""`scenarios`, `kill-loop`, `demo`: break a fresh store and compute a verdict.

Each command starts a store of its own in a temporary folder on free ports, so that it disturbs no
running store, and leaves no process behind. The exit code is the verdict.
"""

from __future__ import annotations

import argparse
import random
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

from emporium.cli._commands.lab import demo
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands
from emporium.editions import DEFAULT, OURS, find_edition
from emporium.editions.files import items_as_lines, parse_items
from emporium.lab.bench.sold_store import write_sold_store
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.report.results import PASSED, Report
from emporium.lab.scenarios import kill_loop, runner
from emporium.lab.scenarios.items import scenario_items
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder
from emporium.local.interrupts import stop_signals_interrupt
from emporium.local.layout import CACHE_MODES, DEFAULT_COUNTS
from emporium.local.modes import add_mode, settings_of
from emporium.ops.config.arguments import whole_number
from emporium.ops.terminal import plural

LARGEST_SEED = 2**31 - 1
Prepare = Callable[[StoreFolder], None]


def register(commands: Commands) -> None:
    """Add the parsers."""
    show = commands.add_parser(
        "demo", help="kill the primary of a temporary store and check the result"
    )
    _add_output(show)
    show.set_defaults(run=run_demo)
    play = commands.add_parser("scenarios", help="run fault scenarios against a temporary store")
    play.add_argument(
        "names",
        metavar="NAME",
        nargs="*",
        help="scenario names, numbers or ranges such as 9-16 (default: all)",
    )
    play.add_argument("--list", action="store_true", help="list the scenarios and exit")
    _add_store(play)
    _add_output(play)
    play.set_defaults(run=run_scenarios)
    loop = commands.add_parser(
        "kill-loop", help="kill and pause random replicas of a temporary store"
    )
    loop.add_argument(
        "--n",
        type=whole_number(1, 100_000),
        default=50,
        metavar="N",
        help="number of faults to inject (default: 50)",
    )
    loop.add_argument(
        "--seed",
        type=whole_number(0, LARGEST_SEED),
        metavar="N",
        help="random seed that determines the sequence of faults (default: random)",
    )
    loop.add_argument(
        "--without-waiting",
        action="store_true",
        help="let faults overlap, even on a majority; checks safety but not availability",
    )
    loop.add_argument(
        "--sales",
        type=whole_number(1, 1_000_000_000),
        metavar="N",
        help="number of sales to preload, for the bookstore only (default: none)",
    )
    _add_store(loop)
    _add_output(loop)
    loop.set_defaults(run=run_kill_loop)


def _add_store(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--edition", choices=OURS, default=DEFAULT, help="store edition (default: bookstore)"
    )
    parser.add_argument(
        "--cache",
        choices=CACHE_MODES,
        help="cache mode (default: the edition's mode, otherwise server)",
    )
    add_mode(parser, "primary-backup")


def _add_output(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--output",
        metavar="DIR",
        default="output",
        help="directory for reports, histories and logs (default: output)",
    )


def _fresh(
    arguments: argparse.Namespace, output: Path, prepare: Prepare = lambda _: None
) -> AbstractContextManager[LocalCluster]:
    edition = find_edition(arguments.edition)
    defaults = edition.defaults
    size = (("CACHE_ITEMS", str(defaults.cache_items)),) if defaults.cache_items else ()
    return LocalCluster.fresh(
        DEFAULT_COUNTS,
        items=scenario_items(items_as_lines(edition.items)),
        edition=edition.name,
        cache_mode=arguments.cache or defaults.cache_mode or "server",
        settings=(*settings_of(arguments.mode), *size),
        keep_logs=output,
        prepare=prepare,
    )


def _write_sales(arguments: argparse.Namespace, console: Console) -> Prepare:
    """What makes the data folder of the store that the faults are for. Raises CommandLineError."""
    if not arguments.sales:
        return lambda _: None
    if arguments.edition != DEFAULT:
        raise CommandLineError(f"--sales requires --edition {DEFAULT}, not {arguments.edition}")
    items = parse_items(scenario_items(items_as_lines(find_edition(DEFAULT).items)))
    return lambda folder: write_sold_store(folder, arguments.sales, console.progress, items)


def run_scenarios(arguments: argparse.Namespace, console: Console) -> int:
    """Run all or the named scenarios on one fresh store."""
    if arguments.list:
        rows = [[str(number), name, summary] for number, name, summary in runner.catalogue()]
        console.table(("", "name", "description"), rows)
        return 0
    try:
        chosen = runner.choose(arguments.names)
    except ValueError as error:
        raise CommandLineError(str(error)) from None
    if arguments.edition != DEFAULT and all(scenario.fresh_store for scenario in chosen):
        listed = ", ".join(scenario.name for scenario in chosen)
        raise CommandLineError(
            f"running {listed} requires --edition {DEFAULT}, not {arguments.edition}"
        )
    output = Path(arguments.output) / "scenarios"
    console.line(f"Starting a temporary store for {plural(len(chosen), 'scenario')} …")
    with stop_signals_interrupt(), _fresh(arguments, output) as cluster:
        report = runner.run(cluster, arguments.names, output, progress=console.line)
    return conclude(report, output / "scenarios.html", console)


def run_kill_loop(arguments: argparse.Namespace, console: Console) -> int:
    """Inject faults that are drawn from a seed, which is printed."""
    seed = arguments.seed
    if seed is None:
        seed = random.randrange(LARGEST_SEED)
    output = Path(arguments.output) / "kill-loop"
    prepare = _write_sales(arguments, console)
    console.line(f"Starting a temporary store for {plural(arguments.n, 'fault')} (seed {seed}) …")
    with stop_signals_interrupt(), _fresh(arguments, output, prepare) as cluster:
        report = kill_loop.run(
            cluster,
            arguments.n,
            seed,
            not arguments.without_waiting,
            output,
            progress=console.line,
        )
    return conclude(report, output / "kill-loop.html", console)


def run_demo(arguments: argparse.Namespace, console: Console) -> int:
    """Run the demo, in less than a minute."""
    with stop_signals_interrupt():
        return demo.run(console, Path(arguments.output) / "demo")


def conclude(report: Report, path: Path, console: Console) -> int:
    """Print a table of the results. Returns the verdict as an exit code."""
    console.line()
    rows = []
    for result in report.results:
        gap = result.figures.get("longest_gap_s")
        without = f"{gap:.2f} s" if isinstance(gap, float) else ""
        rows.append([str(result.number), result.name, result.verdict, without])
    console.table(("", "scenario", "verdict", "write downtime"), rows)
    console.line()
    good = sum(result.verdict == PASSED for result in report.results)
    word, style = ("PASSED", "green") if report.passed else ("NOT PASSED", "red")
    console.line(f"{word}: {good} of {len(report.results)}. Report: {path}", style)
    return 0 if report.passed else 1
