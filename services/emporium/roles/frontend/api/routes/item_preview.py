"""The read-only routes that tell what item writes would do, and whether they have been applied.

Class names and docstrings are published in the OpenAPI document.
"""

from collections.abc import Iterable
from typing import Any, Final

from flask import Blueprint
from msgspec import Struct

from emporium.core.contracts.messages.catalog_requests import (
    FindOutcome,
    NoOutcome,
    StockTaken,
    TakeRefused,
)
from emporium.core.contracts.messages.reports import ItemFigures, ReadSales, SalesReport
from emporium.core.contracts.preview.prediction import Item
from emporium.core.contracts.preview.preview import affecting_users, needing_orders, preview
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.attributes import EARLIER_SALES_LEVEL
from emporium.core.contracts.rules.supply_rules import DEDUCT
from emporium.core.http.web import access, web
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.ledger.received_rows import rows_in
from emporium.core.ledger.records import places_order
from emporium.core.ops import errors
from emporium.core.replication.feature_levels import levels
from emporium.roles.frontend.api.bodies import fields, write_requests
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.routes.item_edits import item_fields, read_items
from emporium.roles.frontend.api.routes.item_export import pages
from emporium.roles.frontend.api.routes.sales import read_figures
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.permits import single_permit
from emporium.roles.frontend.routing.reading import LEADER_FIRST

ROUTE: Final = "/v1/item-preview"
_BATCHES: Final = ("create", "change")
_Changes = list[dict[str, Any]]


class ItemWriteState(Struct):
    """`position` is the write's place in the ledger, or null if no batch has succeeded with this
    key. A later write has a higher position."""

    position: int | None


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the routes, which require the read token."""
    routes = Blueprint("item_preview", __name__)
    reader, cluster = dependencies.reader, dependencies.cluster

    @routes.post(ROUTE)
    @async_route
    async def preview_items() -> Reply:
        access.require(dependencies.limits, access.READ)
        web.parameters()
        body = write_requests.batch_document(dependencies.limits, _BATCHES, *_BATCHES)
        created, edits = _proposed(body)
        beats = (each for role in GROUPS for each in cluster.heartbeats(role))
        level = max(map(levels.of_heartbeat, beats), default=0)
        new = {each["item"] for each in created}
        used = {name for each in created + edits for name in each.get("uses") or ()}
        async with single_permit(reader.list_gate):
            if repeated := new & (await read_items(dependencies, new)).keys():
                raise errors.BadRequest("item", f"item {min(repeated)} already exists")
            items = await _read(dependencies, used - new | {x["item"] for x in edits}, level)
            views = await reader.users(affecting_users(items, created + edits))
            users = {x.item: Item(item_fields(x)) for x in views if x.item not in items}
            others = {name for each in users.values() for name in each["uses"] or ()}
            found = await read_items(dependencies, others - items.keys())
            users |= await _read(dependencies, {*needing_orders(users, items, edits)}, level)
            items = {name: Item(each) for name, each in found.items()} | users | items
        for at, change in enumerate(edits):
            before, prefix = {**items[change["item"]].fields}, f"items[{at}]."
            write_requests.check_nulls(before, body["change"][at], prefix)
            write_requests.check_limit(before, change, prefix)
        if level >= EARLIER_SALES_LEVEL:
            stored = {name: each.fields for name, each in items.items()}
            write_requests.check_choices(stored, edits, is_batch=True)
        result = preview(items, created + edits, dependencies.clock.stamp_ms())
        return json_reply(result, 200, NO_STORE)

    @routes.get("/v1/item-writes/<request_id>")
    @async_route
    async def find_item_write(request_id: str) -> Reply:
        access.require(dependencies.limits, access.READ)
        web.parameters()
        query = FindOutcome(fields.KEY_IN_PATH.parse(request_id))
        found, position = await reader.ask_async("catalog", query, LEADER_FIRST), None
        if isinstance(found, StockTaken):
            row = rows_in(found)[0][0]
            position = None if places_order(row) else row.number
        elif not isinstance(found, NoOutcome | TakeRefused):
            raise errors.NotServing("the catalog returned no result")
        return json_reply(ItemWriteState(position), 200, NO_STORE)

    return routes


def _proposed(body: dict[str, Any]) -> tuple[_Changes, _Changes]:
    """Parse the body's new items and edits as their own routes would. Raises BadRequest."""
    new, edits = ({"items": body.get(name, [])} for name in _BATCHES)
    created = write_requests.new_items("preview", new).items if new["items"] != [] else ()
    changed = write_requests.item_changes("preview", edits).items if edits["items"] != [] else ()
    new_items = [*map(write_requests.json_of, created)]
    for each in new_items:
        if each.get(DEDUCT) is False:  # stored like an omitted field, so the edits cannot see it
            del each[DEDUCT]
    return new_items, [*map(write_requests.json_of, changed)]


async def _read(
    dependencies: FrontendDependencies, wanted: Iterable[str], level: int
) -> dict[str, Item]:
    """Read these items and the items that they use. Raises NotFound."""
    items, names = {}, sorted(wanted)
    for page in pages(names):
        found, occupied = await read_figures(dependencies, page, {})
        sold: dict[str, tuple[int, int]] = {}
        if level == ReadSales.min_level:  # only the order group has the figures at this level
            query = ReadSales(dependencies.clock.stamp_ms(), 0, 0, tuple(found))
            report = await dependencies.reader.ask_async("order", query, LEADER_FIRST)
            sold = report.items if isinstance(report, SalesReport) else {}
        for name, each in found.items():
            if isinstance(each, ItemFigures):
                ordered = each.sold + each.view.held
                items[name] = Item(item_fields(each.view), ordered, each.taken, occupied.get(name))
            else:
                item = Item(item_fields(each))
                items[name] = Item(item.fields, sold[name][0] + item["held"]) if sold else item
    return items
