"""Rejects an edit after which nothing would limit an item.

The catalog cannot check that, because it treats NO_OWN_LIMIT as an ordinary capacity, as earlier
releases do. So the frontend reads the item first. Two edits can each be valid alone: one removes a
ticket's `uses`, and the other its own limit. Such an edit is therefore written with the revision
that was read, and the catalog rejects the second. Orders do not change a revision.

That revision becomes part of the request's fingerprint. A retry reads another revision, so the
catalog reports a reused idempotency key, and `repeated_items` recognizes the retry instead.
"""

from typing import Final

from msgspec import to_builtins
from msgspec.structs import astuple

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    FindOutcome,
    ItemList,
    ItemView,
    NoOutcome,
    StockTaken,
    TakeRefused,
)
from emporium.core.contracts.messages.events import CHANGED, ItemBatch, ItemState
from emporium.core.contracts.messages.reports import ItemFigures
from emporium.core.contracts.messages.shop_requests import EditItems, ItemEdit
from emporium.core.contracts.rules.attributes import OCCUPANCY_LEVEL
from emporium.core.contracts.rules.extended import (
    attributes_of,
    batch_of,
    edited_values,
    editing,
    item_values,
)
from emporium.core.contracts.rules.supply_rules import removes_limit
from emporium.core.ledger.received_rows import rows_in
from emporium.core.ledger.records import change_of
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies.representations import item_of
from emporium.roles.frontend.api.bodies.write_requests import check_limit, json_of
from emporium.roles.frontend.api.routes.item_export import pages
from emporium.roles.frontend.api.routes.sales import read_figures
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing import feature_level
from emporium.roles.frontend.routing.permits import single_permit
from emporium.roles.frontend.routing.reading import LEADER_FIRST

_LIMITS: Final = frozenset({"uses", "capacity", "restock"})


async def checked(
    dependencies: FrontendDependencies, write: ChangeItem | EditItems, *, is_batch: bool
) -> ChangeItem | EditItems:
    """Return the write to submit. Raises BadRequest if it would leave an item without a limit."""
    edits = [write] if isinstance(write, ChangeItem) else write.items
    changes = [*map(json_of, edits)]
    names = [each["item"] for each in changes if each.keys() & _LIMITS]
    if not names or not feature_level.known_enabled(dependencies.cluster, OCCUPANCY_LEVEL):
        return write
    async with single_permit():
        views = await _read_views(dependencies, names)
        tickets = [x for x in _removals(write) if x in views and attributes_of(views[x]).uses]
        figures = await _read_revisions(dependencies, tickets)
    views |= {name: each.view for name, each in figures.items()}
    for at, change in enumerate(changes):
        if view := views.get(change["item"]):
            check_limit(to_builtins(item_of(view)), change, f"items[{at}]." if is_batch else "")
    if isinstance(write, ChangeItem) or not figures:
        return write
    guarded = (_at(x, figures[x.item].revision) if x.item in figures else x for x in write.items)
    return batch_of(EditItems(write.request_id, tuple(guarded)))


async def repeated_items(
    dependencies: FrontendDependencies, write: ChangeItem | EditItems
) -> list[ItemView]:
    """The current items, if `write` repeats an applied request that `checked` may have given a
    revision. Otherwise an empty list. The key's ledger row has the items after that request.
    A large batch fills further rows, so its other items are judged by their current values."""
    if isinstance(write, ChangeItem) or not _removals(write):
        return []
    found = await dependencies.reader.ask_async(
        "catalog", FindOutcome(write.request_id), LEADER_FIRST
    )
    if isinstance(found, NoOutcome | TakeRefused):
        return []
    if not isinstance(found, StockTaken):
        raise errors.NotServing("the catalog returned no result")
    row = change_of(rows_in(found)[0][0])
    if not isinstance(row, ItemBatch) or row.action != CHANGED or len(row.items) > len(write.items):
        return []
    names = [each.item for each in write.items]
    async with single_permit():
        views = await _read_views(dependencies, names)
    current = [views[name] for name in names if name in views]
    results: list[ItemState | ItemView] = [*row.items, *current[len(row.items) :]]
    is_same = len(current) == len(names) and all(
        map(_has_values, results, write.items, strict=False)
    )
    return current if is_same else []


def _has_values(item: ItemState | ItemView, edit: ItemEdit) -> bool:
    """Whether the item has the values that the edit sets."""
    own = {name: getattr(item, name) for name in ("item", "title", "topic", "price")}
    return (
        all(getattr(edit, name) in (None, value) for name, value in own.items())
        and edited_values(edit).items() <= item_values(item).items()
    )


def _removals(write: ChangeItem | EditItems) -> list[str]:
    """The items of which the write removes one limit, unless its sender has named a revision.
    Empty if it also changes a stock, because `repeated_items` could not recognize its retry."""
    edits = () if isinstance(write, ChangeItem) else write.items
    if any((each.stock, each.restock) != (None, None) for each in edits):
        return []
    return [x.item for x in edits if removes_limit(json_of(x)) and not attributes_of(x).if_revision]


def _at(edit: ItemEdit, revision: str) -> ItemEdit:
    plain = ItemEdit(*astuple(edit)[: len(ItemEdit.__struct_fields__)])
    return editing(plain, edited_values(edit) | {"if_revision": revision})


async def _read_views(dependencies: FrontendDependencies, names: list[str]) -> dict[str, ItemView]:
    """Unknown items are omitted."""
    views: dict[str, ItemView] = {}
    for page in pages(names):
        answer = (await dependencies.reader.offers_async(tuple(page))).answer
        if answer is None or not isinstance(answer.value, ItemList):
            raise errors.NotServing("the catalog returned no result")
        views |= {each.item: each for each in answer.value.items}
    return views


async def _read_revisions(
    dependencies: FrontendDependencies, names: list[str]
) -> dict[str, ItemFigures]:
    figures: dict[str, ItemFigures] = {}
    for page in pages(names):
        found, _ = await read_figures(dependencies, page, {})
        figures |= {name: each for name in page if isinstance(each := found[name], ItemFigures)}
    return figures
