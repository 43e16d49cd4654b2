"""Reading and raising the feature level through a frontend."""

from emporium.replication.levels import NEWEST
from emporium.replication.messages import LevelChecked
from tests.support.fakes import heartbeat
from tests.support.frontend import OPERATOR
from tests.support.upgrading_frontend import upgrading_frontend


def test_only_an_operators_post_raises_the_level():
    """Finalizing is safe to repeat."""
    client = upgrading_frontend().client
    assert client.post("/v1/cluster/finalize").status_code == 401
    assert client.get("/v1/cluster/upgrade", headers=OPERATOR).json["feature_level"] == 1
    for _ in range(2):
        assert client.post("/v1/cluster/finalize", headers=OPERATOR).json["feature_level"] == NEWEST


def test_the_order_group_can_block_the_catalog():
    """The error names every blocker, and the level stays."""
    client = upgrading_frontend(order=LevelChecked(("order-3",), ("order-1",))).client
    response = client.post("/v1/cluster/finalize", headers=OPERATOR)
    assert response.status_code == 409
    assert all(name in response.json["detail"] for name in ("order-1", "order-3"))
    assert client.get("/v1/cluster").json["feature_level"] == 1


def test_a_starting_store_reports_no_level():
    """Its replicas announce level 1 until they commit the first entry."""
    frontend = upgrading_frontend()
    for callback in frontend.connections.heartbeat_callbacks:
        for replica in range(3):
            callback(heartbeat("catalog", replica, commit=0))
    assert frontend.client.get("/v1/cluster").json["feature_level"] is None
