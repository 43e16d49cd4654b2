"""Prints a command's output as lines and tables, with optional colour.

Colour is used only on a terminal, and never when `NO_COLOR` is set (https://no-color.org) or the
terminal is `dumb`. No meaning depends on colour alone.
"""

import os
import sys
from collections.abc import Sequence
from typing import TextIO

from emporium.core.ops.progress import ProgressLine

STYLES = {"bold": "1", "dim": "2", "red": "31", "green": "32", "yellow": "33", "blue": "36"}

WORD_STYLES = {
    "up": "green",
    "primary": "bold",
    "dead": "red",
    "paused": "yellow",
    "starting": "yellow",
    "silent": "yellow",
}
"""The styles of table cells, by cell text."""


def wants_colour(stream: TextIO) -> bool:
    """Whether to colour what goes to `stream`."""
    if os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb":
        return False
    return stream.isatty()


class Console:
    """The output of a command. Each line is flushed, so that a pipe gets it at once."""

    def __init__(self, stream: TextIO | None = None, *, colour: bool | None = None) -> None:
        """Write to `stream` (standard output unless given)."""
        self.stream = sys.stdout if stream is None else stream
        self.colour = wants_colour(self.stream) if colour is None else colour
        self._progress = ProgressLine()

    def paint(self, text: str, style: str) -> str:
        """Apply a style from `STYLES` to `text`. If colour is off, return `text` unchanged."""
        if not self.colour or not text:
            return text
        return f"\x1b[{STYLES[style]}m{text}\x1b[0m"

    def line(self, text: str = "", style: str = "") -> None:
        """Write one line. Raises BrokenPipeError when the reader has gone (`| head`)."""
        self._progress.make_way(self.stream)
        self.stream.write((self.paint(text, style) if style else text) + "\n")
        self.stream.flush()

    def title(self, text: str) -> None:
        """Print an empty line and a bold heading."""
        self.line()
        self.line(text, "bold")

    def table(self, head: Sequence[str], rows: Sequence[Sequence[str]], indent: str = "  ") -> None:
        """Print columns as wide as their widest cell; columns of numbers are aligned right."""
        for text in table_lines(self, head, rows):
            self.line(indent + text)

    def progress(self, text: str, *, keep: bool = False) -> None:
        """Report the current step on standard error.

        A terminal shows the text until the next call of `progress` or `line`; empty text clears it.
        If standard error is redirected, only occasional steps are written, and none in a short run.
        With `keep`, the step always gets a permanent line.
        """
        self._progress.show(text, keep=keep)

    def clear(self) -> None:
        """Clear the screen before a refresh. If output is redirected, print an empty line."""
        self.stream.write("\x1b[H\x1b[2J" if self.stream.isatty() else "\n")


def table_lines(console: Console, head: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """The lines of a table, with the header row first."""
    columns = range(len(head))
    widths = [max(len(row[column]) for row in [head, *rows]) for column in columns]
    right = [bool(rows) and all(_is_number(row[column]) for row in rows) for column in columns]

    def cell(text: str, column: int, style: str) -> str:
        padding = " " * (widths[column] - len(text))
        painted = console.paint(text, style) if style else text
        return padding + painted if right[column] else painted + padding

    lines = ["  ".join(cell(text, column, "dim") for column, text in enumerate(head)).rstrip()]
    for row in rows:
        cells = [cell(text, column, WORD_STYLES.get(text, "")) for column, text in enumerate(row)]
        lines.append("  ".join(cells).rstrip())
    return lines


def _is_number(text: str) -> bool:
    return text in ("", "-") or text.replace(".", "", 1).isdigit()
