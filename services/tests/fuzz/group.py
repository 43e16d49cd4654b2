"""Nodes of one role that form a group in memory, to be fed with what no honest peer sends."""

from emporium.core.leases.manager import LeaseManager
from emporium.core.node.node import Node
from emporium.core.replication import effects as fx
from emporium.core.replication.core import Core
from emporium.core.replication.messages import Envelope
from emporium.core.replication.settings import CoreSettings
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.memory_journal import MemoryJournal, open_memory

TICK_MS = 20.0
STAMP = 1_700_000_000_000


class Member:
    """One replica: its node, and what it would put on the line."""

    def __init__(self, role: str, replica: int, data: str) -> None:
        """An empty replica."""
        opened = open_memory(MemoryJournal(lambda: f"life-{replica}"))
        self.replica = replica
        self.incarnation = opened.durable.incarnation
        machine = CatalogState() if role == "catalog" else OrderState()
        service = (
            CatalogService(machine) if isinstance(machine, CatalogState) else OrderService(machine)
        )
        settings = CoreSettings(role=role, replica=replica, members=(0, 1, 2), data=data)
        self.core = Core(settings, machine, opened.durable, 0.0, LeaseManager)
        self.node = Node(self.core, service)

    def step(self, events: list[object], now: float) -> list[tuple[int, object]]:
        """One step with all that follows from its own disk; what it sends."""
        sent: list[tuple[int, object]] = []
        for _ in range(10):
            effects = self.node.step(events, now, STAMP + int(now))
            sent += [*effects.send_early, *effects.send]
            if effects.heartbeat is not None:
                sent += [(each, effects.heartbeat) for each in (0, 1, 2) if each != self.replica]
            if effects.persist is None:
                break
            events = [fx.Persisted()]
        return sent

    def wrap(self, message: object) -> Envelope:
        """The message as this replica sends it."""
        return Envelope(self.core.replica.group, self.replica, self.incarnation, message)


class Group:
    """Three replicas that talk with each other in one thread and lose nothing."""

    def __init__(self, role: str, data: str) -> None:
        """They form their group, and one of them leads it."""
        self.members = [Member(role, replica, data) for replica in range(3)]
        self.now = 0.0
        self._on_the_way: list[tuple[int, Envelope]] = []
        for _ in range(200):
            self.turn()

    def turn(self) -> None:
        """Everybody takes what was sent to it."""
        self.now += TICK_MS
        on_the_way, self._on_the_way = self._on_the_way, []
        for member in self.members:
            events: list[object] = [
                fx.Received(envelope) for to, envelope in on_the_way if to == member.replica
            ]
            for to, message in member.step(events, self.now):
                self._on_the_way.append((to, member.wrap(message)))
