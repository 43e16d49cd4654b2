"""The transport of `Client`: a pool of sessions, each of which serves one request at a time.

The pool uses no lock, because a process forked while the lock was held would deadlock. It relies on
the atomic operations of a deque, and a session replaces its thread and connections after a fork.
"""

from __future__ import annotations

import contextlib
import time
from collections import deque
from collections.abc import Iterator, Sequence
from concurrent import futures
from typing import Any, Final

from emporium.client._calls import Pending
from emporium.client.http_session import AbortableSession

MAX_IDLE: Final = 40
"""The maximum number of idle sessions. It equals FastAPI's default number of handler threads."""


class BlockingTransport:
    """A `Transport` whose coroutines never suspend."""

    def __init__(self, ca_file: str) -> None:
        self._ca_file = ca_file
        self._idle: deque[AbortableSession] = deque()

    @contextlib.contextmanager
    def request(self, method: str, url: str, **options: Any) -> Iterator[Pending]:
        idle = self._idle
        try:
            session = idle.pop()
        except IndexError:
            session = AbortableSession(self._ca_file)
        pending = session.start(method, url, **options)
        try:
            yield pending
        finally:
            if pending.done():
                idle.append(session)
                _trim(idle, MAX_IDLE if idle is self._idle else 0)
            else:
                session.close()

    def slot(self, _seconds: float) -> contextlib.nullcontext[bool]:
        """Always grants a slot, because the caller's threads already limit concurrency."""
        return contextlib.nullcontext(enter_result=True)

    async def wait(self, pending: Sequence[Any], seconds: float) -> None:
        futures.wait(pending, seconds, futures.FIRST_COMPLETED)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251 (there is no event loop)

    def close(self) -> None:
        """Close the idle sessions. A session that is in use is closed when its request ends."""
        idle, self._idle = self._idle, deque()
        _trim(idle, 0)


def _trim(idle: deque[AbortableSession], size: int) -> None:
    with contextlib.suppress(IndexError):  # another thread took the last session
        while len(idle) > size:
            idle.popleft().close()
