"""The `emporium` command: a store on this machine, from the first start to the verdict.

Exit codes: 0, done, and a verdict is good; 1, failed, or a verdict is bad; 2, the command line is
wrong or lacks a confirmation; 130, interrupted.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Sequence

from emporium.cli import (
    bench,
    completion,
    customers,
    data,
    evaluate,
    faults,
    group,
    item_files,
    load,
    manual,
    parameter_sweep,
    pods,
    proof,
    replicas,
    services,
    shop,
    store,
)
from emporium.cli.console import Console
from emporium.cli.parser import CommandParser
from emporium.local.errors import LocalError
from emporium.ops.telemetry.meanings import VERSION
from emporium.ops.terminal import show_everything

DESCRIPTION = """\
Emporium: an online store whose own services are replicated.

Run it on this machine, break it, watch it, verify it:

  emporium demo                 see it lose its primary and go on selling, with a verdict
  emporium up                   run the store in the foreground (then, in another terminal:)
  emporium status --watch       which replica is the primary, and which are behind
  emporium kill catalog-0       a real kill -9
  emporium start catalog-0      and bring it back
  emporium verify               check every journal, and the replicas against each other
"""


def build_parser() -> argparse.ArgumentParser:
    """The parser of all commands."""
    parser = CommandParser(
        prog="emporium",
        description=DESCRIPTION,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action="version", version=f"emporium {VERSION}")
    commands = parser.add_subparsers(title="commands", metavar="COMMAND", dest="command")
    for module in (
        store,
        replicas,
        faults,
        shop,
        item_files,
        load,
        data,
        group,
        pods,
        proof,
        customers,
        parameter_sweep,
        bench,
        evaluate,
        services,
        completion,
        manual,
    ):
        module.register(commands)
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run one command. Returns its exit code."""
    show_everything()
    console = Console()
    try:
        parser = build_parser()
        arguments = parser.parse_args(argv)
        if arguments.command is None:
            parser.print_help()
            return 2
        return int(arguments.run(arguments, console))
    except LocalError as error:
        _print_error(error)
        return error.exit_code
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:
        # The reader has gone; the interpreter's own last flush must not complain about it.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    except OSError as error:
        name = f"{error.filename}: " if error.filename else ""
        _print_error(LocalError(f"{name}{error.strerror or error}"))
        return 1


def _print_error(error: LocalError) -> None:
    Console().progress("")
    console = Console(sys.stderr)
    console.line(f"emporium: {error}", "red")
    if error.hint:
        console.line(f"  {error.hint}")
