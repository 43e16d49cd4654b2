"""A linearizability checker for carts, holds, item writes, reads and the feed.

The store's event feed lists all writes in sequence, so the checker verifies that sequence instead
of searching for one. Position n is the state after the first n events.

1. The model replays the feed, and every event must be legal.
2. Each write is matched with its events. They must do all that it asked for, exactly once.
3. Each call's response must be correct at some position of the feed. Real-time order bounds that
   position. It cannot precede the position of a call that returned before this call began, and it
   must precede every event whose request began after this call returned. The checker picks the
   lowest valid position, which leaves later calls the most choice, so it never backtracks.
"""

import dataclasses
import heapq
import math
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import accumulate, islice

from msgspec import structs

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.admin.inspect.findings import Finding
from emporium.core.contracts.messages.events import CONFIRMED, EXPIRED, HELD, ItemState
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.shop_requests import (
    CreateItems,
    EditItems,
    PlaceOrder,
    Rejection,
    SettleOrder,
)
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.ops.terminal import plural
from emporium.lab.checkers.conservation import SHOWN
from emporium.lab.checkers.shop_history import (
    Call,
    Event,
    KeyedWrite,
    Page,
    ReadAvailability,
    SeenOrder,
)
from emporium.lab.checkers.shop_model import (
    IllegalEventError,
    ShopModel,
    as_cart,
    awaited_successor,
    canonical,
    edited,
    quantities,
    undeducted,
)
from emporium.lab.checkers.shop_responses import fits

NAME = "shop history linearizable"


def check(
    calls: Sequence[Call],
    events: Iterable[Event],
    *,
    model: ShopModel | None = None,
    complete_after: int | None = None,
    restock: AutomaticRestock | None = None,
    start: int = 0,
    foreign: Callable[[int], bool] = lambda _: False,
) -> Finding:
    """Check `calls` against the whole feed, read after the last call.

    Pass a `model` that needs non-default settings, or that has already replayed the beginning of
    the feed. The first `start` events precede every call. Pass `complete_after` if `calls` includes
    every write after that position, and the events carry their idempotency keys. Then each later
    event must come from a call, an expiry or the automatic `restock`, unless `foreign` says that
    another client may have caused the event at that position.
    """
    model = model or ShopModel()
    for position, event in enumerate(events, len(model.events) + 1):
        try:
            model.apply(event)
        except IllegalEventError as error:
            return Finding(NAME, passed=False, detail=f"event {position}: {error}: {event}")
    if any(map(awaited_successor, model.events[-1:])):
        return Finding(NAME, passed=False, detail="the feed ends inside a replacement")
    if wrong := model.miscounted.get(len(model.events)):
        return Finding(NAME, passed=False, detail=f"at the end of the feed, {min(wrong.values())}")
    history = _History(model)
    problems = list(history.match(calls))
    if complete_after is not None and not problems:
        problems += history.unrequested(complete_after, restock, foreign)
    problems = problems or list(islice(history.linearize(start), SHOWN))
    summary = f"{plural(len(calls), 'request')}, {plural(len(model.events) - start, 'event')}"
    detail = "\n".join(problems[:SHOWN]) or summary
    return Finding(NAME, passed=not problems, detail=detail)


class _History:
    """Matches calls with feed events. Its public methods yield the problems that they find."""

    def __init__(self, model: ShopModel) -> None:
        self._model = model
        self._by_key: dict[str, list[int]] = defaultdict(list)
        self._placed: dict[int, int] = {}  # position by order number
        self._settled: dict[tuple[int, str], int] = {}  # position by order number and state
        # By an event's position: the time of the first attempt of the request that caused it.
        self._requested: dict[int, int] = {}
        # Positions between the events of one atomic write. No client may observe these states.
        self._inside_batch: set[int] = set()
        self._observations: list[Call] = []
        # Caches whether a response is correct (`fits`), by (request, response) and feed position.
        self._fits: dict[object, dict[int, bool]] = defaultdict(dict)
        for position, event in enumerate(model.events, 1):
            if isinstance(order := event.subject, SeenOrder):
                if order.replaced_by:
                    self._inside_batch.add(position)
                    continue
                if event.previous:
                    self._settled[order.number, order.state] = position
                    continue
                self._placed[order.number] = position
            self._by_key[event.key].append(position)

    def match(self, calls: Iterable[Call]) -> Iterator[str]:
        """Find the events of each write, and collect the responses to linearize."""
        attempts: dict[KeyedWrite, list[Call]] = defaultdict(list)
        for call in sorted(calls, key=lambda call: call.invoked):
            request = call.request
            if isinstance(request, KeyedWrite):
                attempts[request].append(call)
                continue
            if call.response is not None:
                self._observations.append(call)
            if isinstance(request, SettleOrder) and (
                position := self._settled.get((request.number, request.state))
            ):
                previous = self._model.events[position - 1].previous
                if getattr(request, "if_state", previous) == previous:
                    self._requested.setdefault(position, call.invoked)
        for write, retries in attempts.items():
            if problem := self._match_write(write, retries):
                yield f"{problem}: {'; '.join(map(str, retries[:SHOWN]))}"

    def unrequested(
        self, after: int, restock: AutomaticRestock | None, foreign: Callable[[int], bool]
    ) -> Iterator[str]:
        """Report events that no request, expiry, automatic restock or other client explains."""
        for position, event in enumerate(self._model.events[after:], after + 1):
            subject = event.subject
            if isinstance(subject, SeenOrder):
                automatic = subject.state == EXPIRED
            elif restock and (old := self._model.items.get(subject.item, position - 1)):
                restocked = structs.replace(old, stock=restock.level - old.held)
                automatic = old.stock + old.held < restock.below and undeducted(
                    subject
                ) == undeducted(restocked)
            else:
                automatic = False
            if not (
                automatic
                or position in self._requested
                or self._only_counts(position)
                or foreign(position)
            ):
                yield f"event {position}: no request could have caused it: {event}"

    def linearize(self, start: int) -> Iterator[str]:
        """Find a feed position at which each response is correct, respecting real-time order."""
        positions = range(1, len(self._model.events) + 1)
        earliest = list(accumulate((self._requested.get(at, -math.inf) for at in positions), max))
        # A heap with the return time and the chosen position of each call. A call's position
        # becomes the lower bound for the calls that begin after it returned.
        pending: list[tuple[int, int]] = []
        low = max(self._model.legacy, start)
        for call in sorted(self._observations, key=lambda call: call.invoked):
            while pending and pending[0][0] < call.invoked:
                low = max(low, heapq.heappop(pending)[1])
            high = max(self._model.legacy, bisect_right(earliest, call.returned))
            position = self._first_fit(call, range(low, high + 1))
            if position is None:
                yield f"{self._diagnosis(call, low)} (possible positions: {low} to {high}): {call}"
            else:
                heapq.heappush(pending, (call.returned, position))

    def _only_counts(self, position: int) -> bool:
        """Whether the event at `position` only recounts the stock of a used item. For example, if a
        ticket is edited to use a hall, the catalog may add an event that deducts the tickets sold
        earlier from the hall's stock (PROTOCOL 6.11)."""
        item = self._model.events[position - 1].subject
        if not isinstance(item, ItemState):
            return False
        old = self._model.items.get(item.item, position - 1)
        return old is not None and old != item and undeducted(old) == undeducted(item)

    def _first_fit(self, call: Call, positions: range) -> int | None:
        if isinstance(call.request, KeyedWrite) and (own := self._by_key[call.request.request_id]):
            positions = range(max(positions.start, own[-1]), positions.stop)
        is_common = isinstance(call.request, ReadAvailability)
        known = self._fits[call.request, call.response] if is_common else {}
        for at in positions:
            if at not in known:
                is_hidden = at in self._inside_batch or at in self._model.miscounted
                known[at] = not is_hidden and fits(self._model, call, at)
            if known[at]:
                return at
        return None

    def _diagnosis(self, call: Call, low: int) -> str:
        if isinstance(call.response, Rejection):
            return "unjustified rejection"
        older = self._first_fit(call, range(self._model.legacy, low))
        kind = type(call.request).__name__
        return f"{'wrong' if older is None else 'stale'} response to {kind}"

    def _match_write(self, request: KeyedWrite, attempts: list[Call]) -> str:
        answered = [call for call in attempts if call.response is not None]
        outcomes = {
            call.response.number if isinstance(call.response, SeenOrder) else call.response
            for call in answered
        }
        if len(outcomes) > 1:
            return "one idempotency key has several outcomes"
        outcome = next(iter(outcomes), None)
        positions = self._by_key[request.request_id]
        own = len(request.items) if isinstance(request, CreateItems | EditItems) else 1
        positions[own:] = [each for each in positions[own:] if not self._only_counts(each)]
        if isinstance(outcome, int):
            if outcome not in self._placed:
                return "an acknowledged order is not in the feed"
            positions = sorted({*positions, self._placed[outcome]})
            # Each retry returns the order's current state, so every response is checked.
            self._observations += answered
        elif answered:
            # Retries of a rejected request or an item write only repeat the stored outcome, so only
            # the first response is checked.
            first = min(answered, key=lambda call: call.returned)
            self._observations.append(dataclasses.replace(first, invoked=attempts[0].invoked))
        if positions and isinstance(outcome, Rejection):
            return f"a rejected request caused event {positions[0]}"
        if any(position in self._requested for position in positions):
            return "two idempotency keys have the same order"
        self._requested |= dict.fromkeys(positions, attempts[0].invoked)
        if isinstance(request, CreateItems | EditItems):
            return self._item_problem(request, positions, outcome)
        # A replacement also caused the preceding event, which ended the replaced order.
        if positions and positions[0] - 1 in self._inside_batch:
            self._requested.setdefault(positions[0] - 1, attempts[0].invoked)
        return self._order_problem(request, positions) if positions else ""

    def _order_problem(self, request: PlaceOrder | Purchase, positions: list[int]) -> str:
        event = self._model.events[positions[0] - 1]
        order, (cart, side) = event.subject, as_cart(request)
        if len(positions) > 1 or not isinstance(order, SeenOrder):
            return f"one order request caused the events {positions}"
        ordered = sorted((line.item, line.quantity) for line in order.lines)
        if ordered != sorted(quantities(cart.lines).items()):
            return f"the order does not have the requested lines: {order}"
        hold = (HELD, event.at + 1000 * cart.hold_seconds) if cart.hold_seconds else (CONFIRMED, 0)
        replaces = order_attributes(cart).replaces
        old = self._model.orders.get(replaces, positions[0])
        wanted = (cart.customer or (old.customer if old else ""), side, *hold, replaces)
        if (order.customer, order.side, order.state, order.expires_at, order.replaces) != wanted:
            return f"the order differs from its request: {event}"
        return self._missed_rejection(request, positions[0] - 1)

    def _item_problem(
        self, request: CreateItems | EditItems, positions: list[int], outcome: object
    ) -> str:
        if not positions:
            shown = not isinstance(outcome, Page) or _shows_values(request, outcome)
            return "" if shown else "the response does not have the requested values"
        before, after = positions[0] - 1, positions[-1]
        if after - before != len(positions) or len(positions) > len(request.items):
            return f"one item request caused the events {positions}"
        self._inside_batch.update(positions[:-1])
        for each in request.items:
            old = self._model.items.get(each.item, before)
            wanted = canonical(each) if isinstance(each, ItemState) else old and edited(old, each)
            found = self._model.items.get(each.item, after)
            if not (found and wanted and undeducted(found) == undeducted(wanted)):
                return f"event {after} should leave {wanted}"
        return self._missed_rejection(request, before)

    def _missed_rejection(self, request: KeyedWrite, before: int) -> str:
        at, decided = self._model.events[before].at, self._model.decided_at(before)
        placed = getattr(self._model.events[before].subject, "number", 0)
        rejection = next(self._model.rejections_between(request, decided, (at, at), placed), None)
        if rejection is None or before < self._model.legacy:
            return ""
        return f"event {before + 1} should have been {rejection}"


def _shows_values(request: CreateItems | EditItems, page: Page) -> bool:
    """Whether a response has the requested values, apart from relative stock changes."""
    if isinstance(request, CreateItems):
        return page.values == tuple(map(canonical, request.items))
    return all(
        isinstance(item, ItemState) and item == edited(item, structs.replace(edit, restock=None))
        for item, edit in zip(page.values, request.items, strict=False)
    )
