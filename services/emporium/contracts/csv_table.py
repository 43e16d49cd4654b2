"""The name and columns of an edition's CSV file."""

from __future__ import annotations

import csv
import io
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Table:
    """One file: its name, and its columns by the names that `ITEM_COLUMNS` or `ORDER_COLUMNS`
    has."""

    file: str
    columns: tuple[str, ...]

    @property
    def header(self) -> str:
        """The first line."""
        return csv_lines([self.columns])


def csv_lines(rows: Iterable[Iterable[Any]]) -> str:
    """The rows as CSV text."""
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows(rows)
    return text.getvalue()
