"""Detects other shops' columns that are named like an item attribute but mean something else."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from emporium.contracts._rules.attribute_kinds import Attribute
from emporium.contracts._rules.attributes import ITEM_ATTRIBUTES
from emporium.contracts._rules.spreadsheet import unescaped
from emporium.contracts._rules.still_selling import WINDOW
from emporium.editions.item_files._column_names import is_nonzero, is_reduction, price_role
from emporium.editions.item_files.columns import SALE_RULES, fields_in, key_of, may_mean_discounted

_BY_KEY: Final = {
    key: each for each in ITEM_ATTRIBUTES for key in " ".join(SALE_RULES.get(each.name, ())).split()
}
_Values = Callable[[int], Sequence[str]]


def attribute_named(name: str) -> Attribute | None:
    """Return the item attribute, such as `on_sale`, whose name or display label matches this column
    name, or None."""
    return _BY_KEY.get(key_of(name))


def is_valid(attribute: Attribute, text: str) -> bool:
    """Whether the text is a value of the attribute."""
    try:
        # pandas may write the integer 5 as "5.0".
        attribute.kind.parse(unescaped(text).removesuffix(".0"))
    except ValueError:
        return False
    return True


def foreign_columns(
    header: Sequence[str], values: _Values, chosen: Mapping[str, str]
) -> Iterator[int]:
    """Yield the index of each column that is named like an item attribute, but may mean something
    else. `values(index)` returns a column's cells, and `chosen` has the `--column` options."""
    similar = {at: each for at, name in enumerate(header) if (each := attribute_named(name))}
    reductions = [at for at, name in enumerate(header) if is_reduction(name)]
    for at, each in similar.items():
        name, texts = header[at], list(filter(None, values(at)))
        valid = sum(is_valid(each, text) for text in texts)
        is_clear = 0 < valid == len(texts) and [*similar.values()].count(each) == 1
        if each.name in WINDOW and (reduced := _rows_with_amounts(reductions, values)):
            # In a table with discounts, a column such as "Sale starts" may give the period of a
            # discount. It can mean the sale window (when the item can be ordered) only if it also
            # has a value in a row without a discount.
            timed = {row for row, text in enumerate(values(at)) if text}
            is_ours = bool(timed - reduced) and valid > 0 and name == each.name
        elif may_mean_discounted(name):
            has_offers = bool(reductions) or "reference" in map(price_role, header)
            is_ours = is_clear and name == each.label and not has_offers
        elif key_of(name) not in SALE_RULES[each.name][0].split():
            # The header is the attribute's display label, such as "Limit", not its field name.
            is_ours = is_clear
        elif each.name == "uses":
            if valid < len(texts):
                valid = max(valid, _count_ids(texts, header, values, chosen))
            is_ours = (valid > 0 or not texts) if name == "uses" else 0 < len(texts) <= 2 * valid
        else:
            is_ours = each.name not in WINDOW or name == each.name or 0 < len(texts) <= 2 * valid
        if not is_ours:
            yield at


def _rows_with_amounts(columns: list[int], values: _Values) -> set[int]:
    return {row for at in columns for row, text in enumerate(values(at)) if is_nonzero(text)}


def _count_ids(
    texts: list[str], header: Sequence[str], values: _Values, chosen: Mapping[str, str]
) -> int:
    """Count the texts that consist only of this file's item ids and quantities, such as "hall
    x2"."""
    field = "id" if "id" in fields_in(header, chosen) else "title"
    naming = (at for at, name in enumerate(header) if field in fields_in([name], chosen))
    ids = {text.casefold() for at in naming for text in values(at) if not text.isdigit()}
    words = ({text} & ids or {*re.findall(r"[\w.-]+", text)} for text in map(str.casefold, texts))
    return sum(bool(each & ids) and not "".join(each - ids).strip("x0123456789") for each in words)
