"""Tables whose records leave them in the order in which they came, as sections of a head.

A page ends at a multiple of PAGE_RECORDS, counted from the first record that ever was. So from one
head to the next only the outer pages change, and the disk has the others already.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from typing import Final, TypeVar

from emporium.replication.state_machine import Section

PAGE_RECORDS: Final = 512

Record = TypeVar("Record")


def pages(
    name: str,
    deleted: int,
    records: Sequence[Record],
    text_of: Callable[[Sequence[Record]], str],
    stored: Container[str],
) -> list[Section]:
    """The `records` that are left after the first `deleted` ones. The name of a page tells which
    ones it has."""
    found, first, end = [], deleted, deleted + len(records)
    while first < end:
        last = min(first - first % PAGE_RECORDS + PAGE_RECORDS, end)
        page = f"{name} {first} to {last}"
        text = "" if page in stored else text_of(records[first - deleted : last - deleted])
        found.append((page, text))
        first = last
    return found
