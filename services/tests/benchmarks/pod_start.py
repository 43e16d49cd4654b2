"""Measures the CPU time from a container's start until its pod is ready, for each role.

It deletes one pod at a time of a store that is installed in kubectl's current context. The cluster
must run on this machine's kernel, as kind on Linux does, because the counters are read from
/sys/fs/cgroup. Reading them with `kubectl exec` would add to them.

Scenario 31 (`make test-job NAMES=31`) measures the write downtime after deleting all pods.
"""

import argparse
import json
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

ROLES = ("frontend", "cache", "catalog", "order")
ROLE_LABEL = "app.kubernetes.io/component"
CGROUPS = Path("/sys/fs/cgroup")
TIMEOUT_S = 300


def kubectl(namespace: str, *arguments: str) -> str:
    """Run kubectl and return its output. Exits if it fails."""
    command = ["kubectl", f"--namespace={namespace}", *arguments]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        sys.exit(f"failed: {' '.join(command)}")
    return done.stdout


def cpu_s(container_id: str) -> float:
    """The CPU time of all processes of a container so far. Exits if it has no cgroup here."""
    version_1 = CGROUPS / "cpuacct"
    root = version_1 if version_1.is_dir() else CGROUPS
    for cgroup in root.glob(f"**/*{container_id.rpartition('/')[2]}*/"):
        if root is version_1:
            return int((cgroup / "cpuacct.usage").read_text()) / 1e9
        counters = dict(map(str.split, (cgroup / "cpu.stat").read_text().splitlines()))
        return int(counters["usage_usec"]) / 1e6
    sys.exit(f"{container_id} has no cgroup in {root}; run this on the cluster's machine")


def replace(namespace: str, pod: str, role: str) -> tuple[float, float]:
    """Delete a pod. Returns its successor's CPU time when it is ready, and the seconds from the end
    of the deletion until then."""
    kubectl(namespace, "delete", "pod", pod)
    started, timeout = time.monotonic(), f"--timeout={TIMEOUT_S}s"
    kubectl(namespace, "wait", "--for=create", f"pod/{pod}", timeout)
    ready = kubectl(namespace, "wait", "--for=condition=Ready", f"pod/{pod}", timeout, "-o=json")
    (own,) = (c for c in json.loads(ready)["status"]["containerStatuses"] if c["name"] == role)
    if own["restartCount"]:
        sys.exit(f"{pod} restarted before it was ready; see `kubectl logs --previous`")
    return cpu_s(own["containerID"]), time.monotonic() - started


def main() -> None:
    """Print each measurement, and then each role's median and range."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--namespace", default="shop")
    parser.add_argument("--release", default="shop")
    parser.add_argument("--rounds", type=int, default=5)
    chosen = parser.parse_args()
    labels = f"app.kubernetes.io/instance={chosen.release},{ROLE_LABEL} in ({','.join(ROLES)})"
    listed: Any = json.loads(kubectl(chosen.namespace, "get", "pods", "-l", labels, "-o=json"))
    pods = {
        each["metadata"]["labels"][ROLE_LABEL]: each["metadata"]["name"] for each in listed["items"]
    }
    if not pods:
        sys.exit(f"release {chosen.release} has no pods in namespace {chosen.namespace}")
    times: dict[str, list[float]] = defaultdict(list)
    for number in range(1, chosen.rounds + 1):
        for role, pod in pods.items():
            used_s, waited_s = replace(chosen.namespace, pod, role)
            times[role].append(used_s)
            progress = f"{number}/{chosen.rounds} {pod}"
            sys.stderr.write(f"{progress}: {used_s:.3f} s of CPU, ready after {waited_s:.1f} s\n")
    for role, each in times.items():
        median = statistics.median(each)
        sys.stdout.write(f"{role}: {median:.3f} s of CPU ({min(each):.3f} to {max(each):.3f})\n")


if __name__ == "__main__":
    main()
