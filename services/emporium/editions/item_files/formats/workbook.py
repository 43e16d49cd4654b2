"""Turns an .xlsx or .ods workbook into tab-separated text, with one line for each row."""

import json
import re
from collections.abc import Iterable, Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any, Final, NamedTuple

from emporium.core.ops.child import run_script
from emporium.core.ops.text_files import FileError, read_lines
from emporium.editions.item_files.columns.column_names import words_of
from emporium.editions.item_files.columns.columns import LOCAL_STOCK, fields_in
from emporium.editions.item_files.formats import workbook_script as script
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.item_files.values.amounts import AROUND, readings
from emporium.editions.item_files.values.prices import is_money

_ZIP: Final = b"PK\x03\x04"
_OLE: Final = b"\xd0\xcf\x11\xe0"
_DIGITS: Final = 15  # significant digits that a spreadsheet keeps
_MAX_SHOWN: Final = 5
# How many nonempty rows are searched for the header. This exceeds `detection.MAX_TITLE_ROWS`, so
# it covers every header that the reader can find.
_MAX_HEADER_ROW: Final = 60
_BREAKS: Final = re.compile(r"[\t\r\n][ \t\r\n]*")
_ERROR: Final = re.compile(r"#N/A|#[A-Z/0]+[!?]|Err:[0-9]+")
_LIKE_THOUSANDS: Final = re.compile(r"[1-9][0-9]{0,2}[.,][0-9]{3}")
_WITH_UNIT: Final = re.compile(rf"(?s)({script.NUMBER}){script.UNIT_MARK}(.*)")
_ADVICE: Final = "save only the table of items as .xlsx, .ods or CSV UTF-8, without a password"


class Table(NamedTuple):
    """The text of a file, or of one of its sheets."""

    lines: Iterable[str]  # a text file is read during the iteration, which raises FileError
    warning: str
    others: dict[str, bool]  # whether each other sheet with values is visible
    sheet: str = ""
    # Whether the sheet has a header row. It is also True for the bookstore's format of `init,...`
    # lines, which needs no header.
    has_header: bool = False
    problem: str = ""  # why the sheet must not be loaded


def read_table(path: str | Path, options: ReadOptions) -> Table:
    """Read a text file or one sheet of a workbook: the chosen sheet, or else the first visible
    sheet with values. Raises FileError."""
    try:
        output = _sheet_of(Path(path), options.sheet)
    except OSError as error:
        raise FileError(f"{path}: {error.strerror or error}") from None
    if not output:
        if options.sheet and Path(path).exists():
            raise FileError(f"{path}: --sheet applies only to an .xlsx or .ods workbook")
        return Table(read_lines(path, options.encoding), "", {})
    rows = map(json.loads, output.splitlines())
    name, others, first_column, merged = next(rows)
    lines = _Lines(first_column, options)
    text = "".join(lines.line(number, row) for number, row in enumerate(rows, 1))
    has_header = len(lines.fields) > 1 or '"init"\t' in text
    warning, problem = lines.warning(), "; ".join(lines.problems(merged))
    return Table(text.split("\n"), warning, others, name, has_header, problem)


def _sheet_of(path: Path, sheet: str) -> bytes:
    """Read a sheet in a subprocess (`_workbook_script`), and return it as JSON lines. The result is
    empty if the file is not a workbook."""
    # Treat a pipe as text: checking its first bytes here would consume them.
    if not path.is_file():
        return b""
    with path.open("rb", buffering=0) as file:
        start = file.read(len(_ZIP))
        file.seek(0)
        if start == _OLE:
            raise FileError(f"{path}: this is an .xls or an encrypted workbook; {_ADVICE}")
        if start != _ZIP:
            return b""
        status, output, errors = run_script(script.__file__, file, sheet)
    if status == 0:
        return output
    if status == script.NO_SUCH_SHEET:
        raise FileError(f"{path}: {errors}")
    last_line = errors.strip().rpartition("\n")[2]
    if status == script.REJECTED:
        cause = errors
    elif status < 0 or last_line.startswith("MemoryError"):
        cause = (
            f"reading the workbook takes more than {script.MAX_MEMORY_BYTES // 1_000_000:,} MB of"
            f" memory or {script.MAX_CPU_S} s, as when a cell is far away from the table"
        )
    else:
        cause = f"cannot read the workbook ({last_line[:200]})"
    raise FileError(f"{path}: {cause}; {_ADVICE}")


class _Lines:
    """Formats a sheet's rows as tab-separated lines, and collects the doubtful cells.
    The rows must be passed from top to bottom."""

    def __init__(self, first_column: int, options: ReadOptions) -> None:
        self._first_column, self._options = first_column, options
        self._ignored = [name.casefold().split() for name in options.ignored_columns]
        # The item fields that each column may hold. Empty until a header row has been seen.
        self.fields: dict[int, set[str]] = {}
        self._header_attempts = _MAX_HEADER_ROW
        self._header_row = 0
        self._errors: list[str] = []
        self._ambiguous: list[str] = []

    def line(self, number: int, row: list[Any]) -> str:
        cells = [
            "" if value == "" else self._cell(number, index, value)
            for index, value in enumerate(row)
        ]
        if self._header_attempts and any(cells):
            self._header_attempts -= 1
            names = {at: each for at, each in enumerate(row) if each and isinstance(each, str)}
            found = {at: fields for at, name in names.items() if (fields := self._fields_of(name))}
            exact = fields_in([*names.values()], self._options.columns)
            is_header = "price" in exact and exact & {"id", "title"}
            if is_header or len(found) > len(self.fields):
                self.fields, self._header_row = found, number
            if is_header:
                self._header_attempts = 0
        return "\t".join(cells) + "\n"

    def _fields_of(self, name: str) -> set[str]:
        if name.casefold().split() in self._ignored:
            return set()
        if fields := fields_in([name], self._options.columns):
            return fields
        if is_money(name):
            return {"price"}
        return {"stock"} if LOCAL_STOCK.fullmatch(words_of(name)) else set()

    def problems(self, merged: list[script.Merged]) -> Iterator[str]:
        shared = [
            f"{_column_name(at)}{top + 1}:{_column_name(at)}{bottom + 1}"
            for top, bottom, at in merged
            if top >= self._header_row
            and {"stock", "capacity"}.intersection(self.fields.get(at - self._first_column, ()))
        ]
        if shared and self._options.stock is None:
            yield (
                f"each row would get the whole stock of the merged cells {_some(shared)}; give each"
                " row its own number, or share a room through a column `uses`"
            )
        if self._ambiguous and self._options.price_decimals and not self._options.decimal_mark:
            yield (
                "prices that are stored as text may have a decimal mark or a thousands separator:"
                f" {_some(self._ambiguous)}; enter them as numbers, or pass --decimal-mark"
            )

    def warning(self) -> str:
        cells = _some(self._errors)
        return cells and f"formulas without a result are read as text: {cells}"

    def _cell(self, number: int, index: int, value: object) -> str:
        fields = self.fields.get(index, set())
        if isinstance(value, str) and (amount := _WITH_UNIT.fullmatch(value)):
            text, unit = self._cell(number, index, float(amount[1])), amount[2].strip()
            is_currency = "price" in fields and AROUND.fullmatch(unit)
            return f"{text} {unit}" if is_currency else text
        if isinstance(value, bool):
            return str(value).upper()
        if isinstance(value, int | float):
            text = _number(value)
            # Pad 1.299 to 1.2990, so that it cannot be read as 1299. Ids and titles are not padded.
            is_amount = fields and not fields & {"id", "title", "topic"}
            return f"{text}0" if is_amount and _LIKE_THOUSANDS.fullmatch(text) else text
        text = _BREAKS.sub(" ", str(value))
        if _ERROR.fullmatch(text):
            self._errors.append(f"{text} in {_column_name(self._first_column + index)}{number}")
        elif "price" in fields and len(set(readings(text).values())) > 1:
            # The price is stored as text, such as "1,299". Numeric cells are always formatted with
            # a period here, so they do not reveal which decimal mark the author typed.
            self._ambiguous.append(f"{text} in {_column_name(self._first_column + index)}{number}")
        return '"' + text.replace('"', '""') + '"'


def _number(value: float) -> str:
    """Format a number without floating-point noise. A number with more than `_DIGITS` integer
    digits has lost precision. It stays in exponent notation, which `ids.id_of` rejects as an id."""
    text = f"{value:.{_DIGITS}G}"
    return f"{Decimal(text):f}" if "E-" in text else text


def _column_name(index: int) -> str:
    rest, letter = divmod(index, 26)
    return (_column_name(rest - 1) if rest else "") + chr(ord("A") + letter)


def _some(names: list[str]) -> str:
    more = f" and {len(names) - _MAX_SHOWN:,} more" if len(names) > _MAX_SHOWN else ""
    return ", ".join(names[:_MAX_SHOWN]) + more
