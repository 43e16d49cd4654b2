"""What each witness costs, and which lines it runs: a fault only meets those that run its lines.

Measures are kept in `output/` until the files that a witness runs, the tests' helpers or its own
file change.
"""

import hashlib
import json
import os
import time
from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass
from pathlib import Path

import coverage

from tests.mutants.mutations import Mutant
from tests.mutants.witnesses import Witness
from tests.support.repository import ROOT, SERVICES

KEPT = ROOT / "output" / "mutants" / "measures.json"
CODE = SERVICES / "emporium"


@dataclass(frozen=True, slots=True)
class Measure:
    """One witness without any fault."""

    seconds: float  # CPU
    lines: dict[str, list[int]]  # by file, below services/emporium

    def reaches(self, mutant: Mutant) -> bool:
        """Whether the witness runs the statement that holds the fault."""
        ran = self.lines.get(mutant.file, ())
        return any(mutant.line <= line <= mutant.last_line for line in ran)


def measured(
    everybody: list[Witness], alone: Callable[[Callable[[], int]], int]
) -> dict[str, Measure]:
    """Measures by the witness's name. `alone` runs a task in a process of its own, and returns its
    exit code. Raises SystemExit when a witness fails without a fault."""
    states, files = _states(everybody), {_name(path): _hash([path]) for path in CODE.rglob("*.py")}

    def state_of(name: str, lines: dict[str, list[int]]) -> list[str]:
        return [states[name], *(files.get(file, "") for file in sorted(lines))]

    kept = json.loads(KEPT.read_text(encoding="utf-8")) if KEPT.is_file() else {}
    found = {
        name: (state, measure)
        for name, (state, measure) in kept.items()
        if name in states and state == state_of(name, measure["lines"])
    }
    missing = [witness for witness in everybody if witness.name not in found]
    if missing:
        KEPT.parent.mkdir(parents=True, exist_ok=True)
        KEPT.unlink(missing_ok=True)

        def measure() -> int:
            measures = measures_of(missing).items()
            new = {name: (state_of(name, one.lines), asdict(one)) for name, one in measures}
            KEPT.write_text(json.dumps(found | new), encoding="utf-8")
            return 0

        if alone(measure) != 0 or not KEPT.is_file():
            raise SystemExit("the witnesses must all pass without a fault: run the tests first")
        found = json.loads(KEPT.read_text(encoding="utf-8"))
    return {name: Measure(**measure) for name, (_, measure) in found.items()}


def measures_of(everybody: list[Witness]) -> dict[str, Measure]:
    """Run each once. Ends the process when one fails."""
    tracer = coverage.Coverage(data_file=None, config_file=False, include=[str(CODE / "*")])
    tracer.set_option("run:core", "ctrace")  # the default of Python 3.14 has no contexts
    tracer.start()
    found = {}
    for witness in everybody:
        tracer.switch_context(witness.name)
        started = time.process_time()
        if witness.sees_fault():
            os.write(2, f"fails without a fault: {witness.name}\n".encode())
            os._exit(1)
        found[witness.name] = Measure(time.process_time() - started, {})
    tracer.stop()
    data = tracer.get_data()
    for path in data.measured_files():
        file = _name(Path(path))
        for line, names in data.contexts_by_lineno(path).items():
            for name in names:
                if name in found:  # not what ran before the first
                    found[name].lines.setdefault(file, []).append(line)
    return found


def _name(path: Path) -> str:
    return str(path.relative_to(CODE))


def _states(everybody: list[Witness]) -> dict[str, str]:
    """What each witness's measure depends on beside the code, as a hash."""
    folders = [SERVICES / "tests" / name for name in ("support", "simulation", "unit")]
    paths = [path for folder in folders for path in folder.rglob("*.*")]
    common = _hash(p for p in paths if p.suffix in (".py", ".txt") and p.name[:5] != "test_")
    files = {witness.file for witness in everybody}
    states = {file: common + (_hash([file]) if file else "") for file in files}
    return {witness.name: states[witness.file] for witness in everybody}


def _hash(paths: Iterable[Path]) -> str:
    digest = hashlib.sha256()
    for path in sorted(paths):
        digest.update(path.read_bytes())
    return digest.hexdigest()[:16]
