"""The fault agent of the scenario job: it injects faults from outside, and ends them all.

`execute` does one verb of `emporium.lab.cluster.fault_injection` and returns the answer's fields.
The recovery of a fault is recorded before it begins, so that `recover` finds it even when the
injection failed half-way. Leaving the `with` block ends all faults in reverse order.
"""

import json
import re
from collections.abc import Callable, Mapping
from time import monotonic, sleep
from types import TracebackType
from typing import Any, Final, Self

from emporium.lab.cluster import fault_injection
from emporium_e2e.client import ASK_S, Helm, Kubectl, wait_until
from emporium_e2e.cluster import CONTEXT, Cluster
from emporium_e2e.steps import report
from emporium_tools.errors import ToolError
from emporium_tools.signals import uninterrupted

Answer = dict[str, Any]
NODE_S: Final = 300.0
ROLL_S: Final = fault_injection.ANSWER_S - 3 * ASK_S
"""Helm's own limit. The job also waits for the revision and the answer."""
DISK_S: Final = 180.0
STUCK_S: Final = 5.0
"""A pod that waits longer for a missing claim is deleted."""
UNBOUND_S: Final = 20.0
"""... for one that isn't bound: a provisioner needs a few seconds."""
READY_S: Final = 120.0
MOST_OUTAGE_S: Final = 60.0
SETTING: Final = re.compile(r"[A-Za-z][A-Za-z0-9_.\\-]*=[^,]*(,[A-Za-z][A-Za-z0-9_.\\-]*=[^,]*)*")
REFUSED: Final = re.compile(r"TooManyRequests|disruption budget")
GONE: Final = "has no processes|NotFound|HTTP 404"


class FaultAgent:
    """Injects faults into one release. `job_node` is never cut or crashed, since its job needs the
    answers."""

    def __init__(
        self, cluster: Cluster, kubectl: Kubectl, helm: Helm, store: str, job_node: str = ""
    ) -> None:
        """`store` is the prefix of the names of the release's pods."""
        self._cluster = cluster
        self._kubectl = kubectl
        self._helm = helm
        self._store = store
        self._job_node = job_node
        self._oldest = 0
        self._recoveries: dict[tuple[str, str], Callable[[], object]] = {}

    def available_verbs(self) -> list[str]:
        """The verbs that this cluster can do, in the order of `fault_injection.VERBS`."""
        return [verb for verb in fault_injection.VERBS if verb in self._cluster.verbs]

    def job_started(self) -> None:
        """Record the current revision: a rollback before it would remove the job."""
        self._oldest = self._helm.revision()

    def __enter__(self) -> Self:
        """From here on every fault is ended at the end."""
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """End all faults. Raises ToolError when one can't be ended, unless there is another
        error."""
        with uninterrupted():
            failures = self.recover()
        if failures and error is None:
            raise ToolError("some faults could not be reverted", "\n  ".join(failures))
        for line in failures:
            report(f"failed to revert a fault: {line}")

    def recover(self) -> list[str]:
        """End the remaining faults, the newest first, each independently of the others. Returns the
        failures."""
        failures = []
        while self._recoveries:
            (what, name), recovery = self._recoveries.popitem()
            report(f"reverting a fault: {what} {name}")
            try:
                recovery()
            except Exception as error:  # noqa: BLE001 (the other faults must end after any error)
                failures.append(f"{what} {name}: {str(error) or type(error).__name__}")
        return failures

    def execute(self, verb: str, parameters: Mapping[str, str]) -> Answer:
        """Do one verb. Returns the answer for the job, with the reason when it couldn't be done."""
        actions: dict[str, Callable[[Mapping[str, str]], Answer]] = {
            fault_injection.KILL_PROCESS: self._kill_process,
            fault_injection.FREEZE: self._freeze,
            fault_injection.THAW: self._thaw,
            fault_injection.LOSE_DISK: self._lose_disk,
            fault_injection.CUT_NODE: self._cut,
            fault_injection.HEAL_NODE: lambda a: self._recover_node("heal", a),
            fault_injection.DRAIN_NODE: self._drain,
            fault_injection.UNCORDON_NODE: lambda a: self._recover_node("uncordon", a),
            fault_injection.EVICT_POD: self._evict,
            fault_injection.CRASH_NODE: self._crash,
            fault_injection.RESTART_NODE: lambda a: self._recover_node("restart", a),
            fault_injection.UPGRADE: self._upgrade,
            fault_injection.ROLLBACK: self._rollback,
            fault_injection.API_OUTAGE: self._api_outage,
        }
        if verb not in actions or verb not in self._cluster.verbs:
            return {
                "ok": False,
                "reason": f"a cluster of type {self._cluster.kind} does not support {verb}",
            }
        try:
            return {"ok": True, **actions[verb](parameters)}
        except KeyError as error:
            return {"ok": False, "reason": f"{verb} requires the parameter {error.args[0]}"}
        except (ToolError, ValueError) as error:
            return {"ok": False, "reason": str(error)}

    # --- pods ---

    def _pod(self, parameters: Mapping[str, str]) -> str:
        return f"{self._store}-{parameters['pod']}"

    def _node_of(self, parameters: Mapping[str, str]) -> str:
        """The named node, or the node of the named pod. Raises ToolError."""
        if parameters.get("node"):
            return self._known_node(parameters["node"])
        pod = self._pod(parameters)
        node = self._kubectl.get("pod", pod)["spec"].get("nodeName", "")
        if not node:
            raise ToolError(f"{pod} has not been scheduled")
        return str(node)

    def _known_node(self, name: str) -> str:
        """The name of an existing node: no other text may become a word of kubectl's. Raises
        ToolError."""
        names = [node["metadata"]["name"] for node in self._kubectl.items("nodes")]
        if name not in names:
            raise ToolError(f"unknown node {name!r}", f"allowed: {', '.join(names)}")
        return name

    def _kill_process(self, parameters: Mapping[str, str]) -> Answer:
        return {"pid": self._cluster.kill_process(self._kubectl, self._pod(parameters))}

    def _freeze(self, parameters: Mapping[str, str]) -> Answer:
        pod = self._pod(parameters)
        self._recoveries["thaw", pod] = lambda: self._thaw_unless_gone(pod)
        self._cluster.freeze(self._kubectl, pod, frozen=True)
        return {}

    def _thaw(self, parameters: Mapping[str, str]) -> Answer:
        pod = self._pod(parameters)
        self._cluster.freeze(self._kubectl, pod, frozen=False)
        self._recoveries.pop(("thaw", pod), None)
        return {}

    def _thaw_unless_gone(self, pod: str) -> None:
        """Thaw a pod at the end; one that was replaced meanwhile needs nothing."""
        try:
            self._cluster.freeze(self._kubectl, pod, frozen=False)
        except ToolError as error:
            if not re.search(GONE, str(error)):
                raise

    def _evict(self, parameters: Mapping[str, str]) -> Answer:
        pod, namespace = self._pod(parameters), self._kubectl.namespace
        metadata = {"name": pod, "namespace": namespace}
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
        path = f"/api/v1/namespaces/{namespace}/pods/{pod}/eviction"
        try:
            self._kubectl.raw(
                "create", f"--raw={path}", "--filename=-", stdin=json.dumps(body).encode()
            )
        except ToolError as error:
            if REFUSED.search(str(error)):
                return {"refused": True, "reason": error.problem.splitlines()[-1].strip()}
            raise
        return {"refused": False, "reason": ""}

    def _lose_disk(self, parameters: Mapping[str, str]) -> Answer:
        """Delete the claim and the pod. The StatefulSet makes both again. A pod that it made while
        the old claim was still ending waits for ever, and is deleted once more: when there is no
        new claim, and when the claim came after the pod had its node, so that it is never bound."""
        pod = self._pod(parameters)
        claim = f"data-{pod}"
        old = self._kubectl.get("pvc", claim)["metadata"]["uid"]
        self._kubectl.text("delete", "pvc", claim, "--wait=false")
        self._delete_now(pod)
        waiting_since: list[float] = []

        def lost() -> bool:
            new = self._kubectl.find("pvc", claim)
            if new is not None and new["metadata"]["uid"] == old:
                return False
            if new is not None and new["status"].get("phase") == "Bound":
                return True
            waiting_since.append(monotonic())
            if monotonic() - waiting_since[0] > (STUCK_S if new is None else UNBOUND_S):
                waiting_since.clear()
                self._delete_now(pod)
            return False

        wait_until(f"{claim} is recreated and bound", DISK_S, lost)
        return {"claim": claim}

    def _delete_now(self, pod: str) -> None:
        self._kubectl.text(
            *("delete", "pod", pod, "--grace-period=0", "--force"),
            *("--wait=false", "--ignore-not-found"),
        )

    # --- nodes ---

    def _refuse_job_node(self, node: str) -> None:
        if node == self._job_node:
            raise ToolError(f"cannot inject a fault on {node} because it runs the scenario job")

    def _cut(self, parameters: Mapping[str, str]) -> Answer:
        node = self._node_of(parameters)
        self._refuse_job_node(node)
        self._recoveries["heal", node] = lambda: self._cluster.heal(node)
        self._cluster.cut(node)
        return {"node": node}

    def _crash(self, parameters: Mapping[str, str]) -> Answer:
        node = self._node_of(parameters)
        self._refuse_job_node(node)
        self._recoveries["restart", node] = lambda: self._cluster.restart(node)
        self._cluster.crash(node)
        return {"node": node}

    def _drain(self, parameters: Mapping[str, str]) -> Answer:
        node = self._node_of(parameters)
        self._refuse_job_node(node)
        if ("uncordon", node) not in self._recoveries:
            self._refuse_cordoned(node)
        options = self._own_pods_only(node) if self._cluster.kind == CONTEXT else []
        self._recoveries["uncordon", node] = lambda: self._kubectl.text("uncordon", node)
        self._kubectl.text(
            *("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", *options),
            f"--timeout={NODE_S:g}s",
            deadline_s=NODE_S + ASK_S,
        )
        return {"node": node}

    def _refuse_cordoned(self, node: str) -> None:
        """Refuse a node that somebody else has cordoned: at the end it would be uncordoned. Raises
        ToolError."""
        if self._kubectl.get("node", node)["spec"].get("unschedulable"):
            raise ToolError(f"{node} was already cordoned outside these tests")

    def _own_pods_only(self, node: str) -> list[str]:
        """The options that limit a drain to this release's pods. They select by a label in all
        namespaces. Raises ToolError when another release has the same label on the node."""
        selector = f"app.kubernetes.io/instance={self._helm.release}"
        selected = self._kubectl.items(
            *("pods", "--all-namespaces", f"--selector={selector}"),
            f"--field-selector=spec.nodeName={node}",
        )
        others = {pod["metadata"]["namespace"] for pod in selected} - {self._kubectl.namespace}
        if others:
            names = ", ".join(sorted(others))
            raise ToolError(
                f"{node} also hosts another release named {self._helm.release}: {names}"
            )
        return [f"--pod-selector={selector}"]

    def _recover_node(self, what: str, parameters: Mapping[str, str]) -> Answer:
        """End a fault on a node. Raises ToolError when there is none."""
        node = self._node_of(parameters)
        recovery = self._recoveries.get((what, node))
        if recovery is None:
            raise ToolError(f"cannot {what} {node}: no matching fault is active")
        recovery()
        del self._recoveries[what, node]
        return {"node": node}

    # --- the release ---

    def _upgrade(self, parameters: Mapping[str, str]) -> Answer:
        setting = parameters["set"]
        if not SETTING.fullmatch(setting):
            raise ToolError(f"invalid chart values {setting!r}", "expected format: a.b=1,c=2")
        return {"revision": self._helm.upgrade(f"--set={setting}", wait_s=ROLL_S)}

    def _rollback(self, _about: Mapping[str, str]) -> Answer:
        revision = self._helm.revision()
        if revision <= self._oldest:
            raise ToolError(
                f"rolling back revision {revision} would remove the scenario job",
                "run the upgrade scenario before rollback",
            )
        return {"revision": self._helm.rollback(wait_s=ROLL_S)}

    # --- the API server ---

    def _api_outage(self, parameters: Mapping[str, str]) -> Answer:
        seconds = float(parameters["seconds"])
        if not 0 < seconds <= MOST_OUTAGE_S:
            raise ToolError(
                f"invalid outage duration {seconds:g} s", f"allowed: up to {MOST_OUTAGE_S:g} s"
            )
        self._recoveries["api-start", "API server"] = self._cluster.api_start
        self._cluster.api_stop()
        sleep(seconds)
        self._cluster.api_start()
        del self._recoveries["api-start", "API server"]
        wait_until(
            "the API server responds",
            READY_S,
            lambda: self._kubectl.text("get", "--raw=/readyz") == "ok",
        )
        return {"seconds": seconds}
