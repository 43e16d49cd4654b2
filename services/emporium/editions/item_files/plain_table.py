"""A table with one item in each row, as kept in a spreadsheet."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from emporium.editions.item_files.amounts import readings
from emporium.editions.item_files.drafts import CellError, Draft
from emporium.editions.item_files.ids import id_of
from emporium.editions.item_files.sheet import Sheet, SheetRow

_TOTAL: Final = re.compile(r"(?i)((grand |sub[ -]?)?totals?|sum|summe|gesamt)( ?\(.*\))?:?")


def drafts(sheet: Sheet) -> Iterator[Draft]:
    """The items of the table. Raises CellError."""
    sheet.find_columns("table")
    return (_draft(sheet, row) for row in item_rows(sheet))


def item_rows(sheet: Sheet) -> Iterator[SheetRow]:
    """The rows without the notes and totals that people add in a spreadsheet."""
    footer = _footer_line(sheet)
    above: list[SheetRow] = []
    section = 0  # the index in `above` of the first item after a subtotal
    for row in sheet.rows:
        if row.line >= footer or (_is_note(sheet, row) and row.cells[0].startswith("# ")):
            sheet.report.skipped["note"].append(row.line)
        elif _is_totals_row(sheet, row, above, section):
            sheet.report.skipped["totals row"].append(row.line)
            section = len(above)
        else:
            above.append(row)
            yield row


def _draft(sheet: Sheet, row: SheetRow) -> Draft:
    item, stock, price, topic, title = (
        sheet.field(row, field) for field in ("id", "stock", "price", "topic", "title")
    )
    for field, cell in (("price", price), ("stock", stock)):
        if sheet.fields.get(field, 0) >= len(row.cells):
            counts = f"{len(row.cells)} of {len(sheet.header)}"
            raise CellError(cell, f"the value is missing: the row has only {counts} values")
    if not item.text.strip() and title.column:
        item = title = title.holding(title.text.strip())
    return Draft(id_of(item), stock, price, topic, title if title.text else item)


def _is_note(sheet: Sheet, row: SheetRow) -> bool:
    return sum(map(bool, row.cells)) == 1 and not readings(sheet.field(row, "price").text)


def _footer_line(sheet: Sheet) -> float:
    """The first line of the notes at the end, which an empty row separates from the items."""
    line = float("inf")
    for row in reversed(sheet.rows):
        if not _is_note(sheet, row):
            break
        if row.line - 1 in sheet.empty_lines:
            line = row.line
    return line


def _is_totals_row(sheet: Sheet, row: SheetRow, above: list[SheetRow], section: int) -> bool:
    """A product can be called "Total", so a row that has a price must also add up."""
    names = [text for each in ("id", "title", "topic") if (text := sheet.field(row, each).text)]
    if len(names) > 1 or not all(map(_TOTAL.fullmatch, names)):
        return False
    labelled = any(map(_TOTAL.fullmatch, row.cells))
    if not labelled and not all(readings(cell) for cell in row.cells if cell):
        return False
    if labelled and not (names and readings(sheet.field(row, "price").text)):
        return True
    for rows in (above[section:], above):
        sums = [_is_sum(sheet, field, row, rows) for field in ("price", "stock")]
        if all(sums) or (any(sums) and len(rows) > 1):
            return True
    sheet.report.warnings["read as an item, because it is not the sum of the rows above"].append(
        row.line
    )
    return False


def _is_sum(sheet: Sheet, field: str, row: SheetRow, rows: Sequence[SheetRow]) -> bool:
    parts = [readings(sheet.field(each, field).text) for each in rows]
    return any(
        total and round(total * 100) == round(sum(part.get(mark, 0) for part in parts) * 100)
        for mark, total in readings(sheet.field(row, field).text).items()
    )
