"""A thread that calls a function periodically, and can be woken early."""

import contextlib
import threading
from collections.abc import Callable

from emporium.core.ops.clock import SYSTEM, Clock


class Ticker:
    """Calls `action` from a thread of its own. `action` returns how long to wait, in ms, until the
    next call; `wake` ends that wait early. An error in `action` ends the thread, and `age_ms` then
    grows."""

    def __init__(self, name: str, action: Callable[[], float], clock: Clock = SYSTEM) -> None:
        """`action` is not called before `start`."""
        self._action = action
        self._clock = clock
        self._asleep = threading.Lock()  # released to wake the thread; cheaper than an Event
        self._asleep.acquire()
        self._stopped = False
        self._last = clock.now_ms()
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)

    def start(self) -> None:
        """Start, with a first call at once."""
        self._thread.start()

    def wake(self) -> None:
        """Call `action` now rather than later."""
        with contextlib.suppress(RuntimeError):  # it has been woken already
            self._asleep.release()

    def stop(self) -> None:
        """Make no further call; a call in progress goes on."""
        self._stopped = True
        self.wake()

    def join(self, timeout_s: float) -> bool:
        """Wait for the thread to end. Returns False on timeout."""
        self._thread.join(timeout_s)
        return not self._thread.is_alive()

    def age_ms(self) -> float:
        """How long ago the last call began."""
        return self._clock.now_ms() - self._last

    def until_next(self, period_ms: float) -> float:
        """The time in ms until the clock reaches the next multiple of `period_ms`. Tickers that use
        this delay wake at the same moment, which costs less than waking the CPU for each."""
        return period_ms - self._clock.now_ms() % period_ms

    def _run(self) -> None:
        while not self._stopped:
            self._last = self._clock.now_ms()
            wait_ms = self._action()
            self._asleep.acquire(timeout=max(wait_ms, 0.0) / 1000)
