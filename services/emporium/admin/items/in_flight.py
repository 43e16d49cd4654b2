"""Sends a command's independent requests concurrently, so that writes share their disk flushes."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import wait
from itertools import islice
from typing import Final

from emporium.client._transports.transport import in_thread

MAX_IN_FLIGHT: Final = 32  # within the idle connections that a `Client` keeps


def in_flight[Subject, Result](
    request: Callable[[Subject], Result], subjects: Iterable[Subject], limit: int = MAX_IN_FLIGHT
) -> Iterator[Result]:
    """Like `map`, but up to `limit` calls run at once, in threads.

    The first failure in the order of `subjects` is raised once the running calls have ended, and
    the remaining calls never start. An interrupt does not wait for the running calls, which may
    be retrying during an outage."""
    started = (in_thread(request, each) for each in subjects)
    running = deque(islice(started, limit))
    while running:
        if (oldest := running.popleft()).exception():
            wait(running)
        yield oldest.result()
        running.extend(islice(started, 1))
