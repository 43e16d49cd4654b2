"""Items as the client sends and returns them."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from emporium.client._attribute_fields import received, sent, with_fields
from emporium.client._pickling import loads_old_pickles
from emporium.client._types import Unavailability
from emporium.client.errors import StoreError
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import (
    EXTENDED_SHOWN_ITEM_ATTRIBUTES,
    ITEM_ATTRIBUTES,
    REMOVALS,
    SHOWN_ITEM_ATTRIBUTES,
    is_room,
)


@loads_old_pickles
@dataclass(frozen=True, slots=True)
@with_fields(EXTENDED_SHOWN_ITEM_ATTRIBUTES, hash=False)
class ReadItem:
    """An item, with the fields of the HTTP API. `price` is in cents. `stock` excludes the `held`
    units, and `occupied` counts the held and confirmed units of a `capacity`. `cached` is true if
    the response came from a cache. `is_room` is true if it has a capacity and no `uses`.

    A ticket without an own limit has None for `stock` and `capacity`; use `Client.availability`.
    To remove an own limit, change the capacity to `emporium.NO_OWN_LIMIT`."""

    item: str
    title: str
    topic: str
    price: int
    stock: int | None
    commit_index: int
    cached: bool
    held: int = 0
    on_sale: bool = True
    limit_per_customer: int | None = None
    if TYPE_CHECKING:  # the fields that the decorator adds
        uses: dict[str, int] | None = None
        sale_starts_at: str | None = None
        sale_ends_at: str | None = None
        deduct_earlier_sales: bool = False
        uncounted_units: int | None = None
        deducted_units: int | None = None
        capacity: int | None = None
        occupied: int | None = None

    @property
    def is_room(self) -> bool:
        """Whether the item has a capacity and uses no other item."""
        return is_room(self.capacity, self.uses)


@loads_old_pickles
@dataclass(frozen=True, slots=True)
class Availability:
    """The units that an order of only this item could get, ignoring purchase limits. If `available`
    is 0, `reason` is `out_of_stock`, `not_on_sale`, `sale_not_started` or `sale_ended`.
    `may_return` is true if the item is out of stock only because of holds. `price` is in cents."""

    item: str
    available: int
    price: int
    reason: Unavailability | None = None
    may_return: bool = False
    sale_starts_at: str | None = None
    sale_ends_at: str | None = None


def item_from(fields: Mapping[str, Any], *, cached: bool = False) -> ReadItem:
    """Build a `ReadItem` from an item's JSON object. Raises StoreError."""
    try:
        return ReadItem(
            str(fields["item"]),
            str(fields["title"]),
            str(fields["topic"]),
            int(fields["price"]),
            None if fields["stock"] is None and "capacity" in fields else int(fields["stock"]),
            int(fields.get("commit_index", -1)),
            cached,
            int(fields.get("held", 0)),
            **received(fields, SHOWN_ITEM_ATTRIBUTES),
        )
    except (KeyError, TypeError, ValueError) as error:
        raise StoreError(f"invalid item in the response {fields}: {error}") from error


def stock_of(item: ReadItem) -> int:
    """The stock that the catalog stores, which is a number even without an own limit."""
    return max(NO_OWN_LIMIT - (item.occupied or 0), 0) if item.stock is None else item.stock


def with_numbers(item: ReadItem) -> ReadItem:
    """The item with the stock and the capacity that the catalog stores."""
    if item.stock is None:
        return replace(item, stock=stock_of(item), capacity=NO_OWN_LIMIT)
    return item


def request_item(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Convert an item's fields to JSON values for a request, where "no limit" is null, not 0."""
    return sent(fields, ITEM_ATTRIBUTES)


def request_change(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Like `request_item`, for a change. An empty value removes the item's value, but None stays
    null, which does not."""
    nulls = {name: None for name, value in fields.items() if value is None}
    return with_removals(request_item(fields)) | nulls


def with_removals(values: Mapping[str, Any]) -> dict[str, Any]:
    """The change that gives an item these values, in which None means that it has none."""
    return {name: REMOVALS.get(name) if x is None else x for name, x in values.items()}
