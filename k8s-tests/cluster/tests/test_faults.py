"""The faults, on a real cluster of two nodes and its DNS.

They need root and all built programs (make cluster-build), and take about two minutes.
"""

import contextlib
import json
import os
import signal
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from emporium_cluster import (
    api,
    build,
    cgroups,
    cluster,
    faults,
    network,
    nodes,
    orphans,
    processes,
)
from emporium_cluster.layout import Layout
from emporium_tools.errors import ToolError

READY = sys.platform == "linux" and os.geteuid() == 0 and build.is_installed()
pytestmark = [
    pytest.mark.skipif(not READY, reason="needs root and a built cluster (make cluster-build)"),
    pytest.mark.release,
]
PODS = "/api/v1/namespaces/kube-system/pods"
BACK_S = 60.0


@pytest.fixture(scope="module")
def store() -> Iterator[Layout]:
    """A cluster of two nodes with its own name; it is removed afterwards."""
    layout = Layout.chosen("faults")
    found = cgroups.machine_cgroups()
    orphans.delete(layout, found)
    cluster.up(layout, 2)
    yield layout
    cluster.down(layout)
    assert orphans.find(layout, found) == []


def dns_pod(layout: Layout, node: str) -> dict[str, Any]:
    """The DNS pod of a node."""
    items = api.get(layout, PODS)["items"]
    return next(pod for pod in items if pod["spec"].get("nodeName") == node)


def restarts(layout: Layout, node: str) -> int:
    """The restart count of that pod's container; -1 while it isn't ready."""
    state = dns_pod(layout, node)["status"]["containerStatuses"][0]
    return int(state["restartCount"]) if state["ready"] else -1


def eventually(what: str, condition: Callable[[], object]) -> None:
    """Wait for a condition, which is false while the API server doesn't answer."""

    def holds() -> bool:
        with contextlib.suppress(ToolError):
            return bool(condition())
        return False

    processes.wait_for(what, BACK_S, holds, Path(os.devnull))


def restarts_so_far(layout: Layout, node: str) -> int:
    """The same, once the container is ready after the previous fault."""
    seen: list[int] = []

    def runs() -> bool:
        seen.append(restarts(layout, node))
        return seen[-1] >= 0

    eventually(f"DNS runs on {node}", runs)
    return seen[-1]


def dns_is_reachable(layout: Layout, node: str) -> bool:
    """Whether the DNS pod of a node accepts a connection from the fabric."""
    address = dns_pod(layout, node)["status"].get("podIP")
    probe = [*network.inside(layout.fabric), "socat", "-u", "OPEN:/dev/null"]
    probe.append(f"TCP:{address}:53,connect-timeout=1")
    return bool(address) and processes.succeeds(probe)


def test_a_cluster_is_healthy(store: Layout) -> None:
    """All parts run, and a second start changes nothing."""
    assert cluster.status(store) == 0
    before = cgroups.machine_cgroups().processes(store.name)
    cluster.up(store, 2)
    assert set(before) & set(cgroups.machine_cgroups().processes(store.name))


def test_a_node_is_partitioned_until_it_is_healed(store: Layout) -> None:
    """Its address doesn't answer from the fabric before the heal."""
    node = store.node(2)
    # 10250 is kubelet's port.
    probe = [*network.inside(store.fabric), "socat", "-u", "OPEN:/dev/null"]
    probe.append(f"TCP:{node.address}:10250,connect-timeout=1")
    assert processes.succeeds(probe)
    faults.on_node(store, "cut", node.name)
    assert network.is_cut(store, node)
    assert not processes.succeeds(probe)
    assert cluster.status(store) == 1
    faults.on_node(store, "heal", node.name)
    assert not network.is_cut(store, node)
    eventually("the node answers", lambda: processes.succeeds(probe))


def test_a_node_crashes_and_restarts(store: Layout) -> None:
    """A crash ends all processes at once; after a restart the node's pods run again."""
    node, found = store.node(2), cgroups.machine_cgroups()
    before = restarts_so_far(store, node.name)
    faults.on_node(store, "crash", node.name)
    assert found.processes(store.group(node)) == []
    assert not network.exists(store.network(node))
    with pytest.raises(ToolError, match=node.name):
        faults.on_node(store, "cut", node.name)
    faults.on_node(store, "restart", node.name)
    assert nodes.is_ready(store, node)
    eventually("DNS is back", lambda: restarts(store, node.name) > before)
    with pytest.raises(ToolError, match="crash node-2"):
        faults.on_node(store, "restart", node.name)


def test_policies_fail_closed(store: Layout) -> None:
    """A stalled controller admits no connection, and a dead controller takes its node down."""
    node, found = store.node(2), cgroups.machine_cgroups()
    eventually("DNS is reachable", lambda: dns_is_reachable(store, node.name))
    running = processes.run(["pgrep", "-f", f"^{store.programs}/network-policies"]).split()
    (controller,) = set(map(int, running)) & set(found.processes(store.group(node)))
    os.kill(controller, signal.SIGSTOP)
    eventually("DNS is unreachable", lambda: not dns_is_reachable(store, node.name))
    os.kill(controller, signal.SIGKILL)
    eventually("the node is down", lambda: not nodes.running(store, found, node))
    faults.on_node(store, "restart", node.name)


def test_a_restarted_node_enforces_policies(store: Layout) -> None:
    """A pod is unreachable for as long as a policy isolates it."""
    kubectl = [store.programs / "kubectl", f"--kubeconfig={store.kubeconfig}", "--filename=-"]
    env = {"HOME": str(store.state)}
    policy = {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": "deny", "namespace": "kube-system"},
        "spec": {"podSelector": {}},
    }
    faults.on_node(store, "crash", "node-2")
    faults.on_node(store, "restart", "node-2")
    eventually("DNS is reachable", lambda: dns_is_reachable(store, "node-2"))
    processes.run([*kubectl, "create"], env=env, stdin=json.dumps(policy))
    eventually("DNS is isolated", lambda: not dns_is_reachable(store, "node-2"))
    processes.run([*kubectl, "delete"], env=env, stdin=json.dumps(policy))
    eventually("DNS is reachable again", lambda: dns_is_reachable(store, "node-2"))


def test_a_pod_is_frozen_until_it_is_thawed(store: Layout) -> None:
    """Its whole cgroup is frozen, and the cluster's status lists it."""
    found = cgroups.machine_cgroups()
    name = dns_pod(store, "node-1")["metadata"]["name"]
    faults.on_pod(store, "freeze", "kube-system", name, "")
    assert len(found.frozen_below(store.name)) == 1
    assert cluster.status(store) == 1
    faults.on_pod(store, "thaw", "kube-system", name, "")
    assert found.frozen_below(store.name) == []


def test_a_killed_container_restarts(store: Layout, capsys: pytest.CaptureFixture[str]) -> None:
    """The command prints the killed process, and the pod stays the same one."""
    pod = dns_pod(store, "node-1")
    before = restarts_so_far(store, "node-1")
    faults.on_pod(store, "kill", "kube-system", pod["metadata"]["name"], "coredns")
    printed = json.loads(capsys.readouterr().out)
    assert faults.is_gone(printed["pid"])
    eventually("the container is back", lambda: restarts(store, "node-1") > before)
    assert dns_pod(store, "node-1")["metadata"]["uid"] == pod["metadata"]["uid"]


def test_the_api_server_stops_and_starts(store: Layout) -> None:
    """Nodes and pods continue while it is stopped."""
    found = cgroups.machine_cgroups()
    running = found.processes(store.group(store.node(1), "pods"))
    faults.on_api(store, "api-stop")
    with pytest.raises(ToolError, match="API"):
        api.get(store, "/api")
    assert found.processes(store.group(store.node(1), "pods")) == running
    faults.on_api(store, "api-start")
    assert api.ready(store)


def test_a_cluster_with_a_frozen_pod_can_be_removed(store: Layout) -> None:
    """`down` thaws first, because a frozen process can't end. The fixture calls it after this last
    test."""
    name = dns_pod(store, "node-1")["metadata"]["name"]
    faults.on_pod(store, "freeze", "kube-system", name, "")
