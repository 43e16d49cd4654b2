"""Recognizes local clusters, and loads an image archive into their nodes."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import ROOT
from emporium_tools.errors import ToolError
from emporium_tools.programs import Words, run, shown

LOAD_S: Final = 900
USE_REGISTRY: Final = (
    "log in to a registry that the cluster can read, and run: make install REGISTRY=HOST/PATH"
)
Loader = Callable[[Path, Sequence[str]], None]
"""Takes an archive and the names of its images. Raises ToolError."""


def kind_cluster(nodes: Sequence[Object]) -> str:
    """The name of the nodes' kind cluster, from `kind://PROVIDER/CLUSTER/NODE`, or ""."""
    provider: str = nodes[0]["spec"].get("providerID", "") if nodes else ""
    return provider.split("/")[-2] if provider.startswith("kind://") else ""


def choose(target: Target, nodes: Sequence[Object]) -> Loader:
    """The loader for a cluster. Raises ToolError unless a tool on this machine manages it."""
    if target.context == "docker-desktop":
        _require(["docker", "info", "--format={{.OperatingSystem}}"], "Docker Desktop")
        if not kind_cluster(nodes):  # the kubeadm provisioner shares the engine's images
            return partial(_load, ["docker", "load", "--input"])
        containers = [node["metadata"]["name"] for node in nodes]
        _require(["docker", "exec", containers[0], "true"])
        return partial(_load_into_containers, containers)
    if name := kind_cluster(nodes):
        _require(["kind", "get", "clusters"], name)
        return partial(_load, ["kind", "load", "image-archive", "--name", name])
    if target.context.startswith("k3d-"):
        name = target.context.removeprefix("k3d-")
        _require(["k3d", "cluster", "list", name])
        return partial(_load, ["k3d", "image", "import", "--cluster", name])
    for node in nodes:
        if profile := node["metadata"].get("labels", {}).get("minikube.k8s.io/name"):
            _require(["minikube", "--profile", profile, "status"])
            return partial(_load_into_minikube, profile)
    tool: Words = [sys.executable, ROOT / "k8s-tests/cluster/cluster.py", "--name", target.context]
    if _is_test_cluster(target, tool):
        return partial(_load, [*tool, "load"])
    raise ToolError(
        f"context {target.context} requires REGISTRY, because images can be loaded only into kind,"
        " k3d, minikube, Docker Desktop and the cluster of `make cluster-up`",
        USE_REGISTRY,
    )


def _require(command: Sequence[str], *lines: str) -> None:
    """Raise ToolError unless the command succeeds and prints these lines."""
    problem, remedy = "cannot load images into the cluster", f"correct that, or {USE_REGISTRY}"
    try:
        output = run(command, QUERY_S).decode()
    except ToolError as error:
        raise ToolError(f"{problem}: {error}", remedy) from None
    if missing := set(lines).difference(output.splitlines()):
        raise ToolError(f"{problem}: `{shown(command)}` does not show {min(missing)}", remedy)


def _is_test_cluster(target: Target, tool: Words) -> bool:
    """Compares the servers, because a remote cluster's context may also be named `emporium`."""
    try:
        local = Path(run([*tool, "kubeconfig"], QUERY_S).decode().strip()).read_bytes()
    except (ToolError, OSError):
        return False
    chosen = run(target.kubectl("config", "view", "--minify", "--output=json"), QUERY_S)
    servers = {json.loads(each)["clusters"][0]["cluster"]["server"] for each in (local, chosen)}
    return len(servers) == 1


def _load(command: Words, archive: Path, _images: Sequence[str]) -> None:
    run([*command, archive], LOAD_S, show_all=True)


def _load_into_minikube(profile: str, archive: Path, images: Sequence[str]) -> None:
    """A failed load exits with status 0 (kubernetes/minikube#23471), so the result is checked."""
    command = ["minikube", "--profile", profile, "image"]
    _load([*command, "load"], archive, images)
    _require([*command, "ls"], *images)


def _load_into_containers(nodes: Sequence[str], archive: Path, _images: Sequence[str]) -> None:
    """Docker Desktop runs kind's nodes, but does not install the `kind` command."""
    ctr = ("ctr", "--namespace=k8s.io", "images", "import", "-")
    content = archive.read_bytes()
    for node in nodes:
        run(["docker", "exec", "--interactive", node, *ctr], LOAD_S, stdin=content, show_all=True)
