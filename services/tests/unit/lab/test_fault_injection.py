"""The scenario job's queue, and the Cluster port on Kubernetes with a fake API server."""

import io
import json
import re
import socket
import tarfile
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import BadStatusLine, RemoteDisconnected
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
import requests
from urllib3.exceptions import MaxRetryError, ProtocolError

from emporium.admin.inspect.findings import Finding
from emporium.admin.public_ports import PLAIN, PublicPorts
from emporium.core.ops.config import settings
from emporium.core.ops.config.settings import ClientSettings
from emporium.lab.cluster import fault_injection, port
from emporium.lab.cluster import kubernetes as kubernetes_cluster
from emporium.lab.cluster.kubernetes import KubernetesCluster, RefusedError
from emporium.lab.cluster.port import CUT, KILL, LOSE_DISK, PAUSE, SLOW_DISK, FaultInjectionError
from emporium.lab.report.results import Report, ScenarioResult
from emporium.lab.scenarios import job


def answering(queue: fault_injection.CommandQueue, answer: dict[str, Any]) -> threading.Thread:
    """A thread that answers one request."""

    def serve() -> None:
        request = queue.next(10.0)
        assert request is not None
        queue.answer(request.id, answer)

    thread = threading.Thread(target=serve)
    thread.start()
    return thread


def test_an_answer_reaches_its_request(tmp_path: Path) -> None:
    """Requests are answered in turn, and a second answer changes nothing."""
    queue = fault_injection.CommandQueue(tmp_path)
    for number, node in ((1, "node-2"), (2, "node-3")):
        thread = answering(queue, {"ok": True, "node": node})
        assert queue.ask(fault_injection.CUT_NODE, {"pod": "catalog-0"}, 10.0)["node"] == node
        thread.join()
        queue.answer(number, {"ok": False, "reason": "twice"})
        answer = json.loads(
            (tmp_path / "fault-agent" / f"answer-{number:06}.json").read_text("utf-8")
        )
        assert answer == {"ok": True, "node": node}
    assert queue.next(0.0) is None


def test_a_refused_fault_is_an_error_with_its_reason(tmp_path: Path) -> None:
    """A refusal by the agent, and its silence, raise FaultInjectionError."""
    queue = fault_injection.CommandQueue(tmp_path)
    thread = answering(queue, {"ok": False, "reason": "node-1 is the job's own"})
    with pytest.raises(FaultInjectionError, match="node-1 is the job's own"):
        queue.ask(fault_injection.CUT_NODE, {"pod": "catalog-0"}, 10.0)
    thread.join()
    with pytest.raises(FaultInjectionError, match="thaw"):
        queue.ask(fault_injection.THAW, {"pod": "catalog-0"}, 0.0)


@pytest.mark.parametrize("text", ["[1]", "{}", '{"ok": "yes"}', "no JSON", '{"ok": 2}'])
def test_an_invalid_answer_is_refused(tmp_path: Path, text: str) -> None:
    """No answer is written, and the exit code shows it."""
    queue = fault_injection.CommandQueue(tmp_path)
    with pytest.raises(FaultInjectionError):
        queue.ask(fault_injection.THAW, {"pod": "catalog-0"}, 0.0)
    assert fault_injection.main(["--report", str(tmp_path), "answer", "1", text]) == 2
    assert queue.next(0.0) is not None


def test_the_commands_of_the_agent(tmp_path: Path, capfdbinary: Any) -> None:
    """`next` prints the request, and `pack` writes the folder without the queue."""
    queue = fault_injection.CommandQueue(tmp_path)
    (tmp_path / "scenarios.md").write_text("# all\n", "utf-8")
    assert fault_injection.main(["--report", str(tmp_path), "next", "--wait", "0"]) == 0
    assert capfdbinary.readouterr().out == b"{}\n"
    with pytest.raises(FaultInjectionError):
        queue.ask(fault_injection.THAW, {"pod": "catalog-0"}, 0.0)
    assert fault_injection.main(["--report", str(tmp_path), "next"]) == 0
    request = json.loads(capfdbinary.readouterr().out)
    assert request == {"id": 1, "verb": "thaw", "parameters": {"pod": "catalog-0"}}
    assert fault_injection.main(["--report", str(tmp_path), "answer", "2", '{"ok": true}']) == 2
    packed = io.BytesIO()
    fault_injection.pack(tmp_path, packed)
    packed.seek(0)
    with tarfile.open(fileobj=packed) as archive:
        assert archive.getnames() == ["scenarios.md"]


class FakeApi:
    """The pods of a namespace; a deleted pod comes back at once with another uid."""

    def __init__(self, health: int) -> None:
        self.health = health
        self.silent = False
        self.busy = 0  # the number of answers that come too late
        self.deleted: list[tuple[str, str, int | None]] = []
        self.scaled: list[tuple[str, int]] = []
        self.uids = {f"shop-{name}": "a" * 8 for name in ("catalog-0", "frontend-0", "cache-0")}
        self.waiting: set[str] = set()
        self.ended: set[str] = set()  # waiting, after a first run
        self.secrets = ""

    def pods(self) -> list[dict[str, Any]]:
        if self.silent:
            raise OSError("the API server doesn't answer")
        return [self._pod(name, uid) for name, uid in self.uids.items()]

    def _pod(self, name: str, uid: str) -> dict[str, Any]:
        state: dict[str, Any] = {"waiting": {}} if name in self.waiting else {"running": {}}
        status = {"state": state, "containerID": f"containerd://{uid}0123456789"}
        if name in self.ended:
            status["lastState"] = {"terminated": {}}
        annotations = {"emporium/secrets": self.secrets} if self.secrets else {}
        return {
            "metadata": {"name": name, "uid": uid, "annotations": annotations},
            "status": {"podIP": "127.0.0.1", "containerStatuses": [status]},
        }

    def delete(self, pod: str, uid: str, grace_s: int | None) -> None:
        if self.uids[pod] != uid:
            raise RefusedError("409 Conflict")
        self.deleted.append((pod, uid, grace_s))
        self.uids[pod] = "b" * 8
        self._take_time()

    def _take_time(self) -> None:
        """Do the request and fail to answer in time."""
        if self.busy:
            self.busy -= 1
            raise OSError("timed out")

    def log(self, pod: str) -> str:
        self._take_time()
        if pod in self.waiting:
            raise RefusedError("no container")
        return "time=2026-01-01T00:00:00Z level=info\nquery_by_item,2\n[2026-01-01 00:00:00] up\n"

    def scale(self, statefulset: str, replicas: int) -> None:
        self.scaled.append((statefulset, replicas))


def client_settings() -> ClientSettings:
    """One process of three roles, whose health ports are free."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        health = free.getsockname()[1]
    environ = {
        "EMPORIUM_FRONTEND": f"shop-frontend-0.shop:{health - 2000}",
        "EMPORIUM_CATALOG": f"shop-catalog-0.shop:{health - 2000}",
        "EMPORIUM_ORDER": f"shop-order-0.shop:{health - 2000}",
        "EMPORIUM_CACHE": f"shop-cache-0.shop:{health - 2000}",
        "EMPORIUM_CACHE_MODE": "server",
    }
    found = settings.read(environ, "client")
    assert isinstance(found, ClientSettings)
    return found


@contextmanager
def fake_cluster(
    tmp_path: Path, *verbs: str, token: Callable[[], str] | None = None
) -> Iterator[tuple[KubernetesCluster, FakeApi]]:
    """A cluster with the fake API server."""
    found = client_settings()
    api = FakeApi(found.catalog[0].port + found.health_offset)
    yield (
        KubernetesCluster(api, found, "shop", fault_injection.CommandQueue(tmp_path), verbs, token),
        api,
    )


@pytest.fixture(autouse=True)
def fault_route(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """The replicas' `/v1/faults`, which closes the connection, as in a crash."""
    closed = ProtocolError("Connection aborted.", RemoteDisconnected())
    route = Mock(side_effect=requests.ConnectionError(closed))
    monkeypatch.setattr(port, "direct_request", route)
    return route


def test_with_https_members_have_the_names_in_their_certificates(tmp_path: Path) -> None:
    """A pod's IP address would fail verification."""
    with fake_cluster(tmp_path) as (cluster, _):
        name, plain = cluster.frontends()[0].removeprefix("http://").split(":")
        cluster.ports = PublicPorts("ca.crt", 443)
        assert cluster.member("frontend-0").address == f"{name}:{int(plain) + 443}"
        assert cluster.frontends()[0] == f"https://{name}:{int(plain) + 443}"


def test_members_are_the_pods_at_their_own_addresses(tmp_path: Path) -> None:
    """A missing pod, or one whose container doesn't run, is no process; clients use the names."""
    with fake_cluster(tmp_path) as (cluster, api):
        api.waiting = {"shop-cache-0"}
        members = {member.name: member for member in cluster.members()}
        assert {name for name, member in members.items() if member.running} == {
            "frontend-0",
            "catalog-0",
        }
        assert members["catalog-0"].address.startswith("127.0.0.1:")
        assert members["catalog-0"].process == "aaaaaaaa/aaaaaaaa"
        assert cluster.frontends()[0].startswith("http://shop-frontend-0.shop:")


def test_a_kill_deletes_exactly_this_pod(tmp_path: Path) -> None:
    """Signal 9 deletes it without grace, 15 with the pod's own; the pod's uid is a precondition."""
    with fake_cluster(tmp_path) as (cluster, api):
        cluster.kill("catalog-0")
        cluster.kill("frontend-0", 15)
        assert api.deleted == [
            ("shop-catalog-0", "a" * 8, 0),
            ("shop-frontend-0", "a" * 8, None),
        ]
        with pytest.raises(FaultInjectionError, match="3"):
            cluster.kill("catalog-0", 3)
        with pytest.raises(FaultInjectionError, match=r"-[0-9]"):
            cluster.kill("order-0")
        with pytest.raises(FaultInjectionError, match="catalog-7"):
            cluster.kill("catalog-7")


def test_only_signal_9_crashes_a_replica(tmp_path: Path, fault_route: Mock) -> None:
    """A frontend has no fault route, and a forced deletion is meant to meet a running process."""
    with fake_cluster(tmp_path) as (cluster, api):
        cluster.kill("frontend-0")
        cluster.kill("catalog-0", 15)
        api.uids["shop-catalog-0"] = "c" * 8
        cluster.inject(fault_injection.FORCE_DELETE, pod="catalog-0")
        assert api.deleted[-1] == ("shop-catalog-0", "c" * 8, 0)
        fault_route.assert_not_called()
        api.uids["shop-catalog-0"] = "d" * 8
        cluster.kill("catalog-0")
        assert fault_route.call_args.kwargs["json"] == {"crash": True}
        assert api.deleted[-1] == ("shop-catalog-0", "d" * 8, 0)


@pytest.mark.parametrize(
    "outcome",
    [
        requests.ConnectTimeout(),
        requests.ReadTimeout(),
        requests.exceptions.SSLError(),
        requests.ConnectionError(MaxRetryError(Mock(), "/", socket.gaierror())),
        requests.ConnectionError(ProtocolError("Connection aborted.", BadStatusLine("x"))),
        Mock(ok=False, text="no token"),
    ],
)
def test_a_replica_that_did_not_crash_is_not_deleted(
    tmp_path: Path, fault_route: Mock, outcome: object
) -> None:
    """It would hand over, and that would pass for a crash."""
    fault_route.side_effect = [outcome]
    with fake_cluster(tmp_path) as (cluster, api):
        with pytest.raises(FaultInjectionError, match="catalog-0"):
            cluster.kill("catalog-0")
        assert api.deleted == []


def test_a_silent_api_server_hides_no_pod(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The members are as they last were, and requests to the API server fail with its silence."""
    monkeypatch.setattr(kubernetes_cluster, "SILENT_S", 0.0)
    with fake_cluster(tmp_path) as (cluster, api):
        before = cluster.members()
        assert cluster.reachable()
        api.silent = True
        assert cluster.members() == before
        assert not cluster.reachable()
        with pytest.raises(FaultInjectionError, match="pods"):
            cluster.pods("catalog")
        api.busy = 1
        with pytest.raises(FaultInjectionError, match="catalog-0"):
            cluster.logs("catalog-0")


def test_a_request_to_a_busy_api_server_is_retried(tmp_path: Path) -> None:
    """After a timeout a log isn't empty, and a deletion may have worked."""
    with fake_cluster(tmp_path) as (cluster, api):
        api.busy = 1
        assert cluster.logs("catalog-0") == ["query_by_item,2"]
        api.busy = 1
        cluster.kill("catalog-0")
        assert [pod for pod, _, _ in api.deleted] == ["shop-catalog-0"]


def test_another_pod_is_not_deleted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A successor has another uid, so the API server refuses the deletion."""
    with fake_cluster(tmp_path) as (cluster, api):
        members = cluster.members()
        api.uids["shop-catalog-0"] = "c" * 8
        monkeypatch.setattr(cluster, "members", lambda: members)
        with pytest.raises(FaultInjectionError, match="409 Conflict"):
            cluster.kill("catalog-0")
        assert api.deleted == []


def test_the_agent_adds_faults(tmp_path: Path) -> None:
    """Without an agent the cluster can kill, cut by the fault routes, and scale."""
    with fake_cluster(tmp_path) as (cluster, api):
        verbs = {fault_injection.SCALE, fault_injection.FORCE_DELETE}
        assert cluster.injectable() == {KILL, CUT, SLOW_DISK, *verbs}
        with pytest.raises(FaultInjectionError, match="cut-node"):
            cluster.inject(fault_injection.CUT_NODE, pod="catalog-0")
        cluster.inject(fault_injection.SCALE, role="catalog", replicas="5")
        assert api.scaled == [("shop-catalog", 5)]
    with fake_cluster(
        tmp_path, fault_injection.FREEZE, fault_injection.THAW, fault_injection.LOSE_DISK
    ) as (cluster, _):
        assert {PAUSE, LOSE_DISK} <= cluster.injectable()


def test_the_activity_log_is_separated_from_other_lines(tmp_path: Path) -> None:
    """A pod's log also has lines of the structured log and of gunicorn."""
    with fake_cluster(tmp_path) as (cluster, api):
        assert cluster.logs("catalog-0") == ["query_by_item,2"]
        api.waiting = {"shop-catalog-0"}
        assert cluster.logs("catalog-0") == []


def test_pods_beyond_the_settings_are_seen(tmp_path: Path) -> None:
    """`kubectl scale` makes pods that no setting names."""
    with fake_cluster(tmp_path) as (cluster, api):
        api.uids["shop-catalog-3"] = "c" * 8
        api.uids["shop-catalog-headless-0"] = "d" * 8
        api.waiting = {"shop-catalog-3"}
        assert cluster.pods("catalog") == {"shop-catalog-0": True, "shop-catalog-3": False}
        api.ended = {"shop-catalog-3"}
        assert cluster.pods("catalog")["shop-catalog-3"]


def test_the_operator_token_is_read_each_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A rotation changes it, and the pods' annotations have the generations."""
    monkeypatch.setattr(kubernetes_cluster, "SILENT_S", 0.0)
    tokens = ["old", "new"]
    with fake_cluster(tmp_path, token=lambda: tokens[0]) as (cluster, api):
        assert cluster.operator_token() == "old"
        del tokens[0]
        assert cluster.operator_token() == "new"
        with pytest.raises(FaultInjectionError, match="emporium/secrets"):
            cluster.secret_generations()
        api.secrets = "7 true 3"
        assert cluster.secret_generations() == (7, 3)
        api.silent = True
        with pytest.raises(FaultInjectionError, match="pods"):
            cluster.secret_generations()


def test_one_silent_replica_doesnt_prevent_healing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The faults of all others end, and the error names the silent one."""
    tried = []

    def fault(_cluster: KubernetesCluster, name: str, *_: object) -> None:
        tried.append(name)
        if name == "catalog-0":
            raise FaultInjectionError("catalog-0 takes no fault")

    monkeypatch.setattr(KubernetesCluster, "_fault", fault)
    with fake_cluster(tmp_path) as (cluster, api):
        api.uids["shop-order-0"] = "e" * 8
        with pytest.raises(FaultInjectionError, match="catalog-0 takes no fault"):
            cluster.heal()
    assert tried == ["catalog-0", "order-0"]


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (
            ["--fault-agent", "cut-node,fly"],
            "'fly'.*kill-process",
        ),
        (["--repeats", "0"], "--repeats: .*1000"),
        (["--longest-gap", "-1"], "600.*'-1'"),
        (["--longest-gap", "soon"], "'soon'"),
        (["--unknown"], "--unknown"),
    ],
)
def test_arguments_of_the_job_are_refused_by_name(
    arguments: list[str], text: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """The error has the value and the allowed ones."""
    with pytest.raises(SystemExit):
        job.main(arguments)
    assert re.search(text, capsys.readouterr().err)


def test_the_job_names_what_is_missing(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """An unknown scenario and missing variables are errors with exit code 2."""
    assert job.main(["fly"]) == 2
    assert "'fly'" in capsys.readouterr().err
    monkeypatch.delenv(job.NAMESPACE, raising=False)
    assert job.main(["21"]) == 2
    assert "STORE_NAMESPACE, STORE_NAME" in capsys.readouterr().err


def test_the_report_is_fetched_after_each_round(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The files of an ended pod can't be read. A later round without scenarios isn't a failure."""
    collected: list[tuple[str, int]] = []
    rounds: list[bool] = []

    def inject(verb: str) -> None:
        collected.append((verb, len(rounds)))

    def run(*_: object, again: bool, **_more: object) -> Report:
        rounds.append(again)
        if again:
            return Report("none", left_out={"buy": "why"})
        return Report(
            "one", [ScenarioResult(3, "buy", "", [Finding("all", passed=True, detail="")])]
        )

    cluster = SimpleNamespace(
        ports=PLAIN,
        has_volumes=bool,
        frontends=list,
        injectable=lambda: {fault_injection.COLLECT},
        inject=inject,
    )
    monkeypatch.setattr(job, "connect", lambda *_: cluster)
    monkeypatch.setattr("emporium.lab.scenarios.runner.run", run)
    assert job.main(["buy", "--rounds", "2", "--output", str(tmp_path)]) == 0
    assert rounds == [False, True]
    assert collected == [(fault_injection.COLLECT, 1), (fault_injection.COLLECT, 2)]
