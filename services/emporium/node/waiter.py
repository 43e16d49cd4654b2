"""Hands the driver's response to the request thread that waits for it."""

from __future__ import annotations

import threading

from emporium.ops.telemetry import logs


class Waiter:
    """The correlation id of a request from a thread of this process."""

    __slots__ = ("_open", "_ready", "payload", "timings", "trace_id")

    def __init__(self) -> None:
        self._open = threading.Lock()  # acquired by the first response, and never released
        self._ready = threading.Lock()
        self._ready.acquire()
        self.payload: object = None
        self.timings: tuple[tuple[str, float], ...] = ()
        self.trace_id = logs.trace_id()

    def answer(self, payload: object, timings: tuple[tuple[str, float], ...]) -> None:
        """Set the response; only the first call has an effect. The stepping thread calls this.
        After the fault hook `shutdown`, the request's thread and the hook's thread may call it
        too."""
        if self._open.acquire(blocking=False):
            self.payload, self.timings = payload, timings
            self._ready.release()

    def wait(self, timeout_ms: float) -> bool:
        """Wait for the response. Returns False on timeout."""
        return self._ready.acquire(timeout=max(timeout_ms, 0.0) / 1000)
