"""An in-memory transport for tests, which connects replicas in one process without sockets.

A `MemoryNetwork` connects any number of `MemoryTransport`s by name. Messages are encoded and
decoded, so a message that cannot be encoded fails as on the real transport. The network's fault
table can inject loss, delay, duplication and partitions.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import cast

from emporium.core.net.audience import needs_heartbeat
from emporium.core.net.connection_manager import Done
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.net.transport import Deliver, Identity
from emporium.core.ops.clock import Clock
from emporium.core.replication import wire
from emporium.core.replication.effects import (
    FromLeaseHolder,
    Probed,
    Pushed,
    Received,
    Reported,
    Request,
    Seen,
)
from emporium.core.replication.heartbeats.vital_signs import Vitals
from emporium.core.replication.messages import Envelope, Heartbeat


@dataclass(frozen=True, slots=True)
class MemoryCorrelationId:
    """Identifies a request from another process, and routes the response back."""

    done: Callable[[object], None]

    def answer(self, payload: object, timings: tuple[tuple[str, float], ...]) -> None:
        """Return the response to the caller."""
        del timings
        self.done(payload)


class MemoryNetwork:
    """The members of a network and the faults between them."""

    def __init__(self, clock: Clock, seed: int = 0) -> None:
        """`seed` is the random seed of the fault table."""
        self.clock = clock
        self.faults = FaultTable("network", seed)
        self.members: dict[Peer, Deliver] = {}
        self.notified: list[tuple[str, object]] = []  # (lease holder, message)

    def carry(self, sender: Peer, to: Peer, act: Callable[[Deliver], object]) -> None:
        """Call `act` with the receiver's queue, if there is one and no fault prevents it."""

        def deliver() -> None:
            queue = self.members.get(to)
            if queue is not None:
                act(queue)

        if self.faults.active:
            self.faults.send(str(to), deliver, str(sender))
        else:
            deliver()

    def hold(self, holder: str, to: Peer, message: object) -> None:
        """Send a lease holder's message to a replica."""
        self.carry(Peer(holder, 0), to, lambda queue: queue(FromLeaseHolder(message)))


class MemoryTransport:
    """One replica's transport in a `MemoryNetwork`."""

    def __init__(
        self, network: MemoryNetwork, identity: Identity, group: tuple[int, ...], deliver: Deliver
    ) -> None:
        """`group` has the replica ids of this role, with or without this replica's id."""
        self._network = network
        self._identity = identity
        self._own = identity.own
        self._group = tuple(replica for replica in group if replica != self._own.replica)
        self._deliver = deliver

    def start(self) -> None:
        """Join the network."""
        self._network.members[self._own] = self._deliver

    def close(self) -> None:
        """Leave the network, so that other members' probes find this replica down."""
        self._network.members.pop(self._own, None)

    def send(self, replica: int, message: object) -> None:
        """Send to a replica of the group, in an envelope."""
        text = wire.encode(self._identity.wrap(message))
        to = Peer(self._own.role, replica)
        self._network.carry(self._own, to, lambda queue: queue(_received(text)))

    def probe(self, replica: int) -> None:
        """Simulate a connection attempt to `replica`, and deliver the result (`Probed`) at once.
        The connection is refused if the replica has left the network, unless a partition drops the
        attempt."""
        to = Peer(self._own.role, replica)
        cut = self._network.faults.cuts(str(to), str(self._own))
        self._deliver(Probed(replica, refused=not cut and to not in self._network.members))

    def broadcast(self, heartbeat: Heartbeat) -> None:
        """Send the heartbeat to this replica's group in an `Envelope`, and without an envelope to
        the other processes that need it."""
        for replica in self._group:
            self.send(replica, heartbeat)
        for peer in tuple(self._network.members):
            if needs_heartbeat(peer.role, heartbeat):
                self._network.carry(self._own, peer, lambda queue: queue(Seen(heartbeat)))

    def publish(self, vitals: Vitals) -> None:
        """Send this replica's periodic health report to every other member of the network."""
        clock = self._network.clock
        for peer in tuple(self._network.members):
            if peer != self._own:
                self._network.carry(
                    self._own, peer, lambda queue: queue(Reported(vitals, clock.now_ms()))
                )

    def notify(self, holder: str, message: object) -> None:
        """Keep a message to a lease holder in `network.notified`."""
        self._network.notified.append((holder, message))

    def call(self, role: str, replica: int, payload: object, timeout_ms: float, done: Done) -> None:
        """Send a request to a replica. If the replica is absent, `done` gets None at once."""
        to = Peer(role, replica)
        if to not in self._network.members:
            done(None, {})
            return
        correlation_id = MemoryCorrelationId(lambda answer: done(_copy(answer), {}))
        request = Request(correlation_id, _copy(payload), self._network.clock.now_ms() + timeout_ms)
        self._network.carry(self._own, to, lambda queue: queue(request))

    def push(self, role: str, replica: int, messages: tuple[object, ...]) -> None:
        """Send messages to a replica of another group."""
        copies = tuple(_copy(message) for message in messages)
        own = self._own
        to = Peer(role, replica)
        self._network.carry(own, to, lambda queue: queue(Pushed(own.role, own.replica, copies)))


def _received(text: str) -> Received:
    return Received(cast("Envelope", wire.decode(text)))


def _copy(record: object) -> object:
    return wire.decode(wire.encode(record))
