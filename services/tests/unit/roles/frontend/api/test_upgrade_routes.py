"""Reading and raising the feature level through a frontend."""

from emporium.admin.upgrade import _stage_of
from emporium.client.responses import HttpAnswer
from emporium.core.contracts.messages.level_preparation import (
    COMPLETE,
    CountProgress,
    PrepareCount,
)
from emporium.core.ops.errors import TimedOut, Unreachable
from emporium.core.replication.feature_levels.levels import NEWEST
from emporium.core.replication.messages import LevelChecked, RaiseLevel
from tests.support.fakes.fakes import heartbeat
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.upgrading_frontend import upgrading_frontend


def test_finalizing_needs_the_operator_token_and_raises_the_feature_level_idempotently():
    client = upgrading_frontend().client
    assert client.post("/v1/cluster/finalize").status_code == 401
    assert client.get("/v1/cluster/upgrade", headers=OPERATOR).json["feature_level"] == 1
    for _ in range(2):
        assert client.post("/v1/cluster/finalize", headers=OPERATOR).json["feature_level"] == NEWEST


def test_finalizing_returns_409_and_keeps_the_level_when_order_replicas_block_it():
    client = upgrading_frontend(order=LevelChecked(("order-3",), ("order-1",))).client
    response = client.post("/v1/cluster/finalize", headers=OPERATOR)
    assert response.status_code == 409
    assert all(name in response.json["detail"] for name in ("order-1", "order-3"))
    assert client.get("/v1/cluster").json["feature_level"] == 1


def test_the_cluster_status_has_no_feature_level_before_the_first_commit():
    """Replicas announce level 1 until they commit the first entry."""
    frontend = upgrading_frontend()
    for callback in frontend.connections.heartbeat_callbacks:
        for replica in range(3):
            callback(heartbeat("catalog", replica, commit=0))
    assert frontend.client.get("/v1/cluster").json["feature_level"] is None


def test_finalizing_an_upgrade_is_rejected_until_the_catalog_replicas_have_scanned_old_orders():
    """A replica that is down is skipped."""
    frontend, percents = upgrading_frontend(), {1: 40, 2: COMPLETE}
    frontend.cluster._clock, raise_level = frontend.clock, frontend.connections.rule
    raise_level("catalog", 0, RaiseLevel(6, dry_run=False))

    def respond(role, replica, request):
        if not isinstance(request, PrepareCount):
            return raise_level(role, replica, request)
        if replica not in percents:
            raise Unreachable("Not connected to catalog-0.", sent=False)
        if percents[replica] is None:
            raise TimedOut("no response")
        frontend.clock.advance(200)
        return CountProgress(percents[replica])

    frontend.connections.rule, client = respond, frontend.client
    problem = client.post("/v1/cluster/finalize", headers=OPERATOR).json
    assert "40%" in _stage_of(HttpAnswer(problem["status"], problem, {}))
    assert client.get("/v1/cluster").json["feature_level"] == 6
    percents[1] = None
    problem = client.post("/v1/cluster/finalize", headers=OPERATOR).json
    assert "catalog-1" in _stage_of(HttpAnswer(problem["status"], problem, {}))
    percents[1] = COMPLETE
    assert client.post("/v1/cluster/finalize", headers=OPERATOR).json["feature_level"] == NEWEST
