"""Hands a response from the replica's event loop (the driver) to a waiting request thread."""

import threading

from emporium.core.ops.telemetry import logs


class Waiter:
    """Holds the response that a thread of this process waits for. The waiter is passed as the
    request's correlation id, on which the driver calls `answer`."""

    __slots__ = ("_open", "_ready", "payload", "timings", "trace_id")

    def __init__(self) -> None:
        self._open = threading.Lock()  # acquired by the first response, and never released
        self._ready = threading.Lock()
        self._ready.acquire()
        self.payload: object = None
        self.timings: tuple[tuple[str, float], ...] = ()
        self.trace_id = logs.trace_id()

    def answer(self, payload: object, timings: tuple[tuple[str, float], ...]) -> None:
        """Set the response; only the first call has an effect. Normally the thread that runs the
        driver calls this. When the replica is shut down, the request's thread and the thread that
        shuts it down may call it too, with None."""
        if self._open.acquire(blocking=False):
            self.payload, self.timings = payload, timings
            self._ready.release()

    def wait(self, timeout_ms: float) -> bool:
        """Wait for the response. Returns False on timeout."""
        return self._ready.acquire(timeout=max(timeout_ms, 0.0) / 1000)
