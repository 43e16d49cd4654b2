"""pytest's part in a run: it selects and orders the tests, plans the steps, and gives the verdict.

A test's fixtures say what it needs. `shop` is the shared store, and `found` is the result of the
scenarios on it. Any other test installs its own store.
"""

import contextlib
import os
import time
from collections.abc import Generator, Iterator, Sequence
from dataclasses import astuple, replace
from pathlib import Path
from typing import Final

import pytest

from emporium_e2e import _summary
from emporium_e2e import session as e2e
from emporium_e2e._summary import IMPOSSIBLE, LARGER_SUITE, NOT_SELECTED, UNFINISHED, Result
from emporium_e2e.checker import FAILED, NOT_RUN, PASSED
from emporium_e2e.cluster import OUTPUT, ROOT, Cluster
from emporium_e2e.settings import CI, FULL, RELEASE, SUITES, Settings
from emporium_e2e.steps import Steps
from emporium_e2e.workload import JobOutcome
from emporium_tools import signals
from emporium_tools.errors import ToolError

INSTALL: Final = "install the shared store"
REMOVE: Final = "remove the shared store"
CLEAN_UP: Final = "clean up"
SCENARIO_TEST: Final = "test_scenario["


def uses(item: pytest.Item, fixture: str) -> bool:
    """Whether a test needs a fixture, directly or through another."""
    return isinstance(item, pytest.Function) and fixture in item.fixturenames


def _suite(item: pytest.Item) -> str:
    """The smallest suite that has this test."""
    return next((each for each in (RELEASE, CI) if item.get_closest_marker(each)), FULL)


def _name(node_id: str) -> str:
    path, _, function = node_id.partition("::")
    return f"{Path(path).name}::{function}"


def _scenario(node_id: str) -> str:
    """The scenario whose verdict a test only repeats, or an empty string."""
    return node_id.partition(f"::{SCENARIO_TEST}")[2].removesuffix("]")


def _reason(report: pytest.TestReport) -> str:
    """Why a test has failed or was skipped."""
    if isinstance(report.longrepr, tuple):
        return report.longrepr[2].removeprefix("Skipped: ")
    crash = getattr(report.longrepr, "reprcrash", None)
    text = str(crash.message if crash else report.longrepr or "").strip().partition("\n")[0]
    text = text.removeprefix(f"{ToolError.__module__}.")
    return text if report.when == "call" else f"in {report.when}: {text}"


@contextlib.contextmanager
def _refusal() -> Iterator[None]:
    try:
        yield
    except ToolError as error:
        raise pytest.UsageError(f"e2e: {error}") from error


class Run:
    """The plugin. The fixtures take the settings, the cluster and the steps from it."""

    settings: Settings
    cluster: Cluster

    def __init__(self) -> None:
        """Begin without a plan."""
        self.steps = Steps()
        self.found = e2e.RunResult(JobOutcome(), {}, [], {}, self.steps)
        self.next_images = False
        self._of_ci: tuple[str, ...] = ()  # the scenarios, if this is CI's run
        self._planned: list[str] = []  # the scenarios
        self._tests: dict[str, Result] = {}
        self._problems: list[str] = []
        self._began = self._test_began = time.monotonic()
        self._current = ""
        self._has_report = False
        self._last_screen: list[str] = []
        self._passed = False

    # --- before the run ---

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(
        self, config: pytest.Config, items: list[pytest.Item]
    ) -> None:
        """Leave out the tests of larger suites, and begin with those of the shared store. These
        depend on the alphabetical order of their files."""
        with _refusal():
            self.settings = e2e.read(os.environ)
        if self.settings.suite == CI:
            marked = (_scenario(item.nodeid) for item in items if _suite(item) == CI)
            self._of_ci = tuple(filter(None, marked))
        left_out = {item: word for item in items if (word := self._left_out(item))}
        config.hook.pytest_deselected(items=list(left_out))
        for item, word in left_out.items():
            self._record(item.nodeid, word)
        kept = [item for item in items if item not in left_out]
        items[:] = sorted(kept, key=lambda item: (not uses(item, "shop"), item.path))
        for item in items:
            self._record(item.nodeid, UNFINISHED)
            # Every wait has its own deadline, and pytest's limit would leave faults in place.
            item.add_marker(pytest.mark.timeout(0))

    @property
    def job_settings(self) -> Settings:
        """The settings of the scenario job, which CI limits to its scenarios."""
        return replace(self.settings, names=self.settings.names or self._of_ci)

    def pytest_deselected(self, items: Sequence[pytest.Item]) -> None:
        """Count the tests that `-m` and `-k` leave out."""
        for item in items:
            self._record(item.nodeid, NOT_SELECTED)

    def _left_out(self, item: pytest.Item) -> str:
        if scenario := _scenario(item.nodeid):
            return self._scenario_left_out(scenario)
        if self.settings.names and not uses(item, "shop"):
            return NOT_SELECTED
        larger = SUITES.index(_suite(item)) > SUITES.index(self.settings.suite)
        return LARGER_SUITE if larger else ""

    def _scenario_left_out(self, name: str) -> str:
        if name not in e2e.excused_scenarios(self.job_settings, kind=""):
            return ""
        return NOT_SELECTED if self.settings.names else LARGER_SUITE

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> None:
        """Become the only run, choose the cluster and plan the steps."""
        if session.config.option.collectonly:
            return
        signals.unwind()
        lock = contextlib.ExitStack()
        session.config.add_cleanup(lock.close)
        with _refusal():
            lock.enter_context(e2e.only_run())
            self.cluster = e2e.choose_cluster(self.settings)
            if any(uses(item, "found") for item in session.items):
                self._planned = e2e.scenarios_of(self.job_settings, self.cluster.kind)
        self._has_report = True
        self.next_images = e2e.NEXT in self._planned
        self.steps.plan = self._plan(session.items)

    def _plan(self, items: Sequence[pytest.Item]) -> list[str]:
        before = {
            "shop": [INSTALL],
            "found": e2e.scenario_steps(self._planned, self.settings.rounds),
        }
        shared = any(uses(item, "shop") for item in items)
        removal = [REMOVE] if shared and not self.settings.keep else []
        plan = self.cluster.planned_steps(next_images=self.next_images)
        for item in items:
            for fixture in [each for each in before if uses(item, each)]:
                plan += before.pop(fixture)
            if removal and not uses(item, "shop"):
                plan.append(removal.pop())
            if not _scenario(item.nodeid):
                plan.append(_name(item.nodeid))
        return [*plan, CLEAN_UP]

    # --- during the run ---

    def begin_test(self, node_id: str) -> None:
        """Report the start of a test, once the fixtures of the session are ready."""
        if not _scenario(node_id) and node_id != self._current:
            self._current, self._test_began = node_id, time.monotonic()
            self.steps.reach(_name(node_id))
            self.steps.report(f"{_name(node_id)} ...")

    @contextlib.contextmanager
    def ending_on_error(self, session: pytest.Session) -> Iterator[None]:
        """End the run after a ToolError. `pytest.exit` would print below pytest's closing line."""
        try:
            yield
        except ToolError as error:
            self._problems.append(f"the run ended early: {error}")
            session.shouldfail = "the run ended early"
            raise pytest.fail.Exception(f"e2e: {error}", pytrace=False) from None

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record and print a test's result. A failed teardown fails a test that has passed."""
        if report.when != "call" and report.passed:
            return
        if self._problems and report.when == "setup":  # `ending_on_error` has the reason
            return
        name = _name(report.nodeid)
        if _scenario(report.nodeid):
            if report.failed and report.when != "call":
                self._problems.append(f"{name}: {_reason(report)}")
            return
        word = PASSED if report.passed else FAILED if report.failed else IMPOSSIBLE
        why = "" if report.passed else _reason(report)
        self.begin_test(report.nodeid)
        seconds = time.monotonic() - self._test_began
        self.steps.report(f"{name}: {word}, {seconds:.1f} s{why and f': {why}'}")
        if self._tests[report.nodeid].word != FAILED:
            self._record(report.nodeid, word, why)

    def _record(self, node_id: str, word: str, why: str = "") -> None:
        if not _scenario(node_id):
            self._tests[node_id] = Result(_name(node_id), word, why)

    @pytest.hookimpl(wrapper=True)
    def pytest_report_teststatus(self) -> Generator[None, Sequence[object], Sequence[object]]:
        """Keep pytest's counts, without its letters between the lines of the steps."""
        category, *_ = yield
        return category, "", ""

    def pytest_keyboard_interrupt(self, excinfo: pytest.ExceptionInfo[BaseException]) -> None:
        """Record a signal, or pytest's own reason to stop."""
        self._problems.append(str(excinfo.value) or "interrupted")

    # --- after the run ---

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """After the clean-up, give one verdict to the page, the summary and the exit status."""
        if not self._has_report:
            return
        scenarios, tests = self._scenarios(), list(self._tests.values())
        words = {each.word for each in (*scenarios, *tests)}
        if not self._problems and not words & {PASSED, FAILED}:
            self._problems.append("nothing ran")
            session.exitstatus = session.exitstatus or pytest.ExitCode.NO_TESTS_COLLECTED
        rows = [astuple(each) for each in tests if each.word not in {LARGER_SUITE, NOT_SELECTED}]
        found = replace(self.found, tests=rows)
        problems = e2e.finish(found, self._problems, int(session.exitstatus))
        self._passed = not problems and FAILED not in words
        if not self._passed:  # also if `-k` has left out the test of a failed scenario
            session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED
        self._last_screen = _summary.lines(scenarios, tests, problems, self._facts())

    def _scenarios(self) -> list[Result]:
        found = []
        for name, scenario in e2e.SCENARIOS.items():
            word, why = self._scenario_left_out(name), ""
            verdict = self.found.verdicts.get(name)
            if verdict and not (word and verdict.word == NOT_RUN):
                word, why = IMPOSSIBLE if verdict.word == NOT_RUN else verdict.word, verdict.why
            elif not self._planned:
                word = NOT_SELECTED
            found.append(Result(f"{scenario.number} {name}", word or UNFINISHED, why))
        return found

    def _facts(self) -> dict[str, str]:
        minutes, seconds = divmod(round(time.monotonic() - self._began), 60)
        missed = [row.fault for row in self.found.rows if row.met is False]
        return {
            **({"Missed thresholds": f"{len(missed)}, which fails no run"} if missed else {}),
            "Time": f"{minutes} min {seconds} s on a cluster of type {self.cluster.kind}",
            "Report": str((OUTPUT / e2e.PAGE).relative_to(ROOT)),
        }

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> Iterator[None]:
        """Print the summary below the tracebacks, in place of pytest's list of results."""
        if self._last_screen:
            terminalreporter.reportchars = ""
        yield
        if self._last_screen:
            verdict = f"Verdict: {'passed' if self._passed else 'NOT passed'}"
            terminalreporter.write_sep("=", verdict, green=self._passed, red=not self._passed)
            for line in self._last_screen:
                terminalreporter.write_line(line)
