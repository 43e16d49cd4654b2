"""Answers the evaluation questions of the course designs 002 to 004 from a sweep's figures."""

from collections.abc import Iterator, Sequence
from itertools import product
from typing import Final

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.cost_by_tier import OFF
from emporium.lab.bench.course.parameter_sweep import MeasuredPoint, ParameterSweepResult
from emporium.lab.bench.course.repeats import MIN_RUNS, Repeated
from emporium.lab.report.comparisons import (
    FALLS,
    RISES,
    compare,
    differences,
    ms,
    trend,
    versus,
    without_gaps,
)
from emporium.lab.report.customers import (
    KINDS,
    LOOKUP,
    ORDER,
    PURCHASE,
    CustomerReport,
    purchase_name,
)

LOAD: Final = "How do latency and throughput change with p?"
CACHING: Final = "How much does caching help?"
NOTICED: Final = "Can the clients notice the failures?"
SAME: Final = "Do all order replicas end with the same database file?"
UNEQUAL_LOAD: Final = (
    "Order queries never use the cache, so their difference comes from unequal machine load,"
    " which is also part of the other differences."
)
DIGEST: Final = (
    "A replica's digest is a hash of its state, which covers every order. {} is an export of the"
    " confirmed orders in that state. Local replicas write it, and their files are compared too;"
    " pods keep their data only in the database on their volume, so only digests are compared."
)


def kind_names(edition: str) -> dict[str, str]:
    """The name of each type of request."""
    return {LOOKUP: LOOKUP, PURCHASE: purchase_name(edition), ORDER: "order query"}


def answers(result: ParameterSweepResult) -> dict[str, list[str]]:
    """The sentences that answer each question that `result` has figures for."""
    return without_gaps(
        {
            LOAD: list(_load(result)),
            CACHING: list(_caching(result)),
            NOTICED: _noticed(result, result.during_kills) if result.during_kills else [],
            SAME: _same(result) if result.replicas else [],
        }
    )


def _at(point: MeasuredPoint) -> str:
    return f"at p = {point.p:.0%}"


def _load(result: ParameterSweepResult) -> Iterator[str]:
    for cache, points in result.by_cache.items():
        for kind, name in kind_names(result.asked.edition).items():
            series = {_at(each): each.latency(kind) for each in points}
            yield trend(f"With cache {cache}, {name} latency", series)
        series = {_at(each): each.throughput for each in points}
        yield trend(f"With cache {cache}, throughput", series, " requests/s")


def _caching(result: ParameterSweepResult) -> Iterator[str]:
    plain = result.by_cache.get(OFF)
    for cache, points in result.by_cache.items():
        if plain and cache != OFF:
            yield from _one_cache(list(zip(points, plain, strict=True)), result.asked.edition)


def _one_cache(pairs: Sequence[tuple[MeasuredPoint, MeasuredPoint]], edition: str) -> Iterator[str]:
    """Each pair has a point with the cache, and the same point without it."""
    for own, plain in pairs:
        lookups = versus(own.latency(LOOKUP), plain.latency(LOOKUP), "without it")
        yield (
            f"At p = {own.p:.0%}, cache {own.cache} serves {own.report.cached_share(LOOKUP):.0%} of"
            f" the lookups. They take {lookups}."
        )
    first, last = pairs[0], pairs[-1]
    if sign := _savings(*last).compare(_savings(*first)):
        yield (
            f"The share of lookup latency that the cache saves {RISES if sign > 0 else FALLS}"
            f" from p = {first[0].p:.0%} to p = {last[0].p:.0%}."
        )
    for kind in KINDS[1:]:
        yield differences(
            f"Compared with no cache, each {kind_names(edition)[kind]}",
            {_at(own): (own.latency(kind), plain.latency(kind)) for own, plain in pairs},
        )
    if any(compare(own.latency(ORDER), plain.latency(ORDER)) for own, plain in pairs):
        yield UNEQUAL_LOAD


def _savings(own: MeasuredPoint, plain: MeasuredPoint) -> Repeated:
    """The saved fraction for every pairing of two runs. Its range includes zero exactly if the
    latencies' ranges overlap, so that it cannot contradict their comparison."""
    cached, uncached = own.latency(LOOKUP).values, plain.latency(LOOKUP).values
    if min(len(cached), len(uncached)) < MIN_RUNS:
        return Repeated(())
    return Repeated.of(1 - each / other for each, other in product(cached, uncached))


def slowest_during(result: ParameterSweepResult, *, led: bool) -> Repeated:
    """The longest latency during each kill of a leader, or of a follower."""
    return Repeated.of(result.slowest_ms(kill) for kill in result.kills if kill.led == led)


def _noticed(result: ParameterSweepResult, report: CustomerReport) -> list[str]:
    led = sum(kill.led for kill in result.kills)
    noticed = ", ".join(f"{times} x {kind}" for kind, times in report.noticed.items())
    errors = (
        f"{f'Yes: {noticed}' if noticed else 'Not as errors'}. During"
        f" {plural(len(result.kills), 'order replica kill')} ({led} of the leader),"
        f" {report.failed} of {plural(len(report.requests), 'request')} failed with"
        f" {plural(result.asked.visits.tries, 'attempt')} each. In the final check,"
        f" {report.verified} of {report.orders} orders were correct."
    )
    leader, follower = (slowest_during(result, led=each) for each in (True, False))
    if leader and follower:
        delay = f"a leader's kill takes {versus(leader, follower, 'for a follower')}"
    else:
        delay = f"a {'leader' if leader else 'follower'}'s kill takes {ms(leader or follower)}"
    slowest = f"The slowest request during {delay}." if leader or follower else ""
    return [errors, slowest, _undisturbed(result.undisturbed_ms)]


def _undisturbed(latencies_ms: Sequence[float]) -> str:
    if not latencies_ms:
        return ""
    return (
        f"With no replica down, the slowest of {plural(len(latencies_ms), 'request')} in the same"
        f" run takes {ms(Repeated((max(latencies_ms),)))}."
    )


def _same(result: ParameterSweepResult) -> list[str]:
    same = all(finding.passed for finding in result.replicas.values())
    details = (f"{finding.detail} (cache {cache})" for cache, finding in result.replicas.items())
    verdict = f"{'Yes' if same else 'NO'}: {'; '.join(details)}."
    return [verdict, DIGEST.format(result.asked.orders_file)]
