"""Exports the problems that a frontend has diagnosed in the store as Prometheus gauges."""

from collections.abc import Callable, Iterator, Sequence
from typing import Final, Protocol

from prometheus_client.metrics_core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from emporium.core.contracts.health.kinds import NOTICE, SEVERITY

_ENDS: Final = ("member", "peer")
_GAUGES: Final = {
    "link_down": (
        "emporium_link_down",
        "1 while the link between two running processes is down",
        _ENDS,
    ),
    "slow_link": ("emporium_slow_link_seconds", "Round-trip time of a slow link", _ENDS),
    "slow_disk": ("emporium_slow_disk_seconds", "Sync time of a member's slow disk", ("member",)),
    "voter_without_address": (
        "emporium_voter_without_address",
        "1 while a voter is not among the configured replicas",
        ("member",),
    ),
    "voter_down": ("emporium_voter_down", "1 while a voter stays absent", ("member",)),
    "replica_without_vote": (
        "emporium_replica_without_vote",
        "1 while a caught-up replica stays outside the voter set",
        ("member",),
    ),
}


class Problem(Protocol):
    """A lasting fault, as a frontend diagnoses it."""

    @property
    def kind(self) -> str:
        """The type of the problem, such as `link_down`."""

    @property
    def processes(self) -> tuple[str, ...]:
        """The affected processes, such as both ends of a link or the owner of a disk."""

    @property
    def ms(self) -> int | None:
        """The round-trip time of a slow link, or the sync time of a slow disk. None for a problem
        without a duration, such as a link that is down."""


class ProblemCollector(Collector):
    """Builds the series at each scrape, so they disappear when their fault ends."""

    def __init__(self, problems: Callable[[], Sequence[Problem]], replica: int) -> None:
        """`replica` is this frontend's id. `problems` may be called from any thread."""
        self._problems, self._replica = problems, replica

    def collect(self) -> Iterator[Metric]:
        """Yield `emporium_problem` with series for all problems, and a more detailed gauge for each
        kind in `_GAUGES`."""
        problems = self._problems()
        gauge = GaugeMetricFamily(
            "emporium_problem",
            "1 for each current problem, and each process or group that it names",
            labels=("role", "id", "kind", "severity", "member"),
        )
        named = {(each.kind, member) for each in problems for member in each.processes or ("",)}
        for kind, member in sorted(named):
            severity = SEVERITY.get(kind, NOTICE)
            gauge.add_metric(("frontend", str(self._replica), kind, severity, member), 1)
        yield gauge
        for kind, (name, text, labels) in _GAUGES.items():
            gauge = GaugeMetricFamily(name, text, labels=("role", "id", *labels))
            for problem in problems:
                if problem.kind == kind:
                    value = 1.0 if problem.ms is None else problem.ms / 1000
                    gauge.add_metric(("frontend", str(self._replica), *problem.processes), value)
            yield gauge
