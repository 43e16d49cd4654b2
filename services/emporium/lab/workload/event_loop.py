"""Runs the clients of the fast load generator as coroutines in one thread.

A coroutine is a generator that yields what it waits for. Unlike asyncio, this needs no future,
callback or timer per request, which matters because the load generator shares its CPUs with the
store.
"""

import heapq
import math
import selectors
import socket
import time
from collections.abc import Generator, Iterable
from typing import Final

Wait = tuple[socket.socket | None, int, float]
"""The value that a coroutine yields in order to wait: a socket, its selector events, and the
monotonic time at which TimeoutError is raised in the coroutine. Without a socket, the coroutine
sleeps until that time."""
type Steps[T] = Generator[Wait, None, T]

TICK_S: Final = 0.05
"""The default interval at which socket timeouts are checked."""


def sleep(seconds: float) -> Steps[None]:
    """Suspend the calling coroutine."""
    yield None, 0, time.monotonic() + seconds


def run(clients: Iterable[Steps[None]], until: float = math.inf, tick_s: float = TICK_S) -> None:
    """Run coroutines until all have returned, or until a monotonic time."""
    with selectors.DefaultSelector() as selector:
        _Loop(selector).run(clients, until, tick_s)


class _Loop:
    def __init__(self, selector: selectors.BaseSelector) -> None:
        self._selector = selector
        self._waiting: dict[Steps[None], tuple[selectors.SelectorKey, float]] = {}
        self._sleeping: list[tuple[float, int, Steps[None]]] = []  # a heap, by wake-up time

    def run(self, clients: Iterable[Steps[None]], until: float, tick_s: float) -> None:
        for client in clients:
            self._resume(client)
        tick = time.monotonic() + tick_s
        while (self._waiting or self._sleeping) and (now := time.monotonic()) < until:
            wake = min(tick, self._sleeping[0][0]) if self._sleeping else tick
            for key, _ in self._selector.select(wake - now):
                self._resume(key.data)
            while self._sleeping and self._sleeping[0][0] <= now:
                self._resume(heapq.heappop(self._sleeping)[2])
            if now >= tick:
                tick = now + tick_s
                for client in [each for each, (_, end) in self._waiting.items() if end <= now]:
                    self._resume(client, timed_out=True)

    def _resume(self, client: Steps[None], *, timed_out: bool = False) -> None:
        key, _ = self._waiting.pop(client, (None, 0.0))
        try:
            sock, events, deadline = client.throw(TimeoutError()) if timed_out else next(client)
        except StopIteration:
            sock, events, deadline = None, 0, math.inf
        # A socket stays registered across requests. A closed socket is unregistered here, before
        # any client can register the same descriptor number again.
        if key is not None and (key.fileobj is not sock or key.events != events):
            self._selector.unregister(key.fd)
            key = None
        if sock is not None:
            self._waiting[client] = key or self._selector.register(sock, events, client), deadline
        elif deadline < math.inf:
            heapq.heappush(self._sleeping, (deadline, id(client), client))
