"""`make test-job`, with fake tools on PATH."""

import json
from pathlib import Path

import install
import pytest
from emporium_images._install import scenario_job

from emporium.lab.report import results
from tests.repository.test_installer import DRY_RUN, Tools, tools

__all__ = ["tools"]

NAME = "s-client-test"
LOG = f" 9 order-primary: passed\n{results.BEGIN}\n| details |\n\nPASSED\n{results.END}\n"
DELETE = f"delete job {NAME}"


def job(end: str = "", reason: str = "", **spec: object) -> dict[str, object]:
    """The Job as the cluster returns it. `end` is the type of its final condition."""
    conditions = [{"type": end, "status": "True", "reason": reason, "message": reason}]
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": NAME, "uid": "job-uid"},
        "spec": spec,
        "status": {"conditions": conditions if end else []},
    }


def pod(phase: str, **terminated: object) -> dict[str, object]:
    """The Job's pod."""
    containers = [{"state": {"terminated": terminated}}]
    return {"metadata": {"name": "p"}, "status": {"phase": phase, "containerStatuses": containers}}


@pytest.fixture
def store(tools: Tools, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Tools:
    """An installed store, on which the Job passes."""
    monkeypatch.setattr(scenario_job, "REPORTS", tmp_path / "reports")
    monkeypatch.setattr(scenario_job, "POLL_S", 0)
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "s", "uid": "u"}}
    tools.objects("statefulsets,pods", owner)
    rendered = [
        {"kind": "ServiceAccount", "metadata": {"name": "s-client", "labels": {}}},
        {"kind": "RoleBinding", "metadata": {"name": "s-client", "labels": {}}, "roleRef": {}},
        {"kind": "Job", "metadata": {"name": "s-client-0123abcd", "labels": {}}, "spec": {}},
    ]
    tools.answer("kubectl *--dry-run=client*", "\n".join(map(json.dumps, rendered)))
    record = f"grep '' >>{tmp_path}/created; echo '{json.dumps(job())}'"
    tools.script("kubectl *create --output=json*", record)
    tools.objects("job", job("Complete"))
    tools.objects("pods", pod("Succeeded"))
    tools.answer("kubectl *logs --follow p", LOG)
    return tools


def created(tools: Tools) -> list[dict]:
    """The objects that the command has created."""
    path = tools.directory / "created"
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def test_a_passed_job_leaves_only_its_report(store, capfd):
    """Helm changes nothing, and the Job takes its permissions along."""
    assert install.main(["--test-job=9 a,b"]) == 0
    (render,) = store.calls(" upgrade shop")
    assert "--dry-run=server" in render
    assert 'client.job.args=["9", "a,b"]' in render
    first, binding = created(store)
    assert (first["kind"], first["metadata"]["name"]) == ("Job", NAME)
    assert binding["metadata"]["name"] == binding["roleRef"]["name"] == NAME
    assert binding["metadata"]["ownerReferences"][0]["uid"] == "job-uid"
    assert DELETE in store.calls("kubectl ")[-1]
    output = capfd.readouterr().out
    assert "order-primary: passed" in output
    assert "details" not in output
    assert "details" in (store.directory / "reports" / "shop-shop.md").read_text()


@pytest.mark.parametrize(
    ("reason", "terminated", "cause"),
    [
        ("BackoffLimitExceeded", {"exitCode": 1}, "exit code 1"),
        ("BackoffLimitExceeded", {"exitCode": 137, "reason": "OOMKilled"}, "limits.memory"),
        ("DeadlineExceeded", {}, "DeadlineExceeded"),
    ],
)
def test_the_jobs_status_decides_and_not_its_log(store, capfd, reason, terminated, cause):
    """The failed Job is removed too."""
    store.objects("job", job("Failed", reason))
    store.objects("pods", pod("Failed", **terminated))
    assert install.main(["--test-job="]) == 1
    assert cause in capfd.readouterr().err
    assert DELETE in store.calls("kubectl ")[-1]


def test_a_lost_connection_repeats_no_line(store, capfd):
    """The log is followed again until the Job has finished."""
    marker = store.directory / "followed"
    running, complete = json.dumps(job()), json.dumps(job("Complete"))
    store.script("kubectl *get job *", f"[ -e {marker} ] && echo '{complete}' || echo '{running}'")
    store.script(
        "kubectl *logs --follow p",
        f"echo first; [ -e {marker} ] && echo second || printf sec; : >{marker}",
    )
    install.main(["--test-job="])
    assert capfd.readouterr().out.splitlines()[2:] == ["first", "second"]


def test_a_job_without_a_report_has_not_passed(store):
    """It also ends with 0 after `--list`, which tests nothing."""
    store.answer("kubectl *logs --follow p", " 1 search\n")
    assert install.main(["--test-job=--list"]) == 1


def test_an_interrupt_stops_the_job(store, monkeypatch):
    """Otherwise it would keep deleting pods."""

    def interrupt(_lines):
        raise KeyboardInterrupt

    monkeypatch.setattr(scenario_job, "_show", interrupt)
    assert install.main(["--test-job="]) == 130
    assert DELETE in store.calls("kubectl ")[-1]


def test_a_running_job_is_left_alone(store, capfd):
    """A finished Job, or one that never started, is replaced."""
    store.objects("jobs", job())
    assert install.main(["--test-job="]) == 1
    assert f"delete job/{NAME}" in capfd.readouterr().err
    assert not created(store)
    assert not store.calls(DELETE)
    store.objects("jobs", job("Failed"), job(suspend=True))
    assert install.main(["--test-job="]) == 0


def test_a_store_that_the_chart_rejects_gets_nothing(store, capfd):
    """The chart's reason is shown."""
    store.answer(DRY_RUN, "in the shop edition it requires faults=true", 1)
    assert install.main(["--test-job="]) == 1
    assert "faults=true" in capfd.readouterr().err
    assert not created(store)


def test_a_missing_release_is_named(tools, capfd):
    """Nothing is installed."""
    assert install.main(["--release=toys", "--test-job="]) == 1
    assert "toys" in capfd.readouterr().err
    assert not tools.calls(" upgrade toys")
