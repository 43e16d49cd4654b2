"""The limits of carts, holds and item batches. The catalog enforces them when it applies a log
entry, so changing a limit needs a new feature level (PROTOCOL 1.15)."""

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from emporium.core.contracts.messages.catalog_requests import MOST_STOCK
from emporium.core.contracts.messages.events import ItemState, Line
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.messages.shop_requests import (
    ANY_PRICE,
    CartLine,
    CreateItems,
    EditItems,
    ItemEdit,
    PlaceOrder,
    SettleOrder,
)
from emporium.core.contracts.rules import limits
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import attributes_of, order_attributes
from emporium.core.contracts.rules.supply_rules import supply_problems
from emporium.core.contracts.rules.text import RULE, is_text

MAX_LINES: Final = 2_000
SMALL_LINES: Final = 16  # a write with more lines or items waits for its turn (`node/shares.py`)
MAX_HOLD_SECONDS: Final = 7 * 24 * 60 * 60
MAX_OPEN_HOLDS: Final = 250_000
MAX_ITEMS: Final = 250_000
MAX_CREATED_ITEMS: Final = 2_000
MAX_EDITED_ITEMS: Final = 1_000
# The maximum number of a customer's order lines that the catalog reads to recount the customer's
# units for `limit_per_customer`. A recount is needed after an edit of an item's `uses`, such as
# moving sold tickets to another hall, because the customer's stored totals are then outdated
# (PROTOCOL 6.14).
MAX_RECOUNTED_LINES: Final = 100

_ITEM_RANGES: Final = (
    ("price", 0, limits.PRICE_LIMIT),
    ("stock", 0, MOST_STOCK),
    ("restock", -limits.QUANTITY_LIMIT, limits.QUANTITY_LIMIT),
    ("held", 0, 0),
    ("limit_per_customer", 0, MOST_STOCK),
)
_ID_RULE: Final = (
    "must be 1 to 64 characters from A-Z a-z 0-9 . _ - and start with a letter or digit"
)


def summed(lines: Iterable[CartLine | Line]) -> dict[str, int]:
    """The quantity of each item, in order of first appearance."""
    quantities: dict[str, int] = {}
    for line in lines:
        quantities[line.item] = quantities.get(line.item, 0) + line.quantity
    return quantities


def problem(request: PlaceOrder | SettleOrder | CreateItems | EditItems) -> Malformed | None:
    """Return the request's first validation error, or None if it is valid."""
    if invalid := limits.text_problem("request_id", request.request_id):
        return invalid
    if isinstance(request, SettleOrder):
        return None
    if isinstance(request, PlaceOrder):
        return next(_order_problems(request), None)
    return next(_batch_problems(request), None)


def _order_problems(request: PlaceOrder) -> Iterator[Malformed]:
    if not 0 < len(request.lines) <= MAX_LINES:
        yield Malformed("lines", f"must have 1 to {MAX_LINES} lines, not {len(request.lines)}")
    if request.customer and (invalid := limits.text_problem("customer", request.customer)):
        yield invalid
    if not 0 <= request.hold_seconds <= MAX_HOLD_SECONDS:
        yield Malformed("hold_seconds", f"must be from 1 to {MAX_HOLD_SECONDS}")
    if (attributes := order_attributes(request)).replaces_request_id and not attributes.replaces:
        yield Malformed("replaces", "is required with replaces_request_id")
    if attributes.keep_deadline and not (attributes.replaces and request.hold_seconds):
        yield Malformed("keep_deadline", "requires replaces and hold_seconds")
    if attributes.replaced_by or attributes.used:
        yield Malformed("attributes", "replaced_by and used are set by the store")
    quantities = summed(request.lines)
    for position, line in enumerate(request.lines):
        if not limits.ITEM_ID.fullmatch(line.item):
            yield Malformed(f"lines[{position}].item", _ID_RULE)
        if line.quantity < 1 or quantities[line.item] > limits.QUANTITY_LIMIT:
            rule = f"must be from 1 to {limits.QUANTITY_LIMIT}, over all lines of item {line.item}"
            yield Malformed(f"lines[{position}].quantity", rule)
        if not ANY_PRICE <= line.price <= limits.PRICE_LIMIT:
            yield Malformed(f"lines[{position}].price", f"must be from 0 to {limits.PRICE_LIMIT}")


def _batch_problems(request: CreateItems | EditItems) -> Iterator[Malformed]:
    limit = MAX_CREATED_ITEMS if isinstance(request, CreateItems) else MAX_EDITED_ITEMS
    items: tuple[ItemState | ItemEdit, ...] = request.items
    if not 0 < len(items) <= limit:
        yield Malformed("items", f"must have 1 to {limit} items, not {len(items)}")
    seen = set()
    for position, item in enumerate(items):
        for field, rule in _item_problems(item):
            yield Malformed(f"items[{position}].{field}", rule)
        if item.item in seen:
            yield Malformed(f"items[{position}].item", f"must be unique, but repeats {item.item}")
        seen.add(item.item)


def _item_problems(item: ItemState | ItemEdit) -> Iterator[tuple[str, str]]:
    if not limits.ITEM_ID.fullmatch(item.item):
        yield "item", _ID_RULE
    if item.title is not None and not is_text(item.title, limits.LONGEST_TITLE):
        yield "title", f"must be 1 to {limits.LONGEST_TITLE} characters {RULE}"
    if item.topic and not is_text(item.topic, limits.LONGEST_TOPIC):
        yield "topic", f"must be at most {limits.LONGEST_TOPIC} characters {RULE}"
    for field, low, high in _ITEM_RANGES:
        value = getattr(item, field, None)
        if value is not None and not low <= value <= high:
            yield field, f"must be from {low} to {high}"
    yield from supply_problems(item)
    attributes = msgspec.to_builtins(attributes_of(item))  # omits the attributes at their default
    for name in getattr(item, "names", attributes):
        if not any(each.name == name for each in ITEM_ATTRIBUTES):
            yield name, "is not an attribute of an item"
