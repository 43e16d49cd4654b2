"""Formats the result tables of the ticket sale benchmark on simulated cloud disks."""

from itertools import product
from typing import Final

from emporium.lab.bench.cloud_sale.results import (
    BASELINES,
    COMPARED,
    LARGE,
    LOADS,
    SYSTEMS,
    Figures,
    Result,
)
from emporium.lab.report.tuned_tables import Table

COLUMNS: Final = {  # figure: heading, decimal places
    "per_s": ("per s", 0),
    "p50_ms": ("p50 ms", 1),
    "p99_ms": ("p99 ms", 1),
    "max_ms": ("max ms", 0),
    "failed": ("failed", 0),
    "elections": ("elections", 0),
    "cpu_ms": ("CPU ms", 2),
    "writes": ("writes", 1),
    "written_kib": ("KiB", 1),
}
LEGEND: Final = (
    "Figures are per checkout. Writes and KiB are those of catalog-0 or the primary.",
    "In a median row, failed checkouts and elections are the totals of all runs.",
)


def figures(result: Result) -> Table:
    """Build the table of measurements. Each load phase and system has a row per run, and a row of
    medians if there were several runs."""
    rows = []
    for load, system in product(LOADS, SYSTEMS):
        for number, run in enumerate(result.runs[system], 1):
            rows.append([load, system, str(number), *_cells(run.loads[load])])
        if len(result.runs[system]) > 1:
            rows.append([load, system, "median", *_cells(result.summary(system, load))])
    return ["load", "system", "run", *(heading for heading, _ in COLUMNS.values())], rows


def ratios(result: Result) -> Table:
    """Build the table that divides the figures of the store with many past orders by the figures of
    each baseline: PostgreSQL and an empty store."""
    rows = []
    for load, baseline in product(LOADS, BASELINES):
        found = result.ratios(baseline, load)
        rows.append([load, baseline, *(found[n].text() if n in found else "-" for n in COMPARED)])
    return ["load", f"{LARGE} divided by", *(COLUMNS[name][0] for name in COMPARED)], rows


def notes(result: Result) -> list[str]:
    """The notes for the tables: the legend, the causes of failures, whether the units sold match
    the checkouts, and whether the simulated disk limits were effective."""
    runs = result.numbered()
    lines = [*LEGEND, f"PostgreSQL's stock rows per item: {result.options.stock_rows}."]
    lines += [f"Failures in {label}: {run.failures}" for label, run in runs if run.failures]
    lines += result.mismatches() or ["The units sold match the checkouts."]
    warnings = dict.fromkeys(run.disks.text() for _, run in runs if run.disks.problems)
    return [*lines, *(warnings or ["The disks simulate gp3. A probe verified that in every run."])]


def _cells(found: Figures) -> list[str]:
    return [
        f"{found[name]:.{places}f}" if name in found else "-"
        for name, (_, places) in COLUMNS.items()
    ]
