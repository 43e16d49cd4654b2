"""Turns an .xlsx or .ods workbook into tab-separated text, with one line for each row."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

from emporium.editions.item_files import _workbook_script as script
from emporium.editions.item_files.amounts import readings
from emporium.editions.item_files.columns import fields_in
from emporium.editions.text_files import FileError, read_text
from emporium.ops._child import run_script

_ZIP: Final = b"PK\x03\x04"
_OLE: Final = b"\xd0\xcf\x11\xe0"
_DIGITS: Final = 15  # that a spreadsheet keeps of a number
_MAX_SHOWN: Final = 5
_MAX_HEADER_ROW: Final = 60  # among the rows with values; the reader gives up earlier
_BREAKS: Final = re.compile(r"[\t\r\n][ \t\r\n]*")
_ERROR: Final = re.compile(r"#N/A|#[A-Z/0]+[!?]|Err:[0-9]+")
_LIKE_THOUSANDS: Final = re.compile(r"[1-9][0-9]{0,2}[.,][0-9]{3}")
_ADVICE: Final = "save only the table of items as .xlsx, .ods or CSV UTF-8, without a password"


def read_table(
    path: str | Path, encoding: str = "", columns: Mapping[str, str] | None = None
) -> tuple[str, str]:
    """Like `read_text`, but a workbook gives its first visible sheet that has values. `columns` is
    the user's choice of columns. Raises FileError."""
    try:
        output = _sheet_of(Path(path))
    except OSError as error:
        raise FileError(f"{path}: {error.strerror or error}") from None
    if not output:
        return read_text(path, encoding)
    rows = map(json.loads, output.splitlines())
    name, others, first_column = next(rows)
    table = _Table(first_column, columns or {})
    text = "".join(table.line(number, row) for number, row in enumerate(rows, 1))
    ignored = [f"read the sheet {name!r} and ignored {_some([*map(repr, others)])}"]
    return text, "; ".join([*(ignored if others else ()), *table.warnings()])


def _sheet_of(path: Path) -> bytes:
    """The script's output; empty if the file is not a workbook."""
    if not path.is_file():  # a pipe can be read only once
        return b""
    with path.open("rb", buffering=0) as file:
        start = file.read(len(_ZIP))
        file.seek(0)
        if start == _OLE:
            raise FileError(f"{path}: this is an .xls or an encrypted workbook; {_ADVICE}")
        if start != _ZIP:
            return b""
        status, output, errors = run_script(script.__file__, file)
    if status == 0:
        return output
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


class _Table:
    """Formats the rows in order, and collects the cells that deserve a warning."""

    def __init__(self, first_column: int, chosen: Mapping[str, str]) -> None:
        self._first_column, self._chosen = first_column, chosen
        self._fields: dict[int, set[str]] = {}  # by column, once the header has been seen
        self._header_attempts = _MAX_HEADER_ROW
        self._errors: list[str] = []
        self._ambiguous: list[str] = []

    def line(self, number: int, row: list[Any]) -> str:
        cells = [
            "" if value == "" else self._cell(number, index, value)
            for index, value in enumerate(row)
        ]
        if len(self._fields) <= 1 and self._header_attempts and any(cells):
            self._header_attempts -= 1
            names = {index: each for index, each in enumerate(row) if isinstance(each, str)}
            found = {index: fields_in([name], self._chosen) for index, name in names.items()}
            self._fields = {index: fields for index, fields in found.items() if fields}
        return "\t".join(cells) + "\n"

    def warnings(self) -> Iterator[str]:
        if self._errors:
            yield f"formulas without a result are read as text: {_some(self._errors)}"
        if self._ambiguous:
            yield (
                "prices that are stored as text may have a decimal mark or a thousands separator:"
                f" {_some(self._ambiguous)} (see --decimal-mark)"
            )

    def _cell(self, number: int, index: int, value: object) -> str:
        fields = self._fields.get(index, set())
        if isinstance(value, bool):
            return str(value).upper()
        if isinstance(value, int | float):
            text = _number(value)
            # 1.2990 cannot mean 1299. An id or a title must not get the zero.
            is_amount = fields and not fields & {"id", "title", "topic"}
            return f"{text}0" if is_amount and _LIKE_THOUSANDS.fullmatch(text) else text
        text = _BREAKS.sub(" ", str(value))
        if _ERROR.fullmatch(text):
            self._errors.append(f"{text} in {_column_name(self._first_column + index)}{number}")
        elif "price" in fields and len(set(readings(text).values())) > 1:
            # The sheet's numbers say nothing about the decimal mark of its text.
            self._ambiguous.append(f"{text} in {_column_name(self._first_column + index)}{number}")
        return '"' + text.replace('"', '""') + '"'


def _number(value: float) -> str:
    """Without binary noise. A number that has lost digits keeps its exponent, which no id has."""
    text = f"{value:.{_DIGITS}G}"
    return f"{Decimal(text):f}" if "E-" in text else text


def _column_name(index: int) -> str:
    rest, letter = divmod(index, 26)
    return (_column_name(rest - 1) if rest else "") + chr(ord("A") + letter)


def _some(names: list[str]) -> str:
    more = f" and {len(names) - _MAX_SHOWN:,} more" if len(names) > _MAX_SHOWN else ""
    return ", ".join(names[:_MAX_SHOWN]) + more
