"""Broadcasts server-sent events, encoded once, to any number of clients (*viewers*).

A producer publishes incremental events (*facts*) together with the complete state after them. Some
facts have their own number, from which a reconnecting viewer resumes. The others carry the number
of the preceding fact. A viewer gets the retained facts that it has missed, and the newest state. It
gets more only after its earlier output has been sent, so a slow viewer skips intermediate states
and needs bounded memory.

The worker's event loop sends the events (`server/dispatcher.py`), so no viewer holds a thread.
"""

import itertools
import threading
from collections import deque
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.errors import Overloaded

REMEMBERED_FACTS: Final = 512
LOOKING_MS: Final = 60_000.0
"""The maximum duration of a stream. The viewer then reconnects, which gives other clients a chance
to get its slot."""
RETRY_AFTER_MS: Final = 15_000


class Feed:
    """Keeps a process's recent events, and tracks the viewers that receive them. Safe for several
    threads."""

    def __init__(self, most_viewers: int, clock: Clock = SYSTEM) -> None:
        """`most_viewers` limits the number of concurrent viewers."""
        self._most = most_viewers
        self._clock = clock
        self._lock = threading.Lock()
        self._viewers: set[Viewer] = set()
        self._facts: deque[tuple[int, bytes]] = deque(maxlen=REMEMBERED_FACTS)
        self._published = 0  # facts so far
        self._state: Callable[[], bytes] = bytes
        self._edition = 0
        self._tell: Callable[[], object] | None = None
        self.ended = False

    @property
    def viewers(self) -> int:
        """The number of viewers."""
        return len(self._viewers)

    def on_news(self, tell: Callable[[], object]) -> None:
        """Call `tell`, in any thread, when there are new events."""
        self._tell = tell

    def publish(self, facts: Sequence[tuple[int, bytes]], make: Callable[[], bytes]) -> None:
        """Publish facts, whose numbers must not decrease, and the state after them. If there are no
        viewers, `make` is not called until one connects."""
        state = cache(make)
        if self._viewers:
            state()  # build it now, so that the event loop need not
        with self._lock:
            self._facts.extend(facts)
            self._published += len(facts)
            self._state = state
            self._edition += 1
        self._news()

    def end(self) -> None:
        """End all current and future streams, once they have sent the events published so far."""
        self.ended = True
        self._news()

    def _news(self) -> None:
        if self._tell is not None:
            self._tell()

    def enter(self, after: int | None) -> Viewer:
        """Add a viewer that resumes after the fact number `after`, or that gets only new facts if
        `after` is None. Raises Overloaded if there are too many viewers."""
        with self._lock:
            if len(self._viewers) >= self._most:
                raise Overloaded(
                    RETRY_AFTER_MS, f"the limit of {self._most} event streams is reached"
                )
            missed = 0 if after is None else self._missed(after)
            until = self._clock.now_ms() + LOOKING_MS
            viewer = Viewer(self, self._published - missed, until)
            self._viewers.add(viewer)
            return viewer

    def _missed(self, after: int) -> int:
        """The number of retained facts that follow the fact numbered `after`."""
        for place, (number, _) in enumerate(self._facts):
            if number >= after:
                return len(self._facts) - place - (number == after)
        return 0

    def new_events(self, viewer: Viewer) -> bytes:
        """The facts that the viewer has not received, and the newest state. Empty if nothing is
        new."""
        with self._lock:
            if viewer.edition == self._edition:
                return b""
            missed = min(self._published - viewer.seen, len(self._facts))
            new = [
                fact for _, fact in itertools.islice(self._facts, len(self._facts) - missed, None)
            ]
            viewer.seen = self._published
            viewer.edition, state = self._edition, self._state
        return b"".join((*new, state()))

    def late(self, until: float) -> bool:
        """Whether the deadline `until` has passed."""
        return self._clock.now_ms() >= until

    def leave(self, viewer: Viewer) -> None:
        """Free the viewer's slot. Idempotent."""
        with self._lock:
            self._viewers.discard(viewer)


class Viewer:
    """One viewer of a feed. One thread at a time uses it."""

    def __init__(self, feed: Feed, seen: int, until: float) -> None:
        """The viewer skips the first `seen` facts, and its stream ends at the time `until`."""
        self.feed = feed
        self.seen = seen
        self.edition = 0  # the version of the last state that it received
        self.is_revoked: Callable[[], bool] = lambda: False
        self._until = until

    @property
    def over(self) -> bool:
        """Whether the stream must end once its pending events are sent, because the feed has ended,
        the stream has reached its maximum duration, or the viewer's token was revoked."""
        return self.feed.ended or self.feed.late(self._until) or self.is_revoked()

    def new_events(self) -> bytes:
        """The events that this viewer has not received; empty if there are none."""
        return b"" if self.is_revoked() else self.feed.new_events(self)

    def leave(self) -> None:
        """Leave the feed."""
        self.feed.leave(self)
