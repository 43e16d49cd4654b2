"""Lets a request that makes several calls keep one permit, and one timeout, for all of them.

A permit is a slot under the limit on concurrent calls to replicas, and a *gate* is a context
manager that acquires a permit (`http/overload/request_queue.py`). A request that runs in a thread
can queue for a permit only before its first call, because queueing restarts its handler. If it
released its permit between calls, a busy frontend would reject the second call every time.
"""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from typing import Final

from emporium.core.http.overload.request_queue import HELD_PERMIT, HeldPermit
from emporium.core.ops.coroutines import on_loop

_ALREADY_HELD: Final = nullcontext()


class _SinglePermit(HeldPermit):
    __slots__ = ("_token", "gate")

    def __init__(self, gate: SharedGate | None) -> None:
        self.gate, self.since = gate, None

    async def __aenter__(self) -> None:
        self._token = HELD_PERMIT.set(self)

    async def __aexit__(self, *_: object) -> None:
        HELD_PERMIT.reset(self._token)
        if self.gate is not None and self.since is not None:
            await self.gate.__aexit__()


def single_permit(gate: SharedGate | None = None) -> AbstractAsyncContextManager[None]:
    """Keep the permit of the block's first call until the block ends. The permit comes from `gate`,
    or by default from the gate that the call would use. This has no effect if the request already
    holds a permit. For example, a request to place an order may have queued for its permit before
    its handler started."""
    return _SinglePermit(gate) if HELD_PERMIT.get() is None else _ALREADY_HELD


class SharedGate:
    """Acquires a permit from `gate` if the request runs in a thread, and from `loop_gate` if it
    runs on the event loop. A request that already holds a permit reuses it."""

    def __init__(
        self,
        gate: AbstractContextManager[float],
        now_ms: Callable[[], float],
        loop_gate: AbstractAsyncContextManager[float] | None = None,
    ) -> None:
        self._gate, self._loop_gate, self._now_ms = gate, loop_gate, now_ms

    async def __aenter__(self) -> float:
        """Acquire a permit unless the request holds one. Returns the ms since the request began to
        wait for it, which count against its timeout. Raises the gate's errors, such as
        Overloaded."""
        held = HELD_PERMIT.get()
        if held is not None and held.since is not None:
            return self._now_ms() - held.since
        if not isinstance(held, _SinglePermit):
            return await self.take()
        held.gate = held.gate or self
        waited_ms = await held.gate.take()
        held.since = self._now_ms() - waited_ms
        return waited_ms

    async def take(self) -> float:
        """Take a new permit, and return the wait in ms."""
        if self._loop_gate is not None and on_loop():
            return await self._loop_gate.__aenter__()
        return self._gate.__enter__()

    async def __aexit__(self, *_: object) -> None:
        """Release the permit, unless the request keeps it for later calls (`HELD_PERMIT`)."""
        if HELD_PERMIT.get() is not None:
            return
        if self._loop_gate is not None and on_loop():
            await self._loop_gate.__aexit__(None, None, None)
        else:
            self._gate.__exit__(None, None, None)
