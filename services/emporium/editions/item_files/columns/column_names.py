"""Classifies a column's amounts (price, cost, discount and so on) by the words in its name."""

import re
from collections.abc import Collection
from itertools import islice
from typing import Final

from emporium.editions.item_files.values.amounts import CURRENCY, RARE_CODES, readings

SAMPLE: Final = 200  # how many distinct values are examined to classify a column
MEASURE: Final = (
    r"(per|pro|par|por|je|au|al) (\d+ )?"
    r"(kg|kilo\w*|g|gr|gram\w*|l|lit(er|re|ro)|ml|cl|m|met(er|re)|sq\w*|lbs?|pound|oz|ounce|ft)\b"
)
NOT_MONEY: Final = re.compile(
    r"\b(ids?|no|nr|number|code|sku|barcode|ean|upc|gtin|isbn|mpn|ref\w*|year|date|pages|position"
    r"|order|qty|quantity|count|stock|inventory|units|sold|held|limit|level|reorder|rating|reviews?"
    r"|score|version|weight|grams?|kg|lbs?|oz|length|width|height|depth|size|volume|dimensions?"
    r"|option|attribute|variation|age|abv|margin|profit|percent|aisle|bin|shelf|phone|gewicht|poids"
    r"|peso|measure|name|seats|duration|minutes|room)\b"
)
_PRICE: Final = re.compile(
    r"price\b|prices\b|preis|\b(prix|precio|prezzo|preço|cena|hinta|pvp|vk)\b|prijs|pris\b"
    # "Retail EUR" is a price, but "Retail barcode" and "Sell by" are not.
    rf"|\b(retail|sell|selling)($| ({CURRENCY}|(in|ex)(c|cl\w*)?|net|gross|each|per|at|for)\b)"
)
_ABOUT_A_PRICE: Final = re.compile(
    r"\b(type|mode|show|hide|id|code|rules?|measure|currency|date|enabled|includes)\b"
)
_DISCOUNT: Final = re.compile(r"\b(discount|reduction|rabatt|remise|descuento|sconto|off)\b")
_NEUTRAL: Final = "price prix precio product item variant unit online web in de".split()
_PLAIN_WORDS: Final = re.compile(
    r"prices?|(einzel|verkaufs|stück|laden|brutto|netto|end)?preis|(verkoop)?prijs|pris|prezzo|preço"
    r"|cena|hinta|pvp|vk|retail|sell(ing)?|sales?|regular|standard|base|default|normal|list|final"
    r"|current|new|our|store|shop|ticket|special|offer|promo|discount(ed)?|cost"
    r"|each|per|piece|at|for|with"
    r"|(in|ex)[ck]?(l|lud\w+)?|tax|vat|gst|mw|st|mwst|iva|ttc|ht|net|netto|gross|brutto|vente|venta"
    r"|unitaire|unitario|dollars?|euros|amount"
)
# Each entry is (kind of price, pattern for the column name, whether the name must also match
# `_PRICE`). The first matching entry wins.
_ROLES: Final = tuple(
    (role, re.compile(pattern), needs_price)
    for role, pattern, needs_price in (
        ("cost", r"\b(costs?|cogs|wholesale|coste|costo|coût|ek)\b|einkauf|inkoop", False),
        ("cost", r"\b(purchas\w+|suppl\w+|vendor|buying|buy(?! it)|trade|achat|compra)\b", True),
        ("measure", rf"\b{MEASURE}|grundpreis|kilopreis|\bkg\b", True),
        ("reference", r"\b(msrp|rrp|srp|mrp|uvp|compare (at|to))\b", False),
        (
            "reference",
            (
                r"\b(list|was|old|original|previous|before|strike\w*|map|recommended|suggested|market"
                r"|compare)\b|listenpreis|streichpreis"
            ),
            True,
        ),
        (
            "other",
            (
                r"\b(shipping|delivery|total|subtotal|extended|min\w*|max\w*|tier\w*|bulk|members?|group"
                r"|reserve|case|impact|difference|adjustment|modifier)\b|gesamt"
            ),
            True,
        ),
        (
            "sale",
            (
                r"\b(sale|special|discount(ed)?|promo\w*|offer|reduced|deal|clearance|oferta|rebajado"
                r"|soldé)\b|^(sale|special|discount(ed)?)price|angebots|sonder|aktions"
            ),
            True,
        ),
        ("unit", r"\b(unit|unitaire|unitario)\b|unitprice|einzelpreis", True),
        ("selling", "", True),
    )
)


def words_of(name: str) -> str:
    """Split a column name into lower-case words. For example, "discountValue1 (%)" becomes
    "discount value 1 percent"."""
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).replace("%", " percent ")
    return " ".join(re.findall(r"[^\W\d_]+|\d+", spaced.replace("/", " per ").casefold()))


def price_role(name: str) -> str:
    """The kind of price that a column holds; empty if its name is not that of a price.

    `selling` and `unit` are what customers pay, and `sale` replaces them where it has a value.
    A `cost`, a price per `measure` and a `reference` (list price, compare-at price) are not
    charged, and `other` prices are charged only in some cases.
    """
    words = words_of(name)
    if _ABOUT_A_PRICE.search(words):
        return ""
    # ERP exports use exactly this spelling for the cost. "Standard price", as in a table of
    # tickets, remains a selling price.
    if name == "standard_price":
        return "cost"
    is_price = _PRICE.search(words)
    matches = (
        role for role, named, needs in _ROLES if (is_price or not needs) and named.search(words)
    )
    return next(matches, "")


def is_reduction(name: str) -> bool:
    """Whether the name is that of a sale price or a discount."""
    return price_role(name) == "sale" or bool(_DISCOUNT.search(words_of(name)))


def is_plain_sale(name: str, price_name: str) -> bool:
    """Whether the sale price column `name` is the ordinary discounted form of `price_name`: it adds
    at most one word, such as "sale". "Last sale price" is another kind of price, and a "Reduced
    price" may apply only to some customers."""
    words = set(words_of(re.sub(CURRENCY, "", name)).split())
    added = words - {*words_of(price_name).split(), *_NEUTRAL}
    return len(added) <= 1 and "reduced" not in added


def unknown_words(price_name: str) -> list[str]:
    """Return the unrecognized words in a price column's name. Such a word could change the unit of
    the prices, as "paise" or "dozen" would."""
    words = words_of(re.sub(rf"{CURRENCY}|(?<![A-Z])({RARE_CODES})(?![A-Z])", " ", price_name))
    parts = words.replace("price", " price").split()
    return [each for each in parts if each not in _NEUTRAL and not _PLAIN_WORDS.fullmatch(each)]


def is_nonzero(text: str) -> bool:
    """Whether the text is a number or percentage other than zero."""
    return any(readings(text.strip("-% ")).values())


def holds_amounts(texts: Collection[str]) -> bool:
    """Whether most of a column's values are numbers, and not all of them zero."""
    sample = list(islice(filter(None, dict.fromkeys(texts)), SAMPLE))
    return 2 * sum(bool(readings(text)) for text in sample) >= len(sample) and any(
        map(is_nonzero, sample)
    )
