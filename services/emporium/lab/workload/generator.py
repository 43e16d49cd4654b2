"""The fast load generator, used by the benchmarks: one thread and keep-alive connections.

`python -m emporium.lab.workload.generator` reads a task from the first line of standard input and
writes the result to standard output, both as JSON. It imports little beyond the standard library,
so it starts quickly. Each client has one request in flight. The task's `mode` selects a class in
`MODES`, which describes the other fields. For example:

    {"mode": "measure", "address": "127.0.0.1:8000", "clients": 9, "seconds": 2, "warm": 20,
     "requests_of": {"get": ["/lookup?item_number=1"]}}
"""

import itertools
import json
import random
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, closing
from typing import Any

from emporium.core.ops.random_ids import new_request_id
from emporium.lab.workload import event_loop
from emporium.lab.workload.connection import LoadConnection, LoadRequest
from emporium.lab.workload.event_loop import TICK_S, Steps, sleep

TIMEOUT_S = 10.0
BUY_TIMEOUT_S = 6.0  # longer than the frontends' default request timeout of 5 s
PAUSE_S = 0.005  # after a failure, to avoid flooding a store that has no leader
RECONNECT_S = 0.02
GOOD = (200, 201)


def get(path: str) -> LoadRequest:
    """Build a GET request: a read, or a purchase through the bookstore edition's `/buy`."""
    return "GET", path, None, {}


def buy(item: str) -> LoadRequest:
    """Build a request that buys one unit of `item` under a new idempotency key."""
    body = json.dumps({"item": item, "quantity": 1}).encode()
    headers = {"Content-Type": "application/json", "Idempotency-Key": new_request_id()}
    return "POST", "/v1/orders", body, headers


class RequestSequence:
    """Generates one client's requests by cycling through a list, starting at index `first`."""

    def __init__(self, requests_of: dict[str, list[str]], first: int) -> None:
        """`requests_of` is {"get": paths}, {"buy": items}, or {"buy_any": items} to choose items at
        random."""
        ((kind, arguments),) = requests_of.items()
        self._make = {"get": get, "buy": buy, "buy_any": buy}[kind]
        self._arguments: Iterator[str] = map(random.choice, itertools.repeat(arguments))
        if kind != "buy_any":
            start = first % len(arguments)
            self._arguments = itertools.cycle(arguments[start:] + arguments[:start])

    def next(self) -> LoadRequest:
        """Build the request for the next path or item of the list."""
        return self._make(next(self._arguments))


class _Mode:
    """The base class of `MODES`. It holds the task, and closes the connections after the run."""

    def __init__(self, task: dict[str, Any]) -> None:
        self._task = task
        self._connections = ExitStack()

    def run(self) -> dict[str, Any]:
        """Run the task and return its result."""
        with self._connections:
            return self._run()

    def _run(self) -> dict[str, Any]:
        raise NotImplementedError

    def _connection(self, timeout_s: float, address: str = "") -> LoadConnection:
        connection = LoadConnection(address or self._task["address"], timeout_s)
        return self._connections.enter_context(closing(connection))

    def _sources(self) -> list[RequestSequence]:
        numbers = range(int(self._task["clients"]))
        return [RequestSequence(self._task["requests_of"], number) for number in numbers]


class Measure(_Mode):
    """Measures request latencies for `seconds`, or for `requests` in total, after `warm` warm-up
    requests per client.

    Returns the duration, the generator's CPU time, the number of failures, and the latencies of
    successful requests, with their `Server-Timing` headers if `timings` is set.
    """

    def _run(self) -> dict[str, Any]:
        clients = [(self._connection(TIMEOUT_S), source) for source in self._sources()]
        event_loop.run(itertools.starmap(self._warm_up, clients))
        result: dict[str, Any] = {"latencies_ms": [], "timings": [], "failed": 0}
        left = itertools.count(int(self._task.get("requests", 0)), -1)
        seconds, began = float(self._task.get("seconds", 0.0)), time.monotonic()

        def client(connection: LoadConnection, source: RequestSequence) -> Steps[None]:
            while time.monotonic() < began + seconds if seconds else next(left) > 0:
                response = yield from connection.exchange(source.next())
                if response.status not in GOOD:
                    result["failed"] += 1
                    continue
                result["latencies_ms"].append(connection.latency_ms)
                if self._task.get("timings"):
                    result["timings"].append(response.header("Server-Timing"))

        used_s = time.thread_time()
        event_loop.run(itertools.starmap(client, clients))
        return {"seconds": time.monotonic() - began, "cpu_s": time.thread_time() - used_s, **result}

    def _warm_up(self, connection: LoadConnection, source: RequestSequence) -> Steps[None]:
        for _ in range(int(self._task.get("warm", 0))):
            yield from connection.exchange(source.next())


class ManyClients(_Mode):
    """Counts the responses that arrive during `seconds`, after `warm` seconds of load.

    Clients honor `Retry-After`. Returns the latencies of successful requests, the responses by
    status (0 for a lost connection), and the fraction of a core that the generator used.
    Raises OSError if the server is unreachable at the start.
    """

    def _run(self) -> dict[str, Any]:
        warm, seconds = float(self._task["warm"]), float(self._task["seconds"])
        clients = [(self._connection(warm + seconds + TIMEOUT_S), each) for each in self._sources()]
        latencies: list[float] = []
        statuses: Counter[int] = Counter()

        def connect_all() -> Steps[None]:
            for connection, _ in clients:
                yield from connection.connect()

        event_loop.run([connect_all()])
        began, used = time.monotonic(), time.process_time()
        end = began + warm + seconds

        def client(connection: LoadConnection, source: RequestSequence) -> Steps[None]:
            while time.monotonic() < end:
                try:
                    yield from connection.connect()
                except OSError:
                    yield from sleep(RECONNECT_S)
                    continue
                response = yield from connection.exchange(source.next())
                now = time.monotonic()
                if began + warm <= now < end:
                    statuses[response.status] += 1
                    if response.status in GOOD:
                        latencies.append(connection.latency_ms)
                if pause_s := response.retry_after_s if response.status else RECONNECT_S:
                    yield from sleep(min(pause_s, end - now))

        event_loop.run(itertools.starmap(client, clients), end + TIMEOUT_S)
        return {
            "seconds": seconds,
            "latencies_ms": latencies,
            "cpu": (time.process_time() - used) / (time.monotonic() - began),
            "statuses": {str(status): count for status, count in statuses.items()},
        }


class ContinuousBuyers(_Mode):
    """Buys, `pause` seconds apart, until standard input delivers another line or ends.

    A failed purchase is retried with the same idempotency key at the next of `addresses`. Returns
    the times of successes and failures on `time.monotonic`, which all local processes share.
    """

    def _run(self) -> dict[str, Any]:
        stdin = threading.Thread(target=sys.stdin.readline, daemon=True)
        stdin.start()
        successes: list[float] = []
        failures: list[tuple[float, int]] = []

        def client(at: int, source: RequestSequence) -> Steps[None]:
            frontends = [self._connection(BUY_TIMEOUT_S, each) for each in self._task["addresses"]]
            request = source.next()
            while stdin.is_alive():
                response = yield from frontends[at % len(frontends)].exchange(request)
                now = time.monotonic()
                if response.status in GOOD:
                    successes.append(now)
                    request, pause_s = source.next(), float(self._task.get("pause", 0.0))
                else:
                    failures.append((now, response.status))
                    at, pause_s = at + 1, PAUSE_S
                while (left_s := now + pause_s - time.monotonic()) > 0 and stdin.is_alive():
                    yield from sleep(min(left_s, TICK_S))

        event_loop.run(itertools.starmap(client, enumerate(self._sources())))
        return {"successes": successes, "failures": failures}


class Cycle(_Mode):
    """Fills the cache, then times a lookup, a purchase and another lookup, `rounds` times.

    With the address of a `cache` server and the operator's `token`, it then times as many
    invalidations there. Returns the latencies of the steps and the cache hits of both lookups.
    """

    def _run(self) -> dict[str, Any]:
        connection, lookup = self._connection(TIMEOUT_S), get("/lookup?item_number=1")
        purchase = get("/buy?item_number=1")
        latencies: dict[str, list[float]] = {"hit": [], "buy": [], "after": []}
        hits = {"hit": 0, "after": 0}

        def client() -> Steps[None]:
            for _ in range(int(self._task["rounds"])):
                yield from connection.exchange(lookup)
                for name, request in (("hit", lookup), ("buy", purchase), ("after", lookup)):
                    response = yield from connection.exchange(request)
                    if response.status in GOOD:
                        latencies[name].append(connection.latency_ms)
                    if name in hits:
                        hits[name] += "; hit" in response.header("Cache-Status")

        def invalidations(cache: LoadConnection) -> Steps[None]:
            headers = {"Authorization": f"Bearer {self._task['token']}"}
            request = "GET", "/invalidate_cache?item_number=1", None, headers
            found = latencies["invalidation"] = []
            for _ in range(int(self._task["rounds"])):
                yield from connection.exchange(lookup)
                if (yield from cache.exchange(request)).status in GOOD:
                    found.append(cache.latency_ms)

        event_loop.run([client()])
        if address := self._task.get("cache"):
            event_loop.run([invalidations(self._connection(TIMEOUT_S, address))])
        return {"latencies_ms": latencies, "copies": hits}


MODES: dict[str, type[_Mode]] = {
    "measure": Measure,
    "overload": ManyClients,
    "buy": ContinuousBuyers,
    "cycle": Cycle,
}


def main(mode: str = "") -> None:
    """Read a task from standard input, run it, and print the result. A nonempty `mode` overrides
    the task's `mode` field."""
    task = json.loads(sys.stdin.readline())
    json.dump(MODES[mode or task["mode"]](task).run(), sys.stdout)


if __name__ == "__main__":
    main()
