"""The checks that kill, pause and restart the processes of a student's store."""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Final

from emporium.core.ops.terminal import plural
from emporium.lab.check_lab.client import Call, Item
from emporium.lab.check_lab.problems import (
    ORDER_RULES,
    STOPPED,
    Failure,
    Inconclusive,
    NotChecked,
    Problem,
)
from emporium.lab.check_lab.processes import Processes
from emporium.lab.check_lab.races import crowd, still_selling, too_few_orders
from emporium.lab.check_lab.shopper import Shopper, concurrently
from emporium.lab.checkers.history import now_ns

BUYERS: Final = 4
STREAK: Final = 6
"""The number of consecutive purchases that must succeed after a fault, if the stock allows. Several
are needed because a frontend may choose a replica at random."""
_DIVERGED: Final = "The replicas diverged. Fix Recovery first."


class FaultChecks:
    """Runs the fault checks against one store. Each check returns a summary of what it verified, or
    raises a `Problem`. Except in `restart` and `replicas`, at most one process is down at a
    time."""

    def __init__(
        self,
        shopper: Shopper,
        processes: Processes,
        progress: Callable[[str], None],
        *,
        alone: bool,
    ) -> None:
        """With `alone`, `crash` places no concurrent orders."""
        self._alone = alone
        # Problems that one check found, but that count against another check. The key is the name
        # of that other check.
        self.revised: dict[str, Problem] = {}
        self._shopper, self._processes, self._progress = shopper, processes, progress
        self._lab = shopper.lab
        self._replicas = [name for group in self._lab.groups() for name in group]
        self._outages: list[range] = []  # the times at which a restarted replica was down
        self._fresh: list[Call] = []  # orders placed just before the latest fault
        self._kills = 0
        self._stock_at_risk = False

    def crash(self) -> str:
        """Kill and restart each replica in turn, and check that the store keeps serving. From the
        second kill on, a restarted replica may become the leader, and expose that it has not caught
        up. Such a failure counts against the `recovery` check instead of this check."""
        doubt = self._buy_concurrently() if self._lab.api.numbered and not self._alone else None
        for group in self._lab.groups():
            for name in group:
                try:
                    self._prepare(buy=self._lab.shows_data_of(name))
                    self._kill_and_serve(name)
                except Failure as failure:
                    if failure.rule == "failed_restart" or self.involves_no_fault(failure):
                        raise
                    if "recovery" in self.revised:
                        raise NotChecked(_DIVERGED) from None
                    first_kill = name == group[0] and name in self._processes.down
                    if first_kill or not self._is_due_to_restart(failure):
                        raise
                    self.revised["recovery"] = failure
                    # The failure counts against `recovery`. But wrong stock could also come from
                    # faulty replication, so `crash` cannot pass either.
                    if failure.rule in ("wrong_stock", "oversold"):
                        raise NotChecked(_DIVERGED) from None
                    self._shopper.forget_orders()
                    self._finish_turn(name)
                self._restart(name)
        self._require_order_lookup()
        if doubt:
            raise doubt
        return f"{len(self._replicas)} replicas killed in turn"

    def _buy_concurrently(self) -> Inconclusive | None:
        """Place concurrent orders, so that updates may reach the followers out of order. Returns
        the reason why a pass would be inconclusive, if any."""
        shopper = self._shopper
        self._wait_for_recovery()
        with self._processes.surviving_buyers(), still_selling(shopper):
            for _ in crowd(shopper):
                self._progress("placing concurrent orders")
        # Do not verify the stock here, because `races.race` reports lost stock updates.
        shopper.accept_stock(*shopper.accounts)
        return too_few_orders(shopper)

    def _require_order_lookup(self) -> None:
        if self._lab.edition != "bookstore" and not self._lab.api.order:
            raise Inconclusive("Lost orders cannot be seen, because api.order is empty.")

    def involves_no_fault(self, failure: Failure) -> bool:
        """Whether a failure came before the first fault, or two orders got the same number with no
        fault between them. A leader that has missed orders may reuse a number at any time."""
        if not self._shopper.faulty:
            return True
        if "recovery" in self.revised:
            return False
        return failure.rule == "reused_number" and not self._processes.disturbed(failure.calls)

    def _is_due_to_restart(self, failure: Failure) -> bool:
        """Whether a failure was caused by recovery rather than by replication. Faulty recovery
        loses the oldest order or the orders placed during an outage, but keeps new orders. Faulty
        replication loses new orders, or leaves gaps elsewhere."""
        orders = list(self._shopper.orders.values())
        missed = [each for each in orders if any(each.sent in span for span in self._outages)]
        if not self._processes.down or failure.calls[0] in missed:
            return True
        if failure.rule == "unavailable" or not self._intact(self._fresh):
            return False
        return failure.rule != "lost_order" or not self._intact(orders[:1] + missed)

    def _intact(self, orders: list[Call]) -> bool:
        with suppress(Failure):
            self._shopper.verify_orders(orders)
            return True
        return False

    def _finish_turn(self, name: str) -> None:
        """After a failure that counts against `recovery`, check again that the store serves without
        replica `name`. Raises NotChecked if it does not."""
        try:
            if name in self._processes.down:
                self._serve(read_first=False)
            else:
                self._kill_and_serve(name)
        except Failure:
            raise NotChecked(_DIVERGED) from None

    def recovery(self) -> str:
        """Kill the replicas in turn again. `crash` has restarted each of them, so the replica that
        takes over must have fetched the orders that it missed."""
        groups = [group for group in self._lab.groups() if self._lab.shows_data_of(group[0])]
        # For example, if `crash` killed replicas 3, 2 and 1, now kill 2, 3 and 1. The store's two
        # preferred leaders are unknown. But for every pair of these three, this sequence kills one
        # directly after the other has restarted, so a restarted replica must take over.
        victims = [name for group in groups for name in (*reversed(group[:-1]), group[-1])]
        for name in victims:
            # Do not buy: replicating the purchase could bring the restarted replica up to date, and
            # hide its faulty recovery.
            self._prepare(buy=False)
            self._kill_and_serve(name)
            self._restart(name)
        self._verify_at_rest()
        self._require_order_lookup()
        return f"{plural(len(victims), 'more kill')} after every replica had restarted"

    def load(self) -> str:
        """Kill each replica while purchases are in flight."""
        for name in self._replicas:
            self._prepare()
            with self._purchases_in_flight():
                self._inject(self._processes.kill, name)
            self._serve(read_first=True)
            self._restart(name)
        self._verify_at_rest()
        return f"{len(self._replicas)} replicas killed under {BUYERS} buyers"

    @contextmanager
    def _purchases_in_flight(self) -> Iterator[None]:
        item, answered = self._shopper.pick(2 * BUYERS), threading.Semaphore(0)

        def buy() -> None:
            try:
                self._shopper.trade(item, 1)
            finally:
                answered.release()

        with concurrently(buy, BUYERS, times=2):
            for _ in range(self._shopper.rng.randint(1, BUYERS - 1)):
                answered.acquire()
            yield

    def pause(self) -> str:
        """Pause each replica in turn, which leaves its connections open, and then resume it."""
        for name in self._replicas:
            self._prepare()
            self._inject(self._processes.pause, name)
            self._serve(read_first=False)
            self._processes.resume(name)
        self._verify_at_rest()
        return f"{len(self._replicas)} replicas paused in turn"

    def restart(self) -> str:
        """Kill all processes and start them again."""
        names = [each.name for each in self._lab.process]
        self._prepare()
        for name in reversed(names):
            self._inject(self._processes.kill, name)
        for name in names:
            self._restart(name)
        self._verify_at_rest()
        self._serve(read_first=False)
        return f"{plural(len(names), 'process', 'processes')} killed together"

    def replicas(self) -> str:
        """Kill the replicas of one role. The last survivor must return no wrong data, and no
        purchase may succeed once all are dead."""
        shopper, (*others, last) = self._shopper, self._lab.groups()[0]
        self._prepare()
        item = shopper.pick(3)
        for name in others:
            self._inject(self._processes.kill, name)
        if self._lab.lab != "replication":  # the replication lab does not require failover
            # A survivor that does not sell, for example without a majority, may also reject order
            # lookups. Do not verify its data, because the orders would seem lost.
            if not self._sells(item):
                shopper.notes.append(f"{last} did not serve alone, so its data was not examined.")
                return f"no purchase after {plural(len(others), 'replica')} had been killed"
            try:
                self._verify()
            except Failure as failure:
                if failure.rule != "unavailable":
                    raise
                shopper.notes.append(f"{last} alone did not answer every lookup.")
        self._inject(self._processes.kill, last)
        if (call := shopper.client.trade(item, 1)).ok:
            unused = NotChecked("The kills prove nothing, because the store needs no replica.")
            self.revised |= dict.fromkeys(("crash", "recovery", "load", "pause"), unused)
            raise Failure("unused_replicas", "A purchase succeeded without any replica.", call)
        return f"no purchase after all {len(others) + 1} replicas were killed"

    def _sells(self, item: Item) -> bool:
        """Whether a purchase succeeds, at once or on a retry after half of `failover_seconds`."""
        deadline = now_ns() + self._lab.failover_seconds / 2 * 1e9
        while not (call := self._shopper.trade(item, 1)).ok and call.received < deadline:
            time.sleep((deadline - call.received) / 1e9)
        return call.ok

    def _wait_for_recovery(self) -> None:
        left_s = self._lab.recovery_seconds - (now_ns() - self._processes.events[-1].at) / 1e9
        if left_s > 0:
            self._progress("giving the replicas time to catch up")
            time.sleep(left_s)
        self._processes.require_running()

    def _prepare(self, *, buy: bool = True) -> None:
        """Prepare for a fault: buy while all replicas are up, and wait until asynchronous
        replication has had time to deliver the orders."""
        shopper = self._shopper
        self._wait_for_recovery()
        try:
            self._fresh = shopper.buy(min(shopper.scale, 2) * buy)
            if not shopper.faulty:
                self._verify()
        except Failure as failure:
            if shopper.faulty or failure.rule in (STOPPED, *ORDER_RULES):
                raise
            raise NotChecked(f"The store fails without faults: {failure}", *failure.calls) from None
        time.sleep(self._lab.stale_seconds)

    def _inject(self, fault: Callable[[str], None], name: str) -> None:
        self._shopper.faulty = True
        self._stock_at_risk |= self._lab.has_stock(name)
        fault(name)

    def _kill_and_serve(self, name: str) -> None:
        self._inject(self._processes.kill, name)
        self._kills += 1
        # Alternate between an order lookup and a purchase as the first request after a kill,
        # because the frontend must fail over for both.
        self._serve(read_first=self._kills % 2 == 0)

    def _serve(self, *, read_first: bool) -> None:
        """Check that the store accepts purchases, and returns the correct orders and stock. With
        `read_first`, the earlier orders are looked up before the first purchase."""
        if read_first:
            self._shopper.verify_orders()
        # Buy at least once per replica, so that a round-robin frontend tries the dead replica.
        replicas = max(map(len, self._lab.groups()), default=1)
        affordable = self._shopper.units() // (3 * len(self._replicas) or 1)
        placed = self._shopper.buy(max(replicas, min(affordable, STREAK)))
        self._verify(placed if read_first else None)

    def _restart(self, name: str) -> None:
        self._outages.append(range(self._processes.down[name], now_ns()))
        self._processes.start(name)

    def _verify_at_rest(self) -> None:
        self._wait_for_recovery()
        self._verify()

    def _verify(self, orders: list[Call] | None = None) -> None:
        shopper, items = self._shopper, self._shopper.trusted()
        if not items and (self._stock_at_risk or not self._lab.api.order):
            raise NotChecked("This check needs correct lookups. Fix the earlier checks first.")
        if len(items) < len(shopper.accounts):
            shopper.notes.append("Stock that was wrong earlier was not compared again.")
        shopper.verify_orders(orders)
        for item in items:
            shopper.verify_stock(item, may_rise=not self._stock_at_risk)
