"""Defines an import's plan: its writes, and the warnings that staff must see first."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from emporium.client.catalog import ReadItem
from emporium.core.contracts.preview.records import Preview
from emporium.core.contracts.rules.limits import QUANTITY_LIMIT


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


@dataclass(slots=True)
class ImportPlan:
    """The result of comparing a file with the store. `warnings` maps each warning's text to the
    line numbers that it concerns."""

    writes: list[ItemWrite] = field(default_factory=list)
    stock_kept: int = 0
    not_in_file: int = 0
    warnings: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))
    changes: list[dict[str, Any]] = field(default_factory=list)  # the writes, as previewed
    preview: Preview = field(default_factory=lambda: Preview([], [], {}))
    # By item id, the revision (a hash of the item's values) that the store had when the plan was
    # made. It is kept for the items that staff have edited in an exported file, and the `counted`.
    revisions: dict[str, str] = field(default_factory=dict)
    markers: dict[str, list[str]] = field(default_factory=dict)  # see `Edits`
    counted: set[str] = field(default_factory=set)  # the other items whose stock the file changes
    sized: set[str] = field(default_factory=set)  # the items that have or get a capacity
    gifts: set[str] = field(default_factory=set)  # their rows turn `deduct_earlier_sales` off
    lines: dict[str, int] = field(default_factory=dict)  # by item id

    def judge(self, preview: Preview) -> None:
        """Keep the preview of the writes, and add its harmful effects to the warnings."""
        self.preview = preview
        for each in preview.effects:
            if each.harmful:
                self.warnings[each.text] = self.lines_of(each.items)

    def lines_of(self, items: Iterable[str]) -> list[int]:
        """The line numbers of those items that are in the file."""
        return sorted(self.lines[name] for name in items if name in self.lines)
