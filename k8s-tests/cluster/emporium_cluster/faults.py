"""Faults of nodes, pods and the API server, and their ends."""

import json
import os
import signal
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from emporium_cluster import api, control_plane, machine, network, nodes
from emporium_cluster.cgroups import Cgroups, machine_cgroups
from emporium_cluster.layout import Layout, Node
from emporium_cluster.processes import wait_for
from emporium_tools.errors import ToolError

NODE_FAULTS = {
    "cut": "Partition a node from the network.",
    "heal": "Reconnect a partitioned node.",
    "crash": "Kill all processes of a node, keeping its volumes.",
    "restart": "Restart a crashed node and wait until it is ready.",
}
POD_FAULTS = {
    "freeze": "Suspend all processes of a pod.",
    "thaw": "Resume a frozen pod.",
    "kill": "Send SIGKILL to a container's main process.",
}
API_FAULTS = {
    "api-stop": "Send SIGKILL to the API server.",
    "api-start": "Restart the API server and wait until it is ready.",
}
KILLED_S = 10
DIRECTORY_DEPTH = ("*", "*/*")  # kubepods/podUID, kubepods/QUALITY/podUID


@dataclass(frozen=True, slots=True)
class Pod:
    """A running pod: its cgroup, and that of the chosen container."""

    name: str
    everything: Path
    container: Path


def on_node(layout: Layout, verb: str, name: str) -> None:
    """Inject or end one of NODE_FAULTS. Raises ToolError."""
    cgroups = _require_cgroups()
    node = layout.known(name)
    if verb == "restart":
        _restart(layout, cgroups, node)
        return
    if not nodes.running(layout, cgroups, node):
        raise ToolError(f"{name} is not running", f"run `cluster.py restart {name}`")
    if verb == "crash":
        nodes.crash(layout, cgroups, node)
    else:
        network.set_cable(layout, node, up=verb == "heal")
    _print_fault(verb, node=name)


def on_pod(layout: Layout, verb: str, namespace: str, name: str, container: str) -> None:
    """Inject or end one of POD_FAULTS. Raises ToolError."""
    cgroups = _require_cgroups()
    pod = find_pod(layout, cgroups, namespace, name, container)
    if verb == "kill":
        _print_fault(verb, pod=pod.name, pid=_kill(cgroups, pod))
    else:
        cgroups.freeze(pod.everything, frozen=verb == "freeze")
        _print_fault(verb, pod=pod.name)


def on_api(layout: Layout, verb: str) -> None:
    """Inject or end one of API_FAULTS. Raises ToolError."""
    cgroups = _require_cgroups()
    api.exposed(layout)
    if verb == "api-start":
        if not control_plane.running(layout, cgroups, control_plane.API_SERVER):
            control_plane.start_api(layout, cgroups)
    else:
        cgroups.kill(control_plane.group(layout, control_plane.API_SERVER))
    _print_fault(verb)


def find_pod(layout: Layout, cgroups: Cgroups, namespace: str, name: str, container: str) -> Pod:
    """The cgroups of a pod. Raises ToolError when it, or its container, doesn't run."""
    found = api.get(layout, f"/api/v1/namespaces/{namespace}/pods/{name}")
    shown = f"{namespace}/{name}"
    node_name = found["spec"].get("nodeName", "")
    if not node_name:
        raise ToolError(f"pod {shown} has not been scheduled")
    uid, runtime_id = found["metadata"]["uid"], _container_id(found, container, shown)
    pods = cgroups.register / layout.group(layout.known(node_name), "pods") / "kubepods"
    for depth in DIRECTORY_DEPTH:
        for folder in pods.glob(f"{depth.removesuffix('*')}pod{uid}"):
            return Pod(shown, folder, folder / runtime_id)
    raise ToolError(f"pod {shown} has no processes on {node_name}")


def _container_id(found: dict[str, Any], container: str, shown: str) -> str:
    """The runtime's id of a pod's container; an empty name chooses the first one."""
    chosen = container or found["spec"]["containers"][0]["name"]
    states = found.get("status", {}).get("containerStatuses", [])
    for state in states:
        if state["name"] == chosen and state.get("containerID"):
            return str(state["containerID"]).rpartition("/")[2]
    names = " ".join(one["name"] for one in found["spec"]["containers"])
    raise ToolError(f"pod {shown} has no running container {chosen!r}", f"containers: {names}")


def _kill(cgroups: Cgroups, pod: Pod) -> int:
    """Kill the first process of the container. Returns its id, once it has ended. Raises
    ToolError."""
    group = str(pod.container.relative_to(cgroups.register))
    first = [pid for pid in cgroups.processes(group) if nodes.process_ids(pid)[-1:] == [1]]
    if not first:
        raise ToolError(f"pod {pod.name} has no running process", "it may be restarting")
    pid = first[0]
    os.kill(pid, signal.SIGKILL)
    wait_for(f"process {pid} to exit", KILLED_S, lambda: is_gone(pid), Path(os.devnull))
    return pid


def is_gone(pid: int) -> bool:
    """Whether a process has ended, also when its parent hasn't read its exit code yet."""
    try:
        stat = Path(f"/proc/{pid}/stat").read_text("utf-8", "replace")
    except OSError:
        return True
    return stat.rpartition(")")[2].split()[0] in {"Z", "X"}


def _restart(layout: Layout, cgroups: Cgroups, node: Node) -> None:
    """Start a crashed node. Raises ToolError when it runs."""
    if nodes.running(layout, cgroups, node):
        raise ToolError(
            f"{node.name} is already running", f"run `cluster.py crash {node.name}` first"
        )
    since = datetime.now(UTC)
    network.disconnect(layout, node)
    nodes.start(layout, cgroups, node)
    nodes.wait_for_runtime(layout, cgroups, node)
    nodes.wait_until_ready(layout, cgroups, node, since)
    _print_fault("restart", node=node.name)


def _require_cgroups() -> Cgroups:
    """The machine's cgroups. Raises ToolError without root."""
    machine.require_linux()
    machine.require_root()
    return machine_cgroups()


def _print_fault(verb: str, **about: object) -> None:
    """Print the fault as one line of JSON, because programs call these verbs."""
    print(json.dumps({"done": verb, "at": datetime.now(UTC).isoformat(), **about}))
