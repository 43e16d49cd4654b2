"""The context of a scenario: the cluster, a client, the load, and the result for its findings.

A scenario is a function of one `ScenarioContext`. It calls `check` for each condition that must
hold, `evidence` for the proof that its fault really happened, and the other methods for its
actions.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from emporium.admin.findings import Finding
from emporium.client.shops import shop_of
from emporium.contracts.roles import GROUPS
from emporium.lab.checkers.history import Recorder
from emporium.lab.cluster.port import (
    Cluster,
    DeadlinePassedError,
    FaultInjectionError,
    MemberStatus,
)
from emporium.lab.report.results import ScenarioResult
from emporium.lab.scenarios.run_timeline import RunTimeline
from emporium.lab.workload.customers import edition_of
from emporium.lab.workload.recording import Load, LoadSettings
from emporium.lab.workload.store import ClientLog, Store

LEADER, RAFT = "leader", "raft"  # modes that differ from primary-backup in who is preferred


@dataclass(frozen=True, slots=True)
class Options:
    """Bounds of a run. Deadlines in seconds."""

    purchases: int = 500  # acknowledged by the background load, at least
    before: int = 60  # of them, before the fault
    during: int = 40  # of them, while the fault lasts
    healthy_s: float = 60.0  # until all replicas are voters, caught up and serving
    takeover_s: float = 30.0  # until a group has a new leader
    load_s: float = 120.0  # until the load has its purchases
    settle_s: float = 30.0  # until the replicas are equal
    longest_gap_s: float = 0.0  # without a buy; a longer one fails. 0: no bound
    repeats: int = 1  # of a fault whose gaps are compared with a threshold
    rolling_purchases: int = 5000  # while every pod is deleted, one after the other
    next_tag: str = ""  # of images whose message version is one higher
    load: LoadSettings = field(default_factory=LoadSettings)


class NotPossibleError(Exception):
    """The cluster can't inject the fault of a scenario. Nothing was done to it, so the scenario is
    "not shown", with this reason."""


class ScenarioContext:
    """One scenario's access to the store."""

    def __init__(
        self,
        cluster: Cluster,
        options: Options,
        result: ScenarioResult,
        output: Path,
        progress: Callable[[str], None],
        memory: dict[str, MemberStatus] | None = None,
    ) -> None:
        """`progress` takes one line of progress; `memory` is shared by the scenarios of a run."""
        self.timeline = RunTimeline(cluster)
        self.cluster = self.timeline.cluster
        self.options = options
        self.result = result
        self.output = output
        self.progress = progress
        self.recorder = Recorder()
        self.log = ClientLog(output / "client_log")
        self.load: Load | None = None
        self.all_answered = False  # whether the load must get an answer to every call
        self.memory = {} if memory is None else memory  # the killed replicas as they were, by name

    # --- findings ---

    def check(self, name: str, passed: object, detail: str = "") -> None:
        """Add the result of a condition that must hold."""
        self.result.checks.append(Finding(name, bool(passed), detail))

    def evidence(self, name: str, shown: object, detail: str = "") -> None:
        """Add proof that the fault happened; without it the scenario is "not shown"."""
        self.result.evidence.append(Finding(name, bool(shown), detail))

    def needs(self, *faults: str) -> None:
        """Raise NotPossibleError when the cluster can't inject one of the faults."""
        missing = sorted(set(faults) - self.cluster.injectable())
        if missing:
            raise NotPossibleError(f"this cluster has no fault for: {', '.join(missing)}")

    # --- clients ---

    def store(self, name: str = "Client0", *, logged: bool = True, recorded: bool = True) -> Store:
        """A client of all frontends, which starts with the first."""
        return Store(
            self.cluster.frontends(),
            name=name,
            log=self.log if logged else None,
            recorder=self.recorder if recorded else None,
        )

    def operator(self) -> Store:
        """A client with the operator's token."""
        return Store(self.cluster.frontends(), token=self.cluster.operator_token())

    def start_load(self) -> Load:
        """Start the background load and wait for its first purchases. Its clients also sell where
        the store's edition lets them. Raises StoreError."""
        frontends = self.cluster.frontends()
        sells = bool(shop_of(edition_of(frontends)).side)
        self.load = Load(frontends, self.recorder, self.options.load, sells=sells)
        self.load.start()
        self.load.wait_acknowledged(self.options.before, self.options.load_s, since=0)
        return self.load

    def wait_for_purchases(self, more: int = 0) -> None:
        """Wait until the load has `more` further purchases (default: `during`)."""
        if self.load is not None:
            self.load.wait_acknowledged(more or self.options.during, self.options.load_s)

    # --- replicas ---

    def replicas(self, role: str) -> list[MemberStatus]:
        """All replicas of a role."""
        return self.cluster.replicas(role)

    def replica(self, name: str) -> MemberStatus:
        """One process. Raises FaultInjectionError for an unknown name."""
        for replica in self.cluster.replicas(name.rsplit("-", 1)[0]):
            if replica.name == name:
                return replica
        raise FaultInjectionError(f"there is no {name} in this store")

    def leader(self, role: str) -> MemberStatus | None:
        """The leader of a group, by the newest epoch; None between two leaderships."""
        leading = [replica for replica in self.replicas(role) if replica.leading]
        return max(leading, key=lambda replica: replica.epoch, default=None)

    def primary(self, role: str) -> MemberStatus:
        """The leader of a group; waits for one. Raises DeadlinePassedError."""
        return self.wait_leader(role, 0)

    def settled_primary(self, role: str) -> MemberStatus:
        """The leader after a failback to the preferred replica; the current leader where none comes
        in time, or the mode has none. Raises DeadlinePassedError without a leader."""
        if self.fails_back(role):
            with contextlib.suppress(DeadlinePassedError):
                self.wait_for_failback(role, self.options.takeover_s)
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

        self.cluster.wait_until(preferred_leads, deadline_s, f"{preferred} leads")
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

        what = f"{role} has a leader of an epoch above {above}"
        self.cluster.wait_until(has_leader, self.options.takeover_s, what)
        return found[-1]

    def backups(self, role: str) -> list[MemberStatus]:
        """The healthy replicas of a group without its leader; waits for one. Raises
        DeadlinePassedError."""
        found: list[MemberStatus] = []

        def has_backup() -> bool:
            primary = self.primary(role)
            found[:] = [r for r in self.replicas(role) if r.healthy and r.name != primary.name]
            return bool(found)

        self.cluster.wait_until(has_backup, self.options.healthy_s, f"{role} has a healthy backup")
        return found

    def wait_healthy(self, *names: str) -> list[MemberStatus]:
        """Wait until these processes (default: all) are healthy. Returns them as they were in that
        very reading: in another one a busy replica may not answer. Raises DeadlinePassedError."""
        chosen: list[MemberStatus] = []
        unhealthy: list[str] = []

        def healthy() -> bool:
            chosen[:] = [r for r in self.cluster.replicas() if not names or r.name in names]
            unhealthy[:] = _unhealthy(chosen)
            return not unhealthy

        try:
            self.cluster.wait_until(healthy, self.options.healthy_s, "everything is healthy")
        except AssertionError as error:
            raise type(error)(f"{error}: {', '.join(unhealthy)} isn't healthy") from error
        return chosen

    def wait_equal(self, role: str) -> None:
        """Wait until all running replicas of a group have applied the same entries."""
        self.cluster.wait_until(
            lambda: len({r.applied for r in self.replicas(role) if r.answers}) == 1,
            self.options.settle_s,
            f"the {role} replicas are equal",
        )

    def start_again(self, *names: str) -> list[MemberStatus]:
        """Start processes that don't run. Returns them once they are healthy."""
        for name in names:
            self.cluster.start(name)
        now = {replica.name: replica for replica in self.wait_healthy(*names)}
        return [now[name] for name in names]

    def all_gone(self, victims: Sequence[MemberStatus]) -> None:
        """Add evidence that these processes have ended; their successors may run by now."""
        names = {victim.name: victim.process or str(victim.pid) for victim in victims}
        now = {r.name: r for r in self.cluster.replicas() if r.name in names}
        alive = [n for n, r in now.items() if r.answers and names[n] == (r.process or str(r.pid))]
        self.evidence(
            f"{', '.join(names)} killed",
            not alive,
            f"{', '.join(alive)} still runs" if alive else f"process {', '.join(names.values())}",
        )

    def new_process(self, before: MemberStatus, after: MemberStatus) -> None:
        """Add evidence that another process runs than before."""
        old, new = before.process or before.pid, after.process or after.pid
        self.evidence(f"{before.name} is a new process", new and new != old, f"{old} → {new}")

    def new_epoch(self, role: str, before: MemberStatus, after: MemberStatus) -> None:
        """Add evidence that a group has a leader with a newer epoch than before."""
        self.evidence(
            f"{role} has a new epoch",
            after.epoch > before.epoch,
            f"{before.name} in epoch {before.epoch} → {after.name} in epoch {after.epoch}",
        )


def _unhealthy(chosen: Sequence[MemberStatus]) -> list[str]:
    """The names of processes that aren't healthy, and of groups without a leader."""
    unhealthy = [replica.name for replica in chosen if not replica.healthy]
    for role in GROUPS:
        group = [r for r in chosen if r.role == role]
        if len(group) > 1 and not any(r.leading for r in group):
            unhealthy.append(f"{role}'s leader")
    return unhealthy
