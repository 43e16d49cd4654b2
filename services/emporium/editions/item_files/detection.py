"""Detects the format of an item file from its first lines, and limits the rest while reading it."""

import csv
import sys
from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import Final

from emporium.core.ledger.item_export import RECORD_COLUMN
from emporium.core.ops.text_files import MAX_LINE_CHARACTERS, FileError
from emporium.editions.item_files.columns.columns import fields_in
from emporium.editions.item_files.columns.unused import unused_columns
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError, ItemFile
from emporium.editions.item_files.formats import (
    init_lines,
    plain_table,
    shopify,
    woocommerce,
)
from emporium.editions.item_files.formats.sheet import (
    MAX_COLUMNS,
    SEPARATORS,
    Sheet,
    check_size,
    rows_of,
)
from emporium.editions.item_files.options import ReadOptions

MAX_TITLE_ROWS: Final = 50
# Empty rows count only here. A spreadsheet may save a million, and a cell may have many lines.
MAX_LINES: Final = 10_000_000
_MAX_HEADER_LINES: Final = 1_000  # the names in a header may have line breaks
_EMPTY_ROW: Final = f'{SEPARATORS}" \r'


def drafts(
    file: Iterable[str], options: ReadOptions, report: ItemFile, doubts: list[str]
) -> Iterator[Draft]:
    """Detect the file's format, and return its unvalidated items. `doubts` receives the lines of
    the error about unused columns.

    The format follows from the first header row or bookstore-style `init,...` line. If the file has
    neither, the row most like a header is used, so that the error names the missing column.
    """
    csv.field_size_limit(max(csv.field_size_limit(), MAX_LINE_CHARACTERS))
    source = _limited(file)
    lines, starts = _head(source)
    best = (0, 0, "")
    for start in starts:
        if init_lines.START.match(lines[start]):
            if options.columns or options.ignored_columns:
                option = "--column" if options.columns else "--ignore-column"
                raise CellError(
                    FileCell("", start + 1, ""), f"{option} does not apply to init lines"
                )
            return init_lines.drafts(_counted(chain(lines, source)), start, report)
        for separator in SEPARATORS:
            try:
                row = next(rows_of(lines[start : start + _MAX_HEADER_LINES], start, separator))
            except CellError:  # a title row, or the wrong separator
                continue
            fields = fields_in(row.cells[: MAX_COLUMNS + 1], options.columns)
            if "price" in fields and fields & {"id", "title"}:
                return _table(
                    _sheet(chain(lines, source), start, separator, options, report), doubts
                )
            if len(fields) > best[0]:
                best = (len(fields), start, separator)
    if best[0]:
        return _table(_sheet(chain(lines, source), best[1], best[2], options, report), doubts)
    if not starts:
        return iter(())
    raise CellError(
        FileCell("", starts[0] + 1, ""),
        f"expected a header such as name,price,stock or a line {init_lines.FORM}, got"
        f" {lines[starts[0]][:80]!r}; --column FIELD=NAME maps other column names",
    )


def _limited(lines: Iterable[str]) -> Iterator[str]:
    for number, line in enumerate(lines, 1):
        if number > MAX_LINES:
            raise CellError(FileCell("", number, ""), f"the file has more than {MAX_LINES:,} lines")
        yield line


def _head(lines: Iterator[str]) -> tuple[list[str], list[int]]:
    """Read the first lines. Returns them, and the indexes at which a header may start."""
    head: list[str] = []
    starts: list[int] = []
    for line in lines:
        if line.strip().strip(_EMPTY_ROW):
            starts.append(len(head))
        head.append(sys.intern(line))  # a million empty rows are all alike
        if len(starts) > MAX_TITLE_ROWS:
            break
    return [*head, *islice(lines, _MAX_HEADER_LINES)], starts


def _counted(lines: Iterable[str]) -> Iterator[str]:
    """Apply a table's limit on rows to init lines."""
    rows = 0
    for number, line in enumerate(lines, 1):
        rows += bool(line.strip(_EMPTY_ROW))
        check_size(number, rows)
        yield line


def _sheet(
    lines: Iterator[str], start: int, separator: str, options: ReadOptions, report: ItemFile
) -> Sheet:
    for number, line in enumerate(islice(lines, start), 1):
        if line.strip(_EMPTY_ROW):
            report.skipped["above the header"].append(number)
    return Sheet(rows_of(lines, start, separator), separator, options, report)


def _table(sheet: Sheet, doubts: list[str]) -> Iterator[Draft]:
    kind = next((shop for shop in (shopify, woocommerce) if shop.recognizes(sheet)), plain_table)
    is_export = kind is not plain_table or {"held", RECORD_COLUMN} & sheet.keys.keys()
    if is_export and sheet.options.stock_use == "add":
        cause = "an export lists the whole stock; --add-stock needs a table of delivered quantities"
        raise FileError(f"{sheet.report.name}: {cause}")
    yield from kind.drafts(sheet)
    doubts += unused_columns(sheet)
