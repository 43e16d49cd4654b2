"""An operator who changes the voters and the leader of both groups, and raises the feature level
(PROTOCOL 1.5, 1.15, 2.4).

A removed replica runs on as a learner. In the end every one is a voter again.
"""

from typing import TYPE_CHECKING

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.feature_levels import levels
from tests.simulation.replica import CorrelationId, Replica

if TYPE_CHECKING:
    from tests.simulation.run import Store


class Operator:
    """Asks leaders, and forgets the answers: what counts is in the logs."""

    name = "operator"

    def __init__(self, store: Store) -> None:
        self.store = store
        self._numbers = 0
        self._asked: dict[str, tuple[Replica, CorrelationId]] = {}  # the last request by role

    def returned(self, life: int, number: int, payload: object) -> None:
        """An answer."""

    def waits(self, role: str) -> bool:
        """Whether a leader may still do what it was asked for."""
        if role not in self._asked:
            return False
        leader, correlation_id = self._asked[role]
        return correlation_id in leader.asked

    def ask(self, role: str, wanted: m.ChangeVoters | m.ChooseLeader) -> bool:
        """Ask the leader of a group for a change; whether there is one to ask."""
        leader = self.store.leader(role)
        if leader is None or not leader.state.open or self.waits(role):
            return False
        self._numbers += 1
        correlation_id = (self, 1, self._numbers)
        self._asked[role] = (leader, correlation_id)
        leader.request(correlation_id, wanted, self.store.plan.timeout_ms)
        return True

    def finalize(self) -> None:
        """Keep asking the catalog's leader, as `upgrade finalize --wait` does."""
        store, level = self.store, levels.NEWEST
        leader = store.leader("catalog")
        if leader is not None and leader.state.level < level:
            supported = {f"{each.role}-{each.replica}": level for each in store.everyone}
            leader.deliver(fx.LevelRequest((self, 1, 0), level, dry_run=False, supported=supported))
        store.world.after(100.0, self.finalize)

    def add_removed(self) -> None:
        """Ask for one replica of each group that is alive and no voter."""
        for role, group in self.store.replicas.items():
            leader = self.store.leader(role)
            if leader is not None and len(leader.state.voters.ids) < len(group):
                outside = {*range(len(group))} - {*leader.state.voters.ids}
                alive = [number for number in sorted(outside) if group[number].alive]
                if alive:
                    self.ask(role, m.ChangeVoters(alive[0], voter=True))
