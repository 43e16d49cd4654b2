"""Finds the column that holds a stock, a stocktaking count, a delivery or a capacity."""

import re
import shlex
from collections.abc import Callable, Sequence
from typing import Final

from emporium.core.ledger.item_export import RECORD_COLUMN
from emporium.editions.item_files.columns.column_names import price_role, words_of
from emporium.editions.item_files.columns.columns import (
    LOCAL_STOCK,
    Synonyms,
    key_of,
    positions,
)
from emporium.editions.item_files.columns.rule_columns import NO_VALUE
from emporium.editions.item_files.options import ReadOptions
from emporium.editions.item_files.values.amounts import readings

_UNITS: Final = "(qty|quantity|units|stock|count)"
COUNTED: Final = re.compile(
    rf"({_UNITS} )?(count|counted|recount|stock ?take|actual|physical|gezählt)( {_UNITS})?"
    rf"|new {_UNITS}|on hand new"
)
_DELIVERED: Final = re.compile(
    rf"({_UNITS} )?(received|delivered|shipped|added|restock|geliefert|liefermenge)( {_UNITS})?"
)
_MAY_BE_DELIVERED: Final = re.compile(rf"{_DELIVERED.pattern}|delivery|incoming")
LINE_TOTAL: Final = re.compile(
    r"((total|stock|inventory|line|extended) )*(value|valuation|total)( [a-z]{3})?"
    r"|(total|extended) (price|cost)|(gesamt|lager)?wert"
)
_LABEL: Final = re.compile(
    r"(.+ )?(id|no|nr|number|code|barcode|ean|upc|gtin|isbn|line|pos|position|date|year|percent)"
)
# The end of an id column's name in a delivery, unless the name says that it is the supplier's id.
_PART_NUMBER: Final = re.compile(
    r"(?!supplier|vendor|manufacturer|mf[gr]|our).+(sku|(part|item|article)(number|no))"
)
_IN_STORE: Final = re.compile("stock|inventory|onhand|available|remaining|bestand")
_MEASURE: Final = re.compile(
    r"(?i)[0-9] ?([mc]?l|lit\w+|[mgt]b|m?ah|k?wh|k?g|lbs?|(fl )?oz|cups?)\b"
)
_OUR_COLUMNS: Final = frozenset("title topic price stock on_sale limit_per_customer".split())


class StockColumns:
    """Assigns a table's columns to item fields. `values(index)` returns a column's cells."""

    def __init__(
        self, header: Sequence[str], values: Callable[[int], tuple[str, ...]], options: ReadOptions
    ) -> None:
        self._header, self._values, self._options = list(header), values, options
        self._chosen = dict(options.columns)

    def fields(self, synonyms: Synonyms) -> dict[str, int]:
        """The column index of each field. If the table has a capacity column but no stock column,
        "stock" maps to the capacity column too. Raises ValueError."""
        options = self._options
        if options.stock_use == "add":
            return self._of_delivery(synonyms)
        if "stock" in options.columns:
            return self._with_capacity(synonyms)
        is_count = options.stock_use == "set" and options.stock is None
        keys = " ".join(synonyms["stock"]).split()
        if is_count and not self._named(lambda name: key_of(name) in keys):
            self._choose(self._quantities(LOCAL_STOCK, COUNTED))
        if options.is_import:
            self._reject_delivery()
        found = self._with_capacity(synonyms)
        if is_count and "stock" in found:
            self._choose(sorted({found["stock"], *self._quantities(COUNTED)}))
        return found

    def may_be_valuation(self, found: dict[str, int]) -> bool:
        """Whether the table may be an inventory valuation, whose prices are not what customers pay.
        A table with `title` and `topic` columns never is, because the store's exports have them."""
        keys = [*map(key_of, self._header)]
        if not {"price", "stock"} <= found.keys() or {"title", "topic"} <= {*keys}:
            return False
        is_set = self._options.stock_use == "set"
        for at in [found["stock"], *self._quantities(COUNTED) * is_set]:
            is_catalog = "title" in found and keys[at] in {"count", "stockcount"}
            if COUNTED.fullmatch(words_of(self._header[at])) and not is_catalog:
                return True
        role = price_role(self._header[found["price"]])
        if is_set and (role == "unit" or keys[found["price"]] == "price"):
            totals = {*self._quantities(LINE_TOTAL)}
            costs = {*self._named(lambda name: price_role(name) == "cost")} - totals
            # Line totals suggest a valuation, unless the costs have a column of their own. In that
            # case, the price column holds selling prices.
            return bool(totals) and not costs
        return False

    def _positions(self, synonyms: Synonyms, hidden: Sequence[int] = ()) -> dict[str, int]:
        header = ["" if at in hidden else name for at, name in enumerate(self._header)]
        needs_price = not self._options.is_import
        try:
            return positions(header, self._chosen, synonyms, self._values, needs_price=needs_price)
        except ValueError:
            # A cost column may have made the price ambiguous. `--set-stock` and `--add-stock` need
            # no price, so retry without the cost columns.
            costs = self._named(lambda name: price_role(name) == "cost")
            if not self._options.stock_use or {*costs} <= {*hidden}:
                raise
        return self._positions(synonyms, [*hidden, *costs])

    def _named(self, matches: Callable[[str], object]) -> list[int]:
        """Return the indexes of the columns whose names satisfy `matches`, except columns that the
        user has assigned with `--column`."""
        taken = [name.casefold().split() for name in self._options.columns.values()]
        names = enumerate(self._header)
        return [at for at, name in names if matches(name) and name.casefold().split() not in taken]

    def _quantities(self, *patterns: re.Pattern[str]) -> list[int]:
        named = self._named(lambda name: any(each.fullmatch(words_of(name)) for each in patterns))
        return list(filter(self._has_numbers, named))

    def _has_numbers(self, column: int) -> bool:
        return any(readings(text.lstrip("'-")) for text in self._values(column))

    def _choose(self, candidates: list[int]) -> None:
        if len(set(map(self._values, candidates))) > 1:
            names = " or ".join(repr(self._header[at]) for at in candidates)
            field = "the delivered quantity" if self._options.stock_use == "add" else "stock"
            raise ValueError(
                f"{field} is ambiguous: it could be {names}; choose one with --column stock=NAME"
            )
        if candidates:
            self._chosen["stock"] = self._header[candidates[0]]

    def _reject_delivery(self) -> None:
        """Raise ValueError for a delivery note, whose titles and prices are the supplier's. A table
        that also has prices and a column such as "In stock" is a catalog."""
        stocks = self._named(lambda name: _IN_STORE.search(key_of(name)))
        for at in self._quantities(_DELIVERED):
            if key_of(self._header[at]) in {"added", "restock"} and self._named(price_role):
                continue  # in a catalog, these are a date and a threshold
            others = [each for each in stocks if each != at and self._has_numbers(each)]
            if not (others and self._named(price_role)):
                name = shlex.quote(self._header[at])
                raise ValueError(
                    f"{self._header[at]!r} marks a delivery; pass --add-stock to add it to the"
                    f" stock, or else --ignore-column {name} or --column stock={name}"
                )

    def _of_delivery(self, synonyms: Synonyms) -> dict[str, int]:
        """Find the columns of the id, the title and the delivered quantity for `--add-stock`."""
        if "stock" not in self._chosen:
            self._choose(self._quantities(_DELIVERED))
        hidden = self._named(lambda name: price_role(name) or key_of(name) == "capacity")
        keys = [*map(key_of, self._header)]
        parts = "" if "item" in keys else " ".join(filter(_PART_NUMBER.fullmatch, keys))
        found = self._positions({**synonyms, "id": (*synonyms["id"], parts)}, hidden)
        if "stock" in found and "stock" not in self._options.columns:
            others = sorted({*self._named(bool)} - {*hidden, *found.values()})
            self._choose([found["stock"], *filter(self._may_be_delivered, others)])
        return {field: at for field, at in found.items() if field in {"id", "title", "stock"}}

    def _may_be_delivered(self, column: int) -> bool:
        """Whether a column may hold the delivered quantity. No list of column names could be
        complete, so any numeric column qualifies unless its name suggests a total, an id or the
        like."""
        words = words_of(self._header[column])
        if LINE_TOTAL.fullmatch(words) or _LABEL.fullmatch(words):
            return False
        return bool(_MAY_BE_DELIVERED.fullmatch(words)) or self._has_numbers(column)

    def _with_capacity(self, synonyms: Synonyms) -> dict[str, int]:
        named = self._named(lambda name: key_of(name) == "capacity")
        if len(named) == 1:
            self._chosen.setdefault("capacity", self._header[named[0]])
        found = self._positions(synonyms)
        if "capacity" not in found:
            return found
        if "stock" in found:
            is_read = is_ours(self._header) or self._counts_seats(found)
        else:
            is_read = self._options.stock is None or "uses" in found
            found["stock"] = found["capacity"]
        if not is_read and "capacity" not in self._options.columns:
            del found["capacity"]
        return found

    def _counts_seats(self, found: dict[str, int]) -> bool:
        """Whether a capacity column beside a stock column replaces the stock where it is filled.

        "Capacity" can also describe a product, such as 500 ml or 64 (GB). It does so in a shop's
        export, if it has units of measure, or if a table without `uses` has a different stock.
        """
        stocks, sizes = self._values(found["stock"]), self._values(found["capacity"])
        is_shop = self._named(lambda name: key_of(name) in {"variantprice", "regularprice"})
        if is_shop or any(map(_MEASURE.search, sizes)):
            return False
        filled = [at for at, size in enumerate(sizes) if size.lower() not in NO_VALUE]
        if filled and _is_total(stocks, filled[-1]) and _is_total(sizes, filled[-1]):
            filled.pop()
        return "uses" in found or all(
            stocks[at].lower() in NO_VALUE or stocks[at] == sizes[at] != "0" for at in filled
        )


def _is_total(texts: Sequence[str], row: int) -> bool:
    *above, last = (max(readings(text).values(), default=0) for text in texts[: row + 1])
    return 0 < last == sum(above)


def is_ours(header: Sequence[str]) -> bool:
    """Whether the header has a `capacity` column and was written by Emporium itself, for example by
    `export-items` or `check-items --output`."""
    names = {*header}
    return "capacity" in names and bool(names & {RECORD_COLUMN, "occupied"} or names > _OUR_COLUMNS)
