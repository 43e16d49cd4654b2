"""Builds the report of `emporium sweep`: tables, plots and conclusions.

The sweep measures latency by cache mode and by `p`, the probability that a customer orders an item
after looking it up. The conclusions answer the evaluation questions of the course assignments.
"""

import math
import shlex
import statistics
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from emporium.core.ops.terminal import plural
from emporium.lab.bench.course.parameter_sweep import NONE, ParameterSweep, ParameterSweepResult
from emporium.lab.report import writer
from emporium.lab.report.customers import (
    KINDS,
    LATENCY_HEAD,
    LOOKUP,
    ORDER,
    CustomerReport,
    latency_rows,
)
from emporium.lab.report.document import Block, Document, Paragraph, Section, Span
from emporium.lab.report.plots import legend_above, save
from emporium.lab.report.sweep_results import measurements

OFF = "off"
IMAGES = "images"
FORMATS = ("svg", "png")
COLOURS = ("#3cb44b", "#9a6324", "#4363d8")
KIND_COLOURS = dict(zip(KINDS, ("#3cb44b", "#f58231", "#4363d8"), strict=True))
_TITLES = {ORDER: "order query"}
FASTER, SLOWER = "Caching helps", "Caching adds latency"
NEGLIGIBLE, INCONCLUSIVE = "The effect is negligible", "The sample is too small"
HARDLY = 0.05
"""Mean latencies that differ by less than this fraction count as equal."""
WINDOW_S = 0.1
"""The plot of latency over time shows the slowest request in each window of this length."""
CSV_HEAD = ("cache", "p", *LATENCY_HEAD)


def mean_ms(report: CustomerReport, kind: str) -> float:
    """The mean response time of one type of request; 0 if there were no such requests."""
    return report.latencies()[kind].mean_ms


def answers(result: ParameterSweepResult) -> dict[str, str]:
    """Map each evaluation question of the course assignments to the answer that `result` gives."""
    found = {"How much does caching help?": _caching(result)}
    if result.during_kills:
        found["Can the clients notice the failures?"] = _noticed(result)
    if result.replicas:
        found["Do all order replicas end with the same database file?"] = _same(result)
    return {question: answer for question, answer in found.items() if answer}


def _caching(result: ParameterSweepResult) -> str:
    """Describe how much lookup latency each cache mode saves, and its hit rate."""
    plain = {point.p: point.report for point in result.points if point.cache == OFF}
    found = []
    for cache in dict.fromkeys(point.cache for point in result.points if point.cache != OFF):
        points = [point for point in result.points if point.cache == cache and point.p in plain]
        if not points:
            continue
        both = [(point.report, plain[point.p]) for point in points]
        times = [(mean_ms(own, LOOKUP), mean_ms(other, LOOKUP)) for own, other in both]
        error = math.hypot(*(_standard_error(reports) for reports in zip(*both, strict=True)))
        own, without = (statistics.fmean(column) for column in zip(*times, strict=True))
        by_p = [
            f"{_saved(*pair)} at p = {point.p:.0%} ({point.report.cached_share(LOOKUP):.0%})"
            for point, pair in zip(points, times, strict=True)
        ]
        found.append(
            f"{_helps(own, without, error)}: with cache mode {cache}, lookups take"
            f" {_saved(own, without)} time ({own:.1f} ms, compared with {without:.1f} ms)."
            f" By trade probability, with the hit rate in parentheses: {', '.join(by_p)}."
            f"{_hits_and_misses([point.report for point in points])}"
        )
    return " ".join(found)


def _lookup_times(reports: Sequence[CustomerReport], *, cached: Sequence[bool]) -> list[float]:
    """The latencies of completed lookups. `cached` selects hits (True), misses (False) or both."""
    return [
        request.latency_ms
        for report in reports
        for request in report.requests
        if request.kind == LOOKUP and request.status and request.cached in cached
    ]


def _standard_error(reports: Sequence[CustomerReport]) -> float:
    """The standard error of the mean lookup latency, in ms."""
    times = _lookup_times(reports, cached=(True, False))
    return statistics.stdev(times) / math.sqrt(len(times)) if len(times) > 1 else math.inf


def _helps(own: float, without: float, error: float) -> str:
    """A short verdict on the mean latency with a cache (`own`) and without a cache (`without`).
    `error` is the standard error of their difference, and a difference below two standard errors
    may be due to chance."""
    small, chance = HARDLY * without, 2 * error
    if abs(own - without) < max(small, chance):
        return NEGLIGIBLE if chance <= small else INCONCLUSIVE
    return FASTER if own < without else SLOWER


def _hits_and_misses(reports: Sequence[CustomerReport]) -> str:
    """A sentence that compares the latency of cache hits and misses; empty unless both occurred."""
    hits, misses = (_lookup_times(reports, cached=(cached,)) for cached in (True, False))
    if not hits or not misses:
        return ""
    hit, miss = statistics.fmean(hits), statistics.fmean(misses)
    return f" On average, a hit took {hit:.1f} ms and a miss took {miss:.1f} ms."


def _saved(own: float, without: float) -> str:
    """The latency with a cache relative to the uncached latency, such as "20% less"."""
    return f"{abs(1 - own / without):.0%} {'less' if own <= without else 'more'}"


def _noticed(result: ParameterSweepResult) -> str:
    report = result.during_kills
    if report is None:
        return ""
    led = sum(kill.led for kill in result.kills)
    slowest = max(request.latency_ms for request in report.requests)
    noticed = ", ".join(f"{times} x {kind}" for kind, times in report.noticed.items())
    return (
        f"{f'Yes: {noticed}' if noticed else 'No'}. During"
        f" {plural(len(result.kills), 'order replica kill')} ({led} of the leader),"
        f" {report.failed} of {plural(len(report.requests), 'request')} failed with"
        f" {plural(result.asked.visits.tries, 'attempt')} each, and {report.verified} of"
        f" {report.orders} orders were verified. The maximum latency was {slowest:.0f} ms."
    )


def _same(result: ParameterSweepResult) -> str:
    same = all(finding.passed for finding in result.replicas.values())
    details = (f"{finding.detail} (cache {cache})" for cache, finding in result.replicas.items())
    return f"{'Yes' if same else 'NO'}: {'; '.join(details)}."


# --- files ---


def document(result: ParameterSweepResult, *, plots: bool = True) -> str:
    """The report as a standalone Markdown section. With `plots`, it embeds the images of `draw`."""
    asked = result.asked
    modes = " and ".join(f"{mode} for the {role} group" for role, mode in asked.group_modes.items())
    setup = f""" on {result.machine["cores"]} cores. The election mode is {modes}."""
    blocks: list[Block] = [
        Paragraph(("Generated by ", Span(_command(asked), "code"), setup)),
        *measurements(result, IMAGES if plots else ""),
        *conclusions(result),
    ]
    title = f"Caching and failures: edition {asked.edition}"
    return writer.markdown(Document("", [Section(title, blocks)]))


def _command(asked: ParameterSweep) -> str:
    """The command line that repeats a sweep."""
    options: dict[str, object] = {"edition": asked.edition}
    if asked.frontends:
        options["frontends"] = ",".join(asked.frontends)
    else:
        options["mode"] = ",".join(f"{role}={mode}" for role, mode in asked.group_modes.items())
        options["cache"] = ",".join(asked.caches)
        options["cache-items"] = asked.cache_items or None
        options["store-delay-ms"] = asked.store_delay_ms or None
        options["kill"] = asked.kill
        options["kills"] = None if asked.kill == NONE else asked.kills
    options["p"] = ",".join(map(str, asked.probabilities))
    options["clients"] = asked.visits.clients
    options["iterations"] = asked.visits.iterations
    options["seed"] = asked.visits.seed
    words = ["emporium", "sweep"]
    for name, value in options.items():
        if value is not None:
            words += [f"--{name}", str(value)]
    return shlex.join(words)


def conclusions(result: ParameterSweepResult) -> list[Section]:
    """Return a report section for each evaluation question, with its answer as the text."""
    return [Section(question, [Paragraph(text)]) for question, text in answers(result).items()]


def figures(result: ParameterSweepResult) -> dict[str, Any]:
    """The result as JSON."""
    killed = result.during_kills
    return {
        "edition": result.asked.edition,
        "modes": result.asked.group_modes,
        "machine": dict(result.machine),
        "visits": asdict(result.asked.visits),
        "points": [
            {"cache": point.cache, "p": point.p, **point.report.figures()}
            for point in result.points
        ],
        "kills": [asdict(kill) for kill in result.kills],
        "during_kills": killed.figures() if killed else None,
        "replicas": {cache: asdict(finding) for cache, finding in result.replicas.items()},
        "answers": answers(result),
    }


def csv_rows(result: ParameterSweepResult) -> Iterator[list[str]]:
    """A row for each measured point and request type, with the columns in `CSV_HEAD`."""
    for point in result.points:
        for row in latency_rows(point.report.latencies()):
            yield [point.cache, str(point.p), *row]


def draw(result: ParameterSweepResult, folder: Path) -> list[Path]:
    """Write the plots as SVG and PNG. Raises LocalError without matplotlib."""
    plots: dict[str, Callable[[Any], Any]] = {"latency": partial(_over_p, result=result)}
    if result.during_kills:
        plots["kills"] = partial(_over_time, result=result)
    names = {
        f"{result.asked.edition}-{name}.{ending}": plot
        for name, plot in plots.items()
        for ending in FORMATS
    }
    return save(names, folder)


def _over_p(pyplot: Any, result: ParameterSweepResult) -> Any:
    figure, axes = pyplot.subplots(1, len(KINDS), sharex=True, figsize=(9, 3), layout="constrained")
    caches = dict.fromkeys(point.cache for point in result.points)
    for axis, kind in zip(axes, KINDS, strict=True):
        for cache, colour in zip(caches, COLOURS, strict=False):
            points = [p for p in result.points if p.cache == cache and mean_ms(p.report, kind)]
            values = [mean_ms(point.report, kind) for point in points]
            shares = [100 * point.p for point in points]
            axis.plot(shares, values, marker="o", color=colour, label=f"cache {cache}")
        axis.set_title(_TITLES.get(kind, kind))
        axis.set_xlabel("trade probability (%)")
        axis.set_ylim(0, 1.1 * axis.get_ylim()[1])  # so that the top markers are not clipped
    axes[0].set_ylabel("mean latency (ms)")
    legend_above(figure, axes[0])
    return figure


def _over_time(pyplot: Any, result: ParameterSweepResult) -> Any:
    figure, axis = pyplot.subplots(figsize=(9, 3), layout="constrained")
    requests = result.during_kills.requests if result.during_kills else []
    for kind, colour in KIND_COLOURS.items():
        slowest: dict[int, float] = {}
        for request in requests:
            if request.kind == kind:
                window = int(request.began_s / WINDOW_S)
                slowest[window] = max(slowest.get(window, 0.0), request.latency_ms)
        times = [window * WINDOW_S for window in slowest]
        label = _TITLES.get(kind, kind)
        axis.plot(times, slowest.values(), ".", markersize=4, color=colour, label=label)
    for number, kill in enumerate(result.kills):
        labels = ("killed", "recovered") if number == 0 else (None, None)
        axis.axvline(kill.killed_s, color="#e6194b", label=labels[0], zorder=0)
        axis.axvline(kill.healthy_s, color="#808080", ls="--", label=labels[1], zorder=0)
        name = f"{kill.name}{' (leader)' if kill.led else ''}"
        top = {"xy": (kill.killed_s, 1), "xycoords": ("data", "axes fraction")}
        axis.annotate(name, xytext=(3, 0), textcoords="offset points", va="top", **top)
    axis.set_ylim(0, 1.15 * axis.get_ylim()[1])  # leaves room for the replicas' names
    axis.set_xlabel("time (s)")
    axis.set_ylabel(f"max latency per {WINDOW_S:g} s (ms)")
    legend_above(figure, axis)
    return figure
