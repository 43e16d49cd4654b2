"""`.ci/run` with a fake `make`: which steps run, and what the summary says about them."""

import os
import re
import shlex
import signal
from pathlib import Path

import pytest

from tests.support.ci_checkout import TOTALS, Checkout
from tests.support.sampling import sampled
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow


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
    assert sorted(re.findall(r"output of (.*)", output)) == sorted(checkout.targets())
    assert len(set(checkout.calls())) == len(checkout.calls())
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
    _, output = checkout.run("--full", FAIL="compose-test cluster-test")
    status, output = checkout.run(*resume_arguments(output))
    found = results(output)
    passed = [name for name, result in found.items() if result == "passed"]
    assert status == 0
    assert passed[:4] == ["venv", "cluster-packages", "bench-packages", "compose-packages"]
    assert passed[4:] == list(found)[list(found).index("compose-test") :]
    assert len(checkout.calls()) == len(passed)
    assert "compose-test" in checkout.calls()
    assert "test-long" in checkout.targets()


@pytest.mark.parametrize("words", [("--from", "nothing"), ("--from", ""), ("--from=e2e-full",)])
def test_an_unknown_step_is_rejected_with_the_names(checkout, words):
    """Nothing runs."""
    status, output = checkout.run(*words)
    assert (status, checkout.calls()) == (2, [])
    assert {"check", "e2e", "simulate", "test"} <= set(output.split())


@pytest.mark.parametrize("word", ["--from", "--part", "--quick", "e2e"])
def test_an_invalid_argument_is_rejected(checkout, word):
    """Nothing runs."""
    status, output = checkout.run(word)
    assert (status, checkout.calls()) == (2, [])
    assert word in output


def test_a_part_and_the_full_suite_exclude_each_other(checkout):
    """Otherwise a user who asked for one part would wait hours for all of them."""
    status, output = checkout.run("--full", "--part", "browser")
    assert (status, checkout.calls()) == (2, [])
    assert "--full" in output


def test_a_failed_prerequisite_does_not_widen_a_resumed_run(checkout):
    """The suggested command still skips the steps that the user skipped."""
    status, output = checkout.run("--from", "simulate", FAIL="venv")
    assert (status, resume_arguments(output)) == (1, ["--from", "simulate"])


def test_steps_that_the_machine_cannot_run_are_reported(checkout):
    """They do not fail the run."""
    (checkout.root / "bin" / "npm").unlink()
    status, output = checkout.run(NO_CLUSTER="requires root")
    assert status == 0
    for name in ("e2e", "cluster-build", "test-typescript"):
        assert results(output)[name].startswith("not run: ")
        assert name not in checkout.targets()


def test_a_part_fails_without_go(checkout):
    """It must run all of its steps."""
    (checkout.root / "bin" / "go").unlink()
    status, output = checkout.run("--part", "basics")
    assert (status, results(output)["test-go"]) == (1, "not run: requires Go")


def test_the_parts_together_are_the_full_run(checkout):
    """Only installations are repeated."""
    checkout.run("--full")
    full, calls = checkout.calls(), []
    for part in checkout.run("--list-parts")[1].split():
        status, output = checkout.run("--part", part)
        assert (status, set(results(output).values())) == (0, {"passed"})
        calls += checkout.calls()
    assert set(calls) == set(full)
    assert all(re.fullmatch("venv|.*-packages", each) for each in calls if calls.count(each) > 1)


@pytest.mark.parametrize(
    "words", sampled([["--full"], ["--part", "e2e-releases"], ["--part=chart"]])
)
def test_a_part_that_the_machine_cannot_run_fails(checkout, words):
    """Resuming it fails too, until the machine can run it."""
    status, output = checkout.run(*words, NO_CLUSTER="requires root")
    assert status == 1
    assert checkout.run(*resume_arguments(output), NO_CLUSTER="requires root")[0] == 1
    assert checkout.run(*resume_arguments(output))[0] == 0


def test_parts_do_not_depend_on_the_others(checkout):
    """The chosen parts run and pass, although the machine cannot run every part."""
    status, _ = checkout.run("--part", "simulation", "--part", "upgrades", NO_CLUSTER="no root")
    assert (status, checkout.targets()) == (0, ["venv", "simulate", "test-planted", "test-long"])


@pytest.mark.parametrize("name", sampled(["nothing", "", "e2e", "chart memory", "*"]))
def test_an_unknown_part_is_rejected_with_the_names(checkout, name):
    """Nothing runs."""
    status, output = checkout.run("--part", "chart", "--part", name)
    assert (status, checkout.calls()) == (2, [])
    assert {"basics", "simulation", "browser"} <= set(output.split())


def test_a_part_cannot_resume_from_a_step_of_another(checkout):
    """Otherwise it would pass without running anything."""
    status, _ = checkout.run("--part", "chart", "--from", "test")
    assert (status, checkout.calls()) == (2, [])


def test_the_simulation_overlaps_with_earlier_steps(checkout):
    """Here, e2e ends only after the simulation has started."""
    status, _ = checkout.run(WAITER="e2e", AWAITED="simulate")
    assert status == 0


BACKGROUND = ["cluster-build", "page-packages", "chart-check", "terraform-check", "simulate"]


@pytest.mark.parametrize("hanging", [["e2e", *BACKGROUND], ["simulate"], ["test"]])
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


def test_the_full_suite_tests_the_cluster_that_the_user_names(checkout):
    """One step replaces the e2e parts, which require the local cluster."""
    status, output = checkout.run("--full", E2E_CONTEXT="staging")
    assert status == 0, output
    assert [call for call in checkout.calls() if call.startswith("e2e-full")] == ["e2e-full"]
