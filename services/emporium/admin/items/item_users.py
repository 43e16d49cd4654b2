"""Finds the items that use another item's stock, as ticket types use the seats of a hall."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import batched
from typing import Final

from emporium.admin.items.responses import require_field
from emporium.client._paths import path_to
from emporium.client.catalog import item_from
from emporium.client.http_client import Client, ReadItem

_MAX_NAMED: Final = 25
_ITEMS_A_REQUEST: Final = 25


def read_users(store: Client, items: Sequence[str]) -> Iterator[ReadItem]:
    """Yield the store's items that use any of `items`, possibly twice. Raises StoreError."""
    for some in batched(items, _ITEMS_A_REQUEST, strict=False):
        yield from _read_pages(store, ",".join(some))


def _read_pages(store: Client, uses: str) -> Iterator[ReadItem]:
    after = None
    while True:
        page = store.get(path_to("/v1/items", uses=uses, after=after))
        require_field(page, "items", "cannot list the related items")
        yield from map(item_from, page["items"])
        if not (after := page.get("next")):
            return


def users_of(items: Iterable[str], stored: Iterable[ReadItem]) -> dict[str, set[str]]:
    """Find the `stored` items that take stock from any of the IDs in `items`, and are not in
    `items` themselves. For ["hall"], the result may be {"ticket": {"hall"}}. It is sorted like
    `stored`."""
    named = set(items)
    return {
        each.item: used
        for each in stored
        if each.item not in named and (used := named.intersection(each.uses or ()))
    }


def listed(users: Sequence[str]) -> str:
    """Join the IDs for a message, and truncate a long list."""
    return " ".join(users[:_MAX_NAMED]) + " and others" * (len(users) > _MAX_NAMED)
