"""The streams between frontends, of which an autoscaler starts and stops some."""

import pytest

from emporium.core.net import connector
from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.connector import Connector
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.net.streams import credentials_of
from emporium.local.ports import free_base
from emporium.roles.frontend.monitor.peer_link import PeerStreams
from emporium.roles.frontend.monitor.peers import FRONTEND, Peers
from tests.support.loopback import SECRET
from tests.support.waiting import eventually

HOST = "127.0.0.1"


def connections_to(role: str, port: int, own: int = 0) -> ConnectionManager:
    """Those of a frontend to one other process, whose id is 1 or, for frontend-1, 0."""
    addresses = {role: {1 - own: (HOST, port)}}
    faults = FaultTable(f"{FRONTEND}-{own}")
    return ConnectionManager(
        Peer(FRONTEND, own), addresses, credentials_of([SECRET]), faults, connect_timeout_ms=250.0
    )


@pytest.mark.parametrize(("role", "longest_s"), [("catalog", 0.25), (FRONTEND, 2.0)])
def test_the_reconnect_backoff_is_longer_for_a_frontend_than_for_a_replica(
    role: str, longest_s: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A frontend may be absent only because the autoscaler has not started it."""
    (missing,) = connections_to(role, 1)._connectors.values()
    delays: list[float] = []

    def wait(delay_s: float) -> bool:
        delays.append(delay_s)
        missing._closing = len(delays) == 20
        return False

    monkeypatch.setattr(missing, "_try", lambda: False)
    monkeypatch.setattr(missing._wake, "wait", wait)
    missing._run()
    assert max(delays) == longest_s


def test_a_new_frontend_is_connected_to_without_waiting_for_the_backoff(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Its own stream to the other frontends tells them that it is running."""
    failed: list[Exception] = []
    monkeypatch.setattr(Connector, "_report", lambda _, error: failed.append(error))
    monkeypatch.setattr(connector, "FIRST_DELAY_S", 3_600.0)
    base = free_base(HOST, (0, 1))
    links = []
    for own in (0, 1):
        connections = connections_to(FRONTEND, base + 1 - own, own)
        peers = Peers(own, ("a:1", "b:1"), 1e9)
        links.append(PeerStreams(Peer(FRONTEND, own), (HOST, base + own), connections, peers))
        links[own].start()
        connections.start()
        if own == 0:
            eventually(lambda: failed, "a try in vain")
    try:
        eventually(lambda: links[0]._connections.connected(FRONTEND, 1), "a stream to the new one")
    finally:
        for link in links:
            link._connections.close()
            link.close()
