"""The name and columns of an edition's CSV file."""

import csv
from collections.abc import Iterable
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any


@dataclass(frozen=True, slots=True)
class Table:
    """A CSV file's name and columns. The columns are keys of `ITEM_COLUMNS` or `ORDER_COLUMNS` in
    `ledger/tables.py`."""

    file: str
    columns: tuple[str, ...]

    @property
    def header(self) -> str:
        """The header row."""
        return csv_lines([self.columns])


def csv_lines(rows: Iterable[Iterable[Any]]) -> str:
    """The rows as CSV text. A cell with a semicolon or a tab is quoted too, because spreadsheets
    often split at these as well as at commas."""
    lines: list[str] = []
    end = ";\t\r\n"  # the writer quotes a cell that has any character of its line terminator
    csv.writer(SimpleNamespace(write=lines.append), lineterminator=end).writerows(rows)
    return "".join([f"{line.removesuffix(end)}\n" for line in lines])
