"""`bench`: measure failover, throughput, CPU cost, overload, large stores and ticket sales.

Exit code 1 means that a measurement failed, or that the `rush` or `sale` benchmark had a wrong
outcome. A slow result never fails the command. Ratios within one run carry over to other machines,
but absolute rates and times do not.
"""

import argparse
import dataclasses
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.config.arguments import whole_number, whole_numbers
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.baselines import tuned_comparison
from emporium.lab.bench.baselines.tuned_results import Comparison
from emporium.lab.bench.cloud_sale import comparison as cloud_sale
from emporium.lab.bench.cloud_sale import large_journal
from emporium.lab.bench.cloud_sale import results as sale_results
from emporium.lab.bench.cloud_sale import workload as sale_workload
from emporium.lab.bench.faults import failover, lasting_faults
from emporium.lab.bench.faults.failover import FailoverResult
from emporium.lab.bench.large_stores import archiving, large_catalog, mass_expiry, scale
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.lab.bench.load import connections, https, overload, throughput, viewers
from emporium.lab.bench.load.overload import LoadPoint
from emporium.lab.bench.load.throughput import Figure
from emporium.lab.bench.measuring import Spread
from emporium.lab.bench.profiling import one_request, process_costs
from emporium.lab.bench.profiling.process_costs import ProcessCost
from emporium.lab.bench.rush import rush
from emporium.lab.report import rush_plot, sale_tables, tuned_tables, writer
from emporium.lab.report.matplotlib import require_matplotlib
from emporium.lab.workload.crowd import Size
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.interrupts import stop_signals_interrupt

RATES = dict(zip(("cached", "uncached", "buy"), throughput.COMPARISONS, strict=True))
LASTING = {"faults": lasting_faults.measure, "busy": lasting_faults.measure_busy}
COST_BUYS, QUICK_COST_BUYS = 3_000, 500
_ALWAYS_IN_JSON = ("failover", "rates", "cost", "overload", "request", "viewers", "scale", "items")
_SALE_NUMBERS = {  # option: minimum, maximum, help
    "orders": (1, 10_000_000, "the number of earlier orders"),
    "runs": (1, 100, "the runs of each system"),
    "steady_seconds": (1, 3600, f"the duration of {sale_workload.RATE} checkouts a second"),
    "peak_seconds": (1, 3600, f"the duration of the load of {sale_workload.CLIENTS} clients"),
    "stock_rows": (1, 1000, "the rows over which PostgreSQL spreads an item's stock"),
}


class _Run:
    """One run of the command. A method measures a benchmark, and prints and records its results."""

    def __init__(self, arguments: argparse.Namespace, console: Console) -> None:
        self.found: dict[str, list[Any]] = {key: [] for key in _ALWAYS_IN_JSON}
        self._arguments, self._console, self._quick = arguments, console, arguments.quick
        self._effort = throughput.QUICK if self._quick else throughput.FULL

    def _progress(self, text: str) -> None:
        self._console.line(text, "dim" if text.startswith(" ") else "")

    def _record(self, key: str, results: Iterable[Any]) -> list[Any]:
        new = list(results)
        self.found.setdefault(key, []).extend(new)
        return new

    def _values(self, name: str, figures: Iterable[ScaleFigure], title: str = "") -> None:
        show_values(self._console, title or name, self._record(name, figures))

    def failover(self, name: str) -> None:
        times = self._arguments.times or (failover.QUICK_TIMES if self._quick else failover.TIMES)
        results = failover.run(failover.FAULTS, times, self._progress)
        show_failover(self._console, self._record(name, results))

    def rates(self, name: str) -> None:
        show_rates(self._console, self._record("rates", RATES[name](self._effort, self._progress)))

    def rivals(self, _name: str) -> None:
        effort = tuned_comparison.QUICK if self._quick else tuned_comparison.FULL
        show_tuned(
            self._console, self._record("tuned", tuned_comparison.run(effort, self._progress))
        )

    def sale(self, name: str) -> None:
        result = cloud_sale.run(_sale_options(self._arguments, sale_workload.FULL), self._progress)
        self._record(name, [result])
        _show_sale(self._console, result)

    def journal(self, name: str) -> None:
        options = _sale_options(self._arguments, large_journal.FULL)
        title = f"journals with {options.orders:,} orders"
        self._values(name, large_journal.run(options, self._progress), title)

    def request(self, name: str) -> None:
        self._values(name, one_request.measure(), "telemetry overhead")

    def cost(self, name: str) -> None:
        buys = QUICK_COST_BUYS if self._quick else COST_BUYS
        show_costs(self._console, self._record(name, process_costs.measure(buys, self._progress)))

    def overload(self, name: str) -> None:
        rounds = overload.QUICK_ROUNDS if self._quick else overload.ROUNDS
        show_overload(self._console, self._record(name, overload.measure(rounds, self._progress)))
        if self._arguments.plots:
            overload.draw(self.found[name], Path(self._arguments.plots))

    def viewers(self, name: str) -> None:
        self._values(name, viewers.measure(self._progress), "event streams of one frontend")

    def scale(self, name: str) -> None:
        for sales in self._arguments.sales or (scale.QUICK_SALES if self._quick else scale.SALES):
            figures = scale.run(sales, self._effort, self._progress, write_sold_store)
            self._values(name, figures, f"store with {sales:,} sales")
        if self._arguments.plots:
            scale.draw(self.found[name], Path(self._arguments.plots))

    def items(self, name: str) -> None:
        effort = large_catalog.QUICK if self._quick else large_catalog.FULL
        title = f"store with {large_catalog.ITEMS:,} items"
        self._values(name, large_catalog.run(effort, self._progress), title)

    def lasting(self, name: str) -> None:
        durations = lasting_faults.QUICK if self._quick else lasting_faults.FULL
        self._values(name, LASTING[name](durations, self._progress))

    def connections(self, name: str) -> None:
        self._values(name, connections.measure(self._progress, quick=self._quick))

    def expiry(self, name: str) -> None:
        self._values(name, mass_expiry.measure(self._progress, quick=self._quick))

    def https(self, name: str) -> None:
        self._values(name, https.measure(self._progress, quick=self._quick))

    def archive(self, name: str) -> None:
        target = self._arguments.archive
        self._values(name, archiving.measure(self._progress, quick=self._quick, target=target))

    def rush(self, name: str) -> None:
        """Run the ticket rush, and record its result without printing it. `run_bench` prints it
        after writing the JSON file, because reporting a failed check raises an error."""
        self._record(name, [rush.run(_rush_size(self._arguments), self._progress)])


class _Benchmark(NamedTuple):
    run: Callable[[_Run, str], None]
    summary: str
    is_default: bool = False


_BENCHMARKS = {  # in the order in which they run
    "failover": _Benchmark(_Run.failover, "write downtime", is_default=True),
    "cached": _Benchmark(_Run.rates, "lookup throughput", is_default=True),
    "uncached": _Benchmark(_Run.rates, "the same without a cache", is_default=True),
    "buy": _Benchmark(_Run.rates, "purchase throughput", is_default=True),
    "rivals": _Benchmark(_Run.rivals, "comparison with PostgreSQL behind asyncpg and uvicorn"),
    "sale": _Benchmark(
        _Run.sale, "checkouts in a large store and in PostgreSQL, on simulated cloud disks"
    ),
    "journal": _Benchmark(
        _Run.journal,
        "the sale's peak after 10,000,000 orders, with limited memory and reads; needs root",
    ),
    "request": _Benchmark(_Run.request, "telemetry overhead", is_default=True),
    "cost": _Benchmark(_Run.cost, "CPU time per purchase", is_default=True),
    "overload": _Benchmark(_Run.overload, "1 to 512 clients", is_default=True),
    "viewers": _Benchmark(_Run.viewers, "event streams", is_default=True),
    "scale": _Benchmark(_Run.scale, "large stores", is_default=True),
    "items": _Benchmark(_Run.items, "100,000 items and holds", is_default=True),
    "faults": _Benchmark(_Run.lasting, "lasting faults"),
    "busy": _Benchmark(_Run.lasting, "elections on a busy machine"),
    "connections": _Benchmark(_Run.connections, "up to 10,000; needs wrk"),
    "expiry": _Benchmark(_Run.expiry, "100,000 holds at once"),
    "https": _Benchmark(_Run.https, "compared with plain HTTP; needs wrk and openssl"),
    "archive": _Benchmark(_Run.archive, "its cost, and a restore of 1,000,000 orders; needs wrk"),
    "rush": _Benchmark(
        _Run.rush,
        "100,000 buyers for 2,000 tickets, with a leader kill; exits with 1 on a wrong outcome",
    ),
}
PARTS = tuple(name for name, each in _BENCHMARKS.items() if each.is_default)


def _described(names: Iterable[str]) -> str:
    return ", ".join(f"{name} ({_BENCHMARKS[name].summary})" for name in names)


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "bench",
        description="Benchmark temporary stores on this machine. A full run takes about 50 minutes,"
        " or 12 with --quick.",
    )
    parser.add_argument(
        "parts",
        metavar="PART",
        nargs="*",
        help=f"benchmarks to run. By default: {_described(PARTS)}. Only on request:"
        f" {_described(name for name in _BENCHMARKS if name not in PARTS)}",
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
    group = parser.add_argument_group("rush options")
    group.add_argument(
        "--look-first",
        action="store_true",
        help="in the rush, buyers read /v1/availability and order only if enough is left",
    )
    group.add_argument(
        "--buyers",
        type=whole_number(2 * rush.FULL.tickets, 2_000_000),
        metavar="N",
        help="number of buyers in the rush (default: 100,000, or 1,000,000 with --look-first)",
    )
    group.add_argument(
        "--ticket-types",
        type=whole_number(1, 100),
        default=1,
        metavar="N",
        help="in the rush, sell N ticket types that share one hall (default: 1, a single item)",
    )
    group.add_argument(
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
    _add_sale_options(parser)
    parser.set_defaults(run=run_bench)


def _add_sale_options(parser: argparse.ArgumentParser) -> None:
    sale = parser.add_argument_group("sale options")
    for name, (low, high, text) in _SALE_NUMBERS.items():
        full, quick = getattr(sale_workload.FULL, name), getattr(sale_workload.QUICK, name)
        default = f"{full:,}" if full == quick else f"{full:,}, or {quick:,} with --quick"
        sale.add_argument(
            f"--{name.replace('_', '-')}",
            type=whole_number(low, high),
            metavar="N",
            help=f"in the sale, {text} (default: {default})",
        )
    sale.add_argument(
        "--earlier-store",
        metavar="DIR",
        help="keep the sale's generated store in DIR, or reuse it (default: a temporary directory)",
    )


def _sale_options(
    arguments: argparse.Namespace, full: sale_workload.Options
) -> sale_workload.Options:
    names = (*_SALE_NUMBERS, "earlier_store")
    given = {name: value for name, value in vars(arguments).items() if name in names and value}
    defaults = sale_workload.QUICK if arguments.quick else full
    return dataclasses.replace(defaults, **given)


def _show_sale(console: Console, result: sale_results.Result) -> None:
    for table in (sale_tables.figures(result), sale_tables.ratios(result)):
        console.line()
        console.table(*table)
    console.line()
    for text in sale_tables.notes(result):
        console.line(text)


def run_bench(arguments: argparse.Namespace, console: Console) -> int:
    """Run the chosen benchmarks, and print their results. Raises LocalError."""
    if unknown := [part for part in arguments.parts if part not in _BENCHMARKS]:
        raise CommandLineError(
            f"unknown benchmark: {', '.join(unknown)}", f"choose from {', '.join(_BENCHMARKS)}"
        )
    if arguments.plots:
        require_matplotlib()
    run = _Run(arguments, console)
    console.line(f"Machine: {systems_under_test.machine_line()}")
    with stop_signals_interrupt():
        for name, benchmark in _BENCHMARKS.items():
            if name in (arguments.parts or PARTS):
                benchmark.run(run, name)
    if arguments.json:
        _write(Path(arguments.json), run.found, quick=arguments.quick)
    for result in run.found.get("rush", ()):
        _report_rush(console, result, arguments.plots)
    if wrong := [text for each in run.found.get("sale", ()) for text in each.mismatches()]:
        raise LocalError(f"the units sold do not match the checkouts: {'; '.join(wrong)}")
    return 0


def _rush_size(arguments: argparse.Namespace) -> Size:
    size = rush.QUICK if arguments.quick else rush.FULL
    buyers = size.buyers * (rush.LOOK_FIRST_FACTOR if arguments.look_first else 1)
    return dataclasses.replace(
        size,
        buyers=arguments.buyers or buyers,
        types=arguments.ticket_types,
        dashboards=arguments.dashboards,
        look_first=arguments.look_first,
    )


def _report_rush(console: Console, result: rush.Result, plots: str) -> None:
    """Print and plot the result of the ticket rush. Then raise LocalError if one of its checks has
    failed."""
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
        rush_plot.draw(result, Path(plots))
    if failed := [f"{each.name} ({each.detail})" for each in result.checks if not each.passed]:
        raise LocalError(f"the rush failed these checks: {'; '.join(failed)}")


def show_rates(console: Console, figures: Sequence[Figure]) -> None:
    """Print each system's throughput and latency, and its throughput relative to its baseline."""
    console.line()
    header = ("system", "clients", "ratio (range)", "baseline", "req/s", "p50 ms", "failed")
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
    console.table(header, rows)
    console.line()


def show_tuned(console: Console, comparisons: Sequence[Comparison]) -> None:
    """Print the comparison with PostgreSQL behind asyncpg and uvicorn (the "tuned" baseline), and
    the store's CPU time by role."""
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
    """Print the write downtime of each fault, in ms."""
    console.line()
    header = ("write downtime (ms)", "runs", "median", "max", "heartbeats", *GROUPS)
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
    console.table(header, rows)
    console.line()


def _ms(gap: Spread | None) -> str:
    """Format a write downtime, given in seconds, as milliseconds."""
    if gap is None:
        return "-"
    return Spread(gap.median * 1000, gap.low * 1000, gap.high * 1000).text("{:.0f}")


def show_costs(console: Console, costs: list[ProcessCost]) -> None:
    """Print the table of what a purchase costs in each process."""
    console.line()
    header = ("cost per purchase", "clients", "CPU ms", "steps", "events", "syncs", "thread waits")
    rows = []
    for clients in process_costs.CLIENTS:
        for cost in (*costs, process_costs.total(costs, clients)):
            if cost.clients == clients:
                use = cost.usage
                numbers = (use.cpu_ms, use.steps, use.events, use.syncs, use.waits)
                rows.append([cost.process, str(clients), *(f"{each:.2f}" for each in numbers)])
    console.table(header, rows)
    console.line()


def show_overload(console: Console, points: Sequence[LoadPoint]) -> None:
    """Print the throughput, rejections and latency at each number of concurrent clients."""
    console.line()
    header = ("clients", "ratio to peak", "purchases/s", "rejected", "failed", "p50 ms", "p99 ms")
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
    console.table((*header, "generator CPU"), rows)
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
