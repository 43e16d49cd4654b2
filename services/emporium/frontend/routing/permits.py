"""Lets a request that makes several calls keep one permit, and one timeout, for all of them.

In a thread, a request can be queued only before its first call (`request_queue.py`). If it
released its permit between calls, a busy frontend would reject the second call every time.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from contextvars import ContextVar
from typing import Final

from emporium.ops.coroutines import on_loop


class _SinglePermit:
    __slots__ = ("_token", "gate", "started_ms")

    def __init__(self) -> None:
        self.gate: SharedGate | None = None  # set once the permit is held
        self.started_ms = 0.0

    async def __aenter__(self) -> None:
        self._token = _current.set(self)

    async def __aexit__(self, *_: object) -> None:
        _current.reset(self._token)
        if self.gate is not None:
            await self.gate.__aexit__()


_current: Final[ContextVar[_SinglePermit | None]] = ContextVar("permit", default=None)


def single_permit() -> AbstractAsyncContextManager[None]:
    """Keep the permit of the block's first call until the block ends. Blocks must not nest."""
    return _SinglePermit()


class SharedGate:
    """Takes a permit of `gate` in a thread, and of `loop_gate` on the event loop. It honors
    `single_permit`."""

    def __init__(
        self,
        gate: AbstractContextManager[float],
        now_ms: Callable[[], float],
        loop_gate: AbstractAsyncContextManager[float] | None = None,
    ) -> None:
        self._gate, self._loop_gate, self._now_ms = gate, loop_gate, now_ms

    async def __aenter__(self) -> float:
        """Return the ms of the request's timeout that are used up. Raises as the gate does."""
        request = _current.get()
        if request is not None and request.gate is not None:
            return self._now_ms() - request.started_ms
        if self._loop_gate is not None and on_loop():
            waited_ms = await self._loop_gate.__aenter__()
        else:
            waited_ms = self._gate.__enter__()
        if request is not None:
            request.gate, request.started_ms = self, self._now_ms() - waited_ms
        return waited_ms

    async def __aexit__(self, *_: object) -> None:
        """Release the permit, unless the request keeps it."""
        if _current.get() is not None:
            return
        if self._loop_gate is not None and on_loop():
            await self._loop_gate.__aexit__(None, None, None)
        else:
            self._gate.__exit__(None, None, None)
