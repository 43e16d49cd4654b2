"""The checker names every planted fault, and passes no scenario without evidence."""

import re
from pathlib import Path
from typing import Any

import pytest

from emporium_e2e import checker
from emporium_e2e.checker import FAILED, NOT_RUN, PASSED, Verdict
from emporium_tools.errors import ToolError

CATALOGUE = [(21, "graceful-deletion")]
KINDS = ("own", "kind", "context")


def result(name: str = "graceful-deletion", **changed: Any) -> dict[str, Any]:
    """A scenario in the job's report: passed, unless `changed` has other fields."""
    checks = [{"name": check, "passed": True, "detail": "fine"} for check in checker.NEEDED]
    return {
        "number": 21,
        "name": name,
        "verdict": "passed",
        "checks": checks,
        "evidence": [{"name": "a new epoch", "passed": True, "detail": "1 → 2"}],
        "figures": {"longest_gap_s": 0.4},
        "without_cases": [],
        "error": "",
        "seconds": 12.0,
        **changed,
    }


def numbers(text: str) -> list[float]:
    """The numbers in a message, whatever its wording."""
    return [float(each) for each in re.findall(r"\b\d+(?:\.\d+)?", text.replace(",", ""))]


def report(*results: dict[str, Any]) -> dict[str, Any]:
    """The job's scenarios.json."""
    return {"title": "t", "results": list(results)}


def with_failed(check: str) -> dict[str, Any]:
    """A result with one failed check."""
    checks = result()["checks"]
    checks = [c if c["name"] != check else {**c, "passed": False, "detail": "b4"} for c in checks]
    return result(checks=checks, verdict="failed")


def judge(*results: dict[str, Any], excused: dict[str, str] | None = None) -> Verdict:
    """The verdict on the one scenario of one round."""
    return checker.judge(CATALOGUE, [report(*results)], excused or {})[0]


def test_a_clean_scenario_passes() -> None:
    """The verdict has its duration and its gap."""
    verdict = judge(result())
    assert (verdict.word, verdict.why) == (PASSED, "")
    assert (verdict.seconds, verdict.gap_s) == (12.0, 0.4)


@pytest.mark.parametrize(("check", "word"), checker.NEEDED.items())
def test_a_planted_fault_fails_by_its_name(check: str, word: str) -> None:
    """The failure is lost, duplicate, oversold or stale."""
    verdict = judge(with_failed(check))
    assert verdict.word == FAILED
    assert verdict.why == f"{word.upper()}: b4"
    assert verdict.wrong == {word}


@pytest.mark.parametrize(("check", "word"), checker.NEEDED.items())
def test_a_failed_check_overrules_the_jobs_verdict(check: str, word: str) -> None:
    """The checker doesn't rely on the job's own verdict."""
    verdict = judge(with_failed(check) | {"verdict": "passed"})
    assert (verdict.word, verdict.wrong) == (FAILED, {word})


@pytest.mark.parametrize("check", checker.NEEDED)
def test_a_missing_check_fails(check: str) -> None:
    """A report without one of the checks fails the scenario."""
    checks = [c for c in result()["checks"] if c["name"] != check]
    verdict = judge(result(checks=checks))
    assert verdict.word == FAILED
    assert check in verdict.why


@pytest.mark.parametrize(
    ("orders", "of_others", "word"), [(0, 0, PASSED), (2, 2, PASSED), (3, 2, FAILED)]
)
def test_only_a_scenario_that_ordered_needs_the_checks(orders, of_others, word) -> None:
    """The job omits a check that had no case, as after a search."""
    figures = {"orders": orders, "orders_of_others": of_others}
    assert judge(result(checks=[], without_cases=[*checker.NEEDED], figures=figures)).word == word


def test_a_load_whose_purchases_were_not_recorded_fails() -> None:
    """The job then takes its orders for those of other clients."""
    figures = {"orders": 5, "orders_of_others": 5, "acknowledged": 5}
    assert judge(result(checks=[], without_cases=[*checker.NEEDED], figures=figures)).word == FAILED


def test_a_scenario_that_only_reads_needs_the_check_of_its_reads() -> None:
    """Only the checks of orders had no case."""
    *of_orders, of_reads = checker.NEEDED
    verdict = judge(result(checks=[], without_cases=of_orders, figures={"orders": 0}))
    assert verdict.word == FAILED
    assert of_reads in verdict.why


def test_a_scenario_without_reads_checks_only_its_orders() -> None:
    """The job then gives the check of the history another name."""
    checks = [c | {"name": c["name"].replace("reads", "orders")} for c in result()["checks"]]
    assert judge(result(checks=checks)).word == PASSED


def test_any_other_failed_check_fails() -> None:
    """This includes a scenario's own checks."""
    own = {"name": "replicas equal", "passed": False, "detail": "2 differ\nand more"}
    verdict = judge(result(checks=[*result()["checks"], own], verdict="failed"))
    assert (verdict.word, verdict.why) == (FAILED, "replicas equal: 2 differ")


@pytest.mark.parametrize("order", [1, -1])
def test_a_repeated_check_fails_when_one_result_fails(order: int) -> None:
    """A scenario may check the same condition before and after its fault."""
    name = "nothing oversold"
    twice = [{"name": name, "passed": passed, "detail": "b4"} for passed in (True, False)]
    checks = [c for c in result()["checks"] if c["name"] != name]
    verdict = judge(result(checks=[*checks, *twice[::order]]))
    assert (verdict.word, verdict.why) == (FAILED, "OVERSOLD: b4")


def test_missing_evidence_fails() -> None:
    """A fault that may not have happened proves nothing."""
    evidence = [{"name": "a new epoch", "passed": False, "detail": "1 → 1"}]
    verdict = judge(result(evidence=evidence, verdict="not shown"))
    assert verdict.word == FAILED
    assert "a new epoch" in verdict.why


@pytest.mark.parametrize("figure", ["longest_gap_s", "gap_longest_s"])
def test_a_long_gap_fails(figure: str) -> None:
    """Ten seconds are allowed, and no more."""
    assert judge(result(figures={figure: 10.0})).word == PASSED
    verdict = judge(result(figures={figure: 10.1}))
    assert (verdict.word, verdict.gap_s) == (FAILED, 10.1)
    assert "10.1" in verdict.why


def test_a_scenario_may_have_its_own_bound() -> None:
    """A scenario that deletes all pods has a higher one, which the page shows."""
    own = {"longest_gap_s": 25.0, "gap_bound_s": 30.0}
    verdict = judge(result(figures=own))
    assert (verdict.word, verdict.bound_s) == (PASSED, 30.0)
    assert "30 s" in checker.page([verdict], [], {}, [])
    verdict = judge(result(figures={**own, "longest_gap_s": 30.5}))
    assert verdict.word == FAILED
    assert "30.5" in verdict.why
    usual = judge(result(figures={"longest_gap_s": 5.0, "gap_bound_s": checker.LONGEST_GAP_S}))
    assert "| 5.00 s |" in checker.page([usual], [], {}, [])


def test_a_scenario_that_ended_early_fails() -> None:
    """The reason is the first line of its error."""
    verdict = judge(result(error="FaultInjectionError: no\ntrace", checks=[], verdict="failed"))
    assert (verdict.word, verdict.why) == (FAILED, "FaultInjectionError: no")


def test_an_unexplained_failure_fails() -> None:
    """The job may know a reason that the report lacks."""
    assert judge(result(verdict="failed")).word == FAILED


def test_a_missing_scenario_fails_without_a_reason() -> None:
    """The job may have ended without the scenario, or before it."""
    assert judge(result("another")).word == FAILED
    (verdict,) = checker.judge(CATALOGUE, [], {}, "the pod is out of reach")
    assert verdict.word == FAILED
    assert "the pod is out of reach" in verdict.why


def test_a_missing_scenario_may_have_a_reason() -> None:
    """The verdict has the listed reason."""
    verdict = judge(excused={"graceful-deletion": "no pods here"})
    assert (verdict.word, verdict.why) == (NOT_RUN, "no pods here")


def test_an_impossible_fault_needs_a_reason() -> None:
    """A fault that the cluster can't inject must be listed."""
    cannot = {"name": checker.FAULT_POSSIBLE, "passed": False, "detail": "no fault for: cut-node"}
    impossible = result(evidence=[cannot], verdict="not shown", checks=[])
    assert judge(impossible, excused={"graceful-deletion": "listed"}).word == NOT_RUN
    verdict = judge(impossible)
    assert verdict.word == FAILED
    assert "cut-node" in verdict.why


def test_a_listed_reason_hides_no_failure() -> None:
    """The result of a scenario counts, whether it is listed or not."""
    verdict = judge(with_failed("no duplicate order"), excused={"graceful-deletion": "listed"})
    assert verdict.word == FAILED


def test_the_worst_of_all_rounds_counts() -> None:
    """A round without the scenario is a failure, too."""
    good, bad = report(result()), report(with_failed("no duplicate order"))
    (verdict,) = checker.judge(CATALOGUE, [good, bad, good], {})
    assert (verdict.word, verdict.wrong, numbers(verdict.why)) == (FAILED, {"duplicate"}, [1, 3])
    (verdict,) = checker.judge(CATALOGUE, [good, report()], {})
    assert (verdict.word, numbers(verdict.why)) == (FAILED, [1, 2])
    assert checker.judge(CATALOGUE, [good, good], {})[0].word == PASSED


# --- thresholds and page ---


def test_thresholds_are_met_or_missed() -> None:
    """The median and the longest gap of all rounds count; a missing measurement is shown."""
    gaps = [report(result(figures={"gaps_s": values})) for values in ("0.30 0.40", "0.50 1.90")]
    row, sigkill, *_ = checker.thresholds(gaps)
    assert (row.met, numbers(row.measured)) == (True, [0.45, 1.9, 4])
    assert sigkill.met is None
    longest = report(result(figures={"gaps_s": "0.30 0.40 2.10"}))
    median = report(result(figures={"gaps_s": "0.60 0.70 0.40"}))
    assert not checker.thresholds([longest])[0].met
    assert not checker.thresholds([median])[0].met


@pytest.mark.parametrize(("line", "met"), [("met: 99.95 %", True), ("MISSED: 99 %", False)])
def test_the_threshold_of_the_rolling_deletion_is_the_jobs(line: str, met: object) -> None:
    """Only the job has all purchases."""
    row = checker.thresholds([report(result(checker.ROLLING, figures={"threshold": line}))])[-1]
    assert (row.met, row.measured) == (met, line.partition(": ")[2])


def test_a_missed_threshold_fails_nothing() -> None:
    """It depends on the speed of one machine."""
    figures = {"gaps_s": "5.0", "gap_longest_s": 5.0}
    assert judge(result(figures=figures)).word == PASSED


def test_the_page_has_all_results() -> None:
    """It has the verdict, the scenarios, the thresholds, and the steps."""
    reports = [report(result(figures={"gaps_s": "0.3", "gap_longest_s": 0.3}))]
    verdicts = checker.judge([*CATALOGUE, (22, "forced")], reports, {"forced": "no | reason"})
    page = checker.page(
        verdicts, checker.thresholds(reports), {"cluster": "own"}, [("install", 9.0)]
    )
    assert "**Verdict: passed** (1 passed, 1 not run)" in page
    assert "| 21 graceful-deletion | passed | 12 s | 0.30 s |  |" in page
    assert "| 22 forced | not run |  |  | no \\| reason |" in page
    assert "lost 0 · duplicate 0 · oversold 0 · stale 0" in page
    assert checker.thresholds(reports)[0].measured in page
    assert "| install | 9.0 |" in page


@pytest.mark.parametrize("results", [[], [with_failed("nothing oversold")]])
def test_the_page_of_a_failed_run_has_its_verdict(results: list[dict[str, Any]]) -> None:
    """This includes a run without any result."""
    verdicts = checker.judge(CATALOGUE, [report(*results)], {})
    assert "**Verdict: NOT passed** (1 failed)" in checker.page(verdicts, [], {}, [])


def test_a_problem_outside_of_the_scenarios_fails_the_run() -> None:
    """All scenarios have passed, and the run hasn't."""
    verdicts = checker.judge(CATALOGUE, [report(result())], {})
    assert "**Verdict: passed**" in checker.page(verdicts, [], {}, [])
    page = checker.page(verdicts, [], {}, [], ["the job: out of\n reach"])
    assert "**Verdict: NOT passed** (1 passed)" in page
    assert "- the job: out of reach" in page


def test_the_thresholds_are_those_of_the_job() -> None:
    """The page has them in words."""
    rows = checker.thresholds([])
    assert [numbers(row.threshold) for row in rows] == [[0.5, 2], [1.5, 5], [3, 8], [99.9, 5000, 5]]


def test_a_run_without_scenarios_hasnt_passed() -> None:
    """Listed reasons prove nothing."""
    verdicts = checker.judge(CATALOGUE, [], {"graceful-deletion": "listed"})
    assert "**Verdict: NOT passed**" in checker.page(verdicts, [], {}, [])


# --- not_run.toml ---


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("[lab]\ngraceful-deletion = 'x'", r"\[lab\]\n  allowed: context, full, kind, own"),
        ("[full]\nunknown = 'x'", "'unknown'"),
        ("[full]\ngraceful-deletion = ' '", "graceful-deletion.*full"),
        ("ci = 1", "allowed"),
    ],
)
def test_a_wrong_list_is_refused(tmp_path: Path, text: str, why: str) -> None:
    """A misspelt name would excuse no scenario, or all."""
    path = tmp_path / "not_run.toml"
    path.write_text(text, "utf-8")
    with pytest.raises(ToolError, match=why):
        checker.read_not_run(path, ["graceful-deletion"], KINDS)


def test_a_report_that_cant_be_read_is_named(tmp_path: Path) -> None:
    """An unreadable report isn't an empty one."""
    (tmp_path / "scenarios.json").write_text("{", "utf-8")
    with pytest.raises(ToolError, match=tmp_path.name):
        checker.read_reports([tmp_path])
