"""Reads the files that describe a store: its items (see `item_files`) and its processes.

A config file has one `type,ip:port` line for each process. Blank lines, and spaces and tabs around
a field, are ignored. A `FileError` names the file, the line and the field that is wrong.

The reader of item files is imported on demand: it is large, and only a catalog replica uses it.
"""

import ipaddress
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from emporium.contracts.activity import InitialItem
from emporium.contracts.csv_table import csv_lines
from emporium.contracts.edition import ConfiguredProcess
from emporium.core.contracts.rules.attribute_kinds import EXTENDED_LEVEL, NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import in_use, item_values
from emporium.core.contracts.rules.spreadsheet import has_formula
from emporium.core.ledger.tables import for_spreadsheet
from emporium.core.ops.text_files import BLANKS, FileError, read_text
from emporium.editions.item_files.formats.init_lines import init_line
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.money import cents_as_text

_ROLES = ("frontend", "cache", "catalog", "order")
_HOST = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9.-]{0,251}[A-Za-z0-9])?")
_LAST_PORT = 65_535


# --- items ---


def read_items(path: str | Path, topic: str = "items") -> tuple[InitialItem, ...]:
    """Read the items of a file. Items without a topic get `topic`. Raises FileError."""
    from emporium.editions.item_files import reader  # noqa: PLC0415

    return reader.read(path, ReadOptions(topic)).items


def parse_items(text: str, name: str = "items", topic: str = "items") -> tuple[InitialItem, ...]:
    """Parse the items in `text`. `name` is the file name in error messages. Raises FileError."""
    from emporium.editions.item_files import reader  # noqa: PLC0415

    return reader.parse(text, name, ReadOptions(topic)).items


def items_as_table(items: Iterable[InitialItem]) -> str:
    """Format the items as a CSV table of name, price and stock, without topics or titles."""
    rows = [f"{each.item},{cents_as_text(each.price)},{each.stock}" for each in items]
    return "\n".join(["name,price,stock", *rows, ""])


def items_as_lines(items: Iterable[InitialItem], decimals: int = 2) -> str:
    """Format the items as a file that `parse_items` reads. The bookstore's `init,...` lines are
    used if possible. A CSV table is written instead if an item has an attribute, such as a limit
    per customer, or text that must be escaped so that spreadsheets do not run it as a formula."""
    items = tuple(items)
    extended = in_use(items)
    if not extended and all(each.on_sale and not each.limit_per_customer for each in items):
        lines = "".join([f"{init_line(item, decimals)}\n" for item in items])
        if not has_formula(lines):
            return lines
    columns = [each for each in ITEM_ATTRIBUTES if each.level < EXTENDED_LEVEL] + extended
    header = ("id", "title", "topic", "price", "stock", *(each.name for each in columns))
    rows = (
        (
            each.item,
            for_spreadsheet(each.title),
            for_spreadsheet(each.topic),
            cents_as_text(each.price, decimals),
            "" if values["capacity"] == NO_OWN_LIMIT else each.stock,
            *(column.kind.cell(values[column.name]) for column in columns),
        )
        for each, values in zip(items, map(item_values, items), strict=True)
    )
    return csv_lines([header, *rows])


# --- processes ---


def read_config(path: str | Path) -> tuple[ConfiguredProcess, ...]:
    """Read the processes of a config file, in the sequence of its lines. Raises FileError."""
    return parse_config(read_text(path), str(path))


def parse_config(text: str, name: str = "config") -> tuple[ConfiguredProcess, ...]:
    """Parse the processes in `text`. `name` is the file name in errors. Raises FileError."""
    processes: list[ConfiguredProcess] = []
    for where, line in _lines(text, name):
        process = _process(line, where)
        if any((each.host, each.port) == (process.host, process.port) for each in processes):
            raise FileError(f"{where}: address: {process.host}:{process.port} is a duplicate")
        processes.append(process)
    if not processes:
        raise FileError(f"{name}: expected at least one line of the form type,ip:port")
    return tuple(processes)


def _process(line: str, where: str) -> ConfiguredProcess:
    role, _, address = (part.strip(BLANKS) for part in line.partition(","))
    if role not in _ROLES:
        raise FileError(f"{where}: type: {role[:40]!r} must be one of {', '.join(_ROLES)}")
    host, colon, port = address.rpartition(":")
    if not colon or not _is_host(host):
        raise FileError(f"{where}: address: {address[:60]!r} must have the form ip:port")
    if not re.fullmatch(r"[0-9]{1,5}", port) or not 1 <= int(port) <= _LAST_PORT:
        raise FileError(f"{where}: port: {port[:20]!r} must be an integer from 1 to {_LAST_PORT}")
    return ConfiguredProcess(role, host.strip("[]"), int(port), where)


def _is_host(text: str) -> bool:
    if text.startswith("[") and text.endswith("]"):
        try:
            ipaddress.IPv6Address(text[1:-1])
        except ValueError:
            return False
        return True
    if re.fullmatch(r"[0-9.]+", text):
        try:
            ipaddress.IPv4Address(text)
        except ValueError:
            return False
        return True
    return _HOST.fullmatch(text) is not None


def _lines(text: str, name: str) -> Iterator[tuple[str, str]]:
    """Yield the position ("file:line") and text of each line, without comments and blank lines."""
    for number, line in enumerate(text.split("\n"), 1):
        if content := line.partition("#")[0].strip():
            yield f"{name}:{number}", content
