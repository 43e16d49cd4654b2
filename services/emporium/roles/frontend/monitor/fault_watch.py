"""Tracks each process's injected faults, and records their start and end in the cluster history.

Replicas report their own link and disk faults, and the gauges that warn of a full disk or a clock
step. Under `emporium up`, the supervisor reports which processes are dead or paused.
"""

import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass

from msgspec.structs import asdict

from emporium.core.contracts.messages.fault_requests import (
    DiskAndLinkFaults,
    StreamFault,
)
from emporium.core.contracts.messages.replica_gauges import (
    REFRESH_MS,
    CapacityGauges,
    CatalogCondition,
    LedgerCopy,
    ReplicaCondition,
    ReplicaConfiguration,
    ReplicaGauges,
)
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.replication.election.causes import LeaderChange
from emporium.roles.frontend.monitor.configuration import GroupWatch
from emporium.roles.frontend.monitor.history import ObservedChange

EVERYBODY = "*"
WRITES_PER_REPORT = 2
"""How many slow disk writes can delay a report. Reports accompany heartbeats, which wait for the
disk."""
_GAUGES_VALID_MS = 10_000
_CONDITION_VALID_MS = 4 * REFRESH_MS


@dataclass(frozen=True, slots=True)
class _Report:
    rules: tuple[StreamFault, ...] = ()
    disk_delay_ms: float = 0.0
    received: float = 0.0

    @property
    def active(self) -> bool:
        return bool(self.rules or self.disk_delay_ms)


class FaultWatch:
    """Keeps the latest fault reports and gauges of each process. Thread-safe."""

    def __init__(
        self,
        report: Callable[[Iterable[ObservedChange]], None],
        failure_timeout_ms: float,
        clock: Clock = SYSTEM,
    ) -> None:
        """`report` is called with the cluster history changes when faults start or end. A replica
        repeats its active faults with its heartbeats. If no report arrives within the failure
        timeout, its process is assumed to have exited, which ends its faults."""
        self._report, self._timeout_ms, self._clock = report, failure_timeout_ms, clock
        self._lock = threading.Lock()
        self._reports: dict[tuple[str, int], _Report] = {}
        self._states: dict[str, str] = {}
        self._gauges: dict[tuple[str, int], tuple[ReplicaGauges, float]] = {}  # with arrival time
        self._capacity: dict[tuple[str, int], dict[str, object]] = {}
        self._leader_changes: dict[tuple[str, int], LeaderChange] = {}
        self._copying_until: dict[tuple[str, int], float] = {}
        self._conditions: dict[tuple[str, int], tuple[ReplicaCondition, float]] = {}
        self.groups = {role: GroupWatch(role, clock) for role in GROUPS}

    def received(self, _role: str, _replica: int, record: object) -> None:
        """Record a replica's fault, gauge or status report. Other messages are ignored."""
        if isinstance(record, ReplicaGauges):
            self._gauges[_role, _replica] = record, self._clock.now_ms()
        elif isinstance(record, CapacityGauges):
            self._capacity[_role, _replica] = asdict(record)
        elif isinstance(record, LeaderChange):
            self._leader_changes[_role, _replica] = record
        elif isinstance(record, ReplicaConfiguration):
            self.groups[_role].received(_replica, record)
        elif isinstance(record, ReplicaCondition):
            self._conditions[_role, _replica] = record, self._clock.now_ms()
        elif isinstance(record, LedgerCopy):
            valid_ms = _GAUGES_VALID_MS if record.unfinished else 0
            self._copying_until[_role, _replica] = self._clock.now_ms() + valid_ms
        if not isinstance(record, DiskAndLinkFaults):
            return
        who = (record.role, record.replica)
        disk_ms = record.disk_delay_ms
        with self._lock:
            before = self._in_force(*who)
            after = self._reports[who] = _Report(record.rules, disk_ms, self._clock.now_ms())
        stamp = self._clock.stamp_ms()
        changes = [
            ObservedChange(stamp, "cut" if rule.cut else "delay", *who, detail=_text(rule))
            for rule in record.rules
            if rule not in before.rules
        ]
        if disk_ms and disk_ms != before.disk_delay_ms:
            changes.append(ObservedChange(stamp, "slow-disk", *who, detail=f"{disk_ms:g} ms"))
        if before.active and not after.active:
            changes.append(ObservedChange(stamp, "heal", *who))
        self._report(changes)

    def processes(self, states: dict[str, str]) -> None:
        """Record the state of each process, by name: `up`, `paused` or `dead`."""
        with self._lock:
            self._states = dict(states)

    def _in_force(self, role: str, replica: int) -> _Report:
        report = self._reports.get((role, replica), _Report())
        valid_ms = self._timeout_ms + WRITES_PER_REPORT * report.disk_delay_ms
        return report if self._clock.now_ms() - report.received <= valid_ms else _Report()

    def longest_disk_delay_ms(self) -> float:
        """The longest active disk delay of any replica; 0 if there is none."""
        with self._lock:
            return max((self._in_force(*who).disk_delay_ms for who in self._reports), default=0.0)

    def gauges(self, role: str, replica: int) -> dict[str, object]:
        """Return a replica's gauges, such as its free disk space, as fields of `/v1/cluster`. Empty
        if it has not reported them recently."""
        gauges, received = self._gauges.get((role, replica), (None, 0.0))
        if gauges is None or self._clock.now_ms() - received > _GAUGES_VALID_MS:
            return {}
        fields = asdict(gauges) | self._capacity.get((role, replica), {})
        if not gauges.disk_size_bytes:
            del fields["disk_free_bytes"], fields["disk_size_bytes"]
        return fields

    def leader_change(self, role: str, replica: int, epoch: object) -> dict[str, object]:
        """Return the field of `/v1/cluster` that says how the leader of `epoch` took over. Empty if
        it has not reported that."""
        change = self._leader_changes.get((role, replica))
        return {"leader_change": asdict(change)} if change and change.epoch == epoch else {}

    def condition(self, role: str, replica: int, *, healthy: bool) -> dict[str, object]:
        """Return the fields of `/v1/cluster` that describe a replica's condition, such as whether
        it is starting, stalled or halted. A `healthy` replica sends heartbeats, so it is neither
        halted nor starting, whatever the last reports say."""
        now = self._clock.now_ms()
        group = {
            number: report
            for (of, number), (report, at) in self._conditions.copy().items()
            if of == role and now - at <= _CONDITION_VALID_MS
        }
        if not healthy and any(replica in each.copying_peers for each in group.values()):
            return {"starting": "copying rows from a peer"}
        if (own := group.get(replica)) is None or healthy == bool(own.halted):
            return {}
        fields = asdict(own)
        del fields["copying_peers"]
        return fields | ({"caught_up": False} if own.stalled or own.halted else {})

    def lacks_orders(self) -> bool:
        """Whether the catalog's leader recently reported that the store has lost committed orders,
        and has therefore stopped selling."""
        since = self._clock.now_ms() - _CONDITION_VALID_MS
        return any(
            report.missing_orders and report.can_commit is not None and at >= since
            for report, at in self._conditions.copy().values()
            if isinstance(report, CatalogCondition)
        )

    @property
    def supervised(self) -> bool:
        """Whether the store runs under `emporium up`."""
        return bool(self._states)

    def awaits_ledger_copy(self, role: str, replica: int) -> bool:
        """Whether a replica has recently reported that sales are waiting for the order group to
        copy the catalog's ledger, as happens after a restore."""
        return self._copying_until.get((role, replica), 0.0) > self._clock.now_ms()

    def of(self, role: str, replica: int) -> list[dict[str, object]]:
        """List the active injected faults of one process, in the format of `/v1/cluster`."""
        with self._lock:
            state = self._states.get(_name(role, replica), "up")
            report = self._in_force(role, replica)
        found: list[dict[str, object]] = []
        if state != "up":
            found.append({"kind": state, "from": None, "ms": None})
        for rule in report.rules:
            kind, delay = ("cut", None) if rule.cut else ("delay", rule.delay_ms)
            other = None if rule.to == EVERYBODY else rule.to
            found.append({"kind": kind, "from": other, "ms": delay})
        if report.disk_delay_ms:
            found.append({"kind": "slow-disk", "from": None, "ms": report.disk_delay_ms})
        return found


def _name(role: str, replica: int) -> str:
    return f"{role}-{replica}"


def _text(rule: StreamFault) -> str:
    other = "all processes" if rule.to == EVERYBODY else rule.to
    return f"from {other}" if rule.cut else f"{rule.delay_ms:g} ms to {other}"
