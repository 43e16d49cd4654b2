"""Parses a CSV file into a header and rows."""

import csv
import re
import shlex
from collections.abc import Iterable, Iterator
from functools import cached_property
from itertools import islice, tee
from typing import Final, NamedTuple

from emporium.core.contracts.rules.attributes import EXTENDED_ITEM_ATTRIBUTES
from emporium.core.ledger.tables import from_spreadsheet
from emporium.core.ops.text_files import BLANKS
from emporium.editions.item_files.columns.column_names import is_nonzero, price_role, unknown_words
from emporium.editions.item_files.columns.columns import (
    SYNONYMS,
    Synonyms,
    fields_in,
    key_of,
)
from emporium.editions.item_files.columns.own_limits import capacity_column, own_limit_column
from emporium.editions.item_files.columns.rule_columns import NO_VALUE, is_stock_list, rule_header
from emporium.editions.item_files.columns.stock_columns import StockColumns
from emporium.editions.item_files.draft import NO_CELL, Draft, FileCell
from emporium.editions.item_files.drafts import CellError, ItemFile
from emporium.editions.item_files.formats.workbook_script import MAX_ROWS
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.item_files.values.amounts import could_be_one_number, readings

SEPARATORS: Final = ",;\t|"
MAX_COLUMNS: Final = 16_384  # as in a spreadsheet
MAX_TABLE_CELLS: Final = 50_000_000
_BREAKS: Final = re.compile(r"[\t\r\n][ \t\r\n]*")


class SheetRow(NamedTuple):
    """A CSV row, which can span several lines of the file. `line` is the number of the first."""

    line: int
    cells: list[str]


def rows_of(lines: Iterable[str], start: int, separator: str) -> Iterator[SheetRow]:
    """Parse CSV rows. `start` is the number of the file's lines before them. Raises CellError."""
    parsed, unparsed = tee(lines)
    reader = csv.reader(
        (f"{line}\n" for line in parsed), delimiter=separator, skipinitialspace=True
    )
    first = start
    try:
        for cells in reader:
            end = start + reader.line_num
            source = list(islice(unparsed, end - first))
            if any("\n" in cell for cell in cells):
                # Only strict mode notices an unclosed quote, which swallows the next rows. It is
                # not used throughout because it also rejects a space after a closing quote.
                list(csv.reader(source, reader.dialect, strict=True))
            yield SheetRow(first + 1, [cell.strip(f"{BLANKS}\n") for cell in cells])
            first = end
    except csv.Error as error:
        cause = f"invalid CSV ({error}); check that each quotation mark in this row is closed"
        raise CellError(FileCell("", first + 1, ""), cause) from None


def check_size(line: int, rows: int, columns: int = 1) -> None:
    """Raise CellError if a file is too large up to `line`. `rows` counts its nonempty rows, and
    `columns` the cells of the longest row."""
    if rows > MAX_ROWS:
        excess = f"{MAX_ROWS:,} rows"
    elif columns > MAX_COLUMNS:
        excess = f"{MAX_COLUMNS:,} columns"
    elif rows * columns > MAX_TABLE_CELLS:
        excess = f"{MAX_TABLE_CELLS:,} cells"
    else:
        return
    raise CellError(FileCell("", line, ""), f"the table has more than {excess}")


class Sheet:
    """A table's header and rows, with a record of which columns have been read. The constructor and
    `find_columns` raise CellError if the table as a whole is invalid."""

    def __init__(
        self, rows: Iterator[SheetRow], separator: str, options: ReadOptions, report: ItemFile
    ) -> None:
        self.options, self.report = options, report
        self._separator = separator
        self._line, names = next(rows)
        check_size(self._line, 1, len(names))
        self.header = [" ".join(name.split()) for name in names]
        self._named = max(index for index, name in enumerate(self.header) if name) + 1
        self._ignored = self._to_ignore(options.ignored_columns)
        self.header = ["" if at in self._ignored else name for at, name in enumerate(self.header)]
        self.keys = {key_of(name): index for index, name in enumerate(self.header)}
        self.fields: dict[str, int] = {}
        self.used: set[int] = set()  # the columns read so far; the rest are reported as unused
        self.shifted: set[int] = set()  # the lines of rows whose values are in the wrong columns
        self._distinct: dict[int, list[str]] = {}
        self._merged: tuple[int, int] | None = None  # the columns of own limits and of capacities
        self._moved: dict[tuple[int, int], str] = {}  # (line, column) -> the cell's former column
        self.rows: list[SheetRow] = []
        self.after_gaps: set[int] = set()  # the lines of the rows that follow an empty row
        self._read(rows, names)

    def _read(self, rows: Iterator[SheetRow], names: list[str]) -> None:
        count, width, empty_line = 1, len(names), 0
        for row in rows:
            if not "".join(row.cells).strip():
                empty_line = row.line
                continue
            count, width = count + 1, max(width, len(row.cells))
            check_size(row.line, count, width)
            if row.line == empty_line + 1:
                self.after_gaps.add(row.line)
            if row.cells == names:
                self.report.skipped["repeated header"].append(row.line)
            else:
                self.rows.append(row)

    def _to_ignore(self, ignored: Iterable[str]) -> set[int]:
        def folded(name: str) -> str:
            return " ".join(name.casefold().split())

        columns = [folded(name or f"column {at + 1}") for at, name in enumerate(self.header)]
        wanted, present = {folded(name): name for name in ignored}, {*columns}
        for missing in (name for key, name in wanted.items() if key not in present):
            names = ", ".join(repr(name[:40]) for name in self.header if name)
            cause = f"no column {missing!r} to ignore among {names}"
            raise CellError(FileCell("", self._line, ""), cause)
        return {at for at, key in enumerate(columns) if key in wanted}

    @cached_property
    def is_stock_list(self) -> bool:
        """Whether the table is a delivery or a count."""
        return is_stock_list(self.header, self.options)

    def find_columns(self, kind: str, synonyms: Synonyms = SYNONYMS) -> None:
        """Assign the columns to item fields, and mark a row as invalid if an unquoted separator has
        shifted its values into the wrong columns."""
        header = rule_header(self.header, self._values, self.options)
        try:
            own = own_limit_column(header, self._values, self.options)
            size = None if own is None else self._merge_own_limits(header, own)
            columns = StockColumns(header, self._values, self.options)
            self.fields = columns.fields(synonyms)
            if own is not None and size not in map(self.fields.get, ("capacity", "stock")):
                name = self.header[own]
                raise ValueError(  # noqa: TRY301
                    f"{name!r} cannot be read beside another stock; give each row only one number,"
                    f" or pass --ignore-column {shlex.quote(name)}"
                )
        except ValueError as error:
            raise CellError(FileCell("", self._line, ""), str(error)) from None
        self.report.kind = kind
        self.used = {*self.fields.values(), *self._ignored}
        self.report.columns = {field: self.header[at] for field, at in self.fields.items()}
        self._check_other_headers()
        self._check_units()
        if self.fields.get("stock", -1) == self.fields.get("capacity"):
            del self.report.columns["stock"]
        self._check_long_rows()
        self.shifted = set(self.report.invalid)
        if self._merged:
            self.used.add(self._merged[0])
            self.report.columns["own limit"] = self.header[self._merged[0]]
        if (held := self.keys.get("held")) is not None:
            self.used.add(held)
            if not self.options.is_import and any(map(is_nonzero, self.distinct(held))):
                self.report.warnings["the held units count as sold"] = []
        if "price" in self.fields and "price" not in self.options.columns:
            stated = {
                field: at for field, at in self.fields.items() if field in self.report.columns
            }
            self._check_price(
                may_be_cost=self.options.is_import and columns.may_be_valuation(stated)
            )

    def _merge_own_limits(self, header: list[str], own: int) -> int:
        """Give the own limits to the capacity column, and return its index. If there is none, their
        column takes its name in `header`."""
        if (size := capacity_column(header, self.options)) is None:
            header[own] = "Capacity"
            return own
        for row, limit, text in zip(self.rows, self._values(own), self._values(size), strict=True):
            if limit.lower() not in NO_VALUE and text.lower() in NO_VALUE:
                row.cells.extend([""] * (size + 1 - len(row.cells)))
                row.cells[size], self._moved[row.line, size] = limit, self.header[own]
        self._merged = own, size
        return size

    def _check_own_limit(self, row: SheetRow, own: int, size: int) -> None:
        limit, capacity = self.cell(row, own), self.cell(row, size)
        if limit.text.lower() not in {*NO_VALUE, capacity.text.lower()}:
            cause = f"the row has another number under {capacity.column!r}; empty one cell"
            raise CellError(limit, cause)

    def _check_price(self, *, may_be_cost: bool) -> None:
        """Reject a price column that may not be what customers pay for one item."""
        name = self.report.columns["price"]
        is_cost = price_role(name) == "cost"
        confirm = f"--column price={shlex.quote(name)}"
        if is_cost and self.options.stock_use:  # a count lists what the goods have cost
            self.used.remove(self.fields.pop("price"))
            del self.report.columns["price"]
        elif is_cost or may_be_cost:
            other = f"--ignore-column {shlex.quote(name)}"
            other = other if self.options.is_import else "add a column `price`"
            cause = f"this may be your own cost; if customers pay it, pass {confirm}, else {other}"
            raise CellError(FileCell("", self._line, name), cause)
        elif words := unknown_words(name):
            cause = (
                f"{' '.join(words)!r} is not understood; if these are the prices of one item in the"
                f" main unit of the currency, pass {confirm}"
            )
            raise CellError(FileCell("", self._line, name), cause)

    def unused(self) -> list[int]:
        """The named columns that nothing has read so far."""
        return [at for at, name in enumerate(self.header) if name and at not in self.used]

    def distinct(self, index: int) -> list[str]:
        """The distinct nonempty values of a column, as written in the file. Rows whose values are
        shifted into the wrong columns are ignored."""
        if index not in self._distinct:
            rows = (row for row in self.rows if row.line not in self.shifted)
            texts = dict.fromkeys(row.cells[index] for row in rows if index < len(row.cells))
            self._distinct[index] = list(filter(None, texts))
        return self._distinct[index]

    def completed(self, row: SheetRow, draft: Draft, *other_names: str) -> Draft:
        """Add the row's optional cells, such as `on_sale`, to the unvalidated item `draft`. Raises
        CellError."""
        if self._merged:
            self._check_own_limit(row, *self._merged)
        indexes = (
            self.fields.get("on_sale"),
            self.fields.get("limit_per_customer"),
            self.keys.get("held"),
        )
        on_sale, limit, held = (NO_CELL if at is None else self.cell(row, at) for at in indexes)
        extended = [each for each in EXTENDED_ITEM_ATTRIBUTES if each.name in self.fields]
        cells = tuple((each, self.field(row, each.name)) for each in extended) if extended else ()
        currency = self.column(row, "currency", "currencycode")
        return Draft(
            *draft[:5], on_sale, limit, held, other_names, attributes=cells, currency=currency
        )

    def field(self, row: SheetRow, field: str) -> FileCell:
        """Return the row's cell for an item field, or an empty cell if the field has no column."""
        return self.cell(row, self.fields.get(field))

    def column(self, row: SheetRow, *keys: str) -> FileCell:
        """Return the row's cell in the first existing column of `keys` (normalized column names),
        and mark that column as used. Returns an empty cell if none exists."""
        index = next((self.keys[key] for key in keys if key in self.keys), None)
        if index is not None:
            self.used.add(index)
        return self.cell(row, index)

    def cell(self, row: SheetRow, index: int | None) -> FileCell:
        """Return the row's cell in column `index`, or an empty cell if `index` is None."""
        if index is None:
            return FileCell("", row.line, "")
        text = row.cells[index] if index < len(row.cells) else ""
        # Few cells need cleaning, and skipping the others saves time in files with millions of
        # cells.
        if "'" in text or not text.isprintable():
            text = from_spreadsheet(_BREAKS.sub(" ", text))
        return FileCell(text, row.line, self._moved.get((row.line, index), self.header[index]))

    def _values(self, index: int) -> tuple[str, ...]:
        return tuple(row.cells[index] if index < len(row.cells) else "" for row in self.rows)

    def _check_other_headers(self) -> None:
        """Reject a second header with different columns, because the rows below it would be
        misread."""
        amounts = {field: at for field, at in self.fields.items() if field in {"price", "stock"}}
        keys = {key_of(self.header[at]) for at in amounts.values()}
        keys.update(" ".join([*SYNONYMS["price"], *SYNONYMS["stock"]]).split())
        for row in self.rows:
            text = "".join(row.cells[at] for at in amounts.values() if at < len(row.cells))
            if not text or any(map(str.isdigit, text)) or keys.isdisjoint(map(key_of, row.cells)):
                continue
            named = {
                at: fields_in([name], self.report.columns) for at, name in enumerate(row.cells)
            }
            if (
                sum(map(bool, named.values())) > 1
                and any(field not in named.get(at, ()) for field, at in self.fields.items())
                and not any(map(readings, row.cells))
            ):
                raise CellError(
                    FileCell("", row.line, ""),
                    f"this header has other columns than the header on line {self._line}; give"
                    " both tables the same columns, or put each in its own file or sheet",
                )

    def _check_units(self) -> None:
        """In the item form, "Units" belongs to the room, and is not the stock. `uses` is no label
        of the form."""
        uses, stock = (self.report.columns.get(field, "") for field in ("uses", "stock"))
        if uses in {"", "uses"} or key_of(stock) != "units" or "stock" in self.options.columns:
            return
        for row in self.rows:
            room, units = self.field(row, "uses").text, self.field(row, "stock")
            if units.text and room.lower() not in NO_VALUE and ":" not in room:
                cause = "write the units after each id, as in hall:2, or pass --column stock=NAME"
                raise CellError(units, cause)

    def _check_long_rows(self) -> None:
        """Mark rows with extra values as invalid. An unquoted separator inside a value shifts the
        rest of its row. Unnamed columns and a separator at the end of every row are harmless."""
        width = len(self.header)
        named = self._named
        padded = len({len(row.cells) for row in self.rows}) == 1 and not all(
            map(self._split_number, self.rows)
        )
        last = max(self.fields.get("price", 0), self.fields.get("stock", 0))
        shortest = min(
            (len(row.cells) for row in self.rows if len(row.cells) > last), default=width
        )
        for row in self.rows:
            is_long = any(row.cells[named : named + 1]) or len(row.cells) > (
                shortest if padded else min(shortest, width)
            )
            # If a comma splits a number such as 9,50, the later cells shift right, and a number
            # lands in the column after the price and the stock. If the stock cell was empty, that
            # empty cell lands there instead, and only the row's length shows the shift.
            suspect = is_long and (len(row.cells) > width or readings(row.cells[last + 1]))
            if suspect and (cell := self._split_number(row)):
                self.report.invalid[row.line] = CellError(
                    cell,
                    f"{cell.text!r} is ambiguous: it could be one number or two values, and the"
                    " row has an extra value; put a number with a comma in quotation marks",
                )
            elif any(row.cells[width:]):
                self.report.invalid[row.line] = CellError(
                    FileCell("", row.line, f"column {width + 1}"),
                    f"the row has {len(row.cells)} values and the header {width}; put a value that"
                    f" contains {self._separator!r} in quotation marks",
                )

    def _split_number(self, row: SheetRow) -> FileCell | None:
        """Find a number such as 9,50 that an unquoted comma may have split into two cells, changing
        the row's price or stock. Returns the rejoined number, or None."""
        if self._separator != ",":
            return None
        stock, places = self.fields.get("stock", -1), max(2, self.options.price_decimals)
        for index in reversed(
            range(min(max(self.fields.get("price", 0), stock) + 1, len(row.cells) - 1))
        ):
            left, right = row.cells[index : index + 2]
            if could_be_one_number(left, right, 0 if index == stock else places):
                return FileCell(f"{left},{right}", row.line, self.header[index])
        return None
