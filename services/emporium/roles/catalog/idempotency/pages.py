"""Splits the FIFO tables of idempotency keys into pages, which are sections of the snapshot.

A page ends at a multiple of PAGE_RECORDS, counted from the first record ever added. Between two
snapshots, only the pages at both ends of a table change. The others are already on disk.
"""

from collections.abc import Callable, Container, Sequence
from typing import Final

from emporium.core.replication.state_machine import Section

PAGE_RECORDS: Final = 512


def pages[Record](
    name: str,
    deleted: int,
    records: Sequence[Record],
    text_of: Callable[[Sequence[Record]], str],
    stored: Container[str],
) -> list[Section]:
    """Split `records` into pages. `deleted` is the number of older records that have already left
    the table, so numbering starts there. A page is named by its range of records, and its text is
    omitted if that name is in `stored`, the pages already on disk."""
    found, first, end = [], deleted, deleted + len(records)
    while first < end:
        last = min(first - first % PAGE_RECORDS + PAGE_RECORDS, end)
        page = f"{name} {first} to {last}"
        text = "" if page in stored else text_of(records[first - deleted : last - deleted])
        found.append((page, text))
        first = last
    return found
