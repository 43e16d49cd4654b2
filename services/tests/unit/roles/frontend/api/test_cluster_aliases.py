"""Deprecated names in `/v1/cluster`, its event stream and its schema."""

import json

import pytest


def stream(shop, after):
    """The (id, data) of each change after a number, and the cluster document."""
    shop.live.gather()
    with shop.client.get("/v1/cluster/events", headers={"Last-Event-ID": str(after)}) as response:
        blocks = next(response.response).decode().strip().split("\n\n")[1:]
    events = [dict(line.split(": ", 1) for line in block.splitlines()) for block in blocks]
    changes = [(e.get("id"), json.loads(e["data"])) for e in events if e["event"] == "change"]
    return changes, json.loads(events[-1]["data"])


def test_the_cluster_status_and_its_event_stream_include_the_deprecated_fields(shop):
    shop.connections.heartbeat("catalog", 0, leading=False, reaches_majority=False)
    shop.connections.heartbeat("catalog", 1, epoch=2, leading=True, transferring=True)
    shop.connections.heartbeat("catalog", 2, shutting_down=True)
    for cluster in (shop.client.get("/v1/cluster").get_json(), stream(shop, 0)[1]):
        assert cluster["reigns"]["catalog"] == {"id": 1, "epoch": 2}
        assert [
            (row["reign"], row["reigning"], row["hears_majority"], row["leaving"])
            for row in cluster["replicas"]
            if row["role"] == "catalog"
        ] == [(1, False, False, False), (1, True, True, True), (1, False, True, True)]


@pytest.mark.parametrize(
    ("flag", "new", "old"),
    [
        ("leading", "leader", "reign"),
        ("transferring", "transferring", "leaving"),
        ("shutting_down", "shutting_down", "leaving"),
    ],
)
def test_a_renamed_cluster_event_is_also_streamed_under_its_old_name_but_not_stored_under_it(
    shop, flag, new, old
):
    """A client that resumes after the change does not receive the duplicate again."""
    shop.connections.heartbeat("catalog", 1, epoch=2, **{flag: True})
    ((event_id, change), copy), _ = stream(shop, 0)
    assert change["what"] == new
    assert copy == (None, {**change, "what": old, "deprecated": True})
    assert stream(shop, event_id)[0] == []
    assert shop.client.get("/v1/cluster/history").get_json()["changes"][-1] == change


def test_openapi_marks_only_the_old_cluster_and_replica_fields_as_deprecated(shop):
    schemas = shop.client.get("/v1/openapi.json").get_json()["components"]["schemas"]
    assert {
        name
        for schema in ("Cluster", "Replica")
        for name, field in schemas[schema]["properties"].items()
        if field.get("deprecated")
    } == {"reigns", "reign", "reigning", "hears_majority", "leaving"}
