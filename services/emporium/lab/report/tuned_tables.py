"""The tables of the comparison with the tuned PostgreSQL baseline."""

from collections.abc import Sequence
from itertools import groupby

from emporium.lab.bench.baselines.tuned_results import Comparison, Side

Table = tuple[list[str], list[list[str]]]
"""A table as (header row, data rows)."""

LEGEND = (
    "ops/s counts successful orders or reads; hold+confirm is one order of two requests.",
    "p99 is per request. CPU ms is per operation, summed over all processes of a system.",
    "The store reads from its cache, and PostgreSQL has no cache in front of it.",
)


def throughput(comparisons: Sequence[Comparison]) -> Table:
    """Build the throughput table. Each scenario has a row for PostgreSQL, and a row for each of the
    store's cache modes."""
    header = ["scenario", "clients", "system", "ops/s (range)", "ratio (range)", "p99 ms", "CPU ms"]
    rows = []
    for scenario, grouped in groupby(comparisons, lambda each: each.scenario):
        group = list(grouped)
        baseline = _cells(group[0].baseline, "")
        rows.append([scenario.name, str(scenario.clients), "PostgreSQL x3", *baseline])
        for each in group:
            store = _cells(each.store, each.ratio.text())
            rows.append(["", "", f"store, cache {each.cache_mode}", *store])
    return [*header, "failed"], rows


def cpu_by_role(comparisons: Sequence[Comparison], cache_mode: str) -> Table:
    """The store's CPU time per operation, with a row per role and a column per scenario."""
    chosen = [each for each in comparisons if each.cache_mode == cache_mode]
    roles = dict.fromkeys(role for each in chosen for role in each.store.cpu_ms_by_role)
    rows = [
        [role, *(_ms(each.store.cpu_ms_by_role.get(role)) for each in chosen)] for role in roles
    ]
    rows.append(["total", *(_ms(each.store.cpu_ms) for each in chosen)])
    return [f"CPU ms, cache {cache_mode}", *map(_title, chosen)], rows


def warnings(comparisons: Sequence[Comparison]) -> list[str]:
    """A line for each comparison whose CPU time by role is unreliable."""
    return [
        f"A leader changed during {_title(each)} in cache mode {each.cache_mode},"
        " so its CPU time by role mixes leaders and followers."
        for each in comparisons
        if each.store.leader_changed
    ]


def _title(comparison: Comparison) -> str:
    return f"{comparison.scenario.name}/{comparison.scenario.clients}"


def _cells(side: Side, ratio: str) -> list[str]:
    rate = side.rate.text("{:.0f}")
    return [rate, ratio, f"{side.p99_ms:.2f}", _ms(side.cpu_ms), str(side.failed)]


def _ms(value: float | None) -> str:
    return "-" if value is None else f"{value:.3f}"
