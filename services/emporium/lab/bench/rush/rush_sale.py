"""Kills the catalog leader during a ticket rush, and reads the store's state after the sale.

The leader is killed once a quarter of the tickets is confirmed. It stays down until the elections
are counted, because failback would be a second election. It is then restarted for the audit, which
is inconclusive without every replica.

The failover counts as one election, although it can take three epochs. For example, replica 0 dies,
and replica 1 is the preferred successor but lacks the last entries. Replica 1 loses its campaign,
replica 2 wins the next one, and replica 2 then transfers the leadership to replica 1.
"""

import gc
import math
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final, Protocol

from emporium.client.catalog import stock_of
from emporium.client.http_client import Client
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops import descriptors
from emporium.lab.bench.faults.failover import DEADLINES, bring_back, primary
from emporium.lab.bench.rush.rush_checks import Stored
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.crowd import TICKET, Size
from emporium.local.errors import LocalError

Progress = Callable[[str], None]
Action = Callable[[], None]

KILL_AT: Final = 0.25  # the fraction of the tickets that is confirmed before the kill
PROGRESS_S, INTERVAL_S, READ_S = 2.0, 0.25, 30.0


class Buyers(Protocol):
    """The progress counters of the simulated buyers."""

    size: Size
    answered: int
    confirmed: int

    def now(self) -> float:
        """The seconds since the first request."""


def require_open_files(connections: int) -> None:
    """Raise the limit of open files. Raises LocalError if it stays too low."""
    needed = connections + descriptors.RESERVED
    if (limit := descriptors.raise_limit()) < needed:
        raise LocalError(
            f"the rush needs {needed} open files, but the limit is {limit}",
            "raise the hard limit (`ulimit -Hn`), or pass --quick",
        )


class Sale:
    """Supervises one sale. `kill` has the times just before and after the leader kill, if any."""

    def __init__(self, shop: LocalCluster, crowd: Buyers, progress: Progress) -> None:
        self.kill: tuple[float, float] | None = None
        self._shop, self._crowd, self._progress = shop, crowd, progress
        self._epochs, self._leader = _epochs(shop), primary(shop, "catalog")

    def run(
        self,
        buy: Callable[[Action], None],
        before_kill: Action = lambda: None,
        kill_at_s: float = math.inf,
    ) -> None:
        """Run the sale. `buy` runs the buyers, and must frequently call its argument, a callback
        that reports progress and triggers the leader kill, at `kill_at_s` at the latest."""
        crowd, shown_s = self._crowd, 0.0
        killing: list[Future[None]] = []

        def tick() -> None:
            nonlocal shown_s
            is_due = crowd.confirmed >= KILL_AT * crowd.size.tickets or crowd.now() >= kill_at_s
            if is_due and not killing:
                killing.append(pool.submit(self._kill, before_kill))
                self._progress(f"  {crowd.now():.0f} s: killing the catalog leader, {self._leader}")
            if crowd.now() >= shown_s + PROGRESS_S:
                shown_s = crowd.now()
                self._progress(
                    f"  {shown_s:.0f} s: {crowd.answered:,} buyers answered,"
                    f" {crowd.confirmed:,} tickets confirmed"
                )

        # With a million buyer objects, a garbage collection frees nothing, and stalls the load
        # generator for up to 1 s.
        gc.disable()
        try:
            with ThreadPoolExecutor(1) as pool:
                buy(tick)
        finally:
            gc.enable()
        if killing:
            killing[0].result()

    def _kill(self, before_kill: Action) -> None:
        shop = self._shop
        before_kill()
        replicas = shop.replicas("catalog")
        successor = min(each.name for each in replicas if each.name != self._leader)
        epoch, began_s = max(each.epoch for each in replicas), self._crowd.now()
        shop.kill(self._leader)
        self.kill = began_s, self._crowd.now()
        shop.wait_until(
            lambda: primary(shop, "catalog") == successor,
            DEADLINES.takeover_s,
            f"{successor} is the leader",
        )
        # Count the failover as one election, however many epochs it took.
        self._epochs["catalog"] += max(_epochs(shop)["catalog"] - epoch - 1, 0)

    def finish(self, client: Client) -> Stored:
        """Read the store's final state, restart the killed replica, and run the audit."""
        self._progress("  checking the outcomes")
        ticket, orders = client.lookup(TICKET, deadline_s=READ_S), client.orders(READ_S)
        elections = {role: now - self._epochs[role] for role, now in _epochs(self._shop).items()}
        bring_back(self._shop, self._leader)
        return Stored(orders, stock_of(ticket), ticket.held, elections, _audit(client))


def _epochs(shop: LocalCluster) -> dict[str, int]:
    return {role: max(each.epoch for each in shop.replicas(role)) for role in GROUPS}


def _audit(client: Client) -> bool | None:
    """Poll the store's audit until it is conclusive, and return whether it passed. Returns None if
    it is still inconclusive after `READ_S`."""
    deadline = time.monotonic() + READ_S
    while (good := client.get("/v1/audit", READ_S)["good"]) is None and time.monotonic() < deadline:
        time.sleep(INTERVAL_S)
    return None if good is None else bool(good)
