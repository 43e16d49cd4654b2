"""The columns that say whether a product is for sale, or sold out."""

from __future__ import annotations

import re
from collections import Counter
from functools import lru_cache
from typing import Final

from emporium.editions.item_files._column_names import words_of
from emporium.editions.item_files.amounts import readings
from emporium.editions.item_files.drafts import FileCell
from emporium.editions.item_files.sheet import Sheet, SheetRow

# Spreadsheets translate true and false.
_YES: Final = frozenset(
    "1 true yes y wahr vrai verdadero vero waar verdadeiro ja oui sí si sim on x".split()
)
_NO: Final = frozenset("0 false no n falsch faux falso onwaar nein non nee não off".split())
ACTIVE: Final = frozenset(
    "active enabled published publish public visible live online listed forsale onsale available"
    " approved current both catalog search catalogsearch notvisibleindividually aktiv actif activo"
    " attivo actief ativo veröffentlicht publié publicado".split()
)
INACTIVE: Final = frozenset(
    "draft archived archive hidden inactive disabled unpublished notpublished notactive notvisible"
    " invisible private pending pendingreview proposed rejected trash deleted removed discontinued"
    " deactivated retired obsolete expired ended paused suspended offline unavailable notavailable"
    " notforsale inaktiv entwurf archiviert inactif brouillon archivé inactivo borrador archivado"
    " inattivo bozza inactief inativo".split()
)
IN_STOCK: Final = frozenset("instock lowstock limitedavailability unlimited".split())
SOLD_OUT: Final = frozenset(
    "outofstock soldout sold oos nostock ausverkauft épuisé agotado".split()
)

_WORDS: Final = ACTIVE | INACTIVE | IN_STOCK | SOLD_OUT
_FILLER: Final = re.compile(r"\b(product|item|variant|listing|post|is|the)\b| ")
_KINDS: Final = {
    "positive": re.compile(
        r"(publish(ing)?|publication|sales?)?status|statut|estado|active|enabled|visible|online"
        r"|published(ononlinestore)?|.*visibility|listed|sellable|saleable|saleok|canbesold|forsale"
        r"|available(for(sale|order|purchase))?|allowpurchases|purchasable|aktiv|actif|activo"
    ),
    "negative": re.compile(
        "archived|hidden|draft|inactive|disabled|discontinued|deleted|unpublished|notforsale"
    ),
    "in stock": re.compile("instock|(stock|inventory)status|availability(status)?"),
    "sold out": re.compile("soldout|outofstock|sold"),
}
_MAX_LENGTH: Final = 60
UNKNOWN: Final = "unknown"


@lru_cache(maxsize=1024)
def word_of(text: str) -> str:
    """A status without case and spacing: "Out of stock" and "OUT_OF_STOCK" are the same."""
    bare = text[:_MAX_LENGTH].lstrip("'").casefold().removesuffix(".0").rpartition("schema.org")[2]
    return re.sub(r"(?!^-)[\W_]", "", bare)


def truth_of(text: str) -> bool | None:
    """The value of a yes or a no, and None for any other text."""
    word = word_of(text) if "." not in text.removesuffix(".0") else ""
    return word in _YES if word in _YES or word in _NO else None


class Status:
    """The status columns of a table, found by their names or their values."""

    def __init__(self, sheet: Sheet) -> None:
        self._sheet = sheet
        self._meanings: dict[int, dict[str, str]] = {}
        names = {at: re.sub(r" ?[(\[].*", "", sheet.header[at]) for at in sheet.unused()}
        counts = Counter(names.values())  # several of one name are per location
        for index, name in names.items():
            texts, bare = sheet.distinct(index), _FILLER.sub("", words_of(name))
            kind = next((kind for kind, named in _KINDS.items() if named.fullmatch(bare)), "")
            # WooCommerce and Magento have further codes for a product that is not published.
            codes = ("-1", "2") if bare.startswith(("published", "online")) else ()
            # WooCommerce sells a product that is hidden from its catalog.
            if not kind and bare != "visibilityincatalog" and _holds_statuses(texts):
                kind = "positive"
            if not kind or counts[name] > 1:
                continue
            meanings = {text: _meaning(kind, text, codes) for text in texts}
            if kind == "positive" and texts and all(map(truth_of, texts)):
                meanings[""] = UNKNOWN  # an empty checkbox, or the default
            if not _holds_counts(kind, meanings):
                self._meanings[index] = meanings
        sheet.used.update(self._meanings)
        if used := [sheet.header[at] for at, meanings in self._meanings.items() if meanings]:
            sheet.report.columns["status"] = ", ".join(used)

    def find(self, meaning: str, row: SheetRow, fallback: SheetRow) -> FileCell | None:
        """The first cell with this meaning. An empty cell has the value of the `fallback` row."""
        for index, meanings in self._meanings.items():
            each = row if any(row.cells[index : index + 1]) else fallback
            if meanings.get("".join(each.cells[index : index + 1])) == meaning:
                return self._sheet.cell(each, index)
        return None


def _holds_counts(kind: str, meanings: dict[str, str]) -> bool:
    """Such as the units available or sold, or the year in which a book was published."""
    if not all(readings(text.lstrip("'-")) for text in meanings if text):
        return False
    return kind == "sold out" or any(text and meanings[text] == UNKNOWN for text in meanings)


def _holds_statuses(texts: list[str]) -> bool:
    if not all(word_of(text) in _WORDS for text in texts):
        return False
    words = set(map(word_of, texts))
    return bool(words & (ACTIVE | IN_STOCK) and words & (INACTIVE | SOLD_OUT))


def _meaning(kind: str, text: str, codes: tuple[str, ...]) -> str:
    """The meaning of a value: "inactive", "sold out", UNKNOWN, or empty if it can be sold."""
    word, truth = word_of(text), truth_of(text)
    if truth is not None:
        if truth == (kind in {"positive", "in stock"}):
            return ""
        return "inactive" if kind in {"positive", "negative"} else "sold out"
    if word in INACTIVE or word in codes or (kind == "positive" and word == "none"):
        return "inactive"
    if word in SOLD_OUT:
        return "sold out"
    return "" if word in ACTIVE or word in IN_STOCK else UNKNOWN
