"""The background load: clients that buy and read items while a scenario breaks the store.

Buyers buy 1 to 10 pieces of an item of the topic `load` (and sometimes of the scarce one), each
purchase under its own request id until its outcome is known. Where customers may sell, a share of
the purchases is sales back. Readers read the same items. All operations are recorded. The choice of
items, sides and quantities is seeded; the answers aren't.
"""

from __future__ import annotations

import random
import threading
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from emporium.client.http_client import Recorded, StoreError, Unknown
from emporium.client.orders import BUY, SELL
from emporium.lab.checkers.history import Recorder
from emporium.lab.cluster.port import wait_until
from emporium.lab.scenarios.items import LOAD_ITEMS, SCARCE_ITEM
from emporium.lab.workload.store import ClientLog, Store

SCARCE_SHARE = 0.02
JOIN_S = 45.0
"""Above the longest purchase: its deadline and one answer."""


@dataclass(frozen=True, slots=True)
class LoadSettings:
    """The amount of load. The pauses are the mean time between two calls of one client, in
    seconds."""

    buyers: int = 4
    readers: int = 3
    buy_pause_s: float = 0.02
    read_pause_s: float = 0.02
    deadline_s: float = 30.0  # of one purchase
    quantities: tuple[int, int] = (1, 10)  # the least and the most of one purchase
    sell_share: float = 0.3  # of the purchases, where customers may sell
    seed: int = 1


@dataclass(frozen=True, slots=True)
class LoadCounts:
    """The results of the load so far."""

    longest_gap_s: float  # between two successful purchases of any client
    acknowledged: int = 0
    sold_back: int = 0  # of the acknowledged ones: the customer sold
    repeated: int = 0  # of the acknowledged ones: answered as a repeat
    refused: int = 0
    unknown: int = 0
    reads: int = 0
    cached_reads: int = 0
    failed_reads: int = 0


class Load:
    """Starts and stops the clients. `errors` has failures of the load itself."""

    def __init__(
        self,
        frontends: Sequence[str],
        recorder: Recorder,
        settings: LoadSettings | None = None,
        log: ClientLog | None = None,
        *,
        sells: bool = False,
    ) -> None:
        """Prepare the clients; `start` runs them. `sells`: customers may sell."""
        self.settings = settings or LoadSettings()
        self.errors: list[str] = []
        self._frontends = list(frontends)
        self._recorder = recorder
        self._log = log
        self._sell_share = self.settings.sell_share if sells else 0.0
        self._stop = threading.Event()
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []
        self._counts: Counter[str] = Counter()  # by field of LoadCounts
        self._last_success = 0.0
        self._longest_gap_s = 0.0

    def start(self) -> None:
        """Start all clients."""
        self._last_success = time.monotonic()
        for index in range(self.settings.buyers):
            self._run(f"buyer{index}", index, self._buy)
        for index in range(self.settings.readers):
            self._run(f"reader{index}", index, self._read)

    def _run(self, name: str, index: int, act: object) -> None:
        thread = threading.Thread(target=self._client, args=(name, index, act), name=name)
        thread.daemon = True
        thread.start()
        self._threads.append(thread)

    def stop(self) -> None:
        """Let every client finish its call. A client that doesn't end is an error."""
        self._mark_gap()  # now: the duration of the clients' last calls is no gap
        self._stop.set()
        for thread in self._threads:
            thread.join(JOIN_S)
            if thread.is_alive():
                self.errors.append(f"{thread.name} doesn't end")
        self._threads = []

    def counts(self) -> LoadCounts:
        """The results so far."""
        with self._lock:
            gap = time.monotonic() - self._last_success if self._threads else 0.0
            longest = max(self._longest_gap_s, gap)
            return LoadCounts(longest, **self._counts)

    def wait_acknowledged(self, more: int, deadline_s: float, since: int = -1) -> None:
        """Wait until `more` purchases were acknowledged since the count `since` (default: now).
        Raises DeadlinePassedError."""
        start = self.counts().acknowledged if since < 0 else since
        wait_until(
            lambda: self.counts().acknowledged >= start + more,
            deadline_s,
            f"{more} more purchases of the background load are acknowledged",
        )

    def _client(self, name: str, index: int, act: object) -> None:
        chance = random.Random(f"{self.settings.seed}-{name}")
        store = Store(
            self._frontends,
            name=name,
            first=index,
            recorder=self._recorder,
            log=self._log,
            retry_s=self.settings.deadline_s,
        )
        try:
            while not self._stop.is_set():
                pause = act(store, chance)  # type: ignore[operator]
                self._stop.wait(chance.uniform(0, 2 * pause))
        except Exception as error:  # noqa: BLE001 (a client's error must be reported)
            self.errors.append(f"{name}: {type(error).__name__}: {error}")
        finally:
            store.close()

    @staticmethod
    def _choose(chance: random.Random) -> str:
        return SCARCE_ITEM if chance.random() < SCARCE_SHARE else chance.choice(LOAD_ITEMS)

    def _buy(self, store: Store, chance: random.Random) -> float:
        item, quantity = self._choose(chance), chance.randint(*self.settings.quantities)
        side = SELL if chance.random() < self._sell_share else BUY
        result = store.buy(item, quantity=quantity, side=side)
        if isinstance(result, Recorded):
            self._mark_gap()
            sold_back = "sold_back" if side == SELL else ""
            self._count("acknowledged", sold_back, "repeated" if result.repeated else "")
        else:
            self._count("unknown" if isinstance(result, Unknown) else "refused")
        return self.settings.buy_pause_s

    def _read(self, store: Store, chance: random.Random) -> float:
        try:
            read = store.lookup(self._choose(chance))
        except StoreError:
            self._count("failed_reads")
        else:
            self._count("reads", "cached_reads" if read.cached else "")
        return self.settings.read_pause_s

    def _count(self, *names: str) -> None:
        with self._lock:
            self._counts.update(filter(None, names))

    def _mark_gap(self) -> None:
        """End a gap: a purchase has succeeded, or the load stops. After its stop no client tries
        any more."""
        if self._stop.is_set():
            return
        with self._lock:
            now = time.monotonic()
            self._longest_gap_s = max(self._longest_gap_s, now - self._last_success)
            self._last_success = now
