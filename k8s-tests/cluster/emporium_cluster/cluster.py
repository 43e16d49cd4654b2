"""A cluster as a whole: start, removal, status, images."""

import contextlib
import os
import shutil
import signal
import socket
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from typing import NoReturn

from emporium_cluster import (
    api,
    build,
    certificates,
    control_plane,
    images,
    machine,
    network,
    nodes,
    orphans,
)
from emporium_cluster.cgroups import Cgroups, machine_cgroups
from emporium_cluster.layout import MOST_NODES, Layout
from emporium_cluster.processes import run, wait_for
from emporium_tools.errors import ToolError
from emporium_tools.go_build import COMPONENTS

MANIFESTS = Path(__file__).resolve().parent.parent / "manifests"
APPLY_S = 60
DNS_READY_S = 120
DNS_PATH = "/apis/apps/v1/namespaces/kube-system/daemonsets/coredns"
# These don't interrupt a removal, which the user would otherwise have to repeat.
INTERRUPTIONS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def up(layout: Layout, count: int, *, keep: bool = False) -> None:
    """Start a cluster of `count` nodes, if it isn't up. Raises ToolError.

    A cluster that fails to start, or whose start is interrupted, is removed, unless `keep`.
    """
    if not 1 <= count <= MOST_NODES:
        raise ToolError(f"invalid node count {count}", f"allowed: 1 to {MOST_NODES}")
    cgroups = machine.require_cluster()
    built = build.provide_cluster()
    with _locked(layout):
        if orphans.find(layout, cgroups):
            if not _problems(layout, cgroups):
                _already_up(layout, count)
                return
            _report("removing an incomplete cluster")
            _remove(layout, cgroups)
        try:
            _make(layout, cgroups, built, count)
        except BaseException:
            if not keep:
                _report("startup failed; removing the cluster")
                _remove(layout, cgroups)
            raise


def down(layout: Layout) -> None:
    """Remove the cluster, if there is one. Raises ToolError."""
    cgroups = _cgroups()
    if not orphans.find(layout, cgroups):
        _report(f"cluster {layout.name} does not exist")
        return
    machine.require_root()
    with _locked(layout):
        _remove(layout, cgroups)
    _report(f"removed cluster {layout.name}")


def status(layout: Layout) -> int:
    """Print the state of each part; 0 if everything runs, 1 if not, 3 if there is no cluster."""
    cgroups = _cgroups()
    if not orphans.find(layout, cgroups):
        print(f"cluster {layout.name}: not running")
        return 3
    machine.require_root()
    for component in control_plane.COMPONENTS:
        runs = control_plane.running(layout, cgroups, component)
        print(f"{component:<24} {'running' if runs else 'NOT RUNNING'}")
    for node in layout.nodes():
        print(f"{node.name:<24} {_condition(layout, cgroups, node.index)}")
    frozen = cgroups.frozen_below(layout.name)
    for folder in frozen:
        print(f"{'frozen':<24} {folder.name}")
    print(f"{'kubeconfig':<24} {layout.kubeconfig}")
    return 1 if frozen or _problems(layout, cgroups) else 0


def kubeconfig(layout: Layout) -> Path:
    """The kubeconfig of a cluster that is up. Raises ToolError."""
    api.exposed(layout)
    return layout.kubeconfig


def load(layout: Layout, archives: Sequence[str]) -> None:
    """Put image archives into every node; all have to run. Raises ToolError."""
    cgroups = _cgroups()
    machine.require_root()
    files = [Path(name).resolve() for name in archives]
    for file in files:
        if not file.is_file():
            raise ToolError(f"image archive {file} does not exist")
    every = layout.nodes()
    running = [node for node in every if nodes.running(layout, cgroups, node)]
    if not every or running != every:
        names = " ".join(node.name for node in every if node not in running)
        what = (
            f"nodes are not running: {names}" if every else f"cluster {layout.name} is not running"
        )
        raise ToolError(what, "run `make cluster-up`, or restart the node")
    images.load(running, files)
    _report(f"imported {len(files)} image archive(s) into {len(running)} node(s)")


def copy_logs(layout: Layout, folder: str) -> None:
    """Copy the logs of components and pods into a folder. Raises ToolError."""
    if not layout.state.is_dir():
        raise ToolError(
            f"cluster {layout.name} is not running", "logs are deleted with the cluster"
        )
    target = Path(folder)
    shutil.copytree(layout.state / "log", target / "components", dirs_exist_ok=True)
    for node in layout.nodes():
        pods = node.folder / "log" / "pods"
        if pods.is_dir():
            shutil.copytree(pods, target / node.name, dirs_exist_ok=True)
    print(target)


def become_kubectl(layout: Layout, words: Sequence[str]) -> NoReturn:
    """Replace this process by the cluster's own kubectl. Raises ToolError when no cluster is up."""
    config = kubeconfig(layout)
    program = layout.programs / "kubectl"
    os.execve(program, ["kubectl", *words], {**os.environ, "KUBECONFIG": str(config)})  # noqa: S606


def _make(layout: Layout, cgroups: Cgroups, built: dict[str, Path], count: int) -> None:
    """Create a cluster where there is none."""
    began = datetime.now(UTC)
    layout.log("x").parent.mkdir(parents=True)
    (layout.state / "etcd").mkdir(mode=0o700)
    (layout.state / "nodes").write_text(str(count), "ascii")
    nodes.copy_programs(layout, built, COMPONENTS)
    archives = images.write_own(layout)
    certificates.make_all(layout, count)
    network.make_fabric(layout)
    control_plane.prepare_expose(layout)
    control_plane.prepare_provisioner(layout)
    control_plane.start(layout, cgroups, "etcd")
    control_plane.start(layout, cgroups, control_plane.EXPOSE)
    control_plane.start_api(layout, cgroups)
    _report("the API server is ready", began)
    control_plane.start(layout, cgroups, "kube-controller-manager")
    control_plane.start(layout, cgroups, "kube-scheduler")
    _apply(layout, "nodes")
    every = layout.nodes()
    with ThreadPoolExecutor(count) as pool:  # list() raises what a worker raised
        list(pool.map(lambda node: nodes.start(layout, cgroups, node), every))
        list(pool.map(lambda node: nodes.wait_for_runtime(layout, cgroups, node), every))
    images.load(every, archives)
    shutil.rmtree(layout.state / "images")
    for node in every:
        nodes.wait_until_ready(layout, cgroups, node, began)
    _report(f"{count} nodes are ready", began)
    _apply(layout, "coredns", "storage")
    control_plane.start(layout, cgroups, control_plane.PROVISIONER)
    wait_for("CoreDNS", DNS_READY_S, lambda: _dns_is_ready(layout), layout.log("node-1-kubelet"))
    _report("DNS and volumes are ready", began)
    print(f"cluster {layout.name} is up: export KUBECONFIG={layout.kubeconfig}")


def _apply(layout: Layout, *names: str) -> None:
    """Apply the manifests of these names."""
    command = [str(layout.programs / "kubectl"), "apply", "--filename=-"]
    env = {"KUBECONFIG": str(layout.kubeconfig), "HOME": str(layout.state)}
    for name in names:
        run(command, APPLY_S, env=env, stdin=(MANIFESTS / f"{name}.yaml").read_text("utf-8"))


def _dns_is_ready(layout: Layout) -> bool:
    """Whether CoreDNS is ready on every node."""
    try:
        status = api.get(layout, DNS_PATH)["status"]
    except ToolError, KeyError:
        return False
    return bool(status.get("numberReady") == len(layout.nodes()))


def _already_up(layout: Layout, count: int) -> None:
    """Report a running cluster. Raises ToolError when it has another size."""
    actual = len(layout.nodes())
    if actual != count:
        raise ToolError(
            f"cluster {layout.name} is already running with {actual} nodes, not {count}",
            "a cluster cannot be resized; run `make cluster-down` first",
        )
    print(f"cluster {layout.name} is up: export KUBECONFIG={layout.kubeconfig}")


def _problems(layout: Layout, cgroups: Cgroups) -> list[str]:
    """The parts that don't run or aren't ready; none when the cluster is healthy."""
    if not layout.nodes():
        return ["startup did not complete"]
    stopped = [
        component
        for component in control_plane.COMPONENTS
        if not control_plane.running(layout, cgroups, component)
    ]
    if stopped:
        return stopped
    return [
        node.name for node in layout.nodes() if _condition(layout, cgroups, node.index) != "ready"
    ]


def _condition(layout: Layout, cgroups: Cgroups, index: int) -> str:
    """A node's state in a word or two."""
    node = layout.node(index)
    if not nodes.running(layout, cgroups, node):
        return "crashed"
    if network.is_cut(layout, node):
        return "partitioned"
    return "ready" if nodes.is_ready(layout, node) else "not ready"


def _remove(layout: Layout, cgroups: Cgroups) -> None:
    """Remove the cluster, with signals ignored."""
    before = {number: signal.signal(number, signal.SIG_IGN) for number in INTERRUPTIONS}
    try:
        orphans.delete(layout, cgroups)
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def _cgroups() -> Cgroups:
    """The machine's cgroups. Raises ToolError on other systems than Linux."""
    machine.require_linux()
    return machine_cgroups()


@contextlib.contextmanager
def _locked(layout: Layout) -> Iterator[None]:
    """Allow one change at a time: an abstract socket, which the kernel removes with its process."""
    with socket.socket(socket.AF_UNIX) as lock:
        try:
            lock.bind(f"\0emporium-cluster-{layout.name}")
        except OSError:
            raise ToolError(
                f"another command is changing cluster {layout.name}", "wait for it to finish"
            ) from None
        yield


def _report(text: str, began: datetime | None = None) -> None:
    """Print progress, with the time since `began`."""
    spent = f" ({(datetime.now(UTC) - began).total_seconds():.1f} s)" if began else ""
    print(f"cluster: {text}{spent}", file=sys.stderr)
