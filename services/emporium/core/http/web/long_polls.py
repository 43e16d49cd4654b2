"""Long polls: requests that stay open until a result or a timeout. On the event loop, they hold no
thread."""

import threading
from collections.abc import Callable
from typing import Final

from flask import has_request_context
from flask import request as flask_request

from emporium.core.http.web.current import LOOP_REQUEST
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.coroutines import Wakeup, on_loop

ON_INTERRUPT: Final = "emporium.on_interrupt"
"""The WSGI environment key of a function that registers a callback for when the client disconnects
or sends more data."""
ON_WAIT: Final = "emporium.on_wait"
"""The WSGI environment key of an optional callback, which is called with the request's `LongPoll`
just before that poll starts to wait."""


class LongPoll:
    """One waiting request. `body` is its response, or None if there is none yet. Thread-safe."""

    def __init__(self, wait_ms: float) -> None:
        """The poll ends after `wait_ms` at the latest."""
        self.body: bytes | None = None
        self.until = SYSTEM.now_ms() + wait_ms
        self._lock = threading.Lock()
        self._ended = threading.Event()
        self._callbacks: list[Callable[[LongPoll], object]] = []

    def on_end(self, callback: Callable[[LongPoll], object]) -> None:
        """Call `callback` once, in the thread that ends the poll, or now if it has ended."""
        with self._lock:
            if not self._ended.is_set():
                self._callbacks.append(callback)
                return
        callback(self)

    def end(self) -> None:
        """Stop waiting. Further calls have no effect."""
        with self._lock:
            self._ended.set()
            callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            callback(self)

    async def wait(self) -> None:
        """Wait until the poll ends or times out.

        On the event loop, the poll also ends if the client disconnects or sends another request.
        The gunicorn worker runs HEAD requests in a small thread pool rather than on the event loop.
        In that pool, this method returns immediately, so that polls cannot occupy the pool. Under
        any other server, it blocks the calling thread.
        """
        timeout_ms = self.until - SYSTEM.now_ms()
        try:
            if on_loop():
                ended = Wakeup()
                self.on_end(ended.set)
                if request := LOOP_REQUEST.get():
                    request.environ[ON_INTERRUPT](self.end)
                    if on_wait := request.environ.get(ON_WAIT):
                        on_wait(self)
                await ended.wait(timeout_ms)
            elif not (has_request_context() and ON_INTERRUPT in flask_request.environ):
                self._ended.wait(timeout_ms / 1000)
        finally:
            self.end()
