"""Recognizes local clusters, and loads an image archive into their nodes."""

import json
import shutil
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import ROOT
from emporium_tools.errors import ToolError
from emporium_tools.programs import Words, run, shown

LOAD_S: Final = 900
CTR: Final = ("ctr", "--namespace=k8s.io")
NODE_IMAGES: Final = (*CTR, "images")
USE_REGISTRY: Final = (
    "log in to a registry that the cluster can read, and run: make install REGISTRY=HOST/PATH"
)


@dataclass(frozen=True, slots=True)
class Loader:
    """The access to a local cluster's nodes."""

    load: Callable[[Path, Sequence[str]], None]
    """Takes an archive and the names of its images. Raises ToolError."""
    runtimes: Sequence[Words] = ()
    """Each node's `ctr` command, if the nodes can be asked for their images."""


def kind_cluster(nodes: Sequence[Object]) -> str:
    """The name of the nodes' kind cluster, from `kind://PROVIDER/CLUSTER/NODE`, or ""."""
    provider: str = nodes[0]["spec"].get("providerID", "") if nodes else ""
    return provider.split("/")[-2] if provider.startswith("kind://") else ""


def choose(target: Target, nodes: Sequence[Object]) -> Loader:
    """The loader for a cluster. Raises ToolError unless a tool on this machine manages it."""
    containers = [node["metadata"]["name"] for node in nodes]
    if _shares_docker_engine(nodes):
        return Loader(partial(_load, ["docker", "load", "--input"]))
    if target.context == "docker-desktop" and kind_cluster(nodes):
        _require(["docker", "info", "--format={{.OperatingSystem}}"], "Docker Desktop")
        _require(["docker", "exec", containers[0], "true"])
        return Loader(partial(_load_into_containers, containers))
    if name := kind_cluster(nodes):
        _require(["kind", "get", "clusters"], name)
        engine = (
            "podman" if nodes[0]["spec"]["providerID"].startswith("kind://podman/") else "docker"
        )
        load = partial(_load, ["kind", "load", "image-archive", "--name", name])
        return Loader(load, [(engine, "exec", node, *CTR) for node in containers])
    if target.context.startswith("k3d-"):
        name = target.context.removeprefix("k3d-")
        _require(["k3d", "cluster", "list", name])
        return Loader(partial(_load_into_k3d, name, containers))
    for node in nodes:
        if profile := node["metadata"].get("labels", {}).get("minikube.k8s.io/name"):
            _require(["minikube", "--profile", profile, "status"])
            return Loader(partial(_load_into_minikube, profile))
    tool: Words = [sys.executable, ROOT / "k8s-tests/cluster/cluster.py", "--name", target.context]
    if state := _test_cluster_directory(target, tool):
        runtimes = [(*CTR, f"--address={state / node}/containerd.sock") for node in containers]
        return Loader(partial(_load, [*tool, "load"]), runtimes)
    raise ToolError(
        f"context {target.context} requires REGISTRY, because images can be loaded only into kind,"
        " k3d, minikube, the cluster of `make cluster-up`, and a cluster that runs on the"
        " current Docker engine (Docker Desktop, OrbStack, Colima, Rancher Desktop)",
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


def _shares_docker_engine(nodes: Sequence[Object]) -> bool:
    """Whether the only node runs its containers on the engine that `docker` uses."""
    runtimes = [node["status"]["nodeInfo"]["containerRuntimeVersion"] for node in nodes]
    if len(runtimes) != 1 or not runtimes[0].startswith("docker://"):
        return False
    field, expected = "{{.Name}}", nodes[0]["metadata"]["name"]
    if expected == "docker-desktop":  # some versions name their engine `linuxkit-ID`
        field, expected = "{{.OperatingSystem}}", "docker desktop"
    try:
        engine = run(["docker", "info", f"--format={field}"], QUERY_S).decode()
    except ToolError:
        return False
    return bool(engine.strip().lower() == expected)


def _test_cluster_directory(target: Target, tool: Words) -> Path | None:
    """None for any other cluster. Compares the servers, because a remote cluster's context may also
    be named `emporium`."""
    try:
        kubeconfig = Path(run([*tool, "kubeconfig"], QUERY_S).decode().strip())
        local = kubeconfig.read_bytes()
    except ToolError, OSError:
        return None
    chosen = run(target.kubectl("config", "view", "--minify", "--output=json"), QUERY_S)
    servers = {json.loads(each)["clusters"][0]["cluster"]["server"] for each in (local, chosen)}
    return kubeconfig.parent if len(servers) == 1 else None


def _load(command: Words, archive: Path, _images: Sequence[str]) -> None:
    run([*command, archive], LOAD_S, show_all=True)


def _load_into_minikube(profile: str, archive: Path, images: Sequence[str]) -> None:
    """A failed load exits with status 0 (kubernetes/minikube#23471), so the result is checked."""
    command = ["minikube", "--profile", profile, "image"]
    _load([*command, "load"], archive, images)
    _require([*command, "ls"], *images)


def _load_into_k3d(name: str, nodes: Sequence[str], archive: Path, images: Sequence[str]) -> None:
    """A failed import exits with status 0 (k3d-io/k3d#1072), so the result is checked."""
    _load(["k3d", "image", "import", "--cluster", name], archive, images)
    if not shutil.which("docker"):
        print("The import was not checked, because docker is not installed.", flush=True)
        return
    for node in nodes:
        _require(["docker", "exec", node, *NODE_IMAGES, "list", "--quiet"], *images)


def _load_into_containers(nodes: Sequence[str], archive: Path, _images: Sequence[str]) -> None:
    """Docker Desktop runs kind's nodes, but does not install the `kind` command."""
    ctr = (*NODE_IMAGES, "import", "-")
    content = archive.read_bytes()
    for node in nodes:
        run(["docker", "exec", "--interactive", node, *ctr], LOAD_S, stdin=content, show_all=True)
