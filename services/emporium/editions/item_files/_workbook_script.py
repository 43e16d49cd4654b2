"""A script that prints the first sheet of the workbook on its standard input as JSON lines.

It runs in its own process with a memory limit, because the size of a workbook says little about
the memory it needs. The library allocates the whole rectangle around a sheet's cells (842 MB for a
5 kB file with a cell in Z1048576), copies shared and repeated text for each cell, and aborts the
process when an allocation fails.

The first line is `[sheet, other sheets, index of the first column]`. Each further line is a row,
starting with row 1. A rejected workbook ends with the status `REJECTED` and the cause.
"""

from __future__ import annotations

import io
import json
import re
import sys
import zipfile
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, BinaryIO, Final

MAX_FILE_BYTES: Final = 50_000_000
MAX_UNPACKED_BYTES: Final = 250_000_000
MAX_CELLS: Final = 5_000_000
MAX_TEXT_BYTES: Final = 50_000_000
MAX_MEMORY_BYTES: Final = 1_000_000_000
MAX_CPU_S: Final = 120
REJECTED: Final = 3
UNCALCULATED: Final = "#UNCALCULATED!"

_ODS_SHOWN: Final = re.compile(
    rb'office:value-type="\w+" office:(?:'
    rb'value="\d+"(?=[^>]*><text:p>0\d+<)'
    rb'|(?:string-)?value="[^"]*"(?=[^>]*><text:p>(?:#[A-Z]|Err:|[^<]*%<)))'
)
_XLSX_CELL: Final = (
    rb'<(?P<prefix>(?:\w+:)?)c (?P<place>r="\w+")(?=%b)(?![^>]* t="[^n])[^>/]*>'
    rb"(?P<formula><(?P=prefix)f\b[^>]*(?:/>|>[^<]*</(?P=prefix)f>))?"
    rb"(?:<(?P=prefix)v(?: ?/>|>(?P<value>[^<]*)</(?P=prefix)v>))?</(?P=prefix)c>"
)
_XLSX_ERROR: Final = re.compile(rb' t="e"(?=[^<>]*>)')
_XLSX_FORMULA: Final = rb"[^>]*><(?:\w+:)?f\b"


class Rejected(Exception):
    """The cause, for the user."""


def main() -> int:
    """Print the sheet, and return the exit status."""
    with suppress(ImportError, ValueError):  # Windows has no limits, and macOS none for memory
        import resource  # noqa: PLC0415

        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_CPU, (MAX_CPU_S, MAX_CPU_S))
        resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    size = 0
    try:
        for row in _rows(sys.stdin.buffer):
            line = json.dumps(row, default=str, ensure_ascii=False, separators=(",", ":"))
            size += sys.stdout.buffer.write(f"{line}\n".encode())
            _check_size("the sheet's text", size, MAX_TEXT_BYTES)
    except Rejected as error:
        sys.stderr.buffer.write(str(error).encode())
        return REJECTED
    return 0


def _check_size(subject: str, size: int, limit: int) -> None:
    if size > limit:
        raise Rejected(f"{subject} is larger than {limit // 1_000_000} MB")


def _rows(file: BinaryIO) -> Iterator[list[Any]]:
    import python_calamine as calamine  # noqa: PLC0415 (the parent imports this module's constants)

    _check_size("the workbook", file.seek(0, io.SEEK_END), MAX_FILE_BYTES)
    try:
        book = calamine.CalamineWorkbook.from_filelike(_repacked(file))
        visible = [
            each.name
            for each in book.sheets_metadata
            if each.visible == calamine.SheetVisibleEnum.Visible
            and each.typ == calamine.SheetTypeEnum.WorkSheet
        ]
        sheet = next((each for each in map(book.get_sheet_by_name, visible) if each.end), None)
    except calamine.CalamineError as error:
        raise Rejected(f"cannot read the workbook ({error})") from None
    if sheet is None or sheet.start is None or sheet.end is None:
        raise Rejected("the workbook has no visible sheet with values")
    rows, columns = (index + 1 for index in sheet.end)
    if rows * columns > MAX_CELLS:
        raise Rejected(
            f"sheet {sheet.name!r} spans {rows:,} rows and {columns:,} columns, which is more than"
            f" {MAX_CELLS:,} cells"
        )
    yield [sheet.name, [name for name in book.sheet_names if name != sheet.name], sheet.start[1]]
    yield from sheet.iter_rows()


def _repacked(file: BinaryIO) -> BinaryIO:
    """The workbook without its images, and with text in the cells whose value would mislead.

    The library reads an error or an uncalculated formula as empty, so a broken sale price would
    mean "no reduction". It also ignores formats, so 25% would be 0.25 and the SKU 0017 would be 17.
    """
    packed = io.BytesIO()
    with zipfile.ZipFile(file) as source, zipfile.ZipFile(packed, "w") as target:
        parts = {
            each.filename: each
            for each in source.infolist()
            if each.filename.endswith((".xml", ".rels", "mimetype"))
        }
        # zipfile never unpacks more than the declared size.
        unpacked = sum(each.file_size for each in parts.values())
        _check_size("the unpacked workbook", unpacked, MAX_UNPACKED_BYTES)
        if not any(name.endswith(("content.xml", "workbook.xml")) for name in parts):
            raise Rejected("this archive is not an .xlsx or .ods workbook")
        book, styles = (
            source.read(name) if name in parts else b""
            for name in ("xl/workbook.xml", "xl/styles.xml")
        )
        is_stale = bool(re.search(rb'fullCalcOnLoad="(1|true)"', book))
        for name in parts:
            xml = source.read(name)
            if name == "content.xml":
                xml = _ODS_SHOWN.sub(b'office:value-type="string"', xml)
                xml = xml.replace(b'value-type="error"', b'value-type="string"')
            elif name.startswith("xl/worksheets/"):
                xml = _xlsx_shown(xml, _formats(styles), is_stale=is_stale)
            target.writestr(name, xml)
    packed.seek(0)
    return packed


def _formats(styles: bytes) -> dict[bytes, bytes]:
    """The styles that show a percentage (`%`) or leading zeros (such as `0000`), by index."""
    codes = {b"9": b"%", b"10": b"%"}  # built in
    for tag in re.findall(rb"numFmt [^>]*", styles):
        number = re.search(rb'numFmtId="(\d+)"', tag)
        if number and (code := re.search(rb'formatCode="(?:(00+)"|[#0.,\\ ]+%)', tag)):
            codes[number[1]] = code[1] or b"%"
    cell_styles = b"".join(styles.split(b"cellXfs")[1:2])
    numbers = re.findall(rb'xf\b(?: [^>]*?numFmtId="(\d+)"|(?=[ /]))', cell_styles)
    return {b"%d" % index: codes[each] for index, each in enumerate(numbers) if each in codes}


def _xlsx_shown(xml: bytes, formats: dict[bytes, bytes], *, is_stale: bool) -> bytes:
    """Programs that cannot calculate save a formula without a result, or with 0 and `is_stale`."""

    def shown(cell: re.Match[bytes]) -> bytes:
        value, style = cell["value"], re.match(rb'[^>]* s="(\d+)"', cell[0])
        code = formats.get(style[1]) if style else None
        if cell["formula"] and (not value or (is_stale and value == b"0")):
            text = UNCALCULATED.encode()
        elif value and code == b"%":
            text = b"%.15g%%" % (float(value) * 100)
        elif value and code and value.isdigit():
            text = value.zfill(len(code))
        else:
            return cell[0]
        prefix, place = cell["prefix"], cell["place"]
        return b'<%bc %b t="str"><%bv>%b</%bv></%bc>' % (prefix, place, prefix, text, *[prefix] * 2)

    wanted = b"|".join([_XLSX_FORMULA, *(b'[^>]* s="%b"' % style for style in formats)])
    return _XLSX_ERROR.sub(b' t="str"', re.sub(_XLSX_CELL % wanted, shown, xml))


if __name__ == "__main__":
    sys.exit(main())
