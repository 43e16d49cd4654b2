"""Decides, for every table format, whether a row is for sale and at what price."""

import html
import html.entities
import re
import shlex
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property
from typing import Final

from emporium.core.contracts.rules.still_selling import WINDOW
from emporium.core.ledger.item_export import by_hash, parse_record
from emporium.editions.item_files.columns.column_names import is_nonzero, is_reduction
from emporium.editions.item_files.columns.columns import may_mean_discounted
from emporium.editions.item_files.columns.rule_columns import NO_VALUE
from emporium.editions.item_files.columns.stock_columns import is_ours
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.values.amounts import readings
from emporium.editions.item_files.values.ids import ids_of
from emporium.editions.item_files.values.prices import Prices
from emporium.editions.item_files.values.quantities import with_one_quantity
from emporium.editions.item_files.values.status import (
    SOLD_OUT,
    UNKNOWN,
    Status,
    meaning_of_empty,
    word_of,
)

_NO_STOCK: Final = SOLD_OUT | {"no", "false", "unavailable", "notstocked", "notinstock"}
_PRODUCT_RULES: Final = ("limit_per_customer", "uses", *WINDOW)


class Offers:
    """Reads the price and sales status of a table's rows."""

    def __init__(self, sheet: Sheet, *, zero_is_free: bool = False) -> None:
        self._sheet = sheet
        self._prices = Prices(sheet, zero_is_free=zero_is_free)
        self._status = Status(sheet)
        on_sale = sheet.fields.get("on_sale")
        self._empty_on_sale = "" if on_sale is None else meaning_of_empty(sheet.distinct(on_sale))
        has_reductions = any(map(is_reduction, sheet.header))
        for field in ("on_sale", *WINDOW):
            name = "" if field in sheet.options.columns else sheet.report.columns.get(field)
            if name and (has_reductions or (may_mean_discounted(name) and name != "On sale")):
                sheet.report.warnings[
                    f"{name} decides whether an item can be bought; if it is about a discount,"
                    f" pass --ignore-column {shlex.quote(name)}"
                ] = []

    def drafts(
        self, rows: Iterable[SheetRow], draft_of: Callable[[SheetRow], Draft | None]
    ) -> Iterator[Draft]:
        """Yield an unvalidated item (`Draft`) for each row that is for sale. Invalid rows are
        recorded in `sheet.report`."""
        invalid = self._sheet.report.invalid
        for row in rows:
            try:
                if row.line not in invalid and (draft := draft_of(row)):
                    yield draft
            except CellError as error:
                invalid[row.line] = error

    def skips(self, row: SheetRow, product: SheetRow, *names: str, is_parent: bool = True) -> bool:
        """Whether the row is skipped because it is not for sale. If so, the item ids derived from
        `names` (the row's id, then its alternative names) are recorded in `report.inactive`.

        `product` is the first row of the row's product: a parent row that only describes its
        variants, or else the first variant. It supplies the values of empty status cells. Raises
        CellError.
        """
        report = self._sheet.report
        if product.line in self._sheet.shifted:
            cause = (
                f"the row takes values from its product on line {product.line}, which is invalid"
            )
            raise CellError(FileCell("", row.line, ""), cause)
        rows = (row, product) if is_parent and product is not row else (row,)

        def find(meaning: str) -> FileCell | None:
            return next(filter(None, (self._status.find(meaning, x, product) for x in rows)), None)

        if cell := find("inactive"):
            report.skipped[f"not for sale according to {cell.column}"].append(row.line)
            # Ignore numeric alternative names, which could equal the id of an unrelated item.
            distinctive = [names[0], *(name for name in names[1:] if not name.isdigit())]
            report.inactive.update(dict.fromkeys(ids_of(distinctive, report.names), row.line))
            return True
        if cell := find(UNKNOWN):
            raise _unclear(cell._replace(line=row.line))
        return False

    def completed(
        self, row: SheetRow, product: SheetRow, draft: Draft, *names: str, is_parent: bool = False
    ) -> Draft:
        """Add the price, availability and optional columns to the draft. A row without a price
        inherits the price of `product`, its product's first row, only if that is a parent row
        (`is_parent`) and not another variant. Raises CellError."""
        sheet = self._sheet
        draft = sheet.completed(row, draft, *names)
        draft = self._prices.priced(row, product if is_parent else row, draft)
        on_sale = draft.on_sale.text or sheet.field(product, "on_sale").text
        if not on_sale and self._empty_on_sale == "inactive":
            on_sale = "no"
        # An empty cell is ambiguous if all other cells of its column say yes. It is still accepted
        # in a column named exactly `on_sale`, where it means the default, and in a row without a
        # price, such as a hall whose seats other items use.
        is_unclear = self._empty_on_sale == UNKNOWN and draft.on_sale.column != "on_sale"
        if not on_sale and is_unclear and draft.price.text:
            raise _unclear(draft.on_sale)
        draft = draft._replace(on_sale=draft.on_sale.holding(on_sale))
        if is_parent:
            draft = self.with_rules_of(product, draft)
        stock = draft.stock
        is_sold_out_text = not stock.text.isdigit() and word_of(stock.text) in _NO_STOCK
        if cell := stock if is_sold_out_text else self._status.find("sold out", row, row):
            if sheet.options.stock or is_nonzero(stock.text):
                cause = f"sold out according to {cell.column}, so the stock is 0"
                sheet.report.warnings[cause].append(row.line)
            draft = draft._replace(sold_out=True)
        return with_one_quantity(draft, self._may_drop_stock, is_export=self._is_export)

    def _may_drop_stock(self, draft: Draft) -> bool:
        """Whether a row's capacity overrides its stock. The two differ in the export of a room with
        sales, whose seats any store but the one with those sales would sell again."""
        sheet = self._sheet
        if "capacity" in sheet.options.columns:
            return True
        cells = sheet.report.exported.get(draft.item.line)
        record = parse_record(cells.record or "") if cells else None
        if record and record.stock in readings(draft.stock.text).values():
            return bool(record.owner(self._stored))  # the row may be a copy for a new room
        return self._is_export and by_hash([draft.item.text]).keys() <= self._stored.keys()

    @cached_property
    def _is_export(self) -> bool:
        return is_ours(self._sheet.header)

    @cached_property
    def _stored(self) -> dict[str, str]:
        return by_hash(each.item for each in self._sheet.options.stored_items())

    def check_rules(self, row: SheetRow, first: SheetRow) -> None:
        """Raise CellError if a variant lacks a limit, `uses` or sale window that the product's
        `first` row has. The author may have meant the value for all variants."""
        sheet = self._sheet
        for field in _PRODUCT_RULES if row is not first else ():
            rule = sheet.field(first, field)
            if (
                rule.text.lower() not in {*NO_VALUE, "0"}
                and not (own := sheet.field(row, field)).text
            ):
                cause = f"the product's first row has {rule.text[:40]!r}; repeat it, or enter none"
                raise CellError(own, cause)

    def with_rules_of(self, parent: SheetRow, draft: Draft) -> Draft:
        """Fill the draft's empty attribute cells, such as its limit per customer, from its parent
        product's row."""

        def filled(field: str, cell: FileCell) -> FileCell:
            # If variants inherited the capacity, each of them could sell all of it.
            if field == "capacity":
                return cell
            return cell.holding(cell.text or self._sheet.field(parent, field).text)

        numbers = (self._sheet.field(parent, field).text for field in ("stock", "capacity"))
        return draft._replace(
            shares_number=any(numbers),
            limit_per_customer=filled("limit_per_customer", draft.limit_per_customer),
            attributes=tuple((each, filled(each.name, cell)) for each, cell in draft.attributes),
        )


def _unclear(cell: FileCell) -> CellError:
    return CellError(
        cell,
        f"{cell.text[:40]!r} does not say whether the item is for sale; enter yes or no, or pass"
        f" --ignore-column {shlex.quote(cell.column)}",
    )


def without_entities(text: str) -> str:
    """Decode HTML entities. Unlike `html.unescape`, this leaves "Cut&copy" and "&notes;" alone."""

    def decoded(match: re.Match[str]) -> str:
        is_known = match[1].startswith("#") or match[1] in html.entities.html5
        return html.unescape(match[0]) if is_known else match[0]

    return (re.sub(r"&(#?\w{1,10};)", decoded, text) if "&" in text else text).strip()
