"""`python -m tests.mutants PACKAGE [--sample N|all] [--seed S] [--part TEXT]`, run in services/.

Each fault is tried in a process of its own, forked from one that has loaded everything. It meets
the witnesses that run its statement, until one of them sees it: the quickest first, and those that
have seen faults of the same function before others. A fault with which a witness uses several times
its CPU time is seen, too: it never ends.
"""

import argparse
import ast
import gc
import mmap
import os
import random
import resource
import signal
import sys
import time
from collections import Counter
from collections.abc import Callable, Sequence

import pytest

from tests.mutants import accepted
from tests.mutants.measures import Measure, measured
from tests.mutants.mutations import Mutant, mutants_of
from tests.mutants.planting import NotPlantableError, plant
from tests.mutants.witnesses import PACKAGES, Witness, sources, tests, witnesses
from tests.support.repository import SERVICES

ENOUGH_PERCENT = 95.0
SLOWER, SPARE_S = 4.0, 1.0  # a witness may take so many times its CPU time, and so much more
LOOK_S, IDLE_S = 10.0, 0.001  # one that uses less CPU time between two looks waits for ever
MEMORY = 3 << 30
KEENER = 100  # a witness that has seen a fault of a function is worth so many others there
SURVIVED, CAUGHT, NOT_PLANTED = 0, 1, 3
ENDLESS = -signal.SIGPROF  # a process that its time limit has ended


class Trial:
    """A pytest plugin: in place of its loop over tests, ours over faults."""

    def __init__(self, chosen: list[tuple[ast.Module, Mutant]]) -> None:
        self.chosen = chosen
        self.survivors: list[Mutant] = []
        self.unplantable: list[Mutant] = []
        self.endless = 0
        self.seen_by: dict[tuple[str, str], Counter[str]] = {}  # by function: witnesses' names

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Measure, then try each."""
        everybody = witnesses(session.items)
        say(f"{len(everybody)} witnesses; new ones are measured ...")
        measures = measured(everybody, in_child)
        gc.freeze()  # a collection in a child would copy the pages that it shares
        started = time.monotonic()
        for count, (tree, mutant) in enumerate(self.chosen, 1):
            self._try(tree, mutant, everybody, measures)
            if count % 20 == 0 or count == len(self.chosen):
                rest = f"{len(self.survivors)} survived, {time.monotonic() - started:.0f} s"
                say(f"{count} of {len(self.chosen)} faults, {rest}")
        return True

    def _try(
        self,
        tree: ast.Module,
        mutant: Mutant,
        everybody: list[Witness],
        measures: dict[str, Measure],
    ) -> None:
        seen_by = self.seen_by.setdefault((mutant.file, mutant.function), Counter())
        concerned = [w for w in everybody if measures[w.name].reaches(mutant)]
        concerned.sort(key=lambda w: measures[w.name].seconds / (1 + KEENER * seen_by[w.name]))
        current = mmap.mmap(-1, 8)  # shared with the child, which may die

        def meet() -> int:
            try:
                plant(mutant, tree)
            except NotPlantableError:
                return NOT_PLANTED
            os.dup2(1, 2)  # what a broken service complains about
            for place, witness in enumerate(concerned):
                current[:] = place.to_bytes(8, "big")
                limit_time(SLOWER * measures[witness.name].seconds + SPARE_S)
                if witness.sees_fault():
                    return CAUGHT
            return SURVIVED

        code = in_child(meet)
        self.endless += code == ENDLESS
        if code == NOT_PLANTED:
            self.unplantable.append(mutant)
        elif code == SURVIVED:
            self.survivors.append(mutant)
            say(shown(mutant, "" if concerned else "no witness runs this statement"))
        elif concerned:
            seen_by[concerned[int.from_bytes(current[:], "big")].name] += 1


def limit_time(cpu_s: float) -> None:
    """End this process when it uses more from now on, or waits for ever. On a busy machine it may
    take any time."""
    used = time.process_time()

    def look(*_: object) -> None:
        nonlocal used
        before, used = used, time.process_time()
        if used - before < IDLE_S:
            os.kill(os.getpid(), signal.SIGPROF)

    signal.signal(signal.SIGALRM, look)
    signal.setitimer(signal.ITIMER_PROF, cpu_s)
    signal.setitimer(signal.ITIMER_REAL, LOOK_S, LOOK_S)


def in_child(task: Callable[[], int]) -> int:
    """What `task` returns in a process of its own; CAUGHT when it raises; or minus a signal."""
    sys.stdout.flush()
    child = os.fork()
    if child == 0:
        code = CAUGHT
        try:
            null = os.open(os.devnull, os.O_RDWR)
            os.dup2(null, 1)
            resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))
            code = task()
        finally:
            os._exit(code)
    _, status = os.waitpid(child, 0)
    return os.waitstatus_to_exitcode(status)


def shown(mutant: Mutant, remark: str) -> str:
    """A survivor as a small difference."""
    head = f"survived: services/emporium/{mutant.file}:{mutant.line} {mutant.function}"
    again = f"  (the same once more: #{mutant.number})" if mutant.number else ""
    tail = f"\n    {remark}" if remark else ""
    return f"{head}{again}\n    - {mutant.before}\n    + {mutant.after}{tail}"


def say(text: str) -> None:
    """One line at once."""
    os.write(1, f"{text}\n".encode())


def main(arguments: Sequence[str]) -> int:
    """The command's exit code: 0 when enough faults were seen and every accepted one is there."""
    parser = argparse.ArgumentParser(prog="python -m tests.mutants", description=__doc__)
    parser.add_argument("package", choices=PACKAGES)
    parser.add_argument("--sample", default="100", help="how many faults, or all (default 100)")
    parser.add_argument("--seed", type=int, default=1, help="of the sample (default 1)")
    parser.add_argument("--part", default="", help="only files whose path has this text")
    options = parser.parse_args(arguments)
    package = PACKAGES[options.package]
    files = {file: mutants_of(SERVICES / "emporium" / file, file) for file in sources(package)}
    every = [(tree, mutant) for tree, mutants in files.values() for mutant in mutants]
    reasons = accepted.read()
    stale = accepted.stale(reasons, package, {mutant.key for _, mutant in every})
    open_ones = [one for one in every if one[1].key not in reasons and options.part in one[1].file]
    size = len(open_ones) if options.sample == "all" else min(int(options.sample), len(open_ones))
    chosen = random.Random(options.seed).sample(open_ones, size)
    say(f"{options.package}: {len(every)} faults, {len(open_ones)} of them to choose from")
    trial = Trial(chosen)
    collecting = [
        "-q",
        "-p",
        "no:cacheprovider",
        "-p",
        "no:xdist",
        "--timeout=0",
        f"--rootdir={SERVICES.parent}",
    ]
    if pytest.main([*collecting, *tests()], plugins=[trial]) not in (0, 5):
        return 1
    return report(trial, stale)


def report(trial: Trial, stale: list[str]) -> int:
    """The figure, and what is to be done."""
    tried = len(trial.chosen) - len(trial.unplantable)
    caught = tried - len(trial.survivors)
    percent = 100.0 * caught / max(1, tried)
    say(f"seen: {caught} of {tried} faults, {percent:.1f} % (asked for: {ENOUGH_PERCENT:g} %)")
    if trial.endless:
        say(f"by the time limit: {trial.endless} of them")
    if trial.unplantable:
        say(f"not planted: {len(trial.unplantable)} (they change what a function closes over)")
    for key in stale:
        say(f"accepted, but no such fault is left: {key}")
    return 0 if percent >= ENOUGH_PERCENT and not stale else 1
