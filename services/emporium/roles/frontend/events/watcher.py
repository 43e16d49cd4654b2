"""Watches the event feed for all of a frontend's long polls, from one thread.

In each round, the thread sends `AwaitFeed` to an order replica, which responds when its feed grows.
That response is only a hint, because the replica may be stale. The round therefore ends with a
linearizable read, which all polls at the same cursor share. Without polls, nothing is sent.
"""

import threading
from collections import defaultdict
from typing import Final

from emporium.core.http.web.long_polls import LongPoll
from emporium.core.ops import errors
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.coroutines import run_blocking
from emporium.core.ops.ticker import Ticker
from emporium.roles.frontend.events import pages
from emporium.roles.frontend.events.cursors import Cursor
from emporium.roles.frontend.events.source import FeedSource

AWAIT_MS: Final = 500
"""The longest wait of one `AwaitFeed`, and so the longest that a stale replica delays an event."""
MIN_ROUND_MS: Final = 50.0
"""The minimum duration of a round without events. It prevents a busy loop when a lagging or failed
replica ends AwaitFeed immediately."""
IDLE_MS: Final = 60_000.0


class FeedWatcher:
    """Tracks the waiting long polls, and ends each when events follow its cursor. Thread-safe."""

    def __init__(self, source: FeedSource, max_polls: int) -> None:
        """Polls receive events once `ticker` is started."""
        self._source = source
        self._max_polls = max_polls
        self._lock = threading.Lock()
        self._polls: dict[LongPoll, Cursor] = {}
        self._closed = False
        self.ticker = Ticker("event-feed", self.tick)

    @property
    def waiting(self) -> int:
        """The number of waiting polls."""
        return len(self._polls)

    def watches(self, cursor: Cursor) -> bool:
        """Whether a poll is waiting at this cursor."""
        with self._lock:
            return cursor in self._polls.values()

    def add(self, poll: LongPoll, cursor: Cursor) -> None:
        """End `poll` when events follow `cursor`. Raises Overloaded, NotServing."""
        with self._lock:
            if self._closed:
                raise errors.NotServing("this frontend is shutting down")
            if len(self._polls) >= self._max_polls:
                detail = f"the limit of {self._max_polls} waiting polls is reached"
                raise errors.Overloaded(detail=detail)
            self._polls[poll] = cursor
        poll.on_end(self._remove)
        self.ticker.wake()

    def close(self) -> None:
        """End all polls and reject new polls."""
        with self._lock:
            self._closed = True
            polls = list(self._polls)
        self.ticker.stop()
        for poll in polls:
            poll.end()

    def tick(self) -> float:
        """Run one round, and return the pause before the next round in ms."""
        if not (cursors := self._by_cursor()):
            return IDLE_MS
        started = SYSTEM.now_ms()
        self._source.await_growth(min(cursors).position, AWAIT_MS)
        ended = [self._deliver(cursor, polls) for cursor, polls in self._by_cursor().items()]
        return 0.0 if any(ended) else started + MIN_ROUND_MS - SYSTEM.now_ms()

    def _deliver(self, cursor: Cursor, polls: list[LongPoll]) -> bool:
        """Read the page after `cursor`, make it the response of all `polls`, and end the polls if
        the page has entries. Returns whether they ended. All polls arrived before this read, so an
        empty page is a linearizable response for a poll that later times out."""
        try:
            page = run_blocking(self._source.read(cursor))
        except errors.ServiceError:
            return False
        except errors.EmporiumError:
            # End the polls without a body. Each request then reads the page itself, and reports the
            # error to its client.
            body, done = None, True
        else:
            body, done = pages.encode(page), bool(page.entries)
        for poll in polls:
            poll.body = body
            if done:
                poll.end()
        return done

    def _by_cursor(self) -> dict[Cursor, list[LongPoll]]:
        groups = defaultdict(list)
        with self._lock:
            for poll, cursor in self._polls.items():
                groups[cursor].append(poll)
        return groups

    def _remove(self, poll: LongPoll) -> None:
        with self._lock:
            del self._polls[poll]
