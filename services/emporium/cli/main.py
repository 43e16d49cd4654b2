"""The entry point of the `emporium` command: parses arguments, runs a command, reports errors.

Exit codes: 0 for success; 1 if the command or a check failed; 2 if the command line is invalid or
lacks a confirmation; 130 after an interrupt.
"""

import argparse
import contextlib
import os
import sys
from collections.abc import Sequence

from emporium.cli.command_table import CommandSet, overview
from emporium.cli.selection import advice, scope
from emporium.cli.shared.console import Console
from emporium.cli.shared.usage import UsageParser
from emporium.core.ops.terminal import show_everything
from emporium.core.ops.version import VERSION
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.wire import Unsupported
from emporium.local.errors import LocalError, NoStoreError

DESCRIPTION = "Run, operate and test Emporium, a replicated inventory and order service.\n"
EPILOG = """\
To get started, run `emporium demo` to watch a failover, or `emporium up` to
start a store. Run `emporium COMMAND --help` for the options of a command.
"""


def build_parser(command: str = "") -> argparse.ArgumentParser:
    """Build the argument parser. If `command` is given, other commands may be left out."""
    parser = UsageParser(
        prog="emporium",
        usage="%(prog)s [-h] [--version] COMMAND ...",
        description=f"{DESCRIPTION}\n{EPILOG}{overview()}",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action="version", version=f"emporium {VERSION}")
    CommandSet(parser).load(command)
    return parser


def main(argv: Sequence[str] | None = None) -> int:
    """Run one command. Returns its exit code."""
    show_everything()
    with contextlib.ExitStack() as cleanup:
        return _run(list(sys.argv[1:] if argv is None else argv), cleanup)


def _run(words: list[str], cleanup: contextlib.ExitStack) -> int:
    try:
        parser = build_parser(next((word for word in words if word != "help"), "--help"))
        arguments = parser.parse_args(words)
        if arguments.command is None:
            parser.print_help()
            return 2
        scope.enter(arguments, cleanup)
        console = Console()
        cleanup.callback(console.progress, "")
        return int(arguments.run(arguments, console))
    except NoStoreError as error:
        _print_error(LocalError(str(error), error.hint + advice.other_stores(arguments)))
        return error.exit_code
    except LocalError as error:
        _print_error(error)
        return error.exit_code
    except Unsupported as error:
        _print_error(LocalError(unsupported.explain(error)))
        return 1
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:
        # The pipe is closed. Redirect the output, so that Python's final flush does not fail too.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 1
    except OSError as error:
        name = f"{error.filename}: " if error.filename else ""
        _print_error(LocalError(f"{name}{error.strerror or error}"))
        return 1


def _print_error(error: LocalError) -> None:
    console = Console(sys.stderr)
    console.line(advice.without_tunnels(f"emporium: {error}"), "red")
    if error.hint:
        console.line(f"  {advice.complete(error.hint)}")
