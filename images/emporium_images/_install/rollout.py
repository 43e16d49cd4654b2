"""The pods of a release: whether a rollout is safe, and its progress."""

from dataclasses import dataclass
from typing import Final

from emporium_images._install.target import QUERY_S, Object, Target
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

STARTING: Final = (None, "ContainerCreating", "PodInitializing")
"""Any other reason for which a container waits is a failure."""


@dataclass(frozen=True, slots=True)
class Pod:
    """A pod of a StatefulSet, Deployment or hook."""

    name: str
    uid: str
    ready: bool
    running: bool
    """Its main container runs, whatever the state of its sidecars."""
    restoring: bool
    """Its `restore` container runs."""
    outdated: bool
    """Its StatefulSet has a newer revision."""
    failure: str
    """Why it cannot run, as `Reason: message`, or ""."""


def restore_log(target: Target, seconds: float) -> list[str]:
    """The distinct lines that any `restore` containers have logged within this time."""
    pods = f"{target.selector},app.kubernetes.io/component=catalog"
    options = ("--container=restore", "--tail=-1", f"--since={seconds + 1:.0f}s")
    try:
        log = run(target.kubectl("logs", pods, *options), QUERY_S)
    except ToolError:
        return []
    return list(dict.fromkeys(log.decode(errors="replace").splitlines()))


class Rollout:
    """A snapshot of the release's StatefulSets, and of its pods that have not completed."""

    def __init__(self, target: Target) -> None:
        """Read the snapshot. Raises ToolError."""
        self._target = target
        objects = target.get("statefulsets,pods", target.selector) or []
        self.sets = {o["metadata"]["name"]: o for o in objects if o["kind"] == "StatefulSet"}
        self._pods = {
            each["metadata"]["name"]: self._pod(each)
            for each in objects
            if each["kind"] == "Pod"
            and "deletionTimestamp" not in each["metadata"]
            and each["status"].get("phase") != "Succeeded"
        }

    def has_failures(self) -> bool:
        """Whether any pod cannot run."""
        return any(pod.failure for pod in self._pods.values())

    def require_spare_replicas(self) -> None:
        """Raise ToolError if a rollout would stop sales. Before 1.37, Kubernetes replaces the last
        pod even while another is down. A role that is down already may need the upgrade."""
        for name, each in self.sets.items():
            # The API server adds this field if its controller counts the pods that are down.
            if "maxUnavailable" in each["spec"]["updateStrategy"].get("rollingUpdate", {}):
                continue
            members = self._members(name)
            down = [m for m in members if m not in self._pods or not self._pods[m].ready]
            majority, role = len(members) // 2 + 1, name.rpartition("-")[2]
            needed = {"catalog": majority, "order": majority, "frontend": 1}.get(role)
            if down and members[-1] not in down and len(members) - len(down) == needed:
                raise ToolError(
                    f"replacing {members[-1]} would stop sales; not ready: {', '.join(down)}",
                    "the release is unchanged; repeat the command when every pod is ready,\n"
                    "or run the Helm command above to accept the outage",
                )

    def replace_stuck_pods(self) -> list[str]:
        """Delete the outdated pods that cannot run, and return their names. After a failed
        installation, Kubernetes replaces one replica and waits for it forever, because it is not
        ready without a majority."""
        stuck = [p.name for p in self._pods.values() if p.outdated and p.failure and not p.running]
        if stuck:
            options = ("--wait=false", "--ignore-not-found")
            run(self._target.kubectl("delete", "pod", *stuck, *options), QUERY_S)
        return stuck

    def has_members(self) -> bool:
        """Whether any StatefulSet has a pod."""
        return not self._all_members().isdisjoint(self._pods)

    def has_ready_catalog(self) -> bool:
        """Whether a catalog replica is ready, which shows that the pods can find each other."""
        catalogs = (name for name in self.sets if name.endswith("-catalog"))
        members = {member for name in catalogs for member in self._members(name)}
        return any(pod.ready for pod in self._pods.values() if pod.name in members)

    def may_be_rejoining(self) -> bool:
        """Whether the unready members may only be waiting for their peers to connect."""
        members = self._all_members()
        waiting = [pod for pod in self.waiting_pods() if pod.name in members]
        return bool(waiting) and all(pod.running for pod in waiting) and self.has_ready_catalog()

    def waiting_pods(self) -> list[Pod]:
        """The pods that are not ready."""
        return [pod for pod in self._pods.values() if not pod.ready]

    def progress(self) -> str:
        """The number of pods that are outdated or not ready, as a sentence, or ""."""
        members = self._all_members()
        waiting = members - {p.name for p in self._pods.values() if p.ready and not p.outdated}
        return f"Waiting for {len(waiting)} of {len(members)} pods" if waiting else ""

    def _all_members(self) -> set[str]:
        return {member for name in self.sets for member in self._members(name)}

    def _members(self, name: str) -> list[str]:
        return [f"{name}-{index}" for index in range(self.sets[name]["spec"]["replicas"])]

    def _pod(self, pod: Object) -> Pod:
        name, status = pod["metadata"]["name"], pod["status"]
        conditions = {each["type"]: each for each in status.get("conditions", [])}
        containers = status.get("initContainerStatuses", []) + status.get("containerStatuses", [])
        states = [each["state"].get("waiting", {}) for each in containers]
        if conditions.get("PodScheduled", {}).get("status") == "False":
            states.append(conditions["PodScheduled"])
        failures = (
            f"{state['reason']}: {state.get('message', '')}"
            for state in states
            if state.get("reason") not in STARTING
        )
        running = {each["name"] for each in containers if "running" in each["state"]}
        revision = pod["metadata"]["labels"].get("controller-revision-hash")
        role = pod["metadata"]["labels"].get("app.kubernetes.io/component")
        owner = self.sets.get(name.rpartition("-")[0], {}).get("status", {})
        return Pod(
            name,
            uid=pod["metadata"]["uid"],
            ready=conditions.get("Ready", {}).get("status") == "True",
            running=role in running,
            restoring="restore" in running,
            outdated=revision != owner.get("updateRevision", revision),
            failure=next(failures, ""),
        )
