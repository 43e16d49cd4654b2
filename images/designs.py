"""`make designs CONTEXT=NAME`: runs the designs' tests and experiments on a Kubernetes cluster.

The installer puts each design into a temporary namespace, and the chart's test Job runs the steps.
Options other than those below go to Helm, as with `make install`.
"""

import json
import os
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final, cast

import msgspec

import build
import install
from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.designs.__main__ import build_parser, run_chosen
from emporium.cli.designs.placement import Nodes, Placement
from emporium.cli.designs.sites import Experiment, SiteError
from emporium.cli.shared.console import Console
from emporium.core.ops.terminal import plural
from emporium.lab.bench.course import job
from emporium_images._install import helm, scenario_job, second_store
from emporium_images._install.namespaces import TemporaryNamespaces
from emporium_images._install.target import QUERY_S, Object, Target
from emporium_images.source import ROOT
from emporium_tools import signals
from emporium_tools.errors import ToolError
from emporium_tools.programs import run

RELEASE, SECOND_RELEASE = "design", "comparison"
PROGRAM: Final = ("python3", "-m", job.__name__)
SMALL_REQUESTS: Final = [
    f"--set={role}.resources.requests.cpu=50m,{role}.resources.requests.memory=64Mi"
    for role in ("frontend", "cache", "catalog", "order")
]
"""With these requests, two stores fit on one small node, or beside the store of Terraform."""
_COUNTERPART: Final = {
    "topologyKey": "kubernetes.io/hostname",
    "labelSelector": {"matchLabels": {"app.kubernetes.io/instance": RELEASE}},
    "matchLabelKeys": ["app.kubernetes.io/component", "apps.kubernetes.io/pod-index"],
}
SAME_NODES: Final = (
    "--set-json=affinity.podAffinity.preferredDuringSchedulingIgnoredDuringExecution="
    + json.dumps([{"weight": 100, "podAffinityTerm": _COUNTERPART}])
)
"""Each pod of the second store prefers the node of its counterpart in the first. Otherwise a hop
between nodes or zones would pass for an effect of the cache."""


class OnCluster:
    """The `Site` whose stores are Helm releases. Only one design is installed at a time."""

    def __init__(
        self, images: install.Images, namespaces: TemporaryNamespaces, options: Sequence[str]
    ) -> None:
        """`options` are the user's options for Helm."""
        self._images = images
        self._namespaces = namespaces
        self._options = options
        self._has_images = False
        self._installed: Target | None = None
        self._reusable: list[str] = []  # the installed store's values, if its tests have passed
        self._placements: dict[str, Placement] = {}

    def describe(self) -> str:
        """See `Site`."""
        nodes = self._images.nodes
        types = {_labels(each).get("node.kubernetes.io/instance-type", "") for each in nodes}
        kernels = {each["status"]["nodeInfo"].get("bootID") for each in nodes}
        size = plural(len(nodes), "node") if nodes else "nodes that this user cannot list"
        if any(types):
            size += f" ({', '.join(sorted(filter(None, types)))})"
        if len(nodes) > len(kernels) == 1 and all(kernels):
            size += ", which share one machine"
        return f"""The Kubernetes cluster has {size}. The clients run in a pod, so their latencies
            include no network outside the cluster. A store that has passed its tests is also
            measured. The stores with and without a cache are measured in alternation, or at the
            same time if they simulate slow storage. In a crash, the replica's process exits at
            once, without handing over or closing its files, and its pod is deleted."""

    def test(self, design: str, names: Sequence[str], directory: Path, console: Console) -> None:
        """See `Site`."""
        values = self._values(design, DesignLayout.of(design).cache_mode, 0)
        target, files = self._install(design, values, console), directory / "scenarios"
        nodes, failure = _run_job(target, [job.TESTS, *names], files)
        (self.placement(design).tests,) = nodes.values()
        self._reusable = [] if failure else values

    def measure[R](
        self,
        design: str,
        experiment: Experiment[R],
        caches: Sequence[str],
        store_delay_ms: int,
        console: Console,
    ) -> R:
        """See `Site`."""
        values, second_values = (self._values(design, each, store_delay_ms) for each in caches)
        target = self._install(design, values, console)
        second = replace(target, release=SECOND_RELEASE)
        console.line(f"Installing a second store with cache mode {caches[1]} ...")
        with _stopping_on_error():
            self._upgrade(second, [*second_values, SAME_NODES])
        kind = type(experiment).__name__
        with tempfile.TemporaryDirectory() as scratch:
            task = [kind, msgspec.json.encode(experiment).decode()]
            self.placement(design).measurements, _ = _run_job(target, task, Path(scratch), second)
            content = Path(scratch, job.RESULT).read_bytes()
        return cast("R", msgspec.json.decode(content, type=job.EXPERIMENTS[kind][1]))

    def placement(self, design: str) -> Placement:
        """See `Site`."""
        ec2 = frozenset(
            each["metadata"]["name"]
            for each in self._images.nodes
            if each["spec"].get("providerID", "").startswith("aws://")
        )
        return self._placements.setdefault(design, Placement(ec2=ec2))

    def _values(self, design: str, cache: str, store_delay_ms: int) -> list[str]:
        """Helm's options for a store. Each process gets its own node if there are enough;
        otherwise the chart spreads each role's replicas."""
        file = os.path.relpath(ROOT / "charts" / "emporium" / f"values-{design}.yaml")
        values = [f"--values={file}", f"--set=cache.mode={cache}", *SMALL_REQUESTS]
        if store_delay_ms:
            values.append(f"--set=simulate.storeDelayMs={store_delay_ms}")
        pods = sum(DesignLayout.of(design).counts.values()) + (1 if cache == "server" else 0)
        if pods <= sum(map(_is_open, self._images.nodes)):
            values.append("--set=spread=nodes")
        return values

    def _install(self, design: str, values: list[str], console: Console) -> Target:
        """A store with these values on which no experiment has run. Raises SiteError."""
        reusable, self._reusable = self._reusable, []
        if self._installed and values == reusable:
            return self._installed
        with _stopping_on_error():
            if self._installed:
                self._namespaces.vacate(self._installed)
            target = self._installed = self._namespaces.create(f"emporium-{design}")
            console.line(f"Installing {design} in the namespace {target.namespace} ...")
            self._upgrade(target, values)
        return target

    def _upgrade(self, target: Target, values: Sequence[str]) -> None:
        plan = self._images.checked_plan(target, [*values, *self._options])
        if not self._has_images:
            self._images.provide()
            self._has_images = True
        helm.upgrade(target, plan.command, quiet=True)


def _labels(node: Object) -> Object:
    return dict(node["metadata"].get("labels", {}))


def _is_open(node: Object) -> bool:
    """Whether any pod may run on a node. A cordoned or unready node has a taint too."""
    return all(each["effect"] == "PreferNoSchedule" for each in node["spec"].get("taints", []))


def _run_job(
    target: Target, task: Sequence[str], directory: Path, second: Target | None = None
) -> tuple[dict[str, Nodes], str]:
    """Run a task of `job`, and save its files. Returns each store's nodes by cache mode, and the
    cause if the Job has failed. Raises SiteError if it cannot run, and ToolError if it has ended
    without its files."""

    def adapt(rendered: Object, permissions: list[Object]) -> None:
        rendered["spec"]["template"]["spec"]["containers"][0]["command"] = [*PROGRAM, *task]
        if second:
            second_store.admit(rendered, permissions, second, job.SECOND_STORE)

    with _stopping_on_error():
        _, failure = scenario_job.execute(target, (), lambda log: job.unpack(log, directory), adapt)
    if not (directory / job.NODES).exists():
        raise ToolError(f"the Job ended without a result{failure}; its log is above")
    return json.loads((directory / job.NODES).read_text("utf-8")), failure


@contextmanager
def _stopping_on_error() -> Iterator[None]:
    try:
        yield
    except ToolError as error:
        raise SiteError(str(error).replace("`make install`", "`make designs`")) from None


def _require_context(name: str) -> None:
    known = run(["kubectl", "config", "get-contexts", "--output=name"], QUERY_S).decode()
    if name not in known.splitlines():
        listed = ", ".join(known.splitlines()) or "none"
        raise ToolError(f"kubectl has no context {name!r}; its contexts are: {listed}")


def main(argv: Sequence[str]) -> int:
    """The command line. Returns 0, 1 after a failure, or 130 after an interrupt."""
    parser = build_parser()
    parser.description = __doc__
    parser.add_argument("--context", required=True, help="kubeconfig context")
    parser.add_argument(
        "--registry", default="", help="push to HOST/PATH (default: load into a local cluster)"
    )
    parser.add_argument(
        "--platforms",
        type=build.parse_platforms,
        default=[],
        help="platforms to build (default: those of the nodes)",
    )
    given, options = parser.parse_known_args(argv)
    namespaces = TemporaryNamespaces(given.context, RELEASE)
    try:
        registry = install.checked_registry(given.registry)
        _require_context(given.context)
        helm.check(options)
        cluster = Target(given.context, "default", RELEASE)  # only to read the nodes
        images = install.Images.choose(cluster, registry, given.platforms)
        try:
            return run_chosen(given, OnCluster(images, namespaces, options))
        finally:
            namespaces.remove_all()
    except ToolError as error:
        print(f"make designs: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    signals.unwind()
    sys.exit(main(sys.argv[1:]))
