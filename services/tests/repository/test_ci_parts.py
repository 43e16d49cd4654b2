"""The parts of `.ci/run` cover every test, judged by the commands that make would run."""

import os
import re
import shlex
import subprocess
import sys

import pytest
from _pytest.mark.expression import Expression

from emporium.lab.scenarios import job, runner
from tests.support.ci_checkout import Checkout
from tests.support.repository import ROOT, refuse, texts

pytestmark = pytest.mark.slow

# pytest collects these directories only on request.
SEPARATE = ("services/tests/browser", "services/tests/chart")
# These programs run all tests of a directory.
CHECKERS = {"charts/check.py": "services/tests/chart", "terraform/check.py": "terraform/tests"}
OWN_STORE = re.compile(r"def \w+\([^)]*\b(cluster|empty|start)\b")


@pytest.fixture(scope="module")
def commands(tmp_path_factory):
    """The words of each command of the full suite that runs tests."""
    checkout = Checkout(tmp_path_factory.mktemp("ci"))
    assert checkout.run("--full")[0] == 0
    found = []
    for call in checkout.calls():
        make = ["make", "--dry-run", "--old-file=.venv/installed", *call.split("\t")]
        recipe = subprocess.check_output(
            make, cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True
        )
        lines = recipe.replace("\\\n", "").splitlines()
        found += [shlex.split(each) for each in lines if re.search(r"-m pytest|check\.py", each)]
    return found


def selects(command, path, marks):
    """Whether a command runs the tests of a file that have exactly these marks."""
    if "pytest" not in command:
        return "--full" in command and path.startswith(CHECKERS[command[1]])
    words = command[command.index("pytest") + 1 :]
    if "-k" in words or "if" in command or ".venv/bin/python" not in command:
        return False
    if paths := [word for word in words if "/" in word]:
        is_named = any(f"{path}/".startswith(f"{each}/") for each in paths)
    else:
        is_named = path.startswith("services/tests/") and not path.startswith(SEPARATE)
    expression = words[words.index("-m") + 1] if "-m" in words else ""
    return is_named and (
        not expression or Expression.compile(expression).evaluate(marks.__contains__)
    )


def scenario_names(command):
    """The scenarios to which a command limits the Kubernetes tests."""
    values = [word.partition("=")[2] for word in command if word.startswith("E2E_NAMES=")]
    return " ".join(values).split()


def test_every_test_is_in_a_part(commands):
    """This holds for any marker that a test may get. NAMES would skip a test with its own store."""
    files = {str(path.relative_to(ROOT)): text for path, text in texts() if path.match("test_*.py")}
    assert len(files) > 100
    missing = []
    for path, text in files.items():
        usable = commands
        if path.startswith("k8s-tests/tests/") and OWN_STORE.search(text):
            usable = [each for each in commands if not scenario_names(each)]
        markers = [[], ["acceptance"], ["slow"], ["long"]]
        if re.search(r"mark\.planted", text):
            markers.append(["planted"])
        if path.startswith("k8s-tests/unit/") and not re.search(r"mark\.long|sampled", text):
            markers.remove(["long"])
        missing += [
            f"{path} {marks}"
            for marks in markers
            if not any(selects(each, path, marks) for each in usable)
        ]
    refuse(missing, "No part in .ci/steps runs these tests:")


def test_every_kubernetes_scenario_is_in_a_part(commands):
    """The parts select them by number, except those that `make designs` runs."""
    judging = [each for each in commands if "k8s-tests/tests/test_scenarios.py" in each]
    names = [name for each in judging for name in scenario_names(each)]
    assert names
    assert set(runner.choose(names, job.KNOWN)) == set(job.KNOWN) - set(runner.DESIGN_TESTS)


def test_every_terraform_check_is_in_a_part(commands):
    """The parts select them by name."""
    program = [sys.executable, "-Bc", "import check; print(*check.FULL_CHECKS)"]
    checks = subprocess.check_output(program, cwd=ROOT / "terraform", text=True).split()
    named = [word for each in commands if "terraform/check.py" in each for word in each[3:]]
    assert sorted(named) == sorted(checks)
