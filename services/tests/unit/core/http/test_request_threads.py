"""The threads that answer requests."""

import threading

from emporium.core.http.server.request_threads import RequestThreads
from tests.support.waiting import eventually


class Jobs:
    """Jobs that say which thread does them, and last until they are let go."""

    def __init__(self, threads: int) -> None:
        self.done_by: dict[str, str] = {}
        self.gates = {name: threading.Event() for name in "abcd"}
        self.threads = RequestThreads(threads, self._work)

    def _work(self, name: str) -> None:
        self.done_by[name] = threading.current_thread().name
        self.gates[name].wait(30)

    def submit(self, name: str) -> None:
        """Submit a job, and wait until it has begun."""
        self.threads.submit(name)
        eventually(lambda: name in self.done_by, f"job {name}")


def test_the_thread_that_became_free_last_takes_the_next_job() -> None:
    """The others stay asleep."""
    jobs = Jobs(3)
    jobs.submit("a")
    jobs.submit("b")
    jobs.gates["a"].set()
    eventually(lambda: len(jobs.threads._idle) == 2, "a's end")
    jobs.submit("c")
    assert jobs.done_by["c"] == jobs.done_by["a"] != jobs.done_by["b"]
    for gate in jobs.gates.values():
        gate.set()
    jobs.threads.shutdown()


def test_jobs_wait_for_a_thread_in_their_order_and_are_done_before_the_end() -> None:
    """One thread does them all, also after `shutdown`."""
    jobs = Jobs(1)
    jobs.submit("a")
    for name in "bcd":
        jobs.threads.submit(name)
    jobs.threads.shutdown()
    for gate in jobs.gates.values():
        gate.set()
    eventually(lambda: len(jobs.done_by) == 4, "all jobs")
    assert list(jobs.done_by) == list("abcd")
    assert len(set(jobs.done_by.values())) == 1
