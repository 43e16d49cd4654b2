"""Asks for confirmation before a change that cannot be undone."""

import sys
from typing import Final

from emporium.cli.shared.console import Console
from emporium.local.errors import CommandLineError

NEEDS_YES: Final = "nothing was changed; add --yes to confirm"


def can_ask() -> bool:
    """Whether standard input is a terminal."""
    return bool(sys.stdin and sys.stdin.isatty())


def require_yes(console: Console, command: str, warning: str) -> None:
    """Print `warning`, and ask the user to type `yes`. Raises CommandLineError for any other reply,
    or if standard input is not a terminal."""
    if not can_ask():
        raise CommandLineError(warning, NEEDS_YES)
    console.line(warning, "yellow")
    console.line("Type `yes` to continue:")
    if sys.stdin.readline().strip().lower() != "yes":
        raise CommandLineError(f"{command} canceled", "nothing was changed")
