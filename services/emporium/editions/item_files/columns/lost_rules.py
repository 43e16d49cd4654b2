"""Finds the unused cells that may hold a ticket's room, own limit or sale window.

No list of column names is complete, so this judges the cells too. Such a row is invalid until the
user reads or ignores the column, because the ticket would otherwise sell without its rule.
"""

import re
import shlex
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from difflib import get_close_matches
from functools import cache, cached_property, lru_cache, partial
from itertools import compress
from string import digits
from typing import Final

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES
from emporium.editions.item_files.columns.column_names import (
    is_reduction,
    price_role,
    words_of,
)
from emporium.editions.item_files.columns.columns import key_of
from emporium.editions.item_files.columns.own_limits import OWN_LIMIT
from emporium.editions.item_files.columns.rooms import Rooms
from emporium.editions.item_files.columns.rule_columns import NO_VALUE, ticket_rows
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.sheet import Sheet

_SIMILAR: Final = 0.85  # accepts one wrong letter in a short id, as in "hal" for "hall"
_ROOM: Final = re.compile(r"\b(rooms?|venues?|halls?|raum|saal|salle|sala)\b")
_INTEGER: Final = re.compile(
    r"(?i)(max\w*\.? ?|up to )?\d+([,.'\u2019\s]\d{3})*([.,]0+)?( ?(seats|tickets|places|pcs))?"
)
_SEATS: Final = re.compile(r"\b(seats|tickets|places|quota|capacity|quantity|qty)\b")
_NO_QUANTITY: Final = re.compile(
    r"\b(id|code|barcode|ean|upc|gtin|isbn|line|row|pos|position|order|sort\w*|rank|priority|index"
    r"|date|days?|week|month|year|percent|vat|tax|rate|fee|age|duration|minutes|hours|floor|level"
    r"|location|gate|points|weight|version|phone|zip|account|person|customer)\b"
    r"|^(?!max|total|number$).*\b(no|nr|number|tier|stage)$"
)
_ORDERED: Final = re.compile(r"\b(sold|held|occupied)\b")
_DATE: Final = re.compile(r"\d[-/.] ?\d\d?[-/.] ?\d|^(?=.*[^\W\d]{3}).*\b2\d{3}\b")
_SALE: Final = re.compile(
    r"\b((pre)?sales?|sell\w*|book(ing|able)s?|registration|vent[ae])\b|verkauf"
)
_ON_OFFER: Final = re.compile(r"\b(availab\w+|deadline|cutoff|bird)\b|^(opens|closes)\b")
_EDGES: Final = {
    "sale_starts_at": re.compile(r"\b(from|open\w*|ab|début|inicio)\b|start|begin"),
    "sale_ends_at": re.compile(
        r"\b(to|until|ends?|clos\w+|stops?|deadline|cutoff|bis|fin)\b|ende\b"
    ),
}


@lru_cache(maxsize=256)
def may_name_rooms(name: str) -> bool:
    """Whether a column's name suggests `uses`."""
    return key_of(name).rstrip(digits) in {"uses", "roomorgoods"} or bool(
        _ROOM.search(words_of(name))
    )


def _lost(cell: FileCell, what: str, remedy: str) -> CellError:
    return CellError(
        cell,
        f"{cell.text[:40]!r} may be {what}, but the column is not used; {remedy}, or pass"
        f" --ignore-column {shlex.quote(cell.column)}",
    )


class UnusedCells:
    """The cells of a table's `unused` columns."""

    def __init__(self, sheet: Sheet, unused: Collection[int]) -> None:
        self._sheet, self._unused = sheet, unused
        self._rows = {row.line: row for row in sheet.rows} if unused else {}
        self._rooms = [at for at in unused if may_name_rooms(sheet.header[at])]
        self._numbers = [*filter(self._may_be_limits, unused)]
        self._times = {at: field for at in unused if (field := self._window_field(at))}

    def _window_field(self, column: int) -> str:
        """The end of a sale window that a column's name suggests, if any."""
        header, options = self._sheet.header, self._sheet.options
        words = words_of(header[column])
        has_discounts = any(is_reduction(x) or price_role(x) == "reference" for x in header)
        is_settled = options.apply_discounts or "price" in options.columns
        is_discount = is_reduction(header[column]) or (has_discounts and is_settled)
        if not (_ON_OFFER.search(words) or (_SALE.search(words) and not is_discount)):
            return ""
        return next((field for field, edge in _EDGES.items() if edge.search(words)), "")

    @cached_property
    def _tickets(self) -> set[int]:
        sheet = self._sheet

        def values(column: int) -> list[str]:
            return [sheet.cell(row, column).text for row in sheet.rows]

        return {*compress(self._rows, ticket_rows(sheet.header, values, sheet.options))}

    def _may_be_limits(self, column: int) -> bool:
        name = self._sheet.header[column]
        words = words_of(name.replace("#", " no"))
        is_flag = {*self._sheet.distinct(column)} == {"0", "1"}
        if price_role(name) or _ORDERED.search(words):
            return False
        return bool(_SEATS.search(words)) or not (
            is_flag or _NO_QUANTITY.search(words) or _ROOM.search(words)
        )

    def _cells(self, line: int, columns: Iterable[int]) -> Iterator[FileCell]:
        for at in columns:
            if (cell := self._sheet.cell(self._rows[line], at)).text.lower() not in NO_VALUE:
                yield cell._replace(column=cell.column or f"column {at + 1}")

    def rooms(self, items: Mapping[int, InitialItem]) -> Iterator[FileCell]:
        """The cells that `RoomNames` should check. `items` are the file's, by line. Any column may
        have the room of an item that is on sale, but uses nothing."""
        seated = RoomNames(self._sheet.options.stored_items(), items.values()).seated
        columns = [
            at
            for at in self._unused
            if at in self._rooms or any(x.casefold() in seated for x in self._sheet.distinct(at))
        ]
        for line, item in items.items():
            is_roomless = item.on_sale and not (item.attributes and item.attributes.uses)
            yield from self._cells(line, columns if is_roomless else self._rooms)

    def own_limit(self, draft: Draft, item: InitialItem) -> CellError | None:
        """The error of a ticket that states no number, if its row has an unused integer."""
        if not item.attributes or item.attributes.capacity != NO_OWN_LIMIT:
            return None
        if any(each.name == "capacity" and cell.text for each, cell in draft.attributes):
            return None
        for cell in self._cells(draft.item.line, self._numbers):
            if _INTEGER.fullmatch(cell.text):
                room = item.attributes.uses[0][0]
                seats = f"write the seats that each ticket takes as in {room}:2 and remove it"
                return _lost(cell, "the ticket's own limit", f"name it {OWN_LIMIT!r}, or {seats}")
        return None

    def sale_time(self, line: int, item: InitialItem) -> CellError | None:
        """The error of a ticket whose row seems to have an unread start or end of its sale."""
        attributes = item.attributes or NO_ITEM_ATTRIBUTES
        is_ticket = attributes.uses or attributes.capacity is not None
        for at, field in self._times.items():
            for cell in self._cells(line, [at]):
                is_lost = _DATE.search(cell.text) and not getattr(attributes, field)
                if is_lost and (is_ticket or line in self._tickets):
                    option = f"--column {field}={shlex.quote(cell.column)}"
                    return _lost(cell, "when the sale starts or ends", f"read it with {option}")
        return None


class RoomNames:
    """Recognizes the ids and titles of rooms in unused cells."""

    def __init__(self, stored: Collection[InitialItem], listed: Collection[InitialItem]) -> None:
        # A row may give only some fields of a stored item, so the store's version counts.
        items = {each.item: each for each in (*listed, *stored)}.values()
        found = Rooms(items)
        seated = found.seated | Rooms(listed).seated

        def names_of(ids: set[str]) -> dict[str, set[str]]:
            named = defaultdict(set)
            for each in items:
                if each.item in ids:
                    named[each.item.casefold()].add(each.item)
                    named[each.title.casefold()].add(each.item)
            return dict(named)

        self.seated, self._usable = names_of(seated), names_of(found.usable)
        self._shared, self._ids = found.shared, {each.item for each in items}
        self._resembled_room = cache(partial(_resembled, names_of(found.shared | seated)))
        self._resembled_item = cache(partial(_resembled, names_of(Rooms(stored).usable)))

    def lost(self, cell: FileCell, item: str, uses: Collection[str]) -> CellError | None:
        """The error of an unused cell of `item` that names a room which is not in its `uses`."""
        text = cell.text.casefold()
        rooms = self.seated.get(text, set())
        if may_name_rooms(cell.column):
            rooms = self._usable.get(text) or (rooms if uses else self._resembled_room(text))
        # Beside `uses`, "Venue" may name the building of the ticket's room.
        is_description = uses and "venue" in key_of(cell.column)
        others = rooms - {item}
        if not others or is_description or item in self._shared or not rooms.isdisjoint(uses):
            return None
        return lost_room(cell, min(others))

    def misnamed(self, cell: FileCell, uses: Collection[str]) -> CellError | None:
        """The error of a cell that was read as `uses`, but is a room's title."""
        rooms = self._usable.get(cell.text.casefold())
        if not rooms or self._ids.issuperset(uses):
            return None
        return CellError(cell, f"{cell.text[:40]!r} is no id; enter the room's id, {min(rooms)}")

    def lost_in_prose(self, cell: FileCell) -> CellError | None:
        """The error of an unused cell under "Uses" that resembles a usable item of the store."""
        items = self._resembled_item(cell.text.casefold())
        return lost_room(cell, min(items)) if items else None


def _resembled(named: Mapping[str, set[str]], text: str) -> set[str]:
    words = re.findall(r"[\w.-]+", text)
    similar = get_close_matches(text, named, 1, _SIMILAR) if len(words) == 1 else []
    return next(filter(None, map(named.get, [text, *words, *similar])), set())


def lost_room(cell: FileCell, room: str) -> CellError:
    """The error of an unused cell that may mean `room`."""
    return _lost(cell, f"the item {room}", f"list {room}:1 in a column named `uses`")
