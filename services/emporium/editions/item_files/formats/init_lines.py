"""Reads and writes the bookstore's format: `init,number,stock,cost,topic,title`.

Lines are split with a regular expression instead of the `csv` module, for two reasons. An unquoted
title takes the rest of the line, including commas and quotation marks. And `_check_commas` must
know which fields were quoted, to detect a number such as 9,50 that was split into two fields.
"""

import csv
import re
from collections.abc import Iterable, Iterator
from functools import cache
from typing import Final

from emporium.contracts.activity import InitialItem
from emporium.core.ops.text_files import BLANKS
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError, ItemFile
from emporium.editions.item_files.values.amounts import could_be_one_number, readings
from emporium.editions.money import cents_as_text

FIELDS: Final = ("number", "stock", "cost", "topic", "title")
FORM: Final = ",".join(("init", *FIELDS))
START: Final = re.compile(r'[ \t]*"?init"?(?:[ \t]*([,;|])| *\t)', re.IGNORECASE)
_QUOTED: Final = r'"(?:[^"]|"")*+"'


def init_line(item: InitialItem, decimals: int = 2) -> str:
    """Format an item as an init line, quoting only the fields that would otherwise be misread."""
    topic, title = item.topic, item.title
    if "," in topic or topic.startswith('"'):
        topic = _quoted(topic)
    ambiguous = "," in title and (readings(item.topic) or readings(f"1,{item.topic}"))
    if ambiguous or title.startswith('"') or title.endswith(","):
        title = _quoted(title)
    return f"init,{item.item},{item.stock},{cents_as_text(item.price, decimals)},{topic},{title}"


def _quoted(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'


def drafts(lines: Iterable[str], first: int, report: ItemFile) -> Iterator[Draft]:
    """Yield the unvalidated item of each init line. `first` is the index of the first init line.
    Invalid lines are recorded in `report.invalid`."""
    for number, line in enumerate(lines, 1):
        if start := START.match(line):
            try:
                yield _draft(line[start.end() :], start[1] or "\t", number, report)
            except CellError as error:
                report.invalid[number] = error
        elif values := re.findall(r'[^,;|"\s][^,;|\t]*', line):
            is_title = number <= first and len(values) < len(FIELDS) and not line.startswith("init")
            if is_title or line.startswith("#"):
                report.skipped["title or comment"].append(number)
            else:
                cell = FileCell(line, number, "operation")
                report.invalid[number] = CellError(cell, f"expected {FORM}, got {values[0][:40]!r}")


@cache
def _fields(separator: str) -> re.Pattern[str]:
    field = rf"(?>( *{_QUOTED} *|[^{separator}]*)[{separator}])"
    return re.compile(field * 4 + "(.*)")


def _draft(text: str, separator: str, line: int, report: ItemFile) -> Draft:
    match = _fields(separator).fullmatch(text)
    if match is None:
        raise CellError(FileCell(text, line, ""), f"expected {FORM}")
    raw = [field.strip(BLANKS) for field in match.groups()]
    raw[-1] = raw[-1].rstrip(BLANKS + separator)  # spreadsheets pad short rows
    cells = [
        FileCell(_value(text, separator), line, name)
        for text, name in zip(raw, FIELDS, strict=True)
    ]
    item, stock, price, topic, title = cells
    draft = Draft(item, stock, price, topic, title)
    for cell in cells:
        if not cell.text:
            raise CellError(cell, f"the value is missing; expected {FORM}")
    if separator == ",":
        _check_commas(draft, raw, report)
    return draft


def _value(field: str, separator: str) -> str:
    """Remove a field's quotes. A spreadsheet splits a title with commas into several quoted cells,
    which are joined again here."""
    if not field.startswith('"') or not re.fullmatch(f"{_QUOTED}([{separator}]{_QUOTED})*", field):
        return field
    cells = next(csv.reader([field], delimiter=separator))
    return ",".join(filter(None, cells)).strip(BLANKS)


def _check_commas(draft: Draft, raw: list[str], report: ItemFile) -> None:
    """Detect a number that a comma has split. For example, the unquoted price 9,50 is read as the
    price 9 and the topic 50, and the real topic becomes part of the title."""
    _, stock, cost, topic, title = raw
    if could_be_one_number(cost, topic, 2):
        cell, joined = draft.price, f"{cost},{topic}"
    elif readings(draft.topic.text) and could_be_one_number(stock, cost, 0):
        cell, joined = draft.stock, f"{stock},{cost}"
    else:
        return
    if "," in title and not re.fullmatch(_QUOTED, title):
        raise CellError(
            cell,
            f"{joined!r} is ambiguous: it could be one number or two fields. Put the number in"
            f" quotation marks or, if the topic really is {draft.topic.text}, the title",
        )
    report.warnings["the topic is a number; check the price"].append(cell.line)
