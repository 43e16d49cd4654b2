"""Finds the column that holds a stock, a stocktaking count, a delivery or a capacity."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from emporium.editions.item_files._column_names import price_role, words_of
from emporium.editions.item_files._options import ReadOptions
from emporium.editions.item_files.amounts import readings
from emporium.editions.item_files.columns import LOCAL_STOCK, Synonyms, key_of, positions
from emporium.ledger._item_export import RECORD_COLUMN

_UNITS: Final = "(qty|quantity|units|stock|count)"
_COUNTED: Final = re.compile(
    rf"({_UNITS} )?(count|counted|recount|stock ?take|actual|physical|gezählt)( {_UNITS})?"
    rf"|new {_UNITS}|on hand new"
)
_DELIVERED: Final = re.compile(
    rf"({_UNITS} )?(received|delivered|shipped|added|restock|geliefert|liefermenge)( {_UNITS})?"
)
_MAY_BE_DELIVERED: Final = re.compile(rf"{_DELIVERED.pattern}|delivery|incoming")
_VALUE: Final = re.compile(
    r"((total|stock|inventory|line|extended) )*(value|valuation|total)( [a-z]{3})?"
    r"|(total|extended) (price|cost)|(gesamt|lager)?wert"
)
_LABEL: Final = re.compile(
    r"(.+ )?(id|no|nr|number|code|barcode|ean|upc|gtin|isbn|line|pos|position|date|year|percent)"
)
NO_NUMBER: Final = frozenset({"", "-", "n/a"})
_OUR_COLUMNS: Final = frozenset("title topic price stock on_sale limit_per_customer".split())


class StockColumns:
    """Assigns a table's columns to item fields. `values(index)` returns a column's cells."""

    def __init__(
        self, header: Sequence[str], values: Callable[[int], tuple[str, ...]], options: ReadOptions
    ) -> None:
        self._header, self._values, self._options = list(header), values, options
        self._chosen = dict(options.columns)
        self.warnings: list[str] = []

    def fields(self, synonyms: Synonyms) -> dict[str, int]:
        """The column index of each field. If the table has a capacity column but no stock column,
        "stock" maps to the capacity column too. Raises ValueError."""
        chosen, options = self._chosen, self._options
        if not options.capacities and "capacity" in chosen:
            chosen.setdefault("stock", chosen.pop("capacity"))
        if options.stock_use == "add":
            return self._of_delivery(synonyms)
        if options.stock_use == "set" and "stock" not in chosen:
            self._choose_count(synonyms)
        found = self._with_capacity(synonyms)
        if "stock" in found and "capacity" not in found:
            self._check_stock(found)
        return found

    def may_be_valuation(self, found: dict[str, int]) -> bool:
        """Whether the table may be an inventory valuation, whose prices are not what customers pay.
        A table with `title` and `topic` columns never is: that is the bookstore's format, which
        calls the selling price `cost`."""
        keys = [*map(key_of, self._header)]
        if not {"price", "stock"} <= found.keys() or {"title", "topic"} <= {*keys}:
            return False
        is_set = self._options.stock_use == "set"
        for at in [found["stock"], *self._quantities(_COUNTED) * is_set]:
            is_catalog = "title" in found and keys[at] in {"count", "stockcount"}
            if _COUNTED.fullmatch(words_of(self._header[at])) and not is_catalog:
                return True
        role = price_role(self._header[found["price"]])
        if is_set and (role == "unit" or keys[found["price"]] == "price"):
            totals = {*self._quantities(_VALUE)}
            costs = {*self._named(lambda name: price_role(name) == "cost")} - totals
            # Line totals suggest a valuation, unless the costs have a column of their own. In that
            # case, the price column holds selling prices.
            return bool(totals) and not costs
        return is_set and role == "cost"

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
            raise ValueError(self._ambiguity(candidates))
        if candidates:
            self._chosen["stock"] = self._header[candidates[0]]

    def _ambiguity(self, candidates: list[int]) -> str:
        names = " or ".join(repr(self._header[at]) for at in candidates)
        field = "the delivered quantity" if self._options.stock_use == "add" else "stock"
        return f"{field} is ambiguous: it could be {names}; choose one with --column stock=NAME"

    def _choose_count(self, synonyms: Synonyms) -> None:
        """Choose the column for `--set-stock` if no column has a standard stock name. A column such
        as "Counted" or "In stock [Main Street]" qualifies even if some of its values are invalid or
        negative."""
        keys = " ".join(synonyms["stock"]).split()
        if self._options.stock is None and not self._named(lambda name: key_of(name) in keys):
            self._choose(self._quantities(LOCAL_STOCK, _COUNTED))
            if not self._chosen.keys() & {"stock", "capacity"}:
                for at in self._quantities(_DELIVERED):
                    advice = "pass --add-stock instead of --set-stock"
                    raise ValueError(f"{self._header[at]!r} is a delivery; {advice}")

    def _check_stock(self, found: dict[str, int]) -> None:
        """Warn or raise ValueError if another column with different numbers could be the stock."""
        if "stock" in self._options.columns or self._options.stock is not None:
            return
        stock, is_set = found["stock"], self._options.stock_use == "set"
        patterns = [_COUNTED, _DELIVERED] * is_set
        patterns += [LOCAL_STOCK] * bool(LOCAL_STOCK.fullmatch(words_of(self._header[stock])))
        numbers = self._values(stock)
        if rivals := [at for at in self._quantities(*patterns) if self._values(at) != numbers]:
            has_prices = "price" in found and price_role(self._header[found["price"]]) != "cost"
            if is_set and (not has_prices or {*rivals} & {*self._quantities(_COUNTED)}):
                raise ValueError(self._ambiguity([stock, *rivals]))
            self.warnings.append(self._ambiguity([stock, *rivals]))

    def _of_delivery(self, synonyms: Synonyms) -> dict[str, int]:
        """Find the columns of the id, the title and the delivered quantity for `--add-stock`."""
        if "stock" not in self._chosen:
            self._choose(self._quantities(_DELIVERED))
        hidden = self._named(lambda name: price_role(name) or key_of(name) == "capacity")
        found = self._positions(synonyms, hidden)
        if "stock" in found and "stock" not in self._options.columns:
            others = sorted({*self._named(bool)} - {*hidden, *found.values()})
            self._choose([found["stock"], *filter(self._may_be_delivered, others)])
        return {field: at for field, at in found.items() if field in {"id", "title", "stock"}}

    def _may_be_delivered(self, column: int) -> bool:
        """Whether a column may hold the delivered quantity. No list of column names could be
        complete, so any numeric column qualifies unless its name suggests a total, an id or the
        like."""
        words = words_of(self._header[column])
        if _VALUE.fullmatch(words) or _LABEL.fullmatch(words):
            return False
        return bool(_MAY_BE_DELIVERED.fullmatch(words)) or self._has_numbers(column)

    def _with_capacity(self, synonyms: Synonyms) -> dict[str, int]:
        if "capacity" in self._chosen:
            found = self._positions(synonyms)
            return {"stock": found["capacity"]} | found
        named = self._named(lambda name: key_of(name) == "capacity")
        if len(named) != 1 or not (self._options.capacities or is_ours(self._header)):
            return self._positions(synonyms)
        others: dict[str, int] = {}
        # A column named "Capacity" can itself be read as the stock, so hide it to see whether the
        # table has a separate stock column. If this search fails, the table is searched again below
        # with that column visible, which raises any error that hiding did not cause.
        with suppress(ValueError):
            others = self._positions(synonyms, named)
        if "stock" in others:
            is_read = is_ours(self._header) or self._lists_rooms(others["stock"], named[0])
            return others | {"capacity": named[0]} if is_read else others
        found = self._positions(synonyms)
        is_read = found.get("stock") == named[0] and self._options.stock is None
        return found | {"capacity": named[0]} if is_read else found

    def _lists_rooms(self, stock: int, capacity: int) -> bool:
        """Whether the capacity column counts the seats of rooms, and so replaces the stock.

        "Capacity" can also describe a product, such as 64 (GB) or 500 ml. Such a row has a separate
        stock, whereas a room's stock is empty or equals its capacity. Shopify and WooCommerce
        exports are excluded: they never list rooms, but leave the stock empty if it is untracked.
        """
        stocks, sizes = self._values(stock), self._values(capacity)
        filled = [at for at, size in enumerate(sizes) if size.lower() not in NO_NUMBER]
        if filled and _is_total(stocks, filled[-1]) and _is_total(sizes, filled[-1]):
            filled.pop()
        rows = {(stocks[at], sizes[at]) for at in filled}
        return (
            not self._named(lambda name: key_of(name) in {"variantprice", "regularprice"})
            and any(size != "0" or not units for units, size in rows)
            and all(
                (units == size or units.lower() in NO_NUMBER)
                and any(value == int(value) for value in readings(size).values())
                for units, size in rows
            )
        )


def _is_total(texts: Sequence[str], row: int) -> bool:
    *above, last = (max(readings(text).values(), default=0) for text in texts[: row + 1])
    return 0 < last == sum(above)


def is_ours(header: Sequence[str]) -> bool:
    """Whether the header has a `capacity` column and was written by Emporium itself, for example by
    `export-items` or `check-items --output`."""
    names = {*header}
    return "capacity" in names and bool(names & {RECORD_COLUMN, "occupied"} or names > _OUR_COLUMNS)
