"""Limits how many requests wait for other processes concurrently, and queues the excess.

Some request threads must stay free for requests that need no other process (PROTOCOL 5.1). A
request therefore acquires a *permit* before it calls another process, and is queued if none is
free. A queued request holds no thread: it has had no effect yet, so its handler is aborted with
`Queued`, and the worker restarts it once it has a permit. A request that cannot be restarted (in
tests, or under another server) is rejected. A request that runs on the event loop needs no restart,
and simply awaits its permit. A request that places an order awaits the permit before its handler
runs (`admission.py`).

Each kind of request has its own FIFO queue (`Line`). Queues that share permits are served
round-robin, so a read does not wait for all earlier purchases. A queue has a maximum length and a
timeout. A request that needs a thread is rejected immediately if the queue's recent throughput
predicts a timeout. A request on the event loop is queued despite that prediction, because waiting
there costs almost nothing and preserves the arrival order.
"""

import math
import threading
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import TracebackType
from typing import Final

from emporium.core.contracts.messages.failures import RETRY_AFTER_MS
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.coroutines import Wakeup, on_loop
from emporium.core.ops.errors import Overloaded
from emporium.core.ops.telemetry.request_load import REQUEST_LOAD

PACE_MS: Final = 700.0
"""The time constant of a queue's moving average of throughput. If the average covered only a few
samples, one slow disk sync would predict a long wait for the hundreds of requests behind it."""
_thread = threading.local()


class Queued(BaseException):
    """Aborts a request that must wait for a permit. It is a BaseException, so that error handlers
    do not turn it into a response."""


class HeldPermit:
    """The one permit that covers all calls of a request."""

    __slots__ = ("since",)

    def __init__(self, since: float | None) -> None:
        self.since = since  # when the request began to wait (ms); None until it has the permit


class QueuedRequest(HeldPermit):
    """A request that can wait in a queue. `RequestPermits.lock` guards its fields."""

    __slots__ = ("_wake", "begun", "granted", "line", "spent", "until")
    since: float

    def __init__(self, wake: Callable[[QueuedRequest], object]) -> None:
        """`wake` is called once the request gets a permit, by the thread that released the
        permit."""
        self.line: Line | None = None  # set while it is queued or has an unused permit
        self.begun = False  # its handler had started before it was queued
        self.granted = False  # it has a permit that it hasn't used yet
        self.spent = False  # it has used a permit or left the queue, and cannot queue again
        self.since = self.until = 0.0  # the start and the deadline of its wait, in ms
        self._wake = wake

    def wake(self) -> None:
        """Signal that the request has been granted a permit."""
        self._wake(self)

    def expire(self, now: float) -> bool:
        """Dequeue the request if it has timed out. If this returns True, the caller must reject
        it."""
        return self.line is not None and now > self.until and self.line.withdraw(self)

    async def await_permit(self, granted: Wakeup) -> bool:
        """Wait for a permit, and return whether it was granted before the queue timeout. The
        request's `wake` callback must set the `granted` argument."""
        line = self.line
        if line is None:
            return False
        return await granted.wait(self.until - line.now_ms()) or not line.withdraw(self)

    def end(self) -> None:
        """Finish the request: leave the queue, or release a permit that is still granted."""
        if self.line is not None:
            self.line.give_up(self)


HELD_PERMIT: Final[ContextVar[HeldPermit | None]] = ContextVar("permit", default=None)
"""The permit that the current request keeps across all its calls, or None. The dispatcher sets it
for a request that queued before its handler ran, and a handler can set it with `single_permit`."""


def arrival_ms(clock: Clock) -> float:
    """When the current request began to wait for its `HELD_PERMIT`. If it holds no permit, the
    current time."""
    permit = HELD_PERMIT.get()
    return clock.now_ms() if permit is None or permit.since is None else permit.since


@contextmanager
def serving(request: QueuedRequest) -> Iterator[None]:
    """Make `request` this thread's current request within the block."""
    _thread.request = request
    try:
        yield
    finally:
        _thread.request = None


def _own_request() -> QueuedRequest | None:
    return getattr(_thread, "request", None)


def restarted() -> bool:
    """Whether this thread's request was restarted after `Queued`, and so has already been counted
    against the rate limit."""
    request = _own_request()
    return request is not None and request.begun


class RequestPermits:
    """A pool of permits, and the queues that share it."""

    def __init__(
        self,
        permits: int,
        patience_ms: float = 0.0,
        most_waiting: int = 0,
        clock: Clock = SYSTEM,
    ) -> None:
        """Each queue holds up to `most_waiting` requests, so 0 disables queueing. `patience_ms` is
        the queue timeout."""
        self.free = permits
        self.patience_ms = patience_ms
        self.most_waiting = most_waiting
        self.clock = clock
        self.lock = threading.Lock()  # guards the permits and all queues
        self.lines: deque[Line] = deque()  # in round-robin order, the next queue first

    def line(self) -> Line:
        """Create a queue that shares these permits."""
        made = Line(self)
        self.lines.append(made)
        return made

    def release(self) -> None:
        """Release a permit. It goes to the first request of the next nonempty queue, if any."""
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
    """A FIFO queue of requests that wait for a permit.

    As a context manager, it holds a permit. Entering returns the ms that the request has waited, or
    raises Overloaded or Queued.
    """

    def __init__(self, permits: RequestPermits) -> None:
        self._permits = permits
        self._waiting: deque[QueuedRequest] = deque()
        self._pace = 1.0  # permits granted per ms while requests wait
        self._moved = 0.0  # the time of the last grant, or when the queue became nonempty (ms)

    @property
    def busy(self) -> bool:
        """Whether any request is waiting."""
        return bool(self._waiting)

    @property
    def wait_ms(self) -> float:
        """The estimated wait of a new request, based on the queue's recent throughput."""
        return len(self._waiting) / self._pace

    def __enter__(self) -> float:
        """Take a permit."""
        request, permits = _own_request(), self._permits
        with permits.lock:
            if request is not None and request.granted and request.line in permits.lines:
                request.granted, request.spent, request.line = False, True, None
                return permits.clock.now_ms() - request.since
            if permits.free > 0:  # implies that all queues are empty
                permits.free -= 1
                if request is not None:
                    request.spent = True  # it may have effects now, so it cannot be restarted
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
        """Release the permit."""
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
        """Release the permit."""
        self._permits.release()

    def request(self, request: QueuedRequest) -> bool:
        """Grant the request a free permit, without calling its `wake`, or else queue it. Returns
        False if the queue is full."""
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
        """Count `count` rejected requests, and return their error."""
        REQUEST_LOAD.refuse(reason, count)
        return Overloaded(max(round(self.wait_ms), RETRY_AFTER_MS), "the request queue is full")

    def now_ms(self) -> float:
        """The current monotonic time, on which the queue's deadlines are based."""
        return self._permits.clock.now_ms()

    def join(self, request: QueuedRequest) -> str | None:
        """Queue a request before its handler starts, if other requests are waiting. Returns "" if
        it was queued, the reason if it is rejected, and None if a thread can start it now."""
        with self._permits.lock:
            if not self._waiting:
                return None
            reason = self._refusal()
            if not reason:
                self._enqueue(request)
            return reason

    def _refusal(self) -> str:
        """The reason to reject a new request, or "" if it can be queued."""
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
        """Dequeue the first request and grant it a permit. The caller holds the lock."""
        now = self._permits.clock.now_ms()
        self._pace = self._pace * math.exp((self._moved - now) / PACE_MS) + 1 / PACE_MS
        self._moved = now
        request = self._waiting.popleft()
        request.granted = True
        REQUEST_LOAD.waiting(-1)
        return request

    def withdraw(self, request: QueuedRequest) -> bool:
        """Remove a request from the queue. Returns False if it has a permit or was not queued."""
        with self._permits.lock:
            if request.granted or request not in self._waiting:
                return False
            self._waiting.remove(request)
            request.line, request.spent = None, True
            REQUEST_LOAD.waiting(-1)
            return True

    def give_up(self, request: QueuedRequest) -> None:
        """Remove a finished request from the queue, or release the permit that it was granted."""
        if not request.granted and self.withdraw(request):
            return
        with self._permits.lock:
            unused, request.granted, request.line = request.granted, False, None
        if unused:
            self._permits.release()
