"""Keeps an import from losing a ticket's room or own limit, in the cases that only the store's
items can decide."""

import shlex
from collections.abc import Mapping
from typing import Any

from emporium.admin.importing.store_items import has_capacity
from emporium.client.catalog import ReadItem
from emporium.core.contracts.rules.attributes import ITEM_KINDS
from emporium.editions.item_files.columns.columns import key_of
from emporium.editions.item_files.columns.own_limits import OWN_LIMIT_KEYS
from emporium.editions.item_files.columns.rule_columns import is_room_name
from emporium.editions.item_files.drafts import ItemFile


def _lists_rooms(file: ItemFile) -> bool:
    return "uses" not in file.chosen and is_room_name(file.columns.get("uses", ""))


def _omitted_goods(
    old: Mapping[str, int], new: Mapping[str, int], stored: Mapping[str, ReadItem]
) -> set[str]:
    return {name for name in old.keys() - new if not has_capacity(stored.get(name))}


def drop_mentions(
    file: ItemFile, before: ReadItem, values: dict[str, Any], stored: Mapping[str, ReadItem]
) -> bool:
    """Remove from `values` the changes that a column with a ticket's label does not mean. Returns
    whether an own limit was removed, because the item is no ticket."""
    if _lists_rooms(file) and (new := values.get("uses")) and (old := before.uses):
        # "Room: hall" is true of a ticket for four with lunch.
        is_repeated = all(name in old and units in {1, old[name]} for name, units in new.items())
        if is_repeated and old.keys() - new == _omitted_goods(old, new, stored):
            del values["uses"]
    is_limit = key_of(file.columns.get("capacity", "")) in OWN_LIMIT_KEYS
    is_goods = not (has_capacity(before) or before.uses or values.get("uses"))
    if is_limit and is_goods and "capacity" in values and "capacity" not in file.chosen:
        del values["capacity"]
        values.pop("stock", None)
        return True
    return False


def partial_uses(
    file: ItemFile, before: ReadItem, values: Mapping[str, Any], stored: Mapping[str, ReadItem]
) -> str:
    """The error of a cell under "Room" that would make a ticket take less, if any."""
    if not (_lists_rooms(file) and "uses" in values and (old := before.uses)):
        return ""
    new, column = values["uses"] or {}, file.columns["uses"]
    if not new and len(old) == 1:  # as under `uses`, an empty cell removes the only room
        return ""
    loses_goods = len(old) > 1 and _omitted_goods(old, new, stored)
    if sum(new.values()) >= sum(old.values()) and not loses_goods:
        return ""
    return (
        f"{column}: {before.item} uses {ITEM_KINDS['uses'].shown(tuple(old.items()))}, and would"
        f" take less; list all of that, or confirm it with --column uses={shlex.quote(column)}"
    )
