"""The inventory: every item of the catalog, with its stock and the totals that explain it.

Invariant, checked at every change of an item (PROTOCOL 3.6):
stock = initial + restocked + sold_back - bought >= 0
0 <= held <= bought: `bought` counts the units of held and confirmed orders.
"""

import hashlib
import sys
from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from heapq import merge
from itertools import groupby, islice
from typing import Any

from msgspec.structs import replace

from emporium.core.contracts.messages.audit_requests import (
    MAX_PAGE_ITEMS,
    ItemCounts,
    ItemCountsPage,
)
from emporium.core.contracts.messages.catalog_requests import ItemDetails, ItemView
from emporium.core.contracts.messages.events import ItemState, Line
from emporium.core.contracts.messages.shop_requests import ItemEdit
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES, ItemAttributes
from emporium.core.contracts.rules.extended import edited_values, extended, extension, split
from emporium.core.contracts.rules.item_rules import ItemProblem, first_problem
from emporium.core.ledger.columns import Columns, rows_of
from emporium.core.ledger.json_text import dump
from emporium.core.ledger.totals_digest import add_totals
from emporium.core.replication.feature_levels import unsupported
from emporium.roles.catalog.items.current_sales import CurrentSalesIndex
from emporium.roles.catalog.items.item import Item, stored_attributes
from emporium.roles.catalog.items.search import SearchIndex

LIST_BYTES = 64 * 1024
"""The size limit of a list page. It is small because anyone can request pages, and the replica
handles no other request while it builds one."""
MOST_RESTOCKED = 256
"""The maximum number of items that one log entry restocks, because each item's cache entries must
be invalidated. The next automatic restock handles the rest."""
COUNTS = ("initial", "restocked", "sold_back", "bought", "stock", "price")
"""The item fields that `Inventory.text` reports for comparisons of replicas."""
_COLUMNS = (
    *("item", "title", "topic", "price", "initial", "restocked", "sold_back", "bought"),
    *("held", "on_sale", "limit_per_customer"),
)
_ATTRIBUTES = "attributes"  # an extra column, present while any item has extended attributes
# The bytes that an item takes in a list page, excluding its strings. `_page_of` adds twice the
# length of the strings, to allow for escaping.
_BYTES_AROUND = 120
_ITEM_FIELDS = 9  # see `Item.row`
_DIGEST_BYTES = 16
_new_hash = hashlib.blake2b(digest_size=_DIGEST_BYTES).copy  # faster than the constructor
_MAX_STALE = 256
_MODULUS = 1 << (8 * _DIGEST_BYTES)


class BrokenInventory(RuntimeError):
    """The inventory contradicts itself, and this replica must stop."""


def text_hash(text: str) -> int:
    """A 128 bit hash of `text`. The sum of such hashes is the digest of a set."""
    hashed = _new_hash()
    hashed.update(text.encode("utf-8", "surrogatepass"))  # a lone surrogate must not stop `apply`
    return int.from_bytes(hashed.digest(), "big")


def add_hash(total: int, number: int) -> int:
    """Add the hash `number` to the set digest `total`. A negated hash removes a member."""
    return (total + number) % _MODULUS


class MovedUnits:
    """The ordered units that changes of `uses` have moved between items (PROTOCOL 6.14).

    When a ticket T gets another hall H in its `uses`, its existing orders occupy seats of H that
    they never took from H's stock. `moved[name]` is `occupied` minus `bought`, and `T.balances[H]`
    is the units of H that the orders of item T need now, minus the units that they took (see
    `capacity.py`).

        net[H]      = H.forgotten_balance + the sum of T.balances[H] over all items T
        occupied[H] = H.bought + net[H] - the sum of T.uses[H] * max(0, -net[T])

    The last term covers an item T that was in another item's `uses` before it got `uses` of its
    own. Suppose that 3 `student` tickets took units of `regular`, and that both now use `hall`.
    Those 3 units are in the `bought` of both, but need only 3 seats.

    The sums are computed from the items' attributes, so snapshots do not store them. A new order
    does not change them.
    """

    def __init__(self, attributes_of: Callable[[str], ItemAttributes | None]) -> None:
        self._attributes_of = attributes_of
        self._net: Counter[str] = Counter()
        self._balance_counts: Counter[str] = Counter()
        self._doubled: Counter[str] = Counter()  # the last term of the formula for `occupied`
        self._doubled_by: dict[str, dict[str, int]] = {}

    def __getitem__(self, name: str) -> int:
        return self._net.get(name, 0) - self._doubled.get(name, 0)

    def __contains__(self, name: str) -> bool:
        """Whether any orders have moved into or out of the item, even if the moves cancel out."""
        return bool(self._balance_counts.get(name) or self[name])

    def update(self, name: str, former: ItemAttributes, new: ItemAttributes) -> None:
        """Update the sums after an item's attributes have changed from `former` to `new`."""
        if change := new.forgotten_balance - former.forgotten_balance:
            self._net[name] += change
        for sign, attributes in ((-1, former), (1, new)):
            for used, units in attributes.balances:
                self._net[used] += sign * units
                self._balance_counts[used] += sign
        for each in (name, *dict(former.balances + new.balances)):
            if each in self._doubled_by:
                self._doubled.subtract(self._doubled_by.pop(each))
            uses = (self._attributes_of(each) or NO_ITEM_ATTRIBUTES).uses
            if uses and (foreign := -self._net[each]) > 0:
                self._doubled_by[each] = {used: units * foreign for used, units in uses}
                self._doubled.update(self._doubled_by[each])


class Inventory:
    """All items, in order of creation. `digest` is equal for equal inventories."""

    def __init__(self) -> None:
        self._digest = 0
        self._totals_digest = 0
        # The changed items that the digests and `_low` do not reflect yet. Maps an item's position
        # to its former (bought, sold_back, held).
        self._stale: dict[int, tuple[int, int, int]] = {}
        self._items: dict[str, Item] = {}
        self._all: list[Item] = []
        self._topics: dict[str, list[Item]] = {}
        self._index = SearchIndex()
        self._column_names = list(_COLUMNS)
        self._extended_items = 0
        self.use_counts: Counter[str] = Counter()  # how many items use an item; never 0
        self._users: dict[str, list[int]] = {}  # the positions of those items, in ascending order
        # The items whose stock cannot cover their `uncounted_units`: the units that existing orders
        # need but have not taken from the stock.
        self.overfull: set[str] = set()
        self.moved = MovedUnits(self.attributes_of)
        self.current_sales = CurrentSalesIndex(self._all, self.overfull)
        self.columns = Columns(self._all, self._column_names)
        self._threshold = 0  # the argument of the last call of `below`
        self._low = bytearray()  # by position: whether the item is below that threshold

    def __len__(self) -> int:
        """The number of items."""
        return len(self._items)

    @property
    def digest(self) -> int:
        """The sum of the items' hashes."""
        self._refresh()
        return self._digest

    @property
    def totals_digest(self) -> int:
        """The digest of all items' units bought, sold back and held (`ledger/totals_digest.py`)."""
        self._refresh()
        return self._totals_digest

    def _refresh(self) -> None:
        """Update the digests and `_low`. This is deferred, so an item is hashed once for many
        orders."""
        for place, (bought, sold_back, held) in self._stale.items():
            item = self._all[place]
            new = text_hash(dump(item.row()))
            self._digest = add_hash(self._digest, new - item.hash)
            item.hash = new
            added = item.bought - bought, item.sold_back - sold_back, item.held - held
            self._totals_digest = add_totals(self._totals_digest, item.item, *added)
            self._low[place] = self._is_low(item)
        self._stale.clear()

    def load(self, rows: Iterable[list[Any]]) -> None:
        """Load the rows of a snapshot. Raises BrokenInventory for an impossible or repeated
        item, and Unsupported."""
        for row in rows:
            item = Item(*row[:_ITEM_FIELDS])
            match row[_ITEM_FIELDS:]:
                case [int(), bool(), int()] | [int(), bool(), int(), dict()] as details:
                    _set_details(item, *details)
                case _:
                    unsupported.check_fields("an item", row, _ITEM_FIELDS)
            self._add(item)

    def load_columns(self, table: dict[str, Any]) -> None:
        """Like `load`, for the snapshot layout of feature level 3, which omits the stock."""
        for row in rows_of(table, (*_COLUMNS, _ATTRIBUTES) if _ATTRIBUTES in table else _COLUMNS):
            name, title, topic, price, initial, restocked, sold_back, bought, *details = row
            stock = initial + restocked + sold_back - bought
            item = Item(name, title, topic, price, initial, restocked, sold_back, bought, stock)
            _set_details(item, *details)
            self._add(item)

    def create(self, new: ItemState) -> Item:
        """Add an item at the end. Raises BrokenInventory if its id exists."""
        item = Item(new.item, new.title, new.topic, new.price, new.stock, 0, 0, 0, new.stock)
        item.on_sale, item.limit_per_customer = new.on_sale, new.limit_per_customer
        item.attributes = getattr(new, _ATTRIBUTES, NO_ITEM_ATTRIBUTES)
        self._add(item)
        return item

    def _add(self, item: Item) -> None:
        if item.item in self._items:
            raise BrokenInventory(f"item {item.item} occurs twice")
        item.place, item.topic = len(self._all), sys.intern(item.topic)
        self._items[item.item] = item
        self._all.append(item)
        self._low.append(0)
        self._topics.setdefault(item.topic, []).append(item)
        self._index.put(item.place, item.item, item.title, item.topic)
        self.columns.added(item.place)
        self.current_sales.changed(item)
        if item.attributes is not NO_ITEM_ATTRIBUTES:
            self._set_attributes(item, item.attributes, NO_ITEM_ATTRIBUTES)
        self._changed(item, item.bought, item.sold_back, item.held)

    def edit(self, item: Item, edit: ItemEdit) -> None:
        """Apply the values that `edit` sets."""
        if edit.topic is not None and edit.topic != item.topic:
            former = self._topics[item.topic]
            del former[bisect_left(former, item.place, key=lambda each: each.place)]
            if not former:
                del self._topics[item.topic]
            insort(self._topics.setdefault(edit.topic, []), item, key=lambda each: each.place)
        self.current_sales.changed(item)
        values = edited_values(edit)
        own, _ = split(values, ItemAttributes)
        for name, value in {"title": edit.title, "topic": edit.topic, **own}.items():
            if value is not None:
                setattr(item, name, value)
                self.columns.changed(item.place, name)
        if extended_values := {name: value for name, value in values.items() if name not in own}:
            self._set_attributes(item, replace(item.attributes, **extended_values), item.attributes)
            self.columns.changed(item.place, _ATTRIBUTES, *extended_values)
        if edit.title is not None or edit.topic is not None:
            self._index.put(item.place, item.item, item.title, item.topic)
        self.change(
            item, edit.price, edit.restock if edit.stock is None else edit.stock - item.stock
        )

    def _set_attributes(
        self, item: Item, attributes: ItemAttributes, former: ItemAttributes
    ) -> None:
        is_set = attributes != NO_ITEM_ATTRIBUTES
        self._extended_items += is_set - (former is not NO_ITEM_ATTRIBUTES)
        if attributes.uses != former.uses:
            for used, _ in attributes.uses:
                insort(self._users.setdefault(used, []), item.place)
                self.use_counts[used] += 1
            for used, _ in former.uses:
                del self._users[used][bisect_left(self._users[used], item.place)]
                self.use_counts[used] -= 1
                if not self.use_counts[used]:
                    del self.use_counts[used], self._users[used]
        item.attributes = attributes if is_set else NO_ITEM_ATTRIBUTES
        self._column_names[len(_COLUMNS) :] = [_ATTRIBUTES] if self._extended_items else []
        self.moved.update(item.item, former, attributes)

    def occupied(self, name: str) -> int:
        """The units that held and confirmed orders occupy of an item, either directly or through
        the current `uses` of other items."""
        return self[name].bought + self.moved[name]

    def occupied_by(self, lines: Iterable[Line]) -> Counter[str]:
        """The units of each item that these ordered lines occupy, under the current `uses`."""
        occupied: Counter[str] = Counter()
        for line in lines:
            for name, units in ((line.item, 1), *self[line.item].attributes.uses):
                occupied[name] += units * line.quantity
        return occupied

    def problem(self, written: Mapping[str, ItemAttributes]) -> ItemProblem | None:
        """The first validation error if these new or existing items had these attributes."""
        return first_problem(written, self.attributes_of, self.use_counts)

    def attributes_of(self, name: str) -> ItemAttributes | None:
        """The item's extended attributes, or None for an unknown item."""
        return getattr(self.get(name), _ATTRIBUTES, None)

    def allocate(self, item: Item, bought: int, held: int) -> None:
        """Move `bought` units from the stock to orders, or back if negative, and add `held` to the
        units on hold."""
        if held:
            item.held += held
            self.columns.changed(item.place, "held")
        if bought:
            item.bought += bought
            item.stock -= bought
            self.columns.changed(item.place, "bought", "stock")
        self._changed(item, bought, 0, held)

    def __getitem__(self, item: str) -> Item:
        """Return the item with this id. Raises KeyError."""
        return self._items[item]

    def get(self, item: str) -> Item | None:
        """Return the item with this id, or None."""
        return self._items.get(item)

    def with_used(self, name: str) -> list[str]:
        """The item's id, followed by the ids of the items that it uses. Omits unknown items."""
        if (item := self._items.get(name)) is None:
            return []
        return [name, *[used for used, _ in item.attributes.uses if used in self._items]]

    def all(self) -> Sequence[Item]:
        """Every item, in order of creation."""
        return self._all

    def topic(self, topic: str) -> Sequence[Item]:
        """The items of exactly this topic; every item when `topic` is empty."""
        return self._topics.get(topic, ()) if topic else self._all

    def page(self, topic: str, after: str, limit: int) -> tuple[list[Item], str] | None:
        """Return the page of a topic's items after the item `after`, and the next page's cursor.

        Returns None if `after` is unknown, but accepts an item that has since left the topic. A
        page has at least one item if any is left, and fits into one message."""
        start = self._place_after(after)
        if start is None:
            return None
        items = self.topic(topic)
        first = bisect_left(items, start, key=lambda item: item.place)
        return _page_of((items[place] for place in range(first, len(items))), limit)

    def users(self, used: Iterable[str], after: str, limit: int) -> tuple[list[Item], str] | None:
        """Like `page`, for the items that use any of the items `used`."""
        start = self._place_after(after)
        if start is None:
            return None
        lists = (self._users.get(name, []) for name in used)
        places = merge(*(islice(each, bisect_left(each, start), None) for each in lists))
        return _page_of((self._all[place] for place, _ in groupby(places)), limit)

    def search(
        self, text: str, topic: str, after: str, limit: int
    ) -> tuple[list[Item], str] | None:
        """Like `page`, for the items whose id, title or topic contain every word of `text`,
        ignoring case and accents. A query over its work limit gets a short page and a cursor."""
        start = self._place_after(after)
        if start is None or not text.strip() or not self.topic(topic):
            return self.page(topic, after, limit)
        scanned = start

        def matches() -> Iterator[Item]:
            nonlocal scanned
            for places, end in self._index.scan(text, topic, start):
                scanned = end
                items = (self._all[place] for place in places)
                yield from (item for item in items if topic in ("", item.topic))

        found, cursor = _page_of(matches(), limit)
        if not cursor and scanned < len(self._all):
            cursor = self._all[scanned - 1].item
        return found, cursor

    def counts(self, after: str, limit: int) -> ItemCountsPage | None:
        """Return the stock and totals of up to `limit` items after the item `after`, or None if
        that item is unknown."""
        start = self._place_after(after)
        if start is None:
            return None
        end = start + min(max(limit, 1), MAX_PAGE_ITEMS)
        found = tuple(
            ItemCounts(i.item, i.initial, i.restocked, i.bought, i.sold_back, i.stock, i.held)
            for i in self._all[start:end]
        )
        return ItemCountsPage(found, found[-1].item if end < len(self._all) else "")

    def _place_after(self, after: str) -> int | None:
        if not after:
            return 0
        last = self._items.get(after)
        return None if last is None else last.place + 1

    def below(self, stock: int) -> list[Item]:
        """The first `MOST_RESTOCKED` items that are on sale, have no capacity, and have fewer than
        `stock` unsold units."""
        self._refresh()
        if stock != self._threshold:
            self._threshold = stock
            self._low = bytearray(map(self._is_low, self._all))
        found: list[Item] = []
        place = -1
        while len(found) < MOST_RESTOCKED and (place := self._low.find(1, place + 1)) >= 0:
            found.append(self._all[place])
        return found

    def _is_low(self, item: Item) -> bool:
        is_low = item.stock + item.held < self._threshold
        return is_low and item.on_sale and item.attributes.capacity is None

    def buy(self, item: Item, quantity: int) -> None:
        """Deduct `quantity` units from the stock. Raises BrokenInventory if there are fewer."""
        self.allocate(item, quantity, 0)

    def sell_back(self, item: Item, quantity: int) -> None:
        """Add `quantity` units that a customer sells to the store."""
        item.sold_back += quantity
        item.stock += quantity
        self.columns.changed(item.place, "sold_back", "stock")
        self._changed(item, 0, quantity, 0)

    def change(self, item: Item, price: int | None, restock: int | None) -> None:
        """Set the price, and add `restock` units (negative to remove units). None keeps a value."""
        if price is not None:
            item.price = price
            self.columns.changed(item.place, "price")
        if restock is not None:
            item.restocked += restock
            item.stock += restock
            self.columns.changed(item.place, "restocked", "stock")
        self._changed(item)

    def rows(self) -> list[list[Any]]:
        """Return every item as a row of a snapshot."""
        return [item.row() for item in self._items.values()]

    def text(self) -> str:
        """The `COUNTS` of every item as JSON text."""
        return dump({b.item: {n: getattr(b, n) for n in COUNTS} for b in self.all()})

    def _changed(self, item: Item, bought: int = 0, sold_back: int = 0, held: int = 0) -> None:
        """Check the item's invariants, and mark its hash as stale. The arguments are the units that
        the change has added to its totals."""
        expected = item.initial + item.restocked + item.sold_back - item.bought
        if item.stock != expected or item.stock < 0 or not 0 <= item.held <= item.bought:
            raise BrokenInventory(
                f"item {item.item}: stock {item.stock}, by its history {expected}"
            )
        if item.place not in self._stale:
            former = item.bought - bought, item.sold_back - sold_back, item.held - held
            self._stale[item.place] = former
            if len(self._stale) > _MAX_STALE:
                self._refresh()
        if item.attributes.uncounted_units > item.stock:
            self.overfull.add(item.item)
        elif self.overfull:
            self.overfull.discard(item.item)


def _set_details(
    item: Item,
    held: int,
    on_sale: bool,  # noqa: FBT001
    limit: int,
    *extended_values: object,
) -> None:
    item.held, item.on_sale, item.limit_per_customer = held, on_sale, limit
    if extended_values:
        item.attributes = stored_attributes(*extended_values)


def _page_of(items: Iterable[Item], limit: int) -> tuple[list[Item], str]:
    """Take items until the page has `limit` of them or reaches `LIST_BYTES`. Returns the page and
    the next page's cursor, which is empty if no item is left."""
    found: list[Item] = []
    remaining_bytes = LIST_BYTES
    for item in items:
        texts = item.item + item.title + item.topic
        if item.attributes is not NO_ITEM_ATTRIBUTES:
            texts += dump(item.attributes)
        remaining_bytes -= _BYTES_AROUND + 2 * len(texts.encode("utf-8", "surrogatepass"))
        if found and (remaining_bytes < 0 or len(found) == limit):
            return found, found[-1].item
        found.append(item)
    return found, ""


def details_of(item: Item | ItemState, commit_index: int) -> ItemDetails:
    """Like `view_of`, but with the held units and the attributes, which exist from feature level 3
    on."""
    basics = (item.item, item.title, item.topic, item.price, item.stock, commit_index)
    details = ItemDetails(*basics, item.held, item.on_sale, item.limit_per_customer)
    return extended(details, extension(item))


def view_of(item: Item, commit_index: int) -> ItemView:
    """Convert an item that was read at `commit_index` to the record that responses contain."""
    return ItemView(item.item, item.title, item.topic, item.price, item.stock, commit_index)
