"""The fault runner: pick a target, inject, wait for failover, recover, wait for health.

    with runner.outage(kinds.kill(cluster), runner.primary("order")) as outage:
        (successor,) = runner.wait_failover(outage)
    (restarted,) = outage.recovered

Callers whose faults overlap or span several steps use `inject` and `recover` directly, and call
`recover_all` when they finish.
"""

import contextlib
import math
import re
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from emporium.core.contracts.roles import GROUPS
from emporium.core.replication.election import causes
from emporium.lab.cluster.port import (
    Cluster,
    DeadlinePassedError,
    FaultInjectionError,
    MemberStatus,
)
from emporium.lab.faults.kinds import FaultKind

# Election modes. `leader` prefers the replica with the highest ID as leader, and `raft` prefers
# none. The third mode, `primary-backup`, prefers the lowest ID.
LEADER, RAFT = "leader", "raft"
DETECTED = (causes.REFUSED, causes.SILENCE)
"""The causes of a change of leader in which the survivors have detected a failure."""
_TAKEOVER = re.compile(r'message="leadership began" detail="epoch (\d+) \((\w+)')


@dataclass(frozen=True, slots=True)
class Deadlines:
    """How long a `FaultRunner` waits for each stage of a store's recovery, in seconds."""

    takeover_s: float  # for a new leader
    healthy_s: float  # for replicas to become voters, catch up and serve
    settle_s: float = 30.0  # for replicas to apply the same entries


@dataclass(slots=True, eq=False)
class Outage:
    """An injected fault, with the status of its targets before injection and after recovery."""

    kind: FaultKind
    targets: Sequence[MemberStatus]
    began_s: float  # on the monotonic clock
    recovered: Sequence[MemberStatus] = ()

    @property
    def names(self) -> list[str]:
        """The names of the targets."""
        return [target.name for target in self.targets]

    @property
    def leaders(self) -> list[MemberStatus]:
        """The targets that were leaders before the fault."""
        return [target for target in self.targets if target.leading]


class FaultRunner:
    """Runs faults against one cluster, from one thread."""

    def __init__(self, cluster: Cluster, deadlines: Deadlines) -> None:
        self.cluster = cluster
        self.deadlines = deadlines
        self.active: list[Outage] = []

    # --- faults ---

    @contextlib.contextmanager
    def outage(
        self, kind: FaultKind, *targets: MemberStatus, wait: bool = True
    ) -> Iterator[Outage]:
        """Keep a fault active during the block, and recover even if the block fails. With `wait`,
        then wait for a healthy store. Raises FaultInjectionError and DeadlinePassedError."""
        outage = self.inject(kind, *targets)
        with self._recovering_on_error(outage):
            yield outage
        self.recover(outage)
        if wait:
            self.wait_recovered(outage)

    def inject(self, kind: FaultKind, *targets: MemberStatus) -> Outage:
        """Begin a fault. Raises FaultInjectionError, after undoing a partial injection."""
        outage = Outage(kind, targets, time.monotonic())
        self.active.append(outage)
        with self._recovering_on_error(outage):
            kind.inject(outage.names)
        return outage

    def wait_failover(self, outage: Outage) -> list[MemberStatus]:
        """Wait for a successor to each affected leader. Raises DeadlinePassedError."""
        return [self.wait_leader(leader.role, leader.epoch) for leader in outage.leaders]

    def takeover_cause(self, leader: MemberStatus) -> str:
        """Why a leader was replaced, from the log of its first successor. Empty if the store's log
        level hides that. Raises FaultInjectionError."""
        survivors = [each.name for each in self.replicas(leader.role) if each.name != leader.name]
        log = "\n".join(line for name in survivors for line in self.cluster.events(name))
        by_epoch = {int(epoch): cause for epoch, cause in _TAKEOVER.findall(log)}
        later = [epoch for epoch in by_epoch if epoch > leader.epoch]
        return by_epoch[min(later)] if later else ""

    def recover(self, outage: Outage) -> None:
        """End a fault. Raises FaultInjectionError after trying every target; the fault then stays
        active."""
        with contextlib.ExitStack() as stack:
            for name in reversed(outage.names):
                stack.callback(outage.kind.recover, name)
        self.active.remove(outage)

    def recover_all(self) -> None:
        """Make a last attempt to end every active fault, ignoring failures."""
        for outage in self.active[::-1]:
            with contextlib.suppress(FaultInjectionError):
                self.recover(outage)
        self.active.clear()

    def wait_recovered(self, outage: Outage) -> None:
        """Wait for a healthy store and set `outage.recovered`. Raises DeadlinePassedError."""
        healthy = {replica.name: replica for replica in self.wait_healthy()}
        outage.recovered = [healthy[name] for name in outage.names]

    @contextlib.contextmanager
    def _recovering_on_error(self, outage: Outage) -> Iterator[None]:
        try:
            yield
        except BaseException:
            with contextlib.suppress(FaultInjectionError):  # must not hide the original error
                self.recover(outage)
            raise

    # --- targets ---

    def replicas(self, role: str) -> list[MemberStatus]:
        """Return the current status of every process of a role."""
        return self.cluster.replicas(role)

    def replica(self, name: str) -> MemberStatus:
        """Return the current status of a process. Raises FaultInjectionError if it is unknown."""
        for replica in self.cluster.replicas(name.rsplit("-", 1)[0]):
            if replica.name == name:
                return replica
        raise FaultInjectionError(f"this store has no process named {name}")

    def leader(self, role: str) -> MemberStatus | None:
        """The leader with the highest epoch in a group, or None if there is no leader."""
        leading = [replica for replica in self.replicas(role) if replica.leading]
        return max(leading, key=lambda replica: replica.epoch, default=None)

    def primary(self, role: str) -> MemberStatus:
        """Wait until a group has a leader, and return its status. Raises DeadlinePassedError."""
        return self.wait_leader(role, 0)

    def settled_primary(self, role: str) -> MemberStatus:
        """Wait for a failback to the preferred replica, and return the leader. Returns the current
        leader if the failback times out or the mode has no failback. Raises DeadlinePassedError if
        there is no leader."""
        if self.fails_back(role):
            with contextlib.suppress(DeadlinePassedError):
                self.wait_for_failback(role, self.deadlines.takeover_s)
        return self.primary(role)

    def fails_back(self, role: str) -> bool:
        """Whether the group's mode has a preferred replica, which leads again when it returns."""
        return all(replica.mode != RAFT for replica in self.replicas(role))

    def wait_for_failback(self, role: str, deadline_s: float) -> str:
        """Wait until the preferred replica leads: the smallest id, or the greatest in mode
        `leader`. Returns its name. Raises DeadlinePassedError."""
        replicas = sorted(self.replicas(role), key=lambda replica: replica.replica)
        greatest = any(replica.mode == LEADER for replica in replicas)
        preferred = replicas[-1 if greatest else 0].name

        def preferred_leads() -> bool:
            leader = self.leader(role)
            return leader is not None and leader.name == preferred

        self.cluster.wait_until(preferred_leads, deadline_s, f"{preferred} is the leader")
        return preferred

    def wait_leader(self, role: str, above: int) -> MemberStatus:
        """Wait for a leader with an epoch above `above`. Raises DeadlinePassedError."""
        found: list[MemberStatus] = []

        def has_leader() -> bool:
            leader = self.leader(role)
            if leader is None or leader.epoch <= above:
                return False
            found.append(leader)
            return True

        what = f"{role} has a leader with an epoch above {above}"
        self.cluster.wait_until(has_leader, self.deadlines.takeover_s, what)
        return found[-1]

    def backups(self, role: str) -> list[MemberStatus]:
        """The healthy followers of a group. Waits for at least one. Raises DeadlinePassedError."""
        found: list[MemberStatus] = []

        def has_backup() -> bool:
            primary = self.primary(role)
            found[:] = [r for r in self.replicas(role) if r.healthy and r.name != primary.name]
            return bool(found)

        self.cluster.wait_until(
            has_backup, self.deadlines.healthy_s, f"{role} has a healthy follower"
        )
        return found

    # --- health ---

    def wait_healthy(self, *names: str) -> list[MemberStatus]:
        """Wait until these processes (default: all) are healthy. Returns their status from the
        successful poll, because a busy replica might not respond to another poll. Raises
        DeadlinePassedError."""
        chosen: list[MemberStatus] = []
        unhealthy: list[str] = []

        def healthy() -> bool:
            replicas = self.cluster.replicas()
            chosen[:] = [r for r in replicas if not names or r.name in names]
            unhealthy[:] = _unhealthy(chosen, replicas)
            return not unhealthy

        try:
            self.cluster.wait_until(healthy, self.deadlines.healthy_s, "all processes are healthy")
        except AssertionError as error:
            raise type(error)(f"{error}; unhealthy: {', '.join(unhealthy)}") from error
        return chosen

    def wait_stable(self, seconds: float) -> None:
        """Wait until all processes have been healthy for `seconds`, with one leader per group.
        Raises DeadlinePassedError."""
        since = math.inf

        def stable() -> bool:
            nonlocal since
            now, replicas = time.monotonic(), self.cluster.replicas()
            led = sum(r.leading for r in replicas) == len(GROUPS)
            healthy = led and not _unhealthy(replicas, replicas)
            since = min(since, now) if healthy else math.inf
            return now - since >= seconds

        self.cluster.wait_until(stable, self.deadlines.healthy_s, "the store is healthy")

    def wait_equal(self, role: str) -> None:
        """Wait until all running replicas of a group have applied the entries that any of them has
        applied now. Under load, they need never be at the same index."""
        newest = max((r.applied for r in self.replicas(role)), default=0)
        self.cluster.wait_until(
            lambda: (
                min((r.applied for r in self.replicas(role) if r.answers), default=-1) >= newest
            ),
            self.deadlines.settle_s,
            f"the {role} replicas have converged",
        )

    def start_again(self, *names: str) -> list[MemberStatus]:
        """Start stopped processes, and return their status once they are healthy."""
        for name in names:
            self.cluster.start(name)
        now = {replica.name: replica for replica in self.wait_healthy(*names)}
        return [now[name] for name in names]


def _unhealthy(chosen: Sequence[MemberStatus], replicas: Sequence[MemberStatus]) -> list[str]:
    """The names of processes that aren't healthy, and of groups without a leader."""
    unhealthy = [replica.name for replica in chosen if not replica.healthy]
    for role in GROUPS:
        group = [r for r in chosen if r.role == role]
        if len(group) > 1 and not any(r.leading for r in replicas if r.role == role):
            unhealthy.append(f"{role} (no leader)")
    return unhealthy
