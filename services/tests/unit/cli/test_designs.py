"""`make designs`: its verdict and report, with invented steps and measurements."""

import io
import signal
from base64 import b64encode
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from emporium.admin.inspect.findings import Finding
from emporium.admin.local_store.design_layout import DesignLayout
from emporium.cli.commands.lab import scenarios
from emporium.cli.designs import fault_tolerance, steps, tests_step, unit_tests
from emporium.cli.designs.__main__ import main, run
from emporium.cli.designs.placement import OnMachines, Placement
from emporium.cli.designs.plan import DESIGNS, Design
from emporium.cli.designs.report import DesignsReport
from emporium.cli.designs.sites import SiteError, ThisMachine
from emporium.cli.designs.steps import Outcome, Step
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.cli.up.arguments import requested_store
from emporium.editions.design_names import NUMBERS
from emporium.lab.bench.course.cost_by_tier import Cell, CopyLifetime, Evaluation
from emporium.lab.bench.course.parameter_sweep import (
    MeasuredPoint,
    ParameterSweep,
    ParameterSweepResult,
)
from emporium.lab.bench.course.replica_kills import ReplicaKill
from emporium.lab.report.customers import LOOKUP, CustomerReport, CustomerRequest
from emporium.lab.report.document import Paragraph, Plot
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.folder import StoreFolder

GOOD, BAD = Finding("good", passed=True, detail=""), Finding("bad", passed=False, detail="broken")


def passes(design: str, output: Path, *_: object) -> Outcome:
    """A step that writes a file and passes."""
    (output / design / "images").mkdir(parents=True, exist_ok=True)
    (output / design / "images" / "plot.svg").write_text("<svg/>")
    plot = Plot("plot", f"{design}/images/plot.svg")
    return Outcome([GOOD], [Paragraph(f"results of {design}"), plot])


def crashes(*_: object) -> Outcome:
    """A step with a bug."""
    raise KeyError("<broken>")


def interrupted(*_: object) -> Outcome:
    """A step during which the run is told to stop."""
    signal.raise_signal(signal.SIGTERM)
    return Outcome([GOOD])


def run_with(first, output: Path) -> tuple[int, str, str]:
    """Run the step `first`, and then a design that passes. Returns the exit code, the console's
    text and the Markdown report."""
    designs = [
        Design(
            "bookstore",
            [Step("First", first)],
            [OnMachines("on several machines", lambda _: False, "a cluster")],
        ),
        Design("toy-store", [Step("Second", passes)]),
    ]
    stream = io.StringIO()
    code = run(designs, output, Console(stream), ThisMachine())
    return code, stream.getvalue(), (output / "report.md").read_text("utf-8")


def test_one_report_has_every_design(tmp_path: Path) -> None:
    """It lists what was not run, and the console counts the steps."""
    code, shown, report = run_with(passes, tmp_path)
    assert code == 0 and "Verdict: passed" in report
    assert "1 of 2" in shown and "2 of 2" in shown
    for text in (report, (tmp_path / "report.html").read_text("utf-8")):
        assert "results of bookstore" in text and "results of toy-store" in text
        assert "several machines" in text


@pytest.mark.parametrize(
    ("step", "reason"),
    [
        (lambda *_: Outcome([GOOD, BAD]), "broken"),
        (crashes, "broken"),
        (lambda *_: Outcome([]), ""),
    ],
    ids=["failed check", "crash", "no check"],
)
def test_a_bad_step_fails_the_run_but_not_the_others(step, reason: str, tmp_path: Path) -> None:
    """Nothing remains of that step's earlier, good result."""
    run_with(passes, tmp_path)
    code, shown, report = run_with(step, tmp_path)
    assert code == 1 and "Verdict: NOT passed" in report
    assert reason in shown and reason in report
    assert "results of toy-store" in report and "results of bookstore" not in report
    assert not (tmp_path / "bookstore" / "images" / "plot.svg").exists()
    assert "<broken>" not in (tmp_path / "report.html").read_text("utf-8")


def test_an_interrupted_run_does_not_show_the_earlier_one(tmp_path: Path) -> None:
    """The remaining steps do not run. A user's file stays, as does the earlier page with its
    plots."""
    run_with(passes, tmp_path)
    (tmp_path / "bookstore" / "server.py").touch()
    code, _, report = run_with(interrupted, tmp_path)
    assert code == 130 and "Verdict: NOT passed" in report
    assert "results of" not in report
    files = {each.name for each in tmp_path.rglob("*") if each.is_file()}
    (earlier,) = files - {"server.py", "report.html", "report.md"}
    assert len(files) == 4
    page = (tmp_path / earlier).read_text("utf-8")
    assert "results of bookstore" in page and b64encode(b"<svg/>").decode() in page


def test_an_unusable_site_ends_the_run(tmp_path: Path) -> None:
    """Each further step would wait for the same failure."""

    def cannot_install(*_: object) -> Outcome:
        raise SiteError("no storage class")

    code, shown, report = run_with(cannot_install, tmp_path)
    assert code == 1 and "no storage class" in shown and "no storage class" in report
    assert "results of toy-store" not in report


def nodes(**roles: str) -> dict[str, list[str]]:
    """Each word has the nodes of one process, as letters."""
    return {"client": ["a"]} | {
        f"{role}-{number}": list(word)
        for role, words in roles.items()
        for number, word in enumerate(words.split())
    }


THREE = nodes(frontend="a", catalog="b", order="c")
SIX = nodes(catalog="a b c", order="d e f")


@pytest.mark.parametrize(
    ("design", "placement", "not_run"),
    [
        ("bookstore", Placement(), ["Test 5", "EC2"]),
        ("bookstore", Placement(THREE), ["EC2"]),
        ("bookstore", Placement(nodes(frontend="a", catalog="b", order="b")), ["Test 5", "EC2"]),
        ("bookstore", Placement(nodes(frontend="ab", catalog="b", order="c")), ["Test 5", "EC2"]),
        ("bookstore", Placement(THREE, {"off": THREE}, frozenset("ab")), ["EC2"]),
        ("bookstore", Placement(THREE, {"off": THREE}, frozenset("abc")), []),
        ("replicated-bookstore", Placement(SIX), ["Test 9", "EC2"]),
        ("replicated-bookstore", Placement(SIX, ec2=frozenset("abcde")), ["Test 9", "EC2"]),
        ("replicated-bookstore", Placement(SIX, ec2=frozenset("abcdef")), ["latencies"]),
        (
            "replicated-bookstore",
            Placement(nodes(catalog="a b c", order="a b c"), ec2=frozenset("abc")),
            ["every", "Test 9", "EC2"],
        ),
        (
            "replicated-bookstore",
            Placement(nodes(catalog="a b c", order="a b b")),
            ["different nodes", "every", "Test 9", "EC2"],
        ),
        ("toy-store", Placement(nodes(catalog="b", order="b b b")), ["several"]),
        ("toy-store", Placement(nodes(catalog="b", order="b b c")), []),
    ],
)
def test_several_machines_are_covered_only_by_different_nodes(
    design: str, placement: Placement, not_run: list[str], tmp_path: Path, monkeypatch
) -> None:
    """The client's node does not count. The report names the nodes."""
    monkeypatch.setattr(ThisMachine, "placement", lambda *_: placement)
    chosen = [each for each in DESIGNS if each.name == design]
    DesignsReport(chosen, ThisMachine()).write(tmp_path)
    ran, _, rest = (tmp_path / "report.md").read_text("utf-8").partition("Not run")
    lines = [line for line in rest.strip().splitlines() if "own machine" not in line]
    assert all(word in line for word, line in zip(not_run, lines, strict=True))
    assert "test 9" not in ran or "Test 9" not in not_run
    assert all(f"| {name} | {', '.join(each)} |" in ran for name, each in placement.tests.items())


@pytest.mark.parametrize("design", ["bookstore", "replicated-bookstore", "stock-bazaar"])
@pytest.mark.parametrize(
    ("placement", "instead"),
    [(Placement(), "store's machine"), (Placement(THREE, {"off": THREE}, frozenset("abc")), "pod")],
)
def test_clients_outside_aws_are_not_run(design, placement, instead, tmp_path, monkeypatch) -> None:
    """Not even on EC2. The report says where the clients ran."""
    monkeypatch.setattr(ThisMachine, "placement", lambda *_: placement)
    DesignsReport([each for each in DESIGNS if each.name == design], ThisMachine()).write(tmp_path)
    not_run = (tmp_path / "report.md").read_text("utf-8").partition("Not run")[2]
    (line,) = (each for each in not_run.splitlines() if "own machine" in each)
    assert instead in line


def test_fault_tolerance_is_shown_only_by_passed_tests() -> None:
    """Here, a backup's recovery has failed."""
    checks = [Finding(f"{number} test", number != 8, "") for number in (*range(1, 9), 48)]
    assert [each.partition(":")[0] for each in fault_tolerance.answer(checks)] == [
        "Yes",
        "NO",
        "Yes",
    ]


@pytest.mark.full
def test_a_component_passes_only_if_its_unit_tests_ran_and_passed(
    tmp_path: Path, monkeypatch
) -> None:
    """A skipped test proves nothing, and neither does a file without tests."""
    bodies = {"good": "pass", "bad": "assert 0", "skipped": "__import__('pytest').skip()"}
    for name, body in bodies.items():
        (tmp_path / f"test_{name}.py").write_text(f"def test_it(): {body}")
    (tmp_path / "test_empty.py").touch()
    components = {name: (f"test_{name}.py",) for name in (*bodies, "empty")}
    monkeypatch.setattr(unit_tests, "TESTS", tmp_path)
    monkeypatch.setattr(unit_tests, "COMPONENTS", components)
    outcome = unit_tests.run("", tmp_path, Console(), ThisMachine())
    assert [each.passed for each in outcome.checks] == [True, False, False, False]


def test_the_components_unit_tests_exist() -> None:
    """A renamed file would otherwise fail only `make designs`."""
    files = [file for each in unit_tests.COMPONENTS.values() for file in each]
    assert all((unit_tests.TESTS / file).is_file() for file in files)


def test_a_number_selects_its_design(tmp_path: Path, monkeypatch) -> None:
    """As it does for `make up`."""
    chosen = []
    monkeypatch.setattr("emporium.cli.designs.__main__.run", lambda found, *_: chosen.extend(found))
    main(["--like", "004", "toy-store", "000", f"--output={tmp_path}"])
    assert [design.name for design in chosen] == ["toy-store", "replicated-bookstore"]


def test_an_unknown_design_is_rejected_with_the_choices(tmp_path: Path, capsys) -> None:
    """Every named design is a choice."""
    with pytest.raises(SystemExit):
        main(["--like", "toys", "--output", str(tmp_path)])
    assert "raft-toy-store" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())
    assert {design.name for design in DESIGNS} == set(NUMBERS)


@pytest.mark.parametrize("design", NUMBERS)
def test_a_design_is_measured_as_up_starts_it(design: str, tmp_path: Path) -> None:
    """Its processes, cache, modes and settings are the same."""
    arguments = build_parser("up").parse_args(["up", "--like", design])
    plan, layout = requested_store(arguments, StoreFolder(tmp_path)).plan, DesignLayout.of(design)
    assert Counter(each.role for each in plan.endpoints if each.role != "cache") == layout.counts
    assert (plan.edition, plan.cache_mode) == (layout.edition.name, layout.cache_mode)
    assert plan.modes() == {"catalog": "primary-backup"} | layout.modes
    assert {each for each in plan.settings if not each[0].endswith("_MODE")} == {*layout.settings}


@pytest.mark.parametrize(
    ("changes", "left_out", "passed"),
    [
        ({}, {}, True),
        ({"checks": [BAD]}, {}, False),
        ({"evidence": [BAD]}, {}, False),
        ({"error": "broken"}, {}, False),
        ({}, {"race": "broken"}, False),
    ],
)
def test_tests_pass_only_if_each_scenario_ran_and_passed(
    changes: dict, left_out: dict, tmp_path: Path, monkeypatch, *, passed: bool
) -> None:
    """A failure comes with its reason."""
    result = replace(ScenarioResult(3, "buy", "Buy a book.", [GOOD]), **changes)

    def write_report(arguments, _console) -> None:
        report = Report("", [result], left_out=left_out)
        report.write(Path(arguments.output) / "scenarios", "scenarios")

    monkeypatch.setattr(scenarios, "run_scenarios", write_report)
    outcome = tests_step.run("bookstore", tmp_path, Console(), ThisMachine(), ["3-4"])
    assert outcome.passed == passed
    assert all("broken" in check.detail for check in outcome.checks if not check.passed)


@pytest.mark.parametrize(
    ("failed", "changes", "passed"),
    [
        (0, {}, True),
        (1, {}, False),
        (0, {"failed": 1}, False),
        (0, {"before_copies": 0.0}, False),
        (0, {"after_copies": 0.01}, False),
    ],
)
def test_response_times_need_responses_and_invalidation(
    failed: int, changes: dict, *, passed: bool
) -> None:
    """A failed request, an unused cache and a stale hit each fail the step."""
    cycle = replace(CopyLifetime("server", {}, 1.0, 0.0), **changes)
    found = Evaluation({}, 8, 1, (1,), (Cell("buy", "server", 1, {}, failed, 0.0),), (cycle,))
    assert Outcome(steps.evaluation_checks(found)).passed == passed


HIT = CustomerRequest(0, LOOKUP, 0.0, 1.0, 200, (), cached=True)
CLIENTS = CustomerReport([HIT], orders=2, verified=2)
KILL = ReplicaKill("order-2", led=True, killed_s=1.0, healthy_s=2.0)


@pytest.mark.parametrize(
    "changes",
    [
        {"during_kills": replace(CLIENTS, requests=[replace(HIT, status=0, noticed=("503",))])},
        {"during_kills": replace(CLIENTS, mismatches=["another order"])},
        {"during_kills": replace(CLIENTS, verified=1)},
        {"replicas": {"frontend": BAD}},
        {"kills": [replace(KILL, led=False)]},
        {"kills": [replace(KILL, cause="silence"), replace(KILL, cause="shutdown")]},
        {"points": [MeasuredPoint("frontend", 0, [CustomerReport([replace(HIT, cached=False)])])]},
    ],
)
def test_each_fault_of_a_sweep_fails_one_check(changes: dict) -> None:
    """Without the fault, all checks pass."""
    asked = ParameterSweep("toys", "", CustomerSettings())
    points = [MeasuredPoint("frontend", 0, [CLIENTS])]
    result = ParameterSweepResult(asked, {}, points, [KILL], CLIENTS, {"frontend": GOOD})
    assert Outcome(steps.sweep_checks(result)).passed
    assert sum(not each.passed for each in steps.sweep_checks(replace(result, **changes))) == 1


@pytest.mark.parametrize(("cause", "judged"), [("silence", True), ("", False)])
def test_a_sweep_rules_out_a_handover_only_by_its_cause(cause: str, *, judged: bool) -> None:
    """The store's log level may hide the cause."""
    asked = ParameterSweep("toys", "", CustomerSettings())
    points = [MeasuredPoint("frontend", 0, [CLIENTS])]
    kills = [replace(KILL, cause="silence"), replace(KILL, cause=cause)]
    checks = steps.sweep_checks(ParameterSweepResult(asked, {}, points, kills, CLIENTS, {}))
    assert Outcome(checks).passed
    assert (steps.NO_HANDOVER in [each.name for each in checks]) == judged
