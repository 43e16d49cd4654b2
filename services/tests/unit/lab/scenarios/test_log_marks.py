"""Marks in activity logs that are read late, on a fake store."""

import dataclasses
import threading
from collections import Counter
from pathlib import Path
from unittest.mock import Mock

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus
from emporium.lab.report.results import PASSED, ScenarioResult
from emporium.lab.scenarios import crash_scenarios, log_marks, runner
from emporium.lab.scenarios.context import Options, ScenarioContext
from tests.support.fakes.fake_cluster import FakeCluster
from tests.support.fakes.fake_replicas import Process
from tests.support.fakes.healing_cluster import HealingCluster
from tests.unit.lab.scenarios.test_scenarios import QUICK

UPDATE = "update,4,na,-1"
PATIENT = dataclasses.replace(QUICK, settle_s=20)  # for lines that arrive late


class LateLogs(FakeCluster):
    """Each log is shown as it was three readings ago."""

    readings = 3

    def logs(self, name: str) -> list[str]:
        """The log of an earlier reading."""
        seen = self.__dict__.setdefault("seen", {}).setdefault(name, [])
        seen.append(super().logs(name))
        return list(seen[-1 - self.readings]) if len(seen) > self.readings else []


class LostLogs(FakeCluster):
    """Every other reading of a log is empty: the API server was too busy."""

    def logs(self, name: str) -> list[str]:
        """The whole log, or an empty one."""
        readings = self.__dict__.setdefault("readings", dict.fromkeys(self.store.processes, 0))
        readings[name] += 1
        return super().logs(name) if readings[name] % 2 else []


class LateStatus(HealingCluster):
    """The API server shows that a pod is back only when somebody waits for it; it has written its
    log before."""

    def kill(self, name: str, signal: int = 9) -> None:
        """Delete the pod; nothing is shown of its successor."""
        self.__dict__.setdefault("hidden", set()).add(name)
        super().kill(name, signal)
        self.wait_until(lambda: self.store.able(name), 5.0, f"{name} is back")

    def start(self, name: str) -> bool:
        """Show the successor."""
        self.__dict__["hidden"].discard(name)
        return super().start(name)

    def _replica(self, process: Process) -> MemberStatus:
        shown = super()._replica(process)
        if process.name not in self.__dict__.get("hidden", ()):
            return shown
        return dataclasses.replace(shown, process="", pid=0, answers=False)


class DoubleLogs(FakeCluster):
    """Every update is logged twice."""

    def logs(self, name: str) -> list[str]:
        """The log with its updates repeated."""
        return [one for line in super().logs(name) for one in [line] * (1 + line.startswith("upd"))]


def context_of(cluster: FakeCluster, output: Path, options: Options = PATIENT) -> ScenarioContext:
    """The context of a scenario on this store."""
    result = ScenarioResult(5, "primary-crash", "")
    return ScenarioContext(cluster, options, result, output, lambda _line: None)


def test_a_mark_comes_after_all_earlier_lines(tmp_path: Path) -> None:
    """Lines that arrive late belong before the mark."""
    with LateLogs.open() as cluster:
        context = context_of(cluster, tmp_path)
        store = context.store()
        bought = [store.buy_book("4") for _ in range(3)]
        store.close()
        assert all(isinstance(each, Recorded) for each in bought)
        ends = log_marks.mark(context, context.replicas("catalog"))
        assert len(ends) == 3
        for name, end in ends.items():
            assert Counter(FakeCluster.logs(cluster, name)[:end])[UPDATE] == 3
            assert Counter(FakeCluster.logs(cluster, name)[end:])[UPDATE] == 0


def test_an_empty_log_has_no_mark(tmp_path: Path) -> None:
    """The deadline passes."""
    with LateLogs.open() as cluster:
        assert isinstance(cluster, LateLogs)
        cluster.readings = 10_000
        context = context_of(cluster, tmp_path, QUICK)
        with pytest.raises(DeadlinePassedError, match="catalog-0"):
            log_marks.mark(context, context.replicas("catalog"))


@pytest.mark.full
def test_scenarios_pass_on_late_logs(tmp_path: Path) -> None:
    """Golden logs and counted updates have only lines of the scenario itself."""
    with LateLogs.open() as cluster:
        report = runner.run(cluster, ["1-8"], tmp_path, lambda _line: None, PATIENT)
    assert {result.verdict for result in report.results} == {PASSED}, report.to_text()


def test_an_unreadable_log_is_read_again(tmp_path: Path) -> None:
    """Updates are compared in a log that could be read."""
    with LostLogs.open() as cluster:
        (result,) = runner.run(cluster, ["7"], tmp_path, lambda _line: None, PATIENT).results
    found = {each.name: each.passed for each in result.checks if "log: catalog-" in each.name}
    assert found == {"golden log: catalog-0": True, "golden log: catalog-2": True}, result


def test_the_log_of_a_restarted_pod_is_not_compared(tmp_path: Path) -> None:
    """Nobody but the substrate knows what the pod missed, or what it wrote before the mark."""
    with LateStatus.open() as cluster:
        (result,) = runner.run(cluster, ["8"], tmp_path, lambda _line: None, PATIENT).results
    assert result.verdict == PASSED, result


def test_a_crash_hits_a_healthy_store(tmp_path: Path) -> None:
    """No replica is killed while another one still recovers from the scenario before."""
    with HealingCluster.open() as cluster:
        assert isinstance(cluster, HealingCluster)
        missing: list[list[str]] = []
        kill = cluster.kill

        def recorded_kill(name: str, signal: int = 9) -> None:
            group = [p for p in cluster.store.processes.values() if p.role == "catalog"]
            missing.append([p.name for p in group if not cluster.store.able(p.name)])
            kill(name, signal)

        cluster.kill = recorded_kill  # type: ignore[method-assign]
        context = context_of(cluster, tmp_path)
        cluster.pause("catalog-1")  # it runs, and doesn't answer yet
        back = threading.Timer(0.5, cluster.resume, ("catalog-1",))
        back.start()
        crash_scenarios.primary_recovers(context)
        back.join()
    assert missing == [[]]


def test_an_update_that_is_logged_twice_is_seen(tmp_path: Path) -> None:
    """One update too many fails as one too few does."""
    with DoubleLogs.open() as cluster:
        (result,) = runner.run(cluster, ["5"], tmp_path, lambda _line: None, QUICK).results
    failed = [found.name for found in result.checks if not found.passed]
    assert failed == ["golden log: catalog-1", "golden log: catalog-2"], result


def test_a_hidden_cause_of_a_takeover_is_a_skip() -> None:
    """The check neither passes nor vanishes."""
    context = Mock(result=ScenarioResult(5, "primary-crash", ""), takeover_cause=lambda _: "")
    crash_scenarios.check_no_handover(context, Mock())
    assert context.result.skipped and not context.check.called
