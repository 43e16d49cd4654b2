"""Log time: the group's clock, by which deadlines and stored rejections expire (PROTOCOL 3.3).

It is not the leader's wall clock, because a wrong clock must not make time jump or stop. A leader
starts from the newest known timestamp (`stamp`), and advances it with its monotonic clock, minus
the allowed drift. It also catches up with the time that a majority of the voters' wall clocks has
reached, but not beyond a ceiling.

The ceiling protects against a jump of most wall clocks. A starting process must trust the wall
clocks, because only they show how long an outage has lasted. When it first knows the clocks of a
majority, it sets its ceiling to the clock that is furthest ahead, so the ceiling is not behind a
correct clock. From then on the ceiling runs at most 1% (`DRIFT`) faster than the monotonic clock,
so a jump of the wall clocks is adopted gradually. Followers keep a ceiling too, so that a failover
does not adopt a jump.

A clock reset records the offset between the wall clocks and log time in the state, as
`clock_shift`. That offset is then subtracted from every wall clock. Log time itself does not move,
so older stamps and deadlines keep their meaning. The ceiling is in log time too, so a replica that
has been up to date keeps it. A starting replica sets it again, because it has used an old shift.

Invariants
- Log time never decreases, and never stops at a leader.
- It runs no faster than real time, except to catch up with the ceiling or another leader's stamp.
"""

from typing import Final, Protocol, runtime_checkable

from emporium.core.replication.membership.voters import reached_by_majority
from emporium.core.replication.settings import DRIFT
from emporium.core.replication.state import ReplicaState
from emporium.core.replication.state_machine import StateMachine

_AGREEMENT_MS: Final = 5_000  # tolerated clock difference, in addition to the age of a heartbeat


@runtime_checkable
class _Shifted(Protocol):
    @property
    def clock_shift(self) -> int:
        """How far correct wall clocks are ahead of log time, in ms."""


class StampedTime:
    """Maintains this replica's estimate of the group's log time."""

    def __init__(self, replica: ReplicaState, machine: StateMachine) -> None:
        self.replica, self.machine = replica, machine
        self._at = replica.now
        self._value = self._ceiling = 0.0  # ms since 1970, as of `_at`; 0: not known yet
        self._reached = 0  # the time that a majority's clocks have reached; 0: too few are known
        self._shifted = machine if isinstance(machine, _Shifted) else None
        self._shift = 0
        self._was_current = False  # whether it has been up to date since it has had a ceiling
        self._first_epoch = 0  # stamps in heartbeats of earlier epochs are ignored

    def begin(self) -> None:
        """Advance log time to at least the newest known stamp, when this replica becomes leader."""
        self._adopt_shift()
        self._follow()

    def now(self) -> int:
        """The current log time in ms since 1970. A replica that is not the leader returns the
        newest stamp in its state."""
        self._adopt_shift()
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
        """How far the wall clocks of a majority are ahead of log time (negative: behind), as of the
        last `now`; 0 in a replica that doesn't lead."""
        return self._reached - self._value if self.replica.open and self._reached else 0.0

    def wall_clocks(self, *, unanimous: bool = False) -> tuple[int, dict[int, int]]:
        """Return the wall-clock time on which most voters agree, and their known clocks by id.

        The time is 0 if no majority agrees or, with `unanimous`, if any known clock disagrees.
        """
        clocks, majority = self._voters_clocks(), self.replica.voters.majority
        reached = reached_by_majority(list(clocks.values()), majority)
        tolerance = _AGREEMENT_MS + self.replica.settings.heartbeat_interval_ms
        agreeing = sum(abs(clock - reached) <= tolerance for clock in clocks.values())
        return reached if agreeing >= (len(clocks) if unanimous else majority) else 0, clocks

    def _adopt_shift(self) -> None:
        """Use the shift of a clock reset.

        If this replica's estimate of log time is far ahead of all wall clocks, it is discarded. It
        came from a former leader's heartbeats, and was never written to the log.
        """
        if self._shifted is None or self._shifted.clock_shift == self._shift:
            return
        self._shift = self._shifted.clock_shift
        if not self._was_current:
            self._ceiling = 0.0
        latest = max([self.replica.clock, *self._voters_clocks().values()])
        if self._value + self._shift > latest + _AGREEMENT_MS:
            self._value, self._first_epoch = 0.0, self.replica.epoch

    def _follow(self) -> None:
        """Track the peers' stamps and wall clocks, so that this replica knows the time if it
        becomes the leader."""
        heartbeats = (peer.heartbeat for peer in self.replica.peers.values())
        stamps = [each.stamp for each in heartbeats if each and each.epoch >= self._first_epoch]
        self._advance(max([self.machine.stamp, *stamps]))

    def _advance(self, stamp: int) -> None:
        """Advance by the elapsed time, and at least to `stamp`, and update the ceiling.

        `_reached` is the latest time that the wall clocks of f + 1 of the 2f + 1 voters have
        reached. If at most f clocks are wrong, one of those clocks is correct, so `_reached` is not
        in the future. This holds even if the other voters' clocks are unknown.
        """
        replica = self.replica
        passed, self._at = replica.now - self._at, replica.now
        self._value = max(self._value + passed / DRIFT if self._value else 0.0, float(stamp))
        clocks = [clock - self._shift for clock in self._voters_clocks().values()]
        self._reached = reached_by_majority(clocks, replica.voters.majority)
        latest = float(max([replica.clock - self._shift, *clocks]))
        if self._ceiling:
            # Only a minority of the clocks is known, and they may all be wrong. Do not let them
            # hold back the ceiling.
            if not self._reached:
                latest = max(latest, self._ceiling + passed / DRIFT)
            self._ceiling = max(self._value, min(latest, self._ceiling + passed * DRIFT))
        elif self._reached:
            self._ceiling = max(self._value, latest)
        if self._ceiling and not self._was_current:
            self._was_current = replica.serving and replica.applied >= replica.known_commit

    def _voters_clocks(self) -> dict[int, int]:
        """The voters' wall clocks by id, as far as recent heartbeats show them.

        After a partition, any message makes a peer alive again, while its last heartbeat may be
        from before a step back and its reset. With the new shift, that clock would be ahead.
        """
        replica = self.replica
        clocks = {
            peer.id: peer.heartbeat.clock
            for peer in replica.peers.values()
            if peer.heartbeat is not None
            and replica.alive(peer)
            and replica.now - peer.heartbeat_received <= replica.timeout
            and replica.counts(peer.id, peer.incarnation)
        }
        if replica.voter:
            clocks[replica.id] = replica.clock
        return clocks
