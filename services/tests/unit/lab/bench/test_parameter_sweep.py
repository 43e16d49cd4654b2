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
    ReplicaKill,
    measure,
)
from emporium.lab.report import plots
from emporium.lab.report.customers import LOOKUP, PURCHASE, CustomerReport, CustomerRequest
from emporium.lab.report.parameter_sweep import (
    FASTER,
    INCONCLUSIVE,
    NEGLIGIBLE,
    SLOWER,
    answers,
    csv_rows,
    document,
    draw,
)
from emporium.lab.workload import customers
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.errors import CommandLineError

NOTICED, SAME = 1, 2


def report(lookup_ms: float, *noticed: str) -> CustomerReport:
    """A lookup and a purchase; the latter failed when something was noticed."""
    lookup = CustomerRequest(0, LOOKUP, 0.0, lookup_ms, 200, (), cached=lookup_ms < 3)
    status = 0 if noticed else 200
    purchase = CustomerRequest(0, PURCHASE, 1.5, 40.0, status, noticed)
    orders = 0 if noticed else 1
    return CustomerReport([lookup, purchase], orders, orders, seconds=2.0)


@pytest.fixture
def result() -> ParameterSweepResult:
    """Two probabilities with and without a cache, and one kill."""
    points = [
        MeasuredPoint(cache, p, report(ms))
        for p, times in ((0.0, (1.0, 4.0)), (0.8, (3.0, 4.0)))
        for cache, ms in zip(("frontend", "off"), times, strict=True)
    ]
    equal = Finding("replicas equal", passed=True, detail="3 replicas with 7 orders each")
    return ParameterSweepResult(
        ParameterSweep("toys", "", CustomerSettings(clients=5, tries=1)),
        {"cores": "2"},
        points,
        [ReplicaKill("order-2", led=True, killed_s=0.5, healthy_s=1.0)],
        report(2.0),
        {"frontend": equal},
    )


def test_the_seeds_questions_are_answered_from_the_figures(result: ParameterSweepResult) -> None:
    """Yes and no come from the results, with their numbers."""
    caching, noticed, same = answers(result).values()
    assert caching.startswith(FASTER)
    assert {"50%", "75%", "25%", "100%"} <= set(re.findall(r"\d+%", caching))
    assert sorted(re.findall(r"\d\.\d", caching)) == ["1.0", "2.0", "3.0", "4.0"]
    assert noticed.startswith("No")
    assert same.startswith("Yes") and result.replicas["frontend"].detail in same
    assert result.good


def test_a_cache_may_cost_more_than_it_saves(result: ParameterSweepResult) -> None:
    """The answer says so, and that a small difference is none."""
    plain = [point for point in result.points if point.cache == "off"]
    for own_ms, words in ((6.0, SLOWER), (4.1, NEGLIGIBLE)):
        own = [MeasuredPoint("frontend", point.p, report(own_ms)) for point in plain]
        caching = answers(replace(result, points=[*own, *plain]))["How much does caching help?"]
        assert caching.startswith(words)


def test_few_lookups_with_mixed_times_tell_nothing(result: ParameterSweepResult) -> None:
    """A mean that one slow lookup makes is no answer about caches."""
    times = {"frontend": (4.0, 20.0), "off": (5.0, 7.0)}
    points = [
        MeasuredPoint(cache, p, report(ms))
        for cache, column in times.items()
        for p, ms in zip((0.0, 0.8), column, strict=True)
    ]
    caching = answers(replace(result, points=points))["How much does caching help?"]
    assert caching.startswith(INCONCLUSIVE)


def test_a_noticed_failure_and_unequal_replicas_are_no_good_result(
    result: ParameterSweepResult,
) -> None:
    """Each of them alone spoils it."""
    different = replace(result.replicas["frontend"], passed=False, detail="digest: a, b")
    unequal = replace(result, replicas={"frontend": different})
    assert list(answers(unequal).values())[SAME].startswith(f"NO: {different.detail}")
    noticing = replace(result, during_kills=report(2.0, "503"))
    assert list(answers(noticing).values())[NOTICED].startswith("Yes: 1 x 503")
    assert not unequal.good and not noticing.good


@pytest.mark.slow
def test_the_files_have_every_setting(result: ParameterSweepResult, tmp_path: Path) -> None:
    """The text has the means, and names plots that exist."""
    text = document(result)
    assert "off | 4.0 | 4.0 |" in text
    assert ["off", "0.8", "lookup", "1", "0", *["4.00"] * 5] in list(csv_rows(result))
    pytest.importorskip("matplotlib")
    names = [path.name for path in draw(result, tmp_path)]
    assert {name for name in names if name.endswith(".svg")} == {
        *("toys-latency.svg", "toys-kills.svg"),
    }
    assert all(f"(images/{name})" in text for name in names if name.endswith(".svg"))


@pytest.mark.slow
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
    assert "| 0 | 2.0 | 4.0 | 40.0 | 40.0 | - | - |" in text
    assert "| 4 | - | - | - | - | - | - |" in text


@pytest.mark.parametrize("iterations", [1, 5, 15, 200])
def test_each_client_looks_up_as_often_as_asked(
    iterations: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In all turns together; a turn of none would never end."""
    turns: list[int] = []

    def run(_urls: object, visits: CustomerSettings) -> CustomerReport:
        turns.append(visits.iterations)
        return report(1.0)

    monkeypatch.setattr(customers, "run", run)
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
