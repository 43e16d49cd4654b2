"""Measures the overload curve: throughput, rejections and latency with 1 to 512 clients.

Each round measures every client count on the same store, so that background noise affects all of
them. The goodput (successful purchases per second) of each point is compared with the peak.
"""

import statistics
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from emporium.core.ops.terminal import plural
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.measuring import Aim
from emporium.lab.bench.systems_under_test import generate
from emporium.lab.report import plots
from emporium.lab.workload.latencies import percentile
from emporium.local.errors import LocalError

CLIENTS = (1, 4, 9, 32, 128, 512)
# The warm-up and the measurement for each client count. Both last longer than the frontend's queue
# timeout, so that its request queue is in a steady state.
WARM_S, POINT_S = 3.0, 4.0
ROUNDS, QUICK_ROUNDS = 5, 2
PLOT = "overload.svg"
AIM = Aim(0.9, ">= 0.9x of the peak")
REFUSED = "503"


@dataclass(frozen=True, slots=True)
class LoadPoint:
    """The results for one client count.

    `goodput` is in purchases per second, and `ratio` is relative to the peak goodput. `refused` is
    the fraction of responses with status 503. `generator` is the fraction of a core that the load
    generator used: a value near 1 means that the generator was the bottleneck.
    """

    clients: int
    goodput: float
    ratio: float
    refused: float
    failed: int
    median_ms: float
    p99_ms: float
    generator: float

    @property
    def verdict(self) -> str:
        """The goodput target `AIM`, and whether it is met. Empty below the highest client count."""
        return AIM.verdict(self.ratio) if self.clients == CLIENTS[-1] else ""

    def to_json(self) -> dict[str, Any]:
        """The point as JSON."""
        return asdict(self) | {"aim": self.verdict}


def measure(rounds: int, progress: Callable[[str], None]) -> list[LoadPoint]:
    """Measure the curve on a fresh store with 3 replicas per group and one frontend. A round takes
    about 45 s. Raises LocalError."""
    progress("Overload: starting a store")
    answers: dict[int, list[dict[str, Any]]] = {clients: [] for clients in CLIENTS}
    with systems_under_test.store(3, "off") as cluster:
        address = systems_under_test.frontends_of(cluster)[0]
        for number in range(rounds):
            for clients in CLIENTS:
                task = {
                    "mode": "overload",
                    "address": address,
                    "requests_of": {"buy": systems_under_test.BOOKS},
                    "clients": clients,
                    "seconds": POINT_S,
                    "warm": WARM_S,
                }
                found = generate(task)
                answers[clients].append(found)
                sold = len(found["latencies_ms"]) / found["seconds"]
                progress(
                    f"  round {number + 1} of {rounds}, {plural(clients, 'client')}:"
                    f" {sold:.0f} purchases/s"
                )
    return curve(answers)


def curve(answers: dict[int, list[dict[str, Any]]]) -> list[LoadPoint]:
    """Combine the load generator's results of all rounds into one point per client count.
    Raises LocalError if a point has no successful purchase."""
    goodput = {
        clients: statistics.median(len(one["latencies_ms"]) / one["seconds"] for one in found)
        for clients, found in answers.items()
    }
    points = []
    for clients, found in answers.items():
        latencies = [each for one in found for each in one["latencies_ms"]]
        if not latencies:
            raise LocalError(f"no purchase succeeded with {plural(clients, 'client')}")
        statuses = [one["statuses"] for one in found]
        refused = sum(each.get(REFUSED, 0) for each in statuses)
        answered = sum(sum(each.values()) for each in statuses)
        points.append(
            LoadPoint(
                clients,
                round(goodput[clients], 1),
                round(goodput[clients] / max(goodput.values()), 3),
                round(refused / answered, 4),
                answered - refused - len(latencies),
                round(percentile(latencies, 0.5), 1),
                round(percentile(latencies, 0.99), 1),
                round(statistics.fmean(one["cpu"] for one in found), 2),
            )
        )
    return points


def draw(points: list[LoadPoint], folder: Path) -> list[Path]:
    """Plot the overload curve into `folder`. Raises LocalError without matplotlib."""
    return plots.save({PLOT: lambda pyplot: _plot(pyplot, points)}, folder)


def _plot(pyplot: Any, points: list[LoadPoint]) -> Any:
    figure, axis = pyplot.subplots(figsize=(6, 3), layout="constrained")
    clients = [point.clients for point in points]
    axis.plot(clients, [100 * point.ratio for point in points], marker="o", label="throughput")
    axis.plot(clients, [100 * point.refused for point in points], marker="x", label="rejected")
    axis.set_xscale("log", base=2)
    axis.set_xticks(clients, [str(each) for each in clients])
    axis.set_xlabel("clients")
    axis.set_ylabel("throughput (% of peak)\nrejected (% of responses)")
    axis.set_ylim(0, 105)
    times = axis.twinx()
    times.plot(clients, [point.p99_ms for point in points], "k--", label="p99 latency")
    times.set_ylabel("p99 latency (ms)")
    times.set_ylim(bottom=0)
    handles = [*axis.get_legend_handles_labels()[0], *times.get_legend_handles_labels()[0]]
    figure.legend(handles=handles, loc="outside upper center", ncols=3, frameon=False)
    return figure
