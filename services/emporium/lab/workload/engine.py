"""A thread-based load generator, which starts, paces and stops clients and collects results.

Its clients use the SDK, with retries and frontend failover. The modules `recording`, `steady_load`
and `customers` each supply a `Behavior`. Benchmarks use the faster `generator` instead.
"""

import random
import threading
import time
from collections import Counter, deque
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass

Iteration = Callable[[], None]


@dataclass(frozen=True, slots=True)
class Behavior:
    """What a client does, and how often.

    `session` receives the client's number and its seeded random generator. It opens connections,
    yields the function to repeat, and finishes any remaining work on exit.
    """

    session: Callable[[int, random.Random], AbstractContextManager[Iteration]]
    pause_s: float = 0.0
    jitter: bool = False  # draw each pause uniformly from 0 to twice `pause_s`
    keep_rate: bool = False  # subtract the duration of the iteration from the pause
    iterations: int = 0  # 0: until stopped


class LoadEngine[T]:
    """Runs each client in a thread and collects counters and samples of type `T`."""

    def __init__(
        self,
        seed: int,
        on_error: Callable[[str, Exception], None] | None = None,
        max_samples: int | None = None,
    ) -> None:
        """If a client raises an exception, its thread ends and the exception goes to `on_error`
        (default: `threading.excepthook`). With `max_samples`, only the newest samples are kept."""
        self._seed = seed
        self._on_error = on_error
        self._stopping = threading.Event()
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._running: list[str] = []
        self._counts: Counter[str] = Counter()
        self._samples: deque[T] = deque(maxlen=max_samples)

    def start(self, behavior: Behavior, clients: int, prefix: str = "") -> None:
        """Start clients, named by `prefix` and number. The name is part of a client's seed."""
        for number in range(clients):
            name = f"{prefix}{number}"
            thread = threading.Thread(
                target=self._client, args=(behavior, number, name), name=f"load-{name}", daemon=True
            )
            # Add the name to `_running` only after the thread has started, so that `wait` cannot
            # hang if the start fails. The lock keeps the thread from removing its name before it is
            # added.
            with self._changed:
                thread.start()
                self._running.append(name)

    def stop(self) -> None:
        """Let each client finish its current iteration and its session, without waiting."""
        self._stopping.set()

    def wait(self, timeout_s: float | None = None) -> list[str]:
        """Wait for the clients to finish. Returns the names of those still running."""
        with self._changed:
            self._changed.wait_for(lambda: not self._running, timeout_s)
            return list(self._running)

    def record(self, sample: T | None = None, **counts: int) -> None:
        """Store a sample and add to counters."""
        with self._lock:
            for name, count in counts.items():
                self._counts[name] += count
            if sample is not None:
                self._samples.append(sample)

    def counts(self) -> Counter[str]:
        """A snapshot of the counters."""
        with self._changed:
            return self._counts.copy()

    def samples(self) -> list[T]:
        """A snapshot of the samples, oldest first."""
        with self._changed:
            return list(self._samples)

    def _client(self, behavior: Behavior, number: int, name: str) -> None:
        rng = random.Random(f"{self._seed}-{name}")
        try:
            with behavior.session(number, rng) as iteration:
                self._repeat(iteration, behavior, rng)
        except Exception as error:
            if self._on_error is None:
                raise
            self._on_error(name, error)
        finally:
            with self._changed:
                self._running.remove(name)
                self._changed.notify_all()

    def _repeat(self, iteration: Iteration, behavior: Behavior, rng: random.Random) -> None:
        done = 0
        while not self._stopping.is_set() and (
            done < behavior.iterations or not behavior.iterations
        ):
            began = time.monotonic()
            iteration()
            done += 1
            pause_s = behavior.pause_s * (rng.uniform(0, 2) if behavior.jitter else 1)
            if behavior.keep_rate:
                pause_s -= time.monotonic() - began
            self._stopping.wait(max(0.0, pause_s))
