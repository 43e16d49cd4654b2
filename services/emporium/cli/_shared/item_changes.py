"""Changes one item for `edit-item` and `restock`, and warns of the effects on existing orders."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Mapping
from dataclasses import asdict
from typing import Any

from emporium.admin._importing.earlier_sales import (
    DEDUCT,
    capacity_advice,
    forecast,
    level_of,
    overfull,
    sales_of,
)
from emporium.admin._importing.rule_changes import retitled
from emporium.cli._selection.advice import complete
from emporium.cli._shared.console import Console
from emporium.client._paths import path_to
from emporium.client.catalog import ReadItem, item_from
from emporium.client.http_client import Client, RejectedError, StoreError
from emporium.contracts._messages.catalog_requests import OUT_OF_STOCK
from emporium.contracts._rules.attributes import OCCUPANCY_LEVEL
from emporium.local.errors import LocalError


def warn(texts: Iterable[str]) -> None:
    """Print the nonempty texts on standard error."""
    for text in filter(None, texts):
        Console(sys.stderr).line(f"warning: {complete(text)}")


def edit(store: Client, name: str, fields: Mapping[str, Any], *, deduct: bool) -> ReadItem:
    """Set the `fields` of item `name` that are not None, and return the item. With `deduct`, its
    earlier sales are deducted from the stock of the items that it uses. Raises StoreError."""
    uses = fields["uses"] or {}
    effect = forecast(store, {} if fields["uses"] is None else {name: uses})
    found = (store.get(path_to("/v1/items/{}", each)) for each in effect.rooms)
    # `rooms` are the used items, such as a ticket's hall. Skip any that the store did not find,
    # because an item can be missing after a recovery from data loss.
    rooms = {each["item"]: each for each in found if "stock" in each}
    flags = {each: {"item": each, DEDUCT: True} for each in uses if deduct}
    notices = [effect.notice(room | flags.get(each, {})) for each, room in rooms.items()]
    if fields["title"] is not None and _may_retitle_orders(store, name, fields["title"]):
        notices.append(retitled(name))
    if deduct:
        given = {field: value for field, value in fields.items() if value is not None}
        item = store.change_items([given | {"item": name}, *flags.values()])[0]
    else:
        item = item_from(store.change(name, **fields))
    warn([*notices, effect.notice(asdict(item))])
    return item


def restock(store: Client, name: str, units: int) -> dict[str, Any]:
    """Add to the stock or the capacity, and return the item. Raises StoreError and LocalError."""
    advice = capacity_advice(name) if level_of(store) >= OCCUPANCY_LEVEL else ""
    try:
        item = store.change(name, restock=units)
    except RejectedError as error:
        if error.reason == OUT_OF_STOCK and asdict(store.lookup(name))["capacity"] is None:
            raise LocalError(str(error), advice) from None
        raise
    if item.get("capacity") is not None:
        warn([overfull(item)])
    elif units > 0 and (item.get("uncounted_units") or item.get("deducted_units")):
        text = f"{name} has orders from before a change of uses, and a restock does not move them"
        warn(["; ".join(filter(None, (text, "it oversells unless the new units exist", advice)))])
    return item


def _may_retitle_orders(store: Client, name: str, title: str) -> bool:
    """Whether the new title would affect existing orders. If the store cannot count the orders,
    this returns True instead of raising, so the edit proceeds with a warning."""
    try:
        entries = list(sales_of(store, [name]))
    except StoreError:
        return True
    return all(
        each["item"]["title"] != title and (each["sold"] != 0 or each["item"]["held"])
        for each in entries
    )
