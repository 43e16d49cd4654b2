"""Derives item ids from the names and SKUs in a table."""

import hashlib
import re
import unicodedata
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from emporium.core.contracts.rules.limits import ITEM_ID
from emporium.editions.item_files.draft import FileCell
from emporium.editions.item_files.drafts import CellError

MAX_STEM: Final = 53  # leaves space for a dash and ten hex digits in an id of 64 characters
_HASH: Final = re.compile(r"-[0-9a-f]{10}$")
_FORCED_TEXT: Final = re.compile(r"""'([0-9]+)|="(.+)\"""")  # how exports keep leading zeros
_ROUNDED: Final = re.compile(r"[0-9](?:[.,][0-9]+)?[Ee]\+[0-9]+")


def id_of(cell: FileCell, origins: dict[str, str] | None = None) -> FileCell:
    """The cell's text if it is a valid id, otherwise an id derived from it. `origins` receives the
    text of a derived id. Raises CellError."""
    text = cell.text.strip()
    if forced := _FORCED_TEXT.fullmatch(text):
        text = forced[1] or forced[2]
    if not text:
        raise CellError(cell, "the item has neither an id nor a name")
    if _ROUNDED.fullmatch(text):
        raise CellError(cell, f"a spreadsheet has rounded {text!r}; format the column as text")
    if ITEM_ID.fullmatch(text):
        return cell.holding(text)
    derived = _derived(text)
    if origins is not None:
        origins[derived] = text
    return cell.holding(derived)


def ids_of(names: Iterable[str], origins: dict[str, str] | None = None) -> tuple[str, ...]:
    """Convert each name to an item id, skipping the names that `id_of` rejects."""
    ids = []
    for name in names:
        with suppress(CellError):
            ids.append(id_of(FileCell(name, 0, ""), origins).text)
    return tuple(ids)


def has_hash(item: str) -> bool:
    """Whether the id ends like a derived id that needed a hash of its name."""
    return bool(_HASH.search(item))


def stem_of(item: str) -> str:
    """The id without such a hash."""
    return _HASH.sub("", item)


def _derived(name: str) -> str:
    """Derive an id: the name in lower case, with dashes between its words. If that loses more than
    case and spacing, a hash of the name is appended, so that "C++ Primer" and "C# Primer" differ.
    The id depends only on the name, so it stays the same when other rows change."""
    name = unicodedata.normalize("NFC", " ".join(name.split()))
    letters = unicodedata.normalize("NFKD", name.casefold()).encode("ascii", "ignore").decode()
    stem = "-".join(re.findall(r"[a-z0-9]+", letters))
    plain = re.fullmatch(r"[A-Za-z0-9]+(?:(?: - |[ -])[A-Za-z0-9]+)*", name)
    if plain and ITEM_ID.fullmatch(stem):
        return stem
    digest = hashlib.sha256(name.encode("utf-8", "replace")).hexdigest()[:10]
    return f"{stem[:MAX_STEM].rstrip('-') or 'item'}-{digest}"
