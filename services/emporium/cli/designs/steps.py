"""Runs a design's experiments on a site, and checks the results."""

import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final
from urllib.parse import urlencode

from emporium.admin.inspect.findings import Finding
from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.designs.sites import Site
from emporium.cli.shared.console import Console
from emporium.lab.bench.course.cost_by_tier import (
    BUY,
    LOOK_UP,
    OFF,
    SEARCH,
    SERVER,
    CostByTier,
    Evaluation,
)
from emporium.lab.bench.course.parameter_sweep import ParameterSweep, ParameterSweepResult
from emporium.lab.bench.course.repeats import MIN_RUNS
from emporium.lab.bench.course.replica_kills import ALTERNATE
from emporium.lab.faults.runner import DETECTED
from emporium.lab.report import evaluation, evaluation_plots, writer
from emporium.lab.report import parameter_sweep as sweep_report
from emporium.lab.report.customers import LOOKUP, CustomerReport
from emporium.lab.report.document import Block, Paragraph
from emporium.lab.report.sweep_results import experiments
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.modes import settings_of

CLIENTS: Final = (1, 3, 5, 9)
CUSTOMERS: Final = 5
KILLS: Final = 2 * MIN_RUNS  # of followers and of leaders
NO_HANDOVER: Final = "each leader's crash was detected, not announced"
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
    """A part of a design's run. `run` takes the design's name, the report's directory, the console
    and the site. It writes its files into the subdirectory with the design's name."""

    title: str
    run: Callable[[str, Path, Console, Site], Outcome]


def clear(design: str, output: Path) -> None:
    """Delete what a design's steps write. Its directory may also have the user's files."""
    for name in ("scenarios", IMAGES):
        if (output / design / name).exists():
            shutil.rmtree(output / design / name)
    for name in (EVALUATION, SWEEP):
        (output / design / name).unlink(missing_ok=True)


# --- evaluate ---


def response_times(
    design: str, output: Path, console: Console, site: Site, requests: int = 1000
) -> Outcome:
    """Measure a bookstore's latency by tier, with a cache server and without a cache."""
    layout = DesignLayout.of(design)
    caches = (OFF, SERVER) if layout.cache_mode == OFF else (layout.cache_mode, OFF)
    experiment = CostByTier(CLIENTS, requests, _operations(layout))
    found = site.measure(design, experiment, caches, 0, console)
    writer.write_json(output / design / EVALUATION, found.figures())
    evaluation_plots.draw(found, output / design / IMAGES)
    added = "The design has no cache. For the comparison, a second store has a cache server."
    blocks: list[Block] = [Paragraph(added)] if layout.cache_mode == OFF else []
    blocks += evaluation.in_milliseconds(found, f"{design}/{IMAGES}")
    return Outcome(evaluation_checks(found), blocks)


def _operations(layout: DesignLayout) -> dict[str, list[str]]:
    books = [urlencode({"item_number": item.item}) for item in layout.edition.items]
    topics = sorted({urlencode({"topic": item.topic}) for item in layout.edition.items})
    return {
        SEARCH: [f"/search?{topic}" for topic in topics],
        LOOK_UP: [f"/lookup?{book}" for book in books],
        BUY: [f"/buy?{book}" for book in books],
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
    design: str,
    output: Path,
    console: Console,
    site: Site,
    *,
    iterations: int,
    store_delay_ms: int = 0,
) -> Outcome:
    """Measure latency by trade probability with and without the design's cache, and then kill order
    replicas."""
    layout = DesignLayout.of(design)
    edition = layout.edition
    items = tuple(item.item for item in edition.items)
    asked = ParameterSweep(
        edition.name,
        "",
        CustomerSettings(
            edition.name, clients=CUSTOMERS, iterations=iterations, tries=1, items=items
        ),
        caches=(layout.cache_mode, OFF),
        kill=ALTERNATE,
        kills=KILLS,
        cache_items=edition.defaults.cache_items,
        orders_file=edition.orders_table.file,
        modes=settings_of(layout.modes),
        store_delay_ms=store_delay_ms,
    )
    result = site.measure(design, asked, asked.caches, store_delay_ms, console)
    writer.write_json(output / design / SWEEP, sweep_report.figures(result))
    sweep_report.draw(result, output / design / IMAGES)
    checks = sweep_checks(result)
    blocks: list[Block] = [*experiments(result, f"{design}/{IMAGES}")]
    if all(check.name != NO_HANDOVER for check in checks):
        text = f"Not judged: whether {NO_HANDOVER}. The logs lack a takeover's cause."
        blocks.append(Paragraph(text))
    return Outcome(checks, blocks)


def sweep_checks(result: ParameterSweepResult) -> list[Finding]:
    """Check the clients' requests and orders, the replicas, and that the cache and the kills took
    effect. A handover is ruled out only if the cause of every takeover is known."""
    clients = CustomerReport.merged(result.reports)
    answered, orders, *errors = clients.lines()
    all_verified = 0 < clients.orders == clients.verified
    best = max(each.report.cached_share(LOOKUP) for each in result.points)
    leaders = [kill for kill in result.kills if kill.led]
    undetected = {kill.cause for kill in leaders} - {*DETECTED}
    causes = ", ".join(f"{kill.name}: {kill.cause or 'cause not logged'}" for kill in leaders)
    checks = [
        Finding("clients noticed no failure", clients.good, "; ".join([answered, *errors])),
        Finding("every order was read back correctly", all_verified, orders),
        *(
            replace(finding, name=f"the order replicas are equal, cache {cache}")
            for cache, finding in result.replicas.items()
        ),
        Finding("the cache served lookups", best > 0, f"hit rate up to {best:.0%}"),
        Finding("a leader was killed", bool(leaders), ", ".join(kill.name for kill in leaders)),
    ]
    if leaders and undetected != {""}:
        checks.append(Finding(NO_HANDOVER, not undetected, causes))
    return checks
