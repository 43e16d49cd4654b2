"""The time without a successful buy when a primary is killed, stopped or paused.

A generator with four clients buys all the time through two frontends, each purchase under one
request id until its outcome is known. Faults hit the primaries of catalog and order in turn. The
gap is the longest time between two successful buys of any client, from just before the fault until
the store sells again under another leader. Before the next fault all replicas are healthy again.
"""

from __future__ import annotations

import contextlib
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from emporium.contracts.roles import GROUPS
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.measuring import Aim, Spread, longest_gap, spread
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus, wait_until
from emporium.lab.workload.generator import GOOD, LoadConnection, buy
from emporium.local.errors import LocalError
from emporium.local.modes import settings_of
from emporium.ops.config.settings import MODES
from emporium.ops.telemetry.scrape import read_status

Progress = Callable[[str], None]

CLIENTS, PAUSE_S = 4, 0.01
FRONTENDS = 2
BEFORE_S = 0.6  # of buying before the fault
AFTER_S = 0.4  # and after the store sells again
TAKEOVER_S = 30.0
HEALTHY_S = 60.0
CALM_S = 0.5  # of a healthy store, before the next fault
CHECK_S = 0.02
STATUS_S = 0.3
BUY_S = 2.0
TIMES, QUICK_TIMES = 20, 3
DEFAULT_HEARTBEAT_MS = 250


@dataclass(frozen=True, slots=True)
class Fault:
    """One kind of fault. `aims` are for the median and for the maximum gap, in seconds."""

    number: signal.Signals
    heartbeat_ms: int
    mode: str = MODES[0]
    median_aim: Aim | None = None
    most_aim: Aim | None = None

    @property
    def name(self) -> str:
        """The name in the tables."""
        return f"{self.number.name}, heartbeat {self.heartbeat_ms} ms, {self.mode}"


def _pause(heartbeat_ms: int) -> Fault:
    bound = 6 * heartbeat_ms / 1000
    aim = Aim(bound, "median <= 6 heartbeats", most=True)
    return Fault(signal.SIGSTOP, heartbeat_ms, median_aim=aim)


def _ends(mode: str) -> tuple[Fault, Fault]:
    """A kill and a graceful stop in one mode."""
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
    """One fault: the name of the process, the gap in seconds, and the failed tries of clients."""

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
        """The time without a successful buy, in seconds."""
        return spread(each.gap_s for each in self.injections)

    def by_role(self, role: str) -> Spread | None:
        """The gap for the primaries of one role; None without an injection."""
        gaps = [each.gap_s for each in self.injections if each.name.startswith(f"{role}-")]
        return spread(gaps) if gaps else None

    @property
    def verdicts(self) -> list[str]:
        """The aims, each with whether it is met."""
        fault, gap = self.fault, self.gap
        found = []
        if fault.median_aim is not None:
            found.append(fault.median_aim.verdict(gap.median))
        if fault.most_aim is not None:
            found.append(fault.most_aim.verdict(gap.high))
        return found

    def to_json(self) -> dict[str, Any]:
        """The result for programs."""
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
    """The result of one kind of fault; None when the store never became healthy. A store that
    doesn't recover ends the repetitions, which is reported; the injections before it count."""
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
    buyers = systems_under_test.BackgroundBuyers(
        systems_under_test.frontends_of(cluster), CLIENTS, PAUSE_S
    )
    try:
        time.sleep(BEFORE_S)
        victim = primary(cluster, role)
        injected = time.monotonic()
        _send_signal(cluster, victim, fault.number)
        with contextlib.suppress(DeadlinePassedError):  # then the gap is that long
            wait_until(lambda: _leads_elsewhere(cluster, role, victim), TAKEOVER_S, "a leader")
            wait_until(lambda: _sells(cluster), TAKEOVER_S, "a buy")
        time.sleep(AFTER_S)
        ended = time.monotonic()
        calls = buyers.end()
    finally:
        buyers.kill()
    bring_back(cluster, victim)
    failures = sum(when >= injected for when, _ in calls["failures"])
    return Injection(victim, longest_gap(calls["successes"], injected, ended), failures)


def _send_signal(cluster: LocalCluster, victim: str, number: signal.Signals) -> None:
    if number == signal.SIGSTOP:
        cluster.pause(victim)  # the master and its worker
    else:
        cluster.kill(victim, number)


def primary(cluster: LocalCluster, role: str) -> str:
    """The leader with the newest epoch; waits for one between two leaderships. Raises
    LocalError."""
    found: list[MemberStatus] = []

    def has_leader() -> bool:
        found[:] = [replica for replica in cluster.replicas(role) if replica.leading]
        return bool(found)

    try:
        wait_until(has_leader, TAKEOVER_S, f"{role} has a primary")
    except DeadlinePassedError as error:
        raise LocalError(str(error)) from error
    return max(found, key=lambda replica: replica.epoch).name


def _leads_elsewhere(cluster: LocalCluster, role: str, victim: str) -> bool:
    """Whether another replica than the victim leads and serves. The victim may be paused, so it
    isn't asked."""
    for member in cluster.members():
        if member.role == role and member.name != victim:
            status = read_status(member.health, STATUS_S)
            if status and status.get("leading") and status.get("serving"):
                return True
    return False


def _sells(cluster: LocalCluster) -> bool:
    """Whether a buy succeeds now: the buyers must not stop in the middle of a gap."""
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
    wait_until(lambda: cluster.launcher.state(victim) == "dead", HEALTHY_S, f"{victim} has ended")
    cluster.start(victim)


def wait_healthy(cluster: LocalCluster) -> None:
    """Wait until every replica is a voter that serves, for `CALM_S`. Raises DeadlinePassedError."""

    def healthy() -> bool:
        replicas = cluster.replicas()
        leaders = sum(replica.leading for replica in replicas)
        return leaders == len(GROUPS) and all(replica.healthy for replica in replicas)

    since = 0.0
    end = time.monotonic() + HEALTHY_S
    while True:
        now = time.monotonic()
        since = (since or now) if healthy() else 0.0
        if since and now - since >= CALM_S:
            return
        if now > end:
            raise DeadlinePassedError(f"not within {HEALTHY_S:g} s: the store is healthy again")
        time.sleep(CHECK_S)
