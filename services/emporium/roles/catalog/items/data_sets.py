"""Encodes and validates the data set: the initial items and options of a new catalog."""

from collections.abc import Sequence
from typing import Any

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.attribute_kinds import EXTENDED_LEVEL
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import item_values
from emporium.core.contracts.rules.item_rules import first_problem
from emporium.core.ledger.json_text import BadState, dump
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.roles.catalog.items.item import Item

DATA_KEYS = {"level", "items", "ledger_chain", "sells_within_stock"}
_ITEM_KEYS = ("item", "title", "topic", "price", "stock")
_OWN_ATTRIBUTES = [each for each in ITEM_ATTRIBUTES if each.level < EXTENDED_LEVEL]
_EXTENDED_NAMES = [each.name for each in ITEM_ATTRIBUTES if each.level >= EXTENDED_LEVEL]


def data_set(
    items: Sequence[InitialItem], *, sells_within_stock: bool = False, level: int = levels.BASE
) -> str:
    """Encode the data set for a new catalog's bootstrap entry. Equal items give equal text."""
    plain: dict[str, Any] = {
        **levels.key_for(level),
        "items": [_first_item(item) for item in items],
    }
    return dump(plain | ({"sells_within_stock": True} if sells_within_stock else {}))


def sells_within_stock_of(plain: dict[str, Any]) -> bool:
    """Read the option `sells_within_stock` from a data set or snapshot. If it is set, a customer
    cannot sell back more units than are in stock. Raises Unsupported."""
    value = plain.get("sells_within_stock", False)
    if not isinstance(value, bool):
        raise unsupported.unknown("sells_within_stock", value)
    return value


def _first_item(item: InitialItem) -> dict[str, Any]:
    values = item_values(item)
    changed = [each.name for each in ITEM_ATTRIBUTES if values[each.name] != each.default]
    return {name: getattr(item, name) for name in _ITEM_KEYS} | {n: values[n] for n in changed}


def check_items(items: Sequence[Item]) -> None:
    """Raise BadState if the attributes of the initial items contradict each other."""
    if found := first_problem({each.item: each.attributes for each in items}):
        raise BadState(f"item {items[found.position].item}: {found.field} {found.rule}")


def first_row(item: dict[str, Any], level: int) -> list[Any]:
    """Convert an item of a data set to the row format of `Inventory.load`. Raises BadState,
    Unsupported."""
    stock, price = item.get("capacity", item["stock"]), item["price"]
    allowed = [each.name for each in ITEM_ATTRIBUTES if each.level <= level]
    unsupported.check_keys("item", item, (*_ITEM_KEYS, *allowed))
    if type(stock) is not int or type(price) is not int or price < 0:
        raise BadState(f"item {item['item']}: price and stock must be non-negative integers")
    names = [str(item["item"]), str(item["title"]), str(item["topic"])]
    own = [item.get(each.name, each.default) for each in _OWN_ATTRIBUTES]
    extended = {name: item[name] for name in _EXTENDED_NAMES if name in item}
    return [*names, price, stock, 0, 0, 0, stock, 0, *own, extended]
