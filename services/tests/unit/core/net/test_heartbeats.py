"""Which of the connected roles get a replica's heartbeats."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from emporium.core.net.connection_manager import ConnectionManager
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.net.streams import credentials_of
from emporium.core.net.transport import Identity, StreamTransport
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication.messages import Heartbeat

HEARTBEAT = Heartbeat("", 0, "i0", 1, 1, 1, *[False] * 6, 0, 0, "g")


@pytest.mark.parametrize(
    ("role", "leading", "receivers"),
    [
        ("catalog", True, ["frontend", "cache", "order"]),
        ("catalog", False, ["frontend"]),
        ("order", True, ["frontend"]),
        ("order", False, ["frontend"]),
    ],
)
def test_outside_its_group_a_replica_sends_heartbeats_only_to_frontends_unless_it_leads_the_catalog(
    monkeypatch, role, leading, receivers
):
    """Frontends get every heartbeat. The other roles would wake up only to discard the rest."""
    own, heard = Peer(role, 0), []
    connections = ConnectionManager(own, {role: {}}, credentials_of([]), FaultTable(""), 250.0)
    transport = StreamTransport(Identity(own, "i0", str), ("", 0), connections, SYSTEM, bool)
    streams = [
        SimpleNamespace(peer=Peer(each, 1), send=lambda _, each=each: heard.append(each))
        for each in ("frontend", "cache", "order")
    ]
    monkeypatch.setattr(transport.server, "streams", lambda: streams)
    transport.broadcast(replace(HEARTBEAT, role=role, leading=leading))
    assert heard == receivers


def test_a_group_message_is_not_sent_to_a_replica_whose_message_version_lacks_it(monkeypatch):
    """That replica would close the stream."""
    own, heard = Peer("order", 0), []
    connections = ConnectionManager(own, {"order": {}}, credentials_of([]), FaultTable(""), 250.0)
    transport = StreamTransport(Identity(own, "i0", str), ("", 0), connections, SYSTEM, bool)
    streams = [SimpleNamespace(peer=Peer("order", each), version=19 + each) for each in (1, 2)]
    monkeypatch.setattr(connections, "streams", lambda: streams)
    monkeypatch.setattr(connections, "send", lambda _role, replica, _: heard.append(replica))
    monkeypatch.setattr(Heartbeat, "min_version", 21)
    for replica in (1, 2):
        transport.send(replica, HEARTBEAT)
    assert heard == [2]
