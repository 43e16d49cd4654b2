"""The scenario job's choice of scenarios and its exit code, on a fake store."""

import contextlib
import dataclasses
import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from emporium.admin.public_ports import PLAIN
from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.port import CUT, KILL, SLOW_DISK
from emporium.lab.report import results
from emporium.lab.scenarios import job, runner
from tests.support.fakes import fake_store
from tests.support.fakes.healing_cluster import HealingCluster
from tests.unit.lab.scenarios.test_scenarios import QUICK

Run = Callable[..., tuple[int, dict[str, Any]]]


class ClusterOfTheJob(HealingCluster):
    """Has only the faults that a job without a fault agent can inject."""

    ports = PLAIN
    volumes = True

    def injectable(self) -> frozenset[str]:
        return frozenset({KILL, CUT, SLOW_DISK, fault_injection.SCALE})

    def has_volumes(self) -> bool:
        return self.volumes


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Run]:
    """Runs the job on a new fake store, with a choice of the known scenarios. Returns the exit code
    and the report."""
    monkeypatch.setattr(job, "wait_until_healthy", lambda *_: [])
    monkeypatch.setattr(job, "_options", lambda _: dataclasses.replace(QUICK, purchases=70))
    stack = contextlib.ExitStack()

    def run_job(known: str, *names: str, bug: str = "", edition: str = "bookstore"):
        cluster = stack.enter_context(ClusterOfTheJob.open(bug, edition))
        monkeypatch.setattr(job, "connect", lambda *_: cluster)
        monkeypatch.setattr(job, "KNOWN", runner.choose(known.split(), job.KNOWN))
        status = job.main([*names, f"--output={tmp_path}"])
        return status, json.loads((tmp_path / "scenarios.json").read_text("utf-8"))

    with stack:
        yield run_job


def test_the_defaults_pass_and_list_what_does_not_run(run: Run) -> None:
    """The job neither waits for a fault agent nor scales the store."""
    status, report = run("9 12 14 23 25-28 32-37")
    assert status == 0, report
    assert [result["number"] for result in report["results"]] == [9]
    assert len(report["left_out"]) == len(job.KNOWN) - 1


def test_the_output_counts_each_verdict_and_names_no_file(run: Run, capsys) -> None:
    """Only the text leaves the pod. The skipped scenarios share one line of the progress."""
    run("2 9 12 14 23", bug=fake_store.LOSE)
    progress, report = capsys.readouterr().out.split(results.BEGIN)
    assert sum("kip" in line for line in progress.splitlines()) == 1
    assert "1 scenario passed, 1 failed, 3 skipped" in report
    assert ".jsonl" not in report


def test_a_lost_order_fails_the_job(run: Run) -> None:
    """The store acknowledges an order and then forgets it."""
    status, report = run("9 12", bug=fake_store.LOSE)
    (result,) = report["results"]
    failed = {check["name"] for check in result["checks"] if not check["passed"]}
    assert (status, report["passed"]) == (1, False)
    assert "no acknowledged purchase lost" in failed


@pytest.mark.parametrize(("name", "edition"), [("pause", "bookstore"), ("search", "stocks")])
def test_a_named_scenario_that_cannot_run_fails_the_job(run: Run, name: str, edition: str) -> None:
    """It lacks its fault, or its edition."""
    status, report = run(name, name, edition=edition)
    assert (status, [result["verdict"] for result in report["results"]]) == (1, ["not shown"])


def test_a_store_without_volumes_keeps_a_majority(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Deleting all replicas would delete its data."""
    monkeypatch.setattr(ClusterOfTheJob, "volumes", False)
    status, report = run("9 11 24 31")
    assert (status, [result["number"] for result in report["results"]]) == (0, [9])
