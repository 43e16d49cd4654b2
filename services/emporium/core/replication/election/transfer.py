"""Leadership transfer for failback, impairment, shutdown or an operator's request (PROTOCOL 2.4).

Only the leader starts a transfer. It stops accepting proposals and granting leases, waits until the
target has the whole log, and sends `TimeoutNow`. The target campaigns at once, and the other
replicas vote for it although they observe a live leader.

`TimeoutNow` and its table of the remaining cache leases are valid only for the next epoch. For
example, replica 0 leads epoch 4, and sends `TimeoutNow(4)` with a table in which one lease has 200
ms left. Replica 1 campaigns for epoch 5 and gets no vote, so 0 wins epoch 6, and grants a new lease
of 400 ms. Then 0 dies, and 1 wins epoch 7. If 1 used the old table, it would make new writes
visible after 200 ms, while the cache with the 400 ms lease still serves stale entries. A replica
that has seen a newer epoch therefore ignores the request.

Failback does not apply to a leader that an operator has chosen. The choice ends with that
leadership, so a group whose chosen leader has died returns to the replica that its mode prefers. An
impaired leader hands over even if it was chosen (PROTOCOL 2.6).
"""

import math
from collections import deque
from collections.abc import Sequence

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.election import causes
from emporium.core.replication.election.policy import Policy
from emporium.core.replication.election.transfer_backoff import (
    MAX_FAILBACK_DELAY_MS,
    MAX_HANDOVER_DELAY_MS,
    TransferBackoff,
)
from emporium.core.replication.heartbeats.outliers import much_slower
from emporium.core.replication.heartbeats.vital_signs import UNREACHABLE
from emporium.core.replication.log.tracker import Tracker
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import PeerState, ReplicaState
from emporium.core.replication.states import State

LOST_LEADERSHIP_MEMORY_MS = 600_000
LONGEST_STEADY_MS = 60_000


class LeadershipTransfer:
    """Transfers this replica's leadership to a peer, and takes over when a leader asks it to."""

    def __init__(
        self, replica: ReplicaState, outbox: Outbox, tracker: Tracker, policy: Policy
    ) -> None:
        self.replica, self.outbox, self.tracker, self.policy = replica, outbox, tracker, policy
        self._due: ev.TransferDue  # the transfer that is under way
        self._since: float  # when it began
        self._requested = math.inf  # when the target was asked to campaign
        self._request: m.TimeoutNow | None = None  # the request that this replica received
        self._lost: dict[int, deque[float]] = {}  # id → when it lost leadership without a transfer
        settings = replica.settings
        self._backoff = TransferBackoff(settings.steady_ms, settings.failure_timeout_ms)
        self._leader_since = replica.now

    # --- the leader's side ---

    def tick(self) -> ev.Happened:
        """Start a transfer if another replica should lead, or continue the current transfer."""
        replica = self.replica
        if replica.accepting:
            target = self._choose()
            return None if target is None else ev.TransferDue(target.id)
        return self.go_on() if replica.transferring else None

    def idle_until(self) -> float:
        """When `tick` next has work: now if this leader has a reason to hand over, otherwise
        never."""
        replica = self.replica
        leaving = replica.transferring or replica.shutting_down or replica.removed
        outranked = replica.id in replica.impaired or self._failback_targets()
        return replica.now if leaving or outranked else math.inf

    def wake_at(self) -> float:
        """When `tick` is next due."""
        replica = self.replica
        if replica.transferring:
            requested = self._requested < math.inf
            return (self._requested if requested else self._since) + replica.timeout
        if replica.shutting_down or replica.removed:
            return replica.now + replica.settings.heartbeat_interval_ms / 4
        return math.inf

    def _choose(self) -> PeerState | None:
        """The peer that should take over now, if any."""
        replica = self.replica
        if replica.shutting_down or replica.removed:
            return next(iter(self._able(tuple(replica.peers))), None)
        if replica.id in replica.impaired:
            return self._faster()
        return next(filter(self._steady, self._able(self._failback_targets())), None)

    def _failback_targets(self) -> list[int]:
        """Return the ids of the peers that the mode prefers to this leader. The list is empty if an
        operator has chosen this leader."""
        replica, preference = self.replica, self.policy.preference
        own = preference(replica.id)
        return [] if replica.chosen else [peer for peer in replica.peers if preference(peer) < own]

    def _faster(self) -> PeerState | None:
        """The replica that an impaired leader hands over to. A leader that cannot process orders at
        all has nothing to lose, and ignores the backoff after failed transfers."""
        replica, backoff = self.replica, self._backoff
        own_ms, timeout_ms = replica.costs_ms[replica.id], replica.settings.failure_timeout_ms
        max_delay_ms = 0.0 if own_ms >= UNREACHABLE else MAX_HANDOVER_DELAY_MS
        # A replica's cost is the latency that it would add to an order as the leader. If no peer
        # has a much lower cost, the leader's disk is the problem. Any peer that is not slow itself
        # is then a better leader.
        faster = [
            peer
            for peer, cost_ms in replica.costs_ms.items()
            if much_slower(own_ms, cost_ms, timeout_ms)
        ] or [peer for peer in replica.costs_ms if peer not in replica.suspects]
        allowed = [peer for peer in faster if backoff.allows(peer, replica.now, max_delay_ms)]
        return min(
            self._able(allowed),
            key=lambda peer: (peer.id in replica.suspects, backoff.failures(peer.id) > 1),
            default=None,
        )

    def _able(self, peers: Sequence[int]) -> list[PeerState]:
        """The peers that can lead now, best first. Peers with a slow disk or link (`suspects`) come
        last, and the mode's preference breaks ties."""
        replica = self.replica
        able = [
            peer
            for peer in map(replica.peers.__getitem__, peers)
            if replica.alive(peer)
            and self.tracker.within_batch(peer.id)
            and not (peer.heartbeat is not None and peer.heartbeat.gives_way)
        ]
        preference = self.policy.preference
        return sorted(able, key=lambda peer: (peer.id in replica.suspects, preference(peer.id)))

    def _steady(self, peer: PeerState) -> bool:
        """Whether a peer has been healthy for long enough to lead again. The required time doubles
        each time that the peer has recently lost the leadership without a transfer, except the
        first time."""
        replica = self.replica
        if peer.id in replica.suspects:
            return False
        if not self._backoff.allows(peer.id, replica.now, MAX_FAILBACK_DELAY_MS):
            return False
        lost = self._lost.get(peer.id, deque())
        while lost and replica.now - lost[0] > LOST_LEADERSHIP_MEMORY_MS:
            lost.popleft()
        doubled = replica.settings.steady_ms * float(2 ** max(0, len(lost) - 1))
        return replica.now - peer.steady_since >= min(LONGEST_STEADY_MS, doubled)

    def on_shut_down(self, _event: fx.ShutDown) -> None:
        """Mark the replica as shutting down, which makes a leader transfer its leadership."""
        self.replica.shutting_down = True
        self.outbox.report("shutdown_started", "asked to stop")

    def on_request(self, request: fx.Request) -> ev.Happened:
        """Start the transfer that an operator requests, or reject the request."""
        wanted, replica = request.payload, self.replica
        assert isinstance(wanted, m.ChooseLeader)  # noqa: S101 - the node passes on nothing else
        refusal = self._refusal(wanted.replica)
        answer = refusal or m.LeaderChosen(replica.epoch)
        self.outbox.effects.replies.append(fx.Reply(request.correlation_id, answer))
        if refusal is not None:
            return None
        if wanted.replica == replica.id:
            replica.chosen = True
            return None
        return ev.TransferDue(wanted.replica, chosen=True)

    def _refusal(self, target: int) -> m.ChangeRefused | None:
        replica, peer = self.replica, self.replica.peers.get(target)
        reason = m.CHANGING
        if not replica.open:
            reason, detail = m.NOT_LEADING, "this replica doesn't lead its group"
        elif replica.transferring or replica.shutting_down or replica.removed:
            detail = "the leadership is being transferred already"
        elif replica.voters.changing(replica.commit):
            detail = "a change of the voters is under way"
        elif target == replica.id:
            return None
        elif peer is None or not replica.counts(target, peer.incarnation):
            reason, detail = m.NOT_READY, f"replica {target} is no voter"
        elif not self._able((target,)):
            reason, detail = m.NOT_READY, self._why_not_able(peer)
        elif target in replica.impaired:
            reason = m.NOT_READY
            detail = f"replica {target} has a slow disk, a slow or cut link, or has just restarted"
        else:
            return None
        return m.ChangeRefused(reason, detail, replica.leader_to_ask)

    def _why_not_able(self, peer: PeerState) -> str:
        if not self.replica.alive(peer):
            return f"replica {peer.id} doesn't answer"
        if self.tracker.within_batch(peer.id):
            return f"replica {peer.id} shuts down"
        lag = self.replica.log.last_index - self.tracker.progress(peer.id).match
        return f"replica {peer.id} lacks {lag} entries, more than a batch"

    def cause_of(self, due: ev.TransferDue) -> str:
        """Why a transfer is due, in the order in which `_choose` decides."""
        replica = self.replica
        if due.chosen:
            return causes.REQUESTED
        if replica.shutting_down or replica.removed:
            return causes.SHUTDOWN if replica.shutting_down else causes.REMOVED
        return causes.IMPAIRED if replica.id in replica.impaired else causes.FAILBACK

    def start(self, due: ev.TransferDue) -> None:
        """Record the start of a transfer. The leader has already stopped accepting proposals."""
        self._due, self._requested, self._since = due, math.inf, self.replica.now
        if not due.chosen:
            self._backoff.started(due.target, self.replica.now)
        self.outbox.report("transfer_started", f"to {due.target} ({self.cause_of(due)})")

    def go_on(self) -> ev.Happened:
        """Wait until all proposals are committed and the target has them, and then until the target
        takes over. Step down if either wait lasts a timeout."""
        replica = self.replica
        if self._requested < math.inf:
            late = replica.now - self._requested >= replica.timeout
            return ev.SteppedDown("the target did not take over") if late else None
        drained = replica.commit == replica.log.last_index and not replica.proposals
        if drained and self.tracker.progress(self._due.target).match == replica.log.last_index:
            return ev.TransferReady()
        if replica.now - self._since >= replica.timeout:
            return ev.SteppedDown("the queue did not drain")
        return None

    def request(self, leases: tuple[tuple[str, float], ...]) -> None:
        """Ask the target to campaign. `leases` has the remaining lease of each holder, in ms."""
        replica = self.replica
        self._requested = replica.now
        request = m.TimeoutNow(replica.epoch, replica.visible_index, leases, self._due.chosen)
        self.outbox.send(self._due.target, request)

    def end(self) -> None:
        """Clear the operator's choice when the leadership ends."""
        self.replica.chosen = False

    def leader_changed(self, previous: int, *, transferred: bool) -> None:
        """Record a leader change. Unless `previous` transferred its leadership, it counts as having
        lost it, which can delay a failback to it."""
        self._leader_since = self.replica.now
        if not transferred:
            self._lost.setdefault(previous, deque(maxlen=8)).append(self.replica.now)

    def review(self) -> None:
        """Clear the transfer backoff of a replica that has led for long enough, or whose process
        has stopped."""
        replica = self.replica
        self._backoff.leads(replica.known_leader, replica.now, self._leader_since)
        for peer in replica.peers.values():
            if peer.dead or (peer.heartbeat is not None and peer.heartbeat.shutting_down):
                self._backoff.forgive(peer.id)

    # --- the target's side ---

    def on_timeout_now(self, peer: PeerState, request: m.TimeoutNow) -> ev.Happened:
        """Campaign at once at the leader's request, unless the request is from another epoch."""
        replica = self.replica
        if request.epoch != replica.epoch or not replica.voter:
            return None
        if replica.state is not State.FOLLOWER:
            return None
        self._request, replica.leader_transferring = request, True
        self.outbox.report("transfer_received", f"by {peer.id} after epoch {request.epoch}")
        return ev.TimeoutNowReceived(request.epoch)

    def table_for(self, won: ev.Won) -> m.TimeoutNow | None:
        """Return the previous leader's `TimeoutNow`, which has its lease table, and adopt its
        `chosen` flag. Return None unless this replica won the election (`won`) that the
        `TimeoutNow` started."""
        request, self._request = self._request, None
        if request is None or not won.transferring_epoch or request.epoch + 1 != won.epoch:
            return None
        self.replica.chosen = request.chosen
        return request
