"""Frontends that nominate leaders, with right and wrong views (PROTOCOL 2.5).

    picking         the real `Picker` over its own view
    stale           says what it would have said some failure timeouts ago
    contradicting   any replica, at any moment, also in groups that take no nominations

They go on until the end of a run: the store has to be well in spite of them.
"""

from collections import deque
from typing import TYPE_CHECKING

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.replication import effects as fx
from emporium.core.replication.election.policies import policy_of
from emporium.core.replication.messages import Nominate
from emporium.roles.frontend.routing.picker import Picker
from tests.simulation.holders import Process

if TYPE_CHECKING:
    from tests.simulation.run import Store

PICKING, STALE, CONTRADICTING = "picking", "stale", "contradicting"
LATE_LOOKS = 40


class Nominator(Process):
    """One frontend, as far as it nominates."""

    def __init__(self, store: Store, number: int, kind: str) -> None:
        super().__init__(store, f"n{number}")
        self._kind = kind
        self._roles = tuple(
            role for role, mode in store.plan.modes.items() if policy_of(mode).takes_nominations
        )
        self._picker = self._new_picker()
        self._past: deque[list[tuple[str, Nominate]]] = deque()

    def _new_picker(self) -> Picker:
        return Picker(self.view, self._roles, self.store.plan.timeout_ms)

    def start(self) -> None:
        """Start with an empty memory."""
        if not self.alive:
            super().start()
            self._picker, self._past = self._new_picker(), deque()
            self._look(self.life)

    def lost(self, role: str, replica: int) -> None:
        """A stream has ended."""
        if self.runs(self.lost, role, replica):
            self.view.disconnected(role, replica)

    def _look(self, life: int) -> None:
        if life != self.life or not self.runs(self._look, life):
            return
        self.view.tick(self.local)
        for role, nomination in self._due():
            self.world.count(f"nominations_{self._kind}")
            for replica in self.store.replicas[role]:
                event = fx.Nominated(nomination.replica, nomination.epoch)
                self.store.network.send(self.name, replica.name, replica.deliver, event)
        self.world.after(self.store.plan.heartbeat_ms / 4, self._look, life)

    def _due(self) -> list[tuple[str, Nominate]]:
        if self._kind == CONTRADICTING:
            return self._anything()
        due = self._picker.look(self.local)
        if self._kind == PICKING:
            return due
        self._past.append(due)
        return self._past.popleft() if len(self._past) > LATE_LOOKS else []

    def _anything(self) -> list[tuple[str, Nominate]]:
        if not self.world.chance(0.1):
            return []
        role = self.world.random.choice(("catalog", "order"))
        seen = self.view.reached(role)
        epoch = max((each.epoch for each in seen), default=0)
        members = self.store.members(role)
        replica = self.world.random.choice((*range(members), NO_REPLICA))
        return [(role, Nominate(replica, epoch))]
