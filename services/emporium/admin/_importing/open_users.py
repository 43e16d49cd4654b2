"""Warns when a write ends the sale of an item, such as a hall, while the items that use its stock,
such as tickets, remain on sale."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from typing import Any, Final

from emporium.client.http_client import Client, ReadItem, StoreError
from emporium.contracts._rules.attributes import ITEM_ATTRIBUTES, ItemAttributes
from emporium.contracts._rules.still_selling import RULES, WINDOW, still_selling

_KINDS: Final = {each.name: each.kind for each in ITEM_ATTRIBUTES if each.name in RULES}


def open_users(
    stored: Mapping[str, ReadItem], written: Mapping[str, Mapping[str, Any]]
) -> Iterator[tuple[list[str], str]]:
    """Yield a warning for items that stay on sale although an item that they use does not, together
    with the ids of the items concerned. `written` has the new field values of each item, in the
    API's JSON form."""
    changed = {name: values for name, values in written.items() if RULES & values.keys()}
    if not changed:
        return
    closed = {name for name in changed.keys() & stored if changed[name].get("on_sale") is False}
    items = {}
    for name in {**stored, **changed}:
        values = {rule: getattr(stored.get(name), rule, None) for rule in RULES}
        values |= changed.get(name, {})
        items[name] = ItemAttributes(
            **{n: kind.from_json(values[n]) for n, kind in _KINDS.items() if values[n] is not None}
        )
    yield from still_selling(items, changed, closed, int(1000 * time.time()))


def after_write(
    client: Client, item: ReadItem, fields: Mapping[str, Any], *, is_new: bool = False
) -> list[str]:
    """Return the warnings of `open_users` after `fields` were written to a single item. Fields that
    are None are ignored."""
    values = {name: getattr(item, name) for name in RULES if fields.get(name) is not None}
    try:
        if item.uses and values:
            related = [item, *map(client.lookup, item.uses)]
        elif not is_new and (values.get("on_sale") is False or any(map(values.get, WINDOW))):
            # Read all items, because the store cannot be queried for those that use a given item.
            related = client.items()
        else:
            return []
    except StoreError as error:
        return [f"{item.item} was written, but its related items were not checked: {error}"]
    stored = {each.item: each for each in related}
    return [text for _, text in open_users(stored, {item.item: values})]
