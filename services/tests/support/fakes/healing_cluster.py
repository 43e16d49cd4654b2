"""A fake store on a substrate that restarts every process, as Kubernetes does, with a fault agent
for all faults. The fault named by `ignored` is answered and not injected."""

import dataclasses
import re
import threading
from typing import Any

from emporium.core.contracts.roles import GROUPS
from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.port import KILL, LOSE_DISK, FaultInjectionError, MemberStatus
from tests.support.fakes.fake_cluster import FakeCluster
from tests.support.fakes.fake_replicas import Process, ReplicatedStore

BACK_S = 0.3
OUTAGE_S = 2.0
ROTATED = re.compile(r"secrets\.(generation|operatorTokenGeneration)=(\d+)")
OTHER_IMAGE, ROTATION, TOKEN = "other image", "rotation", "token"
"""Parts of an upgrade that `ignored` may name; the other parts are done."""


class HealingCluster(FakeCluster):
    """Pods that come back, and nodes with one pod each. With `moves` a drained pod runs on another
    node. With `stuck` no pod that scaling adds ever starts. With `cuts_only` a node that should
    crash is only cut off."""

    def __init__(self, store: ReplicatedStore) -> None:
        super().__init__(store)
        self.ignored = ""
        self.moves = False
        self.stuck = False
        self.cuts_only = False
        self.done: list[tuple[str, dict[str, str]]] = []
        self._injectable = frozenset(
            {KILL, LOSE_DISK, fault_injection.SCALE, fault_injection.FORCE_DELETE}
            | set(fault_injection.VERBS)
        )
        self._reachable = True
        self._scaled: dict[str, int] = {}
        self._uids = dict.fromkeys(store.processes, 1)
        self._versions = [1]  # of messages, by revision
        self._generations = {"generation": 1, "operatorTokenGeneration": 1}
        self._rotate_token()

    def kill(self, name: str, signal: int = 9) -> None:
        """Delete the pod; a successor of the same name comes."""
        if self.ignored != KILL:
            self._uids[name] += 1
            self._kill_process(name, signal)

    def _kill_process(self, name: str, signal: int = 9) -> None:
        super().kill(name, signal)
        threading.Timer(BACK_S, self._come_back, (name,)).start()

    def _come_back(self, name: str) -> None:
        if not self.store.processes[name].pid:
            super().start(name)

    def start(self, name: str) -> bool:
        """Do nothing: the pod comes by itself."""
        assert name in self.store.processes
        return False

    def _replica(self, process: Process) -> MemberStatus:
        name = process.name
        process_name = f"{name}.{self._uids[name]}/{process.pid}" if process.pid else ""
        version = self._versions[-1] if process.role in GROUPS else 0
        return dataclasses.replace(
            super()._replica(process), process=process_name, message_version=version
        )

    def reachable(self) -> bool:
        return self._reachable

    def pods(self, role: str) -> dict[str, bool]:
        own = sum(process.role == role for process in self.store.processes.values())
        count = self._scaled.get(role, own)
        return {f"{role}-{number}": number < own or not self.stuck for number in range(count)}

    def operator_token(self) -> str:
        return self.store.token

    def secret_generations(self) -> tuple[int, int]:
        return (self._generations["generation"], self._generations["operatorTokenGeneration"])

    def inject(self, verb: str, **parameters: str) -> dict[str, Any]:
        if verb not in self._injectable:
            raise FaultInjectionError(f"no {verb}")
        self.done.append((verb, parameters))
        answer: dict[str, Any] = {"ok": True, "node": parameters.get("pod", "")}
        if verb != self.ignored:
            self._do(verb, parameters)
        if verb == fault_injection.EVICT_POD:
            answer["refused"] = not self._evicted(parameters["pod"])
        return answer

    def _do(self, verb: str, parameters: dict[str, str]) -> None:
        pod, node = parameters.get("pod", ""), parameters.get("node", "")
        match verb:
            case fault_injection.FORCE_DELETE:
                self.kill(pod)
            case fault_injection.KILL_PROCESS:
                self._kill_process(pod)
            case fault_injection.DRAIN_NODE if self.moves:
                self.kill(pod)
                self.wait_until(lambda: self.store.able(pod), 5.0, f"{pod} runs elsewhere")
            case fault_injection.CUT_NODE | fault_injection.DRAIN_NODE:
                self.pause(pod)
            case fault_injection.CRASH_NODE if self.cuts_only:
                self.pause(pod)
            case fault_injection.CRASH_NODE:
                super().kill(pod)
            case fault_injection.RESTART_NODE if not self.cuts_only:
                super().start(node)
            case (
                fault_injection.HEAL_NODE
                | fault_injection.UNCORDON_NODE
                | fault_injection.RESTART_NODE
            ):
                self.resume(node)
            case fault_injection.UPGRADE:
                self._upgrade(parameters["set"])
            case fault_injection.ROLLBACK:
                self._replace_all()
                self._versions = self._versions[:-1] or [1]
            case fault_injection.API_OUTAGE:
                self._reachable = False
                threading.Event().wait(OUTAGE_S)  # the outage
                self._reachable = True
            case fault_injection.SCALE:
                self._scaled[parameters["role"]] = int(parameters["replicas"])

    def _evicted(self, name: str) -> bool:
        """Whether the pod was evicted: a budget of one refuses it while another pod of the group is
        missing."""
        role = self.store.processes[name].role
        others = [p.name for p in self.store.processes.values() if p.role == role]
        if self.ignored != fault_injection.EVICT_POD and not all(map(self.store.able, others)):
            return False
        self.kill(name)
        return True

    def _upgrade(self, values: str) -> None:
        before = self.secret_generations()
        for name, number in ROTATED.findall(values):
            if int(number) != self._generations[name] + 1:
                raise FaultInjectionError(f"{name} {number}: it must follow the current generation")
            if self.ignored != ROTATION:
                self._generations[name] = int(number)
        self._replace_all()
        if self.secret_generations()[1] != before[1] and self.ignored != TOKEN:
            self._rotate_token()
        other = "image.tags" in values and self.ignored != OTHER_IMAGE
        self._versions.append(self._versions[-1] + other)

    def _rotate_token(self) -> None:
        self.store.token = f"token-{self._generations['operatorTokenGeneration']}"

    def _replace_all(self) -> None:
        """A rolling update: the next pod is deleted when the one before is back."""
        for name in list(self.store.processes):
            before = self.store.processes[name].pid
            self.kill(name)
            self.wait_until(
                lambda name=name, before=before: self._replaced(name, before),
                5.0,
                f"{name} is back",
            )

    def _replaced(self, name: str, before: int) -> bool:
        return self.store.processes[name].pid not in (0, before)
