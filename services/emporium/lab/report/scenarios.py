"""The content of the scenario report.

It is built from `Report.to_plain()`, so it can be rebuilt from the JSON file.
"""

import textwrap
import time
from collections.abc import Mapping
from typing import Any, Final

from emporium.admin.inspect.findings import Finding
from emporium.lab.report import timeline, writer
from emporium.lab.report.document import (
    Block,
    Bullets,
    Checklist,
    DataTable,
    Document,
    Paragraph,
    Preformatted,
    Section,
    Span,
    Text,
    verdict_line,
)

LONGEST_CELL: Final = 160
OVERVIEW: Final = ("Scenario", "Verdict", "Duration", "Write downtime", "Evidence of the fault")


def page(report: Mapping[str, Any]) -> str:
    """The report as a self-contained HTML page, with the verdict first."""
    results = report["results"]
    started = time.strftime("Started %Y-%m-%d %H:%M UTC.", time.gmtime(report["started"]))
    legend = timeline.LEGEND if any(each["timeline"] for each in results) else ""
    blocks: list[Block] = [
        _overall(report),
        Paragraph(Span(f"{started} {legend}", color="soft")),
        DataTable(OVERVIEW[:-1], [_row(each) for each in results if len(results) > 1]),
        *(_section(each, each["timeline"]) for each in results),
        *_skipped(report),
    ]
    return writer.html(Document(report["title"], blocks))


def text(report: Mapping[str, Any]) -> str:
    """The report as Markdown. The verdict is last, so that it shows at the tail of a log."""
    results = report["results"]
    blocks: list[Block] = [
        DataTable(OVERVIEW, [[*_row(each), _evidence(each)] for each in results]),
        *map(_section, results),
        *_skipped(report),
        _overall(report),
    ]
    return writer.markdown(Document(report["title"], blocks))


def _overall(report: Mapping[str, Any]) -> Paragraph:
    passed = sum(each["verdict"] == "passed" for each in report["results"])
    skipped = f"; {len(report['left_out'])} skipped" if report["left_out"] else ""
    detail = f"{passed} of {len(report['results'])} scenarios{skipped}"
    return verdict_line(detail, passed=report["passed"])


def _skipped(report: Mapping[str, Any]) -> list[Section]:
    reasons = [f"{name}: {reason}" for name, reason in report["left_out"].items()]
    return [Section("Skipped scenarios", [Bullets(reasons)])] if reasons else []


def _name(result: Mapping[str, Any]) -> str:
    return f"{result['number']} {result['name']}".removeprefix("0 ")


def _verdict(result: Mapping[str, Any]) -> Span:
    return Span(result["verdict"], color="passed" if result["verdict"] == "passed" else "failed")


def _row(result: Mapping[str, Any]) -> list[Text]:
    downtime_s = result["figures"].get("longest_gap_s")
    return [
        Span(_name(result), link=f"s{result['number']}"),
        _verdict(result),
        f"{result['seconds']:.1f} s",
        f"{downtime_s:.2f} s" if isinstance(downtime_s, float) else "",
    ]


def _evidence(result: Mapping[str, Any]) -> str:
    if not result["evidence"]:
        return "not required"
    found = (f"{each['name']}: {each['detail']}" for each in result["evidence"] if each["passed"])
    return textwrap.shorten("; ".join(found), LONGEST_CELL, placeholder=" …")


def _section(result: Mapping[str, Any], run: Mapping[str, Any] | None = None) -> Section:
    blocks: list[Block] = [Paragraph(result["summary"])]
    if result["error"]:
        blocks += [Paragraph(Span("Aborted:", color="failed")), Preformatted(result["error"])]
    if run:
        blocks += [timeline.drawing(run), timeline.event_list(run)]
    blocks.append(Checklist([Finding(**each) for each in result["checks"]]))
    if evidence := [Finding(**each) for each in result["evidence"]]:
        blocks += [Paragraph("Evidence of the fault:"), Checklist(evidence)]
    figures = ", ".join(
        f"{name} {value:.3f}" if isinstance(value, float) else f"{name} {value}"
        for name, value in result["figures"].items()
    )
    for label, value in (("Measurements", figures), ("History file", result["history"])):
        if value:
            blocks.append(Paragraph(Span(f"{label}: {value}", color="soft")))
    return Section((f"{_name(result)}: ", _verdict(result)), blocks, f"s{result['number']}")
