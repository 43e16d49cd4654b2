"""Finds the items that use another item's stock, as ticket types use the seats of a hall."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from emporium.client.http_client import ReadItem

_MAX_NAMED: Final = 25


def users_of(items: Iterable[str], stored: Iterable[ReadItem]) -> dict[str, set[str]]:
    """Map each other item that uses any of `items` to the IDs in `items` that it uses. The result
    is sorted like `stored`."""
    named = set(items)
    return {
        each.item: used
        for each in stored
        if each.item not in named and (used := named.intersection(each.uses or ()))
    }


def listed(users: Sequence[str]) -> str:
    """Join the IDs for a message, and truncate a long list."""
    return " ".join(users[:_MAX_NAMED]) + " and others" * (len(users) > _MAX_NAMED)
