"""The steps before an edit of items that depend on the items' current values."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import batched
from typing import Final, NamedTuple

from msgspec import structs, to_builtins

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    FindOutcome,
    ItemFound,
    ItemList,
    ItemView,
    NoOutcome,
    StockTaken,
    TakeRefused,
)
from emporium.core.contracts.messages.offers import ReadOffers
from emporium.core.contracts.messages.reports import ItemFigures
from emporium.core.contracts.messages.shop_requests import (
    CreateItems,
    EditItems,
    ItemEdit,
    ItemsWritten,
)
from emporium.core.contracts.rules.attributes import EARLIER_SALES_LEVEL
from emporium.core.contracts.rules.extended import attributes_of, batch_of, edited_values, editing
from emporium.core.contracts.rules.item_rules import first_problem
from emporium.core.contracts.rules.shop_limits import MAX_EDITED_ITEMS
from emporium.core.contracts.rules.still_selling import WINDOW, idle_windows
from emporium.core.contracts.rules.supply_rules import DEDUCT, starts_deducting
from emporium.core.ops import errors
from emporium.core.ops.random_ids import new_request_id
from emporium.roles.frontend.api.bodies.representations import item_of
from emporium.roles.frontend.api.bodies.write_requests import (
    Document,
    check_choices,
    check_limit,
    check_nulls,
    json_of,
    removable_nulls,
)
from emporium.roles.frontend.api.routes.item_export import pages
from emporium.roles.frontend.api.routes.sales import read_figures
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.feature_level import known_enabled
from emporium.roles.frontend.routing.permits import single_permit
from emporium.roles.frontend.routing.reading import LEADER_FIRST

_LIMITS: Final = frozenset({"uses", "capacity", "restock"})


class Deductions(NamedTuple):
    """The items for which an edit needs `deduct`. If the catalog is expected to reject the edit,
    they are `after` it, so that the rejection changes nothing."""

    before: Sequence[str] = ()
    after: Sequence[str] = ()


async def check(
    dependencies: FrontendDependencies,
    write: ChangeItem | EditItems,
    bodies: Sequence[Document],
    *,
    is_batch: bool,
) -> Deductions:
    """Check a write against the items. `bodies` has its changes as they were sent. Raises
    BadRequest and NotServing."""
    edits = [write] if isinstance(write, ChangeItem) else write.items
    changes, names = [*map(json_of, edits)], set[str]()
    counts = known_enabled(dependencies.cluster, EARLIER_SALES_LEVEL)
    for change, body in zip(changes, bodies, strict=True):
        if removable_nulls(body) or (counts and change.keys() & _LIMITS):
            names |= {change["item"], *(change.get("uses") or ())}
    if not names:
        return Deductions()
    async with single_permit():
        items = await read_items(dependencies, names)
    deducting = starts_deducting(items, changes) if counts else []
    try:
        for at, (edit, change, body) in enumerate(zip(edits, changes, bodies, strict=True)):
            prefix = f"items[{at}]." if is_batch else ""
            if before := items.get(change["item"]):
                check_nulls(before, body, prefix)
                check_limit(before, change, prefix)
            if change["item"] in deducting and attributes_of(edit).if_revision:
                _ask_for_choice(prefix + DEDUCT)
        if counts:
            check_choices(items, changes, is_batch=is_batch)
    except errors.BadRequest:
        # The items may have changed since the first attempt, whose response a retry must get.
        if not await _is_used(dependencies, write.request_id):
            raise
        return Deductions()
    if not deducting or isinstance(write, ChangeItem):
        return Deductions()
    async with single_permit():
        if await _is_used(dependencies, write.request_id):
            return Deductions()
        will_fail = await _will_fail(dependencies, write.items)
    return Deductions(after=deducting) if will_fail else Deductions(before=deducting)


async def check_windows(
    dependencies: FrontendDependencies,
    write: ChangeItem | CreateItems | EditItems,
    *,
    is_batch: bool,
) -> None:
    """Reject a write with one of the `idle_windows`. Raises BadRequest and NotServing."""
    changes = [*map(json_of, [write] if isinstance(write, ChangeItem) else write.items)]
    if not (names := {each["item"] for each in changes if any(map(each.get, WINDOW))}):
        return
    async with single_permit():
        items = await read_items(dependencies, names)
        items |= {each.item: item_fields(each) for each in await dependencies.reader.users(names)}
        idle = next(idle_windows(items, changes), None)
        if idle is None or await _is_used(dependencies, write.request_id):
            return
    at, name = idle
    field = f"items[{at}].{name}" if is_batch else name
    raise errors.BadRequest(
        field,
        f"{field} stops only direct orders, and {changes[at]['item']} is not on sale; set it on the"
        " tickets that use the item, or also set on_sale",
    )


async def _is_used(dependencies: FrontendDependencies, key: str) -> bool:
    """Whether the catalog has an outcome for this key, and so will write nothing."""
    found = await dependencies.reader.ask_async("catalog", FindOutcome(key), LEADER_FIRST)
    if not isinstance(found, NoOutcome | StockTaken | TakeRefused):
        raise errors.NotServing("the catalog returned no result")
    return not isinstance(found, NoOutcome)


async def _will_fail(dependencies: FrontendDependencies, edits: Sequence[ItemEdit]) -> bool:
    """Whether the items that the edits name show that the catalog will reject them."""
    names = {each.item for each in edits}
    names.update(used for each in edits for used, _ in attributes_of(each).uses)
    figures: dict[str, ItemFigures] = {}
    try:
        for page in pages(sorted(names)):
            found, _ = await read_figures(dependencies, page, {})
            figures |= {name: x for name, x in found.items() if isinstance(x, ItemFigures)}
    except errors.NotFound:
        return True
    stored = {name: attributes_of(each.view) for name, each in figures.items()}
    written = {x.item: structs.replace(stored[x.item], **edited_values(x)) for x in edits}
    for edit in edits:
        item, capacity = figures[edit.item], written[edit.item].capacity
        is_outdated = (seen := attributes_of(edit).if_revision) and seen != item.revision
        units = (item.view.stock if capacity is None else capacity) + (edit.restock or 0)
        if is_outdated or units < 0 or None not in (capacity, edit.stock):
            return True
    return first_problem(written, stored.get) is not None


def _ask_for_choice(field: str) -> None:
    """`deduct` would change the revision that the edit requires."""
    rule = "must be true or false beside if_revision, because another item starts to use this one"
    raise errors.BadRequest(field, f"{field} {rule}")


def deduct(dependencies: FrontendDependencies, names: Sequence[str]) -> None:
    """Set `deduct_earlier_sales` on these items. That moves no units until the edit follows.

    It is a separate write, because a retry of the edit finds it set already, and must still send
    the same request as its first attempt. Raises NotServing."""
    for page in batched(names, MAX_EDITED_ITEMS, strict=False):
        edits = tuple(editing(ItemEdit(name), {DEDUCT: True}) for name in page)
        write = batch_of(EditItems(key := new_request_id(), edits))
        outcome = None
        with suppress(errors.ServiceError):  # the edit itself has definitely not been written
            outcome, _ = dependencies.writer.submit("catalog", write, key, in_turn=False)
        if not isinstance(outcome, ItemsWritten):
            raise errors.NotServing(f"the catalog did not confirm {DEDUCT} for the used items")


async def read_items(
    dependencies: FrontendDependencies, names: Iterable[str]
) -> dict[str, Document]:
    """The `item_fields` of at least those of the items that exist."""
    reader, views = dependencies.reader, list[ItemView]()
    if known_enabled(dependencies.cluster, ReadOffers.min_level):
        for page in pages(sorted(names)):
            read = (await reader.offers_async(tuple(page))).answer
            if read is None or not isinstance(read.value, ItemList):
                raise errors.NotServing("the catalog returned no result")
            views += read.value.items
    else:
        for name in names:
            read = (await reader.item_async(name)).answer
            if read is not None and isinstance(read.value, ItemFound):
                views.append(read.value.view)
    return {each.item: item_fields(each) for each in views}


def item_fields(view: ItemView) -> Document:
    """The item as in a response, but with its stored stock and capacity instead of null."""
    fields: Document = to_builtins(item_of(view))
    if fields["stock"] is None:
        fields |= {"stock": view.stock, "capacity": attributes_of(view).capacity}
    return fields
