"""Decides whether a response is correct in a given state of the shop model."""

from collections.abc import Iterable
from dataclasses import replace
from itertools import islice

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    OUT_OF_STOCK,
    QueryItem,
    QueryTopic,
)
from emporium.core.contracts.messages.events import RELEASED, ItemState
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.shop_requests import ExplainedRejection
from emporium.core.contracts.rules.extended import attributes_of
from emporium.lab.checkers.shop_history import (
    Call,
    KeyedWrite,
    Page,
    Read,
    ReadAvailability,
    ReadEvents,
    ReadStock,
    SeenAvailability,
    SeenOrder,
)
from emporium.lab.checkers.shop_model import ShopModel, awaited_successor

_REASONS_WITH_VALUE = (OUT_OF_STOCK, shop.PRICE_CHANGED, shop.CUSTOMER_LIMIT, shop.HOLD_LIMIT)
_CLOSED = {0: shop.NOT_ON_SALE, shop.TOO_EARLY: "sale_not_started", shop.TOO_LATE: "sale_ended"}


def fits(model: ShopModel, call: Call, position: int) -> bool:
    """Whether the call's response is correct in the state after `position` feed events. For a
    write, that state must already include the write's effect."""
    request, response = call.request, call.response
    if isinstance(request, Read | ReadAvailability | ReadStock):
        return _any_read_fits(model, request, response, position)
    if isinstance(request, shop.SettleOrder):
        order = model.orders.get(request.number, position)
        if order is None:
            return response == Page(())
        unmet = order.state != getattr(request, "if_state", order.state)
        return response == order and (
            order.state in (request.state, *RELEASED) or order.side != BUY or unmet
        )
    if isinstance(response, shop.Rejection):
        return _justified(model, request, response, position)
    if isinstance(response, SeenOrder):
        order = model.orders.get(response.number, position)
        # The response to a plain purchase has no `replaced_by`, so ignore that field.
        if order and isinstance(request, Purchase):
            order = replace(order, replaced_by=0)
        return order is not None and order == replace(response, state=response.state or order.state)
    return (
        isinstance(request, shop.CreateItems | shop.EditItems)
        and isinstance(response, Page)
        and response.values == tuple(model.items.get(each.item, position) for each in request.items)
    )


def _any_read_fits(
    model: ShopModel, request: Read | ReadAvailability | ReadStock, seen: object, position: int
) -> bool:
    if isinstance(request, ReadStock):
        found = model.items.get(request.item, position)
        return 0 < position <= model.legacy or (found is not None and found.stock == seen)
    if not isinstance(request, ReadAvailability):
        return isinstance(seen, Page) and _read_fits(model, request, seen, position)
    item = model.items.get(request.item, position)
    if item is None or not isinstance(seen, SeenAvailability):
        return item is None and seen == Page(())
    return _availability_fits(model, item, seen, position)


def _availability_fits(
    model: ShopModel, item: ItemState, seen: SeenAvailability, position: int
) -> bool:
    """Whether exactly `seen.available` units can be ordered. If that is 0, an order must fail with
    `seen.reason`."""

    def reasons(quantity: int) -> set[str]:
        cart = shop.PlaceOrder("", (shop.CartLine(item.item, quantity),))
        return {
            _CLOSED[each.value] if each.reason == shop.NOT_ON_SALE else each.reason
            for each in model.rejections_between(cart, position, (seen.at, seen.at))
        } - {shop.CUSTOMER_REQUIRED}

    may_return = seen.reason == OUT_OF_STOCK and all(
        (each := model.items.get(name, position))
        and _without_holds(each, item.held * units) >= units
        for name, units in ((item.item, 1), *attributes_of(item).uses)
    )
    if seen.price not in (None, item.price) or seen.may_return not in (None, may_return):
        return False
    if not seen.available:
        return seen.reason in reasons(1)
    return not (seen.reason or reasons(seen.available)) and bool(reasons(seen.available + 1))


def _without_holds(item: ItemState, seats_held: int) -> int:
    """The stock that `item` would have if all holds ended.

    For example, if `item` is a hall, `seats_held` is the number of its seats that holds of the
    requested ticket occupy. `item.held` omits these seats if the ticket began to use the hall only
    after the holds were placed.
    """
    if attributes_of(item).capacity is None:
        return item.stock + item.held
    return item.stock - attributes_of(item).uncounted_units + max(item.held, seats_held)


def _justified(model: ShopModel, request: KeyedWrite, seen: shop.Rejection, position: int) -> bool:
    justified = [each for each in model.rejections(request, position) if each.reason == seen.reason]
    if isinstance(request, Purchase):  # a rejected plain purchase shows only the reason
        return bool(justified) or 0 < position <= model.legacy
    # An `ExplainedRejection` also names the item that caused it, such as an ordered ticket's hall.
    # Its `value` tells why an item is not on sale, or which state an order is in.
    if isinstance(seen, ExplainedRejection):
        justified = [each for each in justified if getattr(each, "item", "") == seen.item]
        if seen.reason in (shop.NOT_ON_SALE, shop.ORDER_STATE):
            justified = [each for each in justified if each.value == seen.value]
    if seen.reason in _REASONS_WITH_VALUE:
        justified = [each for each in justified if each.value == seen.value]
    return any(each.line == seen.line for each in justified)


def _read_fits(model: ShopModel, request: Read, page: Page, position: int) -> bool:
    if isinstance(request, ReadEvents):
        events = (model.events[index] for index in range(request.after, position))
        split = any(map(awaited_successor, page.values[-1:]))
        return request.after <= position and not split and _begins(events, page)
    if isinstance(request, shop.ListOrders):
        orders = islice(model.orders.values(position), request.after, None)
        return _begins((each for each in orders if request.customer in ("", each.customer)), page)
    if 0 < position <= model.legacy:
        return True
    if isinstance(request, QueryItem):
        item = model.items.get(request.item, position)
        return page.values == ((item,) if item else ())
    items = model.items.values(position)
    if request.after:
        next((item for item in items if item.item == request.after), None)
    return _begins((item for item in items if _listed(item, request)), page)


def _listed(item: ItemState, request: QueryTopic | shop.SearchItems) -> bool:
    words = request.text.casefold().split() if isinstance(request, shop.SearchItems) else []
    text = f"{item.item} {item.title} {item.topic}".casefold()
    return request.topic in ("", item.topic) and all(word in text for word in words)


def _begins(expected: Iterable[object], page: Page) -> bool:
    """Whether the page is a prefix of `expected`. A last page must contain all of `expected`."""
    return page.values == tuple(islice(expected, len(page.values) + (not page.more)))
