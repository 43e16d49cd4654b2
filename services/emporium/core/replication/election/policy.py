"""The interface of election policies, which distinguish the modes of a group (PROTOCOL 2).

A policy says who campaigns, and when. It never decides who may commit: epochs, persisted votes and
majorities do that in every mode, and every leadership begins with log sync. A policy is a pure
function of its arguments, without a random source; a delay that looks random is a hash of
(incarnation, epoch, attempts).
"""

from dataclasses import dataclass
from typing import Protocol


@dataclass(frozen=True, slots=True)
class CampaignView:
    """The replica state from which a policy decides. Times are in ms."""

    replica: int
    incarnation: str
    epoch: int  # the newest epoch that this replica has voted in
    attempts: int  # failed campaigns since this replica last won an election or started
    timeout_ms: float
    heartbeat_interval_ms: float
    # Whether the leader is known to be dead, or no leader was observed. The replica then does not
    # wait for the failure timeout before its campaign delay begins.
    leader_gone: bool
    peers: tuple[int, ...]  # ids of all other replicas of the group
    alive: tuple[int, ...]  # the peers that are live voters
    # The live voters that are at most one batch of log entries behind, and are not impaired.
    ready: tuple[int, ...]
    goes_last: bool  # this replica is far behind, impaired or shutting down, or its clock is ahead
    nominated: bool = False  # a frontend's newest nomination names this replica
    frontends_ms: float = 0.0  # how long to wait for a nomination; 0 if no frontend nominates


class Policy(Protocol):
    """Decides which replica should lead, and when a replica campaigns."""

    name: str
    votes_gated_by_log: bool  # vote only for a candidate whose log is at least as up to date
    takes_nominations: bool  # frontends say which replica is to campaign (PROTOCOL 2.5)

    def preference(self, replica: int) -> int:
        """A replica's sort key. The replica with the lowest key should lead, and regains the
        leadership when it returns. Equal keys mean no preference."""

    def campaign_delay(self, view: CampaignView) -> float:
        """How long to wait before a campaign, in ms, after the leader was silent for a timeout or
        proved dead."""

    def pre_vote_interval(self, view: CampaignView) -> float:
        """After how many ms to repeat a pre-vote that no majority has answered."""


def rank(policy: Policy, replica: int, others: tuple[int, ...]) -> int:
    """How many of the `others` are preferred to `replica`."""
    own = policy.preference(replica)
    return sum(policy.preference(other) < own for other in others)


def delay_by_rank(policy: Policy, view: CampaignView) -> float:
    """The campaign delay in ms: a quarter of the failure timeout for each voter that should
    campaign before this replica (PROTOCOL 2.2)."""
    first = len(view.alive) if view.goes_last else rank(policy, view.replica, view.ready)
    return first * view.timeout_ms / 4


def delay_after_failures(view: CampaignView) -> float:
    """The backoff after failed campaigns, in ms. It depends on the replica id, so that two
    candidates that split a vote do not collide again."""
    return view.timeout_ms / 16 * (view.attempts % 4) * (1 + view.replica)


def interval_by_rank(policy: Policy, view: CampaignView) -> float:
    """The pre-vote retry interval in ms: one heartbeat interval, and longer for less preferred
    replicas. Two replicas that retried in lockstep would also campaign in lockstep."""
    return view.heartbeat_interval_ms * (1 + rank(policy, view.replica, view.peers) / 4)
