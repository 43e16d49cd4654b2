"""Threads in the network namespaces of the local cluster.

A network namespace is a property of a thread. Its sockets and child processes inherit it.
"""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from emporium_e2e.cluster import OWN, Cluster
from emporium_tools.errors import ToolError


def thread_in(cluster: Cluster, name: str) -> ThreadPoolExecutor:
    """One thread in the namespace of a node, or in `fabric`, that of the control plane. It runs
    nothing unless it has entered. Raises ToolError for another type of cluster."""
    kubeconfig = cluster.kubectl("default").kubeconfig
    if cluster.kind != OWN or kubeconfig is None:
        raise ToolError(f"a cluster of type {cluster.kind} has no network namespace {name}")
    namespace = Path(f"/run/netns/{kubeconfig.parent.name}-{name}")
    return ThreadPoolExecutor(1, initializer=_enter, initargs=(namespace,))


def _enter(namespace: Path) -> None:
    with namespace.open("rb") as file:
        os.setns(file, os.CLONE_NEWNET)
