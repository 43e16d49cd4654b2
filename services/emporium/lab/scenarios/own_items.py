"""Creates the background load's items, so that it buys nothing else."""

from dataclasses import replace
from typing import Final

from emporium.client.errors import ItemNotFoundError
from emporium.client.http_client import Client, ReadItem, StoreError
from emporium.contracts.activity import InitialItem
from emporium.editions.files import parse_items
from emporium.lab.scenarios.items import LOAD_ITEMS, SCARCE_ITEM, load_items
from emporium.lab.workload.recording import LoadSettings

PREFIXES: Final = ("", "emporium-load-")
"""The IDs get the second prefix if the store uses the plain numbers for items of its own."""


def provide(operator: Client, load: LoadSettings) -> LoadSettings:
    """Create the items that neither an items file nor an earlier run has added. Returns `load` with
    their IDs. Raises StoreError."""
    for prefix in PREFIXES:
        wanted = [replace(each, item=prefix + each.item) for each in parse_items(load_items())]
        found = {each: _find(operator, each.item) for each in wanted}
        taken = [each.item for each, now in found.items() if now and not _is_ours(now, each)]
        if taken:
            continue
        for each in wanted:
            if found[each] is None:
                operator.create_item(
                    each.item,
                    price=each.price,
                    stock=each.stock,
                    title=each.title,
                    topic=each.topic,
                )
        items = tuple(prefix + item for item in LOAD_ITEMS)
        return replace(load, items=items, scarce_item=prefix + SCARCE_ITEM)
    raise StoreError(f"cannot create the load's items: the ID {taken[0]} belongs to another item")


def _find(store: Client, item: str) -> ReadItem | None:
    try:
        return store.lookup(item, read="primary")
    except ItemNotFoundError:
        return None


def _is_ours(found: ReadItem, wanted: InitialItem) -> bool:
    return (found.title, found.topic) == (wanted.title, wanted.topic)
