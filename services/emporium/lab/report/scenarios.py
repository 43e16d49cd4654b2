"""The content of the scenario report.

It is built from `Report.to_plain()`, so it can be rebuilt from the JSON file.
"""

import textwrap
import time
from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import Any, Final

from emporium.admin.inspect.findings import Finding
from emporium.core.ops.terminal import plural
from emporium.lab.report import timeline, transcripts, writer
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
    verdicts = Counter(each["verdict"] for each in report["results"])
    counts = [f"{plural(verdicts['passed'], 'scenario')} passed", f"{verdicts['failed']} failed"]
    rare = {"not shown": verdicts["not shown"], "skipped": len(report["left_out"])}
    detail = ", ".join([*counts, *(f"{count} {word}" for word, count in rare.items() if count)])
    return verdict_line(detail, passed=report["passed"])


def _skipped(report: Mapping[str, Any]) -> list[Section]:
    names = defaultdict[str, list[str]](list)
    for name, reason in report["left_out"].items():
        names[reason].append(name)
    reasons = [f"{', '.join(each)}: {reason}" for reason, each in names.items()]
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
    blocks += transcripts.blocks(result["transcript"])
    blocks.append(Checklist([Finding(**each) for each in result["checks"]]))
    blocks.append(Bullets([f"skipped: {name} ({why})" for name, why in result["skipped"].items()]))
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
