"""Defines an import's plan: its writes, and the warnings that staff must see first."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from emporium.client.catalog import ReadItem
from emporium.contracts._rules.limits import QUANTITY_LIMIT


class ItemWrite(NamedTuple):
    """The new values of an item. `before` is None for a new item."""

    item: str
    values: dict[str, Any]
    before: ReadItem | None = None

    def request(self) -> dict[str, Any]:
        """Build this item's entry in a batch request. Stock is sent as a difference where the API
        allows it, so that units sold since the plan was made do not return to the stock."""
        fields = {"item": self.item, **self.values}
        difference = fields["stock"] - self.before.stock if self.before and "stock" in fields else 0
        if 0 < abs(difference) <= QUANTITY_LIMIT:
            del fields["stock"]
            fields["restock"] = difference
        return fields


class Returning(NamedTuple):
    """An item whose sold units the import may put on sale again. Unknown quantities are None."""

    item: str
    ordered: int | None  # sold or held before the import
    stock: int
    new_stock: int
    new_total: int | None  # including the ordered units


@dataclass(slots=True)
class ImportPlan:
    """The result of comparing a file with the store. `warnings` maps each warning's text to the
    line numbers that it concerns."""

    writes: list[ItemWrite] = field(default_factory=list)
    stock_kept: int = 0
    not_in_file: int = 0
    warnings: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))
    returning: list[Returning] = field(default_factory=list)
    repriced: list[ItemWrite] = field(default_factory=list)  # price changes that may be accidental
    # By item id, the revision (a hash of the item's values) that the store had when the plan was
    # made. It is kept only for items that staff have edited in an exported file.
    revisions: dict[str, str] = field(default_factory=dict)
    rooms: set[str] = field(default_factory=set)  # the items that have or get a capacity
