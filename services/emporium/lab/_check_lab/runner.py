"""Runs the selected checks in order, and gives each a verdict."""

from __future__ import annotations

import time
import traceback
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from emporium.editions.text_files import FileError
from emporium.lab._check_lab import basic_checks, lab_file
from emporium.lab._check_lab.client import Call
from emporium.lab._check_lab.fault_checks import FaultChecks
from emporium.lab._check_lab.problems import Failure, NotChecked, Problem
from emporium.lab._check_lab.processes import Processes
from emporium.lab._check_lab.shopper import Shopper
from emporium.lab.checkers.history import now_ns
from emporium.lab.report.results import FAILED, PASSED

NOT_CHECKED: Final = "not checked"
BASIC: Final = {"api": basic_checks.api, "cache": basic_checks.cache, "race": basic_checks.race}
WITH_FAULTS: Final = {
    "crash": FaultChecks.crash,
    "recovery": FaultChecks.recovery,
    "load": FaultChecks.load,
    "pause": FaultChecks.pause,
    "restart": FaultChecks.restart,
}
DEFAULT: Final = (*BASIC, "crash", "recovery")
ALL: Final = (*BASIC, *WITH_FAULTS)


def title(check: str) -> str:
    """A check's name in reports."""
    return "API" if check == "api" else check.capitalize()


@dataclass(slots=True)
class Result:
    """The outcome of a check is what it verified, or a problem."""

    outcome: str | Problem
    seconds: float = 0.0
    notes: Sequence[str] = ()
    required: bool = True  # false for a default check that does not apply to this store

    @property
    def verdict(self) -> str:
        """Passed, failed or not checked."""
        if isinstance(self.outcome, str):
            return PASSED
        return FAILED if isinstance(self.outcome, Failure) else NOT_CHECKED


@dataclass(slots=True)
class Run:
    """One run, and everything that its report needs."""

    path: Path
    seed: int
    selected: Sequence[str]  # empty for the default checks
    progress: Callable[[str], None]
    results: dict[str, Result] = field(default_factory=dict)
    calls: list[Call] = field(default_factory=list)
    processes: Processes | None = None
    began: int = field(default_factory=now_ns)
    interrupted: bool = False

    def execute(self) -> None:
        """Give every check a result, and leave no process behind."""
        wanted = {*(self.selected or DEFAULT)}
        if wanted & {"crash", "recovery"}:  # they share their kills
            wanted |= {"crash", "recovery"}
        names = [name for name in ALL if name in wanted]
        try:
            lab = lab_file.read(self.path)
            self.processes = Processes(lab, self.path.parent, self.progress)
            with closing(self.processes):
                self._check_all(names, Shopper(lab, self.seed), self.processes)
            return
        except FileError as error:
            reason = NotChecked(f"{error}{'' if self.path.exists() else '. --init creates it.'}")
        except Problem as problem:
            reason = NotChecked(str(problem), *problem.calls)
        except KeyboardInterrupt:
            reason, self.interrupted = NotChecked("The run was interrupted."), True
        except BrokenPipeError:
            raise
        except Exception:  # noqa: BLE001 - a traceback's exit status, 1, would blame the store
            reason = NotChecked(f"This is a bug in Emporium:\n{traceback.format_exc()}")
        for name in names:
            self.results.setdefault(name, Result(reason))

    def _check_all(self, names: Sequence[str], shopper: Shopper, processes: Processes) -> None:
        self.calls = shopper.client.calls
        processes.start_all()
        self.progress(f"trying lookups and a purchase at {shopper.lab.url}")
        shopper.open()
        faults, damaged_by = FaultChecks(shopper, processes, self.progress), ""
        for name in names:
            if name in BASIC:
                result = self._check(name, partial(BASIC[name], shopper), shopper)
            elif name in self.results:
                result = self.results[name]
            elif reason := _inapplicable(name, shopper.lab):
                self.results[name] = Result(NotChecked(reason), required=name in self.selected)
                continue
            elif damaged_by:
                result = Result(NotChecked(f"{title(damaged_by)} must pass first."))
            else:
                result = self._check(name, partial(WITH_FAULTS[name], faults), shopper)
            if name in WITH_FAULTS and result.verdict != PASSED:
                damaged_by = name if result.verdict == FAILED else damaged_by or name
            self.results[name] = result
            if faults.recovery_failure:
                self.results["recovery"] = Result(faults.recovery_failure)
            try:
                processes.require_running()
            except NotChecked as exited:
                result.outcome = result.outcome if result.verdict == FAILED else exited
                raise
            self.progress(f"{title(name)}: {result.verdict}")

    def _check(self, name: str, check: Callable[[], str], shopper: Shopper) -> Result:
        self.progress(f"{title(name)} …")
        began, shopper.notes = time.monotonic(), []
        try:
            outcome: str | Problem = check()
        except Problem as problem:
            shopper.orders.clear()  # later checks are not blamed for these
            outcome = problem
        failed = isinstance(outcome, Failure)
        return Result(
            outcome, time.monotonic() - began, () if failed else [*dict.fromkeys(shopper.notes)]
        )


def _inapplicable(check: str, lab: lab_file.Lab) -> str:
    """Why a check with faults does not apply to this store, if so."""
    if not lab.process:
        return "The file has no [[process]]."
    if check != "restart" and not lab.groups():
        return "The file has no replicated role."
    if check == "recovery" and not any(lab.shows_data_of(group[0]) for group in lab.groups()):
        return "Without order numbers or catalog replicas, no response shows a replica's data."
    return ""
