"""A replica's free space, from its file system to `/v1/cluster`."""

import shutil
from itertools import product
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from emporium.core.contracts.messages.replica_gauges import (
    ReplicaGauges,
)
from emporium.core.net.frames import Peer
from emporium.core.node import gauges
from emporium.core.ops.clock import ManualClock
from emporium.core.replication import wire
from emporium.core.replication.election.causes import LeaderChange
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from tests.support.in_memory.frontend import make_frontend

STATUS = {"disk_free_bytes": 5, "disk_size_bytes": 9, "clock_offset_seconds": 1.5}


def sent(status, role="frontend", version=wire.NEWEST_MESSAGE_VERSION):
    """The records that a peer decodes."""
    records = []
    stream = SimpleNamespace(peer=Peer(role, 0), send=records.append, rows_requested_at=0)
    stream.version = version
    gauges.report(status, [stream])
    return [wire.decode(wire.encode(each)) for each in records]


def test_space_is_measured_where_the_directory_exists(tmp_path):
    """A replica may start before its directory is created."""
    found = gauges.disk_space(str(tmp_path))
    assert 0 < found["disk_free_bytes"] <= found["disk_size_bytes"]
    assert gauges.disk_space(str(tmp_path / "missing")) == {}
    assert "journal_bytes" not in found
    (tmp_path / "journal.sqlite").write_bytes(bytes(100))
    assert gauges.disk_space(str(tmp_path))["journal_bytes"] == 100


@pytest.mark.parametrize("size", [0, 2**63 - 1])
def test_a_file_system_without_a_size_is_unknown(monkeypatch, size):
    """It would look full, or not fit the record."""
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=size, free=size))
    assert gauges.disk_space("data") == {}


def test_only_frontends_get_the_gauges():
    assert ReplicaGauges(5, 9, 1.5) in sent(STATUS)
    assert sent(STATUS, "order") == []


def test_an_older_frontend_gets_no_record_that_it_does_not_know(monkeypatch):
    """It would close the stream."""
    monkeypatch.setattr(LeaderChange, "min_version", wire.NEWEST_MESSAGE_VERSION)
    change = {"epoch": 2, "previous": 0, "cause": "shutdown", "at": 5}
    status = STATUS | {"leader_change": change}
    assert LeaderChange(**change) in sent(status)
    assert sent(status, version=wire.NEWEST_MESSAGE_VERSION - 1) == sent(STATUS)


def test_the_cluster_document_has_the_reported_fields():
    """Unknown space is absent, not zero."""
    shop = make_frontend()
    for replica, status in enumerate((STATUS, {})):
        shop.connections.tell(replica, sent(status)[0])
    rows = shop.client.get("/v1/cluster").json["replicas"]
    shown = [{name: row[name] for name in STATUS if name in row} for row in rows]
    assert [each for each in shown if each] == [STATUS, {"clock_offset_seconds": 0}]


def test_old_gauges_are_dropped():
    clock = ManualClock()
    watch = FaultWatch(lambda _: None, 1_000, clock)
    watch.received("order", 1, sent(STATUS)[0])
    assert watch.gauges("order", 1) == STATUS
    clock.advance(60_000)
    assert watch.gauges("order", 1) == {}


@pytest.mark.parametrize("verified", [None, 7])
def test_the_time_of_verification_and_the_archives_problem_reach_the_frontend(verified):
    status = STATUS | {"archive_lag_seconds": 0.0, "archive_lag_rows": 0, "archive_problem": "bad"}
    status["archive_verified_at"] = verified
    watch = FaultWatch(lambda _: None, 1_000)
    for record in sent(status):
        watch.received("catalog", 1, record)
    assert watch.gauges("catalog", 1) == status


@pytest.mark.parametrize(
    ("role", "copying"), [("catalog", {"starting": "waiting"}), ("order", {"copying_ledger": True})]
)
def test_nothing_sells_while_the_order_group_copies_the_ledger(role, copying):
    """A follower's report may be stale, and a leader too busy for its status is not done."""
    shop = make_frontend()
    steps = (1, copying, True), (0, copying, False), (0, {"up": False}, False), (0, {}, True)
    for replica, status, selling in steps:
        for record, told in product(sent(status), shop.connections.message):
            told(role, replica, record)
        assert shop.client.get("/v1/cluster").json["health"]["selling"] is selling


@pytest.mark.parametrize(
    ("change", "at_once"),
    [
        ({}, False),
        ({"commit": 8, "disk_free_bytes": 4, "clock_offset_seconds": 1.6}, False),
        ({"clock_offset_seconds": 60.0}, True),
        ({"leading": True}, True),
        ({"stalled": True}, True),
        ({"overfull_items": 1}, True),
        ({"voters": [(1, "i")]}, True),
    ],
    ids=str,
)
def test_changes_are_reported_at_once_and_the_rest_is_refreshed(change, at_once):
    """A new frontend does not wait for the refresh either."""
    status = STATUS | {"role": "order", "commit": 7, "voters": [], "caught_up": True}
    status["can_commit"] = True
    old, new = (Mock(peer=Peer("frontend", n), rows_requested_at=0) for n in (0, 1))
    reporter = gauges.Reporter(lambda: status)

    def reaches(*streams, refresh=False):
        streams[-1].reset_mock()
        reporter.update(streams, keeping_up=False, refresh=refresh)
        return streams[-1].send.called

    assert reaches(old)
    status |= change
    assert [reaches(old), reaches(old)] == [at_once, False]
    assert reaches(old, refresh=True)
    assert reaches(old, new)


@pytest.mark.parametrize(
    "trouble", [{"known_leader": -1}, {"applied": 6}, {"leader_epoch": 2}, {"serving": False}]
)
def test_a_follower_is_checked_at_every_tick_unless_it_keeps_up(trouble):
    """Stalls are timed from the first status that shows them, and end with the next one."""
    peers = {0: SimpleNamespace(heartbeat=SimpleNamespace(commit=7))}
    well = {"peers": peers, "known_leader": 0, "applied": 7, "leader_epoch": 1, "verified_epoch": 1}
    well["serving"] = True
    status, checked = Mock(return_value=STATUS), []
    reporter = gauges.Reporter(status)
    for state in (well, well, well | trouble, well | trouble, well, well):
        status.reset_mock()
        reporter.update((), keeping_up=gauges.keeps_up(SimpleNamespace(**state)), refresh=False)
        checked.append(status.called)
    assert checked == [True, False, True, True, True, False]
