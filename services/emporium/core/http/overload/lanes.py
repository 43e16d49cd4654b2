"""Gives each kind of request a bounded share of an iteration of the event loop.

Each kind has its own queue, called a *lane*. Placing an order takes several iterations of the loop.
If each iteration also served, for example, ten thousand reads, the order would take seconds.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

COST_BUDGET: Final = 64
"""A lane yields to the loop once the costs of the requests that it has started add up to this
value. A small request costs 1."""
REST_MS: Final = 0.1
"""How long a lane pauses for each unit of cost by which it has exceeded `COST_BUDGET`."""


class Lane[T]:
    """Starts the requests of one kind in arrival order, and yields after spending `COST_BUDGET`."""

    def __init__(self, loop: asyncio.AbstractEventLoop, start: Callable[[T, int], int]) -> None:
        """`start` gets a request and its expected cost, and returns the actual cost."""
        self._loop, self._start = loop, start
        self._remaining = COST_BUDGET
        self._waiting: deque[tuple[T, int]] = deque()

    @property
    def waiting(self) -> int:
        """The number of requests that have not started."""
        return len(self._waiting)

    def add(self, request: T, cost: int) -> None:
        """Start a request now, or in a later iteration."""
        if self._remaining <= 0:
            self._waiting.append((request, cost))
            return
        self._remaining -= self._start(request, cost)
        if self._remaining <= 0:
            self._rest()

    def _rest(self) -> None:
        if self._remaining:
            self._loop.call_later(-self._remaining * REST_MS / 1000, self._go_on)
        else:
            self._loop.call_soon(self._go_on)

    def _go_on(self) -> None:
        self._remaining = COST_BUDGET
        while self._waiting and self._remaining > 0:
            self.add(*self._waiting.popleft())
