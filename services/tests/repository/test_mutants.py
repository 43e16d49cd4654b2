"""The mutation tool: the faults that it finds, plants and accepts."""

import signal
import threading
import time
from pathlib import Path

import pytest

from emporium.core.replication.membership.voters import majority
from tests.mutants import accepted, command
from tests.mutants.command import CAUGHT, ENDLESS, in_child, limit_time
from tests.mutants.measures import measures_of
from tests.mutants.mutations import Mutant, mutants_of
from tests.mutants.planting import plant
from tests.mutants.witnesses import PACKAGES, PATTERNS, Witness, sources
from tests.support.in_memory.parts import Parts
from tests.support.repository import SERVICES

# The other thread is xdist's, which a forked child does not use.
pytestmark = [
    pytest.mark.full,
    pytest.mark.filterwarnings("ignore:This process .* multi-threaded"),
]

SOURCE = '''
LIMIT = 3


class Thing:
    @property
    def near(self) -> bool:
        """A text."""
        if self.a < 2 and not self.b:
            self.c = 1
            self.d = -1
        return self.a == LIMIT
'''


def mutants_in(folder: Path, text: str) -> list[Mutant]:
    """The mutants of a text."""
    path = folder / "thing.py"
    path.write_text(text, encoding="utf-8")
    return mutants_of(path, "package/thing.py")[1]


def test_faults_of_a_small_property(tmp_path: Path) -> None:
    """Each boundary, condition, number and statement gives its mutants once."""
    changes = {mutant.key.partition(": ")[2] for mutant in mutants_in(tmp_path, SOURCE)}
    condition = "if self.a < 2 and (not self.b):"
    assert changes == {
        f"{condition} => if self.a < 2 or not self.b:",
        f"{condition} => if not self.b:",
        f"{condition} => if self.a < 2:",
        f"{condition} => if not (self.a < 2 and (not self.b)):",
        f"{condition} => if self.a <= 2 and (not self.b):",
        f"{condition} => if self.a >= 2 and (not self.b):",
        f"{condition} => if self.a < 3 and (not self.b):",
        f"{condition} => if self.a < 1 and (not self.b):",
        f"{condition} => if self.a < 2 and self.b:",
        "self.c = 1 => (left out)",
        "self.c = 1 => self.c = 2",
        "self.c = 1 => self.c = 0",
        "self.d = -1 => (left out)",
        "self.d = -1 => self.d = 0",
        "return self.a == LIMIT => return self.a != LIMIT",
    }


def test_a_key_does_not_depend_on_the_place(tmp_path: Path) -> None:
    """Lines above a fault don't change its key, so that its reason stays valid."""
    keys = [mutant.key for mutant in mutants_in(tmp_path, SOURCE)]
    moved = [mutant.key for mutant in mutants_in(tmp_path, f"\n\nOTHER = 1\n{SOURCE}")]
    assert moved == keys
    assert len(set(keys)) == len(keys)


@pytest.mark.parametrize(
    ("file", "function"),
    [
        ("core/replication/membership/voters.py", "majority"),
        ("core/replication/state.py", "ReplicaState.transferring"),
    ],
)
def test_a_planted_fault_changes_loaded_code(file: str, function: str) -> None:
    """In a child process, a function and a property behave differently for all their users."""
    tree, mutants = mutants_of(SERVICES / "emporium" / file, file)
    mutant = next(each for each in mutants if each.function == function)
    before, follower = majority(3), Parts().replica

    def changed() -> int:
        plant(mutant, tree)
        return 0 if majority(3) != before or follower.transferring else CAUGHT

    assert in_child(changed) == 0
    assert majority(3) == before


def test_a_fault_that_never_ends_is_caught() -> None:
    """The limit is the CPU time of its process."""

    def spin() -> int:
        limit_time(0.2)
        while True:
            pass

    assert in_child(spin) == ENDLESS


def test_a_fault_that_waits_for_ever_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """It uses no CPU time, unlike one that a busy machine slows down."""
    monkeypatch.setattr(command, "LOOK_S", 0.05)

    def wait() -> int:
        limit_time(60.0)
        threading.Event().wait()
        return 0

    def work() -> int:
        command.LOOK_S = 3_600  # a busy machine may not run this child between two quick checks
        limit_time(60.0)
        for _ in range(3):
            began = time.process_time()
            while time.process_time() - began < 2 * command.IDLE_S:
                pass
            signal.raise_signal(signal.SIGALRM)
        return 0

    assert in_child(wait) == ENDLESS
    assert in_child(work) == 0


def test_a_fault_meets_the_witnesses_that_run_its_statement() -> None:
    """A witness that only calls `majority` has nothing to say about other functions."""
    file = "core/replication/membership/voters.py"
    mutants = mutants_of(SERVICES / "emporium" / file, file)[1]

    def reached() -> int:
        measure = measures_of([Witness("one", lambda: majority(3) != 2)])["one"]
        functions = {mutant.function for mutant in mutants if measure.reaches(mutant)}
        return 0 if functions == {"majority"} else CAUGHT

    assert in_child(reached) == 0


def test_every_accepted_fault_has_a_reason_and_is_there() -> None:
    """A key without a fault in the current code is stale."""
    reasons = accepted.read()
    for package in PACKAGES.values():
        present = {
            mutant.key
            for file in sources(package)
            for mutant in mutants_of(SERVICES / "emporium" / file, file)[1]
        }
        assert accepted.stale(reasons, package, present) == []


def test_an_accepted_fault_without_a_reason_is_refused(tmp_path: Path) -> None:
    """The error has the key; a repeated key is refused, too."""
    path = tmp_path / "accepted.txt"
    path.write_text("package/a.py f: x => y\n", encoding="utf-8")
    with pytest.raises(ValueError, match=r"no reason below package/a\.py"):
        accepted.read(path)
    path.write_text("k\n    why\nk\n    why\n", encoding="utf-8")
    with pytest.raises(ValueError, match="3: there twice: k"):
        accepted.read(path)


def test_every_witness_pattern_finds_a_file():
    """Otherwise a moved test would silently stop detecting mutants."""
    assert [each for each in PATTERNS if not any((SERVICES / "tests").glob(each))] == []
