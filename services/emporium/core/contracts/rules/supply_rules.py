"""Checks that an item's units are set in exactly one way: by a stock, a capacity or its `uses`."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import ItemEdit
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import is_room
from emporium.core.contracts.rules.extended import attributes_of

NOT_WITH_CAPACITY: Final = "cannot be combined with capacity"
DEDUCT: Final = "deduct_earlier_sales"


def supply_problems(item: ItemState | ItemEdit) -> Iterator[tuple[str, str]]:
    """Yield the field and the violated constraint for each error in a new item or an edit."""
    capacity = attributes_of(item).capacity
    if isinstance(item, ItemState):
        if capacity not in (None, item.stock):
            yield "stock", "must equal the capacity"
    elif item.stock is not None and item.restock is not None:
        yield "stock", "cannot be combined with restock"
    elif capacity is not None and (item.stock, item.restock) != (None, None):
        yield "restock" if item.stock is None else "stock", NOT_WITH_CAPACITY


def with_defaults(new: Mapping[str, Any]) -> dict[str, Any]:
    """Complete the fields of a new item, which are in the API's JSON form. A ticket without a
    number is limited only by the items that it uses, and a room without a price is not on sale."""
    fields = {name: value for name, value in new.items() if value is not None}
    if fields.get("uses"):
        return fields if "stock" in fields else {"capacity": NO_OWN_LIMIT} | fields
    is_offered = "price" in fields or fields.get("on_sale")
    if is_room(fields.get("capacity"), fields.get("uses")) and not is_offered:
        return fields | {"price": 0, "on_sale": False}
    return fields


def limit_problem(before: Mapping[str, Any], change: Mapping[str, Any]) -> tuple[str, str] | None:
    """The field and the violated constraint if a change would leave an item without any limit, or
    treats NO_OWN_LIMIT as a real number. Both arguments are in the API's JSON form."""
    after = {**before, **change}
    if after.get("capacity") == NO_OWN_LIMIT:
        if not after.get("uses"):
            rule = "must be a number for an item without uses, or nothing limits it"
            if before.get("uses"):
                rule += "; keep its uses, or set an own limit"
            return "capacity", rule
        for name in ("stock", "restock"):
            if name in change:
                return (
                    name,
                    "cannot be used, because only its uses limit the item; set an own limit",
                )
        return None
    loses_capacity = before.get("capacity") == NO_OWN_LIMIT and after["capacity"] is None
    if loses_capacity and change.get("stock") is None:
        return "stock", "is required to give the item a stock; it already has no own limit"
    return None


def undecided_goods(
    items: Mapping[str, Mapping[str, Any]], changes: Sequence[Mapping[str, Any]]
) -> list[str]:
    """The items with a stock of which an existing item will use more, unless they have
    `deduct_earlier_sales` or the changes set it. Both arguments are in the API's JSON form."""
    by_item = {each["item"]: each for each in changes}

    def is_undecided(name: str) -> bool:
        change = by_item.get(name, {})
        after = {**items.get(name, {}), **change}
        has_stock = bool(after) and after.get("capacity") is None and not after.get("uses")
        return has_stock and not (DEDUCT in change or after.get(DEDUCT))

    gained = (used for change in changes for used in _gained(items, change))
    return [*filter(is_undecided, dict.fromkeys(gained))]


def _gained(items: Mapping[str, Mapping[str, Any]], change: Mapping[str, Any]) -> list[str]:
    if (before := items.get(change["item"])) is None:
        return []
    old, new = before.get("uses") or {}, change.get("uses") or {}
    return [used for used, units in new.items() if units > old.get(used, 0)]


def starts_deducting(
    items: Mapping[str, Mapping[str, Any]], changes: Sequence[Mapping[str, Any]]
) -> list[str]:
    """The `undecided_goods` that get `deduct_earlier_sales` by default."""
    names = undecided_goods(items, changes)
    return [name for name in names if not items.get(name, {}).get("uncounted_units")]


def missing_choices(
    items: Mapping[str, Mapping[str, Any]], changes: Sequence[Mapping[str, Any]]
) -> Iterator[tuple[int, str]]:
    """Yield a change's position and an item for the `undecided_goods` that have no default. Their
    uncounted units may be those of a gift, which the deduction would take from the stock too."""
    names = {*undecided_goods(items, changes)}.difference(starts_deducting(items, changes))
    for at, change in enumerate(changes):
        yield from ((at, used) for used in _gained(items, change) if used in names)


def choice_rule(used: str) -> str:
    """The constraint on `uses` that one of the `missing_choices` violates."""
    return f"adds {used}, whose stock does not cover its earlier orders"
