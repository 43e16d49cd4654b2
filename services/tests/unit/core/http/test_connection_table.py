"""Timeouts and memory bounds of a worker's connections."""

import pytest

from emporium.core.http.server.connection_table import (
    UNSENT_BYTES,
    ConnectionTable,
    State,
    Timeouts,
)
from emporium.core.ops.clock import ManualClock
from tests.support.in_memory.loop_server import Server

TIMEOUTS = Timeouts(request_ms=100, idle_ms=200, response_ms=300, closing_ms=400, stopping_ms=50)


class Connection:
    """Records what the table asks of it."""

    client = ("127.0.0.1", 1)
    aborted = last_response = False

    def abort(self):
        self.aborted = True

    def close_after_response(self):
        self.last_response = True


class Bench:
    """A table on a manual clock."""

    def __init__(self):
        self.clock = ManualClock()
        self.table = ConnectionTable(TIMEOUTS, self.clock)

    def add(self, state):
        connection = Connection()
        self.table.add(connection)
        self.table.move(connection, state)
        return connection

    def advance(self, ms):
        self.clock.advance(ms)
        self.table.expire()


@pytest.fixture
def bench():
    """An empty table."""
    return Bench()


@pytest.mark.parametrize(
    ("state", "timeout_ms"),
    [
        (State.NEW, 100),
        (State.RECEIVING, 100),
        (State.IDLE, 200),
        (State.SENDING, 300),
        (State.CLOSING, 400),
    ],
)
def test_each_state_has_its_own_timeout(bench, state, timeout_ms):
    """A connection that is being served has no timeout."""
    serving, old = bench.add(State.SERVING), bench.add(state)
    bench.advance(timeout_ms)
    assert not old.aborted
    young = bench.add(state)
    bench.advance(1)
    assert (serving.aborted, old.aborted, young.aborted) == (False, True, False)
    assert len(bench.table) == 2


def test_trickling_bytes_do_not_extend_the_request_timeout():
    """The timeout starts at the first byte."""
    with Server() as server:
        client = server.connect(b"GET / HTTP/1.1\r\n")
        server.clock.advance(Timeouts().request_ms)
        client.send(b"X: y\r\n")
        server.clock.advance(1)
        server.table.expire()
        assert client.closed


def test_unsent_bytes_are_bounded_across_connections(bench):
    """A client that catches up frees its share."""
    first, second, third = (bench.add(State.SERVING) for _ in range(3))
    bench.table.behind(first, UNSENT_BYTES)
    bench.table.behind(second, 1)
    bench.table.move(first, State.IDLE)
    bench.table.behind(third, UNSENT_BYTES)
    assert (first.aborted, second.aborted, third.aborted) == (False, True, False)


def test_a_full_table_closes_waiting_connections_first(bench):
    """It never closes a connection that is being served."""
    states = (State.SERVING, State.SENDING, State.CLOSING, State.IDLE, State.NEW)
    connections = {}
    for state in states:
        connections[state] = bench.add(state)
        bench.clock.advance(1)
    for state in (State.IDLE, State.NEW, State.CLOSING, State.SENDING):
        assert bench.table.make_room()
        assert connections[state].aborted
    assert not bench.table.make_room()


def test_shutdown_allows_one_more_request_per_connection(bench):
    """Connections that send no request close after a grace period."""
    serving, late, idle = bench.add(State.SERVING), bench.add(State.IDLE), bench.add(State.IDLE)
    bench.table.stop()
    bench.advance(TIMEOUTS.stopping_ms)
    bench.table.move(late, State.SERVING)
    assert not idle.aborted
    bench.advance(1)
    assert (serving.last_response, late.last_response, idle.aborted) == (True, True, True)
    assert len(bench.table) == 2
