"""When a replica campaigns: after a silence or a proven death, and a delay of its mode.

    leader silent           timeout, then the delay
    leader proven dead      the delay
    no leader since start   the delay

Who may campaign, by the example of replicas 0, 1 and 2 in mode primary-backup. All three restart at
once, and 2 is the first to run. It has received nothing from 0 and 1, which may be on their way as
it is. If it took them for dead, it would campaign at once, and the leadership would go to 2, then
back to 0 two seconds later. So a voter without any message counts as alive for one timeout after
the start: 2 waits for two quarters of a timeout, 0 starts in that time and leads. After the timeout
silence means what it always means, and 2 doesn't wait for replicas that are gone.
"""

from __future__ import annotations

import math
from collections import deque

from emporium.replication.effects import Nominated
from emporium.replication.policy import CampaignView, Policy
from emporium.replication.state import PeerState, ReplicaState

FRONTENDS_SILENT = 2
"""After so many timeouts without a nomination there is no frontend."""
UNRELIABLE_TIMEOUTS = 60
"""A replica that has lost its majority twice within this many timeouts campaigns last. That covers
faults which vitals do not show, such as a link that loses only large messages."""


class CampaignTimer:
    """The delay before the next campaign, and the campaigns that failed."""

    def __init__(self, replica: ReplicaState, policy: Policy) -> None:
        """No leader has been observed since the start."""
        self.replica, self.policy = replica, policy
        self._since = replica.now  # when the delay began
        self._leader_gone = True  # no timeout has to pass
        self._attempts = 0
        self._majority_lost: deque[float] = deque([-math.inf] * 2, maxlen=2)
        self._nomination: Nominated | None = None  # the newest one, and when it came
        self._nomination_received = -math.inf

    def restart(self) -> None:
        """Begin again: a whole timeout and the delay."""
        self._since, self._leader_gone = self.replica.now, False

    def restart_later(self) -> None:
        """Begin again when each other voter has had its turn, even if frontends go on to nominate
        this one: the others leave it the choice for `FRONTENDS_SILENT` timeouts."""
        self.restart()
        self._since += (FRONTENDS_SILENT + 1) * self.replica.timeout

    def leader_gone(self) -> None:
        """Begin again without the timeout: there is surely no leader."""
        self._since, self._leader_gone = self.replica.now, True

    def leader_observed(self) -> None:
        """A leader is alive: whichever replica was proven dead, it isn't the leader."""
        self._leader_gone = False

    def failed(self) -> None:
        """A campaign failed. What was known of the leader's death is still known."""
        self._attempts += 1
        self._since = self.replica.now

    def won(self) -> None:
        """This replica leads."""
        self._attempts = 0

    def majority_lost(self) -> None:
        """This replica has stepped down because no majority responded."""
        self._majority_lost.append(self.replica.now)

    def nominated(self, nomination: Nominated) -> None:
        """A frontend proposes the next leader."""
        self._nomination, self._nomination_received = nomination, self.replica.now

    def due(self) -> float:
        """When to campaign, if nothing happens before."""
        start = self.delay_start()
        if self.replica.now < start:
            return start  # the delay is computed when it matters, not in every step
        return start + self.policy.campaign_delay(self.view())

    def wake_at(self) -> float:
        """`due`, or just after a peer's timeout during the delay, which may improve the rank."""
        replica = self.replica
        if replica.now < self.delay_start():
            return self.due()
        heard = [peer.received for peer in replica.peers.values() if replica.alive(peer)]
        return min(self.due(), min(heard, default=math.inf) + replica.timeout + 1.0)

    def delay_start(self) -> float:
        """When the delay of the mode begins."""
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
        """How long after the start of the delay the choice is the frontends': until none has
        nominated for two timeouts. Frontends that nominate in vain delay a campaign no longer than
        that, so that a voter campaigns in the end."""
        silent = FRONTENDS_SILENT * self.replica.timeout
        return min(silent, max(0.0, self._nomination_received + silent - self.delay_start()))

    def view(self) -> CampaignView:
        """What the policy sees."""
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
        """Whether a peer is a voter that is alive or, shortly after the own start, may be starting
        too (see the module)."""
        replica = self.replica
        if replica.alive(peer):
            return replica.counts(peer.id, peer.incarnation)
        unknown = peer.received == -math.inf
        starting = replica.now - replica.started <= replica.timeout
        return unknown and starting and bool(replica.voters.incarnation(peer.id))
