"""`man`: print a manual page that is generated from each command's `--help`."""

import argparse
import re

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.core.ops.version import VERSION

_HEADER = f"""\
.TH EMPORIUM 1 "" "Emporium {VERSION}" "User commands"
.SH NAME
emporium \\- a replicated inventory and order service
.SH SYNOPSIS
.B emporium
.I COMMAND
.RI [ OPTION ...]
.SH COMMANDS"""


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "man",
        description="Print the manual page. Read it with `emporium man | man -l -`, or install it"
        " with `emporium man > ~/.local/share/man/man1/emporium.1`.",
    )
    parser.set_defaults(run=lambda _arguments, console: _print(console, commands))


def _print(console: Console, commands: Commands) -> int:
    console.line(page(commands.choices))
    return 0


def page(parsers: dict[str, argparse.ArgumentParser]) -> str:
    """Return the manual page in man(7) format, with each command's help verbatim."""
    parts = [f".SS {name}\n.nf\n{_plain(one.format_help())}.fi" for name, one in parsers.items()]
    return "\n".join([_HEADER, *parts])


def _plain(text: str) -> str:
    """Escape the characters that man would interpret as markup."""
    return re.sub(r"(?m)^(?=[.'])", r"\\&", text.replace("\\", r"\e").replace("-", r"\-"))
