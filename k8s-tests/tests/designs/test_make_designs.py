"""`make designs CONTEXT=NAME` reports from the cluster, and leaves it as it was."""

import json
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from emporium_e2e.cluster import CONTEXT, ROOT
from emporium_e2e.steps import report
from emporium_e2e.workload import Shop
from emporium_tools.programs import started

pytestmark = [pytest.mark.release, pytest.mark.timeout(1800)]
MakeDesigns = Callable[..., int]


@pytest.fixture
def make_designs(empty: Shop, tmp_path: Path) -> Iterator[MakeDesigns]:
    """Runs a design with options for Helm, presses Ctrl-C at a line with the text `stop_at`,
    and returns the exit code. The namespaces, the volumes and the kubeconfig must not change."""
    if empty.cluster.kind == CONTEXT:
        pytest.skip("requires a cluster that can load images")

    context = empty.kubectl.text("config", "current-context").strip()

    def state() -> tuple[set[str], str]:
        objects = empty.kubectl.items("namespaces,persistentvolumes")
        return {each["metadata"]["name"] for each in objects}, empty.kubectl.text("config", "view")

    def make(options: str = "", stop_at: str = "", like: str = "bookstore") -> int:
        objects, kubeconfig = state()
        command = ["make", "designs", f"LIKE={like}", f"CONTEXT={context}"]
        command.append(f"ARGS=--output={tmp_path} {options}")
        with started(
            command, cwd=ROOT, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        ) as process:
            for line in map(bytes.decode, process.stdout):
                report(line.rstrip())
                if stop_at and re.search(stop_at, line):
                    os.killpg(process.pid, signal.SIGINT)
        # An earlier test's namespace may have finished terminating.
        assert state()[0] <= objects
        assert state()[1] == kubeconfig
        assert empty.kubectl.get("namespace", empty.namespace)["status"]["phase"] == "Active"
        return process.returncode

    with empty.cluster.user_environment() as env:
        yield make


def test_a_design_is_tested_and_measured(
    make_designs: MakeDesigns, empty: Shop, tmp_path: Path
) -> None:
    """The report has the plots and names the nodes, which cover test 5 if they differ."""
    assert make_designs() == 0
    ran, _, not_run = (tmp_path / "report.md").read_text("utf-8").partition("### Not run")
    assert "Verdict: passed" in ran
    plots = re.findall(r"\((\S+\.svg)\)", ran)
    assert plots
    assert all((tmp_path / each).is_file() for each in plots)
    assert (tmp_path / "bookstore/scenarios/client_log").stat().st_size
    nodes = dict(re.findall(r"(?m)^\| (client|\w+-0) \| ([^|]+) \|", ran.rpartition("# Nodes")[2]))
    known = {each["metadata"]["name"] for each in empty.kubectl.items("nodes")}
    assert nodes["client"] in known
    servers = {nodes[f"{role}-0"] for role in ("frontend", "catalog", "order")}
    assert servers <= known
    assert "| measured with cache off | measured with cache server |" in ran
    assert ("Test 5" in not_run) == (len(servers) < 3)


def test_a_killed_leader_does_not_hand_over(make_designs: MakeDesigns, tmp_path: Path) -> None:
    """Its successor logs a detected failure, in the tests and in the experiment."""
    assert make_designs(like="stock-bazaar") == 0
    text = (tmp_path / "report.md").read_text("utf-8")
    causes = set(re.findall(r"leadership began.*epoch \d+ \((\w+): order-2 ", text))
    kills = json.loads((tmp_path / "stock-bazaar/sweep.json").read_text("utf-8"))["kills"]
    for found in (causes, {each["cause"] for each in kills if each["led"]}):
        assert found
        assert found <= {"refused_connections", "silence"}
    assert "the order leader is order-1" in text


def test_ctrl_c_removes_even_retained_volumes(
    make_designs: MakeDesigns, empty: Shop, tmp_path: Path
) -> None:
    """It is pressed while the Job runs, and again during the clean-up."""
    usual = empty.kubectl.get("storageclass", "standard")
    empty.kubectl.apply(usual | {"metadata": {"name": "retained"}, "reclaimPolicy": "Retain"})
    try:
        options = "--set order.persistence.storageClass=retained"
        assert make_designs(options, stop_at="Waiting until the store|Removing the temporary")
    finally:
        empty.kubectl.text("delete", "storageclass", "retained")
    assert "not finished" in (tmp_path / "report.md").read_text("utf-8")


def test_a_failed_installation_is_removed(make_designs: MakeDesigns, tmp_path: Path) -> None:
    """The report has the cause."""
    assert make_designs("--set order.persistence.storageClass=absent")
    assert "absent" in (tmp_path / "report.md").read_text("utf-8")
