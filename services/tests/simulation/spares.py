"""How many voters of a group the faults may take away (see `nemesis`)."""

from typing import TYPE_CHECKING

from tests.simulation.replica import Replica

if TYPE_CHECKING:
    from tests.simulation.run import Store

SMALL = 2  # voters, of which none can be missed


class Spares:
    """Counts the voters of both groups that are gone."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.without_disk: set[Replica] = set()

    def left(self, role: str) -> int:
        """How many more voters of the group may be taken away."""
        group = self.store.replicas[role]
        for replica in list(self.without_disk):
            if self._counts_again(replica):
                self.without_disk.discard(replica)
        gone = {r for r in group if not r.alive or r.disk_error is not None}
        gone |= self.without_disk & set(group)
        if self.store.operator.waits(role):
            return 0
        return min(
            (len(ids) - 1) // 2 - sum(group[number] in gone for number in ids)
            for ids in self._voters(role)
        )

    def may_stop(self, role: str) -> bool:
        """Whether a voter may be down for a while: the others are a majority, or the group is so
        small that each crash stops it, and it has to go on when the replica is back."""
        return self.left(role) > 0 or self.fewest(role) <= SMALL

    def is_only_witness(self, replica: Replica) -> bool:
        """Whether no other running replica knows that a voter's replacement is committed. Until
        then that voter counts as failed, so this replica must keep its disk (PROTOCOL 1.13)."""
        group = self.store.replicas[replica.role]
        return any(self._witnesses(each) == [replica] for each in group if each is not replica)

    def settled(self, role: str) -> bool:
        """Whether every replica is a voter, and all of them know that."""
        group, store = self.store.replicas[role], self.store
        if store.operator.waits(role) or not store.formed(role):
            return False
        if role not in store.watch.voters_changed and not self.without_disk & set(group):
            return all(replica.begun for replica in group)
        everyone = tuple((replica.replica, replica.incarnation) for replica in group)
        return all(
            replica.alive
            and replica.rolled_back_under is None  # it has not noticed that it lost its vote
            and replica.state.voters.at(replica.state.applied) == everyone
            and not replica.state.voters.changing(replica.state.commit)
            for replica in group
        )

    def fewest(self, role: str) -> int:
        """The size of the smallest voter set that a replica of the group counts by."""
        return min(map(len, self._voters(role)))

    def _voters(self, role: str) -> set[tuple[int, ...]]:
        """The voter sets of a group: each replica counts by its own log, and while the voters
        change these differ."""
        group = self.store.replicas[role]
        every = tuple(range(len(group)))
        return {r.state.voters.ids or every for r in group if r.node is not None} or {every}

    def _counts_again(self, replica: Replica) -> bool:
        """Whether a replica besides the leader knows that it is a voter. Then the leader may
        die."""
        if replica.rolled_back_under is not None:
            return False
        return replica.alive and any(not each.state.leading for each in self._witnesses(replica))

    def _witnesses(self, replica: Replica) -> list[Replica]:
        """The running replicas that count this replica's vote."""
        return [
            each
            for each in self.store.replicas[replica.role]
            if each.node is not None
            and each.state.voters.counts(replica.replica, replica.incarnation, each.state.commit)
        ]
