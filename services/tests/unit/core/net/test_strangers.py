"""Unauthenticated connections to the internal port cannot block peers, whatever they send."""

import contextlib
import json
import socket
import struct
import threading
from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.net import frames, internal_server
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import FrameError, Peer
from emporium.core.net.handshake import Handshake
from emporium.core.net.streams import credentials_of
from emporium.core.ops import descriptors
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.permits import ConnectionPermits
from emporium.core.replication.messages import Renew
from tests.support.loopback import CATALOG, FRONTEND, SECRET, Gate, dialling, listening
from tests.support.waiting import eventually

RENEW = Renew("a", "", 1.0)
LONG_MS = 600_000.0
FIRST_BYTES = struct.pack(">I", 4_000) + b'["Introduction",'


def call_in(port: int) -> socket.socket:
    """A connection of a stranger."""
    return socket.create_connection(("127.0.0.1", port), 10)


@contextlib.contextmanager
def crowd(port: int, count: int, words: bytes) -> Iterator[list[socket.socket]]:
    """Many strangers who began to say something."""
    with contextlib.ExitStack() as stack:
        everybody = [stack.enter_context(call_in(port)) for _ in range(count)]
        for each in everybody:
            with contextlib.suppress(OSError):
                each.send(words)
        yield everybody


def ended(connection: socket.socket, word: bytes) -> bool:
    """Say one more byte; whether the other side has ended the connection."""
    connection.settimeout(0.01)
    try:
        connection.send(word)
        return connection.recv(4_096) == b""
    except TimeoutError:
        return False
    except OSError:
        return True


def test_trickling_bytes_does_not_extend_the_handshake_deadline(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(internal_server, "HANDSHAKE_MS", 300.0)
    with listening() as listener, call_in(listener.server.port) as connection:
        bytes_left = iter(FIRST_BYTES + b" " * 4_000)
        eventually(lambda: ended(connection, bytes([next(bytes_left)])), "the end", every_s=0.05)


@pytest.mark.parametrize("words", [b"", FIRST_BYTES])
def test_idle_unauthenticated_connections_do_not_block_peers(
    monkeypatch: pytest.MonkeyPatch, words: bytes
) -> None:
    """They evict each other, and never an authenticated stream."""
    monkeypatch.setattr(internal_server, "HANDSHAKE_MS", LONG_MS)
    with (
        listening() as listener,
        crowd(listener.server.port, 300, words) as everybody,
        dialling(listener.server.port) as connections,
    ):
        eventually(lambda: connections.send("catalog", 0, RENEW), "a stream")
        eventually(lambda: listener.records == [RENEW], "a record")
        assert not any(ended(each, b"") for each in everybody[-10:])
        assert connections.connected("catalog", 0)


def test_a_connection_flood_does_not_block_peers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(internal_server, "HANDSHAKE_MS", LONG_MS)
    stop = threading.Event()

    def come(port: int) -> None:
        with contextlib.suppress(OSError):
            while not stop.is_set():
                with crowd(port, 100, FIRST_BYTES):
                    pass

    with listening() as listener:
        strangers = threading.Thread(target=come, args=(listener.server.port,))
        strangers.start()
        try:
            eventually(lambda: listener.server.refused > 0, "a crowd")
            for _ in range(3):
                with dialling(listener.server.port) as connections:
                    eventually(lambda: connections.connected("catalog", 0), "a stream")
        finally:
            stop.set()
            strangers.join()


def test_a_peer_with_too_many_streams_evicts_only_its_own_streams(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A new authenticated peer is admitted, and a connected peer keeps its stream."""
    shares = descriptors.Shares(public=100, streams=4, strangers=12, health=8)
    monkeypatch.setattr(descriptors, "shares", lambda: shares)
    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(listening())
        port = listener.server.port
        first = stack.enter_context(dialling(port, own=Peer("order", 0)))
        eventually(lambda: first.connected("catalog", 0), "the first stream")
        opened = [stack.enter_context(by_hand(port)) for _ in range(8)]
        eventually(lambda: ended(opened[0], b""), "the end of the oldest")
        second = stack.enter_context(dialling(port, own=Peer("order", 1)))
        eventually(lambda: second.send("catalog", 0, RENEW), "the second stream")
        eventually(lambda: RENEW in listener.records, "the server reads the second stream")
        eventually(lambda: len(listener.server.streams()) == shares.streams, "the bound")
        peers = {str(stream.peer) for stream in listener.server.streams()}
        assert peers >= {"order-0", "order-1"}
        assert ("order-0", False) not in listener.changes


def test_the_stream_limit_holds_while_evicted_streams_are_slow_to_close(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Each new stream must evict a different stream, or a burst would stay above the limit."""
    shares = descriptors.Shares(public=100, streams=4, strangers=12, health=8)
    monkeypatch.setattr(descriptors, "shares", lambda: shares)
    go_on = threading.Event()
    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(listening())
        stack.callback(go_on.set)
        monkeypatch.setattr(listener.server, "_on_change", lambda *_, **__: go_on.wait())
        opened = [stack.enter_context(by_hand(listener.server.port)) for _ in range(8)]
        eventually(lambda: all(ended(each, b"") for each in opened[:4]), "the ends of the oldest")
        assert len(listener.server.streams()) == shares.streams
        assert not any(ended(each, b"") for each in opened[4:])


@contextlib.contextmanager
def by_hand(port: int) -> Iterator[socket.socket]:
    """The connection of a frontend that has proved who it is and says no more."""
    credentials, faults = credentials_of([SECRET]), FaultTable("frontend-0")
    with call_in(port) as connection:
        until = SYSTEM.now_ms() + 10_000
        Handshake(connection, FRONTEND, credentials, faults, CATALOG).finish(until)
        yield connection


def test_a_connector_times_out_on_an_acceptor_that_trickles_bytes() -> None:
    """The connector also has a single deadline for the complete handshake."""
    near, far = socket.socketpair()
    drip = threading.Thread(target=trickle, args=(far,))
    drip.start()
    credentials, faults = credentials_of([SECRET]), FaultTable("frontend-0")
    with near, far:
        with pytest.raises(TimeoutError):
            Handshake(near, FRONTEND, credentials, faults, CATALOG).finish(SYSTEM.now_ms() + 200)
        near.close()
        drip.join()


def trickle(connection: socket.socket) -> None:
    """A byte now and then, for as long as somebody listens."""
    with contextlib.suppress(OSError):
        for byte in FIRST_BYTES + b" " * 4_000:
            connection.send(bytes([byte]))
            SYSTEM.sleep_ms(20)


class NoThreads:
    """The system refuses new threads whose names begin so, for as long as it lasts."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *names: str) -> None:
        self.lasts = True
        self.refused = 0
        start = threading.Thread.start

        def refuse(thread: threading.Thread) -> None:
            if self.lasts and thread.name.startswith(names):
                self.refused += 1
                raise RuntimeError("can't start new thread")
            start(thread)

        monkeypatch.setattr(threading.Thread, "start", refuse)


def test_the_server_keeps_listening_when_it_cannot_start_a_reader_thread(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The peer reconnects, and gets a stream once threads are available again."""
    shortage = NoThreads(monkeypatch, "read-")
    with listening() as listener, dialling(listener.server.port) as connections:
        eventually(lambda: shortage.refused > 1, "two refused threads")
        eventually(lambda: not listener.server.streams(), "the removal of the refused streams")
        shortage.lasts = False
        # A record is lost if the peer has not yet noticed that its stream was refused.
        eventually(
            lambda: connections.send("catalog", 0, RENEW) and RENEW in listener.records, "a record"
        )


def test_a_sender_reconnects_when_it_cannot_start_a_writer_thread(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    shortage = NoThreads(monkeypatch, "write-")
    gate = Gate()
    with (
        listening(handle=gate.pass_through) as listener,
        dialling(listener.server.port) as connections,
    ):
        eventually(lambda: connections.connected("catalog", 0), "a stream")
        large = frames.Ask(1, 1.0, "", Unavailable("x" * 500_000))
        eventually(lambda: connections.send("catalog", 0, large) and shortage.refused, "a backlog")
        gate.open()
        eventually(lambda: connections.send("catalog", 0, RENEW), "a new stream")
        eventually(lambda: RENEW in listener.records, "a record")


# --- what they send ---


def framed(text: str | bytes) -> bytes:
    """A frame of the handshake."""
    body = text.encode() if isinstance(text, str) else text
    return struct.pack(">I", len(body)) + body


def accepts(words: bytes) -> str:
    """What becomes of a stranger who says this: `more`, `refused` or `left`."""
    near, far = socket.socketpair()
    with near, far:
        handshake = Handshake(near, CATALOG, credentials_of([SECRET]), FaultTable("catalog-0"))
        with handshake.connection:
            try:
                assert handshake.advance() is None
                far.sendall(words)
                assert handshake.advance() is None
            except FrameError:
                return "refused"
            except OSError:
                return "left"
            return "more"


NASTY = (
    '["Introduction",1,"frontend",0,"aa",["\\ud800"]]',
    '["Introduction",1,"\\udfff",0,"\\ud800",[]]',
    '["Introduction",1,"frontend",1e999,"aa",[]]',
    '["Introduction",1,"frontend",' + "9" * 400 + ',"aa",[]]',
    '["Introduction",' + "9" * 3_900 + ',"frontend",0,"aa",[]]',
    '["Introduction",NaN,"frontend",0,"aa",[]]',
    '["Introduction",true,"frontend",0,"aa",[]]',
    '["Introduction"]',
    '["Rejected","\\u0000\\n"]',
    '["Welcome","aa"]',
    "[" * 4_000,
    '{"a":' * 600,
    "null",
    "",
    b"\xff\xfe[\x00]\x00",
    b'["Introduction",1,"\xed\xa0\x80",0,"aa",[]]',
)


@pytest.mark.parametrize("words", NASTY, ids=lambda words: str(words[:40]))
def test_a_malformed_handshake_message_is_rejected_without_a_crash(words: str | bytes) -> None:
    assert accepts(framed(words)) == "refused"


def test_the_server_still_accepts_a_peer_after_malformed_handshake_messages(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    fallen: list[object] = []
    monkeypatch.setattr(threading, "excepthook", fallen.append)
    with listening() as listener:
        for words in NASTY:
            with call_in(listener.server.port) as connection:
                connection.sendall(framed(words))
                connection.settimeout(10)
                with contextlib.suppress(ConnectionResetError):
                    while connection.recv(4_096):
                        pass
        assert listener.server.refused == len(NASTY)
        with dialling(listener.server.port) as connections:
            eventually(lambda: connections.connected("catalog", 0), "a stream")
    assert fallen == []


@given(st.binary(max_size=300))
def test_arbitrary_bytes_never_crash_the_handshake(words: bytes) -> None:
    assert accepts(words) in {"more", "refused", "left"}


json_values = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(2**70), 2**70)
    | st.floats()
    | st.text(st.characters(codec=None, exclude_categories=()), max_size=8),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=3), inner),
    max_leaves=12,
)


@pytest.mark.full
@given(st.lists(json_values, max_size=6))
def test_a_handshake_message_with_arbitrary_json_fields_is_rejected(fields: list[object]) -> None:
    assert accepts(framed(json.dumps(["Introduction", *fields])[:4_000])) == "refused"


# --- permits ---


def test_at_the_connection_limit_the_oldest_connection_of_the_busiest_address_is_evicted() -> None:
    """The busiest address cannot evict the connections of another address."""
    permits: ConnectionPermits[str] = ConnectionPermits(4, 1_000.0)
    assert [permits.take(f"a{number}", "a", number) for number in range(3)] == [None] * 3
    assert permits.take("b0", "b", 3.0) is None
    assert permits.take("a3", "a", 4.0) == "a0"
    assert permits.take("c0", "c", 5.0) == "a1"
    assert "b0" in permits
    assert permits.overdue(1_003.0) == ["a2", "b0"]
    assert not permits.give_back("b0")
    assert permits.give_back("a3")
    assert permits.give_up_one() == "c0"
    assert permits.give_up_one() is None
