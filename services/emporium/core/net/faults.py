"""Injects network faults at the sender: loss, delay, duplication and one-way partitions.

A rule applies to the frames for one process, such as catalog-0, or with `*` for all others.
Every stream consults the table before it sends. An empty table costs only a check of `active`. Only
operators and tests change it at run time. A partition (`cut`) drops frames but leaves the
connection open, as a real network does.

The table also holds the process's disk faults, which `node/disk_delay.py` applies, so that faults
are listed and cleared in one place.
"""

import heapq
import itertools
import random
import threading
from collections.abc import Callable
from dataclasses import dataclass

from emporium.core.contracts.messages.fault_requests import MAX_DISK_DELAY_MS, InvalidFaultError
from emporium.core.ops.clock import SYSTEM

EVERYBODY = "*"
DISK_DELAY = "disk_delay_ms"
DISK_FAILS = "disk_fails"
MAXIMUM_DELAY_MS = 60_000.0
MAXIMUM_DELAYED = 10_000
"""The number of frames that may be delayed at the same time; further ones are lost."""
_AT_ONCE = (0.0,)


@dataclass(frozen=True, slots=True)
class FaultRule:
    """The faults of one direction of a link. `loss` and `duplicate` are probabilities."""

    loss: float = 0.0
    delay_ms: float = 0.0
    duplicate: float = 0.0
    cut: bool = False

    def __post_init__(self) -> None:
        """Raise ValueError, naming the field, for an impossible value."""
        for name in ("loss", "duplicate"):
            if not 0 <= getattr(self, name) <= 1:
                raise InvalidFaultError(name, "must be between 0 and 1")
        if not 0 <= self.delay_ms <= MAXIMUM_DELAY_MS:
            raise InvalidFaultError("delay_ms", f"must be between 0 and {MAXIMUM_DELAY_MS:g}")

    @property
    def harmless(self) -> bool:
        """Whether the rule changes nothing."""
        return not (self.loss or self.delay_ms or self.duplicate or self.cut)


class FaultTable:
    """The fault rules of the process named `own`."""

    def __init__(self, own: str, seed: int = 0) -> None:
        """`seed` makes the random losses and duplicates reproducible."""
        self.own = own
        self.active = False  # whether a link has a rule
        self.disk_fails = False  # whether the next durable write fails
        self.disk_delay_ms = 0.0
        self._rules: dict[str, FaultRule] = {}
        self._random = random.Random(seed)
        self._lock = threading.Lock()
        self._delayer = Delayer()

    def set(self, to: str, rule: FaultRule) -> None:
        """Use `rule` from now on for frames to `to`."""
        with self._lock:
            rules = dict(self._rules)
            rules.pop(to, None)
            if not rule.harmless:
                rules[to] = rule
            self._rules = rules
            self.active = bool(rules)

    def slow_disk(self, delay_ms: float) -> None:
        """Add `delay_ms` to each durable write; 0 ends the fault. Raises ValueError, naming the
        field."""
        if not 0 <= delay_ms <= MAX_DISK_DELAY_MS:
            raise InvalidFaultError(DISK_DELAY, f"must be between 0 and {MAX_DISK_DELAY_MS}")
        self.disk_delay_ms = delay_ms

    def fail_disk(self, wanted: object) -> None:
        """Let the next durable write fail. Only an order replica accepts this, because its data can
        always be rebuilt from the catalog. Raises ValueError, naming the field."""
        if wanted is not True:
            raise InvalidFaultError(DISK_FAILS, "expected true")
        if not self.own.startswith("order-"):
            raise InvalidFaultError(DISK_FAILS, "only an order replica can simulate this")
        self.disk_fails = True

    def clear(self) -> None:
        """Remove all rules and disk faults; delayed frames still arrive."""
        with self._lock:
            self.disk_fails = False
            self.disk_delay_ms = 0.0
            self._rules = {}
            self.active = False

    def set_from_json(self, document: object) -> None:
        """Add an operator's rule `{"to": "catalog-1", "loss": 0.1, "delay_ms": 50, "duplicate":
        0.05, "cut": true}`; all but `to` may be left out. `{"disk_delay_ms": 400}` sets the disk
        delay instead, and `{"disk_fails": true}` a disk failure. Raises ValueError, naming the
        field."""
        if not isinstance(document, dict):
            raise InvalidFaultError("to", "expected a JSON object")
        if set(document) == {DISK_DELAY}:
            self.slow_disk(_number(document, DISK_DELAY))
            return
        if set(document) == {DISK_FAILS}:
            self.fail_disk(document[DISK_FAILS])
            return
        unknown = set(document) - {"to", "loss", "delay_ms", "duplicate", "cut"}
        if unknown:
            raise InvalidFaultError(
                min(map(str, unknown)),
                "unknown field; expected to, loss, delay_ms, duplicate or cut",
            )
        to = document.get("to")
        if not isinstance(to, str) or not to:
            raise InvalidFaultError("to", "expected a process name such as catalog-1, or *")
        cut = document.get("cut", False)
        if not isinstance(cut, bool):
            raise InvalidFaultError("cut", "expected true or false")
        shares = {name: _number(document, name) for name in ("loss", "delay_ms", "duplicate")}
        self.set(to, FaultRule(cut=cut, **shares))

    def describe(self) -> list[dict[str, object]]:
        """The active rules and disk faults, for the operator."""
        disk = {DISK_DELAY: self.disk_delay_ms, DISK_FAILS: self.disk_fails}
        active = [{"from": self.own, name: value} for name, value in disk.items() if value]
        return self.describe_links() + active

    def describe_links(self) -> list[dict[str, object]]:
        """Return the active link fault rules as JSON objects."""
        return [
            {
                "from": self.own,
                "to": to,
                "loss": rule.loss,
                "delay_ms": rule.delay_ms,
                "duplicate": rule.duplicate,
                "cut": rule.cut,
            }
            for to, rule in sorted(self._rules.items())
        ]

    def cuts(self, to: str) -> bool:
        """Whether a partition drops all frames to `to`."""
        rule = self._rule(to) if self.active else None
        return rule is not None and rule.cut

    def plan(self, to: str) -> tuple[float, ...]:
        """Decide how one frame to `to` is delivered. Returns a delay in ms for each delivery: two
        delays if the frame is duplicated, and none if it is lost."""
        rule = self._rule(to)
        if rule is None:
            return _AT_ONCE
        with self._lock:
            if rule.cut or self._random.random() < rule.loss:
                return ()
            copies = 2 if self._random.random() < rule.duplicate else 1
        return (rule.delay_ms,) * copies

    def send(self, to: str, deliver: Callable[[], object]) -> bool:
        """Call `deliver` as the rules say: now, later, twice or not at all. False when the frame is
        lost."""
        plan = self.plan(to)
        for delay_ms in plan:
            if delay_ms:
                self._delayer.later(delay_ms, deliver)
            else:
                deliver()
        return bool(plan)

    def _rule(self, to: str) -> FaultRule | None:
        rules = self._rules
        return rules.get(to) or rules.get(EVERYBODY)


def _number(document: dict[str, object], name: str) -> float:
    value = document.get(name, 0.0)
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise InvalidFaultError(name, "expected a number")
    try:
        return float(value)
    except OverflowError:
        raise InvalidFaultError(name, "the number is too large") from None


class Delayer:
    """Runs actions after a delay, in order of due time. Its thread starts on demand, and exits
    after one idle second."""

    def __init__(self) -> None:
        self._waiting: list[tuple[float, int, Callable[[], object]]] = []
        self._order = itertools.count()
        self._changed = threading.Condition()
        self._running = False

    def later(self, delay_ms: float, action: Callable[[], object]) -> None:
        """Call `action` after `delay_ms`, or drop it if `MAXIMUM_DELAYED` actions already wait."""
        with self._changed:
            if len(self._waiting) >= MAXIMUM_DELAYED:
                return
            if not self._running:
                try:
                    threading.Thread(target=self._run, name="faults-delay", daemon=True).start()
                except RuntimeError:  # no thread can be started, so the frame is lost
                    return
                self._running = True
            due = SYSTEM.now_ms() + delay_ms
            heapq.heappush(self._waiting, (due, next(self._order), action))
            self._changed.notify()

    def _run(self) -> None:
        while True:
            with self._changed:
                action = self._next()
                if action is None:
                    self._running = False
                    return
            action()

    def _next(self) -> Callable[[], object] | None:
        while self._waiting or self._changed.wait(1.0):
            if not self._waiting:
                continue
            left_ms = self._waiting[0][0] - SYSTEM.now_ms()
            if left_ms <= 0:
                return heapq.heappop(self._waiting)[2]
            self._changed.wait(left_ms / 1000)
        return None
