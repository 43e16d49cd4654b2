"""Released Markdown helpers. Reports use `lab.report.writer` instead."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence

from emporium.lab.report.writer import markdown_row as cell_row

__all__ = ["cell_row", "filled", "markdown_table"]

WIDTH = 100


def filled(text: str) -> str:
    """A paragraph wrapped at `WIDTH` columns."""
    return textwrap.fill(
        " ".join(text.split()), WIDTH, break_long_words=False, break_on_hyphens=False
    )


def markdown_table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """The lines of a table in which all columns but the first are aligned right."""
    rule = ["---", *("---:" for _ in head[1:])]
    return [cell_row(cells) for cells in (head, rule, *rows)]
