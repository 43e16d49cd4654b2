"""Accounts for orders that were placed before a change of an item's `uses` (PROTOCOL 6.11).

Suppose that 10 tickets were sold before the ticket began to use a hall. Those orders took no units
of the hall but need 10, so the ticket has a *balance* of 10 for the hall. The positive balances for
the hall add up to its *shortfall*. The part of the shortfall that has since been removed from the
hall's stock is `deducted_units`, and the rest is `uncounted_units`.

In general, for an item T and an item H that it uses or has used, over the held and confirmed
orders:

    T.balances[H] = T.uses[H] * T.bought - (the units of H that those orders took for T)
    H.uncounted_units + H.deducted_units = the sum of the positive balances for H

A new order changes no balance. With `deduct_earlier_sales`, H has no stock while it has uncounted
units. The balances and both parts of the shortfall are item attributes, so snapshots, digests and
item events carry them.

An item with a capacity has no deducted units, and this invariant replaces the second equation
(PROTOCOL 6.14):

    H.stock - H.uncounted_units = H.capacity - occupied

Here `occupied` counts the units of H that held and confirmed orders need. At most one of `H.stock`
and `H.uncounted_units` is above 0.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping
from typing import Final

from emporium.core.contracts.messages.events import OrderChange
from emporium.core.contracts.messages.shop_requests import ItemEdit
from emporium.core.contracts.rules.attribute_kinds import MAX_USES
from emporium.core.contracts.rules.attributes import EARLIER_SALES_LEVEL, OCCUPANCY_LEVEL
from emporium.core.contracts.rules.extended import editing
from emporium.core.contracts.rules.used_items import uses_of
from emporium.core.ledger.live_orders import UsedUnits
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.items.item import Item

MAX_BALANCES: Final = 4 * MAX_USES
"""The maximum number of balances per item. If a ticket has more, its balances for halls that it no
longer uses are dropped. If it uses such a hall again, the hall's shortfall may be too high, but
never too low. From feature level 7, the hall keeps the sum of the dropped balances as
`forgotten_balance`, so its `occupied` count stays exact."""


class Capacity:
    """Collects a command's changes to balances. If any are `pending`, the command must end by
    calling `adjust`."""

    def __init__(self, inventory: Inventory, level: Callable[[], int] = lambda: 0) -> None:
        self._inventory, self._level = inventory, level
        # Unapplied changes of balances, by item and then by the item that it uses.
        self.pending: defaultdict[str, Counter[str]] = defaultdict(Counter)

    @property
    def enabled(self) -> bool:
        """Whether the store's feature level tracks balances."""
        return self._level() >= EARLIER_SALES_LEVEL

    def order_changed(self, order: OrderChange, sign: int) -> None:
        """Add to `pending` the balance changes from an order that took (`sign` 1) or returned
        (`sign` -1) its units."""
        if not self.enabled:
            return
        lacking = {(user, used): -units for user, used, units in uses_of(order)}
        for line in order.lines:
            attributes = self._inventory[line.item].attributes
            if attributes.uncounted_units:
                self.pending.setdefault(line.item, Counter())
            for used, units in attributes.uses:
                lacking[line.item, used] = lacking.get((line.item, used), 0) + units * line.quantity
        for (user, used), units in lacking.items():
            if units:
                self.pending[user][used] += sign * units

    def uses_changed(self, item: Item, former: tuple[tuple[str, int], ...]) -> None:
        """Add to `pending` the balance changes from replacing the item's `former` uses with its
        current `uses`."""
        if item.bought and former != item.attributes.uses and self.enabled:
            changes = self.pending[item.item]
            changes.update({used: units * item.bought for used, units in item.attributes.uses})
            changes.subtract({used: units * item.bought for used, units in former})

    def count_ledger(self, taken: UsedUnits) -> None:
        """Recompute the balances from the ledger, and add the differences to `pending`. `taken`
        sums the units that orders took through `uses`, and now reads all rows that it has not yet
        counted.

        At feature level 6, the ledger is not read if no item currently has `uses` or balances. This
        assumes that no item ever had them."""
        items = self._inventory.all()
        users = [item for item in items if item.attributes.uses or item.attributes.balances]
        for item in users:
            self.uses_changed(item, ())
            for used, units in item.attributes.balances:
                self.pending[item.item][used] -= units
        if users or self._level() >= OCCUPANCY_LEVEL:
            for (user, used), units in taken.totals().items():
                self.pending[user][used] -= units

    def recount(self, taken: UsedUnits) -> list[Item]:
        """Recompute all balances and shortfalls from the ledger, and return the changed items. This
        repairs a recovered ledger, which may lack the last rows of its last command."""
        self.count_ledger(taken)
        gaps: Counter[str] = Counter()
        forgotten: Counter[str] = Counter()
        for item in self._inventory.all():
            counted = item.attributes.uncounted_units + item.attributes.deducted_units
            if counted or item.attributes.capacity is not None:
                gaps[item.item] -= counted
            forgotten[item.item] -= item.attributes.forgotten_balance
            for used, units in item.attributes.balances:
                gaps[used] += max(units, 0)
        return self._adjust(gaps, forgotten)

    def adjust(self, written: Iterable[Item] = ()) -> list[Item]:
        """Apply the pending changes, and restore the invariants of the items that they affect and
        of the items that the command wrote directly (`written`). Returns the changed items, for
        which the caller must add ledger events and invalidate cache entries."""
        return self._adjust(Counter({item.item: 0 for item in written}), Counter())

    def lend(self, needed: Mapping[str, int], returned: Mapping[str, int]) -> list[Item]:
        """Add the stock that a replacement order lacks, until `adjust` corrects it.

        A replacement may reuse the seats that the replaced order occupies. If `uses` has changed
        since that order was placed, cancelling it returns units to another item. The replacement's
        ledger row could then leave a negative stock, which no row may do. Returns the changed
        items, which the caller must record in the ledger."""
        lent = []
        for name, units in needed.items():
            item = self._inventory[name]
            if (lacking := units - returned.get(name, 0) - item.stock) > 0:
                self._set(item, lacking, uncounted_units=item.attributes.uncounted_units + lacking)
                lent.append(item)
        return lent

    def _adjust(self, gaps: Counter[str], forgotten: Counter[str]) -> list[Item]:
        """Apply `pending`, restore the invariants, and return the changed items. `gaps` and
        `forgotten` have the changes to each item's shortfall and `forgotten_balance`, in addition
        to the changes that follow from `pending`."""
        inventory, changed = self._inventory, {}
        moved: dict[str, int] = {}
        for name, changes in self.pending.items():
            item = inventory[name]
            gaps.setdefault(name, 0)
            if (balances := _balances(item, changes)) != (former := item.attributes.balances):
                gaps.update({used: units for used, units in balances if units > 0})
                gaps.subtract({used: units for used, units in former if units > 0})
                self._set(item, None, balances=balances)
                changed[name] = item
            if self._level() >= OCCUPANCY_LEVEL:
                moved |= changes
                forgotten.update(changes)
                forgotten.update(dict(former))
                forgotten.subtract(dict(balances))
        self.pending.clear()
        for name in filter(forgotten.get, forgotten):
            changed[name] = item = inventory[name]
            self._set(
                item, None, forgotten_balance=item.attributes.forgotten_balance + forgotten[name]
            )
        gaps.update({each: 0 for name in moved for each in inventory.with_used(name)})
        for name, added in gaps.items():
            if self._settle(inventory[name], added):
                changed[name] = inventory[name]
        return list(changed.values())

    def _settle(self, item: Item, added: int) -> bool:
        """Restore the item's invariant after its shortfall has grown by `added` units. Returns
        whether the item changed."""
        before = item.attributes
        if before.capacity is None:
            gap = before.uncounted_units + before.deducted_units + added
            units = item.stock + before.deducted_units
            deducted = min(gap, units) if before.deduct_earlier_sales else 0
            stock, uncounted = units - deducted, gap - deducted
        else:
            free = before.capacity - self._inventory.occupied(item.item)
            stock, uncounted, deducted = max(free, 0), max(-free, 0), 0
        if (stock, uncounted, deducted) == (
            item.stock,
            before.uncounted_units,
            before.deducted_units,
        ):
            return False
        self._set(item, stock - item.stock, uncounted_units=uncounted, deducted_units=deducted)
        return True

    def _set(self, item: Item, restock: int | None, **values: object) -> None:
        self._inventory.edit(item, editing(ItemEdit(item.item, restock=restock), values))


def taken_by(item: Item) -> dict[str, int]:
    """The units of other items that this item's held and confirmed orders have taken."""
    taken = Counter({used: units * item.bought for used, units in item.attributes.uses})
    taken.subtract(dict(item.attributes.balances))
    return dict(+taken)


def _balances(item: Item, changes: Counter[str]) -> tuple[tuple[str, int], ...]:
    """Return the item's balances with `changes` added, omitting balances of 0."""
    uses, totals = dict(item.attributes.uses), Counter(dict(item.attributes.balances))
    totals.update(changes)
    # A balance cannot exceed the units that all of the item's orders need. This cap takes effect
    # only when an order returns units whose balance was dropped (see `MAX_BALANCES`).
    bounded = {used: min(units, uses.get(used, 0) * item.bought) for used, units in totals.items()}
    kept = sorted(filter(bounded.get, bounded), key=lambda used: (used not in uses, used))
    return tuple(sorted((used, bounded[used]) for used in kept[:MAX_BALANCES]))
