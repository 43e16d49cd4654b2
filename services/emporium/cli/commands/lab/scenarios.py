"""`scenarios`: run fault scenarios against a temporary store, and check the results."""

import argparse
from pathlib import Path

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.cli.shared.temporary_store import (
    add_output,
    add_store,
    conclude,
    design_store,
    fresh_store,
)
from emporium.core.ops.terminal import plural
from emporium.editions import DEFAULT, designs
from emporium.editions.design_names import PRESETS, number_of
from emporium.lab.scenarios import runner
from emporium.lab.scenarios.context import Options
from emporium.local.errors import CommandLineError
from emporium.local.interrupts import stop_signals_interrupt


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("scenarios")
    parser.add_argument(
        "names",
        metavar="NAME",
        nargs="*",
        help="scenario names, numbers or ranges such as 9-16 (default: all that fit the store)",
    )
    parser.add_argument("--list", action="store_true", help="list the scenarios and exit")
    parser.add_argument(
        "--like",
        choices=PRESETS,
        help="take the items, processes, cache, dialect and mode from this design (default: none)",
    )
    add_store(parser)
    add_output(parser)
    parser.set_defaults(run=run_scenarios, edition=None)


def run_scenarios(arguments: argparse.Namespace, console: Console) -> int:
    """Run the named scenarios, or all that fit, on one fresh store."""
    if arguments.list:
        rows = [[str(number), name, summary] for number, name, summary in runner.catalogue()]
        console.table(("", "name", "description"), rows)
        return 0
    try:
        chosen = runner.choose(arguments.names)
    except ValueError as error:
        raise CommandLineError(str(error)) from None
    arguments.edition = _edition(arguments)
    if arguments.edition != DEFAULT and all(scenario.fresh_store for scenario in chosen):
        listed = ", ".join(scenario.name for scenario in chosen)
        raise CommandLineError(
            f"running {listed} requires the edition {DEFAULT}, not {arguments.edition}"
        )
    output = Path(arguments.output) / "scenarios"
    count = f" for {plural(len(chosen), 'scenario')}" if arguments.names else ""
    console.line(f"Starting a temporary store{count} …")
    start = design_store if arguments.like else fresh_store
    options = Options(new_store=arguments.like != "001")  # whose stock does not fit its tests
    with stop_signals_interrupt(), start(arguments, output) as cluster:
        report = runner.run(
            cluster, arguments.names, output, console.line, options, strict=bool(arguments.like)
        )
    return conclude(report, output / "scenarios.html", console)


def _edition(arguments: argparse.Namespace) -> str:
    """The edition of `--edition` or `--like`. Raises CommandLineError if they disagree."""
    designed = designs().get(number_of(arguments.like or ""))
    if designed and arguments.edition not in (None, designed):
        raise CommandLineError(
            f"--like {arguments.like} has the edition {designed}, not {arguments.edition}"
        )
    return designed or arguments.edition or DEFAULT
