"""`.ci/run` with a fake `make`: which steps run, and what the summary says about them."""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.repository import ROOT
from tests.support.waiting import eventually

TOTALS = "===== 1 failed, 7 passed in 0.25s ====="
MAKE = f"""#!/bin/sh
echo "$*" >>calls
echo "output of $1"
case " $HANG " in *" $1 "*) exec "{sys.executable}" hang.py "$1" ;; esac
if [ "$1" = "$WAITER" ]; then until grep -q "^$AWAITED" calls; do sleep 0.01; done; fi
if [ "$1" = test ]; then echo "{TOTALS}"; fi
case " $FAIL " in *" $1 "*) echo "make: *** [$1] Error 1" >&2; exit 2 ;; esac
"""
HANG = """
import os, pathlib, sys, time
try:
    pathlib.Path(f"{sys.argv[1]}.new").write_text(os.environ.get("NICE", "0"))
    os.rename(f"{sys.argv[1]}.new", f"{sys.argv[1]}.started")
    time.sleep(300)
except KeyboardInterrupt:
    print("cleaning up", flush=True)
    pathlib.Path(f"{sys.argv[1]}.stopped").touch()
    sys.exit(2)
"""
# Processes of the lowest priority would starve beside the other tests.
KEEP_PRIORITY = """
import os
os.nice = lambda increment: os.environ.update(NICE=str(increment))
os.write = lambda descriptor, data: len(data)
"""


class Checkout:
    """The script on a machine that has every program, unless NO_CLUSTER is set."""

    def __init__(self, root: Path) -> None:
        self.root = root
        programs = root / "bin"
        for directory in (programs, root / ".ci", root / "k8s-tests" / "cluster"):
            directory.mkdir(parents=True)
        shutil.copy(ROOT / ".ci" / "run", root / ".ci")
        (root / "hang.py").write_text(HANG)
        (root / "sitecustomize.py").write_text(KEEP_PRIORITY)
        (root / "k8s-tests/cluster/cluster.py").write_text(
            "import os, sys; sys.exit(os.environ.get('NO_CLUSTER'))"
        )
        for name in ("make", "micromamba", "chromium", "npm", "wrk"):
            (programs / name).write_text(MAKE)
            (programs / name).chmod(0o755)
        (programs / "python3").symlink_to(sys.executable)
        for name in ("bash", "cat", "dirname", "grep", "mktemp", "rm", "sleep", "tail", "tee"):
            (programs / name).symlink_to(shutil.which(name))

    def start(self, *words: str, **variables: str) -> subprocess.Popen[str]:
        """Start the script as a shell starts a foreground job."""
        (self.root / "calls").write_text("")
        reset = "import os, signal as s, sys; s.signal(s.SIGINT, s.SIG_DFL)"
        reset += "; os.execv(sys.argv[1], sys.argv[1:])"
        return subprocess.Popen(
            [sys.executable, "-c", reset, ".ci/run", *words],
            cwd=self.root,
            env={"PATH": str(self.root / "bin"), "PYTHONPATH": str(self.root), **variables},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            process_group=0,
        )

    def run(self, *words: str, **variables: str) -> tuple[int, str]:
        """The script's exit status and output."""
        process = self.start(*words, **variables)
        output, _ = process.communicate()
        return process.returncode, output

    def calls(self) -> list[str]:
        """The arguments of each `make`."""
        return (self.root / "calls").read_text().splitlines()

    def targets(self) -> list[str]:
        """The first argument of each `make`."""
        return [call.split()[0] for call in self.calls()]


@pytest.fixture
def checkout(tmp_path: Path) -> Checkout:
    """A checkout that has nothing but the script."""
    return Checkout(tmp_path)


def results(output: str) -> dict[str, str]:
    """The summary's result of each step. A step that ran must have a time."""
    rows = re.findall(r"(?m)^  (\S+) +(\d+:\d\d|-)  (.*)$", output.rpartition("\n== ")[2])
    assert all((time == "-") == result.startswith("not run") for _, time, result in rows)
    return {name: result.partition(" (")[0] for name, _, result in rows}


def resume_arguments(output: str) -> list[str]:
    """The arguments of the command that the summary suggests."""
    (arguments,) = re.findall(r"(?m)\.ci/run (.*)$", output)
    return shlex.split(arguments)


@pytest.mark.parametrize("options", [(), ("--full",)])
def test_a_passing_run_ends_with_the_totals_of_make_test(checkout, options):
    """Each step runs once, and the output of background steps is shown too."""
    status, output = checkout.run(*options)
    assert status == 0
    assert list(results(output).values()) == ["passed"] * len(checkout.calls())
    assert all(output.count(f"output of {target}\n") == 1 for target in checkout.targets())
    assert checkout.calls()[-1] == "test"
    assert output.splitlines()[-1] == TOTALS
    assert ("e2e-full" in checkout.targets()) == bool(options)


def test_the_run_continues_after_failures(checkout):
    """Only steps whose prerequisite failed are left out, and they name it."""
    failing = ["e2e-check", "page-packages", "simulate", "test"]
    status, output = checkout.run(FAIL=" ".join(failing))
    found = results(output)
    assert status == 1
    assert [name for name, result in found.items() if result == "failed"] == failing
    assert re.fullmatch("not run.*page-packages.*", found.pop("test-page"))
    assert "test-page" not in checkout.targets()
    assert set(found.values()) == {"passed", "failed"}
    assert output.splitlines()[-1] == TOTALS


def test_nothing_runs_without_the_virtual_environment(checkout):
    """This includes the background steps. The exceptions do not use it."""
    status, output = checkout.run(FAIL="venv")
    assert (status, sorted(checkout.calls())) == (1, ["cluster-build", "demo", "venv"])
    assert resume_arguments(output) == ["--from", "venv"]


def test_the_full_run_has_every_step_unreduced(checkout):
    """Some of them are part of a larger target."""
    checkout.run()
    usual = {target.replace("test-acceptance", "test-long") for target in checkout.targets()}
    checkout.run("--full")
    assert usual <= {target.removesuffix("-full") for target in checkout.targets()}
    assert not any("QUICK" in call for call in checkout.calls())


def test_the_suggested_command_resumes_at_the_first_failure(checkout):
    """It also installs and builds what the remaining steps need."""
    _, output = checkout.run("--full", FAIL="compose-test test-lowest")
    assert "compose-test --old-file=images" in checkout.calls()
    status, output = checkout.run(*resume_arguments(output))
    found = results(output)
    passed = [name for name, result in found.items() if result == "passed"]
    assert status == 0
    assert passed[:4] == ["venv", "cluster-packages", "compose-packages", "compose-test"]
    assert passed[3:] == list(found)[list(found).index("compose-test") :]
    assert len(checkout.calls()) == len(passed)
    assert "compose-test" in checkout.calls()
    assert "test-long" in passed


@pytest.mark.parametrize("words", [("--from", "nothing"), ("--from", ""), ("--from=e2e-full",)])
def test_an_unknown_step_is_rejected_with_the_names(checkout, words):
    """Nothing runs."""
    status, output = checkout.run(*words)
    assert (status, checkout.calls()) == (2, [])
    assert {"check", "e2e", "simulate", "test"} <= set(output.split())


@pytest.mark.parametrize("word", ["--from", "--quick", "e2e"])
def test_an_invalid_argument_is_rejected(checkout, word):
    """Nothing runs."""
    status, output = checkout.run(word)
    assert (status, checkout.calls()) == (2, [])
    assert word in output


def test_steps_that_the_machine_cannot_run_are_reported(checkout):
    """They do not fail the run."""
    (checkout.root / "bin" / "npm").unlink()
    status, output = checkout.run(NO_CLUSTER="requires root")
    assert status == 0
    for name in ("e2e", "cluster-build", "test-typescript"):
        assert results(output)[name].startswith("not run: ")
        assert name not in checkout.targets()


def test_the_simulation_overlaps_with_earlier_steps(checkout):
    """Here, e2e ends only after the simulation has started."""
    status, _ = checkout.run(WAITER="e2e", AWAITED="simulate")
    assert status == 0


@pytest.mark.parametrize("hanging", [["e2e", "simulate"], ["simulate"], ["test"]])
def test_ctrl_c_stops_every_step_and_prints_the_summary(checkout, hanging):
    """Running steps can clean up first, also in the background, where the priority is lowest."""
    process = checkout.start(HANG=" ".join(hanging))
    for name in hanging:
        eventually((checkout.root / f"{name}.started").exists, f"{name} has started")
    output = ""
    while f"== {hanging[0]}:" not in output:
        output += os.read(process.stdout.fileno(), 65536).decode()
    os.killpg(process.pid, signal.SIGINT)
    output += process.communicate()[0]
    found = results(output)
    assert process.returncode == 130
    assert all((checkout.root / f"{name}.stopped").exists() for name in hanging)
    assert [name for name, result in found.items() if result == "interrupted"] == hanging
    assert resume_arguments(output) == ["--from", hanging[0]]
    assert ("test-acceptance" in checkout.targets()) == ("e2e" not in hanging)
    if "simulate" in hanging:
        assert (checkout.root / "simulate.started").read_text() == "19"
