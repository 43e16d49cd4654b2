"""The step "Tests" of `make designs`: a design's scenarios, and their part of the report."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from emporium.admin.inspect.findings import Finding
from emporium.cli.designs.sites import Site
from emporium.cli.designs.steps import Outcome
from emporium.cli.shared.console import Console
from emporium.lab.report import transcripts
from emporium.lab.report.document import Block, Bullets, Checklist, Paragraph, Section, Span
from emporium.lab.report.results import PASSED


def run(design: str, output: Path, console: Console, site: Site, names: Sequence[str]) -> Outcome:
    """Run the named scenarios on a temporary store of the design."""
    site.test(design, names, output / design, console)
    return outcome(output / design / "scenarios" / "scenarios.json")


def outcome(results: Path) -> Outcome:
    """Build the step from `results` alone, which is the `scenarios.json` of `emporium scenarios` or
    of the test Job. Raises OSError and ValueError."""
    report = json.loads(results.read_text("utf-8"))
    checks = [_check(result) for result in report["results"]]
    checks += [Finding(name, passed=False, detail=why) for name, why in report["left_out"].items()]
    return Outcome(checks, [_section(result) for result in report["results"]])


def _section(result: Mapping[str, Any]) -> Section:
    """A test's transcript and checks. The passed checks are collapsed."""
    findings = [Finding(**each) for each in (*result["checks"], *result["evidence"])]
    passed = [
        f"{each.name} ({each.detail})".removesuffix(" ()") for each in findings if each.passed
    ]
    blocks: list[Block] = [
        Paragraph(Span(result["summary"], color="soft")),
        *transcripts.blocks(result["transcript"]),
        Checklist([each for each in findings if not each.passed]),
        Bullets([f"Skipped: {name}: {why}" for name, why in result["skipped"].items()]),
        Bullets([f"✓ {each}" for each in passed], f"{len(passed)} checks passed"),
    ]
    verdict = Span(result["verdict"], color="passed" if result["verdict"] == PASSED else "failed")
    return Section((f"Test {result['number']}, {result['name']}: ", verdict), blocks)


def _check(result: Mapping[str, Any]) -> Finding:
    name = f"{result['number']} {result['name']}"
    if result["verdict"] == PASSED:
        return Finding(name, passed=True, detail=result["summary"])
    findings = [*result["checks"], *result["evidence"]]
    problems = [f"{each['name']}: {each['detail']}" for each in findings if not each["passed"]]
    lines = [result["verdict"], *problems, *result["error"].splitlines()]
    return Finding(name, passed=False, detail="\n".join(lines))
