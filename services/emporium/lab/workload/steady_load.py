"""Clients that buy and read at a steady pace, in any edition, until they are stopped.

Unlike the load of scenarios they record no history; each purchase keeps its idempotency key until
its outcome is known. With an operator's token they restock items that are nearly sold out, so that
the store can go on selling.
"""

import contextlib
import random
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from emporium.client.catalog import stock_of
from emporium.client.http_client import Client, Recorded, Refused, StoreError
from emporium.lab.workload.engine import Behavior, Iteration, LoadEngine
from emporium.lab.workload.latencies import LatencySummary

LATENCIES: Final = 10_000
"""The latency statistics cover at most this number of the most recent purchases."""
LOW_STOCK: Final = 50
RESTOCK: Final = 1_000
PURCHASE_S: Final = 30.0  # the deadline of one purchase, including its retries
READ_S: Final = 5.0
STOP_S: Final = 2.0
"""How long `stop` waits for requests in flight."""
_LOOKUP_WAIT_S: Final = 0.05
"""How long a customer waits for its lookup before it goes on."""


@dataclass(frozen=True, slots=True)
class PaceSettings:
    """The pace of the load. `rate` is the total number of reads per second, and `p` is the
    probability that a purchase follows a read."""

    clients: int = 4
    rate: float = 40.0
    p: float = 0.5
    restock_token: str = ""  # an operator token; if empty, items are not restocked
    seed: int = 1


class _Customer:
    """Looks up items, and buys after the share `p` of its lookups.

    A frontend measures write downtime only while a purchase waits, so purchases must keep arriving
    during a failover. Lookups hang then too. During a slow lookup, a customer therefore makes its
    next purchase early, of the item that it saw last. It spreads its purchases evenly, because
    independent draws would sometimes skip a whole failover.
    """

    def __init__(
        self,
        look_up: Callable[[], str | None],
        buy: Callable[[str], None],
        p: float,
        rng: random.Random,
    ) -> None:
        self._look_up, self._buy, self._p = look_up, buy, p
        self._due = rng.random()  # a purchase is due at 1; negative after an early purchase
        self._lookup: threading.Thread | None = None
        self._item: str | None = None

    def visit(self) -> None:
        """Buy one unit if a purchase is due, and start a lookup, unless one is still running."""
        if self._lookup is None or not self._lookup.is_alive():
            if self._item is not None:
                self._due += self._p
            if self._due >= 1:
                self._buy_last_item()
            self._lookup = threading.Thread(target=self._browse, name="lookup", daemon=True)
            self._lookup.start()
        self._lookup.join(_LOOKUP_WAIT_S)
        if self._lookup.is_alive() and self._p and self._due >= 0:
            self._buy_last_item()

    def close(self) -> None:
        """Wait for the last lookup."""
        if self._lookup is not None:
            self._lookup.join()

    def _buy_last_item(self) -> None:
        if (item := self._item) is not None:
            self._due -= 1
            self._buy(item)

    def _browse(self) -> None:
        self._item = self._look_up()


class SteadyLoad:
    """Runs the clients, each in a thread of its own."""

    def __init__(self, frontends: Sequence[str], settings: PaceSettings) -> None:
        """Fetch the store's list of items. Raises StoreError."""
        self.settings = settings
        self._frontends = list(frontends)
        with Client(frontends) as client:
            self._items = [each.item for each in client.items()]
        if not self._items:
            raise StoreError("the store has no items")
        self._engine = LoadEngine[float](settings.seed, max_samples=LATENCIES)

    def start(self) -> None:
        """Start all clients."""
        pause_s = self.settings.clients / self.settings.rate
        behavior = Behavior(self._session, pause_s, jitter=True, keep_rate=True)
        self._engine.start(behavior, self.settings.clients)

    def stop(self) -> None:
        """Stop the clients. Each client that is still busy after `STOP_S` counts as one purchase
        with an unknown outcome."""
        self._engine.stop()
        self._engine.record(unknown=len(self._engine.wait(STOP_S)))

    def figures(self) -> dict[str, float | int]:
        """Return the numbers of purchases and reads by outcome, and purchase latencies in ms."""
        names = ("purchases", "refused", "unknown", "reads", "failed_reads")
        counts, latencies = self._engine.counts(), LatencySummary.of(self._engine.samples(), 0)
        found: dict[str, float | int] = {name: counts[name] for name in names}
        return found | {
            name: round(getattr(latencies, name), 1) for name in ("p50_ms", "p99_ms", "max_ms")
        }

    @contextlib.contextmanager
    def _session(self, number: int, rng: random.Random) -> Iterator[Iteration]:
        with (
            Client(self._frontends, first=number, retry_s=READ_S) as reader,
            Client(self._frontends, first=number, retry_s=PURCHASE_S) as buyer,
        ):
            # Lookups run in another thread, so sharing `rng` would make the run unrepeatable.
            look_up = partial(self._look_up, reader, random.Random(rng.random()))
            customer = _Customer(look_up, partial(self._buy, buyer), self.settings.p, rng)
            with contextlib.closing(customer):
                yield customer.visit

    def _look_up(self, reader: Client, rng: random.Random) -> str | None:
        """Read a random item, and restock it if needed. Returns it, or None if the read failed."""
        item = rng.choice(self._items)
        try:
            stock = stock_of(reader.lookup(item))
        except StoreError:
            self._engine.record(failed_reads=1)
            return None
        self._engine.record(reads=1)
        if stock < LOW_STOCK and self.settings.restock_token:
            self._restock(item)
        return item

    def _buy(self, buyer: Client, item: str) -> None:
        began = time.monotonic()
        try:
            result = buyer.buy(item)
        except StoreError:
            # A TLS certificate has become invalid. Count the purchase as unknown, which fails the
            # run.
            result = None
        bought, refused = isinstance(result, Recorded), isinstance(result, Refused)
        outcome = "purchases" if bought else "refused" if refused else "unknown"
        self._engine.record((time.monotonic() - began) * 1000, **{outcome: 1})

    def _restock(self, item: str) -> None:
        """Restock an item. Several clients may do so at once, which harmlessly adds extra stock."""
        token = self.settings.restock_token
        with (
            Client(self._frontends, token=token) as operator,
            # A restock can fail during a leader change. The item's next read triggers another.
            contextlib.suppress(StoreError),
        ):
            operator.change(item, restock=RESTOCK, deadline_s=0)
