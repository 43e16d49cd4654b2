"""A suite runs what it is asked to, and fails if a step fails or cannot run."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support import repository
from tests.support.repository import ROOT

CLUSTER = "k8s-tests/tests"


@pytest.fixture
def make(tmp_path):
    """Runs make with a Python that only records its arguments, and fails if they contain $FAIL.
    Returns the exit status, and the directories that pytest was given in each call."""
    python, calls = tmp_path / "python", tmp_path / "calls"
    python.write_text(f'#!/bin/sh\necho "$@" >>{calls}\ncase "$*" in *"$FAIL"*) exit 1;; esac\n')
    python.chmod(0o755)

    def run(*words, fail="nothing"):
        calls.write_text("")
        fakes = (f"RUN={python}", "READY=", "CLUSTER=true", "apt_install=true", f"FAIL={fail}")
        done = subprocess.run(["make", *words, *fakes], cwd=ROOT, capture_output=True, check=False)
        lines = calls.read_text().splitlines()
        return done.returncode, [[w for w in line.split() if "/" in w] for line in lines]

    return run


@pytest.mark.parametrize(
    ("tests", "expected"),
    [
        ("./services/tests/chart/", [["services/tests/chart"]]),
        (f"{ROOT / CLUSTER}/test_install.py", [[f"{CLUSTER}/test_install.py"]]),
        (f"{CLUSTER} terraform/tests", [["terraform/tests"], [CLUSTER]]),
    ],
    ids=["local", "absolute", "both"],
)
def test_a_slice_runs_only_its_paths(make, tests, expected):
    assert make("test-full", f"TESTS={tests}") == (0, expected)


@pytest.mark.parametrize("tests", ["./", "k8s-tests"])
def test_a_path_with_local_and_cluster_tests_is_rejected(make, tests):
    assert make("test-full", f"TESTS={tests}") == (2, [])


@pytest.mark.parametrize("fail", ["services/tests", CLUSTER])
def test_a_failed_slice_fails_the_suite_and_does_not_stop_it(make, fail):
    status, calls = make("test-full", fail=fail)
    assert status and len(calls) == 2


def test_every_test_file_is_in_a_suite(make):
    """The targets of `make test-platforms` have the other directories."""
    _, calls = make("test-full")
    directories = [
        ROOT / each for call in (*calls, ["images/tests", "k8s-tests/kind"]) for each in call
    ]
    files = [path for path in repository.files(".py") if path.name.startswith("test_")]
    assert [path for path in files if not any(map(path.is_relative_to, directories))] == []


@pytest.mark.full
@pytest.mark.parametrize("options", [[], ["--no-skips"]])
@pytest.mark.parametrize("skip", ["def test_b(): pytest.skip('no')", "pytest.importorskip('no')"])
def test_a_skip_can_be_a_failure(tmp_path, options, skip):
    shutil.copy(ROOT / "conftest.py", tmp_path)
    (tmp_path / "test_a.py").write_text("def test_a(): pass")
    (tmp_path / "test_b.py").write_text(f"import pytest\n{skip}")
    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", *options]
    assert bool(subprocess.run(command, cwd=tmp_path, check=False).returncode) == bool(options)


@pytest.mark.parametrize(
    ("ci", "suite", "is_strict"), [("true", "ci", True), ("true", "", False), ("", "ci", False)]
)
def test_only_a_suite_under_ci_rejects_skips(ci, suite, is_strict):
    command = ["make", "--dry-run", "test", "e2e", f"SUITE={suite}", "READY="]
    printed = subprocess.check_output(command, cwd=ROOT, env=os.environ | {"CI": ci}, text=True)
    assert printed.count("--no-skips") == 2 * is_strict
