"""The method, tables and plots in the report of a sweep."""

import statistics
from collections.abc import Sequence
from itertools import product

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.parameter_sweep import KILL_P, MeasuredPoint, ParameterSweepResult
from emporium.lab.report.customers import KINDS, LOOKUP
from emporium.lab.report.document import Block, DataTable, Paragraph, Plot

PointsByCache = dict[str, list[MeasuredPoint]]


def measurements(result: ParameterSweepResult, images: str) -> list[Block]:
    """Build the blocks that show a sweep's measurements. `images` is the relative path of the
    plots, or empty to omit them."""

    def plot(text: str, name: str) -> list[Plot]:
        return [Plot(text, f"{images}/{result.asked.edition}-{name}.svg")] if images else []

    by_cache: PointsByCache = {}
    for point in result.points:
        by_cache.setdefault(point.cache, []).append(point)
    columns = [f"p = {p:.0%}" for p in dict.fromkeys(point.p for point in result.points)]
    blocks: list[Block] = [
        _method(result),
        *plot("Latency by trade probability", "latency"),
        DataTable(["Mean latency (ms)", *columns], _latency_rows(by_cache)),
        DataTable(["Rates", *columns], _rate_rows(by_cache)),
        _client_table(by_cache, result.asked.visits.clients),
    ]
    if result.kills:
        blocks += [
            Paragraph(f"""Order replicas are then killed with SIGKILL and restarted while the
                clients run with p = {KILL_P:.0%}."""),
            *plot("Latency during replica failures", "kills"),
            _kill_table(result),
        ]
    return blocks


def _method(result: ParameterSweepResult) -> Paragraph:
    asked = result.asked
    text = f"""Each setting runs {plural(asked.visits.clients, "client")} with
        {plural(asked.visits.iterations, "lookup")} per client. A trade follows a lookup with
        probability p, and each client reads its orders back at the end to verify them. The clients
        are threads of one process, and their own work is part of each latency."""
    if asked.cache_items and not asked.frontends:
        items = plural(len(asked.items.splitlines()), "item")
        text += f" The store has {items}, and the cache has room for {asked.cache_items}."
    if asked.store_delay_ms:
        text += f" The simulated storage latency is {asked.store_delay_ms} ms."
    return Paragraph(text)


def _ms(latency_ms: float) -> str:
    return f"{latency_ms:.1f}" if latency_ms else "-"


def _latency_rows(by_cache: PointsByCache) -> list[list[str]]:
    return [
        [f"{kind}, cache {cache}", *(_ms(each.report.latencies()[kind].mean_ms) for each in points)]
        for kind in KINDS
        for cache, points in by_cache.items()
    ]


def _rate_rows(by_cache: PointsByCache) -> list[list[str]]:
    rows = []
    for cache, points in by_cache.items():
        reports = [point.report for point in points]
        rates = {
            "requests/s": [f"{len(each.requests) / each.seconds:,.0f}" for each in reports],
            "success rate": [f"{each.success_rate:.1%}" for each in reports],
            "hit rate": [f"{each.cached_share(LOOKUP):.0%}" for each in reports],
        }
        rows += [[f"{name}, cache {cache}", *cells] for name, cells in rates.items()]
    return rows


def _client_table(by_cache: PointsByCache, clients: int) -> DataTable:
    settings = list(product(KINDS, by_cache))
    rows = [
        [str(client), *(_client_ms(by_cache[cache], client, kind) for kind, cache in settings)]
        for client in range(clients)
    ]
    columns = [f"{kind}, cache {cache}" for kind, cache in settings]
    return DataTable(["Client (mean ms over all p)", *columns], rows)


def _client_ms(points: Sequence[MeasuredPoint], client: int, kind: str) -> str:
    latencies = [
        request.latency_ms
        for point in points
        for request in point.report.requests
        if request.status and (request.customer, request.kind) == (client, kind)
    ]
    return _ms(statistics.fmean(latencies) if latencies else 0.0)


def _kill_table(result: ParameterSweepResult) -> DataTable:
    rows = [
        [
            kill.name,
            "leader" if kill.led else "follower",
            f"{(kill.healthy_s - kill.killed_s) * 1000:,.0f} ms",
        ]
        for kill in result.kills
    ]
    return DataTable(["Killed replica", "role", "restarted and caught up after"], rows)
