"""`/v1/availability`: how many units an order could get now, or why it would get none."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Annotated, Final, Literal, cast

from flask import Blueprint
from msgspec import Meta, Struct

from emporium.core.contracts.messages.catalog_requests import ItemDetails
from emporium.core.contracts.messages.offers import Offers
from emporium.core.contracts.rules.extended import attributes_of
from emporium.core.http.web import documents, web
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply
from emporium.core.http.web.validation import Parameter
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.bodies.read_responses import read_reply
from emporium.roles.frontend.api.bodies.representations import timestamp
from emporium.roles.frontend.api.routes.sales import ItemIds
from emporium.roles.frontend.dependencies import FrontendDependencies

ROUTE: Final = "/v1/availability"
ITEMS: Final = Parameter[str]("items", "query", ItemIds, "Item ids, separated by commas")

Reason = Literal["out_of_stock", "not_on_sale", "sale_not_started", "sale_ended"]


class Availability(Struct):
    """The units that an order of only this item could get at some instant during the request,
    ignoring purchase limits. Nothing is reserved. If `available` is 0, `reason` says why.
    `may_return` is true if the item is out of stock, but would be available if the holds on it and
    on the items that it uses were released."""

    item: str
    available: Annotated[int, Meta(ge=0)]
    price: responses.Cents
    reason: Reason | None
    may_return: bool
    sale_starts_at: responses.Timestamp | None
    sale_ends_at: responses.Timestamp | None


class AvailabilityList(Struct):
    """The requested items, in the order of the request."""

    items: list[Availability]


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the availability route."""
    routes = Blueprint("availability", __name__)

    @routes.get(ROUTE)
    @async_route
    async def show_availability() -> Reply:
        started = dependencies.clock.now_ms()
        named = ITEMS.parse(web.parameters(ITEMS.name).get(ITEMS.name, ""))
        names = tuple(dict.fromkeys(named.split(",")))
        read = await dependencies.reader.offers_async(names)
        return read_reply(dependencies, read, partial(_encoded, names), ROUTE, started)

    return routes


def _encoded(names: Sequence[str], offers: object) -> bytes:
    return documents.encode_struct(AvailabilityList(availability(names, cast("Offers", offers))))


def availability(names: Sequence[str], offers: Offers) -> list[Availability]:
    """Compute how many units of each item in `names` can be ordered, by the same logic that the
    catalog applies to orders (`catalog/orders/sale_rule.py`). Raises NotFound."""
    items = {each.item: cast("ItemDetails", each) for each in offers.items}
    if unknown := [name for name in names if name not in items]:
        raise errors.NotFound(f"there is no item {unknown[0]}")
    return [_of_item(items[name], items, offers.stamp) for name in names]


def _of_item(item: ItemDetails, items: Mapping[str, ItemDetails], stamp: int) -> Availability:
    rules = attributes_of(item)
    available, may_return = 0, False
    reason: Reason | None = None
    # After disaster recovery, the ledger can end in the middle of a batch of item changes. `uses`
    # may then name an item that is missing, or that uses other items itself, which is not allowed.
    invalid = any(used not in items or attributes_of(items[used]).uses for used, _ in rules.uses)
    if invalid or not item.on_sale:
        reason = "not_on_sale"
    elif stamp < rules.sale_starts_at:
        reason = "sale_not_started"
    elif 0 < rules.sale_ends_at <= stamp:
        reason = "sale_ended"
    else:
        needs = [(item, 1), *[(items[used], units) for used, units in rules.uses]]
        available = min([each.stock // units for each, units in needs])
        if not available:
            reason = "out_of_stock"
            may_return = all(_unsold(each, item.held * units) >= units for each, units in needs)
    start, end = (
        timestamp(at) if at else None for at in (rules.sale_starts_at, rules.sale_ends_at)
    )
    return Availability(item.item, available, item.price, reason, may_return, start, end)


def _unsold(item: ItemDetails, wanted_held: int) -> int:
    """Return the stock that `item` would have if all holds were released. `item` is either the item
    that the client requested, or an item that the requested item uses.

    If `item` has a capacity, `item.held` can be too low: it omits holds that were placed before a
    change of `uses` assigned them to this item. `wanted_held` is therefore used as a lower bound.
    It is the number of units of `item` that the holds on the requested item need.
    """
    rules = attributes_of(item)
    if rules.capacity is None:
        return item.stock + item.held
    return item.stock - rules.uncounted_units + max(item.held, wanted_held)
