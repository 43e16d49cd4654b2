"""The items that use other items, such as the ticket types of a hall."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from emporium.client.http_client import ReadItem

_MAX_NAMED: Final = 25


def users_of(items: Iterable[str], stored: Iterable[ReadItem]) -> dict[str, set[str]]:
    """Each other item that uses any of `items`, with those that it uses, in the stored order."""
    named = set(items)
    return {
        each.item: used
        for each in stored
        if each.item not in named and (used := named.intersection(getattr(each, "uses", ()) or ()))
    }


def listed(users: Sequence[str]) -> str:
    """The first IDs, for a message."""
    return " ".join(users[:_MAX_NAMED]) + " and others" * (len(users) > _MAX_NAMED)
