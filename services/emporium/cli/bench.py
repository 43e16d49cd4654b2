"""`emporium bench`: fail-over times as clients see them, ratios side by side in one run, the cost
of a purchase in each process, the store under overload, many viewers of the page, a store that
has sold a lot, and a ticket rush.

The figures are information: exit code 1 means that something couldn't be measured or that the rush
had a wrong outcome, never that a time was long. Ratios carry over to other machines; rates and
seconds don't.
"""

from __future__ import annotations

import argparse
import dataclasses
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from emporium.cli.console import Console
from emporium.cli.options import Commands
from emporium.contracts.roles import GROUPS
from emporium.lab.bench import (
    _archiving,
    _connections,
    _https,
    _mass_expiry,
    _rush,
    failover,
    large_catalog,
    lasting_faults,
    one_request,
    overload,
    process_costs,
    rivals,
    scale,
    systems_under_test,
    throughput,
    tuned_comparison,
    viewers,
)
from emporium.lab.bench.failover import FailoverResult
from emporium.lab.bench.measuring import Spread
from emporium.lab.bench.overload import LoadPoint
from emporium.lab.bench.process_costs import ProcessCost
from emporium.lab.bench.scale import ScaleFigure
from emporium.lab.bench.sold_store import write_sold_store
from emporium.lab.bench.throughput import Figure
from emporium.lab.bench.tuned_results import Comparison
from emporium.lab.report import _rush_plot, tuned_tables, writer
from emporium.lab.report._matplotlib import require_matplotlib
from emporium.lab.workload._crowd import Size
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.interrupts import stop_signals_interrupt
from emporium.ops.config.arguments import whole_number, whole_numbers

RATES = dict(zip(("cached", "uncached", "buy"), throughput.COMPARISONS, strict=True))
PARTS = ("failover", *RATES, "request", "cost", "overload", "viewers", "scale", "items")
LASTING = {"faults": lasting_faults.measure, "busy": lasting_faults.measure_busy}  # on request
RIVALS = "rivals"  # only on request: it needs PostgreSQL, Redis and wrk
_RUSH = "rush"  # only on request: unlike the others, it can fail on a wrong outcome
_PEAKS = {  # on request
    "connections": _connections.measure,
    "expiry": _mass_expiry.measure,
    "https": _https.measure,
}
COST_BUYS, QUICK_COST_BUYS = 3_000, 500


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "bench",
        help="run benchmarks",
        description="Benchmark temporary stores on this machine. A full run takes about 50 minutes,"
        " or 12 with --quick.",
    )
    parser.add_argument(
        "parts",
        metavar="PART",
        nargs="*",
        help="benchmarks to run: failover (write downtime), cached and uncached (lookup"
        " throughput), buy (purchase throughput), request (telemetry overhead), cost (CPU time per"
        " purchase), overload (1 to 512 clients), viewers (event streams), scale (large stores),"
        " items (100,000 items and holds), faults (lasting faults), busy (elections on a busy"
        " machine), rivals (comparison with PostgreSQL behind Flask and Redis, and behind"
        " asyncpg and uvicorn), rush (100,000 buyers for 2,000 tickets, with a leader kill; exits"
        " with 1 on a wrong outcome), connections (up to 10,000; needs wrk), expiry (100,000 holds"
        " at once), archive (its cost, and a restore of 1,000,000 orders; needs wrk), https"
        " (compared with plain HTTP; needs wrk and openssl) (default: all except the last eight)",
    )
    parser.add_argument(
        "--archive",
        metavar="TARGET",
        default="",
        help="s3://BUCKET/PREFIX or directory below which the archive benchmark writes (default: a"
        " temporary directory)",
    )
    parser.add_argument(
        "--quick", action="store_true", help="run fewer and shorter rounds, and a tenth of the rush"
    )
    parser.add_argument(
        "--look-first",
        action="store_true",
        help="in the rush, buyers read /v1/availability and order only if enough is left",
    )
    parser.add_argument(
        "--buyers",
        type=whole_number(2 * _rush.FULL.tickets, 2_000_000),
        metavar="N",
        help="number of buyers in the rush (default: 100,000, or 1,000,000 with --look-first)",
    )
    parser.add_argument(
        "--ticket-types",
        type=whole_number(1, 100),
        default=1,
        metavar="N",
        help="in the rush, sell N ticket types that share one hall (default: 1, a single item)",
    )
    parser.add_argument(
        "--dashboards",
        type=whole_number(0, 500),
        default=0,
        metavar="N",
        help="in the rush, also make the requests of N open Sale pages (default: 0)",
    )
    parser.add_argument(
        "--json",
        metavar="FILE",
        default="",
        help="also write the results to FILE as JSON (default: none)",
    )
    parser.add_argument(
        "--plots",
        metavar="DIR",
        default="",
        help="write the overload, scale and rush plots to DIR (default: no plots)",
    )
    parser.add_argument(
        "--times",
        type=whole_number(1, 1000),
        metavar="N",
        help="runs per fault in the failover benchmark (default: 20, or 3 with --quick)",
    )
    parser.add_argument(
        "--sales",
        type=whole_numbers(1, 1_000_000_000),
        metavar="N,N",
        help="numbers of existing sales for the scale benchmark"
        f" (default: {scale.SALES[0]},{scale.SALES[1]}, or {scale.QUICK_SALES[0]} with --quick)",
    )
    parser.set_defaults(run=run_bench)


def run_bench(arguments: argparse.Namespace, console: Console) -> int:
    """Measure, and print the tables. Raises LocalError."""
    known = (*PARTS, *LASTING, *_PEAKS, RIVALS, _RUSH, "archive")
    unknown = [part for part in arguments.parts if part not in known]
    if unknown:
        raise CommandLineError(
            f"unknown benchmark: {', '.join(unknown)}", f"choose from {', '.join(known)}"
        )
    if arguments.plots:
        require_matplotlib()
    parts = arguments.parts or PARTS
    effort = throughput.QUICK if arguments.quick else throughput.FULL
    times = arguments.times or (failover.QUICK_TIMES if arguments.quick else failover.TIMES)
    found: dict[str, list[Any]] = {"failover": [], "rates": [], "cost": [], "overload": []}
    found |= {"request": [], "viewers": [], "scale": [], "items": []}

    def progress(text: str) -> None:
        console.line(text, "dim" if text.startswith(" ") else "")

    console.line(f"Machine: {systems_under_test.machine_line()}")
    with stop_signals_interrupt():
        if "failover" in parts:
            found["failover"] += failover.run(failover.FAULTS, times, progress)
            show_failover(console, found["failover"])
        for part, comparison in (RATES | {RIVALS: rivals.compare}).items():
            if part in parts:
                figures = list(comparison(effort, progress))
                show_rates(console, figures)
                found["rates"] += figures
        if RIVALS in parts:
            tuned_effort = tuned_comparison.QUICK if arguments.quick else tuned_comparison.FULL
            found["tuned"] = list(tuned_comparison.run(tuned_effort, progress))
            show_tuned(console, found["tuned"])
        if "request" in parts:
            found["request"] += one_request.measure()
            show_values(console, "telemetry overhead", found["request"])
        if "cost" in parts:
            buys = QUICK_COST_BUYS if arguments.quick else COST_BUYS
            found["cost"] += process_costs.measure(buys, progress)
            show_costs(console, found["cost"])
        if "overload" in parts:
            rounds = overload.QUICK_ROUNDS if arguments.quick else overload.ROUNDS
            found["overload"] += overload.measure(rounds, progress)
            show_overload(console, found["overload"])
            if arguments.plots:
                overload.draw(found["overload"], Path(arguments.plots))
        if "viewers" in parts:
            found["viewers"] += viewers.measure(progress)
            show_values(console, "event streams of one frontend", found["viewers"])
        if "scale" in parts:
            found["scale"] += _run_scale(arguments, effort, console, progress)
        if "items" in parts:
            effort = large_catalog.QUICK if arguments.quick else large_catalog.FULL
            found["items"] += large_catalog.run(effort, progress)
            show_values(console, f"store with {large_catalog.ITEMS:,} items", found["items"])
        found |= _run_on_request(arguments, console, progress)
        if _RUSH in parts:
            found[_RUSH] = [_rush.run(_rush_size(arguments), progress)]
    if arguments.json:
        _write(Path(arguments.json), found, quick=arguments.quick)
    for result in found.get(_RUSH, ()):
        _report_rush(console, result, arguments.plots)
    return 0


def _rush_size(arguments: argparse.Namespace) -> Size:
    size = _rush.QUICK if arguments.quick else _rush.FULL
    look_first = getattr(arguments, "look_first", False)
    buyers = size.buyers * (_rush.LOOK_FIRST_FACTOR if look_first else 1)
    return dataclasses.replace(
        size,
        buyers=getattr(arguments, "buyers", None) or buyers,
        types=getattr(arguments, "ticket_types", 1),
        dashboards=getattr(arguments, "dashboards", 0),
        look_first=look_first,
    )


def _report_rush(console: Console, result: _rush.Result, plots: str) -> None:
    """Print the tables and write the plot. Then raises LocalError if a check has failed."""
    console.line()
    title = "look-first rush" if result.size.look_first else "rush"
    console.table((title, "value", "unit"), result.rows())
    console.line()
    console.table(
        ("check", "result", "detail"),
        [[each.name, "passed" if each.passed else "FAILED", each.detail] for each in result.checks],
    )
    console.line()
    if plots:
        _rush_plot.draw(result, Path(plots))
    if failed := [f"{each.name} ({each.detail})" for each in result.checks if not each.passed]:
        raise LocalError(f"the rush failed these checks: {'; '.join(failed)}")


def _run_on_request(
    arguments: argparse.Namespace, console: Console, progress: scale.Progress
) -> dict[str, list[ScaleFigure]]:
    durations = lasting_faults.QUICK if arguments.quick else lasting_faults.FULL
    found = {}
    for part, measure in LASTING.items():
        if part in arguments.parts:
            found[part] = list(measure(durations, progress))
            show_values(console, part, found[part])
    archive = partial(_archiving.measure, target=getattr(arguments, "archive", ""))
    peaks: dict[str, Callable[..., Iterator[ScaleFigure]]] = {**_PEAKS, "archive": archive}
    for part, measure_peak in peaks.items():
        if part in arguments.parts:
            found[part] = list(measure_peak(progress, quick=arguments.quick))
            show_values(console, part, found[part])
    return found


def _run_scale(
    arguments: argparse.Namespace,
    effort: throughput.Effort,
    console: Console,
    progress: scale.Progress,
) -> list[ScaleFigure]:
    found = []
    for sales in arguments.sales or (scale.QUICK_SALES if arguments.quick else scale.SALES):
        figures = scale.run(sales, effort, progress, write_sold_store)
        show_values(console, f"store with {sales:,} sales", figures)
        found += figures
    if arguments.plots:
        scale.draw(found, Path(arguments.plots))
    return found


def show_rates(console: Console, figures: Sequence[Figure]) -> None:
    """Print the table of one comparison."""
    console.line()
    head = ("system", "clients", "ratio (range)", "baseline", "req/s", "p50 ms", "failed")
    rows = [
        [
            f"{figure.comparison}: {figure.system}",
            str(figure.clients),
            figure.ratio.text("{:.2f}"),
            figure.base,
            figure.rate.text("{:.0f}"),
            f"{figure.latency_ms:.2f}",
            str(figure.failed),
        ]
        for figure in figures
    ]
    console.table(head, rows)
    console.line()


def show_tuned(console: Console, comparisons: Sequence[Comparison]) -> None:
    """Print the comparison with the tuned baseline, and the store's CPU time by role."""
    console.line()
    console.table(*tuned_tables.throughput(comparisons))
    console.line()
    for text in tuned_tables.LEGEND:
        console.line(f"  {text}", "dim")
    for cache_mode in tuned_comparison.CACHE_MODES:
        console.line()
        console.table(*tuned_tables.cpu_by_role(comparisons, cache_mode))
    console.line()
    for text in tuned_tables.warnings(comparisons):
        console.line(text)


def show_failover(console: Console, results: Sequence[FailoverResult]) -> None:
    """Print the table of the gaps, in ms."""
    console.line()
    head = ("write downtime (ms)", "runs", "median", "max", "heartbeats", *GROUPS)
    rows = [
        [
            result.fault.name,
            str(len(result.injections)),
            f"{result.gap.median * 1000:.0f}",
            f"{result.gap.high * 1000:.0f}",
            f"{result.gap.median * 1000 / result.fault.heartbeat_ms:.1f}",
            *(_ms(result.by_role(role)) for role in GROUPS),
        ]
        for result in results
    ]
    console.table(head, rows)
    console.line()


def _ms(gap: Spread | None) -> str:
    """A gap, which is in seconds."""
    if gap is None:
        return "-"
    return Spread(gap.median * 1000, gap.low * 1000, gap.high * 1000).text("{:.0f}")


def show_costs(console: Console, costs: list[ProcessCost]) -> None:
    """Print the table of what a purchase costs in each process."""
    console.line()
    head = ("cost per purchase", "clients", "CPU ms", "steps", "events", "syncs", "thread waits")
    rows = []
    for clients in process_costs.CLIENTS:
        for cost in (*costs, process_costs.total(costs, clients)):
            if cost.clients == clients:
                use = cost.usage
                numbers = (use.cpu_ms, use.steps, use.events, use.syncs, use.waits)
                rows.append([cost.process, str(clients), *(f"{each:.2f}" for each in numbers)])
    console.table(head, rows)
    console.line()


def show_overload(console: Console, points: Sequence[LoadPoint]) -> None:
    """Print the table of the overload curve."""
    console.line()
    head = ("clients", "ratio to peak", "purchases/s", "rejected", "failed", "p50 ms", "p99 ms")
    rows = [
        [
            str(point.clients),
            f"{point.ratio:.2f}",
            f"{point.goodput:.0f}",
            f"{point.refused:.1%}",
            str(point.failed),
            f"{point.median_ms:.0f}",
            f"{point.p99_ms:.0f}",
            f"{point.generator:.0%}",
        ]
        for point in points
    ]
    console.table((*head, "generator CPU"), rows)
    console.line()


def show_values(console: Console, title: str, figures: Sequence[ScaleFigure]) -> None:
    """Print a table of single values."""
    console.line()
    rows = [[each.label or each.name, f"{each.value:.2f}", each.unit] for each in figures]
    console.table((title, "value", "unit"), rows)
    console.line()


def _write(path: Path, found: dict[str, list[Any]], *, quick: bool) -> None:
    document = {
        "machine": systems_under_test.machine(),
        "quick": quick,
    }
    document |= {part: [each.to_json() for each in figures] for part, figures in found.items()}
    writer.write_json(path, document)
