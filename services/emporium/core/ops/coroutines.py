"""Runs the same coroutine on the worker's event loop or in a thread.

Code that waits for another process is written once, as a coroutine. Only its innermost waits check
`on_loop`: on the event loop they suspend, and in any other thread they block. In such a thread, the
coroutine never suspends, and `run_blocking` drives it without a loop.
"""

import asyncio
import contextvars
import functools
import math
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any


class _Timeouts:
    """The timeouts of waits on the event loop. Most waits end long before their deadline, so they
    share a timer for the earliest deadline. Only the waits that are left when it fires get timers
    of their own."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._deadlines: dict[asyncio.Future[bool], float] = {}  # in the loop's time
        self._timers: dict[asyncio.Future[bool], asyncio.TimerHandle] = {}
        self._shared: asyncio.TimerHandle | None = None
        self._shared_at = math.inf

    def add(self, future: asyncio.Future[bool], timeout_ms: float) -> None:
        deadline = self._deadlines[future] = self._loop.time() + timeout_ms / 1000
        if deadline < self._shared_at:
            if self._shared is not None:
                self._shared.cancel()
            self._shared_at = deadline
            self._shared = self._loop.call_at(deadline, self._fire, context=contextvars.Context())

    def remove(self, future: asyncio.Future[bool]) -> None:
        if self._deadlines.pop(future, None) is None and (timer := self._timers.pop(future, None)):
            timer.cancel()

    def _fire(self) -> None:
        self._shared, self._shared_at = None, math.inf
        for future, deadline in self._deadlines.items():
            self._timers[future] = self._loop.call_at(deadline, _resolve, future)
        self._deadlines.clear()


class _Dispatcher:
    """Resolves futures for other threads, and wakes the loop once for all that are ready."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop, self.timeouts = loop, _Timeouts(loop)
        self._ready: deque[asyncio.Future[bool]] = deque()
        self._scheduled = False

    def resolve(self, future: asyncio.Future[bool]) -> None:
        self._ready.append(future)
        if not self._scheduled:
            self._scheduled = True
            try:
                self.loop.call_soon_threadsafe(self._drain)
            except RuntimeError:  # the loop has closed, so nothing waits
                self._ready.clear()

    def _drain(self) -> None:
        # Reset before draining, so that a future that is added meanwhile schedules another drain.
        self._scheduled = False
        while self._ready:
            _resolve(self._ready.popleft(), result=True)


class _Thread(threading.local):
    dispatcher: _Dispatcher | None = None


_thread = _Thread()


def use_loop(loop: asyncio.AbstractEventLoop | None) -> None:
    """Make the waits of this thread suspend on `loop`, or block again if it is None."""
    _thread.dispatcher = None if loop is None else _Dispatcher(loop)


def on_loop() -> bool:
    """Whether this thread runs the worker's event loop, and so must not block."""
    return _thread.dispatcher is not None


class Wakeup:
    """A signal for one wait on the event loop. Any thread may set it."""

    __slots__ = ("_dispatcher", "_future")

    def __init__(self) -> None:
        """Raises RuntimeError unless `on_loop`."""
        if _thread.dispatcher is None:
            raise RuntimeError("this thread has no event loop")
        self._dispatcher = _thread.dispatcher
        self._future: asyncio.Future[bool] = self._dispatcher.loop.create_future()

    def set(self, *_: object) -> None:
        """End the wait. Arguments are ignored, so that this method can serve as any callback."""
        self._dispatcher.resolve(self._future)

    async def wait(self, timeout_ms: float | None = None) -> bool:
        """Wait until `set` is called. Returns False on timeout."""
        if timeout_ms is None:
            return await self._future
        self._dispatcher.timeouts.add(self._future, timeout_ms)
        try:
            return await self._future
        finally:
            self._dispatcher.timeouts.remove(self._future)


def _resolve(future: asyncio.Future[bool], *, result: bool = False) -> None:
    if not future.done():
        future.set_result(result)


async def overlapped[T, U](call: Coroutine[Any, Any, T], work: Callable[[], U]) -> tuple[T, U]:
    """Run `work` while `call` waits for another process, and return both results. Outside the event
    loop, `work` runs afterwards."""
    if not on_loop():
        return await call, work()
    task = asyncio.create_task(call, eager_start=True)
    try:
        await asyncio.sleep(0)  # the loop sends the request in its next iteration
        result = work()
        return await task, result
    finally:
        task.cancel()


def run_blocking[T](coroutine: Coroutine[Any, Any, T]) -> T:
    """Run the coroutine to completion in this thread, and return its result. Raises RuntimeError if
    the coroutine suspends, which happens only on the event loop's thread."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    coroutine.close()
    raise RuntimeError("a blocking call was made on the event loop")


def blocking[**P, T](function: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, T]:
    """Wrap a coroutine function as a blocking function, for use outside the event loop."""

    @functools.wraps(function)
    def run(*arguments: P.args, **keywords: P.kwargs) -> T:
        return run_blocking(function(*arguments, **keywords))

    return run
