"""The job starts on a node without faults, is served over lost connections, and its report is
fetched."""

import io
import json
import sys
import tarfile
from pathlib import Path
from typing import Any

import pytest

from emporium.lab.cluster import fault_injection
from emporium.lab.report import results as job_report
from emporium.lab.scenarios import job as job_program
from emporium_e2e import workload
from emporium_e2e.client import Kubectl, wait_until
from emporium_e2e.fake_cluster import FakeCluster, World
from emporium_e2e.workload import Follower, JobSettings, Shop, job_values
from emporium_tools.errors import ToolError

JOB = JobSettings(("search", "node-cut"), 3, 2, 100, 10.0, 60.0, "next")
POD = "shop-emporium-client-1"
MAIL = f"kubectl exec {POD} -- python3 -m emporium.lab.cluster.fault_injection"
RUNS = {"status": {"phase": "Running"}}
ENDED = {
    "status": {
        "phase": "Failed",
        "containerStatuses": [{"state": {"terminated": {"exitCode": 1}}}],
    }
}


def node(name: str, **spec: Any) -> dict[str, Any]:
    """A node that takes pods, unless `spec` changes that."""
    metadata = {"name": name, "labels": {workload.HOSTNAME: name}}
    ready = {"conditions": [{"type": "Ready", "status": spec.pop("ready", "True")}]}
    return {"metadata": metadata, "spec": spec, "status": ready}


def packed() -> bytes:
    """The tar of a report's folder with one round."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        text = json.dumps({"results": []}).encode()
        info = tarfile.TarInfo("scenarios.json")
        info.size = len(text)
        archive.addfile(info, io.BytesIO(text))
    return buffer.getvalue()


class Quiet(Follower):
    """A follower that reads nothing."""

    def _follow(self) -> None:
        """Do nothing."""


@pytest.fixture
def shop(world: World, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Shop:
    """A release whose job runs without requests."""
    monkeypatch.setattr(workload, "OUTPUT", tmp_path)
    monkeypatch.setattr(workload, "ROOT", tmp_path)
    monkeypatch.setattr(workload, "Follower", Quiet)
    monkeypatch.setattr(workload, "POLL_S", 0.001)
    nodes = [node("node-1"), node("node-2"), node("node-3")]
    world.answers |= {
        "kubectl get pod shop-emporium-catalog-0": {"spec": {"nodeName": "node-1"}},
        "kubectl get pod shop-emporium-order-0": {"spec": {"nodeName": "node-2"}},
        "kubectl get nodes": {"items": nodes},
        "kubectl get pods --selector": {"items": [{"metadata": {"name": POD}, **RUNS}]},
        f"kubectl get pod {POD}": [RUNS, RUNS, RUNS, RUNS, ENDED],
        f"{MAIL} next": "{}",
        f"{MAIL} pack": packed(),
        "kubectl get namespace": "",
    }
    return Shop(FakeCluster(world), "e2e")


def request(number: int, verb: str, **parameters: str) -> dict[str, Any]:
    """A request as the queue has it."""
    return {"id": number, "verb": verb, "parameters": parameters}


def answers(world: World) -> list[tuple[int, dict[str, Any]]]:
    """The answers that the job got."""
    found = [done.removeprefix(f"{MAIL} answer ") for done in world.done if " answer " in done]
    return [(int(text.partition(" ")[0]), json.loads(text.partition(" ")[2])) for text in found]


def test_the_job_runs_on_a_node_without_a_primary(shop: Shop) -> None:
    """Its node must outlive every fault."""
    assert shop.job_node() == ("node-3", "node-3")


def test_a_nodes_label_may_differ_from_its_name(shop: Shop, world: World) -> None:
    """The pod's nodeSelector uses the label, and the fault agent the name."""
    third = node("node-3")
    third["metadata"]["labels"][workload.HOSTNAME] = "host-c"
    world.answers["kubectl get nodes"] = {"items": [third]}
    world.answers[f"{MAIL} next"] = [request(1, fault_injection.CRASH_NODE, node="node-3"), "{}"]
    assert shop.job_node() == ("node-3", "host-c")
    shop.run_job(JOB)
    assert answers(world)[0][1]["ok"] is False
    values = json.loads((workload.OUTPUT / "job-values.json").read_text("utf-8"))
    assert values["client"]["job"]["nodeSelector"] == {workload.HOSTNAME: "host-c"}


def test_a_ready_pod_has_the_condition(shop: Shop, world: World) -> None:
    """A pod that is starting has no conditions yet."""
    ready = {"conditions": [{"type": "Ready", "status": "True"}]}
    unready = {"conditions": [{"type": "Ready", "status": "False"}]}
    pods = zip("abc", (ready, unready, {}), strict=True)
    world.answers["kubectl get pods --selector"] = {
        "items": [{"metadata": {"name": name}, "status": status} for name, status in pods]
    }
    assert shop.ready_pods() == {"a"}


@pytest.mark.parametrize(
    "third", [node("node-3", unschedulable=True), node("node-3", ready="Unknown"), None]
)
def test_the_job_needs_a_node_that_takes_pods(shop: Shop, world: World, third: Any) -> None:
    """Without one the error has the remedy."""
    world.answers["kubectl get nodes"] = {"items": [node("node-1"), *([third] if third else [])]}
    with pytest.raises(ToolError, match=r"catalog-0.*order-0"):
        shop.job_node()


def test_the_values_have_valid_arguments_for_the_job() -> None:
    """The job's own parser reads them, with every verb of the fault agent."""
    values = job_values(JOB, fault_injection.VERBS, "node-3")["client"]["job"]
    parsed = job_program._arguments(values["args"])
    assert (parsed.names, parsed.fault_agent) == (["search", "node-cut"], fault_injection.VERBS)
    assert (parsed.repeats, parsed.rounds) == (3, 2)
    assert (parsed.purchases, parsed.longest_gap) == (100, 10.0)
    assert (parsed.next_tag, str(parsed.output)) == ("next", fault_injection.REPORT)
    assert (values["deadlineSeconds"], values["nodeSelector"]) == (
        60,
        {workload.HOSTNAME: "node-3"},
    )


def test_the_job_is_served_until_it_ends(shop: Shop, world: World) -> None:
    """Its requests are done and answered, and its report is fetched."""
    world.answers[f"{MAIL} next"] = [
        request(1, fault_injection.CUT_NODE, pod="catalog-0"),
        "{}",
        request(2, fault_injection.HEAL_NODE, node="node-1"),
        request(3, fault_injection.COLLECT),
    ]
    outcome = shop.run_job(JOB)
    assert outcome.trouble == ""
    assert (outcome.exit_code, outcome.folders) == (1, [workload.OUTPUT / "report"])
    cut = {"ok": True, "node": "node-1"}
    assert answers(world) == [(1, cut), (2, cut), (3, {"ok": True})]
    assert [done for done in world.done if done.endswith(" node-1")] == [
        "cut node-1",
        "heal node-1",
    ]


def test_the_faults_of_an_ended_job_end(shop: Shop, world: World) -> None:
    """The job may end in the middle of a scenario."""
    world.answers[f"{MAIL} next"] = [request(1, fault_injection.CUT_NODE, pod="catalog-0"), "{}"]
    outcome = shop.run_job(JOB)
    assert outcome.trouble
    assert (outcome.exit_code, outcome.folders) == (1, [])
    assert world.done[-1] == "heal node-1"


def test_a_call_is_repeated_after_a_lost_connection(shop: Shop, world: World) -> None:
    """A cut node may break an exec; the request and the answer still arrive, once."""
    lost = ToolError("connection refused")
    world.answers[f"{MAIL} next"] = [
        lost,
        request(1, fault_injection.KILL_PROCESS, pod="catalog-0"),
        "{}",
    ]
    world.answers[f"{MAIL} answer"] = [lost, lost, ""]
    assert shop.run_job(JOB).exit_code == 1
    assert world.done.count("kill e2e/shop-emporium-catalog-0") == 1
    assert {number for number, _ in answers(world)} == {1}


def test_an_incomplete_answer_is_read_again(shop: Shop, world: World) -> None:
    """kubectl doesn't report a connection that is lost while it prints."""
    whole = packed()
    world.answers[f"{MAIL} next"] = [
        b'{"id": 1, "ver',
        request(1, fault_injection.COLLECT),
        request(1, fault_injection.COLLECT),
        "{}",
    ]
    world.answers[f"{MAIL} pack"] = [whole[: 2 * tarfile.BLOCKSIZE], whole]
    lost = ToolError("connection refused")
    world.answers["kubectl logs"] = [lost, "1 search: passed\n"]
    outcome = shop.run_job(JOB)
    assert (outcome.trouble, outcome.exit_code) == ("", 1)
    assert outcome.folders == [workload.OUTPUT / "report"]
    assert outcome.lines == ["1 search: passed"]
    assert answers(world) == [(1, {"ok": True})]


def test_a_pod_may_need_a_moment_to_be_ready(shop: Shop, world: World) -> None:
    """The error names a pod that stays different."""
    names = [
        f"{workload.STORE}-{role}-{n}"
        for role, count in workload.PODS.items()
        for n in range(count)
    ]

    def items(*names: str) -> dict[str, Any]:
        status = {"conditions": [{"type": "Ready", "status": "True"}]}
        return {"items": [{"metadata": {"name": name}, "status": status} for name in names]}

    world.answers["kubectl get pods --selector"] = [items(*names[1:]), items(*names)]
    shop.wait_ready()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(workload, "READY_S", 0.0)
        with pytest.raises(ToolError, match=f"{names[0]}$"):
            shop.wait_ready(names[0])


def test_a_pod_that_stays_out_of_reach_ends_the_run(
    shop: Shop, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The outcome has the reason and the fetched reports."""
    monkeypatch.setattr(workload, "SILENT_S", 0.01)
    world.answers[f"kubectl get pod {POD}"] = ToolError("no route")
    outcome = shop.run_job(JOB)
    assert "no route" in outcome.trouble
    assert outcome.folders == [workload.OUTPUT / "report"]


def test_a_job_has_a_deadline(shop: Shop, world: World) -> None:
    """The outcome names it."""
    world.answers[f"kubectl get pod {POD}"] = RUNS
    outcome = shop.run_job(JobSettings((), 1, 1, 1, 10.0, 0.05))
    assert "0.05" in outcome.trouble


def test_a_failed_installation_leaves_its_evidence(
    shop: Shop, world: World, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Helm itself only reports that something isn't ready."""
    world.answers["helm install"] = ToolError("context deadline exceeded")
    world.answers["kubectl get pods,pvc"] = "shop-emporium-order-2 Pending\n"
    with pytest.raises(ToolError, match="context deadline exceeded"):
        shop.install()
    assert "shop-emporium-order-2 Pending" in capsys.readouterr().out
    assert (tmp_path / "evidence" / "events.txt").exists()


def test_the_namespace_is_restricted(shop: Shop, world: World) -> None:
    """It has the label of these tests."""
    shop.make_namespace()
    assert '"pod-security.kubernetes.io/enforce": "restricted"' in world.done[-1]
    assert f'"{workload.OURS}"' in world.done[-1]


def test_a_namespace_of_others_is_refused(shop: Shop, world: World) -> None:
    """Only a namespace that these tests made is deleted."""
    world.answers["kubectl get namespace"] = {"metadata": {"labels": {"team": "a"}}}
    with pytest.raises(ToolError, match="E2E_NAMESPACE"):
        shop.make_namespace()
    assert not any("delete" in done for done in world.done)
    world.answers["kubectl get namespace"] = {"metadata": {"labels": {workload.OURS: ""}}}
    shop.make_namespace()
    assert any("kubectl delete namespace e2e" in done for done in world.done)


def test_a_log_is_followed_over_a_lost_connection(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Every line is printed once and in order, also lines from the time without a connection."""
    program = tmp_path / "kubectl"
    program.write_text(
        f"#!{sys.executable}\n"
        "import pathlib, sys\n"
        f"seen = pathlib.Path({str(tmp_path / 'seen')!r})\n"
        "count = len(seen.read_text()) if seen.exists() else 0\n"
        "seen.write_text('x' * (count + 1))\n"
        "print('Error from server', file=sys.stderr)\n"
        "print('\\n'.join(['one', 'two', 'three', 'four'][:count + 2]))\n",
        "utf-8",
    )
    program.chmod(0o755)
    with Follower(Kubectl(program, "e2e"), POD) as follower:
        wait_until("the log is followed", 30, lambda: len(follower.lines) > 1)
        follower.finish()
    assert follower.lines[:2] == ["one", "two"]
    assert follower.lines == ["one", "two", "three", "four"][: len(follower.lines)]
    assert len(follower.lines) > 2
    assert capsys.readouterr().out == "".join(f"job| {line}\n" for line in follower.lines)


def test_the_report_isnt_printed(capsys: pytest.CaptureFixture[str]) -> None:
    """It stays in the lines, and is fetched as a file."""
    follower = Follower(Kubectl(Path("kubectl"), "e2e"), POD)
    lines = ["1 search: passed", job_report.BEGIN, "# Emporium", job_report.END, "2 lookup"]
    follower._take(line.encode() for line in lines)
    assert follower.lines == lines
    assert capsys.readouterr().out == "job| 1 search: passed\njob| 2 lookup\n"
