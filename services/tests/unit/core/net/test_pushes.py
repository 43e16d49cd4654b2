"""Pushes are one-way messages between two groups, sent over the stream that either has opened."""

from collections.abc import Callable

import pytest

from emporium.core.contracts.messages.catalog_requests import FollowLedger, LedgerPart, Sale
from emporium.core.net.connection_manager import Addresses, ConnectionManager
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer, Push
from emporium.core.net.streams import credentials_of
from emporium.core.net.transport import Identity, StreamTransport
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication.effects import Pushed
from tests.support.loopback import CATALOG, FRONTEND, SECRET, dialling
from tests.support.waiting import eventually

ORDER = Peer("order", 1)
WISH, PART = FollowLedger(3), LedgerPart(3, (), 3, 9)


def queue(delivered: list[object]) -> Callable[[object], bool]:
    """Takes every event."""

    def deliver(event: object) -> bool:
        delivered.append(event)
        return True

    return deliver


def transport(own: Peer, addresses: Addresses, delivered: list[object]) -> StreamTransport:
    """The transport of a replica."""
    connections = ConnectionManager(
        own, addresses, credentials_of([SECRET]), FaultTable(str(own)), 250.0
    )
    identity = Identity(own, "i", lambda: "g")
    return StreamTransport(identity, ("127.0.0.1", 0), connections, SYSTEM, queue(delivered))


def test_the_catalog_pushes_over_the_stream_that_the_order_replica_opened() -> None:
    """The catalog has no address for the order replica. It drops pushes until that replica has
    pushed, and again after the stream has ended."""
    at_catalog: list[object] = []
    at_order: list[object] = []
    catalog = transport(CATALOG, {"catalog": {}}, at_catalog)
    catalog.start()
    address = ("127.0.0.1", catalog.server.port)
    order = transport(ORDER, {"order": {}, "catalog": {0: address}}, at_order)
    try:
        catalog.push("order", 1, (PART,))
        order.start()
        eventually(lambda: order.connections.connected("catalog", 0), "a stream")
        order.push("catalog", 0, (WISH, WISH))
        eventually(lambda: at_catalog, "the wish")
        assert at_catalog == [Pushed("order", 1, (WISH, WISH))]
        catalog.push("order", 1, (PART,))
        eventually(lambda: at_order, "the ledger")
        assert at_order == [Pushed("catalog", 0, (PART,))]
    finally:
        order.close()
        eventually(lambda: not catalog.server.streams(), "the end of the stream")
        catalog.push("order", 1, (PART,))
        catalog.close()
    assert len(at_order) == 1


@pytest.mark.parametrize("sender", [FRONTEND, Peer("cache", 0)], ids=str)
def test_the_catalog_drops_messages_pushed_by_a_frontend_or_a_cache(sender: Peer) -> None:
    """The message is counted as misplaced."""
    delivered: list[object] = []
    catalog = transport(CATALOG, {"catalog": {}}, delivered)
    catalog.start()
    try:
        with dialling(catalog.server.port, own=sender) as connections:
            eventually(lambda: connections.send("catalog", 0, Push((WISH,))), "a stream")
            eventually(lambda: catalog.misplaced, "the message")
    finally:
        catalog.close()
    assert delivered == []


def test_pushed_messages_that_together_exceed_the_frame_size_limit_all_arrive_in_order():
    """One step may push many large carts."""
    sale = Sale(1, "k" * 200_000, "item", 1, "buy", 1, 1, "")
    parts = [LedgerPart(number, (sale,), 3, 9) for number in range(45)]
    delivered = []
    catalog = transport(CATALOG, {"catalog": {}}, delivered)
    catalog.start()
    order = transport(ORDER, {"order": {}, "catalog": {0: ("127.0.0.1", catalog.server.port)}}, [])
    try:
        order.start()
        eventually(lambda: order.connections.connected("catalog", 0), "a stream")
        order.push("catalog", 0, tuple(parts))
        eventually(lambda: [one for each in delivered for one in each.messages] == parts, "all")
    finally:
        order.close()
        catalog.close()
