"""`/v1/sales`: revenue, sales over time, and each item's sales and stock.

Class names and docstrings are published in the OpenAPI document.
"""

from collections.abc import Iterable, Mapping
from typing import Annotated, Final, Literal

from flask import Blueprint
from msgspec import UNSET, Meta, Struct, UnsetType

from emporium.core.contracts.messages.catalog_requests import (
    ItemFound,
    ItemList,
    ItemMissing,
    ItemView,
)
from emporium.core.contracts.messages.reports import (
    CurrentSales,
    FiguresReport,
    FindCurrentSales,
    ItemFigures,
    OccupancyReport,
    ReadFigures,
    ReadOccupancy,
    ReadSales,
    SalesReport,
)
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.extended import item_values
from emporium.core.contracts.rules.limits import ITEM_ID
from emporium.core.http.web import access, web
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.http.web.validation import Parameter, string
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.bodies.representations import item_of
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing import feature_level
from emporium.roles.frontend.routing.permits import single_permit
from emporium.roles.frontend.routing.reading import LEADER_FIRST, Reader

MAX_ITEMS: Final = 25
# The default report of a large catalog is padded to this many items with the catalog's first items.
MIN_ITEMS: Final = 10
ItemIds = Annotated[
    str,
    string(
        f"^{ITEM_ID.pattern}(,{ITEM_ID.pattern}){{0,{MAX_ITEMS - 1}}}$",
        f"must be 1 to {MAX_ITEMS} item ids, separated by commas",
    ),
]
ITEMS: Final = Parameter[str](
    "items",
    "query",
    ItemIds,
    f"The items to report. By default all items if there are at most {MAX_ITEMS}, otherwise the"
    " ten items with the most revenue and the next item to open, chosen at most every 2 s",
)
LAST: Final = Parameter[int](
    "last",
    "query",
    Annotated[int, Meta(ge=1, le=366 * 86_400)],
    "The seconds before now that `series` covers; by default from the first sale to the last",
)
UTC_OFFSET: Final = Parameter[int](
    "utc_offset",
    "query",
    Annotated[int, Meta(ge=-1_440, le=1_440)],
    "Aligns the intervals of `series` with the clock that is this many minutes ahead of UTC",
    0,
)
SELECT: Final = Parameter[str](
    "select",
    "query",
    Literal["current"],
    "Starts a larger catalog's items with up to 10 that are overfull or have uncounted units, the"
    " 20 newest open sales and the next 10 to open (feature level 7). Not allowed with `items`",
)
PARAMETERS: Final = (ITEMS, SELECT, LAST, UTC_OFFSET)


class SalesTotals(Struct):
    """The `revenue` in cents and the `units` of the confirmed orders, and the number of orders in
    each state. `units` excludes the units taken through an item's `uses`."""

    revenue: int
    units: int
    held: int
    confirmed: int
    cancelled: int
    expired: int


class SalesSeries(Struct):
    """The change in `units` and `revenue` during each of up to 101 intervals of `step_seconds` from
    `start`. A cancellation counts when it happens, so values can be negative."""

    start: responses.Timestamp
    step_seconds: int
    units: list[int]
    revenue: list[int]


class ItemSales(Struct):
    """An item's sales. `sold` counts its units in confirmed orders, including units that other
    items took through their `uses`, but not its `deducted_units`.

    `taken` has the units of other items that its held and confirmed orders took. `revision` changes
    with edits and restocks, but not with orders. Both are null below feature level 6. From level 7,
    `occupied` counts the units that held and confirmed orders need of this item, directly or
    through `uses`, even if it has no capacity. `revenue` is read separately from the other fields,
    so they can disagree about the latest orders.
    """

    item: responses.Item
    sold: int
    revenue: int | None
    taken: dict[str, int] | None
    revision: str | None
    occupied: int | UnsetType = UNSET


class Sales(Struct):
    """A sales report. `totals`, `series` and each `revenue` are null while the store counts its
    orders. `progress` then tells how far it has got, from 0 to 1; repeat the request to continue.
    `items` has the selected items and the items that they use. `all_items` is true if `items` is
    the whole catalog. With `select=current`, `open_items` counts all items that are on sale and
    within their sale windows, even if sold out."""

    progress: float
    totals: SalesTotals | None
    series: SalesSeries | None
    items: list[ItemSales]
    all_items: bool
    open_items: int | UnsetType = UNSET


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the sales report route."""
    routes = Blueprint("sales", __name__)
    reader = dependencies.reader

    @routes.get("/v1/sales")
    @async_route
    async def show_sales() -> Reply:
        access.require(dependencies.limits, access.READ)
        query = web.parameters(*(each.name for each in PARAMETERS))
        named, period = ITEMS.read(query), (LAST.read(query), 60 * UTC_OFFSET.read(query))
        if (select := SELECT.read(query)) and named:
            raise errors.BadRequest(SELECT.name, "select cannot be combined with items")

        async def report_on(items: Iterable[str]) -> SalesReport:
            asked = ReadSales(dependencies.clock.stamp_ms(), *period, tuple(items))
            found = await reader.ask_async("order", asked, LEADER_FIRST)
            if not isinstance(found, SalesReport):
                raise errors.NotServing("unexpected response from the order replica")
            return found

        async with single_permit(reader.list_gate):
            first, complete = ({}, False) if named else await _first_items(reader)
            names = named.split(",") if named else list(first)
            current = await _current_sales(reader) if select else None
            leading = current.items if current and not complete else ()
            report = None
            if not named and not complete:
                # The response also has figures for `report.notable`: the best sellers, and the item
                # whose sale starts next.
                report = await report_on([*first, *leading])
                names = list(dict.fromkeys([*report.notable, *names]))
                del names[max(MIN_ITEMS, len(report.notable)) :]
            names = [*leading, *names]
            views, occupied = await read_figures(dependencies, names, first)
            # `read_figures` adds used items, which the first report may not cover.
            if report is None or views.keys() - report.items.keys():
                report = await report_on(views)
        sales = _document(report, views.values(), occupied, all_items=complete)
        if current:
            sales.open_items = current.open_items
        return json_reply(sales, 200, NO_STORE)

    return routes


async def _first_items(reader: Reader) -> tuple[dict[str, ItemView], bool]:
    """The catalog's first `MAX_ITEMS` items, and whether it has no others."""
    answer = (await reader.topic_async("", limit=MAX_ITEMS)).answer
    if answer is None or not isinstance(answer.value, ItemList):
        raise errors.NotServing("the catalog returned no result")
    return {view.item: view for view in answer.value.items}, not answer.next


async def _current_sales(reader: Reader) -> CurrentSales:
    found = await reader.ask_async("catalog", FindCurrentSales(), LEADER_FIRST)
    if not isinstance(found, CurrentSales):
        raise errors.NotServing("the catalog returned no result")
    return found


async def read_figures(
    dependencies: FrontendDependencies, names: list[str], known: dict[str, ItemView]
) -> tuple[Mapping[str, ItemFigures | ItemView], dict[str, int]]:
    """Read the items in `names` and the items that they use. From feature level 6, they are read
    atomically and with their sales figures. Also returns the units that orders occupy, by item,
    which is empty below level 7."""
    for query in (ReadOccupancy, ReadFigures):
        if feature_level.known_enabled(dependencies.cluster, query.min_level):
            break
    else:
        return await _with_used(dependencies.reader, names, known), {}
    found = await dependencies.reader.ask_async("catalog", query(tuple(names)), LEADER_FIRST)
    if isinstance(found, ItemMissing):
        raise errors.NotFound(f"there is no item {found.item}")
    if not isinstance(found, FiguresReport):
        raise errors.NotServing("the catalog returned no result")
    occupied = found.occupied if isinstance(found, OccupancyReport) else {}
    return {each.view.item: each for each in found.items}, occupied


async def _with_used(
    reader: Reader, names: list[str], known: dict[str, ItemView]
) -> dict[str, ItemView]:
    """Read the items in `names`, followed by the items that they use. Items in `known` are not read
    again. Raises NotFound."""
    views: dict[str, ItemView] = {}
    pending = names[::-1]
    while pending:
        if (name := pending.pop()) in views:
            continue
        if (view := known.get(name)) is None:
            answer = (await reader.item_async(name)).answer
            if answer is None and name not in names:
                continue  # disaster recovery can leave `uses` naming an item that was lost
            if answer is None or not isinstance(answer.value, ItemFound):
                raise errors.NotFound(f"there is no item {name}")
            view = answer.value.view
        views[name] = view
        pending[:0] = [used for used, _ in item_values(view)["uses"]]
    return views


def _document(
    report: SalesReport,
    views: Iterable[ItemFigures | ItemView],
    occupied: dict[str, int],
    *,
    all_items: bool,
) -> Sales:
    complete = report.counted == report.rows
    items = []
    for each in views:
        if isinstance(each, ItemFigures):
            entry = ItemSales(item_of(each.view), each.sold, None, each.taken, each.revision)
        else:
            entry = ItemSales(item_of(each), report.items[each.item][0], None, None, None)
        entry.revenue = report.items[entry.item.item][1] if complete else None
        entry.occupied = occupied.get(entry.item.item, UNSET)
        items.append(entry)
    if not complete:
        return Sales(report.counted / report.rows, None, None, items, all_items)
    series = report.series
    units, amounts = map(list, zip(*series.points, strict=True))
    return Sales(
        progress=1.0,
        totals=SalesTotals(report.revenue, report.units, **report.orders),
        series=SalesSeries(time_text(series.start_s * 1000), series.step_s, units, amounts),
        items=items,
        all_items=all_items,
    )
