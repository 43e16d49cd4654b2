"""The arithmetic of measurements, and the document and plots made of it."""

import re
from dataclasses import replace
from itertools import chain, product
from pathlib import Path

import pytest

from emporium.cli.commands.lab import bench, evaluate
from emporium.cli.shared.console import Console
from emporium.lab.bench.course.cost_by_tier import (
    BUY,
    LOOK_UP,
    MODES,
    OFF,
    OPERATIONS,
    SERVER,
    Cell,
    CopyLifetime,
    Evaluation,
)
from emporium.lab.bench.faults.failover import FAULTS, FailoverResult, Injection
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.bench.load.overload import LoadPoint
from emporium.lab.bench.load.throughput import Figure, figure
from emporium.lab.bench.measuring import Aim, mean_by_tier, ratios, server_timing, spread
from emporium.lab.bench.systems_under_test import Sample
from emporium.lab.downtime import longest_gap
from emporium.lab.report import evaluation as evaluation_report
from emporium.lab.report import evaluation_plots
from emporium.lab.report.comparisons import FALLS, LESS, MORE, RISES
from emporium.lab.report.evaluation import document, tier_rows
from emporium.lab.report.evaluation_answers import (
    NO_LARGEST,
    on_invalidation,
    on_response_times,
    on_tiers,
    shares,
)
from emporium.lab.workload.latencies import percentile

CLIENTS = (1, 9)


def test_a_spread_is_the_median_with_its_range() -> None:
    """Of an even number of values the median is between the middle ones."""
    found = spread([3.0, 1.0, 2.0, 10.0])
    assert (found.median, found.low, found.high) == (2.5, 1.0, 10.0)
    assert found.text() == "2.50 (1.00-10.00)"
    with pytest.raises(ValueError):
        spread([])


def test_ratios_compare_the_same_round_of_both_sides() -> None:
    """A round in which the machine is slow has the same ratio."""
    assert ratios([10.0, 1.0, 20.0], [20.0, 2.0, 40.0]).text() == "0.50 (0.50-0.50)"


@pytest.mark.parametrize(("above", "below"), [([1.0], [1.0, 2.0]), ([1.0], [0.0])])
def test_ratios_need_both_sides(above: list[float], below: list[float]) -> None:
    """A round without its other system is an error."""
    with pytest.raises(ValueError):
        ratios(above, below)


@pytest.mark.parametrize(("share", "value"), [(0.0, 1), (0.5, 5), (0.9, 9), (0.91, 10), (1.0, 10)])
def test_percentiles_are_measured_values(share: float, value: int) -> None:
    """The percentile is the nearest rank above."""
    assert percentile([float(number) for number in range(10, 0, -1)], share) == value


@pytest.mark.parametrize(
    ("times", "gap"),
    [
        ([], 10.0),  # nothing at all: the whole window
        ([2.0, 12.0, 15.0, 18.0, 25.0], 10.0),  # one that began before the window
        ([9.0, 11.0, 12.0, 13.0], 7.0),  # one that lasts to its end
        ([9.0, 10.5, 14.0, 19.0, 21.0], 5.0),
        ([1.0, 2.0, 30.0], 28.0),  # bounded by the neighbours, not by the window
    ],
)
def test_the_longest_gap_is_bounded_by_successes(times: list[float], gap: float) -> None:
    """A fault in the middle of a gap counts the whole gap."""
    assert longest_gap(times, 10.0, 20.0) == gap


def test_server_timing_is_read_as_the_standard_writes_it() -> None:
    """Durations may be quoted; entries without one are left out."""
    header = 'frontend;dur=1.25, cache;desc="copy";dur="0.5" , miss, order; dur=2, bad;dur=x'
    assert server_timing(header) == {"frontend": 1.25, "cache": 0.5, "order": 2.0}
    assert server_timing("") == {}


def test_tiers_are_averaged_over_the_answers_that_name_them() -> None:
    """An answer from a copy doesn't lower the mean of the catalog."""
    headers = ["frontend;dur=1, catalog;dur=4", "frontend;dur=3"]
    assert mean_by_tier(headers) == {"frontend": 2.0, "catalog": 4.0}


def test_an_aim_is_met_at_its_bound() -> None:
    """An aim is a lower or an upper bound."""
    assert Aim(0.8, ">= 0.8x").verdict(0.8) == ">= 0.8x: met"
    assert Aim(0.8, ">= 0.8x").verdict(0.79) == ">= 0.8x: not met"
    assert Aim(1.0, "<= 1 s", most=True).verdict(1.1) == "<= 1 s: not met"


def test_a_figure_compares_rates_and_counts_failures() -> None:
    """The ratio is that of each round; the latency is that of all rounds."""
    samples = {
        "store": [Sample(1.0, [1.0, 2.0], 1), Sample(2.0, [3.0, 4.0], 0)],
        "bare": [Sample(1.0, [1.0] * 4, 0), Sample(2.0, [1.0] * 8, 0)],
    }
    found: Figure = figure("lookup", samples, ("store", "bare"), 9, Aim(0.8, ">= 0.8x"))
    assert (found.ratio.low, found.ratio.high) == (0.25, 0.5)
    assert (found.latency_ms, found.failed) == (2.0, 1)
    assert found.to_json()["aim"] == ">= 0.8x: not met"


def test_tables_omit_the_targets(capsys: pytest.CaptureFixture[str]) -> None:
    """Only the JSON document has them."""
    aim, samples = Aim(0.8, ">= 0.8x"), {"store": [Sample(1.0, [1.0], 0)]}
    bench.show_rates(Console(), [figure("lookup", samples, ("store", "store"), 9, aim)])
    bench.show_values(Console(), "scale", [ScaleFigure("ratio", 0.25, "x", aim)])
    bench.show_failover(Console(), [FailoverResult(FAULTS[0], (Injection("order-0", 0.1, 0),))])
    bench.show_overload(Console(), [])
    words = capsys.readouterr().out.split()
    assert "0.25" in words
    assert not {"target", "targets", "met"}.intersection(words)


def test_gaps_are_shown_by_role_and_compared_with_both_aims() -> None:
    """A role without an injection has no gap."""
    injections = (
        Injection("catalog-0", 0.5, 3),
        Injection("order-0", 0.1, 0),
        Injection("catalog-1", 3.5, 9),
    )
    result = FailoverResult(FAULTS[0], injections)
    assert result.verdicts == ["median <= 1 s: met", "max <= 3 s: not met"]
    catalog, cache = result.by_role("catalog"), result.by_role("cache")
    assert catalog is not None and catalog.text() == "2.00 (0.50-3.50)"
    assert cache is None


# --- the document ---


def runs(mean_ms: float, spread_ms: float) -> list[float]:
    """Three runs around a mean."""
    return [mean_ms - spread_ms, mean_ms, mean_ms + spread_ms]


def cell(operation: str, mode: str, clients: int, spread_ms: float = 0.25) -> Cell:
    """A cell whose times grow with the clients, and are lower with a cache."""
    behind = {"order": 5.0, "catalog": 3.0} if operation == BUY else {"catalog": 3.0}
    if operation != BUY and mode != OFF:
        behind = {"cache": 2.0} if mode == SERVER else {}
    tiers = {"client": 7.0 + clients - (mode != OFF), "frontend": 6.0, **behind}
    runs_ms = {tier: runs(ms, spread_ms) for tier, ms in tiers.items()}
    return Cell(operation, mode, clients, runs_ms, 0, 0.07)


def invented(spread_ms: float) -> Evaluation:
    """An evaluation whose means do not depend on the spread."""
    cells = tuple(cell(*point, spread_ms) for point in product(OPERATIONS, MODES, CLIENTS))
    steps = {
        "hit": runs(1.0, spread_ms),
        "buy": runs(8.0, spread_ms),
        "after": runs(4.0, spread_ms),
    }
    lifetimes = tuple(CopyLifetime(mode, steps, 1.0, 0.0) for mode in MODES)
    machine = {"cores": "2", "system": "Linux", "python": "CPython 3"}
    return Evaluation(machine, 100, 3, CLIENTS, cells, lifetimes)


@pytest.fixture
def evaluation() -> Evaluation:
    """An evaluation with a small spread."""
    return invented(0.25)


def test_the_document_has_the_terminals_milliseconds(
    evaluation: Evaluation, capsys: pytest.CaptureFixture[str]
) -> None:
    """Each has its spread, and the client's own cost is related to a hit."""
    text = document(evaluation, "images", None)
    assert "| 8.00 (7.75-8.25) | 16.0 (15.8-16.2) |" in text
    assert "| 1.00 (0.75-1.25) | 8.00 (7.75-8.25) | 4.00 (3.75-4.25) | 100% | 0% |" in text
    assert re.search(r"0\.070 ms .* 1% .*7\.00 ms", text)
    evaluate.show(Console(), evaluation)
    latency = re.compile(r"\d+\.\d+")
    assert latency.findall(capsys.readouterr().out) == latency.findall(text)


@pytest.mark.parametrize(("spread_ms", "claimed"), [(0.25, {LESS, MORE, RISES}), (5.0, set())])
def test_no_trend_within_the_spread_is_stated(spread_ms: float, claimed: set[str]) -> None:
    """The same means show trends only with a small spread."""
    found = invented(spread_ms)
    answers = {**on_response_times(found), **on_tiers(found), **on_invalidation(found)}
    words = re.findall(r"\w+", " ".join(chain(*answers.values())))
    assert {LESS, MORE, RISES, FALLS}.intersection(words) == claimed


@pytest.mark.parametrize(("catalog_ms", "is_clear"), [([4, 4, 4], True), ([2, 5, 5], False)])
def test_a_tier_dominates_only_beyond_the_spread(
    catalog_ms: list[float], evaluation: Evaluation, *, is_clear: bool
) -> None:
    """The catalog has the largest mean share in both cases."""
    runs_ms = {"client": [8.0] * 3, "frontend": [6.0] * 3, "catalog": catalog_ms}
    cells = tuple(replace(each, runs_ms=runs_ms) for each in evaluation.cells)
    (search, *_), *_ = on_tiers(replace(evaluation, cells=cells)).values()
    assert (NO_LARGEST not in search) == is_clear


def test_a_clear_difference_at_any_client_count_is_stated(evaluation: Evaluation) -> None:
    """Only the middle count differs from the store without a cache. That is no trend."""
    cells = tuple(
        Cell(name, mode, count, {"client": runs(4 if (mode, count) == (SERVER, 3) else 8, 1)}, 0, 0)
        for name, mode, count in product(OPERATIONS, (SERVER, OFF), (1, 3, 9))
    )
    growth, caching = on_response_times(
        replace(evaluation, clients=(1, 3, 9), cells=cells)
    ).values()
    assert FALLS not in growth[0] and RISES not in growth[0]
    assert all(f"(50%) {LESS} with 3 clients" in each for each in caching)


def test_the_total_overhead_is_an_invalidation_and_a_miss(evaluation: Evaluation) -> None:
    """Each run contributes its own sum."""
    lifetimes = tuple(
        replace(each, runs_ms=each.runs_ms | {"invalidation": [0.5, 0.25, 0.75]})
        for each in evaluation.lifetimes
    )
    (overhead, *_), _ = on_invalidation(replace(evaluation, lifetimes=lifetimes)).values()
    assert "0.50 ms (0.25-0.75)" in overhead and "4.50 ms (4.25-5.00)" in overhead


def test_a_report_without_plots_links_to_none(evaluation: Evaluation) -> None:
    """With --no-plots the image files do not exist."""
    assert "images/" not in document(evaluation, "images", None, plots=False)


def test_the_bench_comes_first_and_has_a_section_of_its_own(evaluation: Evaluation) -> None:
    """The document begins with gaps in milliseconds and purchases a second; ratios, and gaps in
    heartbeats, come later."""
    rate = {
        "comparison": "buy",
        "system": "3 replicas",
        "base": "1 replica",
        "clients": 9,
        "ratio": {"median": 0.75, "low": 0.5, "high": 1.0},
        "aim": "",
    }
    result = FailoverResult(
        FAULTS[0], (Injection("catalog-0", 0.5, 0), Injection("order-0", 1.0, 0))
    )
    point = LoadPoint(9, 370.2, 1.0, 0.0, 0, 22.9, 46.8, 0.1)
    bench = {"rates": [rate], "failover": [result.to_json()], "overload": [point.to_json()]}
    text = document(evaluation, "images", bench)
    first = text.partition("\n## ")[0]
    assert f"| {FAULTS[0].name} | 750 ms | 1,000 ms |" in first
    assert "| 9 | 370 | 23 ms | 47 ms |" in first
    assert "| buy: 3 replicas | 9 | 1 replica | 0.75 (0.50-1.00) |" in text
    assert f"| {FAULTS[0].name} | 2 | 3.0 | 4.0 |" in text


def test_tiers_are_shown_from_the_outside_in() -> None:
    """A tier that no answer names has no row."""
    rows = tier_rows(LOOK_UP, [cell(LOOK_UP, SERVER, 1)])
    means = [(tier, latency.mean) for tier, (latency,) in rows]
    assert means == [("client", 7.0), ("frontend", 6.0), ("cache", 2.0)]


def test_shares_add_up_to_what_the_client_sees() -> None:
    """The share of a tier excludes the tiers behind it."""
    assert {tier: each.mean for tier, each in shares(cell(BUY, OFF, 1)).items()} == {
        "HTTP": 2.0,
        "frontend": 1.0,
        "order": 2.0,
        "catalog": 3.0,
    }
    for operation in OPERATIONS:
        for mode in MODES:
            found = cell(operation, mode, 1)
            assert sum(each.mean for each in shares(found).values()) == found.latency().mean


@pytest.mark.full
def test_plots_are_the_same_for_the_same_figures(evaluation: Evaluation, tmp_path: Path) -> None:
    """They have no date and no random name."""
    pytest.importorskip("matplotlib")
    first = [path.read_bytes() for path in evaluation_plots.draw(evaluation, tmp_path / "a")]
    second = [path.read_bytes() for path in evaluation_plots.draw(evaluation, tmp_path / "b")]
    assert first == second
    text = document(evaluation, "images", None)
    for name in (
        evaluation_report.RESPONSE_PLOT,
        evaluation_report.TIERS_PLOT,
        evaluation_report.COPIES_PLOT,
    ):
        assert f"(images/{name})" in text and (tmp_path / "a" / name).is_file()
