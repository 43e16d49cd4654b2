"""One run at a time, and the page covers all of it."""

import os
from pathlib import Path

import pytest

from emporium_e2e import checker, session
from emporium_e2e.checker import Verdict
from emporium_e2e.session import RunResult
from emporium_e2e.steps import Steps
from emporium_e2e.workload import JobOutcome
from emporium_tools.errors import ToolError


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder of the page."""
    monkeypatch.setattr(session, "ROOT", tmp_path)
    monkeypatch.setattr(session, "OUTPUT", tmp_path)
    return tmp_path


def found(word: str = checker.PASSED, trouble: str = "") -> RunResult:
    """The result of a job with one scenario."""
    verdicts = {"search": Verdict(1, "search", word)}
    return RunResult(JobOutcome(0, trouble), verdicts, [], {}, Steps())


def test_a_second_run_is_refused(folder: Path) -> None:
    """It would remove the first one's namespace. The page of an earlier run is deleted."""
    (folder / session.PAGE).write_text("passed", "utf-8")
    with session.only_run():
        assert not (folder / session.PAGE).exists()
        with pytest.raises(ToolError, match=str(os.getpid())), session.only_run():
            pass
    with session.only_run():
        pass


def test_a_run_has_passed_only_at_its_end(folder: Path) -> None:
    """The page that is written before has no good verdict."""
    session.write_page(found(), [session.NOT_FINISHED])
    assert "**Verdict: NOT passed**" in (folder / session.PAGE).read_text("utf-8")
    session.finish(found(), [], 0)
    assert "**Verdict: passed** (1 passed)" in (folder / session.PAGE).read_text("utf-8")


@pytest.mark.parametrize(
    ("trouble", "failed", "code", "why"),
    [
        ("the job's pod is out of reach", [], 1, "the job's pod is out of reach"),
        ("", ["test_a_new_installation"], 1, "- test_a_new_installation"),
        ("", [], 2, "status 2"),
    ],
)
def test_a_failure_outside_of_the_scenarios_fails_the_run(
    folder: Path, trouble: str, failed: list[str], code: int, why: str
) -> None:
    """It may be an error of the job, a failed test, or an interrupt."""
    session.finish(found(trouble=trouble), failed, code)
    page = (folder / session.PAGE).read_text("utf-8")
    assert "NOT passed" in page
    assert why in page


def test_a_failed_scenario_explains_the_exit_code(folder: Path) -> None:
    """The page shows it once, in the table."""
    session.finish(found(checker.FAILED), [], 1)
    page = (folder / session.PAGE).read_text("utf-8")
    assert "NOT passed" in page
    assert "status 1" not in page
