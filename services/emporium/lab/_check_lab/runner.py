"""Runs the selected checks against a student's store, and gives each check a verdict."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from os.path import lexists
from pathlib import Path
from typing import Final

from emporium.editions.text_files import FileError
from emporium.lab._check_lab import basic_checks, cache_probe, lab_file, labs, races
from emporium.lab._check_lab.advice import Advice, advice_for
from emporium.lab._check_lab.client import Call
from emporium.lab._check_lab.fault_checks import FaultChecks
from emporium.lab._check_lab.problems import Failure, Inconclusive, NotChecked, Problem
from emporium.lab._check_lab.processes import Processes
from emporium.lab._check_lab.shopper import Shopper
from emporium.lab.checkers.history import now_ns
from emporium.lab.report.results import FAILED, PASSED

NOT_CHECKED: Final = "not checked"
BASIC: Final = {
    "api": basic_checks.api,
    "cache": basic_checks.cache,
    "race": races.race,
    "restock": basic_checks.restock,
}
PROBES: Final = {"hits": cache_probe.hits, "invalidation": cache_probe.invalidation}
WITH_FAULTS: Final = {
    "crash": FaultChecks.crash,
    "recovery": FaultChecks.recovery,
    "load": FaultChecks.load,
    "pause": FaultChecks.pause,
    "restart": FaultChecks.restart,
    "replicas": FaultChecks.replicas,
}


def title(check: str) -> str:
    """A check's name in reports."""
    return "API" if check == "api" else check.capitalize()


@dataclass(slots=True)
class Result:
    """The result of one check. `outcome` is a summary if it passed, and otherwise the problem."""

    outcome: str | Problem
    seconds: float = 0.0
    notes: Sequence[str] = ()
    required: bool = True  # false for a default check that does not apply to this store
    began: int = 0  # the check's start time in ns; 0 if it did not run
    advice: Advice = field(default=Advice("", ""))

    @property
    def verdict(self) -> str:
        """The check's verdict: passed, failed or not checked."""
        if isinstance(self.outcome, str):
            return PASSED
        return FAILED if isinstance(self.outcome, Failure) else NOT_CHECKED


@dataclass(slots=True)
class Run:
    """One execution of the selected checks against a store, with the data for its report."""

    path: Path
    seed: int
    selected: Sequence[str]  # check names or "all"; if empty, the lab's default checks
    progress: Callable[[str], None]
    read: Callable[[Path], lab_file.Lab] = lab_file.read
    # Where the processes run, if not next to the lab file. The `read` callback sets this when it
    # copies the student's directory.
    directory: Path | None = None
    lab: lab_file.Lab | None = None
    started: bool = False  # whether the store answered
    results: dict[str, Result] = field(default_factory=dict)
    calls: list[Call] = field(default_factory=list)
    processes: Processes | None = None
    began: int = field(default_factory=now_ns)
    interrupted: bool = False
    late: bool = False

    def execute(self, is_late: Callable[[], bool] = lambda: False) -> None:
        """Give every check a result, and leave no process behind. `is_late` tells whether an
        interrupt came from the time limit."""
        try:
            self.lab = lab = self.read(self.path)
            names = labs.checks_of(lab, self.selected)
            self.processes = Processes(lab, self.directory or self.path.parent, self.progress)
            with closing(self.processes):
                self._check_all(names, Shopper(lab, self.seed), self.processes)
            return
        except FileError as error:
            reason = NotChecked(f"{error}{'' if lexists(self.path) else '. --init creates it.'}")
        except Problem as problem:
            reason = NotChecked(str(problem), *problem.calls)
        except KeyboardInterrupt:
            if is_late():
                message = "The run did not finish within --time-limit."
                reason, self.late = NotChecked(message, *self.calls[-3:]), True
            else:
                reason, self.interrupted = NotChecked("The run was interrupted."), True
        except BrokenPipeError:
            raise
        except Exception:  # noqa: BLE001 - a crash exits with 1, which means "a check failed"
            reason = NotChecked(f"This is a bug in Emporium:\n{traceback.format_exc()}")
        for name in labs.checks_of(self.lab, self.selected):
            self.results.setdefault(name, Result(reason))

    def _check_all(self, names: Sequence[str], shopper: Shopper, processes: Processes) -> None:
        lab, self.calls = shopper.lab, shopper.client.calls
        shopper.reserve *= max(len(lab.groups()), 1) * (1 + len({*names} & {*labs.OPTIONAL}))
        processes.start_all()
        self.progress(f"trying lookups and a purchase at {lab.url}")
        shopper.open()
        self.started = True
        faults = FaultChecks(shopper, processes, self.progress)
        checks = {name: partial(check, shopper) for name, check in BASIC.items()}
        checks |= {name: partial(check, shopper, processes) for name, check in PROBES.items()}
        checks |= {name: partial(check, faults) for name, check in WITH_FAULTS.items()}
        for name in names:
            if name in self.results:
                pass  # an earlier check has already set this check's result, in `_assign_blame`
            elif reason := labs.inapplicable(name, lab):
                implied = "all" in self.selected and name in (*labs.KILLS, *labs.OPTIONAL)
                required = bool(lab.lab) or implied or name in self.selected
                self.results[name] = Result(NotChecked(reason), required=required)
            elif obstacle := self._obstacle(name):
                self.results[name] = Result(NotChecked(f"{title(obstacle)} must pass first."))
            else:
                self.results[name] = result = self._check(name, checks[name], shopper)
                try:
                    # "replicas" kills all replicas of a role, after which a frontend is allowed to
                    # exit.
                    if name != "replicas":
                        processes.require_running()
                except Problem as exited:
                    result.outcome = result.outcome if result.verdict == FAILED else exited
                    if isinstance(exited, NotChecked):
                        raise
                finally:
                    self._assign_blame(name, faults)
            self.progress(f"{title(name)}: {self.results[name].verdict}")

    def _obstacle(self, name: str) -> str:
        """Return the name of an earlier check that must pass before check `name` is meaningful, but
        did not. Returns an empty string if there is none."""
        earlier = WITH_FAULTS if name in WITH_FAULTS else ["hits"] * (name == "invalidation")
        unfinished = [
            each
            for each, result in self.results.items()
            if each in earlier
            and result.began
            and not isinstance(result.outcome, str | Inconclusive)
        ]
        return unfinished[-1] if unfinished else ""

    def _check(self, name: str, check: Callable[[], str], shopper: Shopper) -> Result:
        self.progress(f"{title(name)} …")
        began, shopper.notes = now_ns(), []
        try:
            outcome: str | Problem = check()
        except Problem as problem:
            outcome = problem
        if isinstance(outcome, Failure):
            shopper.notes.clear()
            if outcome.rule in ("reused_number", "lost_order", "changed_order"):
                shopper.forget_orders()
        notes = [*dict.fromkeys(shopper.notes)]
        return Result(outcome, (now_ns() - began) / 1e9, notes, began=began)

    def _assign_blame(self, name: str, faults: FaultChecks) -> None:
        """Attribute each violation to the check that it concerns, and attach its advice."""
        result = self.results[name]
        found = result.outcome
        if name == "crash" and isinstance(found, Failure) and found.rule == "failed_restart":
            faults.revised.setdefault("recovery", found)
            result.outcome = NotChecked("A replica did not restart. Fix Recovery first.")
        for other in ("race", *labs.checks_of(self.lab, self.selected)):
            if problem := faults.revised.pop(other, None):
                revised = self.results.setdefault(other, Result(problem, began=result.began))
                revised.outcome = revised.outcome if revised.verdict == FAILED else problem
        for check, each in self.results.items():
            if isinstance(each.outcome, Failure):
                subject = "race" if faults.involves_no_fault(each.outcome) else check
                each.advice = advice_for(subject, each.outcome.rule)
