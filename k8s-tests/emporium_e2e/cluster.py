"""The Kubernetes for a run: which one, how it starts, and its faults besides kubectl and helm.

There are three kinds: `context`, an existing cluster; `kind`, made with Docker; `own`, the
project's cluster (`k8s-tests/cluster`), where there is no Docker. Only `own` has every fault. The
nodes of kind are Docker containers, in which processes can be killed and connections cut; a context
has only the faults of the API.
"""

import contextlib
import functools
import json
import os
import platform
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from emporium.core.contracts.roles import ROLES
from emporium.lab.cluster import fault_injection
from emporium_e2e.client import Kubectl, wait_until
from emporium_e2e.settings import HELM_TOOLS, Settings
from emporium_e2e.steps import Steps
from emporium_tools.built import built_tool
from emporium_tools.cache import provide
from emporium_tools.errors import ToolError
from emporium_tools.programs import run, started
from emporium_tools.releases import checkout

ROOT: Final = Path(__file__).resolve().parents[2]
OUTPUT: Final = ROOT / "output" / "e2e"
CLUSTER_PY: Final = ROOT / "k8s-tests" / "cluster" / "cluster.py"
BUILD_PY: Final = ROOT / "images" / "build.py"
IMAGES: Final = ROOT / "output" / "images" / "emporium.tar"
NEXT_IMAGES: Final = ROOT / "output" / "images" / "next.tar"
LOAD_IMAGES: Final = "make images-load"
"""The README's command. The tests get this checkout's images only through it."""
_MAKE_SETTINGS: Final = "MAKEFLAGS ARGS CONTEXT NAMESPACE RELEASE REGISTRY PLATFORMS".split()
"""Variables of `make e2e` or of the shell, which must not reach the installer."""
NEXT_TAG: Final = "next-message-version"
NEWEST_RELEASE: Final = "dc1c415c"
NODES: Final = 3
ZONE: Final = "topology.kubernetes.io/zone"
CONTEXT, KIND, OWN = "context", "kind", "own"
BUILD_S, UP_S, LOAD_S, FAULT_S, ASK_S = 3600.0, 600.0, 600.0, 300.0, 60.0

_DEFAULT_HELM: Final = "4"
"""The major version of the pinned Helm, unless the settings select another."""

_LOCATE_TOOLS: Final = "locate kubectl and helm"
_CONNECT: Final = "connect to the cluster"
_INSTALL_PACKAGES: Final = "install Debian packages"
_INSTALL_TOOLS: Final = "install Kubernetes and Helm"
_START: Final = f"start a cluster of {NODES} nodes"
_FINISH_LAYERS: Final = "finish building the images' shared layers"
_LOAD: Final = f"run `{LOAD_IMAGES}`"
_LOAD_NEXT: Final = "build and import the images of the next message version"

BY_API: Final = frozenset(
    {
        *(
            fault_injection.LOSE_DISK,
            fault_injection.DRAIN_NODE,
            fault_injection.UNCORDON_NODE,
            fault_injection.EVICT_POD,
        ),
        *(fault_injection.UPGRADE, fault_injection.ROLLBACK, fault_injection.COLLECT),
    }
)
"""The faults that kubectl and helm can inject on any cluster."""


@dataclass(frozen=True, slots=True)
class Machine:
    """The properties of this machine that the choice depends on."""

    system: str
    root: bool
    docker: bool  # a Docker engine answers
    kind: bool  # the program is installed

    @classmethod
    def here(cls) -> Machine:
        """This machine."""
        return cls(
            platform.system(), os.geteuid() == 0, _docker_answers(), bool(shutil.which("kind"))
        )


def _docker_answers() -> bool:
    if not shutil.which("docker"):
        return False
    try:
        run(["docker", "version", "--format={{.Server.Version}}"], ASK_S)
    except ToolError:
        return False
    return True


def choose(settings: Settings, machine: Machine) -> tuple[str, str]:
    """The kind of cluster, and the reason. Raises ToolError when none is possible."""
    if settings.context:
        return CONTEXT, f"E2E_CONTEXT={settings.context}"
    if machine.docker and machine.kind:
        return KIND, "Docker and kind are available"
    missing = "Docker is not available" if not machine.docker else "kind is not installed"
    others = "or install Docker and kind, or set E2E_CONTEXT to an existing cluster"
    if machine.system != "Linux":
        raise ToolError(
            f"{missing}, and the local cluster requires Linux, not {machine.system}",
            f"use a Linux machine, {others}",
        )
    if not machine.root:
        raise ToolError(
            f"{missing}, and the local cluster requires root",
            f"run as root (sudo make e2e), {others}",
        )
    return OWN, missing


class Cluster:
    """An existing cluster: `context`. The other kinds have more faults."""

    kind = CONTEXT
    verbs = BY_API
    _steps: tuple[str, ...] = (_LOCATE_TOOLS, _CONNECT)

    def __init__(self, settings: Settings, why: str) -> None:
        """`why` is the reason of the choice."""
        self.settings = settings
        self.why = why
        self._was_up = True

    @property
    def temporary(self) -> bool:
        """Whether `prepare` created the cluster, so that `down` removes everything in it."""
        return not self._was_up

    def planned_steps(self, *, next_images: bool) -> list[str]:
        """The names of the steps that `prepare` will take."""
        return [*self._steps, *([_LOAD_NEXT] if next_images and _LOAD in self._steps else [])]

    def prepare(self, steps: Steps, *, next_images: bool) -> None:
        """Start the cluster and load the images. Raises ToolError."""
        del next_images
        with steps.step(_LOCATE_TOOLS):
            self._tools = _tools(self.settings, prefer_own=False)
        with steps.step(_CONNECT):
            self.kubectl("default").text("get", "nodes", "--output=name")

    @contextlib.contextmanager
    def user_environment(self) -> Iterator[dict[str, str]]:
        """The environment of a user whose kubectl and helm reach this cluster."""
        kubectl = self.kubectl("default")
        env = {name: value for name, value in kubectl.env.items() if name not in _MAKE_SETTINGS}
        with tempfile.TemporaryDirectory(prefix="emporium-tools-") as tools:
            Path(tools, "kubectl").symlink_to(kubectl.program)
            Path(tools, "helm").symlink_to(self.helm)
            python = os.path.realpath(sys.executable)
            yield env | {"PATH": f"{tools}{os.pathsep}{env['PATH']}", "PYTHON": python}

    def _load_images(self, steps: Steps, *, next_images: bool) -> None:
        with steps.step(_LOAD), self.user_environment() as env:
            run(LOAD_IMAGES.split(), BUILD_S, cwd=ROOT, env=env, show_all=True)
        if next_images:
            with steps.step(_LOAD_NEXT):
                self.import_images(_build_next_images())

    def import_images(self, *archives: Path) -> None:
        """Import image archives into every node. Raises ToolError."""
        raise self._unable(f"import {', '.join(archive.name for archive in archives)}")

    def down(self) -> None:
        """Remove what `prepare` has made."""

    def kubectl(self, namespace: str) -> Kubectl:
        """kubectl for one of its namespaces."""
        return Kubectl(
            self._tools["kubectl"],
            namespace,
            context=self.settings.context,
            cache=OUTPUT / "kubectl-cache",
        )

    @property
    def helm(self) -> Path:
        """The path of Helm, in the version that the settings select."""
        return pinned_helm(self.settings.helm) if self.settings.helm else self._tools["helm"]

    def values(self) -> dict[str, Any]:
        """The chart's values with the address of the images."""
        image = {"registry": self.settings.registry, "tag": self.settings.tag}
        return {"image": {name: value for name, value in image.items() if value}}

    # Only some kinds have these faults; `verbs` lists them.

    def kill_process(self, kubectl: Kubectl, pod: str) -> int:
        """Send SIGKILL to the main process of the pod's container. Returns its id."""
        raise self._unable(f"kill the process of {kubectl.namespace}/{pod}")

    def freeze(self, kubectl: Kubectl, pod: str, *, frozen: bool) -> None:
        """Stop a pod's processes, or let them run again."""
        raise self._unable(f"{'freeze' if frozen else 'thaw'} {kubectl.namespace}/{pod}")

    def cut(self, node: str) -> None:
        """Drop all packets from and to the node."""
        raise self._unable(f"partition {node}")

    def heal(self, node: str) -> None:
        """End a cut."""
        raise self._unable(f"reconnect {node}")

    def crash(self, node: str) -> None:
        """End a node as a power failure does."""
        raise self._unable(f"crash {node}")

    def restart(self, node: str) -> None:
        """Start a crashed node, and wait until it is ready."""
        raise self._unable(f"restart {node}")

    def api_stop(self) -> None:
        """Stop the API server."""
        raise self._unable("stop the API server")

    def api_start(self) -> None:
        """Start it, and wait until it answers."""
        raise self._unable("start the API server")

    def _unable(self, what: str) -> ToolError:
        return ToolError(f"cannot {what} on a cluster of type {self.kind}")


class OwnCluster(Cluster):
    """The project's own cluster, on this machine."""

    kind = OWN
    verbs = frozenset(fault_injection.VERBS)
    _steps = (_INSTALL_PACKAGES, _INSTALL_TOOLS, _START, _FINISH_LAYERS, _LOAD)

    def prepare(self, steps: Steps, *, next_images: bool) -> None:
        """Install packages, then build Kubernetes and the images once; they stay in the user's
        cache."""
        _run_cluster_py("able")  # raises ToolError before anything is built
        with steps.step(_INSTALL_PACKAGES):
            _run_cluster_py("packages", deadline_s=BUILD_S, show=True)
        with _building_shared_layers() as wait_for_layers:
            with steps.step(_INSTALL_TOOLS):
                _run_cluster_py("build", deadline_s=BUILD_S, show=True)
                self._tools = _tools(self.settings, prefer_own=True)
            self._was_up = _is_up()
            with steps.step(_START):
                _run_cluster_py("up", str(NODES), deadline_s=UP_S, show=True)
            with steps.step(_FINISH_LAYERS):
                wait_for_layers()
        self._kubeconfig = Path(_run_cluster_py("kubeconfig").strip())
        self._load_images(steps, next_images=next_images)

    def import_images(self, *archives: Path) -> None:
        """Import image archives into every node. Raises ToolError."""
        _run_cluster_py("load", *map(str, archives), deadline_s=LOAD_S, show=True)

    def down(self) -> None:
        """Stop the cluster, unless it ran before."""
        if self.temporary:
            _run_cluster_py("down", deadline_s=UP_S, show=True)

    def kubectl(self, namespace: str) -> Kubectl:
        """kubectl as the cluster's administrator."""
        return Kubectl(
            self._tools["kubectl"], namespace, self._kubeconfig, cache=OUTPUT / "kubectl-cache"
        )

    def kill_process(self, kubectl: Kubectl, pod: str) -> int:
        """Kill it by the pod's cgroup."""
        return int(_fault_record(_run_cluster_py("kill", pod, "-n", kubectl.namespace))["pid"])

    def freeze(self, kubectl: Kubectl, pod: str, *, frozen: bool) -> None:
        """Freeze or thaw the pod's cgroup."""
        _run_cluster_py("freeze" if frozen else "thaw", pod, "-n", kubectl.namespace)

    def cut(self, node: str) -> None:
        """Take the node's network link down."""
        _run_cluster_py("cut", node)

    def heal(self, node: str) -> None:
        """Take the node's network link up."""
        _run_cluster_py("heal", node)

    def crash(self, node: str) -> None:
        """Kill the first process of the node's namespaces."""
        _run_cluster_py("crash", node)

    def restart(self, node: str) -> None:
        """Make the node's namespaces again, on the same disk."""
        _run_cluster_py("restart", node, deadline_s=FAULT_S)

    def api_stop(self) -> None:
        """Send SIGKILL to the API server."""
        _run_cluster_py("api-stop")

    def api_start(self) -> None:
        """Start the API server, unless it runs."""
        _run_cluster_py("api-start", deadline_s=FAULT_S)


class KindCluster(Cluster):
    """A kind cluster: its nodes are Docker containers with containerd and iptables."""

    kind = KIND
    name: Final = "emporium-e2e"
    verbs = BY_API | {
        *(fault_injection.KILL_PROCESS, fault_injection.FREEZE, fault_injection.THAW),
        *(fault_injection.CUT_NODE, fault_injection.HEAL_NODE, fault_injection.API_OUTAGE),
    }
    _steps = (_LOCATE_TOOLS, _START, _LOAD)
    MANIFEST: Final = "/etc/kubernetes/manifests/kube-apiserver.yaml"
    ASIDE: Final = "/etc/kubernetes/kube-apiserver.yaml"
    CHAINS: Final = (("INPUT", "-i"), ("OUTPUT", "-o"), ("FORWARD", "-i"), ("FORWARD", "-o"))

    def prepare(self, steps: Steps, *, next_images: bool) -> None:
        """Make one node for the control plane and three for pods."""
        with steps.step(_LOCATE_TOOLS):
            self._tools = _tools(self.settings, prefer_own=False)
        self._kubeconfig = OUTPUT / "kind-kubeconfig"
        self._was_up = self.name in run(["kind", "get", "clusters"], ASK_S).decode().split()
        with steps.step(_START):
            self._up()
        self._load_images(steps, next_images=next_images)

    def import_images(self, *archives: Path) -> None:
        """Import image archives into every node. Raises ToolError."""
        for archive in archives:
            run(["kind", "load", "image-archive", archive, "--name", self.name], LOAD_S)

    def _up(self) -> None:
        target = ["--name", self.name, "--kubeconfig", str(self._kubeconfig)]
        if self._was_up:
            run(["kind", "export", "kubeconfig", *target], ASK_S)
            return
        workers = [{"role": "worker", "labels": {ZONE: f"zone-{n + 1}"}} for n in range(NODES)]
        config = {
            "kind": "Cluster",
            "apiVersion": "kind.x-k8s.io/v1alpha4",
            "nodes": [{"role": "control-plane"}, *workers],
        }
        command = ["kind", "create", "cluster", *target, "--config=-", "--wait=180s"]
        run(command, UP_S, stdin=json.dumps(config).encode())

    def down(self) -> None:
        """Delete the cluster, unless it ran before."""
        if self.temporary:
            run(["kind", "delete", "cluster", "--name", self.name], UP_S)

    def kubectl(self, namespace: str) -> Kubectl:
        """kubectl as the cluster's administrator."""
        return Kubectl(
            self._tools["kubectl"], namespace, self._kubeconfig, cache=OUTPUT / "kubectl-cache"
        )

    def kill_process(self, kubectl: Kubectl, pod: str) -> int:
        """Kill it on the pod's node."""
        node, container = self._container(kubectl, pod)
        tasks = self._on(node, "ctr", "--namespace=k8s.io", "tasks", "list").splitlines()
        pid = next((line.split()[1] for line in tasks if line.startswith(container)), "0")
        if pid == "0":
            raise ToolError(f"{pod} has no running container")
        self._on(node, "kill", "-9", pid)
        return int(pid)

    def freeze(self, kubectl: Kubectl, pod: str, *, frozen: bool) -> None:
        """Pause or resume the container, by containerd."""
        node, container = self._container(kubectl, pod)
        verb = "pause" if frozen else "resume"
        self._on(node, "ctr", "--namespace=k8s.io", "tasks", verb, container)

    def cut(self, node: str) -> None:
        """Drop all packets except those from the node to itself."""
        for chain, side in self.CHAINS:
            self._on(node, "iptables", "-I", chain, side, "eth0", "-j", "DROP")

    def heal(self, node: str) -> None:
        """Remove the rules; missing ones are ignored."""
        for chain, side in self.CHAINS:
            rule = f"iptables -D {chain} {side} eth0 -j DROP || true"
            self._on(node, "sh", "-c", rule)

    def api_stop(self) -> None:
        """Move the manifest away: the kubelet ends a static pod without one."""
        self._on(f"{self.name}-control-plane", "mv", self.MANIFEST, self.ASIDE)
        wait_until("the API server has stopped", FAULT_S, lambda: not self._answers())

    def api_start(self) -> None:
        """Put the manifest back."""
        put_back = f"test ! -e {self.ASIDE} || mv {self.ASIDE} {self.MANIFEST}"
        self._on(f"{self.name}-control-plane", "sh", "-c", put_back)
        wait_until("the API server responds", FAULT_S, self._answers)

    def _answers(self) -> bool:
        try:
            return self.kubectl("default").text("get", "--raw=/readyz") == "ok"
        except ToolError:
            return False

    def _container(self, kubectl: Kubectl, pod: str) -> tuple[str, str]:
        """The node of a pod, and the runtime's id of its first container."""
        found = kubectl.get("pod", pod)
        states = found.get("status", {}).get("containerStatuses") or [{}]
        container = str(states[0].get("containerID", "")).rpartition("/")[2]
        if not container:
            raise ToolError(f"{pod} has no running container")
        return found["spec"]["nodeName"], container

    @staticmethod
    def _on(node: str, *words: str) -> str:
        return run(["docker", "exec", node, *words], FAULT_S).decode().strip()


KINDS: Final[Mapping[str, type[Cluster]]] = {
    CONTEXT: Cluster,
    KIND: KindCluster,
    OWN: OwnCluster,
}


@contextlib.contextmanager
def _building_shared_layers() -> Iterator[Callable[[], None]]:
    """Build one image during the block, which caches the slow layers that the services share. The
    other images are left to `make images-load`, because even a cached build takes seconds each.
    Yields a function that waits for the build, and raises ToolError."""

    def wait() -> None:
        wait_until("the image is built", BUILD_S, lambda: build.poll() is not None)
        if build.returncode:
            raise ToolError(f"the image build failed with status {build.returncode}; see above")

    archive = IMAGES.with_name("frontend.tar")
    command = [sys.executable, str(BUILD_PY), "build", "frontend", "--output", str(archive)]
    with started(command, stdout=sys.stderr, stderr=None) as build:
        try:
            yield wait
        finally:
            build.terminate()  # unlike SIGKILL, this lets an unfinished build stop its builder
            build.wait(ASK_S)


def _build_next_images() -> Path:
    options = ["--next-message-version", "--tag", NEXT_TAG, "--output", str(NEXT_IMAGES)]
    run([sys.executable, BUILD_PY, "build", *options], BUILD_S, show=True)
    return NEXT_IMAGES


def build_release_images(commit: str) -> Path:
    """Build the service images of an earlier release with its own builder, tagged with the commit.
    Returns the cached archive. Raises ToolError."""

    def build(folder: Path) -> None:
        builder = checkout(commit) / "images" / "build.py"
        options = ["--tag", commit, "--output", str(folder / IMAGES.name)]
        run([sys.executable, builder, "build", *ROLES, *options], BUILD_S, show=True)

    return provide(f"release-{commit}", f"the images of {commit}", build) / IMAGES.name


@functools.cache
def pinned_helm(major: str) -> Path:
    """The pinned Helm of a major version, installed at first use. Raises ToolError."""
    return built_tool(HELM_TOOLS[major], BUILD_S, show=True)


def _tools(settings: Settings, *, prefer_own: bool) -> dict[str, Path]:
    """kubectl and helm: those in PATH, or those that the project builds."""
    found = {name: shutil.which(name) for name in ("kubectl", "helm")}
    if all(found.values()) and not prefer_own:
        tools = {name: Path(path) for name, path in found.items() if path}
        if b"--reset-then-reuse-values" not in run([tools["helm"], "upgrade", "--help"], ASK_S):
            raise ToolError(f"{tools['helm']} is too old", "install Helm 3.14 or newer")
        return tools
    helm = HELM_TOOLS[settings.helm or _DEFAULT_HELM]
    printed = _run_cluster_py("tool", "kubectl", helm, deadline_s=BUILD_S, show=True)
    return dict(zip(("kubectl", "helm"), map(Path, printed.split()), strict=True))


def _run_cluster_py(*words: str, deadline_s: float = ASK_S, show: bool = False) -> str:
    """Run cluster.py. Returns its output."""
    return run([sys.executable, CLUSTER_PY, *words], deadline_s, show=show).decode()


def _is_up() -> bool:
    """Whether a healthy cluster runs already; `up` removes any other one."""
    try:
        _run_cluster_py("status")
    except ToolError:
        return False
    return True


def _fault_record(printed: str) -> dict[str, Any]:
    """The JSON that a fault prints."""
    return dict(json.loads(printed))
