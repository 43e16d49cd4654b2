"""Lets a request that makes several calls keep one permit, and one timeout, for all of them.

A request can be queued only before its first call (`http/request_queue.py`). If it released its
permit between calls, a busy frontend would reject the second call every time.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager


class _Request(threading.local):
    permit: ExitStack | None = None  # set within `single_permit`
    started_ms: float | None = None  # set once the permit is held


_request = _Request()


@contextmanager
def single_permit() -> Iterator[None]:
    """Keep the permit of the block's first call until the block ends. Blocks must not nest."""
    try:
        with ExitStack() as _request.permit:
            yield
    finally:
        _request.permit = _request.started_ms = None


class SharedGate:
    """A gate that honors `single_permit`."""

    def __init__(self, gate: AbstractContextManager[float], now_ms: Callable[[], float]) -> None:
        self._gate, self._now_ms = gate, now_ms

    def __enter__(self) -> float:
        """Return the ms of the request's timeout that are used up. Raises as the gate does."""
        if _request.permit is None:
            return self._gate.__enter__()
        if _request.started_ms is None:
            _request.started_ms = self._now_ms() - _request.permit.enter_context(self._gate)
        return self._now_ms() - _request.started_ms

    def __exit__(self, *_: object) -> None:
        """Release the permit, unless the request keeps it."""
        if _request.permit is None:
            self._gate.__exit__(None, None, None)
