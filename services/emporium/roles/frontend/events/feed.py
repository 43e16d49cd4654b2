"""Serves a request for events, at once or as a long poll."""

from emporium.core.contracts.messages.shop_requests import FeedPage
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.http.overload.shared_reads import SharedReads
from emporium.core.http.web.long_polls import LongPoll
from emporium.core.ops.coroutines import on_loop
from emporium.roles.frontend.events import pages
from emporium.roles.frontend.events.cursors import Cursor
from emporium.roles.frontend.events.source import FeedSource
from emporium.roles.frontend.events.watcher import FeedWatcher

CONCURRENT_READS = 2


class EventFeed:
    """A frontend's event feed. Its reads have their own concurrency limit and queue, so they never
    wait behind purchases."""

    def __init__(self, source: FeedSource, max_polls: int, queue_timeout_ms: float) -> None:
        """Up to `max_polls` requests may wait for events, and another `max_polls` may queue to read
        a page."""
        self._source = source
        self._permit = RequestPermits(CONCURRENT_READS, queue_timeout_ms, max_polls).line()
        self._shared: SharedReads[tuple[FeedPage, bytes]] = SharedReads()
        self.watcher = FeedWatcher(source, max_polls)

    async def respond(self, cursor: Cursor, wait_ms: float) -> bytes:
        """Return the JSON page of the events after `cursor`, waiting up to `wait_ms` for an event.
        Raises CursorGone, FeatureNotEnabled, ServiceError."""
        if wait_ms:
            poll = LongPoll(wait_ms)
            if not self.watcher.watches(cursor):
                page, poll.body = await self._read(cursor)
                cursor = pages.cursor_after(page)
                if pages.has_events(page):
                    return poll.body
            self.watcher.add(poll, cursor)
            await poll.wait()
            if (body := poll.body) is not None:
                return body
        return (await self._read(cursor))[1]

    async def respond_at_end(self) -> bytes:
        """Return an empty JSON page with the cursor of the feed's end. It never waits for an event,
        because a consumer whose poll failed would retry without a cursor and skip events. Raises
        FeatureNotEnabled, ServiceError."""
        async with self._permit:
            end = await self._source.end()
        return pages.encode(FeedPage((), end.position, end.chain, end.position))

    async def _read(self, cursor: Cursor) -> tuple[FeedPage, bytes]:
        """The page after `cursor`, and its JSON. Requests at one cursor share a read, because an
        event wakes all polls at once (PROTOCOL 4.5)."""

        async def fetch() -> tuple[FeedPage, bytes]:
            async with self._permit:
                page = await self._source.read(cursor)
            return page, pages.encode(page)

        return await (self._shared.read(cursor, fetch) if on_loop() else fetch())
