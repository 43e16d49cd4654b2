"""Serves a request for events, at once or as a long poll."""

from __future__ import annotations

from emporium.frontend.events import pages
from emporium.frontend.events.cursors import Cursor
from emporium.frontend.events.source import FeedSource
from emporium.frontend.events.watcher import FeedWatcher
from emporium.http import long_polls
from emporium.http.long_polls import LongPoll
from emporium.http.request_queue import RequestPermits


class EventFeed:
    """A frontend's feed. Its reads have their own permits, so they never queue with purchases."""

    def __init__(self, source: FeedSource, max_polls: int, queue_timeout_ms: float) -> None:
        """Up to `max_polls` requests may wait for events, and as many for a permit."""
        self._source = source
        self._permit = RequestPermits(long_polls.READ_THREADS, queue_timeout_ms, max_polls).line()
        self.watcher = FeedWatcher(source, max_polls)

    def respond(self, cursor: Cursor, wait_ms: float) -> bytes:
        """The encoded page after `cursor`, waiting up to `wait_ms` for an event. Raises CursorGone,
        FeatureNotEnabled, ServiceError, and Queued or Parked for the worker."""
        poll = long_polls.resumed()
        if poll is None and wait_ms:
            poll = LongPoll(wait_ms)
            if not self.watcher.watches(cursor):
                with self._permit:
                    page = self._source.read(cursor)
                    poll.body, cursor = pages.encode(page), pages.cursor_after(page)
                if pages.has_events(page):
                    return poll.body
            self.watcher.add(poll, cursor)
            poll.wait()
        if poll is not None and (body := poll.body) is not None:
            return body
        with self._permit:
            return pages.encode(self._source.read(cursor))
