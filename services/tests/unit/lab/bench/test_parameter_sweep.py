"""The texts and plots of `emporium sweep`, from invented figures."""

import io
import json
import re
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from emporium.admin.inspect.findings import Finding
from emporium.cli.commands.lab.sweep import run_parameter_sweep
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.lab.bench.course import parameter_sweep
from emporium.lab.bench.course.parameter_sweep import (
    MeasuredPoint,
    ParameterSweep,
    ParameterSweepResult,
    measure,
)
from emporium.lab.bench.course.replica_kills import ReplicaKill
from emporium.lab.report import plots
from emporium.lab.report.comparisons import FALLS, LESS, MORE, RISES
from emporium.lab.report.customers import LOOKUP, ORDER, PURCHASE, CustomerReport, CustomerRequest
from emporium.lab.report.parameter_sweep import csv_rows, document, draw
from emporium.lab.report.sweep_answers import CACHING, LOAD, NOTICED, SAME, UNEQUAL_LOAD, answers
from emporium.lab.workload import fast_customers
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.errors import CommandLineError


def report(lookup_ms: float, *noticed: str) -> CustomerReport:
    """A lookup and a purchase; the latter failed when something was noticed."""
    lookup = CustomerRequest(0, LOOKUP, 0.0, lookup_ms, 200, (), cached=lookup_ms < 3)
    status = 0 if noticed else 200
    purchase = CustomerRequest(0, PURCHASE, 1.5, 40.0, status, noticed)
    orders = 0 if noticed else 1
    return CustomerReport([lookup, purchase], orders, orders, seconds=2.0, cpu_s=0.0001)


def points(spread_ms: float) -> list[MeasuredPoint]:
    """Two probabilities with and without a cache. The means do not depend on the spread."""
    return [
        MeasuredPoint(cache, p, [report(ms + step * spread_ms) for step in (-1, -1, 2)])
        for p, times in ((0.0, (2.0, 4.0)), (0.8, (3.0, 4.0)))
        for cache, ms in zip(("frontend", "off"), times, strict=True)
    ]


@pytest.fixture
def result() -> ParameterSweepResult:
    """Points with a small spread, and one kill."""
    equal = Finding("replicas equal", passed=True, detail="3 replicas with 7 orders each")
    return ParameterSweepResult(
        ParameterSweep("toys", "", CustomerSettings(clients=5, tries=1)),
        {"cores": "2"},
        points(0.1),
        [ReplicaKill("order-2", led=True, killed_s=0.5, healthy_s=1.0)],
        report(2.0),
        {"frontend": equal},
    )


def claims(sentences: list[str]) -> list[str]:
    """The words that state a difference."""
    return re.findall(rf"\b({LESS}|{MORE}|{RISES}|{FALLS})\b", " ".join(sentences))


def test_the_seeds_questions_are_answered_from_the_figures(result: ParameterSweepResult) -> None:
    """The cache helps at both probabilities, but less at the higher one."""
    found = answers(result)
    assert claims(found[CACHING]) == [LESS, LESS, FALLS]
    assert {"50%", "25%", "100%"} <= set(re.findall(r"\d+%", " ".join(found[CACHING])))
    assert claims(found[LOAD]) == [RISES]
    assert found[NOTICED][0].startswith("No")
    assert found[SAME][0].startswith("Yes") and result.replicas["frontend"].detail in found[SAME][0]
    assert result.good


def test_the_saving_is_stated_once_and_only_beyond_the_spread(result: ParameterSweepResult) -> None:
    """At the higher p, the cache loses in each run, but the ranges overlap."""
    times = {(0.0, "frontend"): (1, 2, 3), (0.0, "off"): (4, 5, 12)}
    times |= {(0.8, "frontend"): (5, 11, 20), (0.8, "off"): (4, 10, 19)}
    found = [MeasuredPoint(cache, p, [*map(report, each)]) for (p, cache), each in times.items()]
    text = " ".join(answers(replace(result, points=found))[CACHING])
    assert claims([text]) == [LESS]
    assert not re.search(r"saves|-\d+%", text)


@pytest.mark.full
def test_no_line_crosses_the_name_of_a_killed_replica(
    result: ParameterSweepResult, monkeypatch
) -> None:
    """The names are outside the area in which lines and points are drawn."""
    pyplot = pytest.importorskip("matplotlib.pyplot")
    monkeypatch.setattr("emporium.lab.report.parameter_sweep.save", lambda found, _: found)
    figure = draw(result, Path())["toys-kills.png"](pyplot)
    figure.canvas.draw()
    names = figure.findobj(lambda each: "order-2" in getattr(each, "get_text", str)())
    boxes = [each.get_window_extent() for each in names if each.get_visible()]
    pyplot.close(figure)
    assert boxes and not any(box.overlaps(figure.axes[0].bbox) for box in boxes)


def test_a_cache_may_cost_more_than_it_saves(result: ParameterSweepResult) -> None:
    """The answer says so."""
    plain = result.by_cache["off"]
    own = [MeasuredPoint("frontend", point.p, [report(6.0)] * 3) for point in plain]
    assert claims(answers(replace(result, points=[*own, *plain]))[CACHING]) == [MORE, MORE]


@pytest.mark.parametrize(("query_ms", "warns"), [(5.0, False), (9.0, True)])
def test_order_queries_reveal_unequal_load(
    query_ms: float, result: ParameterSweepResult, *, warns: bool
) -> None:
    """No cache can make them faster, but stores may be measured at different times."""

    def point(cache: str, ms: float) -> MeasuredPoint:
        requests = [CustomerRequest(0, kind, 0.0, ms, 200, ()) for kind in (LOOKUP, ORDER)]
        return MeasuredPoint(cache, 0.8, [CustomerReport(requests, seconds=1.0)] * 3)

    found = answers(replace(result, points=[point("frontend", 5.0), point("off", query_ms)]))
    assert (UNEQUAL_LOAD in found[CACHING]) == warns


def test_no_trend_within_the_spread_is_stated(result: ParameterSweepResult) -> None:
    """The means are those that show trends with a small spread."""
    assert not claims([document(replace(result, points=points(1.0)))])


@pytest.mark.parametrize(("leader_ms", "claimed"), [((412, 40, 90), []), ((412, 70, 90), [MORE])])
def test_kills_are_compared_by_their_spread(
    leader_ms: tuple[int, ...], claimed: list[str], result: ParameterSweepResult
) -> None:
    """Each kill gets the slowest request that overlaps it, even if that began earlier."""
    slowest = [*leader_ms, 20, 30, 60]
    kills = [ReplicaKill("order-2", n < 3, 10.0 * n + 1, 10.0 * n + 5) for n in range(6)]
    requests = [
        CustomerRequest(0, PURCHASE, kill.killed_s + offset_s, latency_ms, 200, ())
        for kill, ms in zip(kills, slowest, strict=True)
        for offset_s, latency_ms in ((-0.01, ms), (1.0, 2.0), (6.0, 999.0))
    ]
    result = replace(result, kills=kills, during_kills=CustomerReport(requests))
    assert [result.slowest_ms(kill) for kill in kills] == slowest
    assert claims(answers(result)[NOTICED]) == claimed


def test_the_kills_have_a_baseline_from_the_same_run(result: ParameterSweepResult) -> None:
    """It omits the requests that overlap the kill, which lasts from 0.5 s to 1 s."""
    times = ((0.0, 7.0), (0.4, 300.0), (0.9, 200.0), (1.1, 55.0))
    requests = [CustomerRequest(0, PURCHASE, *each, 200, ()) for each in times]
    *_, baseline = answers(replace(result, during_kills=CustomerReport(requests)))[NOTICED]
    assert re.findall(r"\d[\d.]*", baseline) == ["2", "55.0"]
    always_down = replace(result, during_kills=CustomerReport(requests[1:3]))
    assert len(answers(always_down)[NOTICED]) == 2


def test_the_report_has_the_clients_own_cost(result: ParameterSweepResult) -> None:
    """It is related to the hits."""
    assert re.search(r"0\.050 ms .* [23]% .*2\.00 ms", document(result))


def test_a_bazaars_sales_are_no_purchases(result: ParameterSweepResult) -> None:
    """Its customers buy and sell."""
    assert PURCHASE in document(result)
    assert PURCHASE not in document(replace(result, asked=replace(result.asked, edition="stocks")))


def test_a_noticed_failure_and_unequal_replicas_are_no_good_result(
    result: ParameterSweepResult,
) -> None:
    """Each of them alone spoils it."""
    different = replace(result.replicas["frontend"], passed=False, detail="digest: a, b")
    unequal = replace(result, replicas={"frontend": different})
    assert answers(unequal)[SAME][0].startswith(f"NO: {different.detail}")
    noticing = replace(result, during_kills=report(2.0, "503"))
    assert answers(noticing)[NOTICED][0].startswith("Yes: 1 x 503")
    assert not unequal.good and not noticing.good


@pytest.mark.full
def test_the_files_have_every_setting(result: ParameterSweepResult, tmp_path: Path) -> None:
    """The text has the means, and names plots that exist."""
    text = document(result)
    assert "off | 4.00 (3.90-4.20) | 4.00 (3.90-4.20) |" in text
    assert ["off", "0.8", "lookup", "3", "0", "4.00", "3.90", *["4.20"] * 3] in list(
        csv_rows(result)
    )
    pytest.importorskip("matplotlib")
    names = [path.name for path in draw(result, tmp_path)]
    assert {name for name in names if name.endswith(".svg")} == {
        *("toys-latency.svg", "toys-kills.svg"),
    }
    assert all(f"(images/{name})" in text for name in names if name.endswith(".svg"))


@pytest.mark.full
def test_png_files_are_reproducible(tmp_path: Path) -> None:
    """They contain no date or random identifier."""
    pytest.importorskip("matplotlib")
    small = dict.fromkeys(("a.png", "b.png"), lambda pyplot: pyplot.figure(figsize=(1, 1)))
    first, second = plots.save(small, tmp_path)
    assert first.read_bytes() == second.read_bytes()


def test_without_plots_the_text_names_none(result: ParameterSweepResult) -> None:
    """No image is linked."""
    text = document(result, plots=False)
    assert "images/" not in text
    assert "\n\n\n" not in text


@pytest.mark.parametrize(
    "options",
    [
        "",
        "--edition toys --mode order=raft --p 0.125,1 --clients 7 --iterations 3 --seed 5",
        "--mode order=leader --cache off,server --cache-items 2 --store-delay-ms 9 --kills 4",
        "--mode raft --kill none",
    ],
)
def test_the_reports_command_repeats_the_sweep(
    options: str, result: ParameterSweepResult, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It has every argument that affects the measurement, and the report names the modes."""
    sweeps: list[ParameterSweep] = []

    def record(asked: ParameterSweep, _progress: object) -> ParameterSweepResult:
        sweeps.append(asked)
        return replace(result, asked=asked)

    def report_of(words: list[str]) -> str:
        arguments = build_parser("sweep").parse_args([*words, "--no-plots", f"--output={tmp_path}"])
        run_parameter_sweep(arguments, Console(io.StringIO()))
        return (tmp_path / f"{sweeps[-1].edition}.md").read_text("utf-8")

    monkeypatch.setattr(parameter_sweep, "measure", record)
    [command] = re.findall("`emporium (.*?)`", report_of(["sweep", *options.split()]))
    text = report_of(shlex.split(command))
    first, second = sweeps
    assert replace(first, modes=()) == replace(second, modes=())
    mode = re.search("raft|leader|$", options)[0] or "primary-backup"
    assert first.group_modes == second.group_modes
    assert mode in text.replace(command, "")
    assert json.loads(next(tmp_path.glob("*.json")).read_text("utf-8"))["modes"]["order"] == mode


def test_each_client_has_its_own_mean_latencies(result: ParameterSweepResult) -> None:
    """Only client 0 sent requests, and it read no order back."""
    text = document(result)
    assert "| 0 | 2.5 | 4.0 | 40.0 | 40.0 | - | - |" in text
    assert "| 4 | - | - | - | - | - | - |" in text


@pytest.mark.parametrize("iterations", [1, 5, 15, 200])
def test_each_client_looks_up_as_often_as_asked(
    iterations: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In all runs together, besides the warm-up; a run of none would never end."""
    turns: list[int] = []

    def run(_urls: object, settings: CustomerSettings) -> CustomerReport:
        if settings.p:
            turns.append(settings.iterations)
        return report(1.0)

    monkeypatch.setattr(fast_customers, "run", run)
    visits = CustomerSettings(iterations=iterations)
    measure(
        ParameterSweep("toys", "", visits, (0.5,), frontends=("a",), kill="none"),
        lambda _text: None,
    )
    assert sum(turns) == iterations
    assert min(turns) > 0


@pytest.mark.parametrize(
    "words",
    [["--kill", "leader"], ["--cache", "off"], ["--mode", "order=raft"], ["--store-delay-ms", "9"]],
)
def test_a_running_store_keeps_its_processes_and_its_cache(words: list[str]) -> None:
    """The command refuses what it can't do there."""
    arguments = build_parser().parse_args(["sweep", "--frontends", "127.0.0.1:9", *words])
    with pytest.raises(CommandLineError, match=words[0]):
        run_parameter_sweep(arguments, Console())
