"""Stores a large table in a snapshot by column, in pages that are named by their content's hash.

Orders for random items touch nearly every page of a table, but only one or two narrow columns. The
other columns are neither encoded nor written again. Each page of a column is a *section*, a
separately stored piece of the snapshot's text. Concatenated, the table's sections form a JSON
object with one array per column.
"""

import hashlib
from collections.abc import Container, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Any, Final

from emporium.core.contracts.messages.audit_requests import ColumnCopy
from emporium.core.ledger.json_text import dump
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.state_machine import Section

PAGE_RECORDS: Final = 2_048


class Columns:
    """Caches the encoded pages of a list that only grows. A column is a record attribute."""

    def __init__(self, records: Sequence[object], names: Sequence[str]) -> None:
        """`names` are the columns of a snapshot. The owner of `records` must report every change
        through `added` or `changed`."""
        self._records, self._names = records, names
        self._pages: dict[int, dict[str, Section]] = {}

    def added(self, place: int) -> None:
        """Discard the cached page of a record that was appended at the list index `place`."""
        self._pages.pop(place // PAGE_RECORDS, None)

    def changed(self, place: int, *names: str) -> None:
        """Note that these attributes of a record have changed."""
        if cached := self._pages.get(place // PAGE_RECORDS):
            for name in names:
                cached.pop(name, None)

    def sections(self, stored: Container[str]) -> list[Section]:
        """Encode the whole table as snapshot sections. The text is omitted for the sections named
        in `stored`, which are already on disk."""
        found = []
        for position, name in enumerate(self._names):
            found.append(section(f'{"]," if position else "{"}"{name}":['))
            found += [self._page(name, page) for page in self._page_numbers()]
        found.append(section("]}"))
        return [(name, "" if name in stored else text) for name, text in found]

    def changed_sections(self, stored: Container[str]) -> Iterator[Section]:
        """Lazily yield the pages that need encoding or are missing from `stored`."""
        for page in self._page_numbers():
            for name in self._names:
                cached = self._pages.get(page, {}).get(name)
                if cached is None or cached[0] not in stored:
                    yield self._page(name, page)

    def copy(self, names: Iterable[str]) -> ColumnCopy:
        """Return an immutable copy of the columns `names`, which may be any record attributes.
        Unchanged pages are shared, not copied."""
        names = tuple(names)
        pages = (tuple(self._page(n, page)[1] for n in names) for page in self._page_numbers())
        return ColumnCopy(names, tuple(pages))

    def _page_numbers(self) -> range:
        return range(-(-len(self._records) // PAGE_RECORDS))

    def _page(self, name: str, page: int) -> Section:
        cached = self._pages.setdefault(page, {})
        if name not in cached:
            records = self._records[page * PAGE_RECORDS : (page + 1) * PAGE_RECORDS]
            values = dump(list(map(attrgetter(name), records)))[1:-1]
            cached[name] = section(f",{values}" if page else values)
        return cached[name]


def section(text: str) -> Section:
    """Return a snapshot section with this text, named by the text's hash."""
    return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:32], text


def rows_of(table: dict[str, Any], names: Sequence[str]) -> Iterator[tuple[Any, ...]]:
    """The records of a decoded table. Raises Unsupported for an unknown column, KeyError for a
    missing column, and ValueError for columns of different lengths."""
    unsupported.check_keys("snapshot table", table, names)
    return zip(*[table[name] for name in names], strict=True)
