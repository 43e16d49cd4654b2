"""Finds the cause of each change of leader, for the log and the status.

A leader that hands over announces why. Otherwise the cause is what a replica knew of the old leader
when it began to campaign. By the time that it wins, the old leader may be back.
"""

import math

from emporium.core.replication.election import causes
from emporium.core.replication.election.causes import LeaderChange, TransferCause
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import PeerState, ReplicaState


class LeaderChanges:
    """Remembers the last leader that this replica observed, and why its leadership ended."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self.replica, self.outbox = replica, outbox
        self._leader, self._epoch = -1, 0
        self._announced: TransferCause | None = None
        self._suspected, self._suspected_at = "", -math.inf
        self.own: LeaderChange | None = None  # how this replica last became the leader

    def announce(self, cause: str) -> None:
        """Tell the peers why this leader begins a transfer."""
        self._announced = TransferCause(self.replica.epoch, cause)
        for peer in self.replica.peers:
            self.outbox.send(peer, self._announced)

    def on_announced(self, _peer: PeerState, announced: TransferCause) -> None:
        """Keep the cause that the current leader announces."""
        if announced.epoch >= self._epoch:
            self._announced = announced

    def campaign_due(self) -> None:
        """Note why the leader is missing, unless an earlier campaign against it has done so."""
        if self._suspected_at <= self.replica.leader_observed:
            self._suspected, self._suspected_at = self._suspicion(), self.replica.now

    def observe(self, leader: int, epoch: int) -> str:
        """Record a new leader. Returns the cause as a suffix for a log line, which is empty if a
        follower cannot be sure of it."""
        replica, previous = self.replica, self._leader
        cause = self._certain()
        if leader == replica.id:
            cause = cause or self._suspected or self._suspicion()
            self.own = LeaderChange(epoch, previous, cause, replica.clock)
        elif epoch != self._epoch + 1:  # it may have missed a leader
            cause = ""
        self._leader, self._epoch, self._suspected = leader, epoch, ""
        return cause and f" ({causes.explain(cause, replica.settings.role, previous)})"

    def _certain(self) -> str:
        if self._announced is not None and self._announced.epoch == self._epoch:
            return self._announced.cause
        peer = self.replica.peers.get(self._leader)
        if peer is None:
            return ""
        if self.replica.leader_transferring:  # the announcement was lost
            stops = peer.heartbeat is not None and peer.heartbeat.shutting_down
            return causes.SHUTDOWN if stops else causes.TRANSFER
        return causes.REFUSED if peer.dead and self._suspected != causes.SILENCE else ""

    def _suspicion(self) -> str:
        if self._leader < 0:
            return causes.START
        if self._leader == self.replica.id:
            return causes.STEPPED_DOWN
        peer = self.replica.peers.get(self._leader)
        if peer is not None and peer.dead:
            return causes.REFUSED
        heard = peer.heartbeat if peer is not None and self.replica.alive(peer) else None
        return causes.SILENCE if heard is None or heard.leading else causes.STEPPED_DOWN
