"""Defines `Draft`, the unvalidated cells of an item, which every format's reader produces."""

from typing import Final, NamedTuple

from emporium.core.contracts.rules.attribute_kinds import Attribute


class FileCell(NamedTuple):
    """A cell's text and position. `column` is the column's name in the file's header."""

    text: str
    line: int
    column: str

    def holding(self, text: str) -> FileCell:
        """Return a copy of this cell with `text` as its text."""
        return FileCell(text, self.line, self.column)


NO_CELL: Final = FileCell("", 0, "")


class ExportCells(NamedTuple):
    """The cells of a row in the store's own export that an import needs to detect edits.

    `record` is the cell of the `exported` column, which encodes the row's values at export time. It
    is None if the file lacks that column.
    """

    record: str | None
    name: str
    stock: str
    held: str


class Draft(NamedTuple):
    """An item's cells before validation. An empty stock or topic later gets a default value."""

    item: FileCell
    stock: FileCell
    price: FileCell
    topic: FileCell
    title: FileCell
    on_sale: FileCell = NO_CELL
    limit_per_customer: FileCell = NO_CELL
    held: FileCell = NO_CELL
    other_names: tuple[str, ...] = ()
    # (kind, cell) of each discount, surcharge or regular price that `_prices.charged` processes.
    adjustments: tuple[tuple[str, FileCell], ...] = ()
    sold_out: bool = False
    # The cells of the attributes that have no field above, such as `capacity` and `uses`.
    attributes: tuple[tuple[Attribute, FileCell], ...] = ()
    currency: FileCell = NO_CELL
    shares_number: bool = False  # the row's parent has a stock or capacity, which is not inherited
