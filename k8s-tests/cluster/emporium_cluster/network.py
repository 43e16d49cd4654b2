"""The fabric and the nodes' cables, all in the cluster's own network namespaces."""

import json
from pathlib import Path

from emporium_cluster.layout import API_ADDRESS, Layout, Node
from emporium_cluster.processes import run, succeeds

NAMESPACES = Path("/run/netns")
BRIDGE = "br0"
POLICY_QUEUE = "100"
# Holds each new connection until the NetworkPolicy controller accepts it; without a controller the
# kernel drops it. This chain sees pod addresses, since it follows a Service's DNAT and precedes its
# SNAT. The node's own connections, such as kubelet's probes, are exempt.
POLICY_RULE = (
    *("iptables", "--wait", "-t", "mangle", "-A", "POSTROUTING"),
    *("-m", "conntrack", "!", "--ctstate", "ESTABLISHED,RELATED"),
    *("-m", "addrtype", "!", "--src-type", "LOCAL"),
    *("-j", "NFQUEUE", "--queue-num", POLICY_QUEUE),
)


def inside(namespace: str) -> list[str]:
    """The words before a command that run it in a network namespace.

    They don't use `ip netns exec`, which mounts a new /sys without the cgroups.
    """
    return ["nsenter", f"--net={NAMESPACES / namespace}"]


def make_fabric(layout: Layout) -> None:
    """Create the namespace of the control plane, with the bridge for the nodes' cables."""
    fabric = layout.fabric
    run(["ip", "netns", "add", fabric])
    for words in (
        "link set lo up",
        f"link add {BRIDGE} type bridge",
        f"addr add {API_ADDRESS}/24 dev {BRIDGE}",
        f"link set {BRIDGE} up",
    ):
        run(["ip", "-n", fabric, *words.split()])
    run([*inside(fabric), "sysctl", "-qw", "net.ipv4.ip_forward=1"])


def connect(layout: Layout, node: Node) -> None:
    """Create a node's namespace, its cable to the bridge, and the routes to all pods."""
    fabric, own = layout.fabric, layout.network(node)
    run(["ip", "netns", "add", own])
    run([*("ip", "link", "add", node.cable, "netns", fabric, "type", "veth"),
         *("peer", "name", "eth0", "netns", own)])  # fmt: skip
    run(["ip", "-n", fabric, "link", "set", node.cable, "master", BRIDGE, "up"])
    run(["ip", "-n", fabric, "route", "replace", node.pods, "via", node.address])
    for words in (
        "link set lo up",
        f"addr add {node.address}/24 dev eth0",
        "link set eth0 up",
        f"route add default via {API_ADDRESS}",
    ):
        run(["ip", "-n", own, *words.split()])
    for other in layout.nodes():
        if other != node:
            run(["ip", "-n", own, "route", "add", other.pods, "via", other.address])
    run([*inside(own), *POLICY_RULE])
    run([*inside(own), "sysctl", "-qw", "net.ipv4.ip_forward=1"])


def has_policy_controller(layout: Layout, node: Node) -> bool:
    """Whether the node's controller reads its queue, which it does once it knows all policies."""
    queues = "/proc/net/netfilter/nfnetlink_queue"
    return succeeds([*inside(layout.network(node)), "grep", "-q", f"^ *{POLICY_QUEUE} ", queues])


def disconnect(layout: Layout, node: Node) -> None:
    """Remove a node's cable, if it has one, and its namespace.

    The cable is removed first, by name: the kernel removes a deleted namespace's interfaces only
    later, and a node that restarts before that would find the name in use.
    """
    succeeds(["ip", "-n", layout.fabric, "link", "delete", node.cable])
    remove(layout.network(node))


def set_cable(layout: Layout, node: Node, *, up: bool) -> None:
    """Heal (`up`) or partition a node."""
    run(["ip", "-n", layout.fabric, "link", "set", node.cable, "up" if up else "down"])


def is_cut(layout: Layout, node: Node) -> bool:
    """Whether the node's cable is down. Raises ToolError when there is no cable."""
    links = run(["ip", "-n", layout.fabric, "-j", "link", "show", node.cable])
    return "UP" not in json.loads(links)[0]["flags"]


def exists(namespace: str) -> bool:
    """Whether there is a network namespace of this name."""
    return (NAMESPACES / namespace).exists()


def of_cluster(layout: Layout) -> list[str]:
    """The network namespaces of a cluster, complete or not."""
    if not NAMESPACES.is_dir():
        return []
    names = (place.name for place in NAMESPACES.iterdir())
    starts = (layout.fabric, f"{layout.name}-node-")
    return sorted(name for name in names if name.startswith(starts))


def remove(namespace: str) -> None:
    """Remove a network namespace if it exists."""
    if exists(namespace):
        run(["ip", "netns", "delete", namespace])
