"""Finds the stored item of a row whose name was retyped, for example with a curly apostrophe.

An id that is derived from a name has a hash of its exact characters, and a stored id never changes.
So an unknown id is matched through the stored titles, and the row then takes the stored id.
"""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from typing import Final

from emporium.client.catalog import ReadItem
from emporium.editions.item_files.drafts import ItemFile
from emporium.editions.item_files.values.ids import MAX_STEM, has_hash, ids_of, stem_of
from emporium.editions.item_files.values.typography import as_typed, comparable

_RETYPED: Final = "the name matches an item with another spelling, which keeps its id"
_SEPARATOR: Final = re.compile(r"(?<!\d)[._-]|[._-](?!\d)")
_OTHER_SCRIPT: Final = re.compile(r"[^\W\x00-\u02ff]")
_COMPARED: Final = MAX_STEM // 2  # the letters that two truncated stems certainly both have


def adopt_stored_ids(
    file: ItemFile, stored: Mapping[str, ReadItem], *, may_repeat: bool = False
) -> dict[str, str]:
    """Give the file's retyped rows the ids of their stored items, in place. Returns the unknown ids
    that may mean a stored item, but not certainly, each with the id of that item. With
    `may_repeat`, several rows can get the same id."""
    titles = {each.item: each.title for each in file.items}
    listed = set(titles)
    index, taken, adopted, doubts = _Index(stored, listed), set(listed), {}, {}
    for unknown in [*sorted(listed - stored.keys()), *(file.inactive.keys() - stored.keys())]:
        name, title = file.names.get(unknown, unknown), titles.get(unknown, "")
        is_explicit = name == unknown and "id" in file.columns
        if name == unknown and has_hash(unknown) and ids_of([title]) == (unknown,):
            name = title  # `check-items --output` writes the derived ids
        match index.namesakes(unknown, name):
            case [only] if only in taken and not may_repeat:
                doubts[unknown] = only
            case [only] if not is_explicit and _same_stem(only, unknown):
                adopted[unknown] = only
                taken.add(only)
            case [first, *_]:
                doubts[unknown] = first
            case _ if similar := index.similar(unknown, name):
                doubts[unknown] = similar
    for each, source in zip(file.items, file.sources, strict=True):
        if each.item in adopted:
            file.warnings[_RETYPED].append(source.line)
    file.items = tuple(
        replace(each, item=adopted[each.item]) if each.item in adopted else each
        for each in file.items
    )
    file.inactive = {adopted.get(item, item): line for item, line in file.inactive.items()}
    return doubts


class _Index:
    """The stored items by their titles, and by the stems of their ids. Those with and without a
    hash are indexed apart and on first use, so that new SKUs cost little in a store of SKUs."""

    def __init__(self, stored: Mapping[str, ReadItem], listed: set[str]) -> None:
        self._stored, self._listed = stored, listed
        self._by_title, self._by_stem = cache(self._titles), cache(self._stems)

    def _titles(self, *, hashed: bool) -> dict[str, list[str]]:
        """Omits the items with an id of their own, such as an SKU."""
        found = defaultdict(list)
        for item, each in self._stored.items():
            if has_hash(item) != hashed:
                continue
            if hashed or any(_same_stem(item, derived) for derived in ids_of([each.title])):
                found[comparable(each.title)].append(item)
        return found

    def _stems(self, *, hashed: bool) -> dict[str, str]:
        """The unlisted items whose title is not the name that gave them their id."""
        return {
            _letters(item): item
            for item, each in self._stored.items()
            if has_hash(item) == hashed
            and item not in self._listed
            and ids_of([each.title]) != (item,)
        }

    def namesakes(self, unknown: str, name: str) -> list[str]:
        """The ids of the items whose title is `name` in any typography, or at least two of them."""
        key = comparable(name)
        return [x for kind in _kinds(unknown) for x in self._by_title(hashed=kind).get(key, [])[:2]]

    def similar(self, unknown: str, name: str) -> str:
        """The id of an item that has another title now, but may come from this name."""
        for typed in ids_of([as_typed(name)]):
            if typed in self._stored and typed not in self._listed:
                return typed
        # A stem omits the letters of other scripts, and the end of a long name.
        is_truncated = len(stem_of(unknown)) >= MAX_STEM - 1
        if is_truncated or _OTHER_SCRIPT.search(unicodedata.normalize("NFKD", name)):
            return ""
        found = (self._by_stem(hashed=kind).get(_letters(unknown)) for kind in _kinds(unknown))
        return next(filter(None, found), "")


def _kinds(item: str) -> tuple[bool, ...]:
    """The values of `has_hash` for the ids that `item` can be a retyped form of. Typography alone
    never turns one id without a hash into another."""
    return (True, False) if has_hash(item) else (True,)


def _letters(item: str) -> str:
    """The id without its hash, case and separators, except for those between digits."""
    return _SEPARATOR.sub("", stem_of(item).lower())


def _same_stem(first: str, second: str) -> bool:
    first, second = (re.sub("[._-]", "", _letters(each)) for each in (first, second))
    return first[:_COMPARED] == second[:_COMPARED]
