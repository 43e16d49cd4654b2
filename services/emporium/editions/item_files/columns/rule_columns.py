"""Decides which columns hold an item's rules, such as its limit, `uses` and sale window.

A column with a rule's name is that rule, and an invalid cell makes its row invalid. Other shops use
the same names in only two ways: for a discount, and for prose under "Uses" or "Room". Names that
goods have too, such as "Registration end date", are rules only for tickets.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from typing import Final

from emporium.core.contracts.rules.still_selling import WINDOW
from emporium.editions.item_files.columns.column_names import (
    is_nonzero,
    is_reduction,
    price_role,
    words_of,
)
from emporium.editions.item_files.columns.columns import (
    SALE_RULES,
    fields_in,
    key_of,
    may_mean_discounted,
)
from emporium.editions.item_files.columns.own_limits import OWN_LIMIT_KEYS
from emporium.editions.item_files.columns.rooms import Rooms
from emporium.editions.item_files.options import ReadOptions

NO_VALUE: Final = frozenset({"", "-", "n/a", "none", "null"})
_RULES: Final = {key: rule for rule, ranks in SALE_RULES.items() for key in " ".join(ranks).split()}
_TICKET: Final = re.compile(r"\btickets?\b")
_WITH_UNITS: Final = re.compile(r"(^|[,;] *)([\w.:-]+ )*[\w.-]*[a-zA-Z][\w.-]* ?: ?\d+($|[ ,;.])")


def rule_named(name: str) -> str:
    """The rule, such as "on_sale", that has this column name; empty if there is none."""
    return _RULES.get(key_of(name), "")


def rule_labelled(name: str) -> str:
    """Like `rule_named`, but without the last rank, whose names such as "Sale start date" are usual
    for a discount."""
    rule = rule_named(name)
    return rule if rule and key_of(name) in " ".join(SALE_RULES[rule][:-1]).split() else ""


def is_room_name(name: str) -> bool:
    """Whether the name is that of a column such as "Room", which lists only an item's rooms."""
    return rule_named(name) == "uses" and key_of(name) not in {"uses", "roomorgoods"}


def is_stock_list(header: Sequence[str], options: ReadOptions) -> bool:
    """Whether the table is a delivery or a count, in which a room is where the goods are kept."""
    keys = {"capacity", "uses", *OWN_LIMIT_KEYS}
    has_offers = any(
        price_role(name) not in {"", "cost"} or key_of(name) in keys for name in header
    )
    return options.stock_use == "add" or (options.stock_use == "set" and not has_offers)


def rule_header(
    header: Sequence[str], values: Callable[[int], Sequence[str]], options: ReadOptions
) -> list[str]:
    """Return the header, with blanks for the columns that only share a rule's name.
    `values(index)` returns a column's cells."""
    chosen = [name.casefold().split() for name in options.columns.values()]
    table = _Table(header, values, options)
    has_discounts = any(map(is_reduction, header))
    has_references = "reference" in map(price_role, header)
    names = list(header)
    for at, name in enumerate(header):
        rule = rule_named(name)
        if not rule or name.casefold().split() in chosen:
            continue
        texts = [text for text in values(at) if text.lower() not in NO_VALUE]
        if may_mean_discounted(name):
            has_amounts = any(map(is_nonzero, {*texts} - {"1", "1.0"}))
            is_other = has_discounts or has_amounts or has_references
        elif rule in WINDOW:
            is_reduced = has_discounts or (has_references and not rule_labelled(name))
            may_be_discount = is_reduced and "sale" in key_of(name)
            is_other = may_be_discount and (name != rule or options.apply_discounts)
            if texts and not (is_other or rule_labelled(name)):
                is_other = not table.is_about_tickets(values(at))
        elif is_room_name(name):
            is_other = not table.names_rooms(values(at))
        elif key_of(name) == "uses" and table.is_prose(name, texts):
            is_other = options.stock_use == "add" or not all(
                _are_lists(texts, table.stored_rooms.usable)
            )
        else:
            is_other = False
        # In an import, an empty column removes the rule, so its name must leave no doubt.
        if is_other or not (any(values(at)) or name == rule or key_of(name) == "limitpercustomer"):
            names[at] = ""
    return names


class _Table:
    """Judges single columns against the whole table. Each fact about the table is computed at most
    once, however many columns need it."""

    def __init__(
        self, header: Sequence[str], values: Callable[[int], Sequence[str]], options: ReadOptions
    ) -> None:
        self._header, self._values, self._options = header, values, options
        self._keys = {*map(key_of, header)}

    def is_about_tickets(self, cells: Sequence[str]) -> bool:
        """Whether only tickets have a value among a column's `cells`."""
        rows = zip(cells, self._ticket_rows, strict=True)
        return all(is_ticket or text.lower() in NO_VALUE for text, is_ticket in rows)

    def names_rooms(self, cells: Sequence[str]) -> bool:
        """Whether a "Room" column has the rooms of tickets, unlike "Living room" beside a sofa."""
        texts = [text for text in cells if text.lower() not in NO_VALUE]
        if not texts or self._is_stock_list:
            return False
        if self._keys & (OWN_LIMIT_KEYS - {"quota"}) or any(_are_lists(texts, self._usable_rooms)):
            return True
        # A hall may have a price and a stock, but so may a fitted kitchen.
        return all(_are_lists(texts, self._ids)) and self.is_about_tickets(cells)

    def is_prose(self, name: str, texts: list[str]) -> bool:
        """Whether a "Uses" column describes products, as in "Cleans floors": no cell names the
        file's items. An import also compares such a column with the store's items."""
        ids, has_rooms = self._folded_names, "capacity" in self._keys

        def names_items(text: str) -> bool:
            words = {*re.findall(r"[\w.-]+", text.casefold())}
            has_ids = words & ids and (has_rooms or not "".join(words - ids).strip("x0123456789"))
            is_plain = name == "uses" and (text.islower() or " " not in text)
            return bool(text.casefold() in ids or has_ids or is_plain or _WITH_UNITS.search(text))

        is_numeric = all(re.fullmatch(r"(\d+:\d+ ?)+", text) for text in texts)
        return not (is_numeric or any(map(names_items, texts)))

    @cached_property
    def stored_rooms(self) -> Rooms:
        return Rooms(self._options.stored_items())

    @cached_property
    def _is_stock_list(self) -> bool:
        return is_stock_list(self._header, self._options)

    @cached_property
    def _usable_rooms(self) -> set[str]:
        return self._room_rows | self.stored_rooms.usable

    @cached_property
    def _ids(self) -> set[str]:
        return self._words_in(self._columns_of("id"))

    @cached_property
    def _folded_names(self) -> set[str]:
        return {text.casefold() for text in self._words_in(self._naming_columns)}

    @cached_property
    def _naming_columns(self) -> list[int]:
        return self._columns_of("id") or self._columns_of("title")

    def _words_in(self, columns: list[int]) -> set[str]:
        return {text for at in columns for text in self._values(at) if not text.isdigit()}

    def _columns_of(self, field: str) -> list[int]:
        chosen = self._options.columns
        return [at for at, name in enumerate(self._header) if field in fields_in([name], chosen)]

    @cached_property
    def _room_rows(self) -> set[str]:
        """The ids of the rows that have a capacity, or no price. `Rooms` needs validated items."""
        header, values, found = self._header, self._values, set[str]()
        prices = [values(at) for at, name in enumerate(header) if price_role(name)]
        sizes = [values(at) for at, name in enumerate(header) if key_of(name) == "capacity"]
        for row, names in enumerate(zip(*map(values, self._naming_columns), strict=True)):
            if prices and not any(is_nonzero(each[row]) for each in prices):
                found.update(names)
            elif any(each[row] for each in sizes):
                found.update(name for name in names if not name.isdigit())
        return found

    @cached_property
    def _ticket_rows(self) -> list[bool]:
        """For each row, whether it is evidently a ticket: it is called one, has seats instead of a
        stock, uses a room, or is a ticket in the store."""
        header, values = self._header, self._values
        if any(_TICKET.search(words_of(name)) for name in header):
            return [True] * len(values(0))
        size_keys = {"capacity", *OWN_LIMIT_KEYS}
        sizes = [at for at, name in enumerate(header) if key_of(name) in size_keys]
        stocks = [at for at in self._columns_of("stock") if key_of(header[at]) not in size_keys]
        ids, uses = self._naming_columns, self._columns_of("uses")
        names = [*ids, *self._columns_of("title"), *self._columns_of("topic")]
        rooms = self._room_rows | self.stored_rooms.shared
        known = {
            each.item
            for each in self._options.stored_items()
            if each.attributes and (each.attributes.uses or each.attributes.capacity)
        }
        cells = {at: values(at) for at in {*sizes, *stocks, *uses, *names}}

        def is_ticket(row: int) -> bool:
            def texts(columns: list[int]) -> list[str]:
                return [cells[at][row] for at in columns if cells[at][row].lower() not in NO_VALUE]

            return bool(
                _TICKET.search(words_of(" ".join(texts(names))))
                or (texts(sizes) and not texts(stocks))
                or rooms.intersection(_listed(" ".join(texts(uses))))
                or known.intersection(texts(ids))
            )

        return [*map(is_ticket, range(len(values(0))))]


def _listed(text: str) -> set[str]:
    return {*re.findall(r"[\w.-]+", re.sub(r": *\d+", "", text))}


def _are_lists(texts: list[str], ids: set[str]) -> Iterator[bool]:
    """For each distinct text, whether it is a list of these ids, with or without units."""
    return (bool(words) and words <= ids for words in map(_listed, {*texts}))
