"""Serves linearizable reads by the leader's lease or by ReadIndex (PROTOCOL 1.9, 1.11; Raft, 6.4).

While the leader's lease is valid, no other leader has made a write visible, so the leader reads its
local state. Without a lease, the leader sends a confirmation round after the read arrives: a number
that the followers echo (`rounds.py`). The read waits until a majority has echoed it, and until
every entry that was committed when the read arrived is applied. Reads that arrive together share a
round. A follower (`backup` in this module) requests one read index from the leader for all its
waiting reads.

An example with replicas 0, 1 and 2 shows why the lease is safe. Leader 0 sends a round at 100 ms,
and 2 echoes it. Then 0 is partitioned, and 2 votes for 1. That vote is later than 100 ms, because a
voter echoes no round of an older epoch. The lease of 400 ms expires at 500 ms. Leader 1 makes no
write visible before 508 ms, because it waits for all earlier leases (`leases.manager`). It waits 2%
longer than the lease, because the clocks of 0 and 1 may run at different speeds.
"""

import math
from collections import deque
from dataclasses import dataclass

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.log.tracker import Tracker
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.state import PeerState, ReplicaState
from emporium.core.replication.states import State


@dataclass(slots=True)
class LeaderRead:
    """A read at the leader, which waits until `round` is confirmed and `index` is applied."""

    correlation_id: object
    round: int
    index: int


@dataclass(slots=True)
class PeerReads:
    """A follower's reads up to `number`, for which the leader is confirming a read index."""

    peer: int
    number: int
    round: int
    index: int


@dataclass(slots=True)
class BackupRead:
    """A read at a follower, which waits to receive a read index and to apply the log up to it."""

    correlation_id: object
    number: int
    since: float
    index: float = math.inf  # infinite until the leader responds


class Reads:
    """Queues this replica's reads, and tells the service when each may be served."""

    def __init__(
        self, replica: ReplicaState, outbox: Outbox, tracker: Tracker, rounds: Rounds
    ) -> None:
        self.replica, self.outbox, self.tracker, self.rounds = replica, outbox, tracker, rounds
        self._at_leader: deque[LeaderRead | PeerReads] = deque()
        self._at_backup: deque[BackupRead] = deque()
        # Read numbers start from the current time, so that a late response to a request from before
        # a restart matches no new read.
        self._number = int(replica.now * 1000)
        self._asked_up_to = 0
        self._ask_again = math.inf

    # --- reads of the service ---

    def on_read(self, event: fx.Read) -> ev.Happened:
        """Serve, queue or reject a read, according to its consistency level."""
        replica, waiting = self.replica, len(self._at_leader) + len(self._at_backup)
        if event.level == "local":
            status = fx.READY if replica.applied else fx.UNAVAILABLE
            self.outbox.answer(event.correlation_id, status, replica.applied)
        elif event.level == "primary":
            status = fx.READY if replica.open else fx.NOT_LEADER
            self.outbox.answer(event.correlation_id, status, replica.applied)
        elif self._needs_no_round():
            self.outbox.answer(event.correlation_id, fx.READY, replica.applied)
        elif waiting >= replica.settings.pending_reads:
            self.outbox.answer(event.correlation_id, fx.OVERLOADED)
        elif replica.leading:
            read = LeaderRead(event.correlation_id, self.rounds.want(), self._index())
            self._at_leader.append(read)
        elif replica.serving:
            self._number += 1
            self._at_backup.append(BackupRead(event.correlation_id, self._number, replica.now))
        else:
            self.outbox.answer(event.correlation_id, fx.UNAVAILABLE)
        return None

    def _index(self) -> int:
        """The log index that a read arriving now must reflect."""
        return max(self.replica.commit, self.replica.noop_index)

    def _needs_no_round(self) -> bool:
        """Whether a read can be served at once: the lease is valid and the read index is applied.
        The response may be sent later, because the read is linearized at this moment."""
        return self._leased() and self._index() <= self.replica.applied

    def _leased(self) -> bool:
        """Whether a majority has confirmed a round that was sent less than one lease ago.

        A new leader's lease runs from its election, but serves no read until a majority has
        committed the no-op. A transferring leader has no lease, because its successor does not wait
        for that lease to expire.
        """
        replica = self.replica
        if not replica.settings.leased_reads or replica.state is not State.LEADER:
            return False
        return replica.now - self.rounds.confirmed_sent < replica.lease_ms

    def advance(self) -> None:
        """Answer the reads whose round is confirmed and whose index is applied."""
        replica = self.replica
        while self._at_leader:
            first = self._at_leader[0]
            if first.round > self.rounds.confirmed or first.index > replica.applied:
                break
            self._at_leader.popleft()
            if isinstance(first, LeaderRead):
                self.outbox.answer(first.correlation_id, fx.READY, replica.applied)
            else:
                indexes = (first.index, replica.visible_index)
                self.outbox.send(first.peer, m.ReadIndex(replica.epoch, first.number, *indexes))
        while self._at_backup and self._at_backup[0].index <= replica.applied:
            read = self._at_backup.popleft()
            self.outbox.answer(read.correlation_id, fx.READY, replica.applied)

    def leader_changed(self) -> None:
        """Handle the waiting reads after a leader change. A replica that has just lost or won the
        leadership rejects its waiting reads, which are safe to retry. A follower asks the next
        leader for a read index."""
        while self._at_leader:
            read = self._at_leader.popleft()
            if isinstance(read, LeaderRead):
                self.outbox.answer(read.correlation_id, fx.NOT_LEADER)
        if self.replica.leading:
            self._ask_again = math.inf
            while self._at_backup:
                self.outbox.answer(self._at_backup.popleft().correlation_id, fx.UNAVAILABLE)
        self._asked_up_to = 0

    # --- between a follower and its leader ---

    def tick(self) -> ev.Happened:
        """Request a read index for new or unanswered reads, and fail reads that have timed out."""
        replica = self.replica
        if not self._at_backup:
            self._ask_again = math.inf
            return None
        while self._at_backup and replica.now - self._at_backup[0].since > 2 * replica.timeout:
            self.outbox.answer(self._at_backup.popleft().correlation_id, fx.UNAVAILABLE)
        due = replica.now >= self._ask_again
        new = self._number > self._asked_up_to
        if due or self._ask_again == math.inf:
            self._ask_again = replica.now + replica.settings.heartbeat_interval_ms
        if replica.leader_id < 0:
            return None
        if new or (due and any(read.index == math.inf for read in self._at_backup)):
            self._asked_up_to = self._number
            self.outbox.send(replica.leader_id, m.AskReadIndex(replica.epoch, self._number))
        return None

    @property
    def waiting(self) -> bool:
        """Whether a read waits at this follower."""
        return bool(self._at_backup)

    def wake_at(self) -> float:
        """When to repeat the request for a read index."""
        return self._ask_again

    def on_ask(self, peer: PeerState, ask: m.AskReadIndex) -> ev.Happened:
        """Handle a follower's request for a read index. For one failure timeout, that follower is
        then sent each new commit index immediately, because its reads may wait for it."""
        replica = self.replica
        if replica.leading and ask.epoch == replica.epoch:
            self.tracker.progress(peer.id).wants_reads = replica.now
            index = self._index()
            if self._needs_no_round():
                answer = m.ReadIndex(replica.epoch, ask.read, index, replica.visible_index)
                self.outbox.send(peer.id, answer)
            else:
                reads = PeerReads(peer.id, ask.read, self.rounds.want(), index)
                self._at_leader.append(reads)
        elif ask.epoch < replica.epoch:
            self.outbox.send(peer.id, m.StaleEpoch(replica.epoch))
        return None

    def on_read_index(self, _peer: PeerState, answer: m.ReadIndex) -> ev.Happened:
        """Assign the leader's read index to the reads that were waiting when it was requested.
        Reads that arrived later need another request."""
        replica = self.replica
        if answer.epoch != replica.epoch:
            return None
        for read in self._at_backup:
            if read.number > answer.read:
                break
            if read.index == math.inf:
                read.index = answer.index
        return ev.IndexObserved(answer.epoch, answer.index, answer.visible_index)
