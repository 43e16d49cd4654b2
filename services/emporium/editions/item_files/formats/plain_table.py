"""Reads a plain table with one item per row, as kept in a spreadsheet."""

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import Final

from emporium.editions.item_files.columns.export_columns import read_export_columns
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.decoration import item_rows
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.formats.variants import Variants, with_options
from emporium.editions.item_files.values.ids import id_of
from emporium.editions.item_files.values.offers import Offers, without_entities
from emporium.editions.item_files.values.typography import as_typed

_VARIANT: Final = ("variationname", "variantname", "variation", "variant")


def drafts(sheet: Sheet) -> Iterator[Draft]:
    """Yield the table's unvalidated items. Invalid rows are recorded in `sheet.report`. Raises
    CellError if the table as a whole is invalid."""
    sheet.find_columns("table")
    return _Table(sheet).drafts()


class _Table:
    def __init__(self, sheet: Sheet) -> None:
        is_export = read_export_columns(sheet)
        self._sheet, self._offers = sheet, Offers(sheet)
        # Tables that Emporium wrote do not escape text as HTML, so `_draft` must not decode them.
        self._is_ours = is_export or {"title", "topic"} <= {*sheet.header}
        rows = list(item_rows(sheet))
        self._variants = Variants(sheet, rows)
        self._rows = []
        for row in rows:
            if cause := self._variants.cause_to_skip(row):
                sheet.report.skipped[cause].append(row.line)
            else:
                self._rows.append(row)
        self._titles = {
            row.line: self._variants.title(row, self._named(row).text) for row in self._rows
        }
        self._names = {row.line: self._name(row) for row in self._rows}
        self._counts = Counter(as_typed(name.text).casefold() for name in self._names.values())
        self._tell_apart()

    def drafts(self) -> Iterator[Draft]:
        return self._offers.drafts(self._rows, self._draft)

    def _named(self, row: SheetRow) -> FileCell:
        """The row's own title, followed by its variant name. Item ids are derived from this text,
        so changing its format would give already imported items new ids."""
        title, variant = self._sheet.field(row, "title"), self._sheet.column(row, *_VARIANT).text
        if title.text and variant not in {"", "Regular", "Default", title.text}:
            return title.holding(f"{title.text} - {variant}")
        return title

    def _name(self, row: SheetRow) -> FileCell:
        """Return the cell from which the item's id is derived: the id, or else the title."""
        item = self._sheet.field(row, "id")
        if self._sheet.report.exported:
            # Some of the store's own exports have the id in both `id` and `name`. Use `name` if the
            # `id` cell is empty.
            name = self._sheet.column(row, "name")
            item = name if name.text and not item.text else item
        if item.text.strip().lower() in {"", "-", "n/a"} and "title" in self._sheet.fields:
            title = self._named(row)
            return title.holding(title.text.strip() or self._titles[row.line])
        return item

    def _tell_apart(self) -> None:
        """Make duplicate titles distinct by appending the values that differ, such as sizes."""
        namesakes = defaultdict(list)
        for row in self._rows:
            namesakes[as_typed(self._titles[row.line])].append(row)
        for title, rows in namesakes.items():
            if title and len(rows) > 1:
                for row, added in zip(rows, self._variants.differences(rows), strict=True):
                    if not added and self._variants.product(row) is not row:
                        added.append(self._sheet.field(row, "id").text)
                    self._titles[row.line] = with_options(
                        self._titles[row.line], list(filter(None, added))
                    )

    def _draft(self, row: SheetRow) -> Draft | None:
        sheet, product = self._sheet, self._variants.product(row)
        item = self._names[row.line]
        names: tuple[str, ...] = ()
        options = self._variants.options(row) or self._variants.attributes(row)
        if item.text and any(options):
            names = (item.text, " ".join([item.text, *filter(None, options)]))
            if self._counts[as_typed(item.text).casefold()] > 1:
                item = item.holding(names[1])
        is_parent = self._variants.is_parent(product)
        if self._offers.skips(row, product, item.text, *names, is_parent=is_parent):
            return None
        if item != self._names[row.line] and item.column == sheet.report.columns.get("id"):
            sheet.report.warnings["variants share an id, so it gets their options"].append(row.line)
        stock, price, topic, title = (
            sheet.field(row, field) for field in ("stock", "price", "topic", "title")
        )
        for field, cell in (("price", price), ("stock", stock)):
            if sheet.fields.get(field, 0) >= len(row.cells):
                counts = f"{len(row.cells)} of {len(sheet.header)}"
                raise CellError(cell, f"the value is missing: the row has only {counts} values")
        if product is not row:
            topic = topic.holding(topic.text or sheet.field(product, "topic").text)
        text = self._titles[row.line]
        title = title.holding(text.strip() if item.column == title.column else text)
        if not self._is_ours:
            title, topic = (cell.holding(without_entities(cell.text)) for cell in (title, topic))
        if title.column and item.text and not text and not sheet.options.is_import:
            sheet.report.warnings["the title is missing, so it is the id"].append(row.line)
        title = title if title.text else item
        draft = Draft(id_of(item, sheet.report.names), stock, price, topic, title)
        if not is_parent:
            self._offers.check_rules(row, product)
        return self._offers.completed(row, product, draft, *names, is_parent=is_parent)
