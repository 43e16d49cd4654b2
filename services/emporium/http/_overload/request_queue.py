"""Bounds how many requests wait for other processes at the same time, first come, first served.

Some request threads must stay free to answer what needs no other process (PROTOCOL 5.1). So a
request takes a permit before it calls another process. When all permits are taken, it is queued. It
holds no thread meanwhile: it has done nothing yet, so its work is broken off (`Queued`), and the
worker restarts it when it has a permit. A request that can't be restarted (in tests, under other
servers) is refused. On the event loop, a request simply awaits its permit, and an order does so
before its handler runs (`admission.py`).

There are lines for different kinds of requests, and they take turns: a read doesn't wait for all
the purchases that came before it. A line is bounded in number and in time. A request for a
thread that would wait for too long, as the line has moved lately, is refused at once. On the event
loop it waits all the same, which costs almost nothing and keeps the order of arrival.
"""

from __future__ import annotations

import math
import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import TracebackType
from typing import Final

from emporium.contracts._messages.failures import RETRY_AFTER_MS
from emporium.ops.clock import SYSTEM, Clock
from emporium.ops.coroutines import Wakeup, on_loop
from emporium.ops.errors import Overloaded
from emporium.ops.telemetry.request_load import REQUEST_LOAD

PACE_MS: Final = 700.0
"""A line's pace is that of about the last 700 ms. By a few turns alone, one slow sync would look
like a long wait for the hundreds behind it."""
_thread = threading.local()


class Queued(BaseException):
    """The request has to wait for a permit. Not an Exception: no handler may answer it."""


class HeldPermit:
    """The one permit that covers all calls of a request."""

    __slots__ = ("since",)

    def __init__(self, since: float | None) -> None:
        self.since = since  # when the wait for it began; None until it is taken


class QueuedRequest(HeldPermit):
    """A request that can be restarted. Its fields are guarded by the lock of the permits."""

    __slots__ = ("_wake", "begun", "granted", "line", "spent", "until")
    since: float

    def __init__(self, wake: Callable[[QueuedRequest], object]) -> None:
        """`wake` is called once, when there is a permit, by the thread that gave it back."""
        self.line: Line | None = None  # where it is queued, or has a permit to use
        self.begun = False  # a thread has worked for it before it was queued
        self.granted = False  # it has a permit that it hasn't used yet
        self.spent = False  # it can't be queued any more
        self.since = self.until = 0.0  # ms
        self._wake = wake

    @property
    def queued(self) -> bool:
        """Whether it is still to be woken."""
        return self.line is not None and not self.granted

    def wake(self) -> None:
        """Its permit is there."""
        self._wake(self)

    def expire(self, now: float) -> bool:
        """Whether it has waited too long. It has then left the queue, and will be refused."""
        return self.line is not None and now > self.until and self.line.withdraw(self)

    async def await_permit(self, granted: Wakeup) -> bool:
        """Whether the permit came in time. The request's `wake` must set `granted`."""
        line = self.line
        if line is None:
            return False
        return await granted.wait(self.until - line.now_ms()) or not line.withdraw(self)

    def end(self) -> None:
        """The request is over: a permit that it didn't use is given back."""
        if self.line is not None:
            self.line.give_up(self)


HELD_PERMIT: Final[ContextVar[HeldPermit | None]] = ContextVar("permit", default=None)
"""Set by the dispatcher for an admitted request, and otherwise by `single_permit`."""


def arrival_ms(clock: Clock) -> float:
    """When the current request arrived if it has been admitted, and otherwise the time."""
    permit = HELD_PERMIT.get()
    return clock.now_ms() if permit is None or permit.since is None else permit.since


@contextmanager
def serving(request: QueuedRequest) -> Iterator[None]:
    """Within the block this thread works for that request."""
    _thread.request = request
    try:
        yield
    finally:
        _thread.request = None


def _own_request() -> QueuedRequest | None:
    return getattr(_thread, "request", None)


def restarted() -> bool:
    """Whether this thread's request was broken off before, and is counted already."""
    request = _own_request()
    return request is not None and request.begun


class RequestPermits:
    """The permits of one process."""

    def __init__(
        self,
        permits: int,
        patience_ms: float = 0.0,
        most_waiting: int = 0,
        clock: Clock = SYSTEM,
    ) -> None:
        """All are free. In each line at most `most_waiting` requests wait, for at most
        `patience_ms` each; 0: none."""
        self.free = permits
        self.patience_ms = patience_ms
        self.most_waiting = most_waiting
        self.clock = clock
        self.lock = threading.Lock()  # guards the permits and all lines
        self.lines: deque[Line] = deque()  # the next one first

    def line(self) -> Line:
        """A new line."""
        made = Line(self)
        self.lines.append(made)
        return made

    def release(self) -> None:
        """Give a permit back: the next line's first request gets it."""
        with self.lock:
            line = None if self.free else next((each for each in self.lines if each.busy), None)
            if line is None:
                self.free += 1
                return
            self.lines.remove(line)
            self.lines.append(line)
            request = line.take_first()
        request.wake()


class Line:
    """One line of requests. As a context it is a permit: entering gives the ms that the request has
    waited for it, and raises Overloaded, Queued."""

    def __init__(self, permits: RequestPermits) -> None:
        """Nobody waits."""
        self._permits = permits
        self._waiting: deque[QueuedRequest] = deque()
        self._pace = 1.0  # turns in a ms while requests wait
        self._moved = 0.0  # when the last turn was, or the first request came (ms)

    @property
    def busy(self) -> bool:
        """Whether requests wait."""
        return bool(self._waiting)

    @property
    def wait_ms(self) -> float:
        """How long one more request would wait, as the line has moved lately."""
        return len(self._waiting) / self._pace

    def __enter__(self) -> float:
        """Take a permit."""
        request, permits = _own_request(), self._permits
        with permits.lock:
            if request is not None and request.granted and request.line in permits.lines:
                request.granted, request.spent, request.line = False, True, None
                return permits.clock.now_ms() - request.since
            if permits.free > 0:  # so nobody waits
                permits.free -= 1
                if request is not None:
                    request.spent = True  # what it does from now on can't be restarted
                return 0.0
            if request is None or request.spent:
                reason = "no-permit"
            elif not (reason := self._refusal()):
                request.begun = True
                self._enqueue(request)
                raise Queued
        REQUEST_LOAD.refuse(reason)
        raise Overloaded(detail="too many concurrent requests")

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        """Give the permit back."""
        self._permits.release()

    async def __aenter__(self) -> float:
        """Take a permit. On the event loop, wait for it instead of raising Queued."""
        if not on_loop():
            return self.__enter__()
        permits = self._permits
        with permits.lock:
            if permits.free > 0:
                permits.free -= 1
                return 0.0
        granted = Wakeup()
        request = QueuedRequest(granted.set)
        if not self.request(request):
            raise self.rejection("queue-full")
        if request.granted or await request.await_permit(granted):
            return self.now_ms() - request.since
        raise self.rejection("long-wait")

    async def __aexit__(self, *_: object) -> None:
        """Give the permit back."""
        self._permits.release()

    def request(self, request: QueuedRequest) -> bool:
        """Grant a free permit without a wake-up, or queue the request. False: the line is full."""
        permits = self._permits
        with permits.lock:
            if permits.free > 0:
                permits.free -= 1
                request.line, request.granted = self, True
                request.since = request.until = permits.clock.now_ms()
            elif len(self._waiting) < permits.most_waiting:
                self._enqueue(request)
        return request.line is not None

    def rejection(self, reason: str, count: int = 1) -> Overloaded:
        REQUEST_LOAD.refuse(reason, count)
        return Overloaded(max(round(self.wait_ms), RETRY_AFTER_MS), "the request queue is full")

    def now_ms(self) -> float:
        """The time on the permits' clock."""
        return self._permits.clock.now_ms()

    def join(self, request: QueuedRequest) -> str | None:
        """Queue a request that no thread has begun, if others wait. Returns why it is refused,
        empty when it is queued, and None when a thread can begin it."""
        with self._permits.lock:
            if not self._waiting:
                return None
            reason = self._refusal()
            if not reason:
                self._enqueue(request)
            return reason

    def _refusal(self) -> str:
        """Why one more request can't wait; empty when it can."""
        permits = self._permits
        if len(self._waiting) >= permits.most_waiting:
            return "queue-full"
        return "long-wait" if self.wait_ms > permits.patience_ms else ""

    def _enqueue(self, request: QueuedRequest) -> None:
        now = self._permits.clock.now_ms()
        if not self._waiting:
            self._moved = now
        request.line, request.since = self, now
        request.until = now + self._permits.patience_ms
        self._waiting.append(request)
        REQUEST_LOAD.waiting(1)

    def take_first(self) -> QueuedRequest:
        """The request whose turn it is: it has a permit. The caller holds the lock."""
        now = self._permits.clock.now_ms()
        self._pace = self._pace * math.exp((self._moved - now) / PACE_MS) + 1 / PACE_MS
        self._moved = now
        request = self._waiting.popleft()
        request.granted = True
        REQUEST_LOAD.waiting(-1)
        return request

    def withdraw(self, request: QueuedRequest) -> bool:
        """Take a request out of the line; False when it has its permit, or wasn't queued."""
        with self._permits.lock:
            if request.granted or request not in self._waiting:
                return False
            self._waiting.remove(request)
            request.line, request.spent = None, True
            REQUEST_LOAD.waiting(-1)
            return True

    def give_up(self, request: QueuedRequest) -> None:
        """The request is over, wherever it was."""
        if not request.granted and self.withdraw(request):
            return
        with self._permits.lock:
            unused, request.granted, request.line = request.granted, False, None
        if unused:
            self._permits.release()
