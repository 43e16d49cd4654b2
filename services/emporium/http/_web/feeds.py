"""Server-sent events that are produced once, for any number of viewers.

A producer publishes facts and the whole state after them. Some facts have a number of their own, by
which a viewer that returns says what it has had; the others have that of the fact before them. A
viewer gets the facts that it hasn't had, as far as they are kept, and the newest state. It gets
more only when it has taken all that was sent before: so a slow viewer misses states in between, and
the memory that it needs is bounded.

The worker's event loop sends the events (`asgi.py`), so no viewer holds a thread. Under Flask, the
response raises `Follows` after its first events, for a server that can continue it.
"""

from __future__ import annotations

import itertools
import threading
from collections import deque
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

from emporium.ops.clock import SYSTEM, Clock
from emporium.ops.errors import Overloaded

REMEMBERED_FACTS: Final = 512
LOOKING_MS: Final = 60_000.0
"""How long an answer goes on. Then the viewer reconnects, and others get a chance at its place."""
RETRY_AFTER_MS: Final = 15_000


class Follows(BaseException):
    """The answer continues without its thread. Not an Exception: no handler may answer it."""

    def __init__(self, viewer: Viewer) -> None:
        """The further events are those of `viewer`."""
        super().__init__()
        self.viewer = viewer


class Feed:
    """The events of one process and their viewers. Safe for several threads."""

    def __init__(self, most_viewers: int, clock: Clock = SYSTEM) -> None:
        """At most `most_viewers` at the same time."""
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

    def publish(self, facts: Sequence[tuple[int, bytes]], state: bytes) -> None:
        """Publish facts, whose numbers never fall, and the state after them."""
        self.publish_lazily(facts, lambda: state)

    def publish_lazily(self, facts: Sequence[tuple[int, bytes]], make: Callable[[], bytes]) -> None:
        """Like `publish`, but without viewers the state is made only if one enters."""
        state = cache(make)
        if self._viewers:
            state()  # in this thread, not on the event loop
        with self._lock:
            self._facts.extend(facts)
            self._published += len(facts)
            self._state = state
            self._edition += 1
        self._news()

    def end(self) -> None:
        """End the answers of all viewers, also of later ones, after the events that there are."""
        self.ended = True
        self._news()

    def _news(self) -> None:
        if self._tell is not None:
            self._tell()

    def enter(self, after: int | None) -> Viewer:
        """Add a viewer that has had the facts up to the number `after`, or needs none of the old
        ones (None). Raises
        Overloaded when there are too many already."""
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
        """How many of the kept facts follow the one with the number `after`."""
        for place, (number, _) in enumerate(self._facts):
            if number >= after:
                return len(self._facts) - place - (number == after)
        return 0

    def new_events(self, viewer: Viewer) -> bytes:
        """The events that this viewer hasn't had."""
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
        """Whether this moment has passed."""
        return self._clock.now_ms() >= until

    def leave(self, viewer: Viewer) -> None:
        """Free the viewer's place. It may have left before."""
        with self._lock:
            self._viewers.discard(viewer)


class Viewer:
    """One viewer of a feed. One thread at a time uses it."""

    def __init__(self, feed: Feed, seen: int, until: float) -> None:
        """The viewer has had the first `seen` facts, and no state."""
        self.feed = feed
        self.seen = seen
        self.edition = 0  # of the state that it has had
        self.taken_over = False  # the worker continues the answer
        self.is_revoked: Callable[[], bool] = lambda: False
        self._until = until

    @property
    def over(self) -> bool:
        """Whether its answer ends with the next events."""
        return self.feed.ended or self.feed.late(self._until) or self.is_revoked()

    def new_events(self) -> bytes:
        """The events that it hasn't had; empty when there are none."""
        return b"" if self.is_revoked() else self.feed.new_events(self)

    def leave(self) -> None:
        """Leave the feed."""
        self.feed.leave(self)

    def answer_closed(self) -> None:
        """End the viewer with its request, unless the worker continues the answer."""
        if not self.taken_over:
            self.leave()

    def follow(self) -> Follows:
        """The exception that ends the thread's part of the answer."""
        self.taken_over = True
        return Follows(self)
