"""The results of a run of test scenarios or `emporium kill-loop`, as JSON, Markdown and HTML."""

import dataclasses
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from emporium.admin.inspect.findings import Finding
from emporium.lab.report import scenarios, writer
from emporium.lab.report.transcripts import Excerpt

PASSED, FAILED, NOT_SHOWN = "passed", "failed", "not shown"
BEGIN, END = "--- report ---", "--- end of report ---"


def print_marked(text: str) -> None:
    """Print a report between marker lines, so that a program finds it in the log of a pod."""
    print(f"{BEGIN}\n{text}\n{END}", flush=True)


@dataclass(slots=True)
class ScenarioResult:
    """One scenario: its checks, the evidence that its fault happened, and measured figures."""

    number: int
    name: str
    summary: str
    checks: list[Finding] = field(default_factory=list)
    evidence: list[Finding] = field(default_factory=list)
    skipped: dict[str, str] = field(default_factory=dict)  # checks not judged, with the reason
    without_cases: list[str] = field(default_factory=list)  # checks that had nothing to judge
    figures: dict[str, float | int | str] = field(default_factory=dict)
    error: str = ""  # the error that aborted the scenario, if any
    seconds: float = 0.0
    history: str = ""  # the name of the history file, in the report's directory
    timeline: dict[str, Any] = field(default_factory=dict)  # see `RunTimeline.to_plain`
    transcript: list[Excerpt] = field(default_factory=list)

    @property
    def verdict(self) -> str:
        """`FAILED` if the run or a check failed, or if there were no checks. `NOT_SHOWN` if all
        checks passed but the `evidence` does not prove that the injected fault took effect.
        Otherwise `PASSED`."""
        if self.error or not all(check.passed for check in self.checks) or not self.checks:
            return FAILED
        return PASSED if all(found.passed for found in self.evidence) else NOT_SHOWN

    def to_plain(self) -> dict[str, Any]:
        """The result as JSON objects."""
        return {**dataclasses.asdict(self), "verdict": self.verdict}


@dataclass(slots=True)
class Report:
    """All results of a run."""

    title: str
    results: list[ScenarioResult] = field(default_factory=list)
    started: float = field(default_factory=time.time)
    left_out: dict[str, str] = field(default_factory=dict)  # skipped scenarios, with the reason

    @property
    def passed(self) -> bool:
        """Whether there was a scenario and each one passed."""
        return bool(self.results) and all(result.verdict == PASSED for result in self.results)

    def to_plain(self) -> dict[str, Any]:
        """The report as JSON objects."""
        return {
            "title": self.title,
            "started": self.started,
            "passed": self.passed,
            "results": [result.to_plain() for result in self.results],
            "left_out": self.left_out,
        }

    def to_text(self) -> str:
        """The report as Markdown: a table, then the details of each scenario."""
        return scenarios.text(self.to_plain())

    def without_files(self) -> Report:
        """A copy that names no history file, for a reader who gets only the text."""
        results = [dataclasses.replace(each, history="") for each in self.results]
        return dataclasses.replace(self, results=results)

    def to_html(self) -> str:
        """The report as a self-contained HTML page."""
        return scenarios.page(self.to_plain())

    def write(self, output: Path, stem: str) -> Path:
        """Write `stem`.json, `stem`.md and `stem`.html into `output`. Returns the path of the HTML
        file, which is self-contained."""
        path = output / f"{stem}.html"
        writer.write_json(output / f"{stem}.json", self.to_plain(), indent=2)
        writer.write_text(output / f"{stem}.md", self.to_text())
        writer.write_text(path, self.to_html())
        return path
