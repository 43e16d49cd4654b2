"""Calls through a connection manager: each ends exactly once, and a failure says whether it is
definite."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.net import connection_manager
from emporium.core.net.connection_manager import ConnectionManager, build_connections
from emporium.core.net.frames import Answered, Ask
from emporium.core.net.streams import Stream
from emporium.core.ops.config.settings import read
from emporium.core.ops.errors import Abandoned, Overloaded, TimedOut, Unreachable
from emporium.core.ops.telemetry import logs
from emporium.core.replication.messages import Heartbeat
from tests.support.loopback import Listener, dialling, listening
from tests.support.waiting import eventually, never

QUERY = QueryItem("1", "local")


def echo(stream: Stream, record: object) -> None:
    """Answer with the question."""
    assert isinstance(record, Ask)
    stream.send(Answered(record.id, record.payload, (("order", 2.5),), 1.5))


@contextmanager
def pair(
    handle: Callable[[Stream, object], object] | None,
) -> Iterator[tuple[Listener, ConnectionManager]]:
    """A listener and a connection manager with a stream to it."""
    with listening(handle=handle) as listener, dialling(listener.server.port) as connections:
        eventually(lambda: connections.connected("catalog", 0), "a stream")
        yield listener, connections


def test_a_call_returns_the_response_and_the_time_spent_in_each_service() -> None:
    """The responding role's own time is added under its name."""
    with pair(echo) as (listener, connections):
        with logs.traced("trace-1"):
            pending = connections.call("catalog", 0, QUERY, 1000)
        assert pending.wait(5000) == (QUERY, {"order": 2.5, "catalog": 1.5})
        assert pending.wait(0) == (QUERY, {"order": 2.5, "catalog": 1.5})
        assert listener.records == [Ask(1, 1000, "trace-1", QUERY)]
        assert connections.in_flight == 0


def test_concurrent_callers_each_get_their_own_response() -> None:
    wrong: list[str] = []

    def work(name: str) -> None:
        for number in range(50):
            query = QueryItem(f"{name}-{number}", "local")
            if connections.call("catalog", 0, query, 5000).wait(5000)[0] != query:
                wrong.append(query.item)

    with pair(echo) as (_, connections):
        threads = [threading.Thread(target=work, args=(str(n),)) for n in range(9)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert wrong == []


def test_a_call_without_a_stream_fails_definitely_as_unreachable() -> None:
    """The request was not sent, so the caller can safely try another replica."""
    with listening() as listener, dialling(listener.server.port) as connections:
        for role, replica in (("catalog", 7), ("order", 0)):
            pending = connections.call(role, replica, QUERY, 1000)
            assert pending.finished
            with pytest.raises(Unreachable) as caught:
                pending.wait(0)
            assert caught.value.definite
        assert not connections.send("order", 0, QUERY)
        assert not connections.connected("order", 0)


def test_a_lost_stream_fails_its_calls_immediately_with_an_unknown_outcome() -> None:
    """A caller does not wait until its deadline for a process that has crashed."""
    with pair(None) as (listener, connections):
        pending = connections.call("catalog", 0, QUERY, 60_000)
        eventually(lambda: listener.records, "the request")
        listener.server.close()
        with pytest.raises(Unreachable) as caught:
            pending.wait(5000)
        assert not caught.value.definite
        assert connections.in_flight == 0


def test_a_call_times_out_at_its_deadline_and_a_late_response_is_ignored() -> None:
    kept: list[tuple[Stream, object]] = []
    with pair(lambda stream, record: kept.append((stream, record))) as (_, connections):
        pending = connections.call("catalog", 0, QUERY, 20)
        with pytest.raises(TimedOut):
            pending.wait(20)
        assert connections.in_flight == 0
        eventually(lambda: kept, "the request")
        echo(*kept[0])
        query = connections.call("catalog", 0, QUERY, 5000)
        eventually(lambda: len(kept) == 2, "the next request")
        echo(*kept[1])
        assert query.wait(5000)[0] == QUERY
        with pytest.raises(TimedOut):
            pending.wait(0)


def test_abandoning_a_call_wakes_the_waiting_thread() -> None:
    """A caller abandons its call when it learns of a newer leader (PROTOCOL 3.5)."""
    with pair(None) as (_, connections):
        pending = connections.call("catalog", 0, QUERY, 60_000)
        seen: list[object] = []

        def wait() -> None:
            with pytest.raises(Abandoned):
                pending.wait(60_000)
            seen.append("abandoned")

        thread = threading.Thread(target=wait)
        thread.start()
        never(lambda: seen, "an end", for_s=0.05)
        pending.abandon()
        thread.join(5)
        assert seen == ["abandoned"]


def test_a_calls_callback_runs_once_with_the_response_or_with_none_if_there_is_no_stream() -> None:
    """The driver must not block on a call."""
    ends: list[object] = []

    def done(payload: object, _timings: dict[str, float]) -> None:
        ends.append(payload)

    with pair(echo) as (listener, connections):
        connections.call("catalog", 0, QUERY, 1000, done=done)
        eventually(lambda: ends == [QUERY], "the answer")
        connections.call("order", 0, QUERY, 1000, done=done)
        assert ends == [QUERY, None]
        listener.server.close()
    assert ends == [QUERY, None]


def test_a_call_beyond_the_in_flight_limit_fails_as_overloaded(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A call beyond the limit fails as overloaded, before anything is sent."""
    monkeypatch.setattr(connection_manager, "CALLS_IN_FLIGHT", 0)
    with pair(echo) as (listener, connections):
        with pytest.raises(Overloaded):
            connections.call("catalog", 0, QUERY, 1000).wait(0)
        assert connections.in_flight == 0
        assert listener.records == []


def test_heartbeats_and_disconnects_reach_their_callbacks() -> None:
    """The view of the cluster is built from these events."""
    heartbeat = Heartbeat(
        role="catalog",
        replica=0,
        incarnation="a",
        epoch=1,
        commit=2,
        last_index=3,
        voter=True,
        caught_up=True,
        leading=True,
        transferring=False,
        shutting_down=False,
        reaches_majority=True,
        clock=4,
        stamp=5,
        group="g",
    )
    heard: list[Heartbeat] = []
    changes: list[str] = []
    with listening() as listener, dialling(listener.server.port) as connections:
        connections.on_heartbeat(heard.append)
        connections.on_disconnect(lambda role, replica: changes.append(f"{role}-{replica} down"))
        stream = eventually(listener.server.streams, "a stream")[0]
        stream.send(heartbeat)
        eventually(lambda: heard == [heartbeat], "the heartbeat")
        listener.server.close()
        eventually(lambda: changes == ["catalog-0 down"], "the loss")


def test_the_catalog_dials_only_its_own_group_and_the_other_roles_dial_both_groups() -> None:
    """Frontends and caches dial both groups, and frontends also dial the caches. Replicas dial the
    rest of their own group, and order replicas also dial the catalog."""
    environ = {"EMPORIUM_ID": "1", "EMPORIUM_DATA_DIR": "x"}
    dialled = {
        role: set(build_connections(read(environ | {"EMPORIUM_ID": own}, role))._connectors)
        for role, own in (("catalog", "1"), ("order", "1"), ("frontend", "0"), ("cache", "0"))
    }
    catalog = {("catalog", replica) for replica in range(3)}
    order = {("order", replica) for replica in range(3)}
    assert dialled["catalog"] == catalog - {("catalog", 1)}
    assert dialled["order"] == catalog | order - {("order", 1)}
    assert dialled["cache"] == catalog | order
    assert dialled["frontend"] == catalog | order | {("cache", 0)}


def test_a_request_is_not_sent_to_a_peer_whose_message_version_lacks_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """That peer would close the stream."""
    with pair(echo) as (listener, connections):
        version = connections.streams()[0].version
        monkeypatch.setattr(QueryItem, "min_version", version + 1)
        with pytest.raises(Unreachable) as raised:
            connections.call("catalog", 0, QUERY, 5000).wait(5000)
        assert raised.value.definite
        monkeypatch.setattr(QueryItem, "min_version", version)
        assert connections.call("catalog", 0, QUERY, 5000).wait(5000)[0] == QUERY
        assert len(listener.records) == 1
