"""Answers that aren't taken: kept, sent when they can be, and given up."""

from __future__ import annotations

import errno
import socket
from collections.abc import Iterator

import pytest

from emporium._core.ops.clock import ManualClock
from emporium.compat import threaded_connections as connections
from emporium.compat.threaded_connections import ClientSocket

ANSWER = b"x" * 5_000_000


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> ManualClock:
    """The client_socket's clock."""
    made = ManualClock()
    monkeypatch.setattr(connections, "SYSTEM", made)
    return made


@pytest.fixture
def pair(clock: ManualClock) -> Iterator[tuple[ClientSocket, socket.socket]]:
    """An client_socket, and its client."""
    del clock  # it is the client_socket's
    ours, client = socket.socketpair()
    client_socket = ClientSocket(ours)
    yield client_socket, client
    client_socket.close()
    client.close()


def test_what_is_not_taken_is_kept_and_comes_later(
    pair: tuple[ClientSocket, socket.socket],
) -> None:
    """In order, without waiting."""
    client_socket, client = pair
    client_socket.sendall(ANSWER)
    client_socket.sendall(b"end")
    assert client_socket.behind
    taken = b""
    while not taken.endswith(b"end"):
        taken += client.recv(1_000_000)
        client_socket.flush()
    assert taken == ANSWER + b"end"
    assert not client_socket.behind


def test_who_takes_nothing_is_given_up(
    pair: tuple[ClientSocket, socket.socket], clock: ManualClock
) -> None:
    """A stream of events ends when its client is behind for too long."""
    client_socket, _ = pair
    client_socket.sendall(ANSWER)
    clock.advance(ClientSocket.taking_ms)
    client_socket.sendall(b"event")
    assert not client_socket.late(clock.now_ms())
    clock.advance(1)
    assert client_socket.late(clock.now_ms())
    with pytest.raises(TimeoutError):
        client_socket.sendall(b"event")


def test_all_that_waits_to_be_taken_is_bounded(
    pair: tuple[ClientSocket, socket.socket], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Over all connections; what is closed gives its part back."""
    client_socket, _ = pair
    monkeypatch.setattr(connections, "UNSENT_BYTES", 6_000_000)
    client_socket.sendall(ANSWER)
    ours, client = socket.socketpair()
    with client:
        other = ClientSocket(ours)
        with pytest.raises(OSError, match=f"Errno {errno.ENOBUFS}"):
            other.sendall(ANSWER)
        client_socket.close()
        other.sendall(ANSWER)
        assert other.behind
        other.close()


def test_a_client_that_is_gone_is_an_error(pair: tuple[ClientSocket, socket.socket]) -> None:
    """At the next byte."""
    client_socket, client = pair
    client.close()
    with pytest.raises((BrokenPipeError, ConnectionResetError)):
        client_socket.sendall(ANSWER)


def test_the_head_of_an_answer_leaves_with_the_body(
    pair: tuple[ClientSocket, socket.socket],
) -> None:
    """The client wakes up once. A head without a body leaves at the end."""
    client_socket, client = pair
    client.settimeout(0)
    for body in (b"body", b""):
        client_socket.begin_answer()
        client_socket.sendall(b"head ")
        with pytest.raises(BlockingIOError):
            client.recv(100)
        if body:
            client_socket.sendall(body)
            assert client.recv(100) == b"head body"
        assert client_socket.end_answer()
    assert client.recv(100) == b"head "
    client_socket.sendall(b"more")
    assert client.recv(100) == b"more"
    client.close()
    client_socket.begin_answer()
    client_socket.sendall(b"head")
    assert not client_socket.end_answer()
