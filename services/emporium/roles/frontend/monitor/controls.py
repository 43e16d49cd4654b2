"""Performs an operator's actions: fault injection, load generation and leadership transfer.

Killing, pausing and starting processes requires the supervisor of `emporium up`. Replicas apply
partitions (`cut`), delays and slow disks themselves at a frontend's request, so these faults work
everywhere. On Kubernetes, the web UI shows the `kubectl` command that kills a pod.
"""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final, Protocol

from emporium.core.contracts.messages.fault_requests import (
    MAX_DISK_DELAY_MS,
    ChangeFaults,
    DiskAndLinkFaults,
    SlowDisk,
    StreamFault,
)
from emporium.core.ops.errors import (
    Abandoned,
    BadRequest,
    EmporiumError,
    FaultRefused,
    NotServing,
    SwitchoverRefused,
)
from emporium.core.replication.messages import ChangeRefused, ChooseLeader, LeaderChosen
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.ui.lessons import Lesson

OF_PROCESSES: Final = ("kill", "start", "pause", "resume")
OF_STREAMS: Final = ("cut", "heal", "delay")
OF_REPLICAS: Final = (*OF_STREAMS, "slow-disk")
GROUPS: Final = ("catalog", "order")
FAULT_MS: Final = 1_000.0
BLOCKING_WRITES: Final = 4
"""How many disk writes can delay a request to a replica. Before the replica's network thread reads
the request, it may run this many processing steps of the replica (`node.driver.READER_STEPS`), each
of which can write to disk."""
SWITCHOVER_MS: Final = 5_000.0
_POD: Final = re.compile(r"(?P<pod>[a-z0-9-]+)-0\.[a-z0-9-]+\.(?P<namespace>[a-z0-9-]+)\.svc\.")


class ProcessControl(Protocol):
    """The part of the supervisor that is used here."""

    @property
    def clients(self) -> int:
        """The number of simulated clients."""

    def act(self, path: str, wanted: Mapping[str, object]) -> None:
        """Send an action to the supervisor. Raises FaultRefused, NotServing."""


class Controls:
    """Sends an operator's actions to the supervisor or to the replicas."""

    def __init__(self, cluster: ClusterClient, supervisor: ProcessControl | None) -> None:
        """`supervisor` is None unless the store runs under `emporium up`."""
        self._cluster, self._supervisor = cluster, supervisor
        self.stopping = False  # this frontend has acknowledged its own kill or pause

    def describe(self) -> dict[str, object]:
        """List the fault actions that this store supports, for `controls` in `/v1/cluster`."""
        processes = OF_PROCESSES if self._supervisor is not None else ()
        return {
            "by": "replicas" if self._supervisor is None else "supervisor",
            "actions": [*processes, *OF_REPLICAS],
            "kubectl": kubectl(self._cluster.addresses("catalog")[0]),
        }

    def clients(self) -> int | None:
        """The number of simulated clients, or None without a supervisor."""
        return None if self._supervisor is None else self._supervisor.clients

    def load(self, clients: int) -> None:
        """Set the number of simulated clients. Raises FaultRefused, NotServing."""
        self._supervised().act("/load", {"clients": clients})

    def unmet(self, lesson: Lesson) -> str:
        """Why this store cannot pass a guided scenario, or an empty string."""
        if self._supervisor is None:
            return "requires a store that was started with emporium up"
        return lesson.unmet({role: len(self._cluster.addresses(role)) for role in GROUPS})

    def play(self, number: int, reading_ms: int) -> None:
        """Start a guided scenario. Raises FaultRefused, NotServing."""
        self._supervised().act("/scenarios", {"number": number, "reading_ms": reading_ms})

    def act(
        self, action: str, target: str, other: str, delay_ms: float, write_ms: float = 0
    ) -> None:
        """Apply a fault action to the process `target`. `other` is the other end of a partition or
        delay, or empty for all processes. `write_ms` is the longest active disk delay, which
        extends the wait for a replica. Raises BadRequest, FaultRefused, NotServing."""
        timeout_ms = FAULT_MS + BLOCKING_WRITES * write_ms
        if action in OF_PROCESSES:
            self._supervised().act(
                "/processes", {"action": action, "target": target, "when": "now"}
            )
        elif action == "heal":
            self._heal(target, timeout_ms)
        elif action == "slow-disk":
            self._slow_disk(target, other, delay_ms, timeout_ms)
        else:
            self._disturb(target, other, timeout_ms, cut=action == "cut", delay_ms=delay_ms)

    def stop_self(self, action: str, name: str) -> Callable[[], None]:
        """Prepare to kill or pause this frontend. The action is deferred, because the frontend must
        first respond to the operator, but new requests are rejected from now on. Returns the
        function that performs the action. Raises FaultRefused, NotServing."""
        self._supervised().act("/processes", {"action": action, "target": name, "when": "never"})
        self.stopping = True

        def finish() -> None:
            # Ignore errors: a pause freezes this process during its call to the supervisor, so that
            # call may have timed out by the time the process resumes.
            with suppress(EmporiumError):
                self.act(action, name, "", 0)
            self.stopping = False

        return finish

    def switchover(self, role: str, target: int) -> int:
        """Transfer a group's leadership to replica `target`, and return its epoch. Raises
        BadRequest, SwitchoverRefused with the reason, NotServing, and the errors of
        `ClusterClient.call`."""
        cluster = self._cluster
        count, before = len(cluster.addresses(role)), cluster.direct_leader(role)
        if target >= count:
            raise BadRequest("id", f"id must be an integer from 0 to {count - 1}, got {target}")
        if before is None:
            raise NotServing(f"the {role} group has no known leader")
        deadline = cluster.now_ms() + SWITCHOVER_MS
        with suppress(Abandoned):  # the leader can change before the response arrives
            answer, _ = cluster.call(role, before.replica, ChooseLeader(target), deadline)
            if isinstance(answer, ChangeRefused):
                raise SwitchoverRefused(answer.detail)
            if not isinstance(answer, LeaderChosen):
                raise NotServing(f"unexpected {type(answer).__name__} from {role}-{before.replica}")
        while True:
            seen, leader = cluster.last_change, cluster.leader(role)
            if leader is not None and leader.replica == target:
                return leader.epoch
            left_ms = deadline - cluster.now_ms()
            if left_ms <= 0 or (leader is not None and leader.after(before)):
                raise SwitchoverRefused(f"{role}-{target} did not become the leader")
            cluster.wait_for_change(seen, left_ms)

    def _supervised(self) -> ProcessControl:
        if self._supervisor is None:
            raise FaultRefused("this action requires a store that was started with `emporium up`")
        return self._supervisor

    def _disturb(
        self, target: str, other: str, timeout_ms: float, *, cut: bool, delay_ms: float
    ) -> None:
        """Inject a partition or delay. As on a broken link, it affects both directions: each
        replica drops or delays the messages that it sends to the other end."""
        replicas = self._replicas()
        if target not in replicas:
            raise BadRequest("target", f"target must be one of {', '.join(replicas)}")
        if other and (other not in replicas or other == target):
            raise BadRequest("from", "from must be a replica other than target, such as order-0")
        rules = {target: StreamFault(other or "*", cut, delay_ms)}
        others = [other] if other else [each for each in replicas if each != target]
        rules |= {each: StreamFault(target, cut, delay_ms) for each in others}
        wanted = {name: ChangeFaults((rule,)) for name, rule in rules.items()}
        self._change(wanted, target, timeout_ms)

    def _slow_disk(self, target: str, other: str, delay_ms: float, timeout_ms: float) -> None:
        if target not in (replicas := self._replicas()):
            raise BadRequest("target", f"target must have a disk: one of {', '.join(replicas)}")
        if other:
            raise BadRequest("from", "from applies only to cut and delay")
        if delay_ms > MAX_DISK_DELAY_MS:
            raise BadRequest("ms", f"ms must be from 1 to {MAX_DISK_DELAY_MS} for slow-disk")
        self._change({target: SlowDisk(delay_ms)}, target, timeout_ms)

    def _heal(self, target: str, timeout_ms: float) -> None:
        """End the link and disk faults of a replica, or of all replicas if `target` is empty."""
        replicas = self._replicas()
        if target and target not in replicas:
            raise BadRequest("target", f"target must be one of {', '.join(replicas)}")
        # At each other replica, this empty rule overwrites the fault on its link to `target`.
        none = StreamFault(target, cut=False, delay_ms=0.0)
        wanted = dict.fromkeys(replicas, ChangeFaults((none,) if target else ()))
        if target:
            wanted[target] = ChangeFaults(())
        self._change(wanted, target, timeout_ms)

    def _change(
        self, wanted: Mapping[str, ChangeFaults | SlowDisk], needed: str, timeout_ms: float
    ) -> None:
        """Send each replica its request. Only the replica named `needed` must respond. The others
        may be dead, and then have no faults to change."""
        replicas = self._replicas()
        for name, change in wanted.items():
            try:
                answer = self._call(*replicas[name], change, timeout_ms)
            except EmporiumError as error:
                if name == needed:
                    raise FaultRefused(
                        f"cannot change the faults of {name}: {error.detail}"
                    ) from None
            else:
                if not isinstance(answer, DiskAndLinkFaults):
                    raise FaultRefused(f"unexpected {type(answer).__name__} from {name}")

    def _call(self, role: str, replica: int, change: object, timeout_ms: float) -> object:
        """Send a fault request, with retries. A slow disk write can delay the replica's heartbeats,
        and `ClusterClient` then abandons the call. Retrying is safe, because fault requests are
        idempotent."""
        deadline = self._cluster.now_ms() + timeout_ms
        for _ in range(BLOCKING_WRITES):
            with suppress(Abandoned):
                return self._cluster.call(role, replica, change, deadline)[0]
        return self._cluster.call(role, replica, change, deadline)[0]

    def _replicas(self) -> dict[str, tuple[str, int]]:
        return {
            f"{role}-{replica}": (role, replica)
            for role in GROUPS
            for replica in range(len(self._cluster.addresses(role)))
        }


def kubectl(address: str) -> str | None:
    """The command that deletes a pod, with the placeholders {role} and {id}, or None outside
    Kubernetes. `address` is the address of catalog-0."""
    found = _POD.match(address)
    if found is None or not found["pod"].endswith("catalog"):
        return None
    pod = found["pod"].removesuffix("catalog")
    return f"kubectl -n {found['namespace']} delete pod {pod}{{role}}-{{id}}"
