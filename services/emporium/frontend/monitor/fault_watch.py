"""The faults in force at every process, and their beginnings and ends as changes of the history.

Replicas report their cut and delayed streams themselves. Where the store runs under `emporium up`,
its supervisor knows which processes are dead or paused, and who did that when.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable

from emporium.contracts.fault_requests import FaultsInForce, StreamFault
from emporium.frontend.monitor.history import ObservedChange
from emporium.ops.clock import SYSTEM, Clock

EVERYBODY = "*"


class FaultWatch:
    """Takes reports in. Safe for several threads."""

    def __init__(
        self,
        report: Callable[[Iterable[ObservedChange]], None],
        failure_timeout_ms: float,
        clock: Clock = SYSTEM,
    ) -> None:
        """`report` gets the changes. Rules that aren't reported again within the timeout are gone,
        with their process."""
        self._report, self._timeout_ms, self._clock = report, failure_timeout_ms, clock
        self._lock = threading.Lock()
        self._rules: dict[tuple[str, int], tuple[float, tuple[StreamFault, ...]]] = {}
        self._states: dict[str, str] = {}

    def received(self, _role: str, _replica: int, record: object) -> None:
        """Take a message of a replica in; others than FaultsInForce are ignored."""
        if not isinstance(record, FaultsInForce):
            return
        who = (record.role, record.replica)
        with self._lock:
            before = self._in_force(*who)
            self._rules[who] = (self._clock.now_ms(), record.rules)
        stamp = self._clock.stamp_ms()
        changes = [
            ObservedChange(stamp, "cut" if rule.cut else "delay", *who, detail=_text(rule))
            for rule in record.rules
            if rule not in before
        ]
        if before and not record.rules:
            changes.append(ObservedChange(stamp, "heal", *who))
        self._report(changes)

    def processes(self, states: dict[str, str]) -> None:
        """Take the states of all processes in, by name: `up`, `paused` or `dead`."""
        with self._lock:
            self._states = dict(states)

    def _in_force(self, role: str, replica: int) -> tuple[StreamFault, ...]:
        reported_at, rules = self._rules.get((role, replica), (0.0, ()))
        return rules if self._clock.now_ms() - reported_at <= self._timeout_ms else ()

    def of(self, role: str, replica: int) -> list[dict[str, object]]:
        """The faults of one process."""
        with self._lock:
            state = self._states.get(_name(role, replica), "up")
            rules = self._in_force(role, replica)
        found: list[dict[str, object]] = []
        if state != "up":
            found.append({"kind": state, "from": None, "ms": None})
        for rule in rules:
            kind, delay = ("cut", None) if rule.cut else ("delay", rule.delay_ms)
            other = None if rule.to == EVERYBODY else rule.to
            found.append({"kind": kind, "from": other, "ms": delay})
        return found


def _name(role: str, replica: int) -> str:
    return f"{role}-{replica}"


def _text(rule: StreamFault) -> str:
    other = "all processes" if rule.to == EVERYBODY else rule.to
    return f"from {other}" if rule.cut else f"{rule.delay_ms:g} ms to {other}"
