"""Formats a report of bounded length about a file's invalid rows."""

from collections import defaultdict
from collections.abc import Mapping
from itertools import groupby
from typing import Any, Final

MAX_MESSAGES: Final = 100
MAX_RANGES: Final = 1000


def messages(name: str, invalid: Mapping[int, Any]) -> list[str]:
    """A message for each of the first `MAX_MESSAGES` invalid rows. The remaining rows are grouped
    by column, with one example message and their line numbers. `invalid` maps line numbers to
    `CellError`s."""
    lines = sorted(invalid)
    report = [f"{name}:{invalid[line]}" for line in lines[:MAX_MESSAGES]]
    by_column = defaultdict(list)
    for line in lines[MAX_MESSAGES:]:
        by_column[invalid[line].cell.column].append(line)
    for first, *others in by_column.values():
        report.append(f"{name}:{invalid[first]}")
        if others:
            report.append(f"  and {len(others):,} more in that column: lines {_ranges(others)}")
    return report


def _ranges(lines: list[int]) -> str:
    runs = [
        [line for _, line in run]
        for _, run in groupby(enumerate(lines), lambda pair: pair[1] - pair[0])
    ]
    shown = ", ".join(
        f"{run[0]}-{run[-1]}" if run[1:] else str(run[0]) for run in runs[:MAX_RANGES]
    )
    rest = sum(map(len, runs[MAX_RANGES:]))
    return f"{shown} and {rest:,} more up to line {lines[-1]}" if rest else shown
