"""Maps the columns of a table to the fields of an item."""

import re
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from itertools import product
from typing import Final

from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.editions.item_files.columns.column_names import (
    MEASURE,
    NOT_MONEY,
    holds_amounts,
    is_nonzero,
    price_role,
    words_of,
)
from emporium.editions.item_files.values.amounts import CURRENCY, readings

Synonyms = Mapping[str, Sequence[str]]
"""The accepted column names of each field, in groups ("ranks") of descending priority. A rank is a
space-separated string of names as `key_of` normalizes them. The first rank with a matching column
wins, and two matches in one rank are ambiguous."""


def _window_names(verbs: str, prepositions: str) -> str:
    """Names such as "Sale start date", "End of sale" and "On sale from"."""
    sales = "sale sales ticketsale ticketsales selling booking bookings registration".split()
    suffixes = ("", "at", "on", "date", "time", "datetime")
    names = [*map("".join, product(sales, verbs.split(), suffixes))]
    names += map("".join, product(verbs.split(), ("of", ""), sales))
    names += map("".join, product(("onsale", "sell", "bookable"), prepositions.split()))
    return " ".join(names)


_OTHER_NAMES: Final = {"limit_per_customer": "maxpercustomer maximumpercustomer"}
_OTHER_LABELS: Final = {
    "limit_per_customer": "limit limitperperson maxperperson",
    "sale_starts_at": "salestart salesstart",
    "sale_ends_at": "saleend salesend",
}
_LAST_NAMES: Final = {
    "uses": "rooms roomid roomorgoods",
    "sale_starts_at": _window_names("start starts begin begins open opens", "from"),
    "sale_ends_at": _window_names("end ends close closes", "until to"),
}
SALE_RULES: Final[Synonyms] = {
    each.name: (
        f"{each.name.replace('_', '')} {_OTHER_NAMES.get(each.name, '')}",
        f"{words_of(each.label).replace(' ', '')} {_OTHER_LABELS.get(each.name, '')}",
        f"{words_of(each.ticket_label).replace(' ', '')} {_LAST_NAMES.get(each.name, '')}",
    )
    for each in ITEM_ATTRIBUTES
    if each.name != "capacity"  # `_stock_columns` finds the capacity column
}
"""The column names of the optional item attributes, in every table format. A column with an
attribute's field name, such as `limit_per_customer`, has priority over a column with its display
label, such as "limit"."""
SYNONYMS: Final[Synonyms] = {
    "id": (
        "sku variantsku itemsku productsku sellersku skunumber",
        (
            "id itemid productid code itemcode productcode stockcode itemnumber itemno"
            " productnumber articlenumber articleno partnumber partno symbol ticker artikelnummer"
            " stocknumber stockno"
        ),
        "number isbn isbn13 ean upc gtin barcode",
    ),
    "title": (
        "title producttitle itemtitle booktitle titel",
        "name productname itemname stockname toyname ticketname désignation bezeichnung nom nombre",
        "product article book toy ticket artikel produkt produit producto",
        "item",
        "description itemdescription productdescription",
        "tickettype",
    ),
    "price": (
        (
            "price unitprice priceperunit priceeach itemprice productprice variantprice retailprice"
            " sellingprice sellprice saleprice salesprice regularprice preis prix precio"
            " specialprice discountprice discountedprice ticketprice priceinclvat priceincvat"
            " einzelpreis verkaufspreis prixunitaire"
        ),
        "listprice",
        "cost",
    ),
    "stock": (
        (
            "stock quantity qty inventory stockquantity stockqty stocklevel stockcount"
            " inventoryquantity inventoryqty variantinventoryqty quantityinstock qtyinstock"
            " unitsinstock quantityavailable qtyavailable availablequantity bestand menge quantité"
            " cantidad anzahl instock available remaining onhand quantityonhand qtyonhand"
            " stockonhand currentstock currentquantity"
        ),
        "units count copies capacity",
    ),
    "topic": (
        "topic",
        "category categories productcategory categoryname kategorie catégorie categoría",
        "categoriesxyz productcategory1",
        "type producttype",
        "genre",
        "department",
    ),
    **SALE_RULES,
}
FIELDS: Final = (*SYNONYMS, "capacity")
_CURRENCY: Final = re.compile(rf"(?i:\bin )?{CURRENCY}")
_PRICE_KEYS: Final = frozenset(" ".join(SYNONYMS["price"]).split())
_CHARGED: Final = re.compile(
    r"\b(sell|selling|sales|retail|final|current|our|incl\w*|gross|brutto|ttc|vente|venta|vk)\b"
)
_MEASURE_NAME: Final = re.compile(r"unity|base unit.*|unit pric.* (measure|unit)")
_MEASURE_VALUE: Final = re.compile(MEASURE)
LOCAL_STOCK: Final = re.compile(
    r"(current quantity|(in|current) stock|inventory|on hand)"
    r"(?!.*\b(value|cost|id|code|alert|min|max|low|date|track\w*|policy|account)\b)"
    r"(?! (location|number|no|type|status|0 1|1 0)$) .+"
    r"|(product|variant) (quantity|qty|stock|inventory quantity)|.+ warehouse quantity"
)


def key_of(name: str) -> str:
    """Normalize a column name by removing case, spacing and punctuation.

    A currency is dropped only from the name of a price: "Unit_Price (€)" becomes "unitprice".
    "Stock (€)" becomes "stockvalue" and "Stock #" "stocknumber", so neither is read as the stock.
    """
    bare, currencies = _CURRENCY.subn("", name.lstrip("#").replace("#", " number"))
    key = re.sub(r"[\W_]", "", bare.casefold())
    return f"{key}value" if currencies and key not in _PRICE_KEYS else key


_LABELLED: Final = {key_of(field): field for field in FIELDS} | {
    key_of(label): each.name for each in ITEM_ATTRIBUTES for label in each.labels
}


def checked_choices(chosen: Mapping[str, object]) -> dict[str, str]:
    """Validate the `--column FIELD=NAME` options, and return the column name for each field. FIELD
    may be a synonym, such as `qty` for `stock`. Raises ValueError."""
    result = {}
    for name, column in chosen.items():
        named = (each for each, ranks in SYNONYMS.items() if _matches([name], ranks))
        field = _LABELLED.get(key_of(name)) or next(named, None)
        if field is None:
            raise ValueError(f"unknown field {name!r}; the fields are {', '.join(FIELDS)}")
        if not isinstance(column, str) or not column.strip():
            raise ValueError(f"{name} must be a column name, got {column!r}")
        result[field] = column
    return result


def fields_in(header: Sequence[str], chosen: Mapping[str, str]) -> set[str]:
    """The fields that have a column in `header`, by a known name or by the user's choice."""
    known = {field for field, ranks in SYNONYMS.items() if _matches(header, ranks)}
    return known | {field for field, name in chosen.items() if _named(header, name)}


def positions(
    header: Sequence[str],
    chosen: Mapping[str, str],
    synonyms: Synonyms,
    values: Callable[[int], tuple[str, ...]],
    *,
    needs_price: bool = True,
) -> dict[str, int]:
    """Map each item field that has a column to the column's index. `chosen` has the `--column`
    options, and `values(index)` returns a column's cells. Raises ValueError."""
    found = {
        field: _one(header, field, _named(header, name), name) for field, name in chosen.items()
    }
    rest = ["" if index in found.values() else name for index, name in enumerate(header)]
    for field, ranks in {**synonyms, **SALE_RULES}.items():
        is_general = ranks is SYNONYMS["price"]
        if field not in found and not is_general and (matches := _matches(rest, ranks)):
            found[field] = _one(header, field, _rivals(field, matches, values))
    if "id" not in found and "title" in found:
        # If there is a title column, `name` or `item` is the id, as in `emporium export`.
        rest[found["title"]] = ""
        if matches := _matches(rest, ("name", "item")):
            found["id"] = _one(header, "id", matches)
    if not {"id", "title"} & found.keys():
        raise _missing(header, "title")
    rest = ["" if index in found.values() else name for index, name in enumerate(rest)]
    # Fall back to a stock column that names a location, such as "In stock [Main Street]".
    if "stock" not in found:
        local = [at for at, name in enumerate(rest) if LOCAL_STOCK.fullmatch(words_of(name))]
        if len(local := [at for at in local if any(map(readings, values(at)))]) == 1:
            found["stock"], rest[local[0]] = local[0], ""
    if "price" not in found and (matches := _price_candidates(rest, values)):
        found["price"] = _one(header, "price", matches)
    ordered = {field: found[field] for field in FIELDS if field in found}
    if "price" not in found:
        if needs_price or len(found) == 1:
            raise _missing(header, "price" if needs_price else "stock")
        return ordered
    name = header[found["price"]]
    if "¢" in name or re.search(r"\b(cents|pence|micros|minor)\b", words_of(name)):
        raise ValueError(
            f"{header[found['price']]}: prices must be amounts such as 10.50, not cents"
        )
    return ordered


def _price_candidates(names: Sequence[str], values: Callable[[int], tuple[str, ...]]) -> list[int]:
    """The columns that could hold the selling price. More than one means that it is ambiguous."""
    roles = {at: price_role(name) for at, name in enumerate(names) if name}
    named = dict.fromkeys(at for at in roles if key_of(names[at]) in _PRICE_KEYS)

    def filled(*wanted: str) -> list[int]:
        return [at for at in roles if roles[at] in wanted and any(map(readings, values(at)))]

    def distinct(indexes: list[int]) -> list[int]:
        nonzero = [at for at in indexes if any(map(is_nonzero, values(at)))]
        return _rivals("price", nonzero or indexes, values)

    selling = filled("selling", "unit")
    units = [at for at in selling if roles[at] == "unit"]
    if units and any(_is_measure(names[at], values(at)) for at in roles):
        selling = [at for at in selling if at not in units]
    else:
        units = []
    listed = [at for at in filled("reference") if at in named]
    if selling:
        clear = [at for at in selling if at in named or _CHARGED.search(words_of(names[at]))]
        if any(roles[at] == "selling" and at in named for at in clear):
            return distinct(clear)
        return distinct(selling + ([] if clear else listed))
    if sales := filled("sale"):
        return distinct(sales)
    if listed:
        return distinct(filled("reference"))
    # Use a price column even if it has no amounts, so that its rows are reported as invalid.
    if empty := [at for at in named if roles[at] in {"selling", "unit"} and at not in units]:
        return empty[:1]
    doubtful = units or [at for at in named if roles[at] == "cost"]
    others = [
        at
        for at in roles
        if doubtful
        and roles[at] != "cost"
        and (roles[at] or not NOT_MONEY.search(words_of(names[at])))
        and not _matches([names[at]], SYNONYMS["stock"])
        and holds_amounts(values(at))
    ]
    return sorted({*doubtful, *others}) or [*named][:1]


def _is_measure(name: str, texts: tuple[str, ...]) -> bool:
    """Whether a column shows that the table's "Unit price" is per kilogram or the like."""
    return bool(_MEASURE_NAME.fullmatch(words_of(name))) or any(
        _MEASURE_VALUE.fullmatch(words_of(text[:20])) for text in texts[:200]
    )


def may_mean_discounted(name: str) -> bool:
    """Whether a column name such as "On sale" could mean "discounted" rather than "can be bought".
    Shops use it for a reduced price, so only the spelling `on_sale` is unambiguous."""
    return key_of(name) == "onsale" and name.casefold() != "on_sale"


def may_mean_limit(name: str) -> bool:
    """Whether a column's name suggests a purchase limit, either per customer or per order."""
    key = key_of(name)
    is_limit = re.search(r"limit(?!ed)|per(customer|person|buyer)|soldindividually", key)
    return bool(is_limit) and not re.search("download|char|text|length|preorder|unlimit", key)


def _matches(header: Sequence[str], ranks: Sequence[str]) -> list[int]:
    keys = [key_of(name) for name in header]
    for rank in map(_keys_in, ranks):
        if found := [index for index, key in enumerate(keys) if key in rank]:
            return found
    return []


@lru_cache(maxsize=256)
def _keys_in(rank: str) -> frozenset[str]:
    return frozenset(rank.split())


def _rivals(field: str, matches: list[int], values: Callable[[int], tuple[str, ...]]) -> list[int]:
    """Narrow down the columns that match `field`, by dropping those that duplicate another column
    or have no usable value. If that drops all of them, the first is kept."""
    if len(matches) == 1:
        return matches
    usable = readings if field in {"price", "stock"} else bool
    distinct = {values(index): index for index in reversed(matches)}
    return sorted(at for texts, at in distinct.items() if any(map(usable, texts))) or matches[:1]


def _named(header: Sequence[str], name: str) -> list[int]:
    words = name.casefold().split()
    return [index for index, each in enumerate(header) if each.casefold().split() == words]


def _one(header: Sequence[str], field: str, matches: list[int], name: str = "") -> int:
    if not matches:
        raise _missing(header, field, name)
    if len(matches) > 1:
        names = " or ".join(f"{header[index]!r} (column {index + 1})" for index in matches)
        is_cost = field == "price" and any(price_role(header[at]) == "cost" for at in matches)
        caution = " if customers pay it; a count needs --set-stock instead" if is_cost else ""
        raise ValueError(
            f"{field} is ambiguous: it could be {names}; rename a column, or choose one with"
            f" --column {field}=NAME{caution}"
        )
    return matches[0]


def _missing(header: Sequence[str], field: str, name: str = "") -> ValueError:
    names = ", ".join(repr(each[:40]) for each in header if each)
    return ValueError(
        f"no column {f'{name!r} ' if name else ''}for the {field} among {names};"
        f" choose one with --column {field}=NAME"
    )
