"""A pool of request threads, in which the most recently idle thread gets the next request.

That thread's stack and data are still in the CPU caches, whereas `ThreadPoolExecutor` wakes the
thread that has been idle longest. All threads are started up front, because the system might be
unable to create them later.
"""

import threading
from collections import deque
from collections.abc import Callable
from typing import Any


class _Place:
    """Where an idle thread waits for its next job."""

    __slots__ = ("job", "taken")

    def __init__(self) -> None:
        self.job: Any = None
        self.taken = threading.Lock()  # held while there is no job
        self.taken.acquire()


class RequestThreads:
    """`count` threads that call `work` with each job."""

    def __init__(self, count: int, work: Callable[[Any], None]) -> None:
        """Start the threads. Raises RuntimeError if the system cannot create them all."""
        self._work = work
        self._lock = threading.Lock()
        self._idle: list[_Place] = []
        self._waiting: deque[Any] = deque()  # jobs without a thread
        self._closed = False
        for number in range(count):
            threading.Thread(target=self._run, name=f"request-{number}", daemon=True).start()

    def submit(self, job: object) -> None:
        """Give a job to a thread, now or when one is free."""
        with self._lock:
            if not self._idle:
                self._waiting.append(job)
                return
            place = self._idle.pop()
        place.job = job
        place.taken.release()

    def shutdown(self) -> None:
        """End the threads when the jobs are done."""
        with self._lock:
            self._closed = True
            idle, self._idle = self._idle, []
        for place in idle:
            place.taken.release()

    def _run(self) -> None:
        place = _Place()
        while (job := self._next(place)) is not None:
            self._work(job)

    def _next(self, place: _Place) -> Any:
        """Wait for the next job. Returns None after shutdown."""
        place.job = None
        with self._lock:
            if self._waiting:
                return self._waiting.popleft()
            if self._closed:
                return None
            self._idle.append(place)
        place.taken.acquire()
        return place.job
