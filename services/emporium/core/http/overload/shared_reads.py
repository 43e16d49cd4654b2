"""Lets identical concurrent reads on the event loop share one request (PROTOCOL 4.5).

A reader never joins a request that has already been sent, because the response could be stale. For
example, the cache's response "sold out" is in flight when a client's cancellation is acknowledged.
If that client now joined the request, it would see the state before its own write. New readers
therefore wait together, and share the next request.
"""

import asyncio
from collections.abc import Awaitable, Callable, Hashable
from typing import Final

from emporium.core.ops.coroutines import Wakeup

MAX_WAIT_MS: Final = 20.0
"""How long a request waits for the previous request to end before it is sent anyway. Without this
limit, readers would wait for a stalled replica twice: in the previous request and in their own."""


class _Request[T]:
    __slots__ = ("due", "readers", "sent")

    def __init__(self) -> None:
        self.sent = False
        self.due: Wakeup | None = None  # wakes the next request when this request ends
        self.readers: list[asyncio.Future[T]] = []  # all readers except the one that sends it


class SharedReads[T]:
    """Tracks the newest unfinished request for each key. If there is none, a read is sent at
    once."""

    def __init__(self) -> None:
        self._newest: dict[Hashable, _Request[T]] = {}

    async def read(self, key: Hashable, fetch: Callable[[], Awaitable[T]]) -> T:
        """Run `fetch`, or share the result or error of another reader's `fetch` for the same `key`.
        Either way, that fetch starts no earlier than this call."""
        previous = self._newest.get(key)
        if previous is not None and self._may_join(previous):
            future: asyncio.Future[T] = asyncio.get_running_loop().create_future()
            previous.readers.append(future)
            return await future
        request: _Request[T] = _Request()
        self._newest[key] = request
        try:
            if previous is not None:
                previous.due = Wakeup()
                await previous.due.wait(MAX_WAIT_MS)
            request.sent = True
            result = await fetch()
        except Exception as error:
            # Cancellation need not be passed on to the other readers: it happens only when the
            # worker quits, which cancels their tasks too.
            for reader in request.readers:
                reader.set_exception(error)
            raise
        finally:
            if request.due is None:
                del self._newest[key]
            else:
                request.due.set()
        for reader in request.readers:
            reader.set_result(result)
        return result

    def _may_join(self, request: _Request[T]) -> bool:
        return not request.sent
