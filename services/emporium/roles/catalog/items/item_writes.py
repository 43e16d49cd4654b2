"""Creates and edits items, and records the changes as ledger events (PROTOCOL 6.6)."""

from collections.abc import Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from emporium.contracts.activity import ItemUpdated
from emporium.core.contracts.messages.catalog_requests import UNKNOWN_ITEM, TakeConflict
from emporium.core.contracts.messages.events import (
    BASELINE,
    CHANGED,
    CREATED,
    ItemAction,
    ItemBatch,
    ItemState,
)
from emporium.core.contracts.messages.shop_requests import (
    INVALID_ITEM,
    ITEM_EXISTS,
    ITEM_LIMIT,
    CreateItems,
    EditItems,
    ExplainedRejection,
    ItemsWritten,
    Rejection,
)
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.extended import attributes_of, batch_of, extension
from emporium.core.contracts.rules.item_rules import ITEM_CHANGED
from emporium.core.ledger import event_keys
from emporium.core.ledger.json_text import dump
from emporium.core.ledger.records import change_of
from emporium.core.ledger.sales import Ledger
from emporium.core.replication.state_machine import Outcome
from emporium.roles.catalog.items.cache_keys import cache_keys, list_keys
from emporium.roles.catalog.items.capacity import Capacity
from emporium.roles.catalog.items.figures import revision_of
from emporium.roles.catalog.items.inventory import Inventory, details_of
from emporium.roles.catalog.items.item import Item
from emporium.roles.catalog.items.supply import apply_edit, moving_rooms, supply_rejection

ROW_CHARACTERS: Final = 32 * 1024
"""The size at which a batch of items continues in another ledger row, so that every row fits in a
log entry."""
_NUMBER_CHARACTERS: Final = 40  # per item, besides its strings


class ItemWrites:
    """Applies batches of item changes, all or none."""

    def __init__(
        self, inventory: Inventory, ledger: Ledger, capacity: Capacity | None = None
    ) -> None:
        self._inventory, self._ledger = inventory, ledger
        self._capacity = capacity or Capacity(inventory)

    def rejection(self, request: CreateItems | EditItems) -> Rejection | None:
        """Return the rejection that the batch would get now, or None if it would succeed."""
        if isinstance(request, EditItems):
            return self._edit_rejection(request) or self._invalid(request)
        for position, new in enumerate(request.items):
            if self._inventory.get(new.item) is not None:
                return Rejection(ITEM_EXISTS, position)
        if len(self._inventory) + len(request.items) > shop_limits.MAX_ITEMS:
            return Rejection(ITEM_LIMIT, value=shop_limits.MAX_ITEMS)
        return self._invalid(request)

    def _invalid(self, request: CreateItems | EditItems) -> Rejection | None:
        if type(request) in (CreateItems, EditItems):
            return None
        written = {}
        for each in request.items:
            written[each.item] = attributes = attributes_of(each)
            if isinstance(request, EditItems):
                values = {name: getattr(attributes, name) for name in getattr(each, "names", ())}
                written[each.item] = replace(self._inventory[each.item].attributes, **values)
        found = self._inventory.problem(written)
        if found is None:
            return None
        return ExplainedRejection(INVALID_ITEM, found.position, field=found.field, rule=found.rule)

    def _edit_rejection(self, request: EditItems) -> Rejection | None:
        moving = moving_rooms(self._inventory, request.items)
        for position, edit in enumerate(request.items):
            item = self._inventory.get(edit.item)
            if item is None:
                return Rejection(UNKNOWN_ITEM, position)
            if (seen := attributes_of(edit).if_revision) and seen != revision_of(item):
                return Rejection(ITEM_CHANGED, position)
            if found := supply_rejection(self._inventory, edit, position, moving):
                return found
        return None

    def write(
        self, index: int, stamp: int, request: CreateItems | EditItems, fingerprint: str
    ) -> Outcome:
        """Apply a batch for which `rejection` has returned None, and record it in the ledger."""
        inventory, updates, others = self._inventory, [], []
        if isinstance(request, CreateItems):
            items = [inventory.create(new) for new in request.items]
            # Only cached item lists need invalidating, because caches never store that an item is
            # missing.
            keys = list_keys(items)
        else:
            items = [inventory[edit.item] for edit in request.items]
            former_lists = list_keys(items)
            for item, edit in zip(items, request.items, strict=True):
                before, uses = item.stock, item.attributes.uses
                apply_edit(inventory, edit)
                self._capacity.uses_changed(item, uses)
                added = edit.restock or item.stock - before
                if edit.price is not None or added:
                    updates.append(ItemUpdated(item.item, edit.price, added or None))
            named = {item.item for item in items}
            others = [item for item in self._capacity.adjust(items) if item.item not in named]
            keys = tuple(dict.fromkeys((*cache_keys(items + others), *former_lists)))
        key = request.request_id
        for states in _rows(item.state() for item in items):
            action: ItemAction = CREATED if isinstance(request, CreateItems) else CHANGED
            self._add(index, stamp, ItemBatch(action, states), key, fingerprint)
            key = fingerprint = ""
        self.record_changes(index, stamp, others)
        written = ItemsWritten(tuple(details_of(item, index) for item in items), repeated=False)
        return Outcome(written, keys, tuple(updates))

    def written(self, sequence: int, count: int) -> ItemsWritten | TakeConflict:
        """Rebuild the response to a batch of `count` items from its ledger rows, which start at row
        `sequence`, to answer a retry. Returns a conflict if the ledger has only the batch's first
        rows, as can happen after a recovery with `group force-new`."""
        index, stamp = self._ledger.index_of(sequence), self._ledger.record(sequence).stamp
        states: list[ItemState] = []
        while len(states) < count:
            record = self._ledger.sale(sequence)
            change = change_of(record) if record and record.stamp == stamp else None
            if not isinstance(change, ItemBatch):
                return TakeConflict()
            states += change.items
            sequence += 1
        return ItemsWritten(tuple(details_of(state, index) for state in states), repeated=True)

    def record_changes(self, index: int, stamp: int, items: Iterable[Item]) -> None:
        """Record the current state of these items in the ledger, as `changed` events."""
        for states in _rows(item.state() for item in items):
            self._add(index, stamp, ItemBatch(CHANGED, states))

    def record_baseline(self, index: int, stamp: int) -> None:
        """Add the baseline events, which list all existing items. The event feed presents these
        events before the sales that are already in the ledger. The events therefore give each
        item's stock as if those sales had not happened yet."""
        items = self._inventory.all()
        unsold = (replace(item.state(), stock=item.initial + item.restocked) for item in items)
        *rows, last = list(_rows(unsold)) or [()]
        for states in rows:
            self._add(index, stamp, ItemBatch(BASELINE, states))
        self._add(index, stamp, ItemBatch(BASELINE, last), event_keys.BASELINE_END)

    def _add(
        self, index: int, stamp: int, batch: ItemBatch, key: str = "", fingerprint: str = ""
    ) -> None:
        self._ledger.add_event(index, stamp, batch_of(batch), key, fingerprint)


def _rows(states: Iterable[ItemState]) -> Iterator[tuple[ItemState, ...]]:
    """Split the items into groups that each fill one ledger row (see `ROW_CHARACTERS`)."""
    row: list[ItemState] = []
    size = 0
    for state in states:
        row.append(state)
        size += _NUMBER_CHARACTERS + len(state.item) + len(state.title) + len(state.topic)
        size += len(dump(attributes)) if (attributes := extension(state)) else 0
        if size >= ROW_CHARACTERS:
            yield tuple(row)
            row, size = [], 0
    if row:
        yield tuple(row)
