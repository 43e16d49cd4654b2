"""Builds the error about the unused columns and sheets that may hold a rule, a price or a stock."""

import shlex
from collections.abc import Iterator, Sequence
from typing import Final

from emporium.core.contracts.rules.text import in_a_line
from emporium.editions.item_files.columns.column_names import is_reduction
from emporium.editions.item_files.columns.columns import key_of, may_mean_limit
from emporium.editions.item_files.columns.harmless import is_harmless
from emporium.editions.item_files.columns.rule_columns import rule_named
from emporium.editions.item_files.formats.sheet import Sheet

_MAX_NAME: Final = 80
_SIMILAR: Final = {
    **dict.fromkeys(("capacity", "quota"), "capacity"),
    "venue": "uses",
    **dict.fromkeys(("start", "starts", "startdate", "availablefrom"), "sale_starts_at"),
    **dict.fromkeys(("end", "ends", "enddate", "availableuntil"), "sale_ends_at"),
}


def unused_sheets(sheet: str, others: Sequence[str]) -> Iterator[str]:
    """The lines of the error if a workbook has `others` besides the `sheet` that was read."""
    if others:
        yield in_a_line(f"not used: {_listed('sheet', [*map(repr, others)])}")
        yield in_a_line(f"to read only {sheet!r}, pass --sheet {shlex.quote(sheet)}")


def unused_columns(sheet: Sheet) -> Iterator[str]:
    """The lines of the error about a table's columns. Call this after all its rows have been read.
    The harmless columns are counted in the table's report."""
    left = [
        at
        for at in range(len(sheet.header))
        if at not in sheet.used and any(map(str.strip, sheet.distinct(at)))
    ]
    names = {
        at: sheet.header[at] or f"column {at + 1}" for at in left if not is_harmless(sheet, at)
    }
    if count := len(left) - len(names):
        sheet.report.skipped[f"{count} descriptive column{'s' * (count > 1)}"] = []
    if not names:
        return
    expected = ("id", "stock") if sheet.options.stock_use else ("title", "price", "stock")
    missing = " or ".join(each for each in expected if each not in sheet.fields)
    lack = f"; no column was found for the {missing}" if missing else ""
    hinted = [f"{name[:_MAX_NAME]!r}{_hint(sheet, at)}" for at, name in names.items()]
    yield in_a_line(f"not understood: {_listed('column', hinted)}{lack}")
    options = " ".join(f"--ignore-column {shlex.quote(name)}" for name in names.values())
    yield in_a_line(
        f"read a rule, price or stock with --column FIELD=NAME; if there is none, pass {options}"
    )


def _listed(noun: str, names: list[str]) -> str:
    return f"{noun}{'s' * (len(names) > 1)} {', '.join(names)}"


def _hint(sheet: Sheet, index: int) -> str:
    """Suggest the option that would read an unused column, judging by its name."""
    name = sheet.header[index]
    if sheet.options.stock_use == "add":
        # `--add-stock` changes only the stock, so there is no other field to suggest.
        return ""
    similar = "limit_per_customer" if may_mean_limit(name) else _SIMILAR.get(key_of(name))
    field = rule_named(name) or similar
    is_open = field and field not in sheet.fields
    options = [f"--column {field}={shlex.quote(name)}"] if is_open else []
    if is_reduction(name) and not sheet.options.apply_discounts:
        options.append("--apply-discounts")
    return f" (see {' or '.join(options)})" if options and 0 < len(name) <= _MAX_NAME else ""
