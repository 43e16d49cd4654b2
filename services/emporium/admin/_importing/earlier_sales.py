"""Predicts how a change of an item's `uses` affects earlier orders, and formats the warnings.

For example, a ticket is changed to use the seats of a hall. Its existing orders now *need* seats
that they have not *taken* from the hall's stock. If the hall has `deduct_earlier_sales`, the store
*deducts* those seats from its stock. An item with a capacity is called a room.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final

from emporium.admin._items.responses import require_field
from emporium.client._paths import path_to
from emporium.client.http_client import Client, ReadItem
from emporium.contracts._rules.attributes import OCCUPANCY_LEVEL

DEDUCT: Final = "deduct_earlier_sales"
_PAGE_ITEMS: Final = 25  # the limit of /v1/sales


@dataclass(frozen=True)
class Forecast:
    """The effect on earlier orders in a store at feature `level`, in units of each used item."""

    level: int = OCCUPANCY_LEVEL
    moved: Counter[str] = field(default_factory=Counter)  # change in the units that orders need
    # Change in the units that orders need but have not taken.
    added: Counter[str] = field(default_factory=Counter)
    # Units that orders have taken but no longer need.
    kept: Counter[str] = field(default_factory=Counter)
    ordered: dict[str, int] = field(default_factory=dict)  # ordered units, by changed item

    @property
    def rooms(self) -> list[str]:
        """The used items that the change affects, including those that are no longer used."""
        return list({**self.moved, **self.kept})

    def notice(self, used: Mapping[str, Any]) -> str:
        """Return a warning about the change's effect on a used item, or an empty string. `used` has
        that item's stored fields, updated with the values that will be written."""
        name = used["item"]
        if used.get("capacity") is not None:
            return overfull({**used, "occupied": (used.get("occupied") or 0) + self.moved[name]})
        returned, kept = returning(used, self.added[name]), self.kept[name]
        lacking = (used.get("uncounted_units") or 0) + returned + self.added[name]
        parts = []
        if lacking > 0:
            parts.append(_shortfall(used, lacking, used["stock"] + returned))
        elif returned:
            parts.append(
                f"earlier orders lose {returned:,} of the units of {name}, which can be sold again"
            )
        if kept:
            parts.append(
                f"earlier orders still occupy {kept:,} of the units of {name} that they no longer"
                " need; do not restock those, because a refund returns them too"
            )
        if self.level >= OCCUPANCY_LEVEL and (kept or lacking > 0):
            parts.append(capacity_advice(name))
        elif lacking > 0 and not used.get(DEDUCT):
            parts.append(f"pass --deduct or run `emporium edit-item {name} --deduct-earlier-sales`")
        return "; ".join(parts)


def forecast(client: Client, uses: Mapping[str, Mapping[str, int]]) -> Forecast:
    """Predict the effect on earlier orders of giving existing items these `uses`. Below feature
    level 6, it assumes that their orders were placed under the current `uses`. Raises
    StoreError."""
    result = Forecast(level_of(client))
    for entry in sales_of(client, list(uses)):
        item = entry["item"]
        if ordered := entry["sold"] + item["held"]:
            result.ordered[item["item"]] = ordered
        before, after = (
            Counter({used: units * ordered for used, units in each.items()})
            for each in (item.get("uses", {}), uses[item["item"]])
        )
        taken = before if entry.get("taken") is None else Counter(entry["taken"])
        result.moved.update(after)
        result.moved.subtract(before)
        result.added.update(after - taken)
        result.added.subtract(before - taken)
        result.kept.update(taken - after)
    return result


def level_of(client: Client) -> int:
    """The store's feature level, or 0 if it is unknown. Raises StoreError."""
    return client.get("/v1/cluster").get("feature_level") or 0


def capacity_advice(name: str) -> str:
    """Return a hint that suggests giving a capacity to an item such as a hall. The advice is
    conditional, because a used item may instead be a product in a bundle. Such a product should
    keep a plain stock, since its sold units leave the store."""
    command = f"emporium edit-item {name} --capacity N"
    return f"if {name} is a room, run `{command}`, where N counts all its seats, sold or not"


def overfull(item: Mapping[str, Any]) -> str:
    """Return a warning if orders occupy more than the item's capacity, or else an empty string."""
    capacity, occupied = item.get("capacity"), item.get("occupied") or 0
    if capacity is None or occupied <= capacity:
        return ""
    return (
        f"{item['item']} is overfull by {occupied - capacity:,} (capacity {capacity:,}, occupied"
        f" {occupied:,}); it sells nothing until enough orders are cancelled or moved"
    )


def is_room(item: ReadItem | None) -> bool:
    """Whether the item exists and has a capacity."""
    return item is not None and item.capacity is not None


def deducted(item: ReadItem) -> int:
    """The number of units that the store has deducted from the item's stock for earlier orders."""
    return item.deducted_units or 0


def returning(used: Mapping[str, Any], added: int) -> int:
    """How many deducted units return to the stock of the item `used`. `added` is the change in the
    units that orders need of that item but have not taken."""
    if used.get("capacity") is not None:
        return 0
    if not used.get(DEDUCT):
        return used.get("deducted_units") or 0
    return max(0, -added - (used.get("uncounted_units") or 0))


def _shortfall(used: Mapping[str, Any], lacking: int, stock: int) -> str:
    name = used["item"]
    text = f"earlier orders have not taken {lacking:,} of the units of {name} that they need"
    if lacking > stock:
        text += f", which is {lacking - stock:,} more than its stock"
    if used.get(DEDUCT):
        return f"{text}; the store deducts them"
    return f"{text}; they can be sold again"


def sales_of(client: Client, names: list[str]) -> Iterator[dict[str, Any]]:
    """The entries of /v1/sales for these items. Raises StoreError."""
    for start in range(0, len(names), _PAGE_ITEMS):
        page = names[start : start + _PAGE_ITEMS]
        report = client.get(path_to("/v1/sales", items=",".join(page)))
        if report.get("status") == HTTPStatus.CONFLICT:  # `uses` needs feature level 5
            return
        require_field(report, "items", "cannot count the earlier orders")
        yield from report["items"][: len(page)]
