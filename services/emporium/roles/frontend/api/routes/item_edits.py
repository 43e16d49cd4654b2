"""The steps before an edit of items that depend on the items' current values."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import batched
from typing import Final

from msgspec import to_builtins

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    FindOutcome,
    ItemFound,
    ItemList,
    ItemView,
    NoOutcome,
)
from emporium.core.contracts.messages.offers import ReadOffers
from emporium.core.contracts.messages.shop_requests import EditItems, ItemEdit, ItemsWritten
from emporium.core.contracts.rules.attributes import EARLIER_SALES_LEVEL
from emporium.core.contracts.rules.extended import attributes_of, batch_of, editing
from emporium.core.contracts.rules.shop_limits import MAX_EDITED_ITEMS
from emporium.core.contracts.rules.supply_rules import DEDUCT, starts_deducting
from emporium.core.ops import errors
from emporium.core.ops.random_ids import new_request_id
from emporium.roles.frontend.api.bodies.representations import item_of
from emporium.roles.frontend.api.bodies.write_requests import (
    Document,
    check_limit,
    check_nulls,
    json_of,
    removable_nulls,
)
from emporium.roles.frontend.api.routes.item_export import pages
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.feature_level import known_enabled
from emporium.roles.frontend.routing.permits import single_permit
from emporium.roles.frontend.routing.reading import LEADER_FIRST

_LIMITS: Final = frozenset({"uses", "capacity", "restock"})


async def check(
    dependencies: FrontendDependencies,
    write: ChangeItem | EditItems,
    bodies: Sequence[Document],
    *,
    is_batch: bool,
) -> list[str]:
    """Check a write against the items, and return those for which `deduct` must be called first.
    `bodies` has its changes as they were sent. Raises BadRequest."""
    edits = [write] if isinstance(write, ChangeItem) else write.items
    changes, names = [*map(json_of, edits)], set[str]()
    counts = known_enabled(dependencies.cluster, EARLIER_SALES_LEVEL)
    for change, body in zip(changes, bodies, strict=True):
        if removable_nulls(body) or (counts and change.keys() & _LIMITS):
            names |= {change["item"], *(change.get("uses") or ())}
    if not names:
        return []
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
    except errors.BadRequest:
        # The items may have changed since the first attempt, whose response a retry must get.
        query = FindOutcome(write.request_id)
        found = await dependencies.reader.ask_async("catalog", query, LEADER_FIRST)
        if isinstance(found, NoOutcome):
            raise
        return []
    return deducting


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
