"""Stamped time: the time of a group, by which deadlines pass and refusals age (PROTOCOL 3.3).

It isn't the wall clock of the leader: wrong clocks must neither make time jump nor stop it. In a
leader it goes on with the monotonic clock, less the drift that is allowed, from the newest stamp
that is known, and it is pulled up to what the clocks of a majority of the voters have reached.

A process believes the wall clocks until it has read those of a majority, because only they tell how
long an outage has lasted. The latest of them becomes its ceiling, which is not behind a right
clock. From then on the ceiling gains at most the allowed drift on the monotonic clock, so a step is
slewed. Followers keep a ceiling too, so that a failover does not adopt a step.

Invariants
- It never goes back, and never stands still in a leader.
- It runs no faster than real time, but for catching up with the ceiling or another leader's stamp.
"""

from __future__ import annotations

from emporium.replication.settings import DRIFT
from emporium.replication.state import ReplicaState
from emporium.replication.state_machine import StateMachine
from emporium.replication.voters import reached_by_majority


class StampedTime:
    """The clock of the group, as this replica knows it."""

    def __init__(self, replica: ReplicaState, machine: StateMachine) -> None:
        """This replica doesn't lead yet."""
        self.replica, self.machine = replica, machine
        self._at = replica.now
        self._value = self._ceiling = 0.0  # ms since 1970, as of `_at`; 0: not known yet
        self._reached = 0  # by the clocks of a majority; 0: too few are known

    def begin(self) -> None:
        """A leadership begins, no earlier than any stamp that is known here."""
        self._follow()

    def now(self) -> int:
        """The group's time in ms since 1970. In a replica that doesn't lead: the newest stamp in
        its state."""
        if not self.replica.open:
            self._follow()
            return self.machine.stamp
        self._advance(self.machine.stamp)
        self._value = max(self._value, min(float(self._reached), self._ceiling))
        if not self._value:
            self._value = float(self.replica.clock)  # a new group, which knows no other clock yet
        return int(self._value)

    @property
    def offset_ms(self) -> float:
        """How far the wall clocks of a majority are ahead of the group's time (negative: behind),
        as of the last `now`; 0 in a replica that doesn't lead."""
        return self._reached - self._value if self.replica.open and self._reached else 0.0

    def _follow(self) -> None:
        """Keep up with the leaders' stamps and with the clocks, for a later leadership."""
        heartbeats = (peer.heartbeat for peer in self.replica.peers.values())
        self._advance(max([self.machine.stamp, *(each.stamp for each in heartbeats if each)]))

    def _advance(self, stamp: int) -> None:
        """Go on to the present, and to `stamp`. With at most f wrong clocks of 2f + 1, a right
        clock has reached what a majority has, however many of the clocks are known here."""
        replica = self.replica
        passed, self._at = replica.now - self._at, replica.now
        self._value = max(self._value + passed / DRIFT if self._value else 0.0, float(stamp))
        clocks = self._voters_clocks()
        self._reached = reached_by_majority(clocks, replica.voters.majority)
        latest = float(max([replica.clock, *clocks]))
        if self._ceiling:
            if not self._reached:  # the right clocks may be out of reach
                latest = max(latest, self._ceiling + passed / DRIFT)
            self._ceiling = max(self._value, min(latest, self._ceiling + passed * DRIFT))
        elif self._reached:
            self._ceiling = max(self._value, latest)

    def _voters_clocks(self) -> list[int]:
        replica = self.replica
        clocks = [
            peer.heartbeat.clock
            for peer in replica.peers.values()
            if peer.heartbeat is not None
            and replica.alive(peer)
            and replica.counts(peer.id, peer.incarnation)
        ]
        return [*clocks, replica.clock] if replica.voter else clocks
