"""`/v1/cluster/events`: the first events of a stream, and those that follow."""

from typing import Any
from unittest.mock import Mock

from emporium.core.contracts.messages.frontend_reports import FrontendReport
from emporium.core.http.web.feeds import Feed
from emporium.core.ops.clock import SYSTEM
from emporium.roles.frontend.monitor.peers import Peers
from tests.support.in_memory.frontend import Frontend
from tests.unit.roles.frontend.api.test_frontend_v1 import is_problem


def told(answer: Any) -> str:
    """The first events of a stream."""
    return str(next(answer.response).decode())


def test_a_resumed_stream_replays_the_missed_changes_and_then_sends_the_cluster_status(
    shop: Frontend,
) -> None:
    """`Last-Event-ID` is the number of the last change that the client received."""
    shop.connections.heartbeat("catalog", 1, epoch=2, leading=True)
    shop.live.gather()
    shop.connections.heartbeat("catalog", 2, epoch=3, leading=True)
    shop.live.gather()
    with shop.client.get("/v1/cluster/events", headers={"Last-Event-ID": "1"}) as answer:
        assert answer.content_type.startswith("text/event-stream")
        events = told(answer).split("\n\n")
    assert events[0] == "retry: 1000"
    assert events[1].startswith("id: 2\nevent: change\ndata: {")
    assert events[-2].startswith("event: cluster\ndata: {")
    assert events[-1] == ""


def test_a_new_stream_sends_the_cluster_status_at_once_and_then_live_changes(
    shop: Frontend,
) -> None:
    with shop.client.get("/v1/cluster/events") as answer:
        assert told(answer).startswith("retry: 1000\n\nevent: cluster\ndata: {")
    viewer = shop.live.feed.enter(None)
    shop.connections.heartbeat("catalog", 1, epoch=2, leading=True)
    shop.live.gather()
    events = viewer.new_events().decode()
    assert '"what":"leader","role":"catalog","id":1,"epoch":2,"detail":null' in events
    assert "event: cluster\ndata: {" in events


def test_the_stream_builds_the_cluster_status_once_per_update_and_only_if_it_has_clients() -> None:
    feed, make = Feed(2), Mock(return_value=b"state")
    feed.publish([], make)
    assert make.call_count == 0
    assert [feed.enter(None).new_events() for _ in range(2)] == [b"state"] * 2
    assert make.call_count == 1
    feed.publish([], make)
    assert make.call_count == 2


def test_a_stream_over_the_viewer_limit_returns_503_until_a_viewer_leaves(shop: Frontend) -> None:
    with shop.client.get("/v1/cluster/events"):
        answer = shop.client.get("/v1/cluster/events")
        assert is_problem(answer, 503, "overloaded")
        assert int(answer.headers["Retry-After"]) >= 1
        assert shop.client.get("/v1/cluster").status_code == 200
    with shop.client.get("/v1/cluster/events") as again:
        assert again.status_code == 200


def test_an_autoscaled_frontend_is_listed_only_while_it_is_connected(
    shop: Frontend,
) -> None:
    """A frontend within the autoscaler's minimum is listed as unhealthy instead."""

    def frontends() -> list[tuple[int, bool]]:
        rows = shop.client.get("/v1/cluster").get_json()["frontends"]
        return [(each["id"], each["healthy"]) for each in rows]

    peers = Peers(0, ("h:1", "h:2", "h:3", "h:4"), 1e9, minimum=2)
    shop.live._parts.observer.peers = peers
    assert frontends() == [(0, True), (1, False)]
    peers.receive(FrontendReport(3, 0, 0, 0, 0, 0, 0, 0, ()), SYSTEM.now_ms())
    assert frontends() == [(0, True), (1, False), (3, True)]
    peers.disconnected(3)
    assert frontends() == [(0, True), (1, False)]
