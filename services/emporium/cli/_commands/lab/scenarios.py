"""`scenarios`: run fault scenarios against a temporary store, and check the results."""

from __future__ import annotations

import argparse
from pathlib import Path

from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands
from emporium.cli._shared.temporary_store import add_output, add_store, conclude, fresh_store
from emporium.editions import DEFAULT
from emporium.lab.scenarios import runner
from emporium.local.errors import CommandLineError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.ops.terminal import plural


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("scenarios", help="run fault scenarios against a temporary store")
    parser.add_argument(
        "names",
        metavar="NAME",
        nargs="*",
        help="scenario names, numbers or ranges such as 9-16 (default: all)",
    )
    parser.add_argument("--list", action="store_true", help="list the scenarios and exit")
    add_store(parser)
    add_output(parser)
    parser.set_defaults(run=run_scenarios)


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
    with stop_signals_interrupt(), fresh_store(arguments, output) as cluster:
        report = runner.run(cluster, arguments.names, output, progress=console.line)
    return conclude(report, output / "scenarios.html", console)
