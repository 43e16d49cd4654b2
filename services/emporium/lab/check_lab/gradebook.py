"""Summarizes many `check-lab` runs for a grader, with one row for each student's submission."""

import fcntl
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any, Final

from emporium.contracts.csv_table import csv_lines
from emporium.core.contracts.rules.spreadsheet import as_text
from emporium.lab.check_lab import report
from emporium.lab.check_lab.labs import ALL
from emporium.lab.check_lab.report import Plain
from emporium.lab.check_lab.runner import NOT_CHECKED, title
from emporium.lab.report import writer
from emporium.lab.report.document import Block, DataTable, Document, Paragraph, Section, Span, Text
from emporium.lab.report.results import FAILED, PASSED
from emporium.local.interrupts import shielded

FILES: Final = ("summary.csv", "summary.html", "summary.json")
_COLUMNS: Final = ("submission", "verdict", "runs", "reason", "report", "ignored")
_VERDICTS: Final = (PASSED, FAILED, NOT_CHECKED)


@contextmanager
def reserved(output: Path) -> Iterator[None]:
    """Lock a directory, and move earlier results into a subdirectory. Raises OSError."""
    with (output / ".lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            reason = "another check-lab is writing here; choose another --output"
            raise OSError(error.errno, reason, output) from None
        earlier = {each.parents[1] for each in output.glob("[0-9]*-*/run-[0-9]*/report.json")}
        earlier |= {output / name for name in FILES if (output / name).exists()}
        target = next(path for n in count(1) if not (path := output / f"earlier-{n}").exists())
        for each in earlier:
            target.mkdir(exist_ok=True)
            each.rename(target / each.name)
        yield


class Gradebook:
    """Writes the summary files. They are complete after each run, so the command may be interrupted
    at any time. Methods raise OSError."""

    def __init__(self, names: Sequence[str], repeat: int, output: Path, rules: str) -> None:
        self._repeat, self._output = repeat, output
        self._metadata = report.origin() | {"rules": report.one_line(rules), "repeat": repeat}
        # The requirements that no run has verified, so the grader must look for them in the source.
        self._to_read: list[str] = []
        self._rows: list[dict[str, Any]] = [
            {"submission": report.one_line(name), "verdict": NOT_CHECKED, "runs": []}
            | {"reason": "It has not run.", "report": "", "ignored": [], "checks": {}}
            for name in names
        ]
        self._write()

    def add(self, index: int, plain: Plain) -> None:
        """Write the report `plain` of a run of submission `index`, and update the summary files."""
        row = self._rows[index]
        runs, name = row["runs"], re.sub(r"\W+", "-", row["submission"])[-50:].strip("-")
        directory = f"{index + 1:03}-{name or 'lab'}/run-{len(runs) + 1}"
        report.write(plain, self._output / directory)
        # An invalid lab file has no settings, so its checks are unknown.
        for check in plain["checks"] if plain["settings"] else ():
            row["checks"].setdefault(check["name"], dict.fromkeys(_VERDICTS, 0))[
                check["verdict"]
            ] += 1
        path, verdict = f"{directory}/{report.FILES[0]}", plain["verdict"]
        runs.append({"verdict": verdict, "reason": _reason(plain), "report": path})
        worst = report.worst([each["verdict"] for each in runs])
        row |= next(each for each in runs if each["verdict"] == worst)
        if items := plain["to_read"]:
            self._to_read = [each for each in self._to_read or items if each in items]
        row["ignored"] = plain["ignored"]
        if worst == PASSED and len(runs) < self._repeat:
            row |= {"verdict": NOT_CHECKED, "reason": f"Only {len(runs)} of {self._repeat} ran."}
        self._write()

    def to_plain(self) -> Plain:
        """Return the content of `summary.json`: the overall verdict, and a row per submission."""
        verdict = report.worst([each["verdict"] for each in self._rows])
        return {
            "verdict": verdict,
            **self._metadata,
            "to_read": self._to_read,
            "submissions": self._rows,
        }

    def blocks(self) -> tuple[list[Block], list[Block]]:
        """Return the blocks of the summary page in two lists: the overview of all verdicts, and the
        details, with a section for each submission."""
        rows: list[list[Text]] = [
            [
                Span(row["submission"], link=f"s{index}"),
                report.colored(row["verdict"]),
                f"{sum(each['verdict'] == PASSED for each in row['runs'])} of {len(row['runs'])}",
                ", ".join(f"{title(k)} {n[FAILED]}" for k, n in row["checks"].items() if n[FAILED]),
            ]
            for index, row in enumerate(self._rows)
        ]
        verdicts = [each["verdict"] for each in self._rows]
        rules = self._metadata["rules"] or "none, so each file sets its own allowances"
        sections = [_section(index, row) for index, row in enumerate(self._rows)]
        overview: list[Block] = [
            Paragraph(
                "{date}, Emporium {version}. Rules: ".format_map(self._metadata) + str(rules)
            ),
            DataTable(("Submission", "Verdict", "Runs passed", "Failures by check"), rows),
            report.headline(report.worst(verdicts), verdicts),
        ]
        more = Paragraph("The report of a run may list more." if self._to_read else "")
        return overview, [*sections, *report.to_read(self.to_plain()), more]

    def _write(self) -> None:
        table, page, plain = (self._output / name for name in FILES)
        counts = [(check, verdict) for check in ALL for verdict in (PASSED, FAILED)]
        lines = [[*_COLUMNS, *map("_".join, counts)]]
        for row in self._rows:
            texts = row | {"runs": str(len(row["runs"])), "ignored": " ".join(row["ignored"])}
            numbers = [row["checks"].get(check, {}).get(verdict, "") for check, verdict in counts]
            lines.append([*(as_text(texts[each]) for each in _COLUMNS), *numbers])
        overview, sections = self.blocks()
        with shielded():
            writer.write_text(table, csv_lines(lines))
            writer.write_text(page, writer.html(Document("Lab check summary", overview + sections)))
            writer.write_json(plain, self.to_plain())


def _reason(plain: Plain) -> str:
    """Every violation of a run, or else the first reason why it is incomplete."""
    reasons = []
    for check in plain["checks"]:
        if check["required"] and check["verdict"] == plain["verdict"] != PASSED:
            shared = sum(each["message"] == check["message"] for each in plain["checks"]) > 1
            prefix = "" if shared else f"{title(check['name'])}: "
            reasons.append(prefix + " ".join(check["message"].split())[:2000])
    if reasons:
        return " ".join(dict.fromkeys(reasons)) if plain["verdict"] == FAILED else reasons[0]
    omitted = ", ".join(map(title, plain["omitted"]))
    return omitted and f"--checks left out {omitted}."


def _section(index: int, row: Plain) -> Section:
    checks, links = row["checks"], list[str | Span]()
    for number, run in enumerate(row["runs"], 1):
        links += ["; " * (number > 1), Span(f"run {number}: {run['verdict']}", path=run["report"])]
    counts = [[verdict, *(str(each[verdict]) for each in checks.values())] for verdict in _VERDICTS]
    ran = any(each[PASSED] or each[FAILED] for each in checks.values())
    blocks: list[Block] = [
        Paragraph(row["reason"]),
        report.ignored_line(row),
        DataTable(("Runs", *map(title, checks)), counts if ran else []),
        Paragraph(tuple(links) or ""),
    ]
    return Section((f"{row['submission']}: ", report.colored(row["verdict"])), blocks, f"s{index}")
