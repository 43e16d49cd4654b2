"""Checks one student's submission. A run can have a time limit and use a temporary copy of the
directory, so that a hung store or its leftover data cannot affect later runs."""

import shutil
import signal
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from types import FrameType
from typing import Final

import psutil

from emporium.client.orders import READ
from emporium.core.ops.text_files import FileError
from emporium.lab.check_lab import lab_file, report
from emporium.lab.check_lab.client import Item
from emporium.lab.check_lab.problems import NotChecked
from emporium.lab.check_lab.processes import PORT_TAKEN, TIME_WAIT_S
from emporium.lab.check_lab.rules import Rules
from emporium.lab.check_lab.runner import Result, Run
from emporium.local.interrupts import STOP_SIGNALS, stop_signals_interrupt

_INHERITED: Final = (
    "The store started with another stock than in its first run, so it may have inherited data."
    " Reset the data in `setup`. The result was: "
)


@dataclass(slots=True)
class Submission:
    """A student's lab.toml, with the options and state that its repeated runs share."""

    path: Path
    selected: Sequence[str]
    progress: Callable[[str], None]
    limit_s: int | None
    output: Path
    rules: Rules | None = None
    interrupted: bool = False
    file_error: str = ""  # why the last run could not read the lab file
    exhausted: bool = False  # the store hung or never started, so further runs would waste time
    _ignored: Sequence[str] = ()
    _unusual: Sequence[str] = ()
    _first_stock: dict[Item, int] = field(default_factory=dict)

    def check_in_place(self, seed: int) -> report.Plain:
        """Run the checks in the submission's own directory, and return the report."""
        run = Run(self.path, seed, self.selected, self.progress)
        self._execute(run)
        return report.to_plain(run)

    def check_copy(self, seed: int) -> report.Plain:
        """Run in a temporary copy of the directory, so that each run starts with the submitted
        data. Returns the report."""
        run = self._run_copy(seed)
        output = run.processes.output.values() if run.processes else ()
        if not (run.started or run.interrupted or run.late) and any(map(PORT_TAKEN.search, output)):
            # If the student's server does not set SO_REUSEADDR, it cannot bind its port while the
            # previous run's connections are in TIME_WAIT.
            self.progress(f"a port is not free yet; trying again in {TIME_WAIT_S} s")
            time.sleep(TIME_WAIT_S)
            run = self._run_copy(seed)
        self.exhausted |= not (run.started or self._first_stock)
        self._discount_failures_on_inherited_data(run)
        plain = report.to_plain(run)
        if self.rules:
            plain["rules"] = report.one_line(self.rules.path.absolute())
            plain["ignored"] = [*map(report.one_line, self._ignored)]
        if self.rules and run.lab:
            parts = ", ".join(["the commands and their roles", *self._unusual])
            plain["to_read"].append(f"The student's file describes the real store: {parts}.")
        return plain

    def _run_copy(self, seed: int) -> Run:
        # `Run.execute` calls these, so that an invalid file or a failed copy is in the report.
        def read(path: Path) -> lab_file.Lab:
            if self.rules:
                lab, self._ignored, self._unusual = self.rules.apply(path)
            else:
                lab = lab_file.read(path)
            return lab

        def workspace(lab: lab_file.Lab) -> Path:
            if not (lab.process and lab.runs_within(self.path.parent)):
                return self.path.parent
            copies.close()  # the previous copy's daemons may hold ports
            self.progress("copying the directory")
            scratch = copies.enter_context(_scratch_directory())
            return _copy(self.path.parent.resolve(), scratch, self.output.resolve())

        run = Run(self.path, seed, self.selected, self.progress, read, workspace)
        with ExitStack() as copies:
            self._execute(run)
        return run

    def _execute(self, run: Run) -> None:
        with _time_limit(self.limit_s) as signals:
            run.execute(is_late=lambda: signals == {signal.SIGUSR1})
        self.interrupted, self.file_error = run.interrupted, run.file_error
        self.exhausted |= run.late

    def _discount_failures_on_inherited_data(self, run: Run) -> None:
        """Turn failures into "not checked" if the initial stock differs from the first run's. The
        store may then keep its data outside the copied directory, where the kills of an earlier run
        may have corrupted it."""
        lookups = [each for each in reversed(run.calls) if each.kind == READ and each.ok]
        stock = {each.item: each.meaning.quantity for each in lookups}
        first = self._first_stock = stock | self._first_stock
        if run.lab and run.lab.process and not stock.items() <= first.items():
            for name, result in run.results.items():
                if result.required and not isinstance(found := result.outcome, str):
                    problem = NotChecked(f"{_INHERITED}{found}", *found.calls)
                    run.results[name] = Result(problem, result.seconds, began=result.began)


@contextmanager
def _time_limit(seconds: int | None) -> Iterator[set[int]]:
    """Raise KeyboardInterrupt in the block after `seconds`, by sending SIGUSR1. Yields the set of
    received signals, with which the caller can tell the time limit from Ctrl-C."""
    received, active = set[int](), True

    def record(number: int, frame: FrameType | None) -> None:
        received.add(number)
        if callable(interrupt) and (active or number != signal.SIGUSR1):
            interrupt(number, frame)

    with stop_signals_interrupt():
        if seconds is None:
            yield received
            return
        interrupt = signal.getsignal(signal.SIGINT)
        for number in STOP_SIGNALS:
            if signal.getsignal(number) is interrupt:
                signal.signal(number, record)
        before = signal.signal(signal.SIGUSR1, record)
        timer = threading.Timer(
            seconds, signal.pthread_kill, (threading.get_ident(), signal.SIGUSR1)
        )
        try:
            timer.start()
            yield received
        finally:
            active = False
            timer.cancel()
            timer.join()
            signal.signal(signal.SIGUSR1, before)


@contextmanager
def _scratch_directory() -> Iterator[Path]:
    """Yield a temporary directory, and afterwards kill the daemons that run in it. `ProcessTree`
    finds daemons by an environment variable, so it misses a daemon that clears its environment, as
    nginx does."""
    with tempfile.TemporaryDirectory(prefix="check-lab-", ignore_cleanup_errors=True) as name:
        yield (scratch := Path(name).resolve())
        for each in psutil.process_iter():
            with suppress(psutil.Error, OSError):
                if Path(each.cwd()).is_relative_to(scratch) and not each.terminal():
                    each.kill()
                    each.wait(1)


def _copy(source: Path, scratch: Path, output: Path) -> Path:
    def skipped(directory: str, names: list[str]) -> list[str]:
        paths = (Path(directory, each) for each in names)
        return [p.name for p in paths if p in (scratch, output) or p.is_socket() or p.is_fifo()]

    try:
        return shutil.copytree(source, scratch / source.name, symlinks=True, ignore=skipped)
    except OSError as error:
        raise FileError(f"Cannot copy {source}: {str(error)[:500]}") from None
