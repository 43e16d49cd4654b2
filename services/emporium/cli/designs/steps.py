"""Runs a design's measurements on temporary stores, and checks the results."""

import shutil
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Final
from urllib.parse import urlencode

from emporium.admin.inspect.findings import Finding
from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.commands.lab.sweep import STOCK
from emporium.cli.shared.console import Console
from emporium.editions.files import items_as_lines
from emporium.lab.bench.course import cost_by_tier, parameter_sweep
from emporium.lab.bench.course.cost_by_tier import BUY, LOOK_UP, OFF, SEARCH, Evaluation
from emporium.lab.bench.course.parameter_sweep import NONE, ParameterSweep, ParameterSweepResult
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.report import evaluation, evaluation_plots, writer
from emporium.lab.report import parameter_sweep as sweep_report
from emporium.lab.report.customers import LOOKUP, CustomerReport
from emporium.lab.report.document import Block
from emporium.lab.report.sweep_results import measurements
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.modes import settings_of

CLIENTS: Final = (1, 3, 5, 9)
CUSTOMERS: Final = 5
IMAGES: Final = "images"
EVALUATION, SWEEP = "evaluation.json", "sweep.json"


@dataclass(frozen=True, slots=True)
class Outcome:
    """A step's checks, and its part of the report."""

    checks: Sequence[Finding]
    blocks: Sequence[Block] = ()

    @property
    def passed(self) -> bool:
        """Whether there was a check and each one passed."""
        return bool(self.checks) and all(check.passed for check in self.checks)


@dataclass(frozen=True, slots=True)
class Step:
    """A part of a design's run. `run` takes the design's name, the report's directory and the
    console. It writes its files into the subdirectory with the design's name."""

    title: str
    run: Callable[[str, Path, Console], Outcome]


def clear(design: str, output: Path) -> None:
    """Delete what a design's steps write. Its directory may also have the user's files."""
    for name in ("scenarios", IMAGES):
        if (output / design / name).exists():
            shutil.rmtree(output / design / name)
    for name in (EVALUATION, SWEEP):
        (output / design / name).unlink(missing_ok=True)


# --- evaluate ---


def response_times(design: str, output: Path, console: Console, requests: int = 1000) -> Outcome:
    """Measure a bookstore's latency by tier, with its own cache mode and without a cache."""
    layout = DesignLayout.of(design)
    stores = {
        cache_mode: LocalCluster.fresh(
            layout.counts,
            items=_ample_items(layout),
            edition=layout.edition.name,
            cache_mode=cache_mode,
            faults=False,
            settings=(*settings_of(layout.modes), *layout.settings),
        )
        for cache_mode in dict.fromkeys((OFF, layout.cache_mode))
    }
    found = cost_by_tier.evaluate(CLIENTS, requests, console.line, stores, _operations(layout))
    writer.write_json(output / design / EVALUATION, asdict(found))
    evaluation_plots.draw(found, output / design / IMAGES)
    sections = evaluation.in_milliseconds(found, f"{design}/{IMAGES}")
    return Outcome(evaluation_checks(found), sections)


def _ample_items(layout: DesignLayout) -> str:
    return items_as_lines([replace(item, stock=STOCK) for item in layout.edition.items])


def _operations(layout: DesignLayout) -> dict[str, dict[str, list[str]]]:
    books = [urlencode({"item_number": item.item}) for item in layout.edition.items]
    topics = sorted({urlencode({"topic": item.topic}) for item in layout.edition.items})
    return {
        SEARCH: {"get": [f"/search?{topic}" for topic in topics]},
        LOOK_UP: {"get": [f"/lookup?{book}" for book in books]},
        BUY: {"get": [f"/buy?{book}" for book in books]},
    }


def evaluation_checks(found: Evaluation) -> list[Finding]:
    """Check that no request failed, and that purchases invalidate each measured cache."""
    failed = sum(cell.failed for cell in found.cells) + sum(each.failed for each in found.lifetimes)
    checks = [Finding("every request succeeded", not failed, f"{failed} failed")]
    for cycle in found.lifetimes:
        if cycle.mode != OFF:
            rates = f"hit rate {cycle.before_copies:.0%} before, {cycle.after_copies:.1%} after"
            passed = cycle.before_copies > 0 and cycle.after_copies == 0
            checks.append(Finding("a purchase invalidates the cached book", passed, rates))
    return checks


# --- sweep ---


def caching_and_failures(
    design: str, output: Path, console: Console, iterations: int, store_delay_ms: int = 0
) -> Outcome:
    """Measure latency by trade probability with and without the design's cache, and then kill each
    order replica once."""
    asked = replace(_sweep(design, iterations), store_delay_ms=store_delay_ms)
    result = parameter_sweep.measure(asked, console.line)
    writer.write_json(output / design / SWEEP, sweep_report.figures(result))
    sweep_report.draw(result, output / design / IMAGES)
    blocks = [*measurements(result, f"{design}/{IMAGES}"), *sweep_report.conclusions(result)]
    return Outcome(sweep_checks(result), blocks)


def _sweep(design: str, iterations: int) -> ParameterSweep:
    layout = DesignLayout.of(design)
    edition = layout.edition
    return ParameterSweep(
        edition.name,
        _ample_items(layout),
        CustomerSettings(edition.name, clients=CUSTOMERS, iterations=iterations, tries=1),
        caches=(layout.cache_mode, OFF),
        cache_items=edition.defaults.cache_items,
        orders_file=edition.orders_table.file,
        modes=settings_of(layout.modes),
        counts=layout.counts,
        settings=layout.settings,
    )


def sweep_checks(result: ParameterSweepResult) -> list[Finding]:
    """Check the clients' requests and orders, the replicas, and that the cache and the kills took
    effect."""
    clients = CustomerReport.merged(result.reports, sum(each.seconds for each in result.reports))
    answered, orders, *errors = clients.lines()
    all_verified = 0 < clients.orders == clients.verified
    checks = [
        Finding("clients noticed no failure", clients.good, "; ".join([answered, *errors])),
        Finding("every order was read back correctly", all_verified, orders),
    ]
    checks += [
        replace(finding, name=f"the order replicas are equal, cache {cache}")
        for cache, finding in result.replicas.items()
    ]
    if OFF in result.asked.caches:
        best = max(each.report.cached_share(LOOKUP) for each in result.points)
        checks.append(Finding("the cache served lookups", best > 0, f"hit rate up to {best:.0%}"))
    if result.asked.kill != NONE:
        leaders = [kill.name for kill in result.kills if kill.led]
        checks.append(Finding("a leader was killed", bool(leaders), ", ".join(leaders)))
    return checks
