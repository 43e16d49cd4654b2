"""Runs the selected checks against a student's store, and gives each check a verdict."""

import traceback
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from os.path import lexists
from pathlib import Path
from typing import Final

from emporium.core.ops.text_files import FileError
from emporium.lab.check_lab import lab_file, labs
from emporium.lab.check_lab.client import Call
from emporium.lab.check_lab.problems import STOPPED, Failure, Inconclusive, NotChecked, Problem
from emporium.lab.check_lab.processes import Processes
from emporium.lab.check_lab.session import WITH_FAULTS, Session
from emporium.lab.check_lab.shopper import Shopper
from emporium.lab.checkers.history import now_ns
from emporium.lab.report.results import FAILED, PASSED

NOT_CHECKED: Final = "not checked"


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
    # Provides a directory for each start of the store. By default, it runs next to the lab file.
    workspace: Callable[[lab_file.Lab], Path] | None = None
    lab: lab_file.Lab | None = None
    file_error: str = ""  # why `lab` could not be read
    started: bool = False  # whether the store answered
    results: dict[str, Result] = field(default_factory=dict)
    sessions: list[Session] = field(default_factory=list)
    processes: Processes | None = None
    began: int = field(default_factory=now_ns)
    interrupted: bool = False
    late: bool = False

    @property
    def calls(self) -> list[Call]:
        """All requests of the run."""
        return [call for each in self.sessions for call in each.shopper.client.calls]

    def execute(self, is_late: Callable[[], bool] = lambda: False) -> None:
        """Give every check a result, and leave no process behind. `is_late` tells whether an
        interrupt came from the time limit."""
        try:
            self.lab = lab = self.read(self.path)
            self.processes = Processes(lab, self.progress)
            with closing(self.processes):
                self._check_all(lab, self.processes)
            return
        except FileError as error:
            reason = NotChecked(f"{error}{'' if lexists(self.path) else '. --init creates it.'}")
            self.file_error = "" if self.lab else str(reason)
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

    def _check_all(self, lab: lab_file.Lab, processes: Processes) -> None:
        names, session = labs.checks_of(lab, self.selected), self._start(lab, processes)
        self.started = True
        # A check can give another check its result, or leave itself without one to run again.
        while name := next((each for each in names if each not in self.results), ""):
            known = {check: each.verdict for check, each in self.results.items()}
            if reason := labs.inapplicable(name, lab):
                implied = "all" in self.selected and name in (*labs.KILLS, *labs.OPTIONAL)
                required = bool(lab.lab) or implied or name in self.selected
                self.results[name] = Result(NotChecked(reason), required=required)
            elif obstacle := self._obstacle(name, session):
                self.results[name] = Result(NotChecked(f"{title(obstacle)} must pass first."))
            else:
                if session.race_failure and lab.process:
                    self.progress("restarting the store, because Race failed")
                    processes.stop_all()
                    session = self._start(lab, processes, session)
                follows_api_failure = known == {"api": FAILED} and len(self.sessions) == 1
                self._check(name, session, processes)
                if follows_api_failure and lab.process and session.stopped_without_race():
                    self.progress("restarting the store, because the API bug may have stopped it")
                    self.results = {"api": self.results["api"]}
                    processes.stop_all()
                    session = self._start(lab, processes)
            for check, each in self.results.items():
                if each.verdict != known.get(check):
                    self.progress(f"{title(check)}: {each.verdict}")

    def _start(
        self, lab: lab_file.Lab, processes: Processes, previous: Session | None = None
    ) -> Session:
        shopper = Shopper(lab, self.seed, self.progress)
        optional = {*labs.checks_of(lab, self.selected)} & {*labs.OPTIONAL}
        shopper.reserve *= max(len(lab.groups()), 1) * (1 + len(optional))
        processes.start_all(self.workspace(lab) if self.workspace else self.path.parent)
        self.progress(f"trying lookups and a purchase at {lab.url}")
        self.sessions.append(session := Session(shopper, processes, self.progress, previous))
        session.open()
        return session

    def _obstacle(self, name: str, session: Session) -> str:
        """Return the name of an earlier check that must pass before check `name` is meaningful, but
        did not. Returns an empty string if there is none."""
        failure = session.race_failure
        stays_down = failure and failure.rule == STOPPED and not session.shopper.lab.process
        if stays_down or (name == "load" and (failure or session.previous)):
            return "race"
        earlier = WITH_FAULTS if name in WITH_FAULTS else ["hits"] * (name == "invalidation")
        unfinished = [
            each
            for each, result in self.results.items()
            if each in earlier
            and result.began
            and not isinstance(result.outcome, str | Inconclusive)
        ]
        return unfinished[-1] if unfinished else ""

    def _check(self, name: str, session: Session, processes: Processes) -> None:
        self.progress(f"{title(name)} …")
        began = now_ns()
        outcome = session.check(name)
        notes = [*dict.fromkeys(session.shopper.notes)]
        self.results[name] = result = Result(outcome, (now_ns() - began) / 1e9, notes, began=began)
        try:
            # "replicas" kills all replicas of a role, after which a frontend is allowed to exit.
            if name != "replicas":
                processes.require_running()
        except Problem as exited:
            result.outcome = outcome if result.verdict == FAILED else exited
            if outcome is session.race_failure:
                notes.append(str(exited))  # the store will be restarted anyway
            elif isinstance(exited, NotChecked):
                raise
        finally:
            self._assign_blame(name, session)

    def _assign_blame(self, name: str, session: Session) -> None:
        """Attribute each violation to the check that it concerns."""
        result, revised = self.results[name], session.faults.revised
        found, failure = result.outcome, session.race_failure
        if failure and found is failure:
            self._revise("race", replace(result))
            if name != "race":
                self._withdraw(name, failure, session)
            return
        if failure:
            self._revise("race", Result(failure, began=result.began))
        if name == "crash" and isinstance(found, Failure) and found.rule == "failed_restart":
            revised.setdefault("recovery", found)
            found = NotChecked("A replica did not restart. Fix Recovery first.")
        result.outcome = session.excused(found)
        for other in labs.checks_of(self.lab, self.selected):
            if problem := revised.pop(other, None):
                self._revise(other, Result(session.excused(problem), began=result.began))

    def _revise(self, name: str, new: Result) -> None:
        """Give a check the problem that another check found, unless it has already failed."""
        if (result := self.results.setdefault(name, new)).verdict != FAILED:
            result.outcome = new.outcome

    def _withdraw(self, name: str, failure: Failure, session: Session) -> None:
        """Take back the result of a check that a violation of Race has cut short. The check then
        runs again, unless a restart is impossible or has not helped."""
        if session.previous or not session.shopper.lab.process:
            message = f"Race must pass first. {failure}"
            self.results[name].outcome = NotChecked(message, *failure.calls)
        else:  # "recovery" needs the replicas that "crash" restarts
            for each in labs.KILLS if name in labs.KILLS else [name]:
                self.results.pop(each, None)
