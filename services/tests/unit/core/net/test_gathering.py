"""Requests and responses for one peer share a frame from message version 7 on."""

from collections.abc import Callable
from typing import cast

import pytest

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.net import frames, gathering, streams
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Ask, MessageAuthenticator
from emporium.core.replication.messages import Renew
from tests.support.loopback import CATALOG, FRONTEND

CALLS = [Ask(n, 1_000.0, "", QueryItem(f"line\nbreak {n}", "local")) for n in range(5)]


def authenticator() -> MessageAuthenticator:
    """A new authenticator with a fixed key."""
    return MessageAuthenticator(b"k" * 32, frames.FROM_CONNECTOR)


class FakeSocket:
    """Records each write, and returns the written bytes to a reader."""

    def __init__(self) -> None:
        self.writes: list[bytes] = []

    def send_now(self, data: bytes) -> int:
        """Accept one frame."""
        self.writes.append(bytes(data))
        return len(data)

    def receive(self) -> bytes:
        """The oldest frame, or the end of the stream."""
        return self.writes.pop(0) if self.writes else b""

    def shut(self) -> None:
        """Do nothing."""

    close = awake_ms = shut


def stream_on(sock: FakeSocket) -> streams.Stream:
    """A stream that writes to `sock`."""
    pair = (authenticator(), authenticator())
    faults = FaultTable(str(FRONTEND))
    return streams.Stream(
        cast("streams.FrameSocket", sock), CATALOG, frames.spoken().newest, pair, faults
    )


def received(sock: FakeSocket) -> list[object]:
    """The records that a peer reads from the written frames."""
    records: list[object] = []
    stream_on(sock).read(lambda _, record: records.append(record))
    return records


def test_calls_are_batched_into_one_frame_and_arrive_in_order() -> None:
    sock = FakeSocket()
    stream = stream_on(sock)
    with gathering.gathered():
        assert all(stream.send(call) for call in CALLS)
        assert not sock.writes
    assert len(sock.writes) == 1
    assert received(sock) == CALLS


def test_records_other_than_calls_are_written_without_delay() -> None:
    """Lease and replication messages must not wait for a flush."""
    sock = FakeSocket()
    with gathering.gathered():
        stream_on(sock).send(Renew("frontend-0-a", "", 1.0))
        assert len(sock.writes) == 1


def test_batched_calls_are_written_to_each_peer_once_per_event_loop_iteration() -> None:
    """The first call of each iteration schedules one flush for all peers."""
    sockets = [FakeSocket(), FakeSocket()]
    peers = [stream_on(sock) for sock in sockets]
    scheduled: list[Callable[[], None]] = []
    gathering.gather_until(scheduled.append)
    try:
        for iteration in (1, 2):
            assert all(peer.send(call) for call in CALLS for peer in peers)
            scheduled.pop()()
            assert not scheduled
            assert [len(sock.writes) for sock in sockets] == [iteration, iteration]
    finally:
        gathering.gather_until(None)
    assert [received(sock) for sock in sockets] == [CALLS * 2] * 2


def test_records_share_a_frame_up_to_a_size_limit_and_a_larger_record_gets_its_own_frame() -> None:
    """Only a frame with a single record may exceed the size bound."""
    small, large = b"s" * (gathering.BATCH_BYTES // 3), b"l" * (2 * gathering.BATCH_BYTES)
    bodies = gathering.joined([large, small, small, small, large])
    assert list(bodies) == [large, small + b"\n" + small, small, large]


def test_sending_a_batched_call_on_a_closed_stream_fails_at_once_and_writes_nothing() -> None:
    """The caller is told at once, and the flush writes nothing."""
    sock = FakeSocket()
    stream = stream_on(sock)
    stream.close("test")
    with gathering.gathered():
        assert not stream.send(CALLS[0])
    assert not sock.writes


def test_sending_a_batched_call_fails_at_once_if_the_send_queue_is_full(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The caller can try another replica instead of waiting for its deadline."""
    sock = FakeSocket()
    monkeypatch.setattr(sock, "send_now", lambda _: 0)
    monkeypatch.setattr(streams.Stream, "_drain", lambda _: None)
    monkeypatch.setattr(streams, "QUEUE_FRAMES", 1)
    stream = stream_on(sock)
    assert stream.send(CALLS[0])
    with gathering.gathered():
        assert not stream.send(CALLS[1])
    assert stream.dropped == 1
