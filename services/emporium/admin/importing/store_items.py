"""Reads a running store's items with the figures of their orders, and previews changes of them.

An item's *supply* is the total of all units that it has received. Restocks change it, but orders do
not.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from functools import cached_property
from http import HTTPStatus
from typing import Any, Final, NamedTuple

from emporium.admin.items.item_users import read_users
from emporium.admin.items.responses import require_field
from emporium.client._paths import path_to
from emporium.client.catalog import ReadItem, item_from, stock_of, with_numbers
from emporium.client.http_client import Client, StoreError
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.preview.prediction import Fields, Item
from emporium.core.contracts.preview.preview import affecting_users, preview
from emporium.core.contracts.preview.records import Preview
from emporium.core.contracts.rules.attributes import ItemAttributes
from emporium.core.ledger.item_export import supply_of

_PAGE_ITEMS: Final = 25  # the limit of /v1/sales
_AUDIT_S: Final = 5.0
_FIELDS: Final = tuple(
    each.name for each in fields(ReadItem) if each.name not in {"cached", "commit_index"}
)


class Version(NamedTuple):
    """An item's current state in the store, with its figures from /v1/sales."""

    item: ReadItem
    ordered: int  # held and confirmed units
    revision: str = ""  # empty below feature level 6
    occupied: int = 0  # 0 below feature level 7
    taken: Mapping[str, int] | None = None

    @property
    def supply(self) -> int:
        """The item's supply, which sales and cancellations do not change."""
        return supply_of(stock_of(self.item), self.ordered, deducted(self.item))


Versions = Callable[[list[str]], Mapping[str, Version]]
Supply = Callable[[ReadItem], int | None]
"""Returns an item's supply, if known. Unlike `Versions`, it is cheap to call for every item."""


class StoreItems:
    """Reads items from a store, `with_numbers`. `on_read` reports the progress of `versions`.
    Raises StoreError."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self.on_read: Callable[[int, int], None] = lambda _done, _total: None

    def all(self) -> dict[str, ReadItem]:
        """Every item of the store, by id."""
        return {each.item: with_numbers(each) for each in self._client.items()}

    def related(self, change: Fields) -> dict[str, ReadItem]:
        """At least the items that a preview of this change needs. Its own item need not exist."""
        items: dict[str, ReadItem] = {}

        def look_up(wanted: Iterable[str]) -> None:
            for name in {*wanted} - items.keys():
                found = self._client.get(path_to("/v1/items/{}", name))
                if found.get("status") != HTTPStatus.NOT_FOUND:
                    require_field(found, "stock", f"cannot read item {name}")
                    items[name] = _item(found)
                    look_up(items[name].uses or ())

        look_up({change["item"], *(change.get("uses") or ())})
        known = {name: Item(fields_in(each)) for name, each in items.items()}
        if shared := affecting_users(known, [change]):
            users = read_users(self._client, sorted(shared))
            items |= {each.item: with_numbers(each) for each in users}
            look_up(used for each in [*items.values()] for used in each.uses or ())
        return items

    def _pages(self, route: str, deadline_s: float | None = None, **query: object) -> Iterator[Any]:
        page = self._client.get(path_to(route, **query), deadline_s)
        yield page
        while after := page.get("next"):
            yield (page := self._client.get(path_to(route, **query, after=after), deadline_s))

    @cached_property
    def _supplied(self) -> dict[str, int]:
        units: dict[str, int] = {}
        with suppress(StoreError):
            for page in self._pages("/v1/audit", _AUDIT_S, limit=1000):
                for each in page.get("items", ()):
                    units[each["item"]] = each["first"] + each["restocked"] + each["sold"]
        return units

    def supply(self, item: ReadItem) -> int | None:
        """The item's supply as of the first call, or None if the store's audit has failed."""
        units = self._supplied.get(item.item)
        return None if units is None else units + deducted(item)

    def versions(self, names: list[str]) -> dict[str, Version]:
        """The versions of these items, by id."""
        found = {}
        for entry in sales_of(self._client, names):
            item = _item(entry["item"])
            figures = entry["revision"] or "", entry.get("occupied", 0), entry["taken"]
            found[item.item] = Version(item, entry["sold"] + item.held, *figures)
            self.on_read(len(found), len(names))
        return found


def _item(document: Fields) -> ReadItem:
    return with_numbers(item_from(document))


def judged(
    stored: Mapping[str, ReadItem],
    changes: Sequence[Fields],
    versions: Versions,
    supply: Supply | None = None,
) -> Preview:
    """Preview the changes. Orders are counted only where they matter, so that a sale can be closed
    while the order group is down. `supply` spares the calls of `versions` for most items."""
    changed = {each["item"]: each for each in changes}

    def having(*wanted: str) -> list[str]:
        return [x for x, each in changed.items() if x in stored and each.keys() & wanted]

    def with_used(names: set[str]) -> set[str]:
        return names | {used for name in names & stored.keys() for used in stored[name].uses or ()}

    names = with_used({*changed, *(used for each in changes for used in each.get("uses") or ())})
    users = {name for name, each in stored.items() if each.uses and each.uses.keys() & names}
    exact, counted = having("uses", "capacity"), having("title", "stock")
    resized = {*having("capacity", "restock")}
    counted += [
        x for x in users if not has_capacity(stored[x]) and (stored[x].uses or {}).keys() & resized
    ]
    items = {x: Item(fields_in(stored[x])) for x in sorted(with_used(users) | names) if x in stored}
    for name in counted:
        if supply and (units := supply(stored[name])) is not None:
            ordered = max(0, units - stock_of(stored[name]) - deducted(stored[name]))
            items[name] = Item(items[name].fields, ordered)
    for name, each in versions(exact if supply else [*{*exact, *counted}]).items():
        items[name] = Item(fields_in(each.item), each.ordered, each.taken, each.occupied)
    return preview(items, changes, int(1000 * time.time()))


def fields_in(item: ReadItem) -> dict[str, Any]:
    """The item's fields in the API's JSON form, without those that are null."""
    return {name: value for name in _FIELDS if (value := getattr(item, name)) is not None}


def level_of(client: Client) -> int:
    """The store's feature level, or 0 if it is unknown. Raises StoreError."""
    return client.get("/v1/cluster").get("feature_level") or 0


def has_capacity(item: ReadItem | None) -> bool:
    """Whether the item exists, and has a capacity instead of a stock."""
    return item is not None and item.capacity is not None


def as_file_items(stored: Mapping[str, ReadItem]) -> list[InitialItem]:
    """The items in the form of a file's, with only the rules that identify rooms and tickets."""

    def converted(x: ReadItem) -> InitialItem:
        rules = ItemAttributes(capacity=x.capacity, uses=tuple((x.uses or {}).items()))
        return InitialItem(
            x.item, stock_of(x), x.price, x.topic, x.title, x.on_sale, attributes=rules
        )

    return [*map(converted, stored.values())]


def deducted(item: ReadItem) -> int:
    """The number of units that the store has deducted from the item's stock for earlier orders."""
    return item.deducted_units or 0


def sales_of(client: Client, names: list[str]) -> Iterator[dict[str, Any]]:
    """The entries of /v1/sales for these items. Raises StoreError."""
    for start in range(0, len(names), _PAGE_ITEMS):
        page = names[start : start + _PAGE_ITEMS]
        report = client.get(path_to("/v1/sales", items=",".join(page)))
        require_field(report, "items", "cannot count the earlier orders")
        yield from report["items"][: len(page)]
