"""Applies sale prices, discounts and surcharges to compute the price that a customer pays."""

import re
import shlex
from decimal import ROUND_HALF_UP, Decimal
from functools import partial
from typing import Final

from emporium.editions.item_files.columns.column_names import (
    is_nonzero,
    is_plain_sale,
    price_role,
    words_of,
)
from emporium.editions.item_files.columns.rule_columns import NO_VALUE, rule_labelled
from emporium.editions.item_files.draft import NO_CELL, Draft, FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.values.amounts import CURRENCY, price_of, readings
from emporium.editions.item_files.values.status import truth_of
from emporium.editions.money import LARGEST_CENTS

_OFF: Final = r"(product |item |variant )?(discount|reduction|rabatt|remise|descuento|sconto)"
_PERCENT: Final = r"percent\w*|pct|rate|prozent"
_DISCOUNT: Final = re.compile(
    rf"{_OFF}( (in|value|amount|eur|usd|gbp|{_PERCENT}))*|(percent|amount) (off|discount)"
)
_MODE: Final = re.compile(rf"{_OFF} (mode|type|unit)")
_SCHEDULE: Final = re.compile(
    rf"(?=.*\b(sales?|special|promo\w*|offer|{_OFF})\b)"
    r".*\b(date|from|to|starts?|ends?|until|expir\w+)\b.*"
)
_FLAG: Final = re.compile(r"(variant |product )?(is )?on ?sale")
_SURCHARGE: Final = re.compile(r"surcharge|price (difference|adjustment|impact)|impact on price")
_FINAL: Final = re.compile(r"\b(final|net|current|after)\b")
_MONEY: Final = re.compile(CURRENCY)
_NONZERO_DIGIT: Final = re.compile("[1-9]")
_MAX_PERCENT: Final = 100


class Prices:
    """Finds and reads a table's sale price, discount and surcharge columns. Methods raise
    CellError."""

    def __init__(self, sheet: Sheet, *, zero_is_free: bool) -> None:
        self._sheet, self._zero_is_free = sheet, zero_is_free
        self._sales: list[int] = []
        # The unit of each discount column: "percent", "amount", or empty if each row states a unit.
        self._discounts: dict[int, str] = {}
        self._dates: list[int] = []
        self._flags: list[int] = []
        self._modes: list[int] = []
        self._surcharges: list[int] = []
        self._regular = sheet.fields.get("price")
        self._is_chosen = "price" in sheet.options.columns
        self._sale_is_price = False
        if self._regular is not None:
            self._find_columns(self._regular)
            sheet.used.add(self._regular)

    def _find_columns(self, price: int) -> None:
        sheet = self._sheet
        roles = {at: price_role(sheet.header[at]) for at in sheet.unused()}
        priced = {at: role for at, role in roles.items() if role and self._has_amounts(at)}
        if price_role(sheet.header[price]) == "sale":
            for role in ("selling", "unit", "reference"):
                if others := [at for at in priced if priced[at] == role]:
                    self._regular = others[0] if len(others) == 1 else price
                    break
            self._sale_is_price = self._regular != price
            self._sales = [price] * self._sale_is_price
        elif self._is_chosen and not sheet.options.apply_discounts:
            return
        else:
            self._sales = [
                at
                for at, role in roles.items()
                if role == "sale"
                and (
                    sheet.options.apply_discounts
                    or is_plain_sale(sheet.header[at], sheet.header[price])
                )
            ]
            self._surcharges = self._named(_SURCHARGE)
            self._modes = self._named(_MODE)
            # If the table also has a list price (the role "reference"), the discount has usually
            # been subtracted from the selling price already.
            is_net = "reference" in priced.values() or _FINAL.search(words_of(sheet.header[price]))
            if not is_net or sheet.options.apply_discounts:
                for at in self._named(_DISCOUNT):
                    self._add_discount(at)
        reducing = [at for at in (*self._sales, *self._discounts) if self._has_amounts(at)]
        self._dates = self._named(_SCHEDULE)
        if self._sales or self._discounts:
            self._flags = self._named(_FLAG) if self._sales else []
            dates = (at for at in self._dates if not rule_labelled(sheet.header[at]))
            modes = self._modes if self._discounts else ()
            sheet.used.update(self._sales, self._discounts, dates, self._flags, modes)
        if reducing and self._regular is not None:
            sales = [f"{sheet.header[at]}, or " for at in reducing if at in self._sales]
            less = [f", less {sheet.header[at]}" for at in reducing if at in self._discounts]
            sheet.report.columns["price"] = "".join([*sales, sheet.header[self._regular], *less])

    def _named(self, pattern: re.Pattern[str]) -> list[int]:
        header = self._sheet.header
        return [at for at in self._sheet.unused() if pattern.fullmatch(words_of(header[at]))]

    def _has_amounts(self, index: int) -> bool:
        return any(map(is_nonzero, self._sheet.distinct(index)))

    def _add_discount(self, index: int) -> None:
        """Use a discount column if its unit is clear. A column without a unit stays unused, and so
        does a percentage column with values such as 0.25, which could mean 25%."""
        name, texts = self._sheet.header[index], self._sheet.distinct(index)
        plain = [text for text in texts if is_nonzero(text) and not _unit_of(text)]
        unit = _unit_of(name)
        fractions = plain and all(min(readings(text).values(), default=2) <= 1 for text in plain)
        if self._modes or not plain or (unit and not (unit == "percent" and fractions)):
            self._discounts[index] = unit

    def priced(self, row: SheetRow, parent: SheetRow, draft: Draft) -> Draft:
        """Add the row's price, discounts and surcharge to the draft (the unvalidated item). A
        variant without a price inherits the price of its product's row, `parent`."""
        sheet = self._sheet
        if self._regular is None:
            return draft
        price, adjustments = sheet.cell(row, self._regular), []
        rows: tuple[SheetRow, ...] = (row,)
        if not price.text and parent is not row:
            price, rows = price.holding(sheet.cell(parent, self._regular).text), (row, parent)
            sheet.used.update(self._surcharges)
            if is_nonzero((surcharge := self._first((row,), self._surcharges)).text):
                adjustments.append(("surcharge", surcharge))
        if sale := self._sale(rows):
            self._check_dates(rows, sale)
            if readings(price.text) and not self._sale_is_price:
                adjustments.append(("regular", price))
            price = sale
        elif self._discounts:
            adjustments += self._discounts_of((row, parent))
        if self._dates and not sale and all(kind == "surcharge" for kind, _ in adjustments):
            self._check_undiscounted(row)
        return draft._replace(price=price, adjustments=tuple(adjustments))

    def _discounts_of(self, rows: tuple[SheetRow, ...]) -> list[tuple[str, FileCell]]:
        """The unit and the cell of each discount that applies to these rows."""
        cells = ((unit, self._first(rows, [at])) for at, unit in self._discounts.items())
        found = [(unit, cell) for unit, cell in cells if _NONZERO_DIGIT.search(cell.text)]
        if not found:
            return []
        self._check_dates(rows, found[0][1])
        mode = _unit_of(self._first(rows, self._modes).text)
        return [(_unit_of(cell.text) or mode or unit, cell) for unit, cell in found]

    def _check_undiscounted(self, row: SheetRow) -> None:
        """A date in a row without a discount cannot be a discount period. Reject it if it may be
        the sale window, and otherwise have its column reported as unused."""
        for at in self._dates:
            if _NONZERO_DIGIT.search((cell := self._sheet.cell(row, at)).text):
                self._sheet.used.discard(at)
                if rule := rule_labelled(cell.column):
                    name = shlex.quote(cell.column)
                    raise CellError(
                        cell,
                        f"{cell.text[:40]!r} could limit the sale or a discount; pass --column"
                        f" {rule}={name} or --ignore-column {name}",
                    )

    def _first(self, rows: tuple[SheetRow, ...], indexes: list[int]) -> FileCell:
        """The first nonempty cell of these rows and columns, with the line number of `rows[0]`."""
        cells = (self._sheet.cell(row, at) for row in rows for at in indexes)
        return next((cell._replace(line=rows[0].line) for cell in cells if cell.text), NO_CELL)

    def _sale(self, rows: tuple[SheetRow, ...]) -> FileCell | None:
        """Return the cell with the sale price that applies to these rows, or None."""
        if not self._sales:
            return None
        flag = self._first(rows, self._flags).text
        if truth_of(flag) is False and not (self._is_chosen and self._sale_is_price):
            return None
        cells = [self._first(rows, [at]) for at in self._sales]
        found = [cell for cell in cells if self._is_price(cell.text)]
        if len({cell.text for cell in found}) > 1:
            names = " or ".join(repr(cell.column) for cell in found)
            raise CellError(
                found[0], f"the price is ambiguous: it could be {names}; see --ignore-column NAME"
            )
        return found[0] if found else None

    def _is_price(self, text: str) -> bool:
        """Whether the text is a sale price. Most shops write 0 for "no sale price"."""
        if text.lower() in {*NO_VALUE, "no", "false"}:
            return False
        return self._zero_is_free or is_nonzero(text) or not readings(text)

    def _check_dates(self, rows: tuple[SheetRow, ...], cell: FileCell) -> None:
        """Reject a discount that applies only on certain dates, unless the user's options decide
        which price to use."""
        is_decided = self._is_chosen or self._sheet.options.apply_discounts
        if not is_decided and _NONZERO_DIGIT.search(self._first(rows, self._dates).text):
            raise CellError(
                cell,
                f"the price is ambiguous: {cell.text[:40]!r} applies only on certain dates; choose"
                f" --apply-discounts or --ignore-column {shlex.quote(cell.column)}",
            )


def is_money(name: str) -> bool:
    """Whether a column of this name can be part of a price."""
    words = words_of(name)
    return bool(price_role(name) or _DISCOUNT.fullmatch(words) or _SURCHARGE.fullmatch(words))


def _unit_of(text: str) -> str:
    words = words_of(text)
    if re.search(rf"\b({_PERCENT})\b", words):
        return "percent"
    return (
        "amount"
        if re.search(r"\b(amount|fixed|abs\w*|flat)\b", words) or _MONEY.search(text)
        else ""
    )


def charged(draft: Draft, mark: str, decimals: int, *, rounds: bool = False) -> int:
    """Return the draft's price in minor units, after its discounts and surcharge, rounded half up.
    `mark` is the file's decimal mark. Raises CellError."""
    amount = partial(price_of, mark=mark, decimals=decimals, rounds=rounds)
    cents = amount(draft.price)
    for kind, cell in draft.adjustments:
        if kind == "regular":
            regular = max(readings(cell.text).values()).scaleb(decimals)
            if cents > regular.to_integral_value(ROUND_HALF_UP):
                raise CellError(
                    draft.price,
                    f"{draft.price.text!r} is higher than {cell.text!r} in {cell.column}; correct"
                    " it, or choose a column with --column price=NAME",
                )
        elif kind == "surcharge":
            sign = -1 if cell.text.startswith("-") else 1
            cents += sign * amount(cell.holding(cell.text.removeprefix("-")))
        elif kind == "amount":
            cents -= amount(cell)
        elif kind == "percent":
            left = cents * (100 - _percent(cell)) / 100
            cents = int(left.to_integral_value(ROUND_HALF_UP))
        else:
            raise CellError(cell, f"{cell.text[:40]!r} could be a percentage or an amount")
        if not 0 <= cents <= LARGEST_CENTS:
            raise CellError(cell, f"{cell.text!r} puts the price {draft.price.text} out of range")
    return cents


def _percent(cell: FileCell) -> Decimal:
    found = readings(cell.text.strip("% "))
    values = {value for value in found.values() if value <= _MAX_PERCENT}
    if len(values) != 1:
        raise CellError(cell, f"{cell.text[:40]!r} must be a percentage from 0 to 100")
    return values.pop()
