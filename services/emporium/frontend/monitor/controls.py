"""What an operator may do to the store from its page: faults, load and switchovers.

Kills, pauses and starts need the supervisor of `emporium up`. Cuts and delays are rules of the
replicas that send the messages, which take them from frontends; so they work everywhere. On
Kubernetes a pod is killed with `kubectl`, and the page shows the line for it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final, Protocol

from emporium.contracts.fault_requests import ChangeFaults, FaultsInForce, StreamFault
from emporium.frontend.routing.cluster_client import ClusterClient
from emporium.ops.errors import (
    Abandoned,
    BadRequest,
    EmporiumError,
    FaultRefused,
    NotServing,
    SwitchoverRefused,
)
from emporium.replication.messages import ChangeRefused, ChooseLeader, LeaderChosen

OF_PROCESSES: Final = ("kill", "start", "pause", "resume")
OF_STREAMS: Final = ("cut", "heal", "delay")
GROUPS: Final = ("catalog", "order")
FAULT_MS: Final = 1_000.0
SWITCHOVER_MS: Final = 5_000.0
_POD: Final = re.compile(r"(?P<pod>[a-z0-9-]+)-0\.[a-z0-9-]+\.(?P<namespace>[a-z0-9-]+)\.svc\.")


class ProcessControl(Protocol):
    """The part of the supervisor that is used here."""

    @property
    def clients(self) -> int:
        """How many clients the load has."""

    def act(self, path: str, wanted: Mapping[str, object]) -> None:
        """Have something done. Raises FaultRefused, NotServing."""


class Controls:
    """Does what is asked for, at the supervisor or at the replicas."""

    def __init__(self, cluster: ClusterClient, supervisor: ProcessControl | None) -> None:
        """`supervisor` is that of `emporium up`, where there is one."""
        self._cluster, self._supervisor = cluster, supervisor
        self.stopping = False  # this frontend has acknowledged its own kill or pause

    def describe(self) -> dict[str, object]:
        """What can be done here, for the page."""
        processes = OF_PROCESSES if self._supervisor is not None else ()
        return {
            "by": "replicas" if self._supervisor is None else "supervisor",
            "actions": [*processes, *OF_STREAMS],
            "kubectl": kubectl(self._cluster.addresses("catalog")[0]),
        }

    def clients(self) -> int | None:
        """How many clients the load has; None where there is no load process."""
        return None if self._supervisor is None else self._supervisor.clients

    def load(self, clients: int) -> None:
        """Let so many clients buy and read. Raises FaultRefused, NotServing."""
        self._supervised().act("/load", {"clients": clients})

    def play(self, number: int, reading_ms: int) -> None:
        """Play a scenario. Raises FaultRefused, NotServing."""
        self._supervised().act("/scenarios", {"number": number, "reading_ms": reading_ms})

    def act(self, action: str, target: str, other: str, delay_ms: float) -> None:
        """Do something to a process. `other` is the other end of a cut or delay; empty: all.
        Raises BadRequest, FaultRefused, NotServing."""
        if action in OF_PROCESSES:
            self._supervised().act(
                "/processes", {"action": action, "target": target, "when": "now"}
            )
        elif action == "heal":
            self._heal(target)
        else:
            self._disturb(target, other, cut=action == "cut", delay_ms=delay_ms)

    def stop_self(self, action: str, name: str) -> Callable[[], None]:
        """Prepare a kill or pause of this frontend, which could not respond afterwards. It stops
        selling at once. Returns the function to call after the response has been sent. Raises
        FaultRefused, NotServing."""
        self._supervised().act("/processes", {"action": action, "target": name, "when": "never"})
        self.stopping = True

        def finish() -> None:
            with suppress(EmporiumError):  # a long pause outlasts the call's timeout
                self.act(action, name, "", 0)
            self.stopping = False

        return finish

    def switchover(self, role: str, target: int) -> int:
        """Have replica `target` lead its group. Returns the epoch of its leadership. Raises
        BadRequest, SwitchoverRefused with the reason, NotServing and what a call raises."""
        cluster = self._cluster
        count, before = len(cluster.addresses(role)), cluster.leader(role)
        if target >= count:
            raise BadRequest("id", f"id must be an integer from 0 to {count - 1}, got {target}")
        if before is None:
            raise NotServing(f"the {role} group has no known leader")
        deadline = cluster.now_ms() + SWITCHOVER_MS
        with suppress(Abandoned):  # another one leads before the answer is here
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

    def _disturb(self, target: str, other: str, *, cut: bool, delay_ms: float) -> None:
        """Both ends of a fault drop or delay what they send to the other, as a broken link does."""
        replicas = self._replicas()
        if target not in replicas:
            raise BadRequest("target", f"target must be one of {', '.join(replicas)}")
        if other and (other not in replicas or other == target):
            raise BadRequest("from", "from must be a replica other than target, such as order-0")
        rules = {target: StreamFault(other or "*", cut, delay_ms)}
        others = [other] if other else [each for each in replicas if each != target]
        rules |= {each: StreamFault(target, cut, delay_ms) for each in others}
        self._change({name: ChangeFaults((rule,)) for name, rule in rules.items()}, needed=target)

    def _heal(self, target: str) -> None:
        """End the cuts and delays of a replica; those of all where `target` is empty."""
        replicas = self._replicas()
        if target and target not in replicas:
            raise BadRequest("target", f"target must be one of {', '.join(replicas)}")
        none = StreamFault(target, cut=False, delay_ms=0.0)  # a rule that does nothing ends another
        wanted = dict.fromkeys(replicas, ChangeFaults((none,) if target else ()))
        if target:
            wanted[target] = ChangeFaults(())
        self._change(wanted, needed=target)

    def _change(self, wanted: Mapping[str, ChangeFaults], needed: str) -> None:
        """Tell each replica its part. One that is dead has no faults; only `needed` must answer."""
        replicas = self._replicas()
        for name, change in wanted.items():
            role, replica = replicas[name]
            deadline = self._cluster.now_ms() + FAULT_MS
            try:
                answer, _ = self._cluster.call(role, replica, change, deadline)
            except EmporiumError as error:
                if name == needed:
                    raise FaultRefused(
                        f"cannot change the faults of {name}: {error.detail}"
                    ) from None
            else:
                if not isinstance(answer, FaultsInForce):
                    raise FaultRefused(f"unexpected {type(answer).__name__} from {name}")

    def _replicas(self) -> dict[str, tuple[str, int]]:
        return {
            f"{role}-{replica}": (role, replica)
            for role in GROUPS
            for replica in range(len(self._cluster.addresses(role)))
        }


def kubectl(address: str) -> str | None:
    """The line that deletes a pod, with {role} and {id} in it; None outside of Kubernetes.
    `address` is that of catalog-0."""
    found = _POD.match(address)
    if found is None or not found["pod"].endswith("catalog"):
        return None
    pod = found["pod"].removesuffix("catalog")
    return f"kubectl -n {found['namespace']} delete pod {pod}{{role}}-{{id}}"
