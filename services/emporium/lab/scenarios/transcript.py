"""Collects the transcript of a scenario, and checks the log lines that belong in it.

A process has two logs: the activity log, in the designs' format, and the structured log of events.
"""

import contextlib
import re
from collections.abc import Callable, Sequence
from typing import Final

from emporium.admin.inspect.findings import Finding
from emporium.lab.cluster.port import Cluster, DeadlinePassedError
from emporium.lab.report.results import ScenarioResult
from emporium.lab.report.transcripts import Excerpt

FRONTEND: Final = "frontend-0"
SHOWN: Final = 60
"""The maximum number of lines in an excerpt of a log, to which other clients may add many."""
ELECTION: Final = 'message="(death proved|transfer received|leadership began|stepped down)"'
_RESTART: Final = 'journal|message="(leader observed|leadership began)"'
_NOISE: Final = re.compile(r"^time=[\d-]+T|Z level=.*? logger=\S+")


class Transcript:
    """Adds excerpts and checks to a scenario's result."""

    def __init__(self, cluster: Cluster, result: ScenarioResult, settle_s: float) -> None:
        """Log lines may be late by up to `settle_s`."""
        self._cluster, self._result, self._settle_s = cluster, result, settle_s
        self._activity: dict[str, list[str]] = {}
        self._events: dict[str, list[str]] = {}

    def say(self, step: str) -> None:
        """Begin a step, to which `write` adds lines."""
        self._result.transcript.append(Excerpt(step))

    def write(self, *lines: str) -> None:
        """Add adjacent lines to the current step, from any thread."""
        self._result.transcript[-1].lines.extend(lines)

    def add(self, log: str, lines: Sequence[str]) -> None:
        """Add the lines of a log, if there are any."""
        if lines:
            more = [f"… and {len(lines) - SHOWN} more lines"] if len(lines) > SHOWN else []
            self._result.transcript.append(Excerpt(f"{log}:", [*lines[:SHOWN], *more]))

    def watch(self) -> None:
        """Ignore all lines that have been logged so far."""
        for each in self._cluster.replicas():
            self._activity[each.name] = self._cluster.logs(each.name)
            self._events[each.name] = self._cluster.events(each.name)

    def activity(self, process: str, pattern: str = "") -> list[str]:
        """The new lines of an activity log that match a regular expression."""
        return _new(self._cluster.logs(process), self._activity.get(process, []), pattern)

    def events(self, process: str, pattern: str) -> list[str]:
        """The new lines of a structured log that match, without the date and constant fields."""
        lines = _new(self._cluster.events(process), self._events.get(process, []), pattern)
        return [_NOISE.sub("", line) for line in lines]

    def expect_activity(self, check: str, process: str, about: str, lines: Sequence[str]) -> None:
        """Check that the new activity that matches `about` has these lines in this order."""

        def complete(found: list[str]) -> bool:
            rest = iter(found)
            return all(line in rest for line in lines)

        found = self._expect(check, lambda: self.activity(process, about), complete)
        self.add(f"Activity log of {process}", found)

    def expect_event(self, check: str, process: str, pattern: str) -> None:
        """Check that a process logs an event, unless the store's log level hides events."""
        if any(" level=info " in line for lines in self._events.values() for line in lines):
            found = self._expect(check, lambda: self.events(process, pattern))
            self.add(f"Log of {process}", found)

    def show_events(self, role: str, pattern: str) -> None:
        """Add the matching events of each process of a role."""
        for each in self._cluster.replicas(role):
            self.add(f"Log of {each.name}", self.events(each.name, pattern))

    def show_restart(self, process: str) -> None:
        """Add what a replica has logged about its last start, and the frontend's view of it."""
        self.add(f"Log of {process}", _from_last(self.events(process, _RESTART), "journal"))
        seen = self.events(FRONTEND, f"message=(silent|healthy) of={process} ")
        self.add(f"Log of {FRONTEND}", _from_last(seen, "silent")[1:])

    def _expect(
        self,
        check: str,
        read: Callable[[], list[str]],
        complete: Callable[[list[str]], bool] = bool,
    ) -> list[str]:
        found: list[str] = []

        def logged() -> bool:
            found[:] = read()
            return complete(found)

        with contextlib.suppress(DeadlinePassedError):  # the check fails below
            self._cluster.wait_until(logged, self._settle_s, check)
        passed = complete(found)
        self._result.checks.append(Finding(check, passed, "" if passed else "not in the log"))
        return found


def _from_last(lines: list[str], word: str) -> list[str]:
    """The last line that has `word`, and the lines after it."""
    start = max((number for number, line in enumerate(lines) if word in line), default=len(lines))
    return lines[start:]


def _new(lines: list[str], before: list[str], pattern: str) -> list[str]:
    """The matching lines that follow `before`. The log of a new pod or container starts afresh."""
    new = lines[len(before) :] if lines[: len(before)] == before else lines
    return [line for line in new if re.search(pattern, line)]
