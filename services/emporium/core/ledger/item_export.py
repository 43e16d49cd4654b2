"""Exports items as an editable CSV file, whose column `exported` records the original values.

    was-STOCK-HELD-SUPPLY-FIELDS-CHECKSUM

STOCK and HELD are the available and held units. SUPPLY counts all units that the item has received.

No spreadsheet reads a `was-...` cell as a number, a date or a formula. For each field that is not
at its default, FIELDS has a hash of its name and a hash of its value. An import can therefore tell
which fields were edited, even if columns were removed, cells were reformatted, or a later release
has more attributes. Staff keep these files, so later releases must still read this format.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Any, Final, NamedTuple
from zlib import crc32

from emporium.contracts.csv_table import csv_lines
from emporium.core.contracts.messages.reports import ItemFigures
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import item_values
from emporium.core.contracts.rules.prices import format_price
from emporium.core.ledger.tables import ITEM_COLUMNS

RECORD_COLUMN: Final = "exported"
RECORD_PREFIX: Final = "was-"
BOM: Final = "\ufeff"  # without it, Excel reads a CSV file in the system's legacy encoding
DEFAULTS: Final[Mapping[str, Any]] = {
    **dict.fromkeys(("item", "title", "topic", "price"), ""),
    **{each.name: each.default for each in ITEM_ATTRIBUTES},
}
"""The item fields whose hashes the column `exported` records, with their default values."""
_COLUMNS: Final = (
    *("id", "title", "topic", "price", "stock", "held"),
    *(each.name for each in ITEM_ATTRIBUTES if each.name != "deduct_earlier_sales"),
    RECORD_COLUMN,
)
_RECORD: Final = re.compile(RECORD_PREFIX + r"(\d{1,19})-" * 3 + "((?:[0-9a-f]{12})+)")


class RowRecord(NamedTuple):
    """The parsed cell `exported` of one row, which describes the item at the time of the export."""

    stock: int
    held: int
    supply: int
    hashes: dict[str, str]

    def had(self, name: str, value: object) -> bool:
        """Whether the field `name` had this value at the export. `value` is in its stored form."""
        return self.hashes.get(_tag(name), "") == _hash_of(name, value)

    def owner(self, ids: Mapping[str, str]) -> str:
        """The id of the item for which this record was exported, or an empty string if that item is
        not among `ids`. `ids` is a result of `by_hash`."""
        return ids.get(self.hashes.get(_tag("item"), ""), "")


def by_hash(ids: Iterable[str]) -> dict[str, str]:
    """Index item ids by their hash, for `RowRecord.owner`."""
    return {_hash_of("item", each): each for each in ids}


def parse_record(cell: str) -> RowRecord | None:
    """Parse a cell of the column `exported`. Returns None if it is empty or corrupt."""
    text, _, checksum = cell.lower().rpartition("-")
    if not (found := _RECORD.fullmatch(text)) or checksum != _crc(text):
        return None
    stock, held, supply, hashes = found.groups()
    return RowRecord(int(stock), int(held), int(supply), dict(re.findall("(.{4})(.{8})", hashes)))


def supply_of(stock: int, ordered: int, deducted: int) -> int:
    """All units that an item has received. Orders change the stock but not this total, so an import
    can tell from the total whether a stock edit has already been applied."""
    return stock + ordered + deducted


def fields_of(item: object) -> dict[str, Any]:
    """The stored values of an item from the catalog or from a file."""
    values = item_values(item)
    return values | {name: getattr(item, name) for name in DEFAULTS if name not in values}


def page_text(
    items: Iterable[ItemFigures], decimals: int, *, header: bool, columns: Sequence[str] = _COLUMNS
) -> str:
    """Format the items as CSV rows. With `header`, prepend the byte order mark and header row."""
    rows = csv_lines(_row(each, columns, decimals) for each in items)
    return BOM + csv_lines([columns]) + rows if header else rows


def _row(item: ItemFigures, columns: Sequence[str], decimals: int) -> list[object]:
    view, fields = item.view, fields_of(item.view)
    supply = supply_of(view.stock, view.held + item.sold, fields["deducted_units"])
    hashes = "".join(_tag(name) + h for name in DEFAULTS if (h := _hash_of(name, fields[name])))
    record = f"{RECORD_PREFIX}{view.stock}-{view.held}-{supply}-{hashes}"
    cells = {each.name: each.kind.cell(fields[each.name]) for each in ITEM_ATTRIBUTES} | {
        "price": format_price(view.price, decimals),
        RECORD_COLUMN: f"{record}-{_crc(record)}",
    }
    if fields["capacity"] == NO_OWN_LIMIT:
        cells["stock"] = ""
    return [cells[name] if name in cells else ITEM_COLUMNS[name](view) for name in columns]


def _hash_of(name: str, value: object) -> str:
    # Ignore differences that are not edits: the importer trims cells, and editors swap no-break and
    # ordinary spaces.
    if isinstance(value, str):
        value = value.strip().replace("\xa0", " ")
    return "" if value == DEFAULTS[name] else _crc(str(value))


@cache
def _tag(name: str) -> str:
    return _crc(name)[:4]


def _crc(text: str) -> str:
    return f"{crc32(text.encode('utf-8', 'surrogatepass')):08x}"
