"""`make profile` counts the calls of a store, and compares two commits."""

import csv
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import emporium

MARKER = """
_unmarked = Driver._write
def marker(*arguments):
    _unmarked(*arguments)
Driver._write = marker
"""


def profile(directory, *arguments):
    """Run the command of `make profile`."""
    command = [sys.executable, "-m", "emporium.lab.bench.flame_graphs", *arguments]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    "arguments",
    [("--clients", "0", "--compare", "no-such-commit"), ("--calls", "--clients", "-1")],
)
def test_a_bad_argument_is_named(tmp_path, arguments):
    """Nothing is started or written."""
    done = profile(tmp_path, *arguments)
    assert done.returncode
    assert arguments[-1] in done.stderr
    assert "Traceback" not in done.stderr
    assert not [*tmp_path.iterdir()]


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("wrk"), reason="requires wrk")
def test_a_function_of_one_commit_is_counted_in_its_roles(tmp_path):
    """The catalog's leader writes once for each lone order, and the frontend never."""
    package = tmp_path / "services/emporium"
    shutil.copytree(Path(emporium.__file__).parent, package, ignore=shutil.ignore_patterns("*.pyc"))
    with (package / "core/node/driver.py").open("a") as driver:
        driver.write(MARKER)
    for command in ("init", "add .", "-c user.name=t -c user.email=t@example.com commit -m t"):
        subprocess.run(["git", *command.split()], cwd=tmp_path, capture_output=True, check=True)

    done = profile(tmp_path, "--compare", "HEAD", "--seconds", "3")

    assert done.returncode == 0, done.stderr
    rows = csv.reader((tmp_path / "output/calls.csv").read_text().splitlines())
    found = {role: [*map(float, calls)] for role, name, *calls in rows if name.endswith(":marker")}
    assert found["catalog leader"] == [pytest.approx(1, abs=0.3), 0]
    assert "frontend" not in found
