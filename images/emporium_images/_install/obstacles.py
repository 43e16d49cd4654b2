"""Explains a stalled rollout with the cluster's own messages, and adds advice."""

import contextlib
import re
from collections.abc import Iterator
from typing import Final

from emporium_images._install.rollout import Rollout
from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import REGISTRY
from emporium_tools.errors import ToolError
from emporium_tools.programs import run


def setting_advice(*values: str) -> str:
    """Unlike `helm install`, `make install` also repairs a failed installation."""
    return f"run `make install` with this added to ARGS: --set {','.join(values)}"


def class_advice(name: str) -> str:
    """How to give both groups the storage class `name`."""
    return setting_advice(*(f"{r}.persistence.storageClass={name}" for r in ("catalog", "order")))


_LOWER_RESOURCES: Final = "adjust the values under ROLE.resources (docs/operating/sizing.md)"
_ASK_FOR_QUOTA: Final = "ask for a larger quota"
_PULL_FAILED: Final = r"^(ErrImage|ImagePull)"
ADVICE: Final = {
    f'{_PULL_FAILED}.*"{REGISTRY}/': "a node lacks the images; run `make images-load`",
    _PULL_FAILED: "if the registry is private, create a pull secret in the namespace, and "
    + setting_advice("image.pullSecrets={NAME}"),
    r"exceeded quota.*requests\.storage": f"{_ASK_FOR_QUOTA}; claims request ROLE.persistence.size",
    r"quota.*(cpu|memory|ephemeral)|usage per (Container|Pod)": (
        f"{_ASK_FOR_QUOTA}, or {_LOWER_RESOURCES}"
    ),
    r"(failed|exceeded) quota": _ASK_FOR_QUOTA,
    r"Insufficient (memory|cpu)": (
        "stop a store that you no longer need (`helm list -A`, then `helm uninstall NAME -n"
        " NAMESPACE`, which keeps its volumes), give the cluster more memory or CPUs, or"
        f" {_LOWER_RESOURCES}"
    ),
    r"^FailedBinding|storageclass.* not found": class_advice("NAME"),
}


def advice_for(message: str) -> str:
    """The advice of the first pattern that matches `Reason: message`, or an empty string."""
    return next((text for pattern, text in ADVICE.items() if re.search(pattern, message)), "")


def explain(target: Target, rollout: Rollout) -> list[str]:
    """One paragraph per reason for which objects of the release wait. Raises ToolError."""
    by_reason: dict[str, dict[str, str]] = {}
    for name, message in _messages(target, rollout):
        by_reason.setdefault(message.partition(":")[0], {})[name] = message
    if len(by_reason) > 1:
        by_reason.pop("Unhealthy", None)  # running pods fail their probes until their peers start
    paragraphs = []
    for reason, messages in by_reason.items():
        name, message = min(messages.items())
        others = f" and {len(messages) - 1} more" if len(messages) > 1 else ""
        paragraph = f"{name}{others}: {message}"
        if advice := advice_for(message):
            paragraph += f"\n  {advice}"
        if reason in {"CrashLoopBackOff", "BackOff", "Unhealthy"}:
            paragraph += _log_of(target, name, "--all-containers", "--ignore-errors")
        elif reason == "Restoring":  # a retry logs nothing until it fails like the last attempt
            paragraph += _log_of(target, name, "--container=restore") or _log_of(
                target, name, "--container=restore", "--previous"
            )
        paragraphs.append(paragraph)
    return paragraphs


def _messages(target: Target, rollout: Rollout) -> Iterator[tuple[str, str]]:
    """The name and the newest message of each object that waits. Events outlive their objects,
    so they are matched by UID."""
    newest = {}
    for event in target.get("events", "--sort-by=.lastTimestamp") or []:
        # Kubernetes reports a missing storage class or provisioner as a normal event.
        if event["type"] == "Warning" or event["reason"] in {
            "FailedBinding",
            "ExternalProvisioning",
        }:
            uid = event["involvedObject"].get("uid")
            newest[uid] = f"{event['reason']}: {event.get('message', '')}"
    others = target.get("replicasets,jobs,persistentvolumeclaims", target.selector) or []
    for each in (*rollout.sets.values(), *others):
        if _waits(each) and (message := newest.get(each["metadata"]["uid"])):
            yield each["metadata"]["name"], message
    for pod in rollout.waiting_pods():
        if pod.restoring:
            yield pod.name, "Restoring: the restore container is still running"
        elif message := pod.failure or newest.get(pod.uid):
            yield pod.name, message


def _waits(resource: Object) -> bool:
    """Whether a claim lacks its volume, or a controller lacks pods."""
    status = resource["status"]
    match resource["kind"]:
        case "PersistentVolumeClaim":
            return bool(status["phase"] != "Bound")
        case "Job":
            return not (status.get("active") or status.get("succeeded"))
        case _:
            return bool(status["replicas"] < resource["spec"]["replicas"])


def _log_of(target: Target, pod: str, *options: str) -> str:
    with contextlib.suppress(ToolError):
        command = target.kubectl("logs", pod, *options, "--tail=5")
        log = run(command, QUERY_S).decode(errors="replace")
        # The lines are not shortened, because a replica's advice is at the end of a long line.
        return "".join(f"\n    {line}" for line in log.splitlines() if line.strip())
    return ""
