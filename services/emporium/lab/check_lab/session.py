"""Runs checks against one start of a student's store, and separates out the violations that count
against Race. After such a violation, the run continues in a new session with a restarted store."""

from collections.abc import Callable
from typing import Final

from emporium.lab.check_lab import basic_checks, cache_probe, races
from emporium.lab.check_lab.client import Item
from emporium.lab.check_lab.fault_checks import FaultChecks
from emporium.lab.check_lab.problems import ORDER_RULES, STOPPED, Failure, NotChecked, Problem
from emporium.lab.check_lab.processes import Processes
from emporium.lab.check_lab.responses import integer
from emporium.lab.check_lab.shopper import Shopper

BASIC: Final = {
    "api": basic_checks.api,
    "cache": basic_checks.cache,
    "restock": basic_checks.restock,
}
PROBES: Final = {"hits": cache_probe.hits, "invalidation": cache_probe.invalidation}
WITH_FAULTS: Final = {
    "crash": FaultChecks.crash,
    "recovery": FaultChecks.recovery,
    "load": FaultChecks.load,
    "pause": FaultChecks.pause,
    "restart": FaultChecks.restart,
    "replicas": FaultChecks.replicas,
}
MIN_PACE_S: Final = 0.1
_DATA_RULES: Final = (*ORDER_RULES, "wrong_stock", "oversold", "wrong_rejection", "failed_restart")
"""The rules that a store may violate merely because it started with corrupt data."""


class Session:
    """The checks' state since the store started. `previous` is the session that failed Race."""

    def __init__(
        self,
        shopper: Shopper,
        processes: Processes,
        progress: Callable[[str], None],
        previous: Session | None,
    ) -> None:
        self.shopper, self.previous, self._processes = shopper, previous, processes
        self.faults = FaultChecks(shopper, processes, progress, alone=bool(previous))
        self.race_failure: Failure | None = None
        self._stock: dict[Item, int] = {}  # at the start
        self._first_number = 0
        self._inherited = False  # whether data has survived the restart
        # Items whose stock was wrong in another check than Race. A restart does not fix that bug.
        self.distrusted: set[Item] = set()
        # Some stores finish an order after responding, so that even consecutive purchases overlap.
        self._pace_s = max(shopper.lab.stale_seconds, MIN_PACE_S) if previous else 0

    def open(self) -> None:
        """Wait until the store sells. Raises a `Problem`."""
        shopper, previous = self.shopper, self.previous
        shopper.pace_s = self._pace_s
        try:
            shopper.open()
        except Problem as problem:
            if not previous:
                raise
            message = "After Race failed, the restarted store did not sell."
            raise NotChecked(f"{message} Reset its data in `setup`.", *problem.calls) from None
        self._stock = {item: each.start for item, each in shopper.accounts.items()}
        self._first_number = integer(next(iter(shopper.orders), "")) or 0
        if previous:
            self._inherited = previous.left_data(self._stock, self._first_number)
            for item in previous.distrusted:
                shopper.accounts[item].trusted = False
            self.distrusted = previous.distrusted

    def left_data(self, stock: dict[Item, int], number: int) -> bool:
        """Whether a store that restarts with this stock and order number has kept data. A leap in
        the numbers proves nothing, because they may be random or timestamps."""
        continues = 0 < number - self._first_number <= len(self.shopper.client.calls)
        return self._inherited or continues or stock != self._stock

    def check(self, name: str) -> str | Problem:
        """Run a check, and return its summary or problem. A violation that counts against Race is
        also stored in `race_failure`, whether or not it ended the check."""
        shopper = self.shopper
        shopper.notes = []
        shopper.needs_numbers = name == "race" or name in WITH_FAULTS
        shopper.pace_s = self._pace_s if name in WITH_FAULTS else 0
        try:
            outcome: str | Problem = self._call(name)
        except Failure as failure:
            outcome = self._classify(name, failure)
            shopper.notes.clear()
            if failure.rule in ORDER_RULES:
                shopper.forget_orders()
        except Problem as problem:
            outcome = problem
        if outcome is not self.race_failure:
            self.distrusted = {*shopper.accounts} - {*shopper.trusted()}
        self.race_failure = self.race_failure or shopper.reused
        if self.previous and name in WITH_FAULTS:
            shopper.notes.append("Race failed, so this ran after a restart, with only one buyer.")
        return outcome

    def _call(self, name: str) -> str:
        if name in WITH_FAULTS:
            return WITH_FAULTS[name](self.faults)
        if name in PROBES:
            return PROBES[name](self.shopper, self._processes)
        if name == "race":
            with self._processes.surviving_buyers():
                return races.race(self.shopper)
        return BASIC[name](self.shopper)

    def _classify(self, name: str, failure: Failure) -> Problem:
        stopped = failure.rule == STOPPED
        if stopped and not self.shopper.burst:
            self._processes.require_running()  # an exit is the better explanation
            if self._processes.disturbed(failure.calls):
                return NotChecked(f"{failure} Its catalog was paused in between.", *failure.calls)
        faultless = name in WITH_FAULTS and self.faults.involves_no_fault(failure)
        if name == "race" or stopped or faultless:
            self.race_failure = failure
        return failure

    def stopped_without_race(self) -> bool:
        """Whether the store stopped serving before any concurrent purchase."""
        failure = self.race_failure
        return failure is not None and failure.rule == STOPPED and not self.shopper.burst

    def excused(self, outcome: str | Problem) -> str | Problem:
        """Replace a violation that may stem from data that the race has corrupted."""
        if self._inherited and isinstance(outcome, Failure) and outcome.rule in _DATA_RULES:
            message = (
                "The store kept its data after Race failed, so the data may be corrupt."
                f" Reset it in `setup`. The result was: {outcome}"
            )
            return NotChecked(message, *outcome.calls)
        return outcome
