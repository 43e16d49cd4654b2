"""Merges an edited export into the store by a three-way comparison of each cell.

The three versions are the exported value (kept in the row's *record*, a `RowRecord` in the column
`exported`), the value in the file, and the current value in the store.

A cell that is changed back after an import looks unedited, so an import leaves a marker for every
cell that it applies. An unedited cell with a marker conflicts. It must not apply, because the file
may be a colleague's equal export.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from emporium.admin.importing.converted_ids import ConvertedIds
from emporium.admin.importing.store_items import Supply, Version, Versions, has_capacity
from emporium.admin.importing.write_keys import key_of
from emporium.admin.items.in_flight import in_flight
from emporium.client.catalog import ReadItem, stock_of
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT, json_values
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES, ITEM_KINDS
from emporium.core.contracts.rules.limits import ITEM_ID
from emporium.core.contracts.rules.spreadsheet import is_converted
from emporium.core.ledger.item_export import (
    DEFAULTS,
    RECORD_COLUMN,
    RowRecord,
    fields_of,
    parse_record,
)
from emporium.editions.item_files.drafts import ItemFile, ItemSource
from emporium.editions.item_files.values.amounts import readings

_TEXTS: Final = ("title", "topic")
_NUMERIC: Final = re.compile(r"\W*\d[\W\d]*(?:[ap]m)?", re.IGNORECASE)


class _Row(NamedTuple):
    line: int
    # None unless the row's record is intact and belongs to this item.
    record: RowRecord | None
    edited: dict[str, Any]


class Edits:
    """Finds the cells that were edited in an exported file. `values` has the fields to write to
    each existing item, and is empty for a file without records. `versions` has each edited item's
    state in the store at the time of the comparison, and `markers` the keys of its `values`."""

    def __init__(self, file: ItemFile, *, set_stock: bool) -> None:
        self._file, self._set_stock = file, set_stock
        self.values: dict[str, dict[str, Any]] = {}
        self.versions: Mapping[str, Version] = {}
        self.markers: dict[str, list[str]] = {}
        self._outdated: list[tuple[int, str, str, RowRecord]] = []  # line, item, unedited field
        self.conflicts: list[tuple[int, str]] = []
        self.warnings: dict[str, list[int]] = defaultdict(list)

    def compare(
        self,
        stored: Mapping[str, ReadItem],
        versions: Versions,
        supply: Supply,
        is_marked: Callable[[str], bool],
    ) -> None:
        """Compare the file with the store, and record the edits, conflicts and warnings."""
        if not self._file.exported:
            return
        rows = {}
        for item, source in zip(self._file.items, self._file.sources, strict=True):
            cells, before = self._file.exported[source.line], stored.get(item.item)
            record = parse_record(cells.record or "")
            if not _names_agree(cells.name, item.item):
                cause = f"the name is {cells.name!r}; for a new item, put its id in both columns"
                self.conflicts.append(
                    (source.line, f"{item.item}: {cause}, or restore the old one")
                )
            elif before and cells.record is not None:
                row = rows[item.item] = self._row(item, source, record, before)
                if cells.stock and record and _is_restocked(row, before, supply):
                    self._outdated.append((source.line, item.item, "stock", record))
        marked = in_flight(is_marked, (key_of("edit", *each[2:]) for each in self._outdated))
        for (line, name, field, _), was_edited in zip(self._outdated, marked, strict=True):
            if was_edited:
                cause = f"{field} is as exported, but an import of this or an equal row changed it"
                self.conflicts.append((line, f"{name}: {cause}; to keep that, delete the row"))
            else:
                self.warnings[f"{field} is not edited, so the store keeps its change"].append(line)
        self.versions = versions([name for name, row in rows.items() if row.edited])
        for name, row in rows.items():
            values = self.values[name] = {}
            for cause in self._merge(row, self.versions[name], values) if row.edited else ():
                self.conflicts.append((row.line, f"{name}: {cause}"))
            kept = () if self._set_stock else ("stock",)
            self.markers[name] = [key_of("edit", x, row.record) for x in values if x not in kept]

    def _row(
        self, item: InitialItem, source: ItemSource, record: RowRecord | None, before: ReadItem
    ) -> _Row:
        line, fields, now = source.line, fields_of(item) | {"stock": item.stock}, _fields(before)
        given = {name: fields[name] for name in source.given}
        if record is None or not record.had("item", item.item):
            return _Row(line, None, _differing(given, now))
        cells, edited = self._file.exported[line], {}
        if "capacity" in self._file.columns:
            # The cell is also empty for a ticket type without a number of its own.
            given.setdefault(
                "capacity", NO_OWN_LIMIT if record.had("capacity", NO_OWN_LIMIT) else None
            )
        for name in filter(DEFAULTS.__contains__, self._file.columns):
            if name not in given:
                if now[name] != "":
                    self.warnings[f"{name} is empty, so it is kept"].append(line)
            elif record.had(name, given[name]):
                if not record.had(name, now[name]):
                    self._outdated.append((line, item.item, name, record))
            else:
                edited[name] = given[name]
        if item.stock != record.stock if "stock" in given else _differs(cells.stock, record.stock):
            edited["stock"] = item.stock
        elif "stock" in self._file.columns and not (cells.stock or has_capacity(before)):
            self.warnings["stock is empty, so it is kept"].append(line)
        if _differs(cells.held, record.held):
            self.conflicts.append((line, f"{item.item}: held cannot be edited; orders set it"))
        return _Row(line, record, edited)

    def _merge(self, row: _Row, version: Version, values: dict[str, Any]) -> Iterator[str]:
        """Add the row's edits to `values`, and yield its conflicts."""
        now = _fields(version.item)
        different = _differing(row.edited, now)
        if row.record is None:
            # If the row's stock equals the item's supply, assume that an earlier import of this row
            # created the item, and that orders have lowered its stock since. That is no conflict.
            if different.get("stock") == version.supply:
                del different["stock"]
            if different:
                yield (
                    f"the item exists with another {' and '.join(different)}, and the cell"
                    f" `{RECORD_COLUMN}` is empty, corrupt or from another row"
                )
            return
        different.pop("stock", None)
        for name, new in different.items():
            if not row.record.had(name, now[name]):
                yield f"{name} was edited, but has also changed in the store"
            elif name == "capacity" and new is None:
                value = "unlimited" if version.item.uses else '""'
                command = f"emporium edit-item {version.item.item} --capacity {value}"
                yield f"an import never removes a capacity; restore the cell, or run `{command}`"
            elif name in _TEXTS and _has_lost_letters(now[name], new):
                yield f"the {name} has ? in place of letters; restore them, and save as UTF-8"
            else:
                values[name] = ITEM_KINDS[name].to_json(new) if name in ITEM_KINDS else new
                if name in _TEXTS and (is_converted(new) or _NUMERIC.fullmatch(new)):
                    cause = f"the new {name} looks like a number or date; check that you typed it"
                    self.warnings[cause].append(row.line)
        if "stock" in row.edited and (cause := self._merge_stock(row, row.record, version, values)):
            yield cause

    def _merge_stock(
        self, row: _Row, record: RowRecord, version: Version, values: dict[str, Any]
    ) -> str:
        """Add an edited stock to `values`, or return a message that explains why it conflicts with
        the store. Holds are temporary, so only sales, refunds and restocks conflict."""
        item, new = version.item, row.edited["stock"]
        added, unsold = new - record.stock, stock_of(item) + item.held
        if row.edited.get("capacity") is not None:
            self.warnings["the edited capacity overrides the edited stock"].append(row.line)
        elif has_capacity(item) or not record.had("capacity", None):
            return "stock was edited, but the capacity determines it; edit the capacity instead"
        elif version.supply == record.supply + added or unsold == new + record.held:
            return ""  # an earlier import has already applied this edit
        elif not self._set_stock:
            values["stock"] = new  # `plan_import` drops this value, and counts it in `stock_kept`
            self.warnings["stock was edited, but is kept without --set-stock"].append(row.line)
        elif (version.supply, unsold) == (record.supply, record.stock + record.held):
            if stock_of(item) + added < 0:
                return f"stock was edited to {new:,}, but {item.held:,} units are held now"
            values["stock"] = stock_of(item) + added
        elif item.stock != new:
            return (
                f"stock was edited from {record.stock:,} to {new:,}, but the item has had sales or"
                f" restocks since, and has {item.stock:,} now; {new:,} may include sold units, so"
                f" count again, or run `emporium restock {item.item} {added}` if you meant a change"
                f" of {added:+,} that has not been entered yet"
            )
        return ""


def _fields(item: ReadItem) -> dict[str, Any]:
    own = {"title": item.title.strip(), "topic": item.topic.strip(), "price": item.price}
    return own | {"stock": item.stock} | json_values(item, ITEM_ATTRIBUTES)


def _differing(values: Mapping[str, Any], now: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value != now[name]}


def _differs(cell: str, number: int) -> bool:
    return cell not in {"", str(number)} and number not in readings(cell).values()


def _is_restocked(row: _Row, item: ReadItem, supply: Supply) -> bool:
    """Whether the row's stock is unedited, but the item was restocked since the export."""
    if not row.record or "stock" in row.edited or has_capacity(item):
        return False
    if (units := supply(item)) is None:
        return stock_of(item) + item.held != row.record.stock + row.record.held
    return units != row.record.supply


def _has_lost_letters(old: str, new: str) -> bool:
    """Whether a text has been saved in an encoding that lacks its letters."""
    if "?" not in new or old.isascii():
        return False
    kept, saved = (re.sub(r"[^ ->@-~]+", "?", each) for each in (old, new))
    return kept == saved and new.count("?") > old.count("?")


def _names_agree(name: str, item: str) -> bool:
    """Whether the cell `name` is the item's id, or what a spreadsheet may have converted it to."""
    if name in {"", item}:
        return True
    if not is_converted(item):
        return False
    # Accept conversions that cannot be traced back, such as WAHR (German for TRUE), 1/2/26 or
    # 1E+12.
    if item.isalpha() or not ITEM_ID.fullmatch(name):
        return True
    return bool(ConvertedIds([ReadItem(item, "", "", 0, 0, 0, cached=False)]).original(name, ""))
