"""Skips the notes and totals that people add to a table in a spreadsheet."""

import re
from collections.abc import Iterator, Sequence
from decimal import Decimal
from functools import cache
from typing import Final

from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.values.amounts import readings

_WORD: Final = r"(sub-?)?tota(ls?|le|al)|sum|(gesamt|zwischen)?(summe|ergebnis)|gesamt"
_MENTION: Final = re.compile(rf"(?i)\b({_WORD})\b")
_LABEL: Final = re.compile(rf"(?i)(grand |sub )?({_WORD})( ?\(.*\)| items| stock| value)? ?:?")
_OTHER_SEPARATOR: Final = re.compile(r"[,;|\t][0-9]")


def item_rows(sheet: Sheet) -> Iterator[SheetRow]:
    """The rows that are neither notes nor totals."""
    rows = sheet.rows
    last = next((row.line for row in reversed(rows) if not _is_note(sheet, row)), 0)
    overall, section = _Sums(sheet), _Sums(sheet)
    in_footer = False
    for row in rows:
        in_footer = in_footer or (row.line > last and row.line in sheet.after_gaps)
        if in_footer or (row.cells[0].startswith("# ") and _is_note(sheet, row)):
            sheet.report.skipped["note"].append(row.line)
        elif _is_totals_row(sheet, row, (section, overall), is_last=row.line == last):
            sheet.report.skipped["totals row"].append(row.line)
            section, in_footer = _Sums(sheet), row.line >= last
        else:
            overall.rows.append(row)
            section.rows.append(row)
            yield row


def _is_note(sheet: Sheet, row: SheetRow) -> bool:
    texts = list(filter(None, row.cells))
    if len(texts) != 1 or _OTHER_SEPARATOR.search(texts[0]):
        return False
    return not readings(sheet.field(row, "price").text)


class _Sums:
    """Running sums of price, stock and price times stock. The file's decimal mark is not known yet,
    so the sums are kept for both the period and the comma."""

    def __init__(self, sheet: Sheet) -> None:
        self.rows: list[SheetRow] = []
        self._sheet, self._counted = sheet, 0
        self._readings = cache(readings)  # most prices and quantities repeat
        self._sums = {mark: [Decimal(0)] * 3 for mark in ".,"}

    def _numbers(self, row: SheetRow) -> list[dict[str, Decimal]]:
        price, cell = self._sheet.field(row, "price").text, self._sheet.field(row, "stock")
        # An own limit stands in for a capacity, but is no part of that column's total.
        stock = "" if cell.column == self._sheet.report.columns.get("own limit") else cell.text
        sign = -1 if stock.startswith("-") else 1  # an oversold item
        stocks = self._readings(stock.removeprefix("-"))
        return [self._readings(price), {mark: sign * units for mark, units in stocks.items()}]

    def match(self, row: SheetRow) -> bool:
        """Whether `row` holds the totals of `self.rows`. Its stock must be the sum of their stocks.
        Its price must be the sum or mean of their prices, or the sum of price times stock. Either
        the stock or the price may be missing."""
        for prices, stocks in map(self._numbers, self.rows[self._counted :]):
            for mark, sums in self._sums.items():
                price, stock = prices.get(mark, 0), stocks.get(mark, 0)
                sums[:] = sums[0] + price, sums[1] + stock, sums[2] + price * stock
        self._counted = len(self.rows)
        prices, stocks = self._numbers(row)
        if not self.rows or not (prices or stocks):
            return False
        for mark, (total, units, value) in self._sums.items():
            means = [total / self._counted] if stocks and units else []
            near = any(
                abs(prices.get(mark, -1) - each) * 100 < 1 for each in (total, value, *means)
            )
            if (near or not prices) and (stocks.get(mark) == units or not stocks):
                return True
        return False


def _is_totals_row(sheet: Sheet, row: SheetRow, above: Sequence[_Sums], *, is_last: bool) -> bool:
    """Whether the row is a totals row. A product can be called "Total" or "Total Recall", so a
    named row with a price qualifies only if its numbers are the totals of the rows above."""
    cells = [sheet.field(row, field) for field in ("id", "title", "topic")]
    names = [cell.text for cell in (*cells, sheet.column(row, "handle", "urlhandle")) if cell.text]
    texts = names or [text for text in row.cells if text and not readings(text)]
    labelled, mentioned = any(map(_LABEL.fullmatch, texts)), any(map(_MENTION.search, texts))
    has_price = bool(readings(sheet.field(row, "price").text))
    if labelled and (not names or (len(names) == 1 and not has_price)):
        return True
    if texts and not mentioned and not is_last:
        return False
    adds_up = any(sums.match(row) for sums in above if labelled or len(sums.rows) > 1)
    # The row is a product if it fills at least three of id, title, topic and handle (a shop's URL
    # name), or if two of them have a word like "total", as in "total-recall" and "Total Recall".
    is_product = len(names) >= len(cells) or sum(bool(_MENTION.search(n)) for n in names) > 1
    if adds_up and not is_product and (mentioned or not texts):
        return True
    if (adds_up or labelled) and has_price and not is_product:
        sheet.report.warnings["read as an item, but resembles a totals row"].append(row.line)
    return False
