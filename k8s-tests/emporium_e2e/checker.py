"""Judges the job's report: a verdict per scenario, the thresholds, and the page.

The job checks the store, and this module checks the job. A scenario passes when the job reports so
**and** its report has every check that a purchase needs, none failed, no evidence is missing and no
gap is too long. A scenario that wasn't run must be in `not_run.toml` with its reason.
"""

import json
import statistics
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from emporium.lab.report import results as job_report
from emporium.lab.report.document import (
    Block,
    Bullets,
    DataTable,
    Document,
    Paragraph,
    Section,
    verdict_line,
)
from emporium.lab.report.writer import markdown
from emporium.lab.scenarios import cluster_scenarios, pod_deletion_scenarios, timed_faults
from emporium.lab.scenarios.context import Options
from emporium.lab.scenarios.post_run_checks import CHECKED, OTHERS_FIGURE, WITHOUT_READS
from emporium_e2e.settings import FULL
from emporium_tools.errors import ToolError

PASSED, FAILED, NOT_RUN = "passed", "failed", "not run"
LONGEST_GAP_S: Final = 10.0
"""The longest time without a successful purchase. The figures of a scenario that deletes all pods
have their own bound."""
NEEDED: Final[Mapping[str, str]] = {
    "no acknowledged purchase lost": "lost",
    "no duplicate order": "duplicate",
    "nothing oversold": "oversold",
    "reads linearizable": "stale",
}
"""Checks that every scenario must run, each with the word for its failure."""
FAULT_POSSIBLE: Final = "the fault can be made"
"""The evidence that is missing when the cluster can't inject a scenario's fault."""
GAPS: Final = ("longest_gap_s", "gap_longest_s")
BOUND: Final = "gap_bound_s"


@dataclass(frozen=True, slots=True)
class Verdict:
    """The verdict on one scenario. `why` is empty when it passed."""

    number: int
    name: str
    word: str
    why: str = ""
    seconds: float = 0.0
    gap_s: float | None = None
    bound_s: float = LONGEST_GAP_S  # of the gap
    wrong: frozenset[str] = frozenset()  # lost, duplicate, oversold, stale


@dataclass(frozen=True, slots=True)
class GapThreshold:
    """The threshold for the gaps of one scenario."""

    scenario: str
    fault: str
    threshold: timed_faults.Threshold


GAP_THRESHOLDS: Final = (
    GapThreshold(
        "graceful-deletion",
        "leader pod deleted",
        pod_deletion_scenarios.GRACEFUL_THRESHOLD,
    ),
    GapThreshold(
        "process-killed", "leader process killed", pod_deletion_scenarios.SIGKILL_THRESHOLD
    ),
    GapThreshold("node-cut", "leader node partitioned", cluster_scenarios.CUT_THRESHOLD),
)
ROLLING: Final = "rolling-deletion"
ROLLING_THRESHOLD: Final = (
    f"{pod_deletion_scenarios.ROLLING_SHARE:.1%} of {Options().rolling_purchases:,} purchases"
    f" within {timed_faults.LATENCY_S:g} s while every pod is deleted"
)


@dataclass(frozen=True, slots=True)
class ThresholdRow:
    """One row of the table of thresholds."""

    fault: str
    threshold: str
    measured: str
    met: bool | None  # None: not measured


@dataclass(frozen=True, slots=True)
class NotRun:
    """`not_run.toml`: the reasons by scenario, for each set of scenarios and each kind of cluster
    that leaves some out."""

    reasons: Mapping[str, Mapping[str, str]] = field(default_factory=dict)

    def of(self, *kinds: str) -> dict[str, str]:
        """The reasons by scenario for all of these kinds."""
        return {name: why for kind in kinds for name, why in self.reasons.get(kind, {}).items()}


def read_not_run(path: Path, known: Iterable[str], kinds: Iterable[str]) -> NotRun:
    """Read and check the file. Raises ToolError for an unknown scenario or kind, and for an empty
    reason."""
    names, sections = set(known), {*kinds, FULL}
    content = tomllib.loads(path.read_text("utf-8"))
    for section, reasons in content.items():
        if section not in sections or not isinstance(reasons, dict):
            raise ToolError(f"{path.name}: [{section}]", f"allowed: {', '.join(sorted(sections))}")
        for name, why in reasons.items():
            if name not in names:
                raise ToolError(f"{path.name}: unknown scenario {name!r} in [{section}]")
            if not (isinstance(why, str) and why.strip()):
                raise ToolError(f"{path.name}: {name} in [{section}] has no reason")
    return NotRun(content)


def judge(
    catalogue: Sequence[tuple[int, str]],
    reports: Sequence[Mapping[str, Any]],
    excused: Mapping[str, str],
    trouble: str = "",
) -> list[Verdict]:
    """A verdict for each scenario of the catalogue over all rounds: the worst one counts.

    The scenarios in `excused` may be missing, for the given reason; `trouble` is the reason why the
    job ended early.
    """
    return [_judge_one(number, name, reports, excused, trouble) for number, name in catalogue]


def _judge_one(
    number: int,
    name: str,
    reports: Sequence[Mapping[str, Any]],
    excused: Mapping[str, str],
    trouble: str,
) -> Verdict:
    results = [one for each in reports for one in each["results"] if one["name"] == name]
    if not results:
        if name in excused:
            return Verdict(number, name, NOT_RUN, excused[name])
        return Verdict(
            number, name, FAILED, f"not run and not listed in not_run.toml; {trouble}".rstrip("; ")
        )
    rounds = [_judge_result(number, name, result, excused) for result in results]
    worst = next((v for v in rounds if v.word == FAILED), rounds[-1])
    gaps = [v.gap_s for v in rounds if v.gap_s is not None]
    count = sum(v.word == FAILED for v in rounds)
    why = worst.why
    if count and len(rounds) > 1:
        why = f"{count} of {len(rounds)} rounds: {why}"
    missing = sum(name not in each.get("left_out", {}) for each in reports) - len(results)
    if worst.word != FAILED and missing:
        worst, why = Verdict(number, name, FAILED), f"not run in {missing} of {len(reports)} rounds"
    return Verdict(
        number,
        name,
        worst.word,
        why,
        sum(v.seconds for v in rounds),
        max(gaps, default=None),
        worst.bound_s,
        frozenset().union(*(v.wrong for v in rounds)),
    )


def _judge_result(
    number: int, name: str, result: Mapping[str, Any], excused: Mapping[str, str]
) -> Verdict:
    gap, bound = _gap(result), float(result["figures"].get(BOUND, LONGEST_GAP_S))
    # The failed ones last: of two checks with one name they count.
    checks = {c["name"]: c for c in sorted(result["checks"], key=lambda c: not c["passed"])}
    cannot = [
        e["detail"] for e in result["evidence"] if e["name"] == FAULT_POSSIBLE and not e["passed"]
    ]
    wrong = frozenset(
        word for check, word in NEEDED.items() if check in checks and not checks[check]["passed"]
    )
    if result["verdict"] == job_report.NOT_SHOWN and cannot:
        word, why = NOT_RUN, excused.get(name, "")
        if not why:
            word, why = FAILED, f"not run and not listed in not_run.toml: {cannot[0]}"
    else:
        reasons = _reasons(result, checks, wrong, gap, bound)
        word, why = (FAILED, "; ".join(reasons)) if reasons else (PASSED, "")
    return Verdict(number, name, word, why, float(result["seconds"]), gap, bound, wrong)


def _reasons(
    result: Mapping[str, Any],
    checks: Mapping[str, Mapping[str, Any]],
    wrong: Iterable[str],
    gap: float | None,
    bound: float,
) -> list[str]:
    """All reasons why a scenario hasn't passed."""
    found = [str(result["error"]).splitlines()[0]] if result["error"] else []
    found += [f"{word.upper()}: {_detail(checks, word)}" for word in sorted(wrong)]
    found += [
        f"{name}: {check['detail']}".splitlines()[0]
        for name, check in checks.items()
        if not check["passed"] and name not in NEEDED
    ]
    if not result["error"]:
        found += [f"missing check: {name}" for name in _missing(result)]
    shown = [e["name"] for e in result["evidence"] if not e["passed"]]
    found += [f"missing evidence: {name}" for name in shown]
    if gap is not None and gap > bound:
        found.append(f"write downtime of {gap:.1f} s exceeds {bound:g} s")
    if not found and result["verdict"] != job_report.PASSED:
        found.append(f"job verdict: {result['verdict']}")
    return found


def _missing(result: Mapping[str, Any]) -> list[str]:
    """The `NEEDED` checks that a scenario lacks. Only a scenario without orders of its own may
    report that one of them had no case."""
    figures, reported = result["figures"], [check["name"] for check in result["checks"]]
    if figures.get(CHECKED) == figures.get(OTHERS_FIGURE, 0) and not figures.get("acknowledged"):
        reported += result["without_cases"]
    names = {"reads linearizable" if name == WITHOUT_READS else name for name in reported}
    return [name for name in NEEDED if name not in names]


def _detail(checks: Mapping[str, Mapping[str, Any]], word: str) -> str:
    name = next(name for name, meaning in NEEDED.items() if meaning == word)
    return str(checks[name]["detail"]).splitlines()[0] if checks[name]["detail"] else name


def _gap(result: Mapping[str, Any]) -> float | None:
    """The longest time without a successful purchase in the report."""
    found = [result["figures"][name] for name in GAPS if name in result["figures"]]
    return max(map(float, found), default=None)


# --- thresholds ---


def thresholds(reports: Sequence[Mapping[str, Any]]) -> list[ThresholdRow]:
    """Each threshold with the measured gaps of all rounds."""
    rows = []
    for each in GAP_THRESHOLDS:
        threshold = each.threshold
        gaps = [
            float(gap)
            for result in _results(reports, each.scenario)
            for gap in str(result["figures"].get("gaps_s", "")).split()
        ]
        bounds = f"median ≤ {threshold.median_s:g} s, max ≤ {threshold.most_s:g} s"
        if not gaps:
            rows.append(ThresholdRow(each.fault, bounds, "not measured", None))
            continue
        median, longest = statistics.median(gaps), max(gaps)
        measured = f"median {median:.2f} s, max {longest:.2f} s (n = {len(gaps)})"
        met = median <= threshold.median_s and longest <= threshold.most_s
        rows.append(ThresholdRow(each.fault, bounds, measured, met))
    lines = [str(r["figures"].get("threshold", "")) for r in _results(reports, ROLLING)]
    shares = [line for line in lines if line]
    all_met = all(line.startswith("met") for line in shares) if shares else None
    measured = "; ".join(line.partition(": ")[2] for line in shares) or "not measured"
    rows.append(ThresholdRow("rolling deletion", ROLLING_THRESHOLD, measured, all_met))
    return rows


def _results(reports: Sequence[Mapping[str, Any]], name: str) -> list[Mapping[str, Any]]:
    return [result for each in reports for result in each["results"] if result["name"] == name]


def read_reports(folders: Iterable[Path]) -> list[dict[str, Any]]:
    """The job's reports. Raises ToolError for one that can't be read."""
    found = []
    for folder in folders:
        try:
            found.append(json.loads((folder / "scenarios.json").read_text("utf-8")))
        except (OSError, ValueError) as error:
            raise ToolError(f"cannot read the report in {folder}: {error}") from error
    return found


# --- the page ---

WORD_OF: Final = {True: "met", False: "MISSED", None: "not measured"}


def page(
    verdicts: Sequence[Verdict],
    rows: Sequence[ThresholdRow],
    circumstances: Mapping[str, str],
    steps: Sequence[tuple[str, float]],
    problems: Sequence[str] = (),
    *,
    tests: Sequence[tuple[str, ...]] = (),
) -> str:
    """The whole run as Markdown. `problems` outside of the scenarios fail it, too. `tests` has the
    name, the verdict and the reason of each other test."""
    count = {word: sum(v.word == word for v in verdicts) for word in (PASSED, FAILED, NOT_RUN)}
    counts = ", ".join(f"{number} {word}" for word, number in count.items() if number)
    wrong = [f"{word} {sum(word in v.wrong for v in verdicts)}" for word in NEEDED.values()]
    scenarios = DataTable(
        ("Scenario", "Verdict", "Duration", "Max write downtime", "Reason"),
        [_verdict_row(v) for v in verdicts],
    )
    violations = Paragraph(f"Scenarios with violations: {' · '.join(wrong)}.")
    targets = DataTable(
        ("Fault", "Threshold", "Measured", "Result"),
        [(row.fault, row.threshold, row.measured, WORD_OF[row.met]) for row in rows],
    )
    note = Paragraph(
        "Write downtime is the time without a successful purchase. A missed threshold does not"
        " fail the run, because the result depends on the speed of the machine."
    )
    durations = DataTable(("Step", "Seconds"), [(name, f"{took:.1f}") for name, took in steps])
    words = {*(v.word for v in verdicts), *(test[1] for test in tests)}
    blocks: list[Block] = [
        verdict_line(counts, passed=PASSED in words and FAILED not in words and not problems),
        Bullets([f"{name}: {value}" for name, value in circumstances.items()]),
    ]
    if problems:
        blocks.append(Section("Other failures", [Bullets(problems)]))
    if verdicts:
        blocks.append(Section("Scenarios", [scenarios, violations]))
        blocks.append(Section("Thresholds", [note, targets]))
    if tests:
        blocks.append(Section("Tests", [DataTable(("Test", "Verdict", "Reason"), list(tests))]))
    blocks.append(Section("Step durations", [durations]))
    return markdown(Document("Emporium on Kubernetes", blocks))


def comparison(rows: Sequence[ThresholdRow]) -> str:
    """The write downtime of each timed fault against its threshold, one per line."""
    return "\n".join(
        f"  {row.fault}: {row.measured} ({row.threshold}): {WORD_OF[row.met]}"
        for row in rows
        if row.met is not None
    )


def _verdict_row(v: Verdict) -> tuple[str, ...]:
    gap = "" if v.gap_s is None else f"{v.gap_s:.2f} s"
    if gap and v.bound_s != LONGEST_GAP_S:
        gap = f"{gap} (limit {v.bound_s:g} s)"
    seconds = f"{v.seconds:.0f} s" if v.seconds else ""
    return f"{v.number} {v.name}", v.word, seconds, gap, v.why
