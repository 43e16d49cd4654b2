"""The election timer, which decides when a replica campaigns.

The wait consists of the failure timeout and a delay that the mode's policy chooses:

    the leader is silent             the timeout, then the delay
    the leader refuses connections   only the delay
    no leader seen since startup     only the delay

A voter that has sent nothing yet counts as alive for one timeout after startup. For example,
replicas 0, 1 and 2 in mode primary-backup restart together, and 2 is the first to run. If it
considered 0 and 1 dead, it would campaign at once, win, and fail back to 0 two seconds later.
Instead, 2 waits a quarter of a timeout for each of them, during which 0 starts and wins. After the
first timeout, silent replicas count as dead as usual, and 2 does not wait for them.
"""

import math
from collections import deque

from emporium.core.replication.effects import Nominated
from emporium.core.replication.election.policy import CampaignView, Policy
from emporium.core.replication.state import PeerState, ReplicaState

FRONTENDS_SILENT = 2
"""In mode `leader`, frontends nominate the next leader. They are considered absent after this many
failure timeouts without a nomination."""
UNRELIABLE_TIMEOUTS = 60
"""A replica campaigns last if it has stepped down for lack of a majority twice within this many
failure timeouts. That covers faults which the periodic link reports (vitals) do not show, such as a
link that loses only large messages."""


class CampaignTimer:
    """Computes the time of the next campaign, and counts failed campaigns."""

    def __init__(self, replica: ReplicaState, policy: Policy) -> None:
        self.replica, self.policy = replica, policy
        self._since = replica.now  # when the delay began
        self._leader_gone = True  # whether to skip the failure timeout
        self._attempts = 0
        self._majority_lost: deque[float] = deque([-math.inf] * 2, maxlen=2)
        self._nomination: Nominated | None = None  # the newest nomination
        self._nomination_received = -math.inf

    def restart(self) -> None:
        """Restart the timer, so that it waits for the failure timeout and the policy's delay."""
        self._since, self._leader_gone = self.replica.now, False

    def restart_later(self) -> None:
        """Restart the timer so late that every other voter can campaign first.

        If frontends keep nominating this replica, the other voters wait for `FRONTENDS_SILENT`
        timeouts before they campaign. The timer is therefore postponed by one timeout more.
        """
        self.restart()
        self._since += (FRONTENDS_SILENT + 1) * self.replica.timeout

    def leader_gone(self) -> None:
        """Restart the timer without the timeout, because there is certainly no leader."""
        self._since, self._leader_gone = self.replica.now, True

    def leader_observed(self) -> None:
        """Require the full timeout again, because a leader is alive."""
        self._leader_gone = False

    def failed(self) -> None:
        """Restart the timer after a failed campaign. A dead leader still counts as dead."""
        self._attempts += 1
        self._since = self.replica.now

    def won(self) -> None:
        """Reset the count of failed campaigns."""
        self._attempts = 0

    def majority_lost(self) -> None:
        """Record that this replica stepped down because it lost its majority."""
        self._majority_lost.append(self.replica.now)

    def nominated(self, nomination: Nominated) -> None:
        """Record a frontend's nomination of the next leader."""
        self._nomination, self._nomination_received = nomination, self.replica.now

    def due(self) -> float:
        """Return when this replica campaigns, unless it hears from a leader or the timer restarts
        first. While the failure timeout is still running, return the end of that timeout
        instead."""
        start = self.delay_start()
        if self.replica.now < start:
            return start  # avoids computing the policy's delay in every step before it begins
        return start + self.policy.campaign_delay(self.view())

    def wake_at(self) -> float:
        """When to check the timer next: at `due`, or earlier if a peer times out during the delay.
        This replica does not wait for a dead peer, so its delay may then become shorter."""
        replica = self.replica
        if replica.now < self.delay_start():
            return self.due()
        heard = [peer.received for peer in replica.peers.values() if replica.alive(peer)]
        return min(self.due(), min(heard, default=math.inf) + replica.timeout + 1.0)

    def delay_start(self) -> float:
        """When the policy's delay begins, which is after the failure timeout unless the leader is
        gone."""
        replica = self.replica
        if self._leader_gone:
            return self._since
        return max(self._since, replica.leader_observed) + replica.timeout

    def _is_nominated(self) -> bool:
        """Whether the newest nomination names this replica, and no leader has begun since."""
        nomination, replica = self._nomination, self.replica
        if nomination is None or nomination.replica != replica.id:
            return False
        fresh = replica.now - self._nomination_received <= FRONTENDS_SILENT * replica.timeout
        return fresh and nomination.epoch >= replica.leader_epoch

    def _left_to_frontends(self) -> float:
        """How long to wait for a nomination, in ms from the start of the delay.

        The wait ends when no frontend has nominated for two timeouts. It is also capped at two
        timeouts, so that a voter eventually campaigns even if the nominations keep failing.
        """
        silent = FRONTENDS_SILENT * self.replica.timeout
        return min(silent, max(0.0, self._nomination_received + silent - self.delay_start()))

    def view(self) -> CampaignView:
        """Build the input for the election policy."""
        replica = self.replica
        alive = [peer for peer in replica.peers.values() if self._may_campaign(peer)]
        reach = replica.commit - replica.settings.batch_entries
        return CampaignView(
            replica=replica.id,
            incarnation=replica.incarnation,
            epoch=replica.epoch,
            attempts=self._attempts,
            timeout_ms=replica.timeout,
            heartbeat_interval_ms=replica.settings.heartbeat_interval_ms,
            leader_gone=self._leader_gone,
            peers=tuple(replica.peers),
            alive=tuple(peer.id for peer in alive),
            ready=tuple(
                peer.id
                for peer in alive
                if (peer.heartbeat is None or peer.heartbeat.last_index >= reach)
                and peer.id not in replica.impaired
            ),
            goes_last=self._goes_last(alive),
            nominated=self._is_nominated(),
            frontends_ms=self._left_to_frontends(),
        )

    def others_go_first(self) -> bool:
        """Whether every living peer campaigns before this replica."""
        replica = self.replica
        return self._goes_last([peer for peer in replica.peers.values() if replica.alive(peer)])

    def _goes_last(self, alive: list[PeerState]) -> bool:
        replica = self.replica
        reach = replica.log.last_index + replica.settings.batch_entries
        behind = any(peer.heartbeat and peer.heartbeat.commit > reach for peer in alive)
        unreliable = replica.now - self._majority_lost[0] <= UNRELIABLE_TIMEOUTS * replica.timeout
        impaired = unreliable or replica.id in replica.impaired
        return behind or impaired or replica.shutting_down or replica.clock_ahead

    def _may_campaign(self, peer: PeerState) -> bool:
        """Whether a peer is a live voter, or may still be starting (see the module docstring)."""
        replica = self.replica
        if replica.alive(peer):
            return replica.counts(peer.id, peer.incarnation)
        unknown = peer.received == -math.inf
        starting = replica.now - replica.started <= replica.timeout
        return unknown and starting and bool(replica.voters.incarnation(peer.id))
