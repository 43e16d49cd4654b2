"""Builds the report of a `check-lab` run as JSON, and renders it as HTML, text and JUnit XML."""

import json
import re
import textwrap
from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import msgspec

from emporium.core.ops.version import VERSION
from emporium.lab.check_lab import labs, lesson
from emporium.lab.check_lab.advice import Advice, advice_for
from emporium.lab.check_lab.problems import Failure, Problem
from emporium.lab.check_lab.runner import NOT_CHECKED, Result, Run, title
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
    " killed or stopped (✕) or paused (‖), until it is started or resumed (▸). The bar of a check"
    " is green if it passed, red if it found a violation (!), and otherwise amber."
)


def _printable(text: str) -> str:
    """Remove colors and escape control characters, which terminals interpret and XML forbids."""
    plain = re.sub(r"\x1b\[[0-9;]*m|\r(?=\n)", "", text)
    return "".join(c if c.isprintable() or c in "\n\t" else one_line(c) for c in plain)


def one_line(name: object) -> str:
    """Return `name` as a single printable line, with its control characters escaped."""
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in str(name))


def worst(verdicts: Sequence[str]) -> str:
    """The overall verdict: failed outranks not checked, which outranks passed."""
    return next(each for each in (FAILED, NOT_CHECKED, PASSED) if each in verdicts)


def origin() -> dict[str, Any]:
    """Return the report fields with the current date and Emporium's version."""
    return {"date": datetime.now().astimezone().isoformat(timespec="seconds"), "version": VERSION}


def to_plain(run: Run) -> dict[str, Any]:
    """Return the content of `report.json`, from which the other formats are rendered."""
    output = run.processes.output if run.processes else {}
    passed = [name for name, result in run.results.items() if result.verdict == PASSED]
    return {
        "verdict": worst([each.verdict for each in run.results.values() if each.required]),
        "file": one_line(run.path.absolute()),
        **origin(),
        "settings": msgspec.json.decode(msgspec.json.encode(run.lab or {})),
        "rules": "",
        "ignored": [],
        "omitted": [each for each in labs.checks_of(run.lab, ()) if each not in run.results],
        "to_read": labs.to_read(run.lab, passed) if run.lab else [],
        "seed": run.seed,
        "checks": [
            _check(run, name, run.results[name]) for name in labs.ALL if name in run.results
        ],
        "timeline": _timeline(run),
        "output": {
            name: _printable(data.decode(errors="replace")) for name, data in output.items()
        },
    }


def _check(run: Run, name: str, result: Result) -> Plain:
    outcome = result.outcome
    rule = outcome.rule if isinstance(outcome, Failure) else ""
    return {
        "name": name,
        "verdict": result.verdict,
        "required": result.required,
        "seconds": round(result.seconds, 2),
        "message": _printable(str(outcome)),
        "notes": [_printable(each) for each in result.notes],
        "rule": rule,
        "evidence": _evidence(run, outcome, result.began) if isinstance(outcome, Problem) else [],
        **(advice_for(name, rule) if rule else Advice("", ""))._asdict(),
    }


def _ms(run: Run, at: int) -> int:
    return (at - run.began) // 1_000_000


def _evidence(run: Run, problem: Problem, began: int) -> list[Plain]:
    """The requests that show a problem, and the faults that preceded them, sorted by time."""
    end = max((call.received for call in problem.calls), default=0)
    starts = run.processes.ready if run.processes else []
    ready = max((each for each in starts if each < end), default=end)
    entries: list[Plain] = [
        {"at": _ms(run, event.at), "event": _printable(f"{event.process} {event.what}")}
        for event in (run.processes.events if run.processes and problem.calls else ())
        if ready < event.at < end and (event.at >= began or event.what not in ("paused", "resumed"))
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
        "checks": [_period(run, name, each) for name, each in run.results.items() if each.began],
    }


def _period(run: Run, name: str, result: Result) -> Plain:
    end, violation = result.began + int(result.seconds * 1e9), None
    if isinstance(result.outcome, Failure):
        violation = _ms(run, max((call.received for call in result.outcome.calls), default=end))
    return {
        "title": title(name),
        "verdict": result.verdict,
        "at": _ms(run, result.began),
        "until": _ms(run, end) if result.seconds else violation or _ms(run, end),
        "violation": violation,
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
    advice = check["cause"] and wrapped(f"Usual cause: {check['cause']}")
    return "\n\n".join(filter(None, [wrapped(check["message"]), "\n".join(lines), advice]))


def _lesson_line(link: str) -> tuple[str, Span]:
    return "Lesson, quoted in the report: ", Span(link, link=link.partition("#")[2])


def details(report: Plain) -> list[Block]:
    """Build a report section for each problem. Checks that share a problem share its section."""
    problems: dict[tuple[str, str, str], list[str]] = {}
    for check in report["checks"]:
        if check["verdict"] != PASSED:
            key = (check["verdict"], _explanation(check), check["lesson"])
            problems.setdefault(key, []).append(title(check["name"]))
    return [
        Section(
            (f"{', '.join(names)}: ", colored(verdict)),
            [Preformatted(text), Paragraph(link and _lesson_line(link))],
        )
        for (verdict, text, link), names in problems.items()
    ]


def to_read(report: Plain) -> list[Block]:
    """A section with the requirements that the run did not verify, for a review of the source."""
    items = report["to_read"]
    return [Section("Left to verify in the source", [Bullets(items)])] if items else []


def colored(verdict: str) -> Span:
    """Return a verdict as text that is colored for passed, failed or not checked."""
    if verdict == NOT_CHECKED:
        return Span(verdict, color="soft")
    return Span(verdict, color="passed" if verdict == PASSED else "failed")


def headline(verdict: str, parts: Sequence[str], more: str = "") -> Paragraph:
    """Build the line that states the overall `verdict`, and counts the individual verdicts in
    `parts`. The text `more` follows the counts."""
    detail = ", ".join(f"{parts.count(each)} {each}" for each in dict.fromkeys(parts)) + more
    if verdict == NOT_CHECKED:
        return Paragraph((Span(f"Verdict: {verdict}", "strong"), f" ({detail})"))
    return verdict_line(detail, passed=verdict == PASSED)


def ignored_line(report: Plain) -> Paragraph:
    """A line that names the student's settings that the grader's rules file overrode, if any."""
    names = ", ".join(report["ignored"])
    return Paragraph(names and f"Ignored in the student's file: {names}")


def summary(report: Plain) -> list[Block]:
    """The table of checks, their notes, and the overall verdict."""
    checks, rows = report["checks"], list[list[str | Span]]()
    for each in checks:
        end = r"(?<=\.) |\n" if each["verdict"] == NOT_CHECKED else r"(Its output ends.*)?\n"
        rows.append(
            [title(each["name"]), colored(each["verdict"]), re.split(end, each["message"])[0]]
        )
    return [
        DataTable(("Check", "Verdict", "Summary"), rows),
        Bullets([f"{title(each['name'])}: {note}" for each in checks for note in each["notes"]]),
        headline(
            report["verdict"], [each["verdict"] for each in checks], f"; seed {report['seed']}"
        ),
    ]


def _settings(report: Plain) -> str:
    settings = dict(report["settings"])
    settings |= {f"api.{key}": value for key, value in settings.pop("api", {}).items()}
    settings |= {f"process {n}": each for n, each in enumerate(settings.pop("process", ()), 1)}
    return "\n".join(f"{k} = {json.dumps(v, ensure_ascii=False)}" for k, v in settings.items())


def _page(report: Plain) -> str:
    run = report["timeline"]
    states = [
        {**each, "fault": False, "what": "silent" if down else "healthy"}
        for each in run["events"]
        for down in [each["what"] in ("killed", "stopped", "paused")]
    ]
    drawing = timeline.drawing({**run, "events": [*run["events"], *states]})
    *table, verdict = summary(report)
    rules = report["rules"] and f", with the rules of {report['rules']}"
    blocks = [
        verdict,
        Paragraph("{file}, {date}, Emporium {version}".format_map(report) + rules),
        ignored_line(report),
        Preformatted(_settings(report), "Settings"),
        *table,
        *details(report),
        *to_read(report),
    ]
    if run["events"] or run["checks"]:
        blocks.append(Section("Timeline", [Paragraph(_LEGEND), drawing, timeline.event_list(run)]))
    links = dict.fromkeys(each["lesson"] for each in report["checks"] if each["lesson"])
    blocks += filter(None, map(lesson.section, links))
    if output := [Preformatted(text, name) for name, text in report["output"].items()]:
        blocks.append(Section("The latest output of each process", output))
    name = Path(*Path(report["file"].removesuffix("/lab.toml")).parts[-2:])
    return writer.html(Document(f"Lab check: {name}", blocks))


def _junit(report: Plain) -> str:
    cases, tags = [], []
    for check in report["checks"]:
        unchecked = "error" if check["required"] else "skipped"
        tags.append(tag := {PASSED: "", FAILED: "failure"}.get(check["verdict"], unchecked))
        content = element("system-out", "\n".join([check["message"], *check["notes"]]))
        if tag:
            link = check["lesson"] and f"\nLesson, in Emporium's repository: {check['lesson']}"
            content = element(tag, _explanation(check) + link, message=check["message"])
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


def clear(directory: Path) -> None:
    """Remove the report files of an earlier run from `directory`. Raises OSError."""
    for name in FILES:
        (directory / name).unlink(missing_ok=True)


def write(report: Plain, directory: Path) -> None:
    """Write the report to `directory` as HTML, JSON and JUnit XML. Raises OSError."""
    page, plain, junit = (directory / name for name in FILES)
    writer.write_text(page, _page(report))
    writer.write_json(plain, report)
    writer.write_text(junit, _junit(report))
