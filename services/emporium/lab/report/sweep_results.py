"""The method, tables, plots and answers in the report of a sweep."""

import statistics
from collections.abc import Sequence
from itertools import product

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.parameter_sweep import (
    KILL_P,
    KILL_PAUSE_S,
    MeasuredPoint,
    ParameterSweepResult,
)
from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.report.comparisons import SPREAD, cell, client_cost, ms, sections
from emporium.lab.report.customers import LOOKUP
from emporium.lab.report.document import Block, DataTable, Paragraph, Plot, Section
from emporium.lab.report.sweep_answers import (
    CACHING,
    LOAD,
    NOTICED,
    SAME,
    answers,
    kind_names,
    slowest_during,
)


def experiments(result: ParameterSweepResult, images: str) -> list[Section]:
    """Build a section for each experiment, with its answers at the end. `images` is the relative
    path of the plots, or empty to omit them."""
    answered = answers(result)

    def plot(text: str, name: str) -> list[Plot]:
        return [Plot(text, f"{images}/{result.asked.edition}-{name}.svg")] if images else []

    def below(*questions: str) -> list[Section]:
        return sections({each: answered[each] for each in questions if each in answered})

    columns = [f"p = {p:.0%}" for p in dict.fromkeys(point.p for point in result.points)]
    latency: list[Block] = [
        _method(result),
        _client_cost(result),
        *plot("Latency by trade probability", "latency"),
        DataTable(["Mean latency (ms)", *columns], _latency_rows(result)),
        DataTable(["Rates", *columns], _rate_rows(result)),
        _client_table(result),
        *below(LOAD, CACHING),
    ]
    if not result.kills:
        return [Section("Latency by trade probability", [*latency, *below(SAME)])]
    failures: list[Block] = [
        Paragraph(f"""Order replicas of the store with cache {result.asked.caches[0]} are killed and
            restarted, one at a time. The clients run with p = {KILL_P:.0%}, and pause for
            {KILL_PAUSE_S * 1000:g} ms between lookups."""),
        *plot("Latency during replica failures", "kills"),
        _kill_table(result),
        *below(NOTICED, SAME),
    ]
    return [Section("Latency by trade probability", latency), Section("Replica failures", failures)]


def _method(result: ParameterSweepResult) -> Paragraph:
    asked = result.asked
    text = f"""At each point, {plural(asked.visits.clients, "client")} send
        {plural(asked.visits.iterations, "lookup")} each, divided among {plural(asked.runs, "run")}.
        A trade follows a lookup with probability p, and each client reads its orders back at the
        end of a run to verify them. Unmeasured lookups fill the cache before each run."""
    if asked.cache_items and not asked.frontends:
        items = plural(len(asked.visits.items or asked.items.splitlines()), "item")
        text += f" The clients choose from {items}, and the cache has room for {asked.cache_items}."
    if asked.store_delay_ms:
        text += f""" The simulated storage latency is {asked.store_delay_ms} ms. A purchase pays it
            once, although the Raft toy store's original design delays both its catalog file and its
            order file: here the delay applies to each client request that reaches a replica, not to
            the stock deduction between replicas, and no purchase waits for a CSV file."""
    return Paragraph(f"{text} {SPREAD}")


def _client_cost(result: ParameterSweepResult) -> Paragraph:
    """Uses the point with the most hits, where the client's share is largest."""
    reports = (point.report for point in result.points)
    report = max(reports, key=lambda each: each.cached_share(LOOKUP))
    hits = [each.latency_ms for each in report.requests if each.cached and each.kind == LOOKUP]
    cpu_ms = 1000 * report.cpu_s / len(report.requests)
    return client_cost(cpu_ms, statistics.fmean(hits) if hits else None)


def _latency_rows(result: ParameterSweepResult) -> list[list[str]]:
    return [
        [f"{name}, cache {cache}", *(cell(each.latency(kind)) for each in points)]
        for kind, name in kind_names(result.asked.edition).items()
        for cache, points in result.by_cache.items()
    ]


def _rate_rows(result: ParameterSweepResult) -> list[list[str]]:
    rows = []
    for cache, points in result.by_cache.items():
        reports = [point.report for point in points]
        rates = {
            "requests/s": [point.throughput.text(digits=0) for point in points],
            "success rate": [f"{each.success_rate:.1%}" for each in reports],
            "hit rate": [f"{each.cached_share(LOOKUP):.0%}" for each in reports],
        }
        rows += [[f"{name}, cache {cache}", *cells] for name, cells in rates.items()]
    return rows


def _client_table(result: ParameterSweepResult) -> DataTable:
    names, by_cache = kind_names(result.asked.edition), result.by_cache
    settings = list(product(names, by_cache))
    rows = [
        [str(client), *(_client_ms(by_cache[cache], client, kind) for kind, cache in settings)]
        for client in range(result.asked.visits.clients)
    ]
    columns = [f"{names[kind]}, cache {cache}" for kind, cache in settings]
    return DataTable(["Client (mean ms over all p)", *columns], rows)


def _client_ms(points: Sequence[MeasuredPoint], client: int, kind: str) -> str:
    latencies = [
        request.latency_ms
        for point in points
        for run in point.runs
        for request in run.requests
        if request.status and (request.customer, request.kind) == (client, kind)
    ]
    return f"{statistics.fmean(latencies):.1f}" if latencies else "-"


def _kill_table(result: ParameterSweepResult) -> DataTable:
    rows = []
    for role, led in (("leader", True), ("follower", False)):
        if kills := [kill for kill in result.kills if kill.led == led]:
            absent_s = Repeated.of(kill.healthy_s - kill.killed_s for kill in kills)
            slowest = ms(slowest_during(result, led=led))
            rows.append([role, str(len(kills)), slowest, absent_s.text(" s", 1)])
    head = ["Killed replica", "kills", "slowest request", "restarted and caught up after"]
    return DataTable(head, rows)
