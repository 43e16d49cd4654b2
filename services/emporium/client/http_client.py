"""`emporium.Client`, the blocking HTTP client of a store.

It uses one frontend, and fails over to the next if that frontend does not respond or cannot serve.
All attempts of a purchase use the same idempotency key, so a retry never buys twice.
"""

from functools import partial
from typing import Self

from emporium.client._async_client import AsyncClient
from emporium.client._base_client import BaseClient
from emporium.client._operations import Operations, blocking
from emporium.client._paths import text_of
from emporium.client._transports.blocking_transport import BlockingTransport
from emporium.client.catalog import Availability, ReadItem
from emporium.client.errors import (
    CertificateError,
    CursorInvalidError,
    ItemNotFoundError,
    NoAnswerError,
    RejectedError,
    StoreError,
)
from emporium.client.feed import END, Event, EventIterator, EventPage
from emporium.client.orders import Line, Order
from emporium.client.outcomes import Recorded, Refused, Unknown
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT

# The names of the package `emporium`.
__all__ = [
    "NO_OWN_LIMIT",
    "AsyncClient",
    "Availability",
    "CertificateError",
    "Client",
    "CursorInvalidError",
    "Event",
    "EventPage",
    "ItemNotFoundError",
    "Line",
    "NoAnswerError",
    "Order",
    "ReadItem",
    "Recorded",
    "Refused",
    "RejectedError",
    "StoreError",
    "Unknown",
]


class Client(BaseClient[BlockingTransport]):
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

        With `after="end"`, this call finds the end of the feed, and can raise these errors."""
        read = partial(self.read_events, deadline_s=deadline_s)
        if text_of(after) == END:
            after = read(END).next
        return EventIterator(read, after, follow=follow, retry=follow and deadline_s is None)

    attempt = blocking(Operations.attempt)
    next_frontend = blocking(Operations.next_frontend)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections, and the others after their requests. The client stays
        usable."""
        self._transport.close()

    def _new_call(self) -> Operations:
        return Operations(self._shared, self._transport, switch=self.next_frontend)

    def _new_transport(self, ca_file: str) -> BlockingTransport:
        return BlockingTransport(ca_file)
