"""`emporium.Client`, the blocking HTTP client of a store.

It uses one frontend, and fails over to the next if that frontend does not respond or cannot serve.
All attempts of a purchase use the same idempotency key, so a retry never buys twice.
"""

from __future__ import annotations

from functools import partial

from emporium.client._async_client import AsyncClient
from emporium.client._operations import (
    MAX_PAGE_ITEMS,
    Decision,
    Judge,
    Operations,
    ReadLevel,
    blocking,
)
from emporium.client.catalog import Availability, ReadItem
from emporium.client.errors import (
    CertificateError,
    CursorInvalidError,
    ItemNotFoundError,
    NoAnswerError,
    RejectedError,
    StoreError,
)
from emporium.client.feed import Event, EventIterator, EventPage
from emporium.client.frontends import (
    ANSWER_TIMEOUT_S,
    CONNECT_TIMEOUT_S,
    DEADLINE_S,
    MAX_RETRY_AFTER_S,
    PAUSE_S,
    FrontendPool,
)
from emporium.client.orders import (
    Line,
    Order,
)
from emporium.client.outcomes import (
    MALFORMED,
    REASONS,
    OrderOutcome,
    PurchaseOutcome,
    Recorded,
    Refused,
    Unknown,
)
from emporium.client.responses import KEY_HEADER, HttpAnswer
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT

__all__ = [
    "ANSWER_TIMEOUT_S",
    "CONNECT_TIMEOUT_S",
    "DEADLINE_S",
    "KEY_HEADER",
    "MALFORMED",
    "MAX_PAGE_ITEMS",
    "MAX_RETRY_AFTER_S",
    "NO_OWN_LIMIT",
    "PAUSE_S",
    "REASONS",
    "AsyncClient",
    "Availability",
    "CertificateError",
    "Client",
    "CursorInvalidError",
    "Decision",
    "Event",
    "EventPage",
    "HttpAnswer",
    "ItemNotFoundError",
    "Judge",
    "Line",
    "NoAnswerError",
    "Order",
    "OrderOutcome",
    "PurchaseOutcome",
    "ReadItem",
    "ReadLevel",
    "Recorded",
    "Refused",
    "RejectedError",
    "StoreError",
    "Unknown",
]


class Client(FrontendPool):
    """A client of the store, which threads and forked processes can share. It is also a context
    manager. It sends in the caller's thread, and keeps up to 40 idle connections to each frontend.

    The client fails over after a timeout, a 5xx, or a response that is not the store's. If
    `Retry-After` exceeds the remaining time, it tries the other frontends and gives up without
    waiting. It follows 307, 308 and any redirect of a GET, but never from HTTPS to HTTP, and does
    not forward the token to another host."""

    buy = blocking(Operations.buy)
    place_order = blocking(Operations.place_order)
    confirm = blocking(Operations.confirm)
    cancel = blocking(Operations.cancel)
    purchase = blocking(Operations.purchase)
    lookup = blocking(Operations.lookup)
    revision = blocking(Operations.revision)
    availability = blocking(Operations.availability)
    items = blocking(Operations.items)
    search = blocking(Operations.search)
    order = blocking(Operations.order)
    orders = blocking(Operations.orders)
    read_events = blocking(Operations.read_events)
    get = blocking(Operations.get)
    create_item = blocking(Operations.create_item)
    create_items = blocking(Operations.create_items)
    change_items = blocking(Operations.change_items)
    change = blocking(Operations.change)

    def events(
        self, after: str = "", *, follow: bool = False, deadline_s: float | None = None
    ) -> EventIterator:
        """Iterate from the cursor `after` to the end of the feed, or indefinitely with `follow`.
        The deadline and the errors are those of `read_events`, for each page. A follower logs an
        outage as a warning and continues, unless you pass `deadline_s` here.

        With `after="end"`, the iterator finds the end on its first read, and its `cursor` is "end"
        until then. To fix the position now, or to save it, use `read_events("end").next`."""
        read = partial(self.read_events, deadline_s=deadline_s)
        return EventIterator(read, after, follow=follow, retry=follow and deadline_s is None)
