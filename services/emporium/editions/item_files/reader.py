"""Detects the format of an item file and validates its items. An error loads nothing."""

from __future__ import annotations

import csv
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Final

from emporium.contracts.activity import InitialItem
from emporium.contracts.limits import ITEM_ID, LONGEST_TITLE, LONGEST_TOPIC
from emporium.contracts.text import RULE, is_text
from emporium.editions.item_files import amounts, init_lines, plain_table, shopify, woocommerce
from emporium.editions.item_files.columns import fields_in
from emporium.editions.item_files.drafts import CellError, Draft, FileCell, ItemFile, ReadOptions
from emporium.editions.item_files.sheet import MAX_CELL_CHARACTERS, SEPARATORS, Sheet, rows_of
from emporium.editions.text_files import FileError, read_text

MAX_ITEMS: Final = 100_000
MAX_TITLE_ROWS: Final = 50
_NO_STOCK: Final = "missing stock is read as 0; see --stock N and --column stock=NAME"
_EMPTY_ROW: Final = f'{SEPARATORS}" \r'


def read(path: str | Path, options: ReadOptions) -> ItemFile:
    """Read an item file. Raises FileError."""
    text, warning = read_text(path, options.encoding)
    result = parse(text, str(path), options)
    if warning:
        result.warnings[warning] = []
    return result


def parse(text: str, name: str, options: ReadOptions) -> ItemFile:
    """Read the text of an item file, which errors call `name`. Raises FileError."""
    csv.field_size_limit(max(csv.field_size_limit(), MAX_CELL_CHARACTERS))
    report = ItemFile(name)
    lines = text.removeprefix("\ufeff").split("\n")
    try:
        drafts = list(islice(_drafts(lines, options, report), MAX_ITEMS + 1))
        report.items = tuple(_validated(drafts, options, report))
    except CellError as error:
        raise FileError(f"{name}:{error}") from None
    if not report.items:
        causes = f" (skipped: {', '.join(report.skipped)})" if report.skipped else ""
        raise FileError(f"{name}: no items found{causes}")
    if options.stock is not None:
        report.columns.pop("stock", None)
    return report


def _drafts(lines: list[str], options: ReadOptions, report: ItemFile) -> Iterator[Draft]:
    """Find the first init line or header. Without either, the row that is most like a header is
    used, so that the error names the missing column."""
    filled = (index for index, line in enumerate(lines) if line.strip().strip(_EMPTY_ROW))
    starts = list(islice(filled, MAX_TITLE_ROWS + 1))
    best = (0, 0, "")
    for start in starts:
        if init_lines.START.match(lines[start]):
            if options.columns:
                raise CellError(
                    FileCell("", start + 1, ""), "--column does not apply to init lines"
                )
            return init_lines.drafts(lines, start, report)
        for separator in SEPARATORS:
            try:
                fields = fields_in(next(rows_of(lines, start, separator)).cells, options.columns)
            except CellError:  # a title row, or the wrong separator
                continue
            if "price" in fields and fields & {"id", "title"}:
                return _table(lines, start, separator, options, report)
            if len(fields) > best[0]:
                best = (len(fields), start, separator)
    if best[0]:
        return _table(lines, best[1], best[2], options, report)
    if not starts:
        return iter(())
    raise CellError(
        FileCell("", starts[0] + 1, ""),
        f"expected a header such as name,price,stock or a line {init_lines.FORM}, got"
        f" {lines[starts[0]][:80]!r}; --column FIELD=NAME maps other column names",
    )


def _table(
    lines: list[str], start: int, separator: str, options: ReadOptions, report: ItemFile
) -> Iterator[Draft]:
    for number, line in enumerate(lines[:start], 1):
        if line.strip(_EMPTY_ROW):
            report.skipped["above the header"].append(number)
    sheet = Sheet(rows_of(lines, start, separator), separator, options, report)
    if shopify.recognizes(sheet):
        return shopify.drafts(sheet)
    return woocommerce.drafts(sheet) if woocommerce.recognizes(sheet) else plain_table.drafts(sheet)


def _validated(
    drafts: list[Draft], options: ReadOptions, report: ItemFile
) -> Iterator[InitialItem]:
    if len(drafts) > MAX_ITEMS:
        raise CellError(drafts[-1].item, f"the file has more than {MAX_ITEMS} items")
    amounts.check_one_currency(draft.price for draft in drafts)
    numbers = (cell.text for draft in drafts for cell in (draft.price, draft.stock))
    mark = options.decimal_mark or amounts.decimal_mark(numbers)
    first_lines: dict[str, int] = {}
    for item, stock, price, topic, title in drafts:
        if not ITEM_ID.fullmatch(item.text):
            raise CellError(
                item,
                f"{item.text[:80]!r} must be 1 to 64 ASCII letters, digits, dots, dashes or"
                " underscores, starting with a letter or digit",
            )
        if (first := first_lines.setdefault(item.text, item.line)) != item.line:
            raise CellError(item, f"duplicate id {item.text} (also on line {first})")
        quantity = options.stock
        if quantity is None and not stock.text.strip():
            report.warnings[_NO_STOCK].append(stock.line)
        elif quantity is None:
            quantity = amounts.stock_of(stock, mark)
        yield InitialItem(
            item.text,
            quantity or 0,
            amounts.price_of(price, mark),
            _text(topic.holding(topic.text or options.topic), LONGEST_TOPIC),
            _text(title, LONGEST_TITLE),
        )


def _text(cell: FileCell, longest: int) -> str:
    if not is_text(cell.text, longest):
        raise CellError(cell, f"must be 1 to {longest} characters, {RULE}")
    return cell.text
