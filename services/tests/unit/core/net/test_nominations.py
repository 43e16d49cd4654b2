"""The transport delivers a frontend's nomination directly to the core, not to a service."""

import pytest

from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.net.streams import credentials_of
from emporium.core.net.transport import Identity, StreamTransport
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication.effects import Nominated
from emporium.core.replication.messages import Nominate
from tests.support.loopback import CATALOG, FRONTEND, SECRET, dialling
from tests.support.waiting import eventually


@pytest.mark.parametrize(
    ("sender", "events", "misplaced"),
    [(FRONTEND, [Nominated(2, 7)], 0), (Peer("cache", 0), [], 1)],
    ids=str,
)
def test_the_transport_delivers_a_leader_nomination_from_a_frontend_but_not_from_a_cache(
    sender: Peer, events: list[object], misplaced: int
) -> None:
    """The same message from another role is counted and dropped."""
    delivered: list[object] = []

    def deliver(event: object) -> bool:
        delivered.append(event)
        return True

    faults, credentials = FaultTable(str(CATALOG)), credentials_of([SECRET])
    transport = StreamTransport(
        Identity(CATALOG, "i0", lambda: "g"),
        ("127.0.0.1", 0),
        ConnectionManager(CATALOG, {"catalog": {}}, credentials, faults, 250.0),
        SYSTEM,
        deliver,
    )
    transport.start()
    try:
        with dialling(transport.server.port, own=sender) as connections:
            eventually(lambda: connections.send("catalog", 0, Nominate(2, 7)), "a stream")
            eventually(lambda: transport.misplaced + len(delivered), "the message")
    finally:
        transport.close()
    assert (delivered, transport.misplaced) == (events, misplaced)
