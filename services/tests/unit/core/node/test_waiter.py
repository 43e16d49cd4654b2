"""A request's thread waits for one answer, whoever gives it."""

import threading

from emporium.core.node.replica import Waiter


def test_a_waiter_that_two_threads_answer_takes_the_first() -> None:
    """The driver, and after the fault hook the asking thread: both may have seen it unanswered."""
    for _ in range(200):
        waiter, errors_seen = Waiter(), list[Exception]()
        both = threading.Barrier(2, timeout=30)

        def answer(
            payload: object,
            waiter: Waiter = waiter,
            both: threading.Barrier = both,
            seen: list[Exception] = errors_seen,
        ) -> None:
            both.wait()
            try:
                waiter.answer(payload, ())
            except RuntimeError as error:
                seen.append(error)

        threads = [threading.Thread(target=answer, args=(each,)) for each in ("sale", None)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert not errors_seen
        assert waiter.wait(0)
        assert not waiter.wait(0)  # one answer, one permission to go on


def test_an_answer_between_another_ones_look_and_act_is_harmless() -> None:
    """The window forced open: every way of looking at the lock lets the other thread answer."""
    waiter = Waiter()

    class Interrupted:
        """A lock that lets another answer in whenever somebody only looks."""

        def __init__(self, lock: threading.Lock) -> None:
            self._lock = lock

        def locked(self) -> bool:
            held = self._lock.locked()
            if held:
                self._lock.release()  # as the other thread's answer does
            return held

        def release(self) -> None:
            self._lock.release()

        def acquire(self, *, timeout: float) -> bool:
            return self._lock.acquire(timeout=timeout)

    waiter._ready = Interrupted(waiter._ready)  # type: ignore[assignment]
    waiter.answer("sale", ())
    assert waiter.wait(0)
    assert waiter.payload == "sale"
