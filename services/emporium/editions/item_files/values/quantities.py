"""Parses the stock or capacity of a row."""

import re
import shlex
from collections.abc import Callable, Sequence
from typing import Final

from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.editions.item_files.columns.column_names import words_of
from emporium.editions.item_files.columns.columns import LOCAL_STOCK
from emporium.editions.item_files.columns.rule_columns import NO_VALUE
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.drafts import CellError, ItemFile
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.item_files.values import amounts

_NEGATIVE: Final = re.compile(r"[-\u2212\u2013] ?(.+)|\((.+)\)|([0-9]+)-")


class DuplicateError(CellError):
    """A row repeats the id of an earlier row. The item's stock may be split across both rows, so
    the quantity on `first_line` may not be the total."""

    def __init__(self, item: FileCell, first_line: int) -> None:
        super().__init__(item, f"duplicate id {item.text} (also on line {first_line})")
        self.first_line = first_line


def repeated_lines(file: ItemFile) -> set[int]:
    """Return the line on which each duplicated item id first appears."""
    return {each.first_line for each in file.invalid.values() if isinstance(each, DuplicateError)}


def capacity_of(cell: FileCell, mark: str) -> int:
    """Parse a capacity, which must be a total, not an increment such as "+5". `mark` is the file's
    decimal mark, if known. Raises CellError."""
    if cell.text.lower() == "unlimited":
        return NO_OWN_LIMIT
    if cell.text.lstrip().startswith("+"):
        raise CellError(cell, f"{cell.text[:40]!r} is a change; enter the whole capacity")
    return amounts.stock_of(cell, mark)


def with_one_quantity(
    draft: Draft, may_drop_stock: Callable[[Draft], bool], *, is_export: bool
) -> Draft:
    """Keep only one of the draft's two quantities: the capacity if the row has one and is not sold
    out, and otherwise the stock. Raises CellError if they differ, unless `may_drop_stock`."""
    for each, cell in draft.attributes:
        if each.name == "capacity":
            if draft.sold_out or cell.text.strip().lower() in NO_VALUE:
                others = tuple(x for x in draft.attributes if x[0] is not each)
                return draft._replace(attributes=others)
            stock = draft.stock.text
            if stock.lower() not in {*NO_VALUE, cell.text.lower()} and not may_drop_stock(draft):
                other = (
                    "for its own store, check this file with `import --dry-run`; for a new one, "
                )
                raise CellError(
                    cell,
                    f"{draft.item.text[:80]} also has the stock {stock[:40]!r};"
                    f" {other if is_export else ''}to sell only that stock, make it the capacity;"
                    " to sell the whole capacity, empty the stock, or pass"
                    f" --column capacity={shlex.quote(cell.column)}",
                )
            return draft._replace(stock=draft.stock.holding(""))
    return draft


class Stocks:
    """Parses the stock of a file's rows. With `--set-stock`, the constructor raises CellError for a
    value such as "+5", which is an increment and must not replace the stock."""

    def __init__(
        self, drafts: Sequence[Draft], options: ReadOptions, mark: str, report: ItemFile
    ) -> None:
        self._options, self._mark, self._report = options, mark, report
        self._has_numbers = any(amounts.readings(each.stock.text) for each in drafts)
        if options.stock_use == "set" and options.stock is None:
            for cell in (each.stock for each in drafts):
                if cell.text.startswith("+") and amounts.readings(cell.text):
                    raise CellError(
                        cell,
                        f"{cell.text!r} is a change, not a count; if every row is a delivery, pass"
                        " --add-stock instead of --set-stock",
                    )

    def of(self, draft: Draft) -> int | None:
        """Return a row's stock: 0 if it is sold out, else the value of `--stock`, else the number
        in its stock cell. Returns None if that cell is empty. Raises CellError."""
        stock, options = draft.stock, self._options
        if draft.sold_out:
            return 0
        if options.stock is not None or not stock.text.strip():
            if options.stock_use and amounts.readings(stock.text):
                self._report.warnings["--stock replaces the file's number"].append(stock.line)
            return options.stock
        if not any(map(str.isdigit, stock.text)):
            advice = "pass --stock N to set the stock of every item that is not sold out"
            if self._has_numbers or options.stock_use:
                advice = "leave the cell empty"
            cause = f"{stock.text[:40]!r} is not a quantity; enter a number, or {advice}"
            raise CellError(stock, cause)
        # A count, or a till's stock at one location, is negative if the item was oversold.
        negative = options.stock_use != "add" and _NEGATIVE.fullmatch(stock.text)
        is_count = negative and (options.stock_use or LOCAL_STOCK.fullmatch(words_of(stock.column)))
        if negative and is_count and amounts.readings("".join(negative.groups(""))):
            self._report.warnings["negative stock is read as 0"].append(stock.line)
            return 0
        return amounts.stock_of(stock, self._mark)
