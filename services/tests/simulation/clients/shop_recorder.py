"""Records every request that passes a frontend, for the shop checker."""

import dataclasses

from msgspec import structs

from emporium.core.contracts.messages import catalog_requests as catalog
from emporium.core.contracts.messages import order_requests as orders
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.events import (
    CHANGED,
    CONFIRMED,
    EXPIRED,
    HELD,
    ItemBatch,
    ItemState,
)
from emporium.core.contracts.messages.offers import Offers, ReadOffers
from emporium.core.contracts.rules.extended import extended, extension, order_attributes
from emporium.core.contracts.rules.used_items import as_ordered, used_lines
from emporium.core.ops.errors import EmporiumError
from emporium.lab.checkers.shop_history import (
    Call,
    Event,
    KeyedWrite,
    Page,
    Read,
    ReadAvailability,
    ReadEvents,
    SeenAvailability,
    SeenOrder,
)
from emporium.roles.frontend.api.routes.availability import availability
from emporium.roles.frontend.events.pages import type_of
from tests.simulation.world import NANOSECONDS, SimulationFailure

CONFLICTS = (orders.PurchaseConflict, catalog.TakeConflict)


class ShopRecorder:
    """A call has an unknown outcome until its response arrives, and for good once `closed`."""

    def __init__(self, world):
        self.world = world
        self.closed = False
        self.change_keys = {}  # by log index; the event of a ChangeItem does not have its key
        self._calls = []
        self._first_use = {}  # the request by idempotency key
        self._events_before = {0: 0}  # by feed cursor
        self.old_changes = set()  # the item changes below level 3

    def calls(self):
        """All calls that may have been executed."""
        return [call for call in self._calls if call and call.request not in self.old_changes]

    def recording(self, process, payload, done):
        """Begin a call, and return `done` wrapped so that it records the response."""
        request = self._request(payload)
        if request is None:
            return done
        index, invoked = len(self._calls), int(self.world.now * NANOSECONDS)
        self._calls.append(Call(process, invoked, invoked, request, None))

        def record(answer, *, cached):
            if isinstance(answer, EmporiumError):
                self._calls[index] = None
            elif answer is not None:
                response = self._response(request, answer)
                returned = int(self.world.now * NANOSECONDS)
                if not self.closed:
                    self._calls[index] = Call(process, invoked, returned, request, response)
            done(answer, cached=cached)

        return record

    def _request(self, payload):
        if isinstance(payload, ReadOffers):
            return ReadAvailability(*payload.items)
        if isinstance(payload, shop.ReadFeed):
            return ReadEvents(self._events_before[payload.position])
        if isinstance(payload, catalog.ChangeItem):
            edit = shop.ItemEdit(payload.item, price=payload.price, restock=payload.restock)
            return shop.EditItems(payload.request_id, (edit,))
        if isinstance(payload, KeyedWrite):  # a client that reuses a key checks the conflict itself
            first = self._first_use.setdefault(payload.request_id, payload)
            return payload if payload == first else None
        return payload if isinstance(payload, Read | shop.SettleOrder) else None

    def _response(self, request, answer):
        if isinstance(answer, Offers):
            return _availability(request.item, answer) if answer.items else Page(())
        if isinstance(answer, shop.FeedPage):
            events = tuple(event for entry in answer.entries for event in events_of(entry))
            self._events_before.setdefault(answer.position, request.after + len(events))
            return Page(events, more=answer.position < answer.length)
        if isinstance(answer, catalog.ItemChanged):
            if isinstance(answer.view, catalog.ItemDetails):
                self.change_keys[answer.view.commit_index] = request.request_id
            else:
                self.old_changes.add(request)
        if type(answer) not in RESPONSES:
            raise SimulationFailure(f"{request} was answered with {answer}")
        return RESPONSES[type(answer)](answer)


def events_of(entry, key=""):
    """The events of a feed entry, as the HTTP API lists them."""
    change = entry.change
    if isinstance(change, ItemBatch):
        kind = "item.changed" if change.action == CHANGED else "item.created"
        return [Event(kind, entry.stamp, _item(item), key=key) for item in change.items]
    order = dataclasses.replace(_order(as_ordered(change)), used=_lines(used_lines(change)))
    return [Event(type_of(change), entry.stamp, order, change.previous, key)]


def _availability(item, offers):
    (seen,) = availability([item], offers)
    return SeenAvailability(seen.available, seen.reason, seen.price, seen.may_return, offers.stamp)


def _lines(lines):
    return tuple(shop.CartLine(line.item, line.quantity, line.price) for line in lines)


def _order(order):
    expires_at = order.expires_at if order.state in (HELD, EXPIRED) else 0
    terms = (_lines(order.lines), order.customer, order.side, expires_at)
    links = order_attributes(order)
    return SeenOrder(order.number, order.state, *terms, links.replaces, links.replaced_by)


def _rejection(answer):
    """Without the details that a retry reads from the current state."""
    used = getattr(answer, "item", "")
    return shop.ExplainedRejection(answer.reason, answer.line, answer.value, used)


def _purchase(answer):
    """A frontend reports a new purchase as confirmed, and looks up the state only for a retry."""
    sale = answer.sale
    lines = (shop.CartLine(sale.item, sale.quantity, sale.price),)
    return SeenOrder(sale.number, "" if answer.repeated else CONFIRMED, lines, side=sale.side)


def _item(view):
    fields = structs.asdict(view)
    own = {name: fields[name] for name in ItemState.__struct_fields__ if name in fields}
    return extended(ItemState(**own), extension(view))


RESPONSES = {
    orders.OrderRecorded: _purchase,
    orders.PurchaseRefused: lambda answer: shop.Rejection(answer.reason),
    orders.OrderMissing: lambda _: Page(()),
    shop.ExplainedPurchaseRefused: lambda answer: shop.Rejection(answer.reason),
    shop.Rejection: _rejection,
    shop.ExplainedRejection: _rejection,
    shop.OrderResult: lambda answer: _order(answer.order),
    shop.OrderList: lambda answer: Page(tuple(map(_order, answer.orders)), answer.more),
    shop.ItemsWritten: lambda answer: Page(tuple(map(_item, answer.items))),
    catalog.ItemChanged: lambda answer: Page((_item(answer.view),)),
    catalog.ItemFound: lambda answer: Page((_item(answer.view),)),
    catalog.ItemMissing: lambda _: Page(()),
    catalog.ItemList: lambda answer: Page(tuple(map(_item, answer.items)), bool(answer.next)),
}
