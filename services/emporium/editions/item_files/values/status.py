"""Finds and interprets the columns that say whether a product is for sale or sold out."""

import re
from collections import Counter
from functools import lru_cache
from typing import Final

from emporium.editions.item_files.columns.column_names import words_of
from emporium.editions.item_files.draft import FileCell
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.values.amounts import readings

# Spreadsheets translate true and false.
_YES: Final = frozenset(
    "1 true t yes y wahr vrai verdadero vero waar verdadeiro ja oui sí si sim on x".split()
)
_NO: Final = frozenset("0 false f no n falsch faux falso onwaar nein non nee não off".split())
# These words always mean "for sale", both as a cell's value and as a column's name.
_FOR_SALE: Final = frozenset(
    "active enabled published visible listed forsale available aktiv actif activo attivo actief"
    " ativo veröffentlicht publié publicado disponible lieferbar".split()
)
ACTIVE: Final = _FOR_SALE | frozenset(
    "publish public live online onsale approved current both catalog search catalogsearch"
    " notvisibleindividually unlisted".split()
)
INACTIVE: Final = frozenset(
    "draft archived archive hidden inactive disabled unpublished notpublished notactive notvisible"
    " invisible private pending pendingreview proposed rejected trash deleted removed discontinued"
    " deactivated retired obsolete expired ended paused suspended offline unavailable notavailable"
    " notforsale cancelled canceled inaktiv entwurf archiviert gesperrt nichtlieferbar inactif"
    " brouillon archivé inactivo borrador archivado inattivo bozza inactief inativo".split()
)
IN_STOCK: Final = frozenset("instock lowstock limitedavailability unlimited ok low reorder".split())
SOLD_OUT: Final = frozenset(
    "outofstock soldout sold oos nostock backorder onbackorder ausverkauft épuisé agotado".split()
)

_FILLER: Final = re.compile(r"\b(product|item|variant|listing|post|is|the)\b| ")
_KINDS: Final = {
    "positive": re.compile(
        r"(publish(ing)?|publication|sales?|lifecycle)?status|statut|estado|state|lifecycle"
        r"|online|publishedononlinestore"
        r"|.*visibility|sellable|saleable|saleok|canbesold|availablefor(sale|order|purchase)"
        rf"|allowpurchases|purchasable|{'|'.join(_FOR_SALE)}"
    ),
    "negative": re.compile(
        "archived|hidden|hide|draft|inactive|disabled|discontinued|deleted|unpublished|notforsale"
    ),
    "in stock": re.compile("instock|(stock|inventory)status|availability(status)?"),
    "sold out": re.compile("soldout|outofstock|sold"),
}
# Under these names, a number is a count of units. A hint such as "(1/0)" makes it a status.
_MAY_COUNT: Final = re.compile(r"(?i)(available|sold)( ?[(\[]\D*)?|in stock ?[(\[]\D*")
_MAY_DESCRIBE: Final = frozenset({"published", "listed", "state"})  # a date or a region
_MAX_LENGTH: Final = 60
UNKNOWN: Final = "unknown"


@lru_cache(maxsize=1024)
def word_of(text: str) -> str:
    """Normalize a status value, so that "Out of stock" and "OUT_OF_STOCK" are equal."""
    bare = text[:_MAX_LENGTH].lstrip("'").casefold().removesuffix(".0").rpartition("schema.org")[2]
    return re.sub(r"(?!^-)[\W_]", "", bare)


def truth_of(text: str) -> bool | None:
    """Return True for a word that means yes, False for no, and None for any other text."""
    word = word_of(text) if "." not in text.removesuffix(".0") else ""
    return word in _YES if word in _YES or word in _NO else None


def meaning_of_empty(texts: list[str]) -> str:
    """What an empty cell means among these values of a column such as "Active": "inactive" beside
    ticks, UNKNOWN if all values say yes, and otherwise "" for the default."""
    if "x" in map(word_of, texts):
        return "inactive"
    return UNKNOWN if texts and all(map(truth_of, texts)) else ""


class Status:
    """The status columns of a table, found by their names or by words such as "draft"."""

    def __init__(self, sheet: Sheet) -> None:
        self._sheet = sheet
        self._meanings: dict[int, dict[str, str]] = {}
        names = {at: re.sub(r" ?[(\[].*", "", sheet.header[at]) for at in sheet.unused()}
        # Names that differ only in brackets, such as "Available (North)" and "Available (South)",
        # describe single locations instead of the product, so those columns are skipped.
        counts = Counter(names.values())
        is_table = sheet.report.kind == "table"  # in a shop's export, an empty cell means yes
        for index, name in names.items():
            texts, bare = sheet.distinct(index), _FILLER.sub("", words_of(name))
            kind = next((kind for kind, named in _KINDS.items() if named.fullmatch(bare)), "")
            # WooCommerce and Magento also write -1 or 2 for a product that is not published.
            codes = ("-1", "2") if bare.startswith(("published", "online")) else ()
            # WooCommerce still sells a product that "Visibility in catalog" hides from its lists.
            if not kind and bare != "visibilityincatalog" and _holds_statuses(texts):
                kind = "positive"
            if not kind or counts[name] > 1:
                continue
            meanings = {text: _meaning(kind, text, codes) for text in texts}
            may_count = _MAY_COUNT.fullmatch(sheet.header[index])
            if may_count or (is_table and bare in _MAY_DESCRIBE):
                words = (text for text in texts if not (may_count and readings(text)))
                if all(meanings[text] == UNKNOWN for text in words):
                    continue
            if kind == "positive" and is_table and texts:
                meanings[""] = meaning_of_empty(texts)
            self._meanings[index] = meanings
        sheet.used.update(self._meanings)
        if used := [sheet.header[at] for at, meanings in self._meanings.items() if meanings]:
            sheet.report.columns["status"] = ", ".join(used)

    def find(self, meaning: str, row: SheetRow, fallback: SheetRow) -> FileCell | None:
        """Return the row's first status cell that has `meaning`, a result of `_meaning`, or None.
        An empty cell inherits the value in the `fallback` row."""
        for index, meanings in self._meanings.items():
            each = row if any(row.cells[index : index + 1]) else fallback
            if meanings.get("".join(each.cells[index : index + 1])) == meaning:
                return self._sheet.cell(each, index)
        return None


def _holds_statuses(texts: list[str]) -> bool:
    """Whether the words alone identify a status column. Pairs such as online and offline, or public
    and private, are not enough, because they can also describe the product."""
    words = set(map(word_of, texts))
    sold, unsold = _FOR_SALE | {"instock", "lowstock", "publish", "onsale"}, INACTIVE | SOLD_OUT
    return words <= ACTIVE | IN_STOCK | unsold and bool(words & sold and words & unsold)


def _meaning(kind: str, text: str, codes: tuple[str, ...]) -> str:
    """Classify a status value as "inactive", "sold out" or UNKNOWN, or as "" if the
    product can be sold. `kind` is a key of `_KINDS`, and `codes` are numbers that mean inactive."""
    is_rule = kind in {"positive", "negative"}
    word, truth = word_of(text), truth_of(text)
    if truth is not None:
        if truth == (kind in {"positive", "in stock"}):
            return ""
        return "inactive" if is_rule else "sold out"
    if word in INACTIVE or word in codes or (kind == "positive" and word == "none"):
        return "inactive"
    if word in SOLD_OUT:
        return "sold out"
    if word in ACTIVE or word in IN_STOCK:
        return ""
    return UNKNOWN
