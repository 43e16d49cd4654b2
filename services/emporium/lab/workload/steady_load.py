"""Clients that buy and read at a steady pace, in any edition, until they are stopped.

Unlike the load of scenarios they record no history; each purchase keeps its request id until its
outcome is known. With an operator's token they restock what is nearly sold out, so that the store
can go on selling.
"""

from __future__ import annotations

import contextlib
import random
import threading
import time
from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from emporium.client.http_client import Client, Recorded, Refused, StoreError
from emporium.lab.workload.latencies import LatencySummary

LATENCIES: Final = 10_000
"""The figures are about the newest purchases, at most so many."""
LOW_STOCK: Final = 50
RESTOCK: Final = 1_000
PURCHASE_S: Final = 30.0  # for the retries of one purchase
READ_S: Final = 5.0
STOP_S: Final = 2.0
"""For the calls under way when the load stops."""


@dataclass(frozen=True, slots=True)
class PaceSettings:
    """`rate` is that of all clients together, in reads a second; after a share `p` of them the
    client buys."""

    clients: int = 4
    rate: float = 40.0
    p: float = 0.5
    restock_token: str = ""  # an operator's; empty: sold-out items stay so
    seed: int = 1


class SteadyLoad:
    """Runs the clients, each in a thread of its own."""

    def __init__(self, frontends: Sequence[str], settings: PaceSettings) -> None:
        """Read which items there are. Raises StoreError."""
        self.settings = settings
        self._frontends = list(frontends)
        with Client(frontends) as client:
            self._items = [each.item for each in client.items()]
        self._stop = threading.Event()
        self._lock = threading.Lock()
        self._counts: Counter[str] = Counter()
        self._took_ms: deque[float] = deque(maxlen=LATENCIES)
        self._threads = [
            threading.Thread(target=self._client, args=(number,), name=f"load{number}", daemon=True)
            for number in range(settings.clients)
        ]

    def start(self) -> None:
        """Start all clients."""
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        """Stop. Purchases whose outcome isn't known by then count as unknown."""
        self._stop.set()
        end = time.monotonic() + STOP_S
        for thread in self._threads:
            thread.join(max(0.0, end - time.monotonic()))
        with self._lock:
            self._counts["unknown"] += sum(thread.is_alive() for thread in self._threads)

    def figures(self) -> dict[str, float | int]:
        """The counts so far, and the latencies of purchases in ms."""
        names = ("purchases", "refused", "unknown", "reads", "failed_reads")
        with self._lock:
            found: dict[str, float | int] = {name: self._counts[name] for name in names}
            latencies = LatencySummary.of(list(self._took_ms), 0)
        return found | {
            name: round(getattr(latencies, name), 1) for name in ("p50_ms", "p99_ms", "max_ms")
        }

    def _client(self, number: int) -> None:
        chance = random.Random(f"{self.settings.seed}-{number}")
        pause_s = self.settings.clients / self.settings.rate
        with (
            Client(self._frontends, first=number, retry_s=READ_S) as reader,
            Client(self._frontends, first=number, retry_s=PURCHASE_S) as buyer,
        ):
            while not self._stop.is_set():
                began = time.monotonic()
                self._visit(reader, buyer, chance)
                spent_s = time.monotonic() - began
                self._stop.wait(max(0.0, chance.uniform(0, 2 * pause_s) - spent_s))

    def _visit(self, reader: Client, buyer: Client, chance: random.Random) -> None:
        """Read an item, perhaps buy one."""
        item = chance.choice(self._items)
        try:
            stock = reader.lookup(item).stock
        except StoreError:
            self._count("failed_reads")
            return
        self._count("reads")
        if stock < LOW_STOCK and self.settings.restock_token:
            self._restock(item)
        if chance.random() < self.settings.p:
            began = time.monotonic()
            result = buyer.buy(item)
            bought, refused = isinstance(result, Recorded), isinstance(result, Refused)
            self._count("purchases" if bought else "refused" if refused else "unknown")
            with self._lock:
                self._took_ms.append((time.monotonic() - began) * 1000)

    def _restock(self, item: str) -> None:
        """Another client may do the same at the same time; then there is a little more."""
        token = self.settings.restock_token
        with (
            Client(self._frontends, token=token) as operator,
            contextlib.suppress(StoreError),  # between two leaderships: the next read tries again
        ):
            operator.change(item, restock=RESTOCK, deadline_s=0)

    def _count(self, name: str) -> None:
        with self._lock:
            self._counts[name] += 1
