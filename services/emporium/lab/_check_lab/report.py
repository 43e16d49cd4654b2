"""The content of the reports. The page, the terminal text and JUnit XML are built from the JSON."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from emporium.lab._check_lab.problems import Failure, Problem
from emporium.lab._check_lab.runner import NOT_CHECKED, Result, Run, title
from emporium.lab.checkers.history import now_ns
from emporium.lab.report import timeline, writer
from emporium.lab.report.document import (
    Block,
    Bullets,
    DataTable,
    Document,
    Paragraph,
    Preformatted,
    Section,
    Span,
    verdict_line,
)
from emporium.lab.report.results import FAILED, PASSED
from emporium.lab.report.writer import element
from emporium.lab.scenarios.run_timeline import purchase_bars

Plain = Mapping[str, Any]
FILES: Final = ("report.html", "report.json", "junit.xml")
_LEGEND: Final = (
    "The top shows successful purchases. In the row of each process, a red line means that it is"
    " killed (✕) or paused (‖), until it is started or resumed (▸)."
)


def _printable(text: str) -> str:
    """Without colors and control characters, which a terminal would obey and XML forbids."""
    plain = re.sub(r"\x1b\[[0-9;]*m|\r(?=\n)", "", text)
    return "".join(c if c.isprintable() or c in "\n\t" else ascii(c)[1:-1] for c in plain)


def to_plain(run: Run) -> dict[str, Any]:
    """The report as JSON objects."""
    verdicts = {each.verdict for each in run.results.values() if each.required}
    output = run.processes.output if run.processes else {}
    return {
        "verdict": next(each for each in (FAILED, NOT_CHECKED, PASSED) if each in verdicts),
        "seed": run.seed,
        "checks": [_check(run, name, result) for name, result in run.results.items()],
        "timeline": _timeline(run),
        "output": {
            name: _printable(data.decode(errors="replace")) for name, data in output.items()
        },
    }


def _check(run: Run, name: str, result: Result) -> Plain:
    outcome = result.outcome
    rule = outcome.rule if isinstance(outcome, Failure) else ""
    cause, lesson = result.advice
    return {
        "name": name,
        "verdict": result.verdict,
        "required": result.required,
        "seconds": round(result.seconds, 2),
        "message": _printable(str(outcome)),
        "notes": [_printable(each) for each in result.notes],
        "rule": rule,
        "evidence": _evidence(run, outcome) if isinstance(outcome, Problem) else [],
        "cause": cause,
        "lesson": lesson,
    }


def _ms(run: Run, at: int) -> int:
    return (at - run.began) // 1_000_000


def _evidence(run: Run, problem: Problem) -> list[Plain]:
    """The requests, and the faults that preceded them, in order."""
    end = max((call.received for call in problem.calls), default=0)
    entries: list[Plain] = [
        {"at": _ms(run, event.at), "event": _printable(f"{event.process} {event.what}")}
        for event in (run.processes.events if run.processes and problem.calls else ())
        if run.calls[0].sent < event.at < end
    ]
    entries += (
        {
            "at": _ms(run, call.sent),
            "until": _ms(run, call.received),
            "request": call.request,
            "status": call.reply.status,
            "response": _printable(call.reply.text),
        }
        for call in problem.calls
    )
    return sorted(entries, key=lambda entry: int(entry["at"]))


def _timeline(run: Run) -> Plain:
    span, events = _ms(run, now_ns()), run.processes.events if run.processes else []
    bought = [_ms(run, call.received) for call in run.calls if call.ok and call.quantity]
    return {
        "ms": span,
        "processes": [*dict.fromkeys(each.process for each in events)],
        "events": [each._asdict() | {"at": _ms(run, each.at), "fault": True} for each in events],
        **purchase_bars(bought, span),
        "gaps": [],
    }


def _explanation(check: Plain) -> str:
    def wrapped(text: str) -> str:
        return text if "\n" in text else textwrap.fill(text, 100, break_on_hyphens=False)

    lines = []
    for each in check["evidence"]:
        lines.append(f"{each['at'] / 1000:9.3f} s  {each.get('request') or each['event']}")
        if "request" in each:
            response = f"{each['status'] or ''} {each['response']}".strip()
            lines.append(f"{each['until'] / 1000:9.3f} s    → {response}")
    cause = wrapped(f"Usual cause: {check['cause']}")
    advice = (
        f"{cause}\nLesson, in Emporium's repository: {check['lesson']}" if check["cause"] else ""
    )
    return "\n\n".join(filter(None, [wrapped(check["message"]), "\n".join(lines), advice]))


def details(report: Plain) -> list[Block]:
    """A section for each problem. Checks that share a problem share its section."""
    problems: dict[tuple[str, str], list[str]] = {}
    for check in report["checks"]:
        if check["verdict"] != PASSED:
            key = (check["verdict"], _explanation(check))
            problems.setdefault(key, []).append(title(check["name"]))
    return [
        Section((f"{', '.join(names)}: ", _verdict(verdict)), [Preformatted(text)])
        for (verdict, text), names in problems.items()
    ]


def _verdict(verdict: str) -> Span:
    if verdict == NOT_CHECKED:
        return Span(verdict, color="soft")
    return Span(verdict, color="passed" if verdict == PASSED else "failed")


def summary(report: Plain) -> list[Block]:
    """The table of checks, the limits of those that passed, and the verdict."""
    checks = report["checks"]
    rows: list[list[str | Span]] = [
        [
            title(each["name"]),
            _verdict(each["verdict"]),
            textwrap.shorten(each["message"], 72, placeholder=" …"),
        ]
        for each in checks
    ]
    verdicts = [each["verdict"] for each in checks]
    counts = ", ".join(f"{verdicts.count(each)} {each}" for each in dict.fromkeys(verdicts))
    return [
        DataTable(("Check", "Verdict", "Summary"), rows),
        Bullets([f"{title(each['name'])}: {note}" for each in checks for note in each["notes"]]),
        verdict_line(f"{counts}; seed {report['seed']}", passed=report["verdict"] == PASSED),
    ]


def _page(report: Plain) -> str:
    run = report["timeline"]
    states = [
        {**each, "fault": False, "what": "silent" if down else "healthy"}
        for each in run["events"]
        for down in [each["what"] in ("killed", "paused")]
    ]
    drawing = timeline.drawing({**run, "events": [*run["events"], *states]})
    *table, verdict = summary(report)
    blocks = [
        verdict,
        *table,
        *details(report),
        Section("Timeline", [Paragraph(_LEGEND), drawing, timeline.event_list(run)]),
    ]
    if output := [Preformatted(text, name) for name, text in report["output"].items()]:
        blocks.append(Section("The latest output of each process", output))
    return writer.html(Document("Lab check", blocks))


def _junit(report: Plain) -> str:
    cases, tags = [], []
    for check in report["checks"]:
        unchecked = "error" if check["required"] else "skipped"
        tags.append(tag := {PASSED: "", FAILED: "failure"}.get(check["verdict"], unchecked))
        content = element("system-out", "\n".join([check["message"], *check["notes"]]))
        if tag:
            content = element(tag, _explanation(check), message=check["message"])
        name, seconds = check["name"], check["seconds"]
        cases.append(element("testcase", content, classname="check-lab", name=name, time=seconds))
    suite = element(
        "testsuite",
        *cases,
        name="check-lab",
        tests=len(cases),
        failures=tags.count("failure"),
        errors=tags.count("error"),
        skipped=tags.count("skipped"),
    )
    return f'<?xml version="1.0" encoding="utf-8"?>\n{element("testsuites", suite)}\n'


def write(report: Plain, directory: Path) -> None:
    """Write `FILES`. Raises OSError."""
    page, plain, junit = (directory / name for name in FILES)
    writer.write_text(page, _page(report))
    writer.write_json(plain, report)
    writer.write_text(junit, _junit(report))
