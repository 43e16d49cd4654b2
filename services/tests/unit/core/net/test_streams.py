"""Streams on loopback: authentication, version negotiation, faults and non-blocking sends."""

import re
import socket
import struct
from dataclasses import replace

import pytest
from msgspec import structs

from emporium.core.contracts.messages.catalog_requests import QueryItem
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.net import frames, streams
from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.connector import probe
from emporium.core.net.faults import FaultRule, FaultTable
from emporium.core.net.frames import Answered, Ask, FrameError, Peer
from emporium.core.net.handshake import Handshake
from emporium.core.net.internal_server import InternalServer
from emporium.core.net.streams import Credentials, Stream, credentials_of
from emporium.core.ops.clock import SYSTEM, ManualClock
from emporium.core.ops.errors import FatalError
from emporium.core.replication.messages import NotGranted, Renew
from tests.support.loopback import CATALOG, FRONTEND, SECRET, Gate, dialling, listening
from tests.support.waiting import eventually, never

OTHER_SECRET = "another secret of letters"
RENEW = Renew("frontend-0-a", "", 1.0)


def dial(port: int) -> socket.socket:
    """A bare connection."""
    return socket.create_connection(("127.0.0.1", port), timeout=5)


def receive_record(connection: socket.socket) -> object:
    """One handshake frame as it is on the line."""
    (length,) = struct.unpack(">I", connection.recv(4, socket.MSG_WAITALL))
    return frames.unpack(connection.recv(length, socket.MSG_WAITALL))


def introduced(port: int) -> tuple[socket.socket, frames.MessageAuthenticator]:
    """A connection that has done the handshake by hand, and its outgoing authenticator."""
    connection = dial(port)
    challenge = receive_record(connection)
    assert isinstance(challenge, frames.Challenge)
    secret = SECRET.encode()
    spoken = frames.spoken()
    introduction = frames.introduce([secret], challenge, spoken, FRONTEND, "ab" * 16)
    connection.sendall(frames.plain_frame(introduction))
    assert isinstance(receive_record(connection), frames.Welcome)
    key = frames.session_key(secret, challenge, introduction)
    return connection, frames.MessageAuthenticator(key, frames.FROM_CONNECTOR)


def test_a_stream_carries_records_in_both_directions() -> None:
    answer = NotGranted(1, 2)
    with listening(handle=lambda stream, _: stream.send(answer)) as listener:
        seen: list[object] = []
        with dialling(listener.server.port) as connections:
            connections.on_message(
                lambda role, replica, record: seen.append((role, replica, record))
            )
            eventually(lambda: connections.send("catalog", 0, RENEW), "a stream")
            eventually(lambda: seen == [("catalog", 0, answer)], "the answer")
            assert listener.records == [RENEW]
            assert listener.changes == [("frontend-0", True)]
        eventually(lambda: listener.changes[-1] == ("frontend-0", False), "the end")


def test_a_server_paused_for_too_long_closes_the_stream_and_discards_unread_input(monkeypatch):
    """A request would count its deadline from now, however long it has been in the socket."""
    clock = ManualClock()
    monkeypatch.setattr(streams, "SYSTEM", clock)
    with listening() as listener:
        connection, outgoing = introduced(listener.server.port)
        with connection:
            connection.sendall(outgoing.close(frames.pack(RENEW)))
            eventually(lambda: listener.records == [RENEW], "the first record")
            clock.advance(11_000)
            connection.sendall(outgoing.close(frames.pack(RENEW)))
            eventually(lambda: listener.changes[-1] == ("frontend-0", False), "the end")
        assert listener.records == [RENEW]


def test_a_connector_with_a_wrong_secret_is_rejected_repeatedly_and_logs_the_reason_once(
    caplog: pytest.LogCaptureFixture,
) -> None:
    with (
        listening() as listener,
        dialling(listener.server.port, credentials_of([OTHER_SECRET])) as connections,
    ):
        eventually(lambda: listener.server.refused > 1, "refusals")
        assert not connections.connected("catalog", 0)
        assert listener.changes == []
        eventually(lambda: re.search(r"catalog-0.*secret", caplog.text), "a line")
        assert len(re.findall(r"catalog-0.*secret", caplog.text)) == 1


@pytest.mark.parametrize(
    ("acceptor", "connector"),
    [
        ([SECRET, OTHER_SECRET], [OTHER_SECRET]),
        ([OTHER_SECRET], [SECRET, OTHER_SECRET]),
        ([SECRET, OTHER_SECRET], [SECRET, OTHER_SECRET]),
    ],
)
def test_peers_connect_during_a_secret_rotation_if_they_share_any_secret(
    acceptor: list[str], connector: list[str]
) -> None:
    with (
        listening(credentials_of(acceptor)) as listener,
        dialling(listener.server.port, credentials_of(connector)) as connections,
    ):
        eventually(lambda: connections.send("catalog", 0, RENEW), "a stream")
        eventually(lambda: listener.records == [RENEW], "the record")


@pytest.mark.parametrize("spoil", ["replay", "alter", "oversize", "back"])
def test_a_bad_frame_ends_the_connection_and_is_not_handled(spoil: str) -> None:
    """The frame is replayed, altered, too large, or reflected back to its sender."""
    with listening() as listener:
        connection, authenticator = introduced(listener.server.port)
        good = authenticator.close(frames.pack(RENEW))
        connection.sendall(good)
        eventually(lambda: listener.records == [RENEW], "the good one")
        second = bytearray(authenticator.close(frames.pack(RENEW)))
        second[-2] ^= 1
        bad = {
            "replay": good,
            "alter": bytes(second),
            "oversize": struct.pack(">I", frames.MAXIMUM_BODY_BYTES + 1),
            "back": frames.MessageAuthenticator(authenticator.key, frames.FROM_ACCEPTOR, 1).close(
                frames.pack(RENEW)
            ),
        }[spoil]
        connection.sendall(bad)
        assert connection.recv(1) == b""
        connection.close()
        assert listener.records == [RENEW]
        eventually(lambda: listener.server.streams() == (), "no stream")


def test_an_unsupported_message_version_is_rejected_with_the_supported_range() -> None:
    with listening(speaking(2, 1)) as listener, dial(listener.server.port) as connection:
        assert isinstance(receive_record(connection), frames.Challenge)
        body = b'["Introduction",3,"frontend",0,"x",["y"]]'
        connection.sendall(struct.pack(">I", len(body)) + body)
        refusal = receive_record(connection)
        assert isinstance(refusal, frames.Rejected)
        assert re.findall(r"\d+", refusal.reason) == ["3", "1", "2"]
        assert connection.recv(1) == b""


def test_a_release_before_the_previous_one_is_rejected(caplog: pytest.LogCaptureFixture) -> None:
    """Release 0.6.0 speaks the versions 3 to 12."""
    with listening(speaking(12, 3)) as listener, dialling(listener.server.port) as connections:
        eventually(lambda: re.search("catalog-0.*3 to 12.*too old", caplog.text), "a warning")
        assert not connections.streams()


def speaking(newest: int, oldest: int) -> Credentials:
    """The credentials of a program of other message versions."""
    return replace(credentials_of([SECRET]), versions=frames.Versions(newest, oldest))


@pytest.mark.parametrize(
    ("acceptor", "connector", "agreed"),
    [((1, 1), (2, 1), 1), ((2, 1), (1, 1), 1), ((2, 1), (2, 1), 2)],
)
def test_peers_agree_on_and_log_the_newest_common_message_version(
    acceptor: tuple[int, int],
    connector: tuple[int, int],
    agreed: int,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level("DEBUG", "emporium.streams")
    with (
        listening(speaking(*acceptor), handle=lambda stream, _: stream.send(RENEW)) as listener,
        dialling(listener.server.port, speaking(*connector)) as connections,
    ):
        seen: list[object] = []
        connections.on_message(lambda _role, _replica, record: seen.append(record))
        eventually(lambda: connections.send("catalog", 0, RENEW), "a stream")
        eventually(lambda: seen == [RENEW], "an answer")
        (accepted,), (dialled,) = listener.server.streams(), connections.streams()
        assert (accepted.version, dialled.version) == (agreed, agreed)
        assert re.search(rf"frontend-0\D+version {agreed}", caplog.text)
        assert re.search(rf"catalog-0\D+version {agreed}", caplog.text)


@pytest.mark.parametrize(
    ("acceptor", "connector", "said"),
    [
        ((1, 1), (2, 2), "1 to 1.*2 to 2.*the peer is too old"),
        ((2, 2), (1, 1), "2 to 2.*1 to 1.*this process is too old"),
    ],
)
def test_peers_without_a_common_version_do_not_connect(
    acceptor: tuple[int, int],
    connector: tuple[int, int],
    said: str,
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The connector logs both version ranges once."""
    with (
        listening(speaking(*acceptor)) as listener,
        dialling(listener.server.port, speaking(*connector)) as connections,
    ):
        eventually(lambda: re.search(said, caplog.text), "a line")
        never(lambda: connections.streams() or listener.changes, "a stream", for_s=0.1)
        assert len(re.findall(said, caplog.text)) == 1


@pytest.mark.parametrize("newest", [1, 3])
def test_a_version_offer_altered_in_transit_is_rejected(newest: int) -> None:
    """The connector's proof covers the offer that it saw, so the acceptor detects the change."""
    with listening(speaking(2, 1)) as listener, dial(listener.server.port) as connection:
        challenge = receive_record(connection)
        assert isinstance(challenge, frames.Challenge)
        seen = structs.replace(challenge, newest=newest)
        secret, own = SECRET.encode(), frames.Versions(2, 1)
        introduction = frames.introduce([secret], seen, own, FRONTEND, "ab" * 16)
        connection.sendall(frames.plain_frame(introduction))
        refusal = receive_record(connection)
        assert isinstance(refusal, frames.Rejected)
        assert "secret" in refusal.reason
        assert connection.recv(1) == b""
        assert listener.changes == []


def test_a_connector_logs_the_peers_name_if_an_unexpected_replica_answers_at_the_address(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """This reveals settings that point to the wrong replica."""
    listener = InternalServer(
        Peer("order", 1),
        ("127.0.0.1", 0),
        credentials_of([SECRET]),
        FaultTable("order-1"),
        lambda _stream, _record: None,
        lambda _stream, *, up: None,  # noqa: ARG005 the callback's signature
    )
    listener.start()
    with dialling(listener.port):
        eventually(lambda: "order-1" in caplog.text, "a line")
    listener.close()


def test_a_silent_connector_is_closed_after_the_handshake_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("emporium.core.net.internal_server.HANDSHAKE_MS", 50.0)
    with listening() as listener, dial(listener.server.port) as connection:
        assert isinstance(receive_record(connection), frames.Challenge)
        assert connection.recv(1) == b""
        assert listener.changes == []


def test_a_connector_times_out_on_a_silent_acceptor_and_retries() -> None:
    """A paused process accepts connections and never responds."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(5)
        with dialling(silent.getsockname()[1]) as connections:
            first, _ = silent.accept()
            second, _ = silent.accept()  # after the time-out the connector tries again
            first.close()
            second.close()
            assert not connections.connected("catalog", 0)


def test_a_closed_server_refuses_connections_and_can_restart_on_its_port() -> None:
    """The fault hook `shutdown` looks like a crash, and `recover` looks like a restart."""
    with listening() as listener:
        port = listener.server.port
        with dialling(port) as connections:
            lost: list[tuple[str, int]] = []
            connections.on_disconnect(lambda role, replica: lost.append((role, replica)))
            eventually(lambda: connections.connected("catalog", 0), "a stream")
            assert not probe(("127.0.0.1", port), 1.0)
            listener.server.close()
            assert probe(("127.0.0.1", port), 1.0)
            eventually(lambda: lost == [("catalog", 0)], "the loss")
            listener.server.start()
            assert listener.server.port == port
            eventually(lambda: connections.connected("catalog", 0), "a new stream")


def test_a_port_in_use_is_a_fatal_error_that_names_the_address(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("emporium.core.net.internal_server.BIND_PATIENCE_MS", 0.0)
    with listening() as listener:
        second = InternalServer(
            CATALOG,
            ("127.0.0.1", listener.server.port),
            credentials_of([SECRET]),
            FaultTable("catalog-0"),
            lambda _stream, _record: None,
            lambda _stream, *, up: None,  # noqa: ARG005 the callback's signature
        )
        with pytest.raises(FatalError, match=r"127\.0\.0\.1:\d+"):
            second.start()


def test_a_one_way_partition_drops_one_direction_and_keeps_the_stream_open() -> None:

    def answer(stream: Stream, record: object) -> None:
        assert isinstance(record, Ask)
        stream.send(Answered(record.id, record.payload, (), 0.0))

    with listening(handle=answer) as listener, dialling(listener.server.port) as connections:
        eventually(lambda: connections.connected("catalog", 0), "a stream")
        listener.faults.set("frontend-0", FaultRule(cut=True))
        pending = connections.call("catalog", 0, QueryItem("1", "local"), 10_000)
        eventually(lambda: len(listener.records) == 1, "the request")
        never(lambda: pending.finished, "an answer", for_s=0.1)
        connections.faults.set("catalog-0", FaultRule(cut=True))
        listener.faults.clear()
        connections.call("catalog", 0, QueryItem("2", "local"), 10_000)
        never(lambda: len(listener.records) > 1, "a request", for_s=0.1)
        assert connections.connected("catalog", 0)
        connections.faults.clear()
        assert connections.call("catalog", 0, RENEW, 1000).wait(5000)[0] == RENEW


def test_a_duplicated_request_is_handled_twice_and_the_call_still_succeeds() -> None:
    """Fault injection duplicates a record before authentication, so both frames are valid."""

    def answer(stream: Stream, record: object) -> None:
        assert isinstance(record, Ask)
        stream.send(Answered(record.id, record.payload, (), 0.0))

    with listening(handle=answer) as listener, dialling(listener.server.port) as connections:
        eventually(lambda: connections.connected("catalog", 0), "a stream")
        connections.faults.set("catalog-0", FaultRule(duplicate=1.0))
        assert connections.call("catalog", 0, RENEW, 1000).wait(5000)[0] == RENEW
        eventually(lambda: len(listener.records) == 2, "both copies")
        assert connections.connected("catalog", 0)


def test_sending_never_blocks_and_a_full_queue_drops_records(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A stalled reader costs its sender a bounded amount of memory, and no time."""
    monkeypatch.setattr(streams, "QUEUE_BYTES", 200_000)
    gate = Gate()
    with (
        listening(handle=gate.pass_through) as listener,
        dialling(listener.server.port) as connections,
    ):
        eventually(lambda: connections.connected("catalog", 0), "a stream")
        large = Ask(1, 1.0, "", Unavailable("x" * 50_000))
        sent = 0
        while connections.dropped() < 3:
            sent += connections.send("catalog", 0, large)
            assert sent < 10_000
        gate.open()
        eventually(lambda: len(listener.records) == sent, "all that were taken")
        assert connections.send("catalog", 0, RENEW)
        eventually(lambda: listener.records[-1] == RENEW, "the next one")


def test_a_connectors_handshake_timeout_is_four_times_its_connect_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A busy machine that has accepted the connection must not be treated as dead."""
    waits_ms: list[float] = []
    original = Handshake.finish

    def noted(handshake: Handshake, until: float) -> Stream:
        waits_ms.append(until - SYSTEM.now_ms())
        return original(handshake, until)

    monkeypatch.setattr(Handshake, "finish", noted)
    with listening() as listener, dialling(listener.server.port) as connections:
        eventually(lambda: connections.connected("catalog", 0), "a stream")
    assert 900 < waits_ms[0] <= 1_000


def test_a_handler_exception_closes_the_stream_and_the_connector_reconnects(
    caplog: pytest.LogCaptureFixture,
) -> None:

    def fail(_stream: Stream, record: object) -> None:
        if record == RENEW:
            raise KeyError("unexpected")

    with listening(handle=fail) as listener, dialling(listener.server.port) as connections:
        eventually(lambda: connections.send("catalog", 0, RENEW), "a stream")
        eventually(lambda: "KeyError" in caplog.text, "a line")

        def heard_again() -> bool:
            connections.send(
                "catalog", 0, NotGranted(0, 0)
            )  # the first may go into the dying stream
            return NotGranted(0, 0) in listener.records

        eventually(heard_again, "a record over a new stream")


def test_a_connector_reconnects_after_its_disconnect_callback_raises(
    caplog: pytest.LogCaptureFixture,
) -> None:
    faults = [KeyError("unexpected")]

    def told(_role: str, _replica: int) -> None:
        if faults:
            raise faults.pop()

    with listening() as listener:
        connections = ConnectionManager(
            FRONTEND,
            {"catalog": {0: ("127.0.0.1", listener.server.port)}},
            credentials_of([SECRET]),
            FaultTable(str(FRONTEND)),
            connect_timeout_ms=250.0,
        )
        connections.on_disconnect(told)
        connections.start()
        eventually(listener.server.streams, "a stream")[0].close("by the test")
        eventually(lambda: "KeyError" in caplog.text, "a line")
        eventually(lambda: connections.send("catalog", 0, RENEW), "a new stream")
        eventually(lambda: listener.records == [RENEW], "the record")
        connections.close()


def test_a_peer_without_a_secret_cannot_connect_to_a_peer_with_a_secret() -> None:
    """A store on loopback may run without a secret. It then uses the empty secret in its proofs."""
    with listening() as listener, dialling(listener.server.port, credentials_of([])) as connections:
        eventually(lambda: listener.server.refused, "a refusal")
        assert not connections.connected("catalog", 0)
    spoken = frames.spoken()
    challenge = frames.challenge_of(spoken, CATALOG, "aa")
    introduction = frames.introduce([b""], challenge, spoken, FRONTEND, "")
    with pytest.raises(FrameError):
        frames.choose_secret([b"x"], challenge, introduction)
