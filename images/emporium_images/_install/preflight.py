"""Finds obstacles in the cluster before the images are built, which takes minutes.

Only a certain failure stops the installation. `obstacles.py` reports the others when they occur.
"""

import json
import re
from collections.abc import Iterator, Sequence
from typing import Final

from emporium_images._install import capacity
from emporium_images._install.obstacles import advice_for, class_advice, setting_advice
from emporium_images._install.rollout import Rollout
from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import ROLES
from emporium_tools.errors import ProgramError, ToolError
from emporium_tools.programs import run

MIN_CPU_MILLICORES: Final = 200
"""With a lower limit, a replica takes too long to start and to answer its peers."""
MAX_CPU_MILLICORES: Final = 1000
MINIKUBE_PROVISIONER: Final = "k8s.io/minikube-hostpath"


def check(target: Target, manifest: str, nodes: Sequence[Object], *, local: bool) -> None:
    """Raise ToolError with every reason why the manifest's pods cannot start. A `local` cluster
    cannot add nodes."""
    documents = re.split(r"(?m)^---$", manifest)
    kinds = r"(?m)^kind: (StatefulSet|Deployment|Pod)$"
    workloads = target.parse([each for each in documents if re.search(kinds, each)])
    found = [_storage_problem(target, workloads, nodes)]
    if not Rollout(target).has_members():  # otherwise quotas and nodes count them already
        found.append(_quota_problem(target, workloads))
        if local:
            found.append(capacity.problem(target, _containers(workloads), nodes))
    if problems := [str(problem) for problem in found if problem]:
        raise ToolError("\n".join(problems))


def _storage_problem(
    target: Target, workloads: Sequence[Object], nodes: Sequence[Object]
) -> ToolError | None:
    listed = target.get("storageclasses")
    if listed is None:
        return None
    # Of several default classes, Kubernetes uses the newest.
    listed.sort(key=lambda each: each["metadata"].get("creationTimestamp", ""), reverse=True)
    default = next((each["metadata"]["name"] for each in listed if _is_default(each)), "")
    provisioners = {each["metadata"]["name"]: each["provisioner"] for each in listed}
    for claim, pod in _unbound_claims(target, workloads):
        name = claim.get("storageClassName", default)
        is_spread = len(nodes) > 1 and not pod.get("nodeSelector")
        if provisioners.get(name) == MINIKUBE_PROVISIONER and is_spread:
            # kubernetes/minikube#11765
            return ToolError(
                f"volumes of the storage class {name} are writable only on minikube's first node",
                "run `minikube addons enable storage-provisioner-rancher`, and then\n"
                + class_advice("local-path"),
            )
        if name not in provisioners and not _may_have_volume(target, name):
            return _missing_class(name, sorted(provisioners))
    return None


def _is_default(storage_class: Object) -> bool:
    annotations = storage_class["metadata"].get("annotations", {})
    return any(
        annotations.get(f"storageclass{stage}.kubernetes.io/is-default-class") == "true"
        for stage in ("", ".beta")
    )


def _unbound_claims(target: Target, workloads: Sequence[Object]) -> Iterator[tuple[Object, Object]]:
    """The specs of the claim and the pod, for each StatefulSet that has no volume yet."""
    claims = target.get("persistentvolumeclaims")
    if claims is None:
        return
    bound = {c["metadata"]["name"].rpartition("-")[0] for c in claims if "volumeName" in c["spec"]}
    for workload in workloads:
        for template in workload["spec"].get("volumeClaimTemplates", []):
            if f"{template['metadata']['name']}-{workload['metadata']['name']}" not in bound:
                yield template["spec"], _pod_spec(workload)


def _may_have_volume(target: Target, class_name: str) -> bool:
    """A claim also binds to a volume that an administrator has created for it."""
    volumes = target.get("persistentvolumes")
    return volumes is None or any(
        volume["status"]["phase"] == "Available"
        and volume["spec"].get("storageClassName", "") == class_name
        for volume in volumes
    )


def _missing_class(name: str, available: Sequence[str]) -> ToolError:
    if not available:
        return ToolError(
            "the cluster has no storage class, so the pods would wait for their volumes",
            "install a volume provisioner (on MicroK8s: `microk8s enable hostpath-storage`)",
        )
    missing = f"storage class {name!r}" if name else "default storage class"
    return ToolError(
        f"the cluster has no {missing}; its classes are: {', '.join(available)}",
        "choose a class of block or local storage (not NFS, SMB or EFS), and\n"
        + class_advice(available[0] if len(available) == 1 else "NAME"),
    )


def _pod_spec(workload: Object) -> Object:
    return dict(workload["spec"].get("template", workload)["spec"])


def _containers(workloads: Sequence[Object]) -> list[Object]:
    """The containers of all pods."""
    return [
        {key: container.get(key) for key in ("name", "image", "resources", "securityContext")}
        for workload in workloads
        for _ in range(workload["spec"].get("replicas", 1))
        for container in _pod_spec(workload)["containers"]
    ]


def _quota_problem(target: Target, workloads: Sequence[Object]) -> ToolError | None:
    """Submit one pod with all containers of the release as a dry run. The API server applies the
    namespace's default limits, and compares the sum with its quotas."""
    containers = _containers(workloads)
    for number, container in enumerate(containers):
        container["name"] = f"{container['name']}-{number}"
    first = _pod_spec(workloads[0])
    spec = {key: first.get(key) for key in ("securityContext", "priorityClassName")}
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": f"{target.release}-all-pods"},
        "spec": spec | {"containers": containers},
    }
    command = target.kubectl("create", "--dry-run=server", "--validate=false", "--filename=-")
    try:
        run(command, QUERY_S, stdin=json.dumps(pod).encode())
    except ProgramError as error:
        if rejection := re.search(r"(failed|exceeded) quota: .*", error.output):
            reason = rejection[0].partition(" for: ")[0]
            return ToolError(
                f"namespace {target.namespace} would reject the pods: {reason}",
                _quota_advice(target, reason, len(containers)),
            )
    return None


def _quota_advice(target: Target, reason: str, containers: int) -> str:
    if "limits.cpu" not in reason:
        return advice_for(reason)
    shares = containers + 1  # for a hook, or an archiver's replacement
    limit = MAX_CPU_MILLICORES
    for quota in target.get("resourcequotas") or []:
        if hard := quota["status"].get("hard", {}).get("limits.cpu"):
            used = quota["status"].get("used", {}).get("limits.cpu", "0")
            limit = min(limit, (_millicores(hard) - _millicores(used)) // shares)
    first = ""
    if limit < MIN_CPU_MILLICORES:
        limit = MIN_CPU_MILLICORES
        first = f"ask for a quota with at least {shares * limit}m of unused limits.cpu, and then\n"
    parts = (*ROLES, "archive", "backup")
    return first + setting_advice(*(f"{part}.resources.limits.cpu={limit}m" for part in parts))


def _millicores(quantity: str) -> int:
    """A suffix other than `m`, as in `1k`, means more CPUs than a store can use."""
    if quantity.endswith("m"):
        return int(quantity[:-1])
    return int(quantity) * 1000 if quantity.isdigit() else 1_000_000
