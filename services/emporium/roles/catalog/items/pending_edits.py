"""Rejects the second of two edits that together would leave an item without any limit.

One edit removes a ticket's `uses`, and the other its own limit. `apply` cannot reject that, because
it treats NO_OWN_LIMIT as an ordinary capacity. So the leader checks each edit before proposing it:
against the item, and against the item after each edit that is proposed but not yet applied.

It also tells which sales those edits may close, which `orders/late_payments.py` needs.
"""

from typing import Any, NamedTuple

from emporium.core.contracts.messages.catalog_requests import ChangeItem
from emporium.core.contracts.messages.failures import OutcomeUnknown
from emporium.core.contracts.messages.shop_requests import EditItems, ItemEdit, Rejection
from emporium.core.contracts.rules.extended import edited_values
from emporium.core.contracts.rules.item_rules import ITEM_CHANGED
from emporium.core.contracts.rules.supply_rules import limit_problem
from emporium.roles.catalog.items.inventory import Inventory


class _Proposal(NamedTuple):
    epoch: int
    serial: int
    key: str
    limits: dict[str, dict[str, Any]]  # the new `uses` and `capacity`, by item
    closed: set[str]  # the items that it takes off sale


class PendingEdits:
    """The leader's proposed changes of `uses` and `capacity`, and its closings of sales."""

    def __init__(self) -> None:
        self._proposals: list[_Proposal] = []

    def add(self, write: EditItems, epoch: int, serial: int) -> None:
        """Remember a write that is about to become the leader's proposal number `serial`."""
        limits = {each.item: found for each in write.items if (found := _limits(each))}
        closed = {each.item for each in write.items if each.on_sale is False}
        if limits or closed:
            self._proposals.append(_Proposal(epoch, serial, write.request_id, limits, closed))

    def closing(self) -> set[str]:
        """The items that the proposals may take off sale."""
        return {item for each in self._proposals for item in each.closed}

    def forget(self, epoch: int, applied: int) -> None:
        """Drop the proposals up to number `applied`, and those of earlier epochs. A leader serves
        only after it has applied all entries of those."""
        self._proposals = [x for x in self._proposals if x.epoch == epoch and x.serial > applied]

    def rejection(
        self, inventory: Inventory, write: ChangeItem | EditItems
    ) -> Rejection | OutcomeUnknown | None:
        """The response to a write that must not be proposed, or None."""
        if isinstance(write, ChangeItem):
            write = EditItems(write.request_id, (ItemEdit(write.item, restock=write.restock),))
        for position, edit in enumerate(write.items):
            if (item := inventory.attributes_of(edit.item)) is None:
                continue
            units = {"stock": edit.stock, "restock": edit.restock}
            change = _limits(edit) | {name: x for name, x in units.items() if x is not None}
            before = {"uses": item.uses, "capacity": item.capacity}
            earlier = [{}, *(each.limits.get(edit.item, {}) for each in self._proposals)]
            if change and any(limit_problem(before | each, change) for each in earlier):
                if any(each.key == write.request_id for each in self._proposals):
                    return OutcomeUnknown(write.request_id)  # its first attempt may still apply
                return Rejection(ITEM_CHANGED, position)
        return None


def _limits(edit: ItemEdit) -> dict[str, Any]:
    return {name: x for name, x in edited_values(edit).items() if name in {"uses", "capacity"}}
