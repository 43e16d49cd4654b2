"""Single readings that scenarios rely on, on a fake store that answers late."""

import dataclasses
from pathlib import Path

import pytest

from emporium.lab.cluster.port import FaultInjectionError, MemberStatus
from emporium.lab.report.results import PASSED
from emporium.lab.scenarios import (
    books,
    cluster_scenarios,
    purchase_scenarios,
    runner,
    timed_faults,
)
from tests.support.fakes.fake_cluster import FakeCluster
from tests.support.fakes.fake_replicas import Process, ReplicatedStore
from tests.support.fakes.fake_server import json_response
from tests.support.fakes.healing_cluster import HealingCluster
from tests.unit.lab.scenarios.test_log_marks import context_of
from tests.unit.lab.scenarios.test_scenarios import QUICK

LATE = 10
"""Readings that show the old process."""


class Forgetful(FakeCluster):
    """The event counts of a replica can be read every other time."""

    def event_counts(self, name: str) -> dict[str, int]:
        """All counts, or none."""
        reads = self.__dict__.setdefault("reads", dict.fromkeys(self.store.processes, 0))
        reads[name] += 1
        return super().event_counts(name) if reads[name] % 2 else {}


class Busy(FakeCluster):
    """No process answers after the first reading."""

    def replicas(self, role: str = "") -> list[MemberStatus]:
        """Every process, silent from the second reading on."""
        found = super().replicas(role)
        looks = self.__dict__.setdefault("looks", [])
        looks.append(role)
        return found if len(looks) == 1 else [dataclasses.replace(r, answers=False) for r in found]


def refuse(monkeypatch: pytest.MonkeyPatch, kind: str, times: int = 1) -> list[str]:
    """Make the store answer 503 to the first `times` requests whose method and target begin with
    `kind`. Returns the targets of all such requests."""
    handle = ReplicatedStore.handle
    requested: list[str] = []

    def refuses(store, name, request):
        if not f"{request.method} {request.path}".startswith(kind):
            return handle(store, name, request)
        requested.append(request.path)
        return json_response({}, 503) if len(requested) <= times else handle(store, name, request)

    monkeypatch.setattr(ReplicatedStore, "handle", refuses)
    return requested


def test_a_healthy_replica_isnt_read_again(tmp_path: Path) -> None:
    """A busy replica may not answer a second reading."""
    with Busy.open() as cluster:
        context = context_of(cluster, tmp_path)
        (after,) = context.start_again("catalog-1")
    assert (after.name, after.healthy) == ("catalog-1", True)


def test_pods_are_listed_again_after_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A silent API server doesn't mean that a role has no pod."""
    requested: list[str] = []
    pods = HealingCluster.pods

    def silent_once(cluster: HealingCluster, role: str) -> dict[str, bool]:
        requested.append(role)
        if len(requested) == 1:
            raise FaultInjectionError("the pods can't be listed")
        return pods(cluster, role)

    monkeypatch.setattr(HealingCluster, "pods", silent_once)
    with HealingCluster.open() as cluster:
        assert cluster_scenarios._scale(context_of(cluster, tmp_path), "catalog", 5) == 5
    assert len(requested) == 2


@pytest.mark.full
def test_an_unreadable_event_count_isnt_zero(tmp_path: Path) -> None:
    """Messages that were refused before the pause don't count."""
    with Forgetful.open() as cluster:
        cluster.store.processes["catalog-1"].event_counts["stale_epoch_refused"] = 5
        options = dataclasses.replace(QUICK, settle_s=20)
        (result,) = runner.run(cluster, ["12"], tmp_path, lambda _line: None, options).results
    (found,) = [each for each in result.evidence if "stale" in each.name]
    assert (found.passed, found.detail.split()[0]) == (True, "1")


@pytest.mark.full
def test_a_late_event_count_is_a_baseline(tmp_path: Path) -> None:
    """For a replica that couldn't be read before the pause, only later refusals count."""

    class Silent(FakeCluster):
        """The events of catalog-1 can't be read before the second leader."""

        def event_counts(self, name: str) -> dict[str, int]:
            late = name == "catalog-1" and self.store.epochs["catalog"] == 1
            return {} if late else super().event_counts(name)

    with Silent.open() as cluster:
        cluster.store.processes["catalog-1"].event_counts["stale_epoch_refused"] = 5
        (result,) = runner.run(cluster, ["12"], tmp_path, lambda _line: None, QUICK).results
    (found,) = [each for each in result.evidence if "stale" in each.name]
    assert found.detail.split()[0] in ("0", "1"), found


def test_reads_are_counted_while_the_replicas_stay_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A replica that came back during the reads gets some of them, so they are repeated."""
    handle = ReplicatedStore.handle
    reads: list[str] = []

    def comes_back(store, name, request):
        if name.startswith("frontend") and request.path == "/search":
            reads.append(request.args["topic"])
        if len(reads) == purchase_scenarios.EVEN_READS // 2:
            store.processes["catalog-0"].paused = False
        return handle(store, name, request)

    monkeypatch.setattr(ReplicatedStore, "handle", comes_back)
    with FakeCluster.open() as cluster:
        cluster.pause("catalog-0")
        context = context_of(cluster, tmp_path)
        purchase_scenarios.check_even_load(context)
    (found,) = context.result.checks
    assert found.passed, found.detail
    assert len(reads) == 2 * purchase_scenarios.EVEN_READS


@pytest.mark.parametrize("noticed", [True, False])
def test_reads_are_repeated_until_the_frontend_notices_a_restarted_replica(
    noticed, tmp_path, monkeypatch
):
    """The replica is healthy first. A frontend that never uses it fails the check."""
    handle, status, reads = ReplicatedStore.handle, FakeCluster._replica, []

    def notices_late(store, name, request):
        if request.path == "/search":
            reads.append(request.args["topic"])
        if noticed and len(reads) > purchase_scenarios.EVEN_READS:
            store.processes["catalog-0"].paused = False
        return handle(store, name, request)

    def running(cluster, process):
        return status(cluster, dataclasses.replace(process, paused=False))

    monkeypatch.setattr(ReplicatedStore, "handle", notices_late)
    monkeypatch.setattr(FakeCluster, "_replica", running)
    with FakeCluster.open() as cluster:
        cluster.pause("catalog-0")
        context = context_of(cluster, tmp_path)
        context.options = dataclasses.replace(context.options, healthy_s=60 if noticed else 0.1)
        purchase_scenarios.check_even_load(context)
    (found,) = context.result.checks
    assert found.passed == noticed, found.detail


def test_reads_are_repeated_if_a_web_ui_unbalanced_them(tmp_path, monkeypatch):
    """The page's listings take turns in the same round robin."""
    handle = ReplicatedStore.handle
    reads = []

    def with_listings(store, name, request):
        if name.startswith("frontend") and request.path == "/search":
            reads.append(request.args["topic"])
            if len(reads) in (2, 4):
                store.log("catalog", "query_by_topic,")
        return handle(store, name, request)

    monkeypatch.setattr(ReplicatedStore, "handle", with_listings)
    with FakeCluster.open() as cluster:
        context = context_of(cluster, tmp_path)
        purchase_scenarios.check_even_load(context)
    (found,) = context.result.checks
    assert found.passed, found.detail
    assert len(reads) == 2 * purchase_scenarios.EVEN_READS


def test_a_replica_that_refuses_is_read_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A replica refuses between two leaderships; its first answer counts."""
    requested = refuse(monkeypatch, "GET /query_by_item", times=2)
    with FakeCluster.open() as cluster:
        context = context_of(cluster, tmp_path)
        store = context.store()
        for stock in (books.SEVEN.books[0].stock, 99):
            purchase_scenarios.check_stock_everywhere(context, store, "1", stock)
        store.close()
    right, wrong = context.result.checks
    assert (right.passed, wrong.passed) == (True, False), right.detail
    assert len(requested) == 2 + 3 + 3


def test_a_fresh_store_may_have_no_leader_for_a_moment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A refused change that drops copies is repeated."""
    changes = refuse(monkeypatch, "PATCH ")
    with FakeCluster.open() as cluster:
        options = dataclasses.replace(QUICK, settle_s=20)
        (result,) = runner.run(cluster, ["1"], tmp_path, lambda _line: None, options).results
    assert result.verdict == PASSED, result
    assert len(changes) == 1 + len(books.SEVEN.books)


def test_a_token_is_tried_again_at_a_busy_replica(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A 503 is no answer about the token."""
    refuse(monkeypatch, "GET /v1/digest")
    with FakeCluster.open() as cluster:
        cluster.store.token = "new"
        context = context_of(cluster, tmp_path)
        cluster_scenarios._check_token(context, "the old one is refused", "old", 401)
        cluster_scenarios._check_token(context, "the new one is refused", "new", 401)
    results = [(found.name, found.passed) for found in context.result.evidence]
    assert results == [("the old one is refused", True), ("the new one is refused", False)]


class LateStatus(HealingCluster):
    """For a while, a new process is shown as the one before it."""

    def _replica(self, process: Process) -> MemberStatus:
        found = super()._replica(process)
        shown = self.__dict__.setdefault("shown", {})
        readings = self.__dict__.setdefault("readings", {})
        readings[found.process] = readings.get(found.process, 0) + found.healthy
        if found.healthy and readings[found.process] > LATE:
            shown[found.name] = found.process
        return dataclasses.replace(found, process=shown.get(found.name, found.process))


def test_a_new_process_may_be_shown_late(tmp_path: Path) -> None:
    """The scenario waits for it, since the killed process can't serve."""
    with LateStatus.open() as cluster:
        context = context_of(cluster, tmp_path)
        context.cluster.wait_until(
            lambda: [context.wait_healthy() for _ in range(LATE + 1)], 5, "every process is shown"
        )
        proof = ("other containers", lambda before, now: before.process != now.process)
        timed_faults.repeat(context, cluster.kill, proof=proof, times=1)
    (found, _) = context.result.evidence
    assert found.passed, found.detail
