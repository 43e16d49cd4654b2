"""Whole runs with the real fixtures on a fake cluster: their order, steps and last screen."""

import re
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

import pytest

from emporium_e2e import _summary, checker, cluster, session, workload
from emporium_e2e._summary import IMPOSSIBLE, Result
from emporium_e2e.workload import JobOutcome
from emporium_tools import signals
from emporium_tools.errors import ToolError

TESTS = Path(__file__).parents[1] / "tests"
OWN_STORES = """
import pytest

@pytest.fixture
def prepared(empty):
    {setup}
    yield
    {teardown}

def test_own(prepared):
    {call}

@pytest.mark.parametrize("release", ["old"])
def test_rolling_upgrade_and_rollback(cluster, release):
    pass

@pytest.mark.release
def test_large(empty):
    pass
"""
SHARED_STORE = """
def test_installed(shop):
    pass
"""
AFTER_THE_SCENARIOS = """
def test_afterwards(found):
    pass
"""
CHOSEN = "not exit_code and not rights"
PASSING = ("-k", CHOSEN)


@dataclass
class Ended:
    """A finished run."""

    status: int
    output: str
    page: str

    @property
    def screen(self) -> str:
        return self.output[self.output.rindex("\n", 0, self.output.rindex("Verdict: ")) + 1 :]

    def check(self, *, passed: bool) -> None:
        """The status, the summary and the page agree, and pytest has the last line."""
        verdict = "Verdict: passed" if passed else "Verdict: NOT passed"
        assert (self.status == 0) is passed
        assert verdict in self.screen
        assert verdict in self.page
        assert re.search(r" in [\d.]+s", self.output.splitlines()[-1])
        assert len(self.screen.splitlines()) <= 24
        assert max(map(len, self.screen.splitlines()[1:-1])) <= 100 or not passed


class Fake:
    """Replaces the cluster and the store. Each fake action prints a line, and can fail."""

    def __init__(self, folder: Path, patch: pytest.MonkeyPatch, capsys) -> None:
        self.folder, self.patch, self.capsys = folder, patch, capsys
        self.errors: dict[str, BaseException] = {}
        self.failing = self.trouble = ""
        self.kind = cluster.OWN
        self.reports: list[dict] = []
        patch.setattr(session, "ROOT", folder)
        patch.setattr(session, "OUTPUT", folder)
        patch.setattr(signals, "unwind", lambda: None)
        patch.setattr(sys, "path", [*sys.path])
        patch.setattr(cluster.Machine, "here", lambda: None)
        patch.setattr(cluster, "choose", lambda *_: (self.kind, "fake"))
        patch.setattr(cluster, "build_release_images", lambda _: self.act("build"))
        patch.setattr(session, "circumstances", lambda *_: {})
        patch.setattr(checker, "read_reports", lambda _: self.reports)
        for made in cluster.KINDS.values():
            patch.setattr(made, "prepare", lambda *a, **k: self.prepare(*a, **k))  # noqa: PLW0108
            patch.setattr(made, "down", lambda _: self.act("down"))
            patch.setattr(made, "kubectl", lambda *_: SimpleNamespace())
            patch.setattr(made, "helm", None, raising=False)
        for name in ("make_namespace", "install", "remove_namespace", "keep_evidence"):
            patch.setattr(workload.Shop, name, self.method(name))
        patch.setattr(workload.Shop, "run_job", lambda _, job, show: self.run_job(job, show))

    def method(self, name):
        return lambda shop, **_: self.act(f"{name} {shop.namespace}")

    def act(self, what: str) -> None:
        sys.stdout.write(f"fake {what}\n")
        if what in self.errors:
            raise self.errors[what]

    def prepare(self, made, steps, *, next_images):
        for name in made.planned_steps(next_images=next_images):
            with steps.step(name):
                self.act("prepare")

    def run_job(self, job, show):
        for number in range(job.rounds):
            chosen = [session.SCENARIOS[name] for name in job.names]
            left_out = {each.name: "once" for each in chosen if number and each.fresh_store}
            self.reports.append({"results": [], "left_out": left_out})
            for each in (each for each in chosen if each.name not in left_out):
                show(f"{each.number:2} {each.name}: {each.summary}")
                self.act(f"play {each.name}")
                passed = each.name != self.failing
                verdict = "passed" if passed else "failed"
                show(f"{each.number:2} {each.name}: {verdict}, 1.0 s")
                checks = [{"name": name, "passed": passed, "detail": ""} for name in checker.NEEDED]
                result = {"name": each.name, "verdict": verdict, "checks": checks, "evidence": []}
                self.reports[-1]["results"] += [result | {"figures": {}, "error": "", "seconds": 1}]
        return JobOutcome(0, self.trouble)

    def run(self, *words: str, **code: str) -> Ended:
        """Run pytest. `code` has the statements of one test's `setup`, `call` and `teardown`."""
        tests = self.folder / self.folder.name  # pytest imports each module's name only once
        tests.mkdir()
        for name in ("conftest.py", "test_scenarios.py"):
            shutil.copy(TESTS / name, tests)
        parts = dict.fromkeys(("setup", "call", "teardown"), "pass") | code
        (tests / "test_a.py").write_text(OWN_STORES.format(**parts))
        (tests / "test_install.py").write_text(SHARED_STORE)
        (tests / "test_uninstall.py").write_text(AFTER_THE_SCENARIOS)
        (self.folder / "pytest.ini").write_text("[pytest]\nmarkers = ci\n  release\n")
        options = ["-sq", "-ra", "--import-mode=importlib", "--assert=plain", "--tb=line"]
        options += [
            "--disable-plugin-autoload",
            "-p",
            "pytest_timeout",
            "-p",
            "no:unraisableexception",
        ]
        files = sorted(map(str, tests.glob("test_*.py")), reverse=True)
        status = pytest.main([*files, *options, *(words or PASSING)])
        page = self.folder / session.PAGE
        printed = self.capsys.readouterr()
        return Ended(status, printed.out + printed.err, page.read_text() if page.exists() else "")


@pytest.fixture
def fake(tmp_path_factory, monkeypatch, capsys) -> Fake:
    """A run in which everything passes."""
    return Fake(tmp_path_factory.mktemp("run"), monkeypatch, capsys)


def test_the_scenarios_come_first_and_are_not_disturbed(fake: Fake) -> None:
    """Each verdict precedes the next scenario, and the shared store goes after its last test."""
    output = fake.run().output
    events = [
        *("test_installed: passed", "fake play search", "search: passed", "fake play lookup"),
        *("test_afterwards: passed", "fake remove_namespace emporium-e2e\n"),
    ]
    places = [output.index(each) for each in events]
    assert places == sorted(places)
    assert places[-1] < min(output.index("fake build"), output.index("test_own"))


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        ({}, PASSING),
        ({"E2E_SUITE": "release", "E2E_ROUNDS": "2"}, PASSING),
        ({"E2E_NAMES": "3 21"}, PASSING),
        ({"E2E_KEEP": "1"}, PASSING),
        ({"E2E_SUITE": "ci"}, PASSING),
        ({}, ("-k", "test_own")),
    ],
)
def test_the_steps_count_up_to_their_total(fake: Fake, settings, words) -> None:
    """The total is known at the first step, and no number is left out."""
    for name, value in settings.items():
        fake.patch.setenv(name, value)
    ended = fake.run(*words)
    ended.check(passed=True)
    shown = [(int(n), int(total)) for n, total in re.findall(r"\[(\d+)/(\d+)\]", ended.output)]
    total = shown[0][1]
    assert shown == sorted(shown)
    assert set(shown) == {(n + 1, total) for n in range(total)}


def test_a_passing_run_only_counts_the_tests_of_other_sets(fake: Fake) -> None:
    """None of them is named, or reported as skipped."""
    ended = fake.run()
    assert f"Scenarios: 16 passed, 16 {_summary.LARGER_SUITE}\n" in ended.screen
    assert f"Tests: 4 passed, 1 {_summary.LARGER_SUITE}, " in ended.screen
    assert not re.search("test_large|skipped|could not", ended.output, re.IGNORECASE)


def test_ci_runs_only_the_marked_scenarios(fake: Fake) -> None:
    """The other tests need the marker too."""
    fake.patch.setenv("E2E_SUITE", "ci")
    ended = fake.run()
    assert re.findall(r"fake play (.*)", ended.output) == ["graceful-deletion", "forced-deletion"]
    assert f"Tests: 5 {_summary.LARGER_SUITE}" in ended.screen


def test_names_leave_out_the_tests_with_their_own_stores(fake: Fake) -> None:
    """The tests of the shared store remain."""
    fake.patch.setenv("E2E_NAMES", "21")
    ended = fake.run()
    assert "Scenarios: 1 passed, 31 not selected\nTests: 2 passed, " in ended.screen
    assert "fake build" not in ended.output


def test_what_the_cluster_cannot_run_is_named_with_its_reason(fake: Fake) -> None:
    """A scenario of the larger set is only counted, although this cluster could not run it."""
    fake.kind = cluster.CONTEXT
    ended = fake.run(setup="pytest.skip('requires a ladder')")
    ended.check(passed=True)
    reason = session.not_run().of(cluster.CONTEXT)["node-cut"]
    assert f"26 node-cut: {reason}" in ended.screen
    assert "test_a.py: requires a ladder" in ended.screen
    assert "requires a ladder" in ended.page
    assert "node-crashed" not in ended.screen


@pytest.mark.parametrize("words", [PASSING, ("-k", "test_afterwards")])
def test_a_failed_scenario_is_named(fake: Fake, words) -> None:
    """It fails the run even if its own test is not selected."""
    fake.failing = "node-cut"
    ended = fake.run(*words)
    ended.check(passed=False)
    assert "Scenarios: 15 passed, 1 failed" in ended.screen
    assert ended.screen.count("node-cut") == 1


@pytest.mark.parametrize("part", ["setup", "call", "teardown"])
def test_a_failed_test_or_fixture_is_named(fake: Fake, part: str) -> None:
    """The test counts once, and the later tests run."""
    ended = fake.run(**{part: "raise OSError('broken')"})
    ended.check(passed=False)
    assert "Tests: 3 passed, 1 failed" in ended.screen
    assert re.search("test_a.py::test_own: .*broken", ended.screen)
    assert "broken" in ended.page


@pytest.mark.parametrize(
    ("action", "error", "reason"),
    [
        ("prepare", ToolError("no room", "make room"), "no room"),
        ("install emporium-e2e", ToolError("no room"), "no room"),
        ("play buy", ToolError("no room"), "no room"),
        ("play buy", ValueError("a bug"), "a bug"),
        ("play buy", KeyboardInterrupt(), "interrupted"),
        ("prepare", KeyboardInterrupt(), "interrupted"),
    ],
)
def test_a_run_that_ends_early_says_why(fake: Fake, action, error, reason) -> None:
    """No scenario counts as passed, and the cluster is removed."""
    fake.errors[action] = error
    ended = fake.run()
    ended.check(passed=False)
    assert ended.screen.partition("Report:")[0].count(reason) == 1
    assert reason in ended.page
    assert f"Scenarios: 16 {_summary.UNFINISHED}" in ended.screen
    assert "fake down" in ended.output


def test_an_interrupt_after_the_scenarios_fails_the_run(fake: Fake) -> None:
    """Their verdicts remain."""
    ended = fake.run(call="raise KeyboardInterrupt")
    ended.check(passed=False)
    assert "Scenarios: 16 passed" in ended.screen
    assert f"Tests: 2 passed, 2 {_summary.UNFINISHED}" in ended.screen


def test_trouble_of_the_job_fails_the_run(fake: Fake) -> None:
    """This holds although every scenario has passed."""
    fake.trouble = "the pod is unreachable"
    ended = fake.run()
    ended.check(passed=False)
    assert fake.trouble in ended.screen


def test_a_failed_clean_up_fails_the_run(fake: Fake) -> None:
    """pytest attributes it to the last test, which may be that of a scenario."""
    fake.errors["down"] = ToolError("still mounted")
    ended = fake.run("-k", "graceful")
    ended.check(passed=False)
    assert "still mounted" in ended.screen


@pytest.mark.parametrize("selection", ["no_such_test", "test_large", "test_own"])
def test_a_run_of_nothing_has_not_passed(fake: Fake, selection: str) -> None:
    """pytest alone would exit with 0 when every test is skipped."""
    ended = fake.run("-k", selection, setup="pytest.skip('requires a ladder')")
    ended.check(passed=False)
    assert "nothing ran" in ended.screen


def test_a_refused_run_leaves_the_other_runs_page(fake: Fake) -> None:
    """It gives no verdict either."""
    with session.only_run():
        (fake.folder / session.PAGE).write_text("of the other run")
        ended = fake.run()
    assert ended.status
    assert "another e2e run" in ended.output
    assert "Verdict" not in ended.output
    assert ended.page == "of the other run"


def test_many_long_reasons_fit_the_screen() -> None:
    """The verdict and pytest's closing line take two more lines."""
    tests = [Result(f"{'long' * 40}{n}.py::t", IMPOSSIBLE, f"why {n} " * n) for n in range(1, 40)]
    lines = _summary.lines([], tests, [], dict.fromkeys("abc", "fact"))
    assert len(lines) <= 22
    assert max(map(len, lines)) <= 100
    assert lines[3].endswith("why 1")
