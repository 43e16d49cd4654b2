"""Defines `Draft`, the unvalidated cells of an item, which every format's reader produces."""

from __future__ import annotations

from typing import Final, NamedTuple

from emporium.contracts._rules.attribute_kinds import Attribute


class FileCell(NamedTuple):
    """A value and its position. `column` is the name in the file."""

    text: str
    line: int
    column: str

    def holding(self, text: str) -> FileCell:
        """Another value at the same position."""
        return FileCell(text, self.line, self.column)


NO_CELL: Final = FileCell("", 0, "")


class ExportCells(NamedTuple):
    """Cells of a row in the store's own export. `record` is None in a file without records."""

    record: str | None
    name: str
    stock: str
    held: str


class Draft(NamedTuple):
    """An item before validation. An empty stock or topic gets the default."""

    item: FileCell
    stock: FileCell
    price: FileCell
    topic: FileCell
    title: FileCell
    on_sale: FileCell = NO_CELL
    limit_per_customer: FileCell = NO_CELL
    held: FileCell = NO_CELL
    other_names: tuple[str, ...] = ()
    adjustments: tuple[tuple[str, FileCell], ...] = ()  # of the price, see `_prices.charged`
    sold_out: bool = False
    # The `LATER_ITEM_ATTRIBUTES` that have a column.
    attributes: tuple[tuple[Attribute, FileCell], ...] = ()
    currency: str = ""  # from a column of its own
