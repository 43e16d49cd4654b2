"""Runs the linearizability checker of `shop.py` on a real store, by converting the store's event
feed and its HTTP clients' history into the checker's records."""

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import islice, takewhile
from typing import Any

import msgspec

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.admin.inspect.findings import Finding
from emporium.client import feed
from emporium.client.http_client import Client, Order
from emporium.client.orders import READ, RESTOCK, Line
from emporium.core.contracts.messages import shop_requests as requests
from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, RELEASED, ItemState
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.rules.attributes import SHOWN_ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import with_item_values
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.lab.checkers import shop
from emporium.lab.checkers.conservation import SHOWN
from emporium.lab.checkers.history import OK, REFUSED, UNKNOWN, Operation
from emporium.lab.checkers.order_operations import CANCEL, CONFIRM, lines_of
from emporium.lab.checkers.shop_history import Call, Event, Page, ReadStock, SeenOrder
from emporium.lab.checkers.shop_model import ShopModel, Versions

Fields = Mapping[str, Any]


class ShopFeed:
    """Follows one store's event feed across several test runs. Each event is read and replayed only
    once. After a `check`, its events are discarded and only the resulting state is kept."""

    def __init__(self) -> None:
        self._model = ShopModel()
        self._pending: list[Event] = []  # read, but not yet in the model
        self._cursor = ""
        # By order number: the units that an order took from other items through `uses`, such as a
        # hall's seats for a ticket (PROTOCOL 6.8). Orders that took none are absent.
        self._used: dict[int, tuple[Line, ...]] = {}
        # By order number: the ledger row and the new state of each later change.
        self._changes: defaultdict[int, list[tuple[int, str]]] = defaultdict(list)
        self._start = 0  # the number of pending events before the current run
        self._end = self._end_row = 0  # the pending events and the ledger rows at the run's end
        self.edited: set[str] = set()  # items with an `item.changed` event
        # The items that other clients have ordered or changed since the first run began.
        self.written_by_others: set[str] = set()

    def begin(self, client: Client) -> None:
        """Record the current end of the feed as the start of a test run. Raises StoreError."""
        self.read(client)
        self._start = len(self._pending)

    def end(self, client: Client) -> None:
        """Record the current end of the feed as the end of a test run. Whatever is read from the
        store afterwards must be at least this recent. Raises StoreError."""
        self._end_row = self.read(client)
        self._end = len(self._pending)

    def events(self, client: Client) -> list[Event]:
        """Read the feed to its end, and return the events not yet checked. Raises StoreError."""
        self.read(client)
        return self._pending

    def as_of(self, orders: Sequence[Order], row: float) -> list[Order]:
        """Prepare listed orders for a comparison with the stock after ledger row `row`. An order
        has returned its units only if it was released by then. Also fills in the field `used`,
        which listings omit."""
        found = []
        for listed in orders:
            order = listed
            if used := self._used.get(order.number):
                order = replace(order, used=used)
            for at, state in self._changes.get(order.number, ()):
                if state in RELEASED:
                    order = replace(order, state=CANCELLED if at <= row else CONFIRMED)
            found.append(order)
        return found

    def states_since_end(self, number: int) -> list[str]:
        """The states that an order has entered since `end`."""
        return [state for row, state in self._changes.get(number, ()) if row > self._end_row]

    def check(
        self,
        client: Client,
        history: Sequence[Operation],
        orders: Sequence[Order],
        restock: AutomaticRestock | None,
        shared_items: Collection[str],
    ) -> Finding:
        """Check the history, all items, and the `orders` listed since `end` against the feed.

        Clients outside the history may place, confirm and cancel their own orders, and write items.
        They may set the stock only of `shared_items` and of items that no operation in `history`
        names. Raises StoreError.
        """
        items = [_item(msgspec.to_builtins(each)) for each in client.items()]
        self.read(client)
        keys = {order.number: order.request_id for order in orders}
        final = {order.number: _order(msgspec.to_builtins(order)) for order in orders}
        by_key = {keys[number]: order for number, order in final.items()}
        calls = [call for each in history if (call := _call(each, final, by_key))]
        own_keys = {each.request_id for each in history if each.request_id}
        restocked = {each.item for each in history if each.kind == RESTOCK}
        own_items = {item for each in history for item in _items(each)} - {*shared_items}
        own_items -= restocked

        model = self._model
        model.untimed = self._start

        def foreign(position: int) -> bool:
            event = model.events[position - 1]
            if isinstance(event.subject, SeenOrder):
                return event.key not in own_keys
            old = model.items.get(event.subject.item, position - 1)
            return old is None or old.stock == event.subject.stock or old.item not in own_items

        is_first_run = not model.items
        if is_first_run:
            model.legacy = _legacy(self._pending)
        events = (
            replace(each, key=keys.get(each.subject.number, ""))
            if isinstance(each.subject, SeenOrder)
            else each
            for each in self._pending
        )
        finding = shop.check(
            calls,
            events,
            model=model,
            complete_after=max(self._start, model.legacy),
            restock=restock,
            start=self._start,
            foreign=foreign,
        )
        if finding.passed and (wrong := self._wrong_listings([*final.values()], items)):
            finding = Finding(finding.name, passed=False, detail="\n".join(wrong))
        self._note_others(self._start if is_first_run else 0, own_keys, restocked)
        del self._pending[: len(model.events)]
        self._start = 0
        model.forget_events()
        return finding

    def _wrong_listings(self, orders: Sequence[SeenOrder], items: Sequence[ItemState]) -> list[str]:
        """Compare the listings with the model. A listing has several pages, between which others
        may write, so each entry may be as of any position since `end`."""
        model = self._model
        window = range(self._end, len(model.events) + 1)
        wrong = list(_unlike(orders, model.orders, window, lambda order: order.number))
        if not 0 < window.start <= model.legacy:
            wrong += _unlike(items, model.items, window, lambda item: item.item)
        return wrong[:SHOWN]

    def _note_others(self, after: int, own_keys: set[str], restocked: set[str]) -> None:
        model = self._model
        for before, event in enumerate(model.events[after:], after):
            subject = event.subject
            if isinstance(subject, SeenOrder):
                if event.key not in own_keys:
                    self.written_by_others |= {line.item for line in subject.lines + subject.used}
            elif model.items.get(subject.item, before) not in (None, subject):
                self.written_by_others |= {subject.item} - restocked

    def read(self, client: Client) -> int:
        """Read the feed to its end. Returns the number of ledger rows that it covers, with which a
        cursor begins. Raises StoreError."""
        while True:
            events, self._cursor = client.read_events(self._cursor)
            if not events:
                return int(self._cursor.partition("-")[0])
            self._pending += map(_event, events)
            for event in events:
                self._index(event)

    def _index(self, event: feed.Event) -> None:
        if event.item and event.type == "item.changed":
            self.edited.add(event.item.item)
        if (order := event.order) is None:
            return
        if order.used:
            self._used[order.number] = order.used
        if event.previous_state:
            row = int(event.id.partition(".")[0])
            self._changes[order.number].append((row, order.state))


def _unlike[Key, Value](
    listed: Sequence[Value],
    versions: Versions[Key, Value],
    window: range,
    key: Callable[[Value], Key],
) -> Iterator[str]:
    """Describe each entry of a listing that is wrong at every position of `window`, and the first
    entry that is missing although it existed throughout."""
    for missing in islice(versions.values(window.start), len(listed), len(listed) + 1):
        yield f"the listing ends before {missing}"
    final = versions.values(window[-1])
    for seen in listed:
        newest = next(final, None)
        if newest is None or not any(
            versions.get(key(newest), position) == seen for position in reversed(window)
        ):
            yield f"the listing has {seen}, but the feed has {newest}"


def plain_part(history: Sequence[Operation], shared_items: Collection[str]) -> list[Operation]:
    """The part of a history that `linearizability.check` can verify, even without a feed.

    That checker knows only plain purchases, so each item's operations are cut off before its first
    cart or cancellation, at the last moment when none of its requests was in flight. Operations on
    `shared_items`, whose stock can also change outside this history, are left out.
    """
    end = dict.fromkeys(shared_items, -math.inf)
    for each in history:
        if "lines" in each.request or each.kind == CANCEL:
            for item in _items(each):
                end[item] = min(end.get(item, math.inf), each.invoked)
    for each in sorted(history, key=lambda each: -each.invoked):
        returned = math.inf if each.returned is None else each.returned
        if each.item in end and each.invoked < end[each.item] <= returned:
            end[each.item] = each.invoked
    return [each for each in history if each.item and each.invoked < end.get(each.item, math.inf)]


def _items(operation: Operation) -> Iterator[str]:
    yield from (line[0] for line in operation.request.get("lines", [(operation.item,)]))


def _legacy(events: Sequence[Event]) -> int:
    """The number of initial events that describe writes from before the store's upgrade to feature
    level 3, which introduced the feed. They are recognized by their common timestamp, which is that
    of the last write before the upgrade. In a store that never needed this upgrade, the first event
    has no timestamp, and the result is 0."""
    upgraded = events[0].at if events else 0
    old = takewhile(lambda each: each.at <= upgraded and not each.previous, events)
    return sum(1 for _ in old) if upgraded else 0


def _call(
    operation: Operation, final: Mapping[int, SeenOrder], by_key: Mapping[str, SeenOrder]
) -> Call | None:
    """Convert an operation for the shop checker. None if it reveals nothing about the state."""
    fields, key = operation.request, operation.request_id
    request: QueryItem | ReadStock | requests.SettleOrder | requests.PlaceOrder | Purchase
    response: Page | SeenOrder | requests.Rejection | int | None
    if operation.kind == READ and operation.response:
        request = QueryItem(operation.item, LINEARIZABLE)
        response = Page((_item(operation.response),))
    elif operation.kind == READ and operation.outcome == OK:
        request, response = ReadStock(operation.item), operation.stock
    elif operation.kind in (CONFIRM, CANCEL):
        if operation.reason == "unauthorized":
            return None
        number = fields["number"]
        request = requests.SettleOrder(
            key, number, CONFIRMED if operation.kind == CONFIRM else CANCELLED
        )
        response = _settled(operation, final.get(number))
    elif "lines" in fields:
        hold_seconds = fields["hold_seconds"] or 0
        request = requests.PlaceOrder(key, _lines(fields), fields["customer"], hold_seconds)
        response = _placed(operation)
    elif fields:
        request = Purchase(fields["item"], fields["quantity"], fields["side"], key, forwarded=False)
        response = _placed(operation)
        if response is None and operation.acknowledged and key in by_key:
            response = replace(by_key[key], state="", replaced_by=0)
    else:
        return None
    returned = operation.invoked if operation.returned is None else operation.returned
    return Call(operation.process, operation.invoked, returned, request, response)


def _placed(operation: Operation) -> SeenOrder | requests.Rejection | None:
    seen = operation.response
    if operation.outcome == REFUSED:
        values = (seen[name] for name in ("available", "price", "limit") if seen[name] is not None)
        line = -1 if seen["line"] is None else seen["line"]
        return requests.Rejection(seen["reason"], line, next(values, 0))
    return _order(seen) if operation.number else None  # the bookstore's `/buy` shows no order


def _settled(operation: Operation, final: SeenOrder | None) -> SeenOrder | Page | None:
    """Convert the response to a confirmation or cancellation. A rejection shows only the order's
    state, so the `final` order supplies the other fields."""
    if operation.outcome == UNKNOWN:
        return None
    if operation.outcome == OK:
        return _order(operation.response)
    state = operation.response["state"]
    return replace(final, state=state) if final and state else Page(())


def _event(event: feed.Event) -> Event:
    fields = msgspec.to_builtins(event.order or event.item)
    subject = _order(fields) if event.order else _item(fields)
    return Event(event.type, _ms(event.at), subject, event.previous_state or "")


def _order(fields: Fields) -> SeenOrder:
    """Convert the fields of an `Order` or a `Recorded`."""
    return SeenOrder(
        fields["number"],
        fields["state"],
        _lines(fields)
        if "lines" in fields
        else (requests.CartLine(fields["item"], fields["quantity"], fields["price"]),),
        fields.get("customer", ""),
        fields["side"],
        _ms(fields.get("expires_at")),
        fields.get("replaces") or 0,
        fields.get("replaced_by") or 0,
        tuple(requests.CartLine(*line) for line in fields.get("used", ())),
    )


def _lines(fields: Fields) -> tuple[requests.CartLine, ...]:
    return tuple(requests.CartLine(*line) for line in lines_of(fields))


def _item(fields: Fields) -> ItemState:
    """Convert the fields of a `ReadItem`, in which None means an attribute's default."""
    names = ItemState.__struct_fields__
    item = ItemState(**{name: fields[name] for name in names if fields.get(name) is not None})
    given = [each for each in SHOWN_ITEM_ATTRIBUTES if fields.get(each.name) is not None]
    return with_item_values(item, {e.name: e.kind.from_json(fields[e.name]) for e in given})


def _ms(time: str | None) -> int:
    return round(datetime.fromisoformat(time).timestamp() * 1000) if time else 0
