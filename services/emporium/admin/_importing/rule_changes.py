"""Builds an import's warnings about the titles and sale rules that it changes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from emporium.client.catalog import ReadItem
from emporium.contracts._rules.attribute_kinds import time_text
from emporium.contracts._rules.attributes import ITEM_ATTRIBUTES

CLOSES: Final = "the import closes a running sale"
_OPENS: Final = "the import opens a sale"


def retitled(name: str) -> str:
    """The warning for changing the title of an item that may have orders."""
    return (
        f"any existing orders of {name} show the new title too; if this is a new event, change the"
        " title back, and give the event a new ID with `emporium add-item`"
    )


def rule_changes(
    before: ReadItem, values: Mapping[str, Any], has_sales: Callable[[ReadItem], bool]
) -> Iterator[str]:
    """Warn if the item's sale opens or closes, if a sale rule (an attribute such as the limit per
    customer) is cleared, or if a rule or the title changes although the item has orders."""
    if "title" in values and (before.held or has_sales(before)):
        yield retitled("the item")
    changed = [each.name for each in ITEM_ATTRIBUTES if each.name in values]
    if not changed:
        return
    old = {each.name: getattr(before, each.name) for each in ITEM_ATTRIBUTES}
    if toggles := _is_open(old) != _is_open({**old, **values}):
        yield CLOSES if _is_open(old) else _OPENS
    for name in changed:
        if toggles and name == "on_sale":
            continue
        # Use `is`, because `0 == False`, and setting a capacity to 0 does not clear it.
        if values[name] is None or values[name] is False:
            yield f"the import clears {name}"
        elif name == "on_sale":
            yield "the import sets on_sale, so the item will sell during its sale window"
        elif before.held or has_sales(before):
            yield f"the import changes {name} of an item with sales or holds"


def _is_open(item: Mapping[str, Any]) -> bool:
    now = time_text(int(1000 * time.time()))  # this format sorts by time
    start, end = item["sale_starts_at"], item["sale_ends_at"]
    return bool(item["on_sale"]) and (not start or start <= now) and (not end or now < end)
