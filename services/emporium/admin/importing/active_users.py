"""Finds the items that still depend on the items that `cancel-item` would cancel."""

import time
from collections.abc import Sequence

from emporium.admin.importing.store_items import fields_in, sales_of
from emporium.admin.items.item_users import read_users, users_of
from emporium.client.http_client import Client
from emporium.core.contracts.preview.prediction import Item
from emporium.core.contracts.rules.attribute_kinds import time_text


def active_users(store: Client, items: Sequence[str], *, holds_only: bool) -> list[str]:
    """Return the other active items whose `uses` names one of `items`, such as the tickets of a
    hall. An item is active if it has held or confirmed orders, or is or will be on sale. With
    `holds_only`, it is active only if it has holds."""
    stored = {each.item: each for each in read_users(store, items)}
    users = list(users_of(items, stored.values()))
    active = {name for name in users if stored[name].held}
    if users and not holds_only:
        active.update(each["item"]["item"] for each in sales_of(store, users) if each["sold"] != 0)
        now = time_text(int(1000 * time.time()))
        active.update(name for name in users if Item(fields_in(stored[name])).sells(now))
    return [name for name in users if name in active]
