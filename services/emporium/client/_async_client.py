"""`emporium.AsyncClient`. It can be imported without the optional `async` dependencies."""

from functools import partial
from typing import TYPE_CHECKING, Self

from emporium.client._base_client import BaseClient
from emporium.client._operations import Operations, awaitable
from emporium.client._paths import text_of
from emporium.client.feed import END, AsyncEventIterator

if TYPE_CHECKING:
    from emporium.client._transports.async_transport import AsyncTransport


class AsyncClient(BaseClient["AsyncTransport"]):
    """A client for asyncio, with the arguments and methods of `Client`. Await its methods, and use
    `async with`. Tasks and event loops can share it. It needs the package's extra `async`.

    A cancelled write may have taken effect, so pass your own `request_id` and repeat the call with
    it. If the client generated the key, the logger `emporium.client` reports it in a warning.

    Each loop uses up to 100 connections, besides long polls. Further requests wait in a queue. The
    wait counts against `deadline_s` or `retry_s`, but not `answer_timeout_s`."""

    buy = awaitable(Operations.buy)
    place_order = awaitable(Operations.place_order)
    confirm = awaitable(Operations.confirm)
    cancel = awaitable(Operations.cancel)
    purchase = awaitable(Operations.purchase)
    lookup = awaitable(Operations.lookup)
    revision = awaitable(Operations.revision)
    availability = awaitable(Operations.availability)
    items = awaitable(Operations.items)
    search = awaitable(Operations.search)
    order = awaitable(Operations.order)
    orders = awaitable(Operations.orders)
    read_events = awaitable(Operations.read_events)
    get = awaitable(Operations.get)
    create_item = awaitable(Operations.create_item)
    create_items = awaitable(Operations.create_items)
    change_items = awaitable(Operations.change_items)
    change = awaitable(Operations.change)
    attempt = awaitable(Operations.attempt)
    next_frontend = awaitable(Operations.next_frontend)

    def events(
        self, after: str = "", *, follow: bool = False, deadline_s: float | None = None
    ) -> AsyncEventIterator:
        """Like `Client.events`, for `async for`. This call is not awaited, so it cannot find the
        end of the feed, and raises ValueError for `after="end"`."""
        if text_of(after) == END:
            raise ValueError('pass `(await client.read_events("end")).next` instead of "end"')
        read = partial(self.read_events, deadline_s=deadline_s)
        return AsyncEventIterator(read, after, follow=follow, retry=follow and deadline_s is None)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the connections of the running event loop. Requests in flight are aborted and then
        retried, and the client stays usable."""
        await self._transport.close()

    def _new_call(self) -> Operations:
        return Operations(self._shared, self._transport, switch=self.next_frontend)

    def _new_transport(self, ca_file: str) -> AsyncTransport:
        try:
            from emporium.client._transports.async_transport import AsyncTransport  # noqa: PLC0415 (optional)
        except ModuleNotFoundError as error:
            raise ModuleNotFoundError(
                f"AsyncClient needs {error.name}: install your Emporium package with its extra,"
                " as emporium[async] or emporium-client[async]",
                name=error.name,
            ) from error
        return AsyncTransport(ca_file)
