"""Predicts how many units the earlier orders of items will lack after a change of `uses`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from http import HTTPStatus
from typing import Any, Final

from emporium.client.http_client import Client, ReadItem, StoreError

DEDUCT: Final = "deduct_earlier_sales"
_PAGE_ITEMS: Final = 25  # the limit of /v1/sales


def added_shortfall(client: Client, uses: Mapping[str, Mapping[str, int]]) -> Counter[str]:
    """By used item, how many more units are lacking once existing items have these `uses`. Below
    feature level 6, it assumes that none are lacking now. Raises StoreError."""
    added: Counter[str] = Counter()
    for entry in _sales(client, list(uses)):
        item = entry["item"]
        ordered = entry["sold"] + item["held"]
        before, after = (
            Counter({used: units * ordered for used, units in each.items()})
            for each in (item.get("uses", {}), uses[item["item"]])
        )
        taken = before if entry.get("taken") is None else Counter(entry["taken"])
        added.update(after - taken)
        added.subtract(before - taken)
    return added


def deducted(item: ReadItem) -> int:
    """The units that have left the item's stock for earlier orders."""
    return getattr(item, "deducted_units", None) or 0


def returning(used: Mapping[str, Any], added: int) -> int:
    """How many deducted units return to the stock. The arguments are those of `notice`."""
    if not used.get(DEDUCT):
        return used.get("deducted_units") or 0
    return max(0, -added - (used.get("uncounted_units") or 0))


def notice(used: Mapping[str, Any], added: int) -> str:
    """What staff must know about a used item with these fields and its `added_shortfall`, if
    anything."""
    returned = returning(used, added)
    name, stock = used["item"], used["stock"] + returned
    lacking = (used.get("uncounted_units") or 0) + returned + added
    if lacking <= 0:
        text = f"earlier orders lose {returned:,} of the units of {name}, which can be sold again"
        return text if returned else ""
    text = f"earlier orders have not taken {lacking:,} of the units of {name} that they need"
    if lacking > stock:
        text += f", so it is overfull by {lacking - stock:,}"
    if used.get(DEDUCT):
        return f"{text}; the store deducts them from its stock"
    command = f"emporium edit-item {name} --deduct-earlier-sales"
    return f"{text}; they can be sold again until you pass --deduct or run `{command}`"


def _sales(client: Client, names: list[str]) -> Iterator[dict[str, Any]]:
    for start in range(0, len(names), _PAGE_ITEMS):
        page = names[start : start + _PAGE_ITEMS]
        report = client.get(f"/v1/sales?items={','.join(page)}")
        if report.get("status") == HTTPStatus.CONFLICT:  # below feature level 5, nothing is used
            return
        if "items" not in report:
            raise StoreError(f"cannot count the earlier orders: {report.get('detail')}")
        yield from report["items"][: len(page)]
