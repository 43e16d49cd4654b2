"""The background load: clients that buy and read items while a scenario breaks the store.

Buyers order items of the topic `load`, and sometimes 1 to 10 units of `SCARCE_ITEM`, which sells
out. Each order is retried under its own idempotency key until its outcome is known. `_buyer` has
the mix of plain purchases, carts, holds and cancellations. If the edition allows selling, a
fraction of the plain orders sell units back to the store. Readers read the same items. All
operations are recorded. The choice of items, quantities and whether to buy or sell depends on a
random seed, but the responses are not reproducible.
"""

import random
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial

from emporium.client.http_client import StoreError
from emporium.client.orders import BUY, SELL
from emporium.lab.checkers.history import REFUSED, UNKNOWN, Operation, Recorder
from emporium.lab.cluster.port import wait_until
from emporium.lab.downtime import Downtime
from emporium.lab.scenarios.items import LOAD_ITEMS, SCARCE_ITEM
from emporium.lab.workload.buyer import USUAL_QUANTITIES, Buyer, Shopping, StoreFeatures
from emporium.lab.workload.engine import Behavior, Iteration, LoadEngine
from emporium.lab.workload.store import Store

SCARCE_SHARE = 0.02
JOIN_S = 45.0
"""How long `stop` waits for the clients. It covers a purchase's deadline, one more response, and
the cancellation of the buyer's open holds."""


@dataclass(frozen=True, slots=True)
class LoadSettings:
    """The amount of load. The pauses are the mean time between two calls of one client, in
    seconds."""

    buyers: int = 4
    readers: int = 3
    buy_pause_s: float = 0.02
    read_pause_s: float = 0.02
    deadline_s: float = 30.0  # for one purchase, including its retries
    quantities: Sequence[int] = USUAL_QUANTITIES  # units per purchase, except for the scarce item
    sell_share: float = 0.3  # the fraction of plain orders that sell, if the edition allows it
    seed: int = 1
    items: tuple[str, ...] = LOAD_ITEMS
    scarce_item: str = SCARCE_ITEM


@dataclass(frozen=True, slots=True)
class LoadCounts:
    """The background load's request counts by outcome, and its longest write downtime."""

    longest_gap_s: float  # between two successful purchases of any client
    acknowledged: int = 0
    sold_back: int = 0  # acknowledged orders in which the customer sold
    repeated: int = 0  # acknowledged orders that the store recognized as retries
    refused: int = 0
    unknown: int = 0
    reads: int = 0
    cached_reads: int = 0
    failed_reads: int = 0


class Load:
    """Starts and stops the clients. `errors` lists the clients that crashed or did not stop."""

    def __init__(
        self,
        frontends: Sequence[str],
        recorder: Recorder,
        settings: LoadSettings | None = None,
        *,
        sells: bool = False,
        operator_token: Callable[[], str] | None = None,
    ) -> None:
        """Prepare the clients; `start` runs them. With `sells`, some orders sell units back to the
        store. If `operator_token` is given, it must return the current token. Buyers then also
        place carts and holds and cancel orders, as soon as the store supports that."""
        self.settings = settings or LoadSettings()
        self.errors: list[str] = []
        self._frontends = list(frontends)
        self._recorder = recorder
        self.operator_token = operator_token
        self._sell_share = self.settings.sell_share if sells else 0.0
        self._engine = LoadEngine[None](self.settings.seed, self._failed)
        self._gap_lock = threading.Lock()
        self._downtime = Downtime(0.0)
        self._running = False

    def start(self) -> None:
        """Start all clients. Raises StoreError."""
        settings = self.settings
        shopping = Shopping(
            partial(self._connect, "buyer", None),
            self._record,
            self._choose,
            settings.quantities,
            self._sell_share,
            self.operator_token or str,
            StoreFeatures(self._frontends) if self.operator_token else None,
            settings.items,
        )
        self._downtime, self._running = Downtime(time.monotonic()), True
        # `keep_rate` subtracts the time spent on requests from the pause, so that the additional
        # confirmations and cancellations do not lower the rate of new orders.
        buying = Behavior(
            partial(self._buying, shopping),
            settings.buy_pause_s,
            jitter=True,
            keep_rate=shopping.features is not None,
        )
        self._engine.start(buying, settings.buyers, "buyer")
        reading = Behavior(self._reading, settings.read_pause_s, jitter=True)
        self._engine.start(reading, settings.readers, "reader")

    def stop(self) -> None:
        """Let every client finish its request. Clients that do not stop are added to `errors`."""
        self._mark_gap(last=True)  # waiting for the last requests is not write downtime
        self._engine.stop()
        stuck = self._engine.wait(JOIN_S)
        self.errors += [f"{name} did not stop within {JOIN_S:g} s" for name in stuck]

    def counts(self) -> LoadCounts:
        """Return the request counts and the longest write downtime so far."""
        with self._gap_lock:
            longest = self._downtime.longest(time.monotonic() if self._running else None)
            return LoadCounts(longest, **self._engine.counts())

    def wait_acknowledged(self, more: int, deadline_s: float, since: int = -1) -> None:
        """Wait until the number of acknowledged purchases reaches `since + more`. `since` defaults
        to the current number. Raises DeadlinePassedError."""
        start = self.counts().acknowledged if since < 0 else since
        wait_until(
            lambda: self.counts().acknowledged >= start + more,
            deadline_s,
            f"{more} more background purchases are acknowledged",
        )

    @contextmanager
    def _buying(self, shopping: Shopping, number: int, rng: random.Random) -> Iterator[Iteration]:
        with closing(Buyer(number, rng, shopping)) as buyer:
            yield partial(buyer.shop, lambda: not self._running)

    @contextmanager
    def _reading(self, number: int, rng: random.Random) -> Iterator[Iteration]:
        with self._connect("reader", self._recorder, number) as store:
            yield partial(self._read, store, rng)

    def _connect(self, role: str, recorder: Recorder | None, number: int, token: str = "") -> Store:
        return Store(
            self._frontends,
            name=f"{role}{number}",
            first=number,
            recorder=recorder,
            token=token,
            retry_s=self.settings.deadline_s,
        )

    def _failed(self, name: str, error: Exception) -> None:
        self.errors.append(f"{name}: {type(error).__name__}: {error}")

    def _choose(self, rng: random.Random) -> str:
        scarce = rng.random() < SCARCE_SHARE
        return self.settings.scarce_item if scarce else rng.choice(self.settings.items)

    def _record(self, write: Operation) -> None:
        self._recorder.record(write)
        if write.acknowledged:
            self._mark_gap()
            sold = write.kind == SELL
            self._engine.record(acknowledged=1, sold_back=sold, repeated=write.repeated)
        elif write.kind in (BUY, SELL):
            self._engine.record(unknown=write.outcome == UNKNOWN, refused=write.outcome == REFUSED)
        # A 401 is expected during a token rotation. The store did respond, so the request is not
        # counted as `unknown`.
        elif not write.reason.startswith("401 "):
            self._engine.record(unknown=write.outcome == UNKNOWN)

    def _read(self, store: Store, rng: random.Random) -> None:
        try:
            read = store.lookup(self._choose(rng))
        except StoreError:
            self._engine.record(failed_reads=1)
        else:
            self._engine.record(reads=1, cached_reads=read.cached)

    def _mark_gap(self, *, last: bool = False) -> None:
        """End the current downtime interval, because a purchase succeeded or (`last`) the load is
        stopping."""
        with self._gap_lock:
            if self._running:
                self._downtime.record(time.monotonic())
                self._running = not last
