"""Appends and commits entries at the leader, and checks its quorum (PROTOCOL 1.1, 1.2, 2.1).

`Replicator` sends the log to the followers, and `Membership` changes the voters.
"""

from typing import Final

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.heartbeats.fitness import RESPONSE_SYNCS
from emporium.core.replication.log.log import wire_bytes
from emporium.core.replication.log.log_writer import LogWriter
from emporium.core.replication.log.tracker import MATCH, Progress, Tracker
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.state import ReplicaState

REPLACED_TIMEOUTS: Final = 2
"""After a stall of this many timeouts, a leader assumes that it has been replaced."""
# A stalled leader gets at most one grace period within this many failure timeouts.
SELDOM_TIMEOUTS: Final = 10
NO_MAJORITY: Final = "no majority answered for a timeout"
NO_PROGRESS: Final = "a majority answers, but accepts no entries"
_PROGRESS_TIMEOUTS: Final = 3


class Leadership:
    """Appends proposals, advances the commit index, and steps down without a majority."""

    def __init__(
        self,
        replica: ReplicaState,
        outbox: Outbox,
        writer: LogWriter,
        tracker: Tracker,
        rounds: Rounds,
    ) -> None:
        self.replica, self.outbox, self.writer = replica, outbox, writer
        self.tracker, self.rounds = tracker, rounds
        self._reviewed = replica.now
        # The majority's match index at the last call of `_stuck`; None if no entries were waiting.
        self._waiting_at: int | None = None

    # --- begin and end ---

    def begin(self) -> None:
        """Append the new epoch's no-op, and reset the followers' progress."""
        self.replica.noop_index = self._first_entry()
        self.tracker.clear()
        self.rounds.begin(self.replica.now)
        self._waiting_at = None

    def _first_entry(self) -> int:
        """Append the no-op and return its index. Entries of earlier epochs can be committed only
        together with an entry of the current epoch (PROTOCOL 1.2)."""
        return self.writer.append(m.NOOP).index

    def end(self) -> None:
        """Report the pending proposals as UNKNOWN: the next leader may or may not commit them."""
        for index, correlation_id in self.replica.proposals.items():
            self.outbox.answer(correlation_id, fx.UNKNOWN, index)
        self.replica.proposals.clear()

    # --- proposals ---

    def on_propose(self, event: fx.Propose) -> int:
        """Append the service's command and return its index, or reject it and return 0."""
        replica, settings, proposals = self.replica, self.replica.settings, self.replica.proposals
        if not replica.accepting:
            self.outbox.answer(event.correlation_id, fx.NOT_LEADER)
        elif len(proposals) >= settings.pending_proposals:
            self.outbox.answer(event.correlation_id, fx.OVERLOADED)
        elif wire_bytes(event.command) > settings.command_bytes:
            self.outbox.answer(event.correlation_id, fx.TOO_LARGE)
        else:
            entry = self.writer.append(m.COMMAND, event.command)
            proposals[entry.index] = event.correlation_id
            return entry.index
        return 0

    def applied(self, index: int, fact: object) -> None:
        """Report the result of the applied entry at `index` to its proposer."""
        correlation_id = self.replica.proposals.pop(index, None)
        if correlation_id is not None:
            self.outbox.answer(correlation_id, fx.DONE, index, fact)

    # --- committing ---

    def commit_majority(self) -> None:
        """Commit the entries that a majority of the voters has on stable storage."""
        replica = self.replica
        while replica.commit < replica.log.last_index:
            index = self._majority_index()
            if index <= replica.commit or not self._countable(index):
                return
            # Once an entry that replaces a voter (REPLACE) is committed, the new voter counts
            # toward the majority. That may commit further entries, so the loop checks again.
            replica.commit = index

    def completes_majority(self) -> bool:
        """Whether the commit index could advance if the leader synced the rest of its log to
        disk."""
        last = self.replica.log.last_index
        return self.tracker.reached(MATCH, last) > self.replica.commit

    def _countable(self, index: int) -> bool:
        """Whether an entry may be committed by counting replicas, which requires that it is of the
        current epoch (Raft, figure 8)."""
        return self.replica.log.epoch_at(index) == self.replica.epoch

    def _majority_index(self) -> int:
        return self.tracker.reached(MATCH, self.replica.durable)

    # --- check-quorum ---

    def tick(self) -> ev.Happened:
        """Step down without a working majority, and request the periodic confirmation round."""
        replica, rounds = self.replica, self.rounds
        if not replica.leading:
            return None
        self.tracker.confirm_rounds()
        if replica.now - rounds.unheard_since > self._quorum_timeout() and not self._stood_still():
            return ev.SteppedDown(NO_MAJORITY)
        if replica.now - self._reviewed > _PROGRESS_TIMEOUTS * replica.timeout and self._stuck():
            return ev.SteppedDown(NO_PROGRESS)
        if replica.now >= rounds.next:
            rounds.want()
        return None

    def _quorum_timeout(self) -> float:
        """How long a round may stay unconfirmed, in ms.

        An echo waits for the follower's disk. If all disks become slow, or the only fast follower
        dies, the failure timeout grows only seconds later. A leader that hears no majority at all
        gets no extra time.
        """
        replica = self.replica
        if replica.slow_sync_ms and replica.reaches_majority:
            return replica.timeout + RESPONSE_SYNCS * replica.slow_sync_ms
        return replica.timeout

    def _stuck(self) -> bool:
        """Whether entries have waited since the last call, while the majority's match index did not
        advance. A voter's state transfer counts as progress, because stepping down would interrupt
        the transfer."""
        replica, before, index = self.replica, self._waiting_at, self._majority_index()
        waiting = index < replica.durable and not any(
            progress.fetches for progress in self._live_voters()
        )
        self._reviewed, self._waiting_at = replica.now, index if waiting else None
        return waiting and index == before

    def can_commit(self) -> bool:
        """Whether this replica leads, and a majority of the voters accepts its entries."""
        replica = self.replica
        accepting = sum(not (each.refused or each.fetches) for each in self._live_voters())
        return replica.open and accepting + replica.voter >= replica.voters.majority

    def _live_voters(self) -> list[Progress]:
        replica = self.replica
        return [
            progress
            for peer, progress in self.tracker
            if replica.counts(peer, progress.incarnation) and replica.alive(replica.peers[peer])
        ]

    def _stood_still(self) -> bool:
        """Start a grace period if the leader itself stalled, such as on its disk, and so could not
        process responses. Returns whether the majority gets one more timeout to respond."""
        replica = self.replica
        overslept_ms = replica.now - self.rounds.next
        return (
            overslept_ms > replica.settings.heartbeat_interval_ms
            and overslept_ms <= REPLACED_TIMEOUTS * replica.timeout
            and self.rounds.excuse(replica.now, SELDOM_TIMEOUTS * replica.timeout)
        )

    def idle_until(self) -> float:
        """The earliest time at which `tick` can have work."""
        rounds, timeout = self.rounds, self.replica.timeout
        review = self._reviewed + _PROGRESS_TIMEOUTS * timeout
        return min(rounds.next, rounds.unheard_since + timeout, review)

    def wake_at(self) -> float:
        """When the next confirmation round is due, or just after the check-quorum timeout
        expires."""
        return min(self.rounds.next, self.rounds.unheard_since + self._quorum_timeout() + 1.0)
