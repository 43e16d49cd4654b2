"""The events of `GET /v1/events`, and an iterator over them."""

import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple
lazy import asyncio

from emporium.client._backoff import pauses
from emporium.client._calls import LOGGER
from emporium.client._pickling import loads_old_pickles
from emporium.client._types import EventType, OrderState
from emporium.client.catalog import ReadItem, item_from
from emporium.client.errors import NoAnswerError, StoreError
from emporium.client.orders import Order, order_from

FOLLOW_WAIT_S = 10
END = "end"


@loads_old_pickles
@dataclass(frozen=True, slots=True)
class Event:
    """A change, with the resulting `order` or `item`. `type` is `order.held`, `order.confirmed`,
    `order.cancelled`, `order.expired`, `order.replaced`, `item.created` or `item.changed`.
    `previous_state` is the order's state before the change, or None for a new order."""

    id: str
    type: EventType
    at: str | None
    order: Order | None = None
    item: ReadItem | None = None
    previous_state: OrderState | None = None


class EventPage(NamedTuple):
    """Consecutive events, and the cursor after them."""

    events: list[Event]
    next: str


def event_from(fields: Mapping[str, Any]) -> Event:
    """Build an `Event` from its JSON object in a response."""
    return Event(
        str(fields["id"]),
        fields["type"],
        fields.get("at"),
        order_from(fields["order"]) if fields.get("order") else None,
        item_from(fields["item"]) if fields.get("item") else None,
        fields.get("previous_state"),
    )


class _Position[Page]:
    """An iterator's place in the feed."""

    def __init__(
        self, read: Callable[[str, int], Page], after: str, *, follow: bool, retry: bool = False
    ) -> None:
        self.cursor = self._page_end = after
        self._read, self._follow = read, follow
        self._pending: deque[Event] = deque()
        self._retry, self._has_read = retry, False
        self._pauses: Iterator[float] | None = None  # set during an outage

    @property
    def at_page_end(self) -> bool:
        """Whether `cursor` follows the latest event, so that resuming there repeats nothing."""
        return not self._pending

    def _pause_after(self, error: StoreError) -> float:
        """Log an outage and return the pause before the next read, or raise `error`."""
        # A response that is not the store's means a wrong address, unless the address has worked.
        is_outage = isinstance(error, NoAnswerError) or (self._has_read and not error.status)
        if not (self._retry and is_outage):
            raise error
        LOGGER.warning("%s; retrying", error)
        self._pauses = self._pauses or pauses()
        return next(self._pauses)

    def _next_page(self) -> Page:
        return self._read(self.cursor, FOLLOW_WAIT_S if self._follow else 0)

    def _add(self, page: EventPage) -> bool:
        """Queue a page's events. Returns whether the iteration continues."""
        if self._pauses:
            LOGGER.warning("the event feed is available again")
        self._has_read, self._pauses = True, None
        events, self._page_end = page
        self._pending.extend(events)
        if not events:
            self.cursor = self._page_end
        return bool(events) or self._follow

    def _pop(self) -> Event:
        if len(self._pending) == 1:
            self.cursor = self._page_end
        return self._pending.popleft()


class EventIterator(_Position[EventPage], Iterator[Event]):
    """Yields events in order to one consumer. It can continue after an error or after the end of
    the feed.

    Save its `cursor` after handling an event, and pass that as `after` to resume. The cursor
    advances only with the last event of each page, so events can repeat after you resume.
    Deduplicate them by `Event.id`, or commit only when `at_page_end` is true."""

    def __next__(self) -> Event:
        while not self._pending:
            try:
                if not self._add(self._next_page()):
                    raise StopIteration
            except StoreError as error:
                time.sleep(self._pause_after(error))
        return self._pop()


class AsyncEventIterator(_Position[Awaitable[EventPage]], AsyncIterator[Event]):
    """Like `EventIterator`. It can also continue after a cancellation."""

    async def __anext__(self) -> Event:
        while not self._pending:
            try:
                if not self._add(await self._next_page()):
                    raise StopAsyncIteration
            except StoreError as error:
                await asyncio.sleep(self._pause_after(error))
        return self._pop()
