"""Measures write downtime when a leader is killed, stopped or paused.

Four clients buy continuously through two frontends, and retry each purchase with the same
idempotency key until its outcome is known. Faults alternate between the catalog leader and the
order leader. The write downtime (`gap`) is the longest interval in which no client completes a
purchase, from just before the fault until the store sells again under a new leader. All replicas
recover before the next fault.
"""

import contextlib
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.settings import MODES
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.measuring import Aim, Spread, spread
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus, wait_until
from emporium.lab.downtime import longest_gap
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import Deadlines, FaultRunner
from emporium.lab.workload.connection import LoadConnection
from emporium.lab.workload.generator import GOOD, buy
from emporium.local.errors import LocalError
from emporium.local.modes import settings_of

Progress = Callable[[str], None]

CLIENTS, PAUSE_S = 4, 0.01
FRONTENDS = 2
BEFORE_S = 0.6  # how long clients buy before the fault
AFTER_S = 0.4  # how long they continue once the store sells again
TAKEOVER_S = 30.0
HEALTHY_S = 60.0
CALM_S = 0.5  # how long the store must be healthy before the next fault
DEADLINES = Deadlines(TAKEOVER_S, HEALTHY_S)
BUY_S = 2.0
TIMES, QUICK_TIMES = 20, 3
DEFAULT_HEARTBEAT_MS = 250


@dataclass(frozen=True, slots=True)
class Fault:
    """One kind of fault. `median_aim` and `most_aim` are the targets for the median and the maximum
    write downtime, in seconds."""

    number: signal.Signals
    heartbeat_ms: int
    mode: str = MODES[0]
    median_aim: Aim | None = None
    most_aim: Aim | None = None

    @property
    def name(self) -> str:
        """The fault's label in result tables: its signal, heartbeat interval and election mode."""
        return f"{self.number.name}, heartbeat {self.heartbeat_ms} ms, {self.mode}"


def _pause(heartbeat_ms: int) -> Fault:
    bound = 6 * heartbeat_ms / 1000
    aim = Aim(bound, "median <= 6 heartbeats", most=True)
    return Fault(signal.SIGSTOP, heartbeat_ms, median_aim=aim)


def _ends(mode: str) -> tuple[Fault, Fault]:
    """The faults that end the leader's process, SIGKILL and SIGTERM, for one election mode."""
    return (
        Fault(
            signal.SIGKILL,
            DEFAULT_HEARTBEAT_MS,
            mode,
            Aim(1.0, "median <= 1 s", most=True),
            Aim(3.0, "max <= 3 s", most=True),
        ),
        Fault(
            signal.SIGTERM,
            DEFAULT_HEARTBEAT_MS,
            mode,
            Aim(0.3, "median <= 0.3 s", most=True),
            Aim(0.3, "max <= 0.3 s", most=True),
        ),
    )


FAULTS = (
    *(fault for mode in MODES for fault in _ends(mode)),
    _pause(DEFAULT_HEARTBEAT_MS),
    _pause(100),
    _pause(1000),
)


@dataclass(frozen=True, slots=True)
class Injection:
    """One injected fault: the name of the signaled leader, the write downtime in seconds, and the
    number of failed purchase attempts."""

    name: str
    gap_s: float
    failures: int


@dataclass(frozen=True, slots=True)
class FailoverResult:
    """All injections of one kind of fault."""

    fault: Fault
    injections: tuple[Injection, ...]

    @property
    def gap(self) -> Spread:
        """The median and range of the write downtime over all injections, in seconds."""
        return spread(each.gap_s for each in self.injections)

    def by_role(self, role: str) -> Spread | None:
        """The write downtime after faults of one role's leader, or None if there were none."""
        gaps = [each.gap_s for each in self.injections if each.name.startswith(f"{role}-")]
        return spread(gaps) if gaps else None

    @property
    def verdicts(self) -> list[str]:
        """A line for each of the fault's downtime targets, which says whether it is met."""
        fault, gap = self.fault, self.gap
        found = []
        if fault.median_aim is not None:
            found.append(fault.median_aim.verdict(gap.median))
        if fault.most_aim is not None:
            found.append(fault.most_aim.verdict(gap.high))
        return found

    def to_json(self) -> dict[str, Any]:
        """The result as JSON."""
        return {
            "fault": self.fault.name,
            "gap_s": self.gap.to_json(),
            "heartbeats": self.gap.median * 1000 / self.fault.heartbeat_ms,
            "injections": [[each.name, each.gap_s, each.failures] for each in self.injections],
            "aims": self.verdicts,
        }


def run(faults: Sequence[Fault], times: int, progress: Progress) -> Iterator[FailoverResult]:
    """Inject every fault `times` times; faults with the same mode and heartbeat share a store.
    Raises LocalError."""
    for mode, heartbeat_ms in dict.fromkeys((fault.mode, fault.heartbeat_ms) for fault in faults):
        progress(f"Failover: starting a store, mode {mode}, heartbeat {heartbeat_ms} ms")
        settings = {"HEARTBEAT_INTERVAL_MS": str(heartbeat_ms)}
        settings |= settings_of(dict.fromkeys(GROUPS, mode))
        with systems_under_test.store(3, "server", FRONTENDS, **settings) as cluster:
            for fault in faults:
                if (fault.mode, fault.heartbeat_ms) != (mode, heartbeat_ms):
                    continue
                result = _repeat(cluster, fault, times, progress)
                if result is not None:
                    yield result


def _repeat(
    cluster: LocalCluster, fault: Fault, times: int, progress: Progress
) -> FailoverResult | None:
    """Inject one kind of fault repeatedly. If the store does not recover, report that and return
    the results so far, or None if there are none."""
    injections = []
    for number in range(times):
        try:
            wait_healthy(cluster)
        except DeadlinePassedError as error:
            progress(f"{fault.name}: stopped after {number} of {times}: {error}")
            break
        injection = _inject(cluster, fault, GROUPS[number % len(GROUPS)])
        progress(
            f"  {fault.name}, {number + 1} of {times}: {injection.name}, {injection.gap_s:.2f} s"
        )
        injections.append(injection)
    return FailoverResult(fault, tuple(injections)) if injections else None


def _inject(cluster: LocalCluster, fault: Fault, role: str) -> Injection:
    runner = FaultRunner(cluster, DEADLINES)
    buyers = systems_under_test.BackgroundBuyers(
        systems_under_test.frontends_of(cluster), CLIENTS, PAUSE_S
    )
    try:
        time.sleep(BEFORE_S)
        leader = _leader(cluster, role)
        with runner.outage(_kind(cluster, fault.number), leader, wait=False) as outage:
            # If the store does not recover in time, the whole wait is reported as downtime.
            with contextlib.suppress(DeadlinePassedError):
                runner.wait_failover(outage)
                wait_until(lambda: _sells(cluster), TAKEOVER_S, "a purchase succeeds")
            time.sleep(AFTER_S)
            ended = time.monotonic()
            calls = buyers.end()
    finally:
        buyers.kill()
    failures = sum(when >= outage.began_s for when, _ in calls["failures"])
    return Injection(leader.name, longest_gap(calls["successes"], outage.began_s, ended), failures)


def _kind(cluster: LocalCluster, number: signal.Signals) -> kinds.FaultKind:
    if number == signal.SIGSTOP:
        return kinds.pause(cluster)  # pauses both the gunicorn master and its worker
    # A process takes a while to exit after SIGTERM, so `bring_back` waits before it restarts it.
    return kinds.per_process(partial(cluster.kill, signal=number), partial(bring_back, cluster))


def primary(cluster: LocalCluster, role: str) -> str:
    """Return the name of the leader of `role`, waiting for any election. Raises LocalError."""
    return _leader(cluster, role).name


def _leader(cluster: LocalCluster, role: str) -> MemberStatus:
    try:
        return FaultRunner(cluster, DEADLINES).primary(role)
    except DeadlinePassedError as error:
        raise LocalError(str(error)) from error


def _sells(cluster: LocalCluster) -> bool:
    """Whether a purchase succeeds now. The caller keeps the buyers running until it does, so that
    they observe the whole downtime."""
    for address in systems_under_test.frontends_of(cluster):
        connection = LoadConnection(address, BUY_S)
        status, _ = connection.send(buy(systems_under_test.BOOKS[0]))
        connection.close()
        if status in GOOD:
            return True
    return False


def bring_back(cluster: LocalCluster, victim: str) -> None:
    """Resume a paused replica, or start a dead one again."""
    state = cluster.launcher.state(victim)
    if state == "paused":
        cluster.resume(victim)
        return
    wait_until(lambda: cluster.launcher.state(victim) == "dead", HEALTHY_S, f"{victim} has exited")
    cluster.start(victim)


def wait_healthy(cluster: LocalCluster) -> None:
    """Wait until every replica has been a serving voter for `CALM_S`.
    Raises DeadlinePassedError."""
    FaultRunner(cluster, DEADLINES).wait_stable(CALM_S)
