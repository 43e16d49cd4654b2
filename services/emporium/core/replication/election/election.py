"""Leader election with pre-vote, for both the candidate and the voter (PROTOCOL 1.3, 2.1).

A campaign has three phases. In the pre-vote, a replica asks whether it could win, which changes no
epoch or vote. In the vote, it collects persisted votes for a new epoch from a majority of the
voters. If one of those voters has a more up-to-date log, it then fetches that log (`log_sync`).
"""

import math

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.election.campaign_timer import CampaignTimer
from emporium.core.replication.election.policy import Policy, rank
from emporium.core.replication.heartbeats.fitness import MAX_STRETCH_TIMEOUTS, RESPONSE_SYNCS
from emporium.core.replication.log.log_writer import LogWriter
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import PeerState, ReplicaState
from emporium.core.replication.states import State

LogPosition = tuple[int, int]


class Election:
    """Runs this replica's campaigns, and responds to the campaigns of its peers."""

    def __init__(
        self, replica: ReplicaState, outbox: Outbox, writer: LogWriter, policy: Policy
    ) -> None:
        self.replica, self.outbox, self.writer, self.policy = replica, outbox, writer, policy
        self.timer = CampaignTimer(replica, policy)
        self._target: int  # the epoch of the pre-vote or vote
        self._transferring_epoch: int  # the epoch of the leader that requested the campaign, or 0
        self._until = math.inf  # when the current phase is retried or abandoned
        self._pre_votes: dict[int, str] = {}  # id → incarnation
        self._yielded: bool  # it gave up its pre-vote for a replica that the mode prefers
        self._votes: dict[int, tuple[str, LogPosition]] = {}  # id → (incarnation, end of its log)
        self._delayed: dict[int, m.PreVote] = {}  # pre-votes that wait for a probe of the leader

    # --- campaign timing ---

    def tick(self) -> ev.Happened:
        """Start a campaign that is due, retry the pre-vote, or abandon a phase that timed out."""
        replica = self.replica
        if replica.state is State.FOLLOWER:
            if not replica.voter or replica.now < self.timer.due():
                return None
            self._target = 0  # report this campaign even if the last one had the same epoch
            return ev.CampaignDue()
        if replica.now < self._until:
            return None
        if self._repeats_pre_vote():
            return self.start_pre_vote()
        self.timer.failed()
        return ev.CampaignFailed()

    def idle_until(self, horizon: float) -> float:
        """Return the time until which `tick` can be skipped: `horizon` if no campaign can be due
        before then, and otherwise the current time."""
        idle = self.replica.state is State.FOLLOWER and self.timer.delay_start() >= horizon
        return horizon if idle else self.replica.now

    def wake_at(self) -> float:
        """Return when a follower must check its election timer, or a campaign phase times out."""
        if self.replica.state is State.FOLLOWER:
            return self.timer.wake_at() if self.replica.voter else math.inf
        return self._until

    def extend(self) -> None:
        """Extend the campaign by one timeout, because log sync is making progress."""
        self._until = self.replica.now + self.replica.timeout

    def on_nominated(self, event: fx.Nominated) -> ev.Happened:
        """Handle a frontend's nomination of the next leader (PROTOCOL 2.5).

        A nomination only shortens the delay before the nominee's campaign. It cannot depose a
        leader, because the pre-vote fails while a majority observes a live leader.
        """
        replica = self.replica
        if why := self._refuses(event):
            detail = f"replica {event.replica} after epoch {event.epoch}: {why}"
            self.outbox.report("nomination_refused", detail)
            return None
        self.timer.nominated(event)
        if event.replica != replica.leader_id and self._leader_alive(replica.id):
            # The frontend nominates another replica, so it may have found the leader dead.
            self._probe(replica.leader_id)
        return None

    def _refuses(self, event: fx.Nominated) -> str:
        """The reason to ignore a nomination; empty if it is accepted."""
        replica = self.replica
        if not self.policy.takes_nominations:
            return f"mode {self.policy.name} takes no nominations"
        if event.epoch < replica.leader_epoch:
            return f"it is stale: replica {replica.leader_id} led epoch {replica.leader_epoch}"
        if event.replica == replica.id and not replica.voter:
            return "it is no voter"
        if event.replica == replica.id and self.timer.view().goes_last:
            return "it lacks entries, shuts down, is impaired, or its clock is ahead"
        return ""

    # --- connection-refused probe (PROTOCOL 2.3) ---

    def on_lost(self, event: fx.Lost) -> ev.Happened:
        """Probe the peer whose connection was lost, if it is the leader. A failback to that peer
        waits anew, because a transfer to a dead replica would stop the writes."""
        if peer := self.replica.peers.get(event.replica):
            peer.steady_since = math.inf
        if event.replica == self.replica.leader_id:
            self._probe(event.replica)
        return None

    def _probe(self, replica: int) -> None:
        peer = self.replica.peers.get(replica)
        if peer is not None and not peer.probing:
            peer.probing = True
            self.outbox.effects.probe.append(replica)

    def on_probed(self, event: fx.Probed) -> ev.Happened:
        """Record a probe's result, and respond to the pre-votes that waited for it.

        A refused connection proves that the process is dead. Any other result proves nothing.
        """
        replica = self.replica
        peer = replica.peers.get(event.replica)
        if peer is None:
            return None
        peer.probing = False
        if event.refused:
            peer.dead, peer.steady_since = True, math.inf
            if event.replica == replica.leader_id and replica.state is State.FOLLOWER:
                self.timer.leader_gone()
                self.outbox.report("death_proved", f"replica {event.replica} refuses connections")
        delayed, self._delayed = self._delayed, {}
        for sender, pre_vote in delayed.items():
            self._answer_pre_vote(sender, pre_vote, granted=not self._leader_alive(sender))
        return None

    def _leader_alive(self, candidate: int) -> bool:
        """Whether a leader was observed within the failure timeout. A leader does not count if it
        is transferring its leadership, is `candidate` itself, or is proven dead (PROTOCOL 2.1)."""
        replica = self.replica
        if replica.leading:
            return not replica.transferring
        leader = replica.leader_id
        if leader < 0 or leader == candidate or replica.leader_transferring:
            return False
        if replica.peers[leader].dead:
            return False
        return replica.now - replica.leader_observed <= replica.timeout

    # --- pre-vote ---

    def start_pre_vote(self) -> ev.Happened:
        """Ask every peer whether it would vote for this replica.

        A pre-vote is harmless, so it is retried until a replica campaigns or a leader is observed:
        an unreachable peer may have become reachable.
        """
        replica = self.replica
        target = max(replica.epoch, replica.seen_epoch) + 1
        if target != self._target:
            self.outbox.report("pre_vote_started", f"epoch {target}")
        self._target = target
        self._until = replica.now + self.policy.pre_vote_interval(self.timer.view())
        self._pre_votes, self._yielded = {replica.id: replica.incarnation}, False
        pre_vote = m.PreVote(target, *replica.log.last_position)
        for peer in replica.peers:
            self.outbox.send(peer, pre_vote)
        return self._count_pre_votes()

    def _repeats_pre_vote(self) -> bool:
        """Whether to retry the pre-vote. Retries stop when a leader is observed. They also stop if
        this replica should campaign last, for example because it is far behind, so that the other
        replicas get a head start."""
        replica = self.replica
        if replica.state is not State.PRE_CANDIDATE or self._leader_alive(replica.id):
            return False
        return not self.timer.others_go_first()

    def on_pre_vote(self, peer: PeerState, pre_vote: m.PreVote) -> ev.Happened:
        """Respond to a pre-vote. A follower whose leader seems alive probes that leader first.

        A learner responds too, because the peer may already know of a committed change that makes
        the learner a voter.
        """
        replica = self.replica
        if pre_vote.epoch > replica.epoch and self._leader_alive(peer.id):
            if not replica.leading:
                self._delayed[peer.id] = pre_vote
                self._probe(replica.leader_id)
                return None
            self._answer_pre_vote(peer.id, pre_vote, granted=False)
            return None
        self._answer_pre_vote(peer.id, pre_vote, granted=True)
        return None

    def _answer_pre_vote(self, sender: int, pre_vote: m.PreVote, *, granted: bool) -> None:
        replica = self.replica
        granted = granted and pre_vote.epoch > replica.epoch and self._log_may_lead(pre_vote)
        granted = granted and not self._was_removed(sender, pre_vote)
        preferred = rank(self.policy, replica.id, (sender,)) > 0
        if granted and preferred:
            # Give up this replica's own pre-vote. Otherwise both replicas would campaign, and each
            # would vote for itself, which may split the vote.
            self._yielded = True
        self.outbox.send(sender, m.PreVoted(pre_vote.epoch, granted, replica.epoch))

    def _was_removed(self, sender: int, pre_vote: m.PreVote) -> bool:
        """Whether the pre-candidate was removed from the voters without knowing it.

        Unless its pre-vote is rejected, such a replica would campaign whenever there is no leader,
        and delay the others (PROTOCOL 1.5). It is not rejected if its log is ahead of the local
        log, which may lack the entry that added it.
        """
        replica = self.replica
        position = (pre_vote.last_epoch, pre_vote.last_index)
        return not replica.voters.incarnation(sender) and position <= replica.log.last_position

    def _log_may_lead(self, request: m.PreVote | m.RequestVote) -> bool:
        """Whether the candidate's log is up to date enough for a vote in this mode.

        A replica that is not a voter according to its own log skips the check. For example, replica
        0 has appended its own removal, and replica 1 lacks that entry. Then 0 may not campaign, and
        1 needs the vote of 0, although the log of 0 is ahead. The candidate syncs its log before it
        leads, so no committed entry is lost (PROTOCOL 1.4).
        """
        gated = self.policy.votes_gated_by_log and self.replica.voter
        position = (request.last_epoch, request.last_index)
        return not gated or position >= self.replica.log.last_position

    def on_pre_voted(self, peer: PeerState, answer: m.PreVoted) -> ev.Happened:
        """Count a peer's response to the pre-vote."""
        replica = self.replica
        replica.seen_epoch = max(replica.seen_epoch, answer.voted_epoch)
        if replica.state is not State.PRE_CANDIDATE or answer.epoch != self._target:
            return None
        if answer.granted:
            self._pre_votes[peer.id] = peer.incarnation
            if not self._yielded and not self._leader_alive(replica.id):
                return self._count_pre_votes()
        elif answer.voted_epoch >= self._target:
            return self.start_pre_vote()  # retry with a higher epoch
        return None

    def _count_pre_votes(self) -> ev.Happened:
        return ev.PreVoteWon() if self._is_majority(self._pre_votes) else None

    def _is_majority(self, votes: dict[int, str]) -> bool:
        count = sum(self.replica.counts(*vote) for vote in votes.items())
        return count >= self.replica.voters.majority

    # --- the candidate's side of the vote ---

    def start_campaign(self, transferring_epoch: int = 0) -> None:
        """Request votes for a new epoch. If `transferring_epoch` > 0, the leader of that epoch
        asked for the campaign, and the new epoch directly follows it."""
        replica = self.replica
        epoch = transferring_epoch or max(replica.epoch, replica.seen_epoch)
        self._target, self._transferring_epoch = epoch + 1, transferring_epoch
        heartbeats = 3 * replica.settings.heartbeat_interval_ms
        self._until = replica.now + max((replica.timeout + replica.stretch_ms) / 2, heartbeats)
        self._votes = {}
        self.writer.vote(self._target, replica.id)
        self.outbox.report("campaign_started", f"epoch {self._target}")
        position = replica.log.last_position
        request = m.RequestVote(self._target, *position, transferring_epoch)
        for peer in replica.peers:
            self.outbox.send(peer, request)

    def own_vote_persisted(self, took_ms: float = 0.0) -> ev.Happened:
        """Count this replica's vote for itself, which took `took_ms` to reach stable storage. The
        requests leave only now, and the voters' disks may be just as slow (PROTOCOL 2.6)."""
        replica = self.replica
        if replica.state is not State.CANDIDATE:
            return None
        if replica.id not in self._votes:
            longest_ms = MAX_STRETCH_TIMEOUTS * replica.settings.failure_timeout_ms
            self._until = max(self._until, replica.now + min(RESPONSE_SYNCS * took_ms, longest_ms))
        self._votes[replica.id] = (replica.incarnation, replica.log.last_position)
        return self._count_votes()

    def on_vote(self, peer: PeerState, vote: m.Vote) -> ev.Happened:
        """Count a peer's response to `RequestVote`."""
        replica = self.replica
        replica.seen_epoch = max(replica.seen_epoch, vote.voted_epoch)
        campaigning = replica.state in (State.CANDIDATE, State.SYNCING)
        if not campaigning or vote.epoch != self._target or not vote.granted:
            return None
        self._votes[peer.id] = (peer.incarnation, (vote.last_epoch, vote.last_index))
        return self._count_votes() if replica.state is State.CANDIDATE else None

    def _count_votes(self) -> ev.Happened:
        own = self.replica.id
        incarnations = {replica: name for replica, (name, _) in self._votes.items()}
        if own not in self._votes or not self._is_majority(incarnations):
            return None
        source = self._best_log()
        if source == own:
            return ev.Won(self._target, self._transferring_epoch)
        return ev.LogBehind(source, self._target)

    def _best_log(self) -> int:
        """The voter with the most up-to-date log, by (last epoch, last index).

        This replica wins ties. Comparing only lengths would lose committed entries. Learners are
        excluded, because a learner's log may end in a membership change that is on no other disk.
        """
        positions = {
            replica: position
            for replica, (name, position) in self._votes.items()
            if self.replica.counts(replica, name)
        }
        best = max(positions, key=lambda replica: positions[replica])
        own = self._votes[self.replica.id][1]
        return self.replica.id if own >= positions[best] else best

    def recount(self) -> ev.Happened:
        """Prepare to count the votes again after log sync, which may have changed the voters.

        This replica's vote counts again once the synced log is on stable storage. The campaign
        fails if this replica is no longer a voter.
        """
        if not self.replica.voter:
            return ev.CampaignFailed()
        self.extend()
        self._votes.pop(self.replica.id, None)
        return None

    # --- the voter's side ---

    def on_request_vote(self, peer: PeerState, request: m.RequestVote) -> ev.Happened:
        """Grant or reject a vote. A learner responds too, because the candidate decides from its
        own log which replicas are voters."""
        replica = self.replica
        granted = self._grants(peer.id, request) and self._log_may_lead(request)
        if granted:
            self.writer.vote(request.epoch, peer.id)
            # Record that the leader is transferring its leadership. This request may arrive before
            # the leader's heartbeat announces the transfer.
            transferred = 0 < request.transferring_epoch == replica.leader_epoch
            replica.leader_transferring |= transferred
        elif request.epoch < replica.epoch:
            self.outbox.report("stale_epoch_refused", f"RequestVote of {peer.id}")
        position = replica.log.last_position
        self.outbox.send(peer.id, m.Vote(request.epoch, granted, replica.epoch, *position))
        if granted:
            return ev.SteppedDown(f"it voted for {peer.id} in epoch {request.epoch}")
        return None

    def _grants(self, candidate: int, request: m.RequestVote) -> bool:
        """Whether to grant the vote. A replica votes once per epoch, and never against a live
        leader, unless that leader has asked the candidate to campaign."""
        replica = self.replica
        if request.epoch < replica.epoch:
            return False
        if request.epoch == replica.epoch and replica.voted_for.candidate != candidate:
            return False
        transferred = request.transferring_epoch >= replica.leader_epoch
        return transferred or not self._leader_alive(candidate)
