"""Reads and sets the optional attributes of item and order records by name.

The records of feature level 3 have their own fields for the attributes of that level, and cannot
gain fields, because earlier releases must still decode them. Each therefore has a subclass whose
last field holds the *extended* attributes, which were added from level 5 on.
The subclass is used only if an extended attribute is set, so every other record is encoded as in
earlier releases.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final, cast

from msgspec import Struct
from msgspec.structs import astuple, replace

from emporium.core.contracts.messages import catalog_requests as catalog
from emporium.core.contracts.messages import events
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.rules.attribute_kinds import EXTENDED_LEVEL, Attribute, Attributes
from emporium.core.contracts.rules.attributes import (
    EXTENDED_ITEM_ATTRIBUTES,
    ITEM_ATTRIBUTES,
    NO_ITEM_ATTRIBUTES,
    NO_ORDER_ATTRIBUTES,
    ORDER_ATTRIBUTES,
    SHOWN_ITEM_ATTRIBUTES,
    ItemAttributes,
    OrderAttributes,
)
from emporium.core.replication.wire import Int64, Record

_EXTENDED: Final[Mapping[type, type]] = {
    events.ItemState: events.ExtendedItemState,
    events.ItemBatch: events.ExtendedItemBatch,
    events.OrderChange: events.ExtendedOrderChange,
    catalog.ItemDetails: catalog.ExtendedItemDetails,
    catalog.Order: catalog.ExtendedOrder,
    shop.ItemEdit: shop.ExtendedItemEdit,
    shop.CreateItems: shop.ExtendedCreateItems,
    shop.EditItems: shop.ExtendedEditItems,
    shop.PlaceOrder: shop.ExtendedPlaceOrder,
    shop.SettleOrder: shop.ConditionalSettle,
}
_RELEASED: Final = {extended: released for released, extended in _EXTENDED.items()}
_OWN_FIELDS: Final = frozenset(
    each.name for each in (*ITEM_ATTRIBUTES, *ORDER_ATTRIBUTES) if each.level < EXTENDED_LEVEL
)


class LevelProbe(Record, frozen=True):
    """Tests whether a replica has reached the feature level `level`. A replica below it responds
    with LevelTooLow. Any other responds with Malformed, because no service handles this request.
    Releases before EXTENDED_LEVEL do not know this record, so it cannot probe for their levels."""

    level: Int64

    @property
    def min_level(self) -> int:  # type: ignore[override]
        """The level that is probed."""
        return max(self.level, EXTENDED_LEVEL)


def released_type(record: object) -> type:
    """Return the base class of an extended record, and the record's own class otherwise."""
    return _RELEASED.get(type(record), type(record))


def extension(record: object) -> Attributes | None:
    """The record's extended attributes, or None if its class has no field for them."""
    return getattr(record, "attributes", None)


def shown_attributes(record: Any) -> Attributes | None:
    """Like `extension`, but fills in `occupied` for an item with a capacity. That value is computed
    here instead of stored, so that orders need not update the item's attributes."""
    stored = extension(record)
    if type(stored) is not ItemAttributes or stored.capacity is None or record.stock is None:
        return stored
    return replace(stored, occupied=stored.capacity - record.stock + stored.uncounted_units)


def extended[R: Struct](record: R, attributes: Attributes | None) -> R:
    """The record with exactly these extended attributes, or as its base class if none is set."""
    if released := _RELEASED.get(type(record)):
        record = released(*astuple(record)[:-1])
    if attributes is None or attributes in (NO_ITEM_ATTRIBUTES, NO_ORDER_ATTRIBUTES):
        return record
    return cast("R", _EXTENDED[type(record)](*astuple(record), attributes))


def item_values(item: object) -> dict[str, Any]:
    """Return the attributes of any kind of item record by name, with defaults for missing ones."""
    shown = shown_attributes(item)
    return {
        each.name: getattr(item if each.name in _OWN_FIELDS else shown, each.name, each.default)
        for each in SHOWN_ITEM_ATTRIBUTES
    }


def attributes_of(item: object) -> ItemAttributes:
    """The extended attributes of an item or an edit."""
    return getattr(item, "attributes", NO_ITEM_ATTRIBUTES)


def order_attributes(order: object) -> OrderAttributes:
    """The extended attributes of a cart, an order or a change of an order."""
    return getattr(order, "attributes", NO_ORDER_ATTRIBUTES)


def with_extended[R: Struct](order: R, **values: Any) -> R:
    """Copy an order or a change of an order, and set the extended attributes in `values`."""
    return extended(order, replace(order_attributes(order), **values))


def with_item_values[R: Struct](item: R, values: Mapping[str, Any]) -> R:
    """Copy an ItemState or ItemDetails, and set the attributes in `values`. Other extended
    attributes are reset."""
    own, attributes = split({**values, "occupied": None}, ItemAttributes)
    return extended(replace(item, **own), attributes)


def with_order_values(cart: shop.PlaceOrder, values: Mapping[str, Any]) -> shop.PlaceOrder:
    """Copy a cart, and set the attributes in `values`. Other extended attributes are reset."""
    own, attributes = split(values, OrderAttributes)
    return extended(replace(cart, **own), attributes)


def split[R: Struct](values: Mapping[str, Any], kind: type[R]) -> tuple[dict[str, Any], R]:
    """Split values into those with a dedicated field in the record, and the extended attributes."""
    own = {name: value for name, value in values.items() if name in _OWN_FIELDS}
    return own, kind(**{name: value for name, value in values.items() if name not in own})


def editing(edit: shop.ItemEdit, values: Mapping[str, Any]) -> shop.ItemEdit:
    """Return a copy of `edit` that also sets the attributes in `values`. An `if_revision` among the
    values becomes the edit's precondition, and is not stored on the item."""
    own, attributes = split(values, ItemAttributes)
    edit, names = replace(edit, **own), tuple(sorted(values.keys() - {*own, "if_revision"}))
    if not names and not attributes.if_revision:
        return edit
    return shop.ExtendedItemEdit(*astuple(edit), attributes, names)  # type: ignore[call-arg]


def edited_values(edit: shop.ItemEdit) -> dict[str, Any]:
    """The attributes that an edit sets."""
    names = edit.names if isinstance(edit, shop.ExtendedItemEdit) else ()
    own = {n: v for n, v in item_values(edit).items() if n in _OWN_FIELDS and v is not None}
    return own | {name: getattr(attributes_of(edit), name) for name in names}


def without_resets(request: shop.EditItems) -> shop.EditItems:
    """Adapt a request that needs feature level N for a store below N. Omit each value that only
    resets an attribute of level N to its default, because such a store has the default anyway. The
    result still needs level N if it sets such an attribute to another value."""
    level, edits = request.min_level, []
    resets = [(each.name, each.default) for each in EXTENDED_ITEM_ATTRIBUTES if each.level == level]
    for edit in request.items:
        values = dict(each for each in edited_values(edit).items() if each not in resets)
        released = shop.ItemEdit(*astuple(edit)[: len(shop.ItemEdit.__struct_fields__)])
        edits.append(editing(released, values | {"if_revision": attributes_of(edit).if_revision}))
    return batch_of(shop.EditItems(request.request_id, tuple(edits)))


def in_use(items: Sequence[object]) -> list[Attribute]:
    """Return the extended attributes that any of the items sets. A CSV file of these items needs no
    column for the other extended attributes."""
    extensions = list(filter(None, map(extension, items)))
    return [
        each
        for each in EXTENDED_ITEM_ATTRIBUTES
        if any(getattr(values, each.name) != each.default for values in extensions)
    ]


def batch_of[Batch: (events.ItemBatch, shop.CreateItems, shop.EditItems)](batch: Batch) -> Batch:
    """Convert a batch and all its items to their extended classes if any item is extended. Call
    this on every new batch."""
    if type(batch) in _RELEASED or not any(map(extension, batch.items)):
        return batch
    items = (
        each if extension(each) else _EXTENDED[type(each)](*astuple(each)) for each in batch.items
    )
    return cast("Batch", _EXTENDED[type(batch)](astuple(batch)[0], tuple(items)))
