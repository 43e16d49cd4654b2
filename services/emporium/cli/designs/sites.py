"""The places where a design's steps run. `images/designs.py` adds a Kubernetes cluster."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import Protocol

from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.designs.placement import Placement
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.editions.files import items_as_lines
from emporium.lab.bench.course.stores import stock_up
from emporium.lab.bench.systems_under_test import machine_line
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import Cluster
from emporium.local.modes import settings_of


class Experiment[R](Protocol):
    """A measurement that needs only the `Cluster` interface."""

    def run(self, clusters: Mapping[str, Cluster], progress: Callable[[str], None]) -> R:
        """Measure the stores, which are given by cache mode."""


class SiteError(Exception):
    """The site is unusable, so the remaining steps would fail too."""


class Site(Protocol):
    """Provides the stores of the designs. Its methods may raise SiteError."""

    def describe(self) -> str:
        """The sentences of the report that say where and how the steps ran."""

    def test(self, design: str, names: Sequence[str], directory: Path, console: Console) -> None:
        """Run scenarios on a fresh store, and put their files into `directory`/scenarios."""

    def measure[R](
        self,
        design: str,
        experiment: Experiment[R],
        caches: Sequence[str],
        store_delay_ms: int,
        console: Console,
    ) -> R:
        """Run an experiment on a store with ample stock for each of two cache modes."""

    def placement(self, design: str, /) -> Placement:
        """The nodes on which the design's steps have run."""


class ThisMachine:
    """The `Site` whose stores are local processes."""

    def describe(self) -> str:
        """See `Site`."""
        return f"""The clients share one machine ({machine_line()}) with all services. Each step
            runs on fresh stores. Those with and without a cache are measured in alternation, or at
            the same time if they simulate slow storage. A crash is a SIGKILL."""

    def test(self, design: str, names: Sequence[str], directory: Path, console: Console) -> None:
        """See `Site`."""
        words = ["scenarios", "--like", design, *names, f"--output={directory}"]
        arguments = build_parser("scenarios").parse_args(words)
        arguments.run(arguments, console)

    def measure[R](
        self,
        design: str,
        experiment: Experiment[R],
        caches: Sequence[str],
        store_delay_ms: int,
        console: Console,
    ) -> R:
        """See `Site`."""
        with ExitStack() as stack:
            clusters = {}
            for cache in caches:
                console.line(f"Starting a store with cache mode {cache}")
                clusters[cache] = stack.enter_context(_fresh(design, cache, store_delay_ms))
                stock_up(clusters[cache])
            return experiment.run(clusters, console.line)

    def placement(self, _design: str) -> Placement:
        """Local processes have no nodes."""
        return Placement()


def _fresh(design: str, cache: str, store_delay_ms: int) -> AbstractContextManager[LocalCluster]:
    layout = DesignLayout.of(design)
    delay = ("STORE_DELAY_MS", str(store_delay_ms))
    return LocalCluster.fresh(
        layout.counts,
        items=items_as_lines(layout.edition.items),
        edition=layout.edition.name,
        cache_mode=cache,
        faults=False,
        settings=(*settings_of(layout.modes), *layout.settings, delay),
    )
