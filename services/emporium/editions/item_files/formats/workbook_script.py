"""A script that reads a workbook from standard input, and prints one sheet as JSON lines.

It runs in its own process with a memory limit, because the size of a workbook says little about
the memory it needs. The python-calamine library allocates the whole rectangle around a sheet's
cells (842 MB for a 5 kB file with a cell in Z1048576), copies shared and repeated text for each
cell, and aborts the process when an allocation fails.

The argument is the sheet's name, or empty for the first visible sheet with values. The first line
is `[sheet, {other sheet: is visible}, index of the first column, merged cells]`. Each further line
is a row, starting with row 1. If the script rejects the workbook, it prints the cause on standard
error, and exits with the status `REJECTED`.
"""

import html
import io
import json
import re
import sys
import zipfile
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any, BinaryIO, Final

MAX_FILE_BYTES: Final = 50_000_000
MAX_UNPACKED_BYTES: Final = 250_000_000
# The limit on nonempty rows, also for CSV files. It exceeds the limit on items, because a shop's
# export has extra rows, such as those for images.
MAX_ROWS: Final = 500_000
MAX_CELLS: Final = 5_000_000
MAX_TEXT_BYTES: Final = 50_000_000
MAX_MEMORY_BYTES: Final = 1_000_000_000
MAX_CPU_S: Final = 120
REJECTED: Final = 3
NO_SUCH_SHEET: Final = 4
UNCALCULATED: Final = "#UNCALCULATED!"
NUMBER: Final = r"-?[0-9]+(?:\.[0-9]+)?(?:[Ee][+-]?[0-9]+)?"
UNIT_MARK: Final = "\ufdd0"
"""A Unicode noncharacter that separates a number from the text that its cell format adds, such as a
currency."""

Merged = tuple[int, int, int]
"""A range of merged cells: the indexes of its first row, last row and first column."""

_ODS_COMMENT: Final = re.compile(
    rb"(?s)<office:annotation(?: [^>]*)?(?<!/)>.*?</office:annotation>"
)
_ODS_UNIT: Final = re.compile(
    rb'office:value-type="(?:currency|float)"(?: office:currency="\w*")? office:value="(%b)"'
    rb"([^>/]*>)<text:p>(?![0-9.,-]*</)(.*?)</text:p>" % NUMBER.encode()
)
_ODS_TAG: Final = re.compile(rb"<table:(table|table-row|(?:covered-)?table-cell)(?=[\s/>])([^>]*)")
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
_XLSX_LITERAL: Final = re.compile(
    r'\[\$([^]-]*)[^]]*\]|"([^"]*)"|\\(.)|\[[^]]*\]|[_*].|([^ -#%-~])'
)
_XLSX_ERROR: Final = re.compile(rb' t="e"(?=[^<>]*>)')
_XLSX_FORMULA: Final = rb"[^>]*><(?:\w+:)?f\b"


class Rejected(Exception):
    """The workbook cannot be read. The message is shown to the user."""

    def __init__(self, cause: str, status: int = REJECTED) -> None:
        super().__init__(cause)
        self.status = status


def main() -> int:
    """Print the sheet, and return the exit status."""
    # Windows has no `resource` module, and macOS does not support the memory limit.
    with suppress(ImportError, ValueError):
        import resource  # noqa: PLC0415

        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_CPU, (MAX_CPU_S, MAX_CPU_S))
        resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    size = 0
    try:
        for row in _rows(sys.stdin.buffer, sys.argv[1]):
            line = json.dumps(row, default=str, ensure_ascii=False, separators=(",", ":"))
            size += sys.stdout.buffer.write(f"{line}\n".encode())
            _check_size("the sheet's text", size, MAX_TEXT_BYTES)
    except Rejected as error:
        sys.stderr.buffer.write(str(error).encode())
        return error.status
    return 0


def _check_size(subject: str, size: int, limit: int) -> None:
    if size > limit:
        raise Rejected(f"{subject} is larger than {limit // 1_000_000} MB")


def _rows(file: BinaryIO, wanted: str) -> Iterator[list[Any]]:
    import python_calamine as calamine  # noqa: PLC0415 (the parent imports this module's constants)

    _check_size("the workbook", file.seek(0, io.SEEK_END), MAX_FILE_BYTES)
    packed = _repacked(file)
    try:
        book = calamine.CalamineWorkbook.from_filelike(packed)
        parts = zipfile.ZipFile(packed)
        is_ods = "content.xml" in parts.namelist()
        empty = () if is_ods else set(_xlsx_empty_sheets(parts))
        sheets = {
            each.name: each.visible == calamine.SheetVisibleEnum.Visible
            for each in book.sheets_metadata
            if each.typ == calamine.SheetTypeEnum.WorkSheet
            and (book.get_sheet_by_name(each.name).end if is_ods else each.name not in empty)
        }
        names = _candidates(sheets, wanted)
        sheet = next((each for each in map(book.get_sheet_by_name, names) if each.end), None)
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
    if rows > MAX_ROWS and sum(map(_has_values, sheet.iter_rows())) > MAX_ROWS:
        raise Rejected(f"sheet {sheet.name!r} has more than {MAX_ROWS:,} rows")
    if is_ods:
        merged = [*_ods_merged(parts.read("content.xml"), book.sheet_names.index(sheet.name))]
    else:
        merged = [(top, end[0], left) for (top, left), end in sheet.merged_cell_ranges or ()]
    merged = [(top, end, at) for top, end, at in merged if top < end and sheet.start[1] <= at]
    del sheets[sheet.name]
    yield [sheet.name, sheets, sheet.start[1], merged]
    yield from _filled(sheet.iter_rows(), merged, sheet.start[1])


def _candidates(sheets: dict[str, bool], wanted: str) -> list[str]:
    if not wanted:
        return [name for name, is_visible in sheets.items() if is_visible]
    if wanted in sheets:
        return [wanted]
    if found := [name for name in sheets if name.casefold().split() == wanted.casefold().split()]:
        return found
    names = ", ".join(map(repr, sheets)) or "none"
    raise Rejected(f"no sheet {wanted!r} among the sheets with values: {names}", NO_SUCH_SHEET)


def _has_values(row: list[Any]) -> bool:
    return row.count("") < len(row)


def _filled(rows: Iterable[list[Any]], merged: list[Merged], left: int) -> Iterator[list[Any]]:
    """Copy the value of each vertically merged cell into all rows that it spans. An otherwise empty
    row stays empty, so that an item whose cells all span two rows is not read twice."""
    starting = defaultdict(list)
    for top, bottom, column in merged:
        starting[top].append((column - left, bottom))
    covering: dict[int, tuple[int, Any]] = {}
    for number, row in enumerate(rows):
        for at, (bottom, value) in covering.items() if _has_values(row) else ():
            if number <= bottom:
                row[at] = value
        covering |= {at: (end, row[at]) for at, end in starting.get(number, ()) if at < len(row)}
        yield row


def _attribute(tag: bytes, name: bytes) -> str:
    found = re.search(rb"""\b%b=(["'])(.*?)\1""" % name, tag)
    return html.unescape(found[2].decode(errors="replace")) if found else ""


def _ods_merged(xml: bytes, sheet: int) -> Iterator[Merged]:
    """Find the merged cells of an .ods sheet. The library reports them only for .xlsx."""
    table, row, next_row, column = -1, 0, 0, 0
    for found in _ODS_TAG.finditer(xml if re.search(rb'rows-spanned="(?!1")', xml) else b""):
        kind, tag = found.groups()
        count = int(_attribute(tag, b"repeated") or 1) if b"-repeated" in tag else 1
        if kind == b"table":
            table, next_row = table + 1, 0
        elif kind == b"table-row":
            row, next_row, column = next_row, next_row + count, 0
        elif table == sheet:
            if b"rows-spanned=" in tag:
                bottom = row + int(_attribute(tag, b"rows-spanned") or 1) - 1
                yield from ((row, bottom, column + each) for each in range(count))
            column += count


def _xlsx_empty_sheets(parts: zipfile.ZipFile) -> Iterator[str]:
    """Find the empty sheets in the XML, because loading them could exceed the memory limit."""
    # If the archive lacks an expected file, the remaining sheets are assumed to have values.
    with suppress(KeyError):
        links = parts.read("xl/_rels/workbook.xml.rels").split(b"<")
        targets = {_attribute(tag, b"Id"): _attribute(tag, b"Target") for tag in links}
        for tag in re.findall(rb"[<:]sheet [^<]*", parts.read("xl/workbook.xml")):
            xml = parts.read("xl/" + targets[_attribute(tag, b"id")].removeprefix("/xl/"))
            if not re.search(rb"</(?:\w+:)?[vt]>", xml):
                yield _attribute(tag, b"name")


def _repacked(file: BinaryIO) -> BinaryIO:
    """Copy the workbook without its images, and turn cells that would be misread into text.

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
        # The declared sizes can be trusted, because zipfile never unpacks more than they state.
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
                xml = _ODS_SHOWN.sub(b'office:value-type="string"', _ODS_COMMENT.sub(b"", xml))
                xml = _ODS_UNIT.sub(_ods_with_unit, xml)
                xml = xml.replace(b'value-type="error"', b'value-type="string"')
            elif name.startswith("xl/worksheets/"):
                xml = _xlsx_shown(xml, _formats(styles), is_stale=is_stale)
            target.writestr(name, xml)
    packed.seek(0)
    return packed


def _ods_with_unit(cell: re.Match[bytes]) -> bytes:
    unit = re.sub(rb"<[^>]*>|[0-9](?:[^<]*[0-9])?|[()-]", b"", cell[3])
    text = cell[1] + UNIT_MARK.encode() + unit
    return b'office:value-type="string"%b<text:p>%b</text:p>' % (cell[2], text)


def _xlsx_unit(code: str) -> str:
    """The text that a number format adds to a positive number; empty for a date."""
    code = code.partition(";")[0]
    is_number = re.fullmatch(r"[#0?., -]*[#0][#0?., -]*", _XLSX_LITERAL.sub("", code))
    return "".join(map("".join, _XLSX_LITERAL.findall(code))).strip() if is_number else ""


def _formats(styles: bytes) -> dict[bytes, bytes]:
    """Map the index of each .xlsx cell style to what it adds to a number: a percent sign (`%`),
    leading zeros (such as `0000`) or a unit. Other styles are omitted."""
    codes = {b"9": b"%", b"10": b"%"}  # Excel's built-in percentage formats
    for tag in re.findall(rb"numFmt [^>]*", styles):
        number = re.search(rb'numFmtId="(\d+)"', tag)
        if number and (code := re.search(rb'formatCode="(?:(00+)"|[#0.,\\ ]+%)', tag)):
            codes[number[1]] = code[1] or b"%"
        elif number and (unit := _xlsx_unit(_attribute(tag, b"formatCode"))):
            codes[number[1]] = (UNIT_MARK + html.escape(unit)).encode()
    cell_styles = b"".join(styles.split(b"cellXfs")[1:2])
    numbers = re.findall(rb'xf\b(?: [^>]*?numFmtId="(\d+)"|(?=[ /]))', cell_styles)
    return {b"%d" % index: codes[each] for index, each in enumerate(numbers) if each in codes}


def _xlsx_shown(xml: bytes, formats: dict[bytes, bytes], *, is_stale: bool) -> bytes:
    """Replace formatted numbers, errors and uncalculated formulas with text.

    Programs that cannot evaluate formulas either save no result, or save 0 and mark the workbook
    for recalculation on load (`is_stale`).
    """

    def shown(cell: re.Match[bytes]) -> bytes:
        value, style = cell["value"], re.match(rb'[^>]* s="(\d+)"', cell[0])
        code = formats.get(style[1]) if style else None
        if cell["formula"] and (not value or (is_stale and value == b"0")):
            text = UNCALCULATED.encode()
        elif value and code == b"%":
            text = b"%.15g%%" % (float(value) * 100)
        elif value and code and not code.isdigit():
            text = b"%r%b" % (float(value), code)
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
