"""The content of the report that `emporium evaluate` generates.

Absolute latencies depend on the machine, so the Markdown report gives them as multiples of a bare
Flask endpoint's latency in the same run. The terminal shows the same tables in milliseconds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any

from emporium.lab.bench.cost_by_tier import (
    BUY,
    FRONTEND,
    LOOK_UP,
    MODES,
    OFF,
    OPERATIONS,
    SERVER,
    Cell,
    Evaluation,
)
from emporium.lab.bench.measuring import Spread
from emporium.lab.report import writer
from emporium.lab.report.document import (
    Block,
    Bullets,
    DataTable,
    Document,
    Included,
    Paragraph,
    Plot,
    Section,
    Span,
)
from emporium.ops.terminal import plural

_Unit = Callable[[float], str]  # formats a latency given in ms
_Row = tuple[str, Sequence[float | None]]

RESPONSE_PLOT, TIERS_PLOT, COPIES_PLOT = "response.svg", "tiers.svg", "copies.svg"
CLIENT, FRONT, CACHE, ORDER, CATALOG = "client", "frontend", "cache", "order", "catalog"
PATHS = {"search": (CATALOG, CACHE), LOOK_UP: (CATALOG, CACHE), BUY: (ORDER, CATALOG)}
"""The tiers behind the frontend, by operation."""
MODE_NAMES = {OFF: "no cache", SERVER: "cache server", FRONTEND: "frontend cache"}
TIER_NAMES = {
    CLIENT: "end to end",
    FRONT: "frontend",
    CACHE: "cache call",
    ORDER: "order call",
    CATALOG: "catalog call",
}
LIMITATIONS = (
    (
        "The load generator shares its cores with the store, so results with many clients also"
        " reflect the machine's capacity. All systems in one column have the same overhead."
    ),
    (
        "Loopback has almost no latency. On a network, each tier adds a round trip, and a"
        " purchase adds another to a majority of the catalog replicas. A hit in the frontend"
        " cache adds none."
    ),
    "The run does not cover multiple machines, slow disks or more clients than the tables show.",
)


def times(value: float) -> str:
    """Format a ratio with two decimal places."""
    return f"{value:.2f}"


def document(
    found: Evaluation,
    images: str,
    bench: Mapping[str, Any] | None,
    sections: Sequence[str] = (),
    *,
    plots: bool = True,
) -> str:
    """Render the evaluation as Markdown. `images` is the relative path of the plots, `bench` is the
    JSON output of `emporium bench`, and `sections` are reports of `emporium sweep`."""

    def relative(ms: float) -> str:
        return times(ms / found.unit_ms)

    def section(title: str, plot: str, blocks: Sequence[Block]) -> Section:
        return Section(title, [*blocks, Plot(title, f"{images}/{plot}")] if plots else blocks)

    machine = found.machine
    blocks: list[Block] = [
        Paragraph(f"""Measured on {machine["cores"]} cores ({machine["system"]},
            {machine["python"]}), shared by all services and the load generator."""),
        *_summary(bench or {}),
        section("Latency by cache mode", RESPONSE_PLOT, _response(found, relative)),
        section("Latency by tier", TIERS_PLOT, _tiers(found, relative)),
        section("Cost of cache invalidation", COPIES_PLOT, _invalidation(found, relative)),
        *_bench(bench or {}),
        *map(Included, sections),
        Section("Limitations", [Bullets(LIMITATIONS)]),
    ]
    return writer.markdown(Document("Evaluation", blocks))


def in_milliseconds(found: Evaluation) -> list[Section]:
    """Build the latency tables for the terminal, in milliseconds instead of ratios."""
    ms = "{:.3f}".format
    tables = [*_tier_tables(found, ms), _table(found, "Baseline", [_baseline(found)], ms)]
    return [
        *(
            Section(each.header[0], [DataTable(["mean ms", *each.header[1:]], each.rows)])
            for each in tables
        ),
        Section("Cache invalidation (median ms, 1 client)", [_invalidation_table(found, ms)]),
    ]


def _table(found: Evaluation, title: str, rows: Sequence[_Row], unit: _Unit) -> DataTable:
    """A table with a column for each number of clients."""
    return DataTable(
        [title, *(plural(count, "client") for count in found.clients)],
        [[name, *("-" if ms is None else unit(ms) for ms in values)] for name, values in rows],
    )


def _cells(found: Evaluation, operation: str, mode: str) -> list[Cell]:
    return [found.cell(operation, mode, count) for count in found.clients]


def _baseline(found: Evaluation) -> _Row:
    return "bare endpoint", [found.bare_ms[count] for count in found.clients]


def _response(found: Evaluation, unit: _Unit) -> list[Block]:
    fewest, most = min(found.clients), max(found.clients)
    clients = ",".join(map(str, found.clients))
    command = f"emporium evaluate --clients {clients} --requests {found.requests}"
    method = f"""Latencies without a unit are multiples of the latency of a bare Flask and gunicorn
        endpoint with {plural(fewest, "client")} in the same run. Each is the mean of
        {found.requests} requests. The systems are measured in alternation, so that background noise
        affects them equally. For milliseconds, see the output of """
    blocks: list[Block] = [Paragraph((method, Span(command, "code"), "."))]
    for operation in OPERATIONS:
        rows: list[_Row] = [
            (MODE_NAMES[mode], [cell.client_ms for cell in _cells(found, operation, mode)])
            for mode in MODES
        ]
        rows += [_baseline(found)] if operation == LOOK_UP else []
        blocks.append(_table(found, f"{operation.capitalize()}, end to end", rows, unit))

    def ratio(operation: str, mode: str, count: int) -> str:
        cached, uncached = (found.cell(operation, each, count).client_ms for each in (mode, OFF))
        return times(cached / uncached)

    lookups = (
        f"""With {plural(count, "client")}, a lookup takes {ratio(LOOK_UP, FRONTEND, count)} times
        the uncached latency with the frontend cache and {ratio(LOOK_UP, SERVER, count)} times with
        the cache server. """
        for count in sorted({fewest, most})
    )
    purchases = f"""With {plural(most, "client")} and the cache server, a purchase takes
        {ratio(BUY, SERVER, most)} times as long as without a cache, including invalidation.
        All reads are linearizable, whether cached or not."""
    return [*blocks, Paragraph((*lookups, purchases))]


def _tiers(found: Evaluation, unit: _Unit) -> list[Block]:
    method = """These tables break down the same requests by their Server-Timing header. Each tier
        includes the tiers that it calls. The catalog call is timed by the frontend for a search or
        lookup, and by the order leader for a purchase. A purchase makes one catalog call, because a
        single log entry decides stock, price and order number. The bookstore's /buy route uses the
        order replicas in rotation. When a follower forwards the request, the extra hop counts as
        order time and the response has no catalog time."""
    return [Paragraph(method), *_tier_tables(found, unit)]


def _tier_tables(found: Evaluation, unit: _Unit) -> Iterator[DataTable]:
    for operation, mode in product(OPERATIONS, MODES):
        cells = _cells(found, operation, mode)
        rows = [(TIER_NAMES[tier], values) for tier, values in tier_rows(operation, cells)]
        table = _table(found, f"{operation.capitalize()}, {MODE_NAMES[mode]}", rows, unit)
        if any(cell.failed for cell in cells):
            failed = ["failed requests", *(str(cell.failed) for cell in cells)]
            table = DataTable(table.header, [*table.rows, failed])
        yield table


def tier_rows(operation: str, cells: Sequence[Cell]) -> list[tuple[str, list[float | None]]]:
    """A row of latencies in ms for each tier that occurs in `cells`, outermost tier first."""
    rows: list[tuple[str, list[float | None]]] = [(CLIENT, [cell.client_ms for cell in cells])]
    for tier in (FRONT, *PATHS[operation]):
        values = [cell.tiers_ms.get(tier) for cell in cells]
        if any(value is not None for value in values):
            rows.append((tier, values))
    return rows


def shares(cell: Cell) -> dict[str, float]:
    """The time spent in each tier in ms, excluding the tiers that it calls."""
    front = cell.tiers_ms.get(FRONT, 0.0)
    alone = {"HTTP": max(0.0, cell.client_ms - front)}
    if cell.operation == BUY:
        order, catalog = cell.tiers_ms.get(ORDER, 0.0), cell.tiers_ms.get(CATALOG, 0.0)
        behind = {ORDER: max(0.0, order - catalog), CATALOG: catalog}
    else:
        behind = {tier: cell.tiers_ms.get(tier, 0.0) for tier in (CACHE, CATALOG)}
    alone[FRONT] = max(0.0, front - sum(behind.values()))
    return {**alone, **{tier: value for tier, value in behind.items() if value > 0}}


def _invalidation(found: Evaluation, unit: _Unit) -> list[Block]:
    uncached, server = found.lifetime(OFF), found.lifetime(SERVER)
    return [
        Paragraph("""One client looks up a cached book, buys it, and looks it up again. The purchase
            invalidates the cache entry before it returns, so the second lookup misses and refills
            the cache. Latencies are medians."""),
        _invalidation_table(found, unit),
        Paragraph(f"""With the cache server, invalidation and measurement noise add
            {unit(server.buy_ms - uncached.buy_ms)} to a purchase. The following miss adds
            {unit(server.after_ms - server.before_ms)} compared with a hit, and
            {unit(server.after_ms - uncached.after_ms)} compared with a store without a cache."""),
    ]


def _invalidation_table(found: Evaluation, unit: _Unit) -> DataTable:
    rows = [
        [
            MODE_NAMES[each.mode],
            *map(unit, (each.before_ms, each.buy_ms, each.after_ms)),
            f"{each.before_copies:.0%}",
            f"{each.after_copies:.0%}",
        ]
        for each in found.lifetimes
    ]
    header = ["Cache", "lookup before", "buy", "lookup after", "hit rate before", "hit rate after"]
    return DataTable(header, rows)


def _summary(bench: Mapping[str, Any]) -> list[DataTable]:
    faults = [
        [each["fault"], *(f"{each['gap_s'][part] * 1000:,.0f} ms" for part in ("median", "high"))]
        for each in bench.get("failover", [])
    ]
    loads = [
        [
            str(each["clients"]),
            f"{each['goodput']:,.0f}",
            *(f"{each[part]:,.0f} ms" for part in ("median_ms", "p99_ms")),
        ]
        for each in bench.get("overload", [])
    ]
    return [
        DataTable(["Write downtime after a leader failure", "median", "max"], faults),
        DataTable(["Clients", "purchases/s", "p50", "p99"], loads),
    ]


def _bench(bench: Mapping[str, Any]) -> Iterator[Section]:
    rates = [
        [
            f"{each['comparison']}: {each['system']}",
            str(each["clients"]),
            each["base"],
            Spread(**each["ratio"]).text(),
        ]
        for each in bench.get("rates", [])
    ]
    faults = [
        [
            each["fault"],
            str(len(each["injections"])),
            f"{each['heartbeats']:.1f}",
            f"{each['heartbeats'] * each['gap_s']['high'] / each['gap_s']['median']:.1f}",
        ]
        for each in bench.get("failover", [])
    ]
    if rates:
        method = "Each ratio is the median over rounds that alternate between the systems."
        table = DataTable(["System", "clients", "baseline", "ratio (range)"], rates)
        yield Section("Relative throughput", [Paragraph(method), table])
    if faults:
        method = """Write downtime is the longest interval in which none of four clients completes
            a purchase, given here in heartbeat intervals. Faults alternate between the catalog
            leader and the order leader."""
        table = DataTable(["Fault", "runs", "median", "max"], faults)
        yield Section("Failover", [Paragraph(method), table])
