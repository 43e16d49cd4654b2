"""What distinguishes the modes of a group: a small policy over one core (PROTOCOL 2).

A policy says who campaigns, and when. It never decides who may commit: epochs, persisted votes and
majorities do that in every mode, and every leadership begins with log sync. A policy is a pure
function of what it is shown, without a random source; a delay that looks random is a hash of
(incarnation, epoch, attempts).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol


@dataclass(frozen=True, slots=True)
class CampaignView:
    """What a policy sees of its replica. Times in ms."""

    replica: int
    incarnation: str
    epoch: int  # the newest one that this replica has voted in
    attempts: int  # campaigns that failed since it led or started
    timeout_ms: float
    heartbeat_interval_ms: float
    leader_gone: bool  # proven dead, or none was observed: no timeout was waited for
    peers: tuple[int, ...]  # ids of all other replicas of the group
    alive: tuple[int, ...]  # those that are voters and alive
    ready: tuple[int, ...]  # of these, those that lack at most one batch
    goes_last: bool  # it lacks much, is impaired, shuts down, or its clock is ahead
    nominated: bool = False  # a frontend's newest nomination names this replica
    frontends_ms: float = 0.0  # how long to leave the choice to frontends; 0: none nominates


class Policy(Protocol):
    """What the core asks the mode of its group."""

    name: str
    votes_gated_by_log: bool  # votes only for a candidate whose log is as up to date as the own
    takes_nominations: bool  # frontends say which replica is to campaign (PROTOCOL 2.5)

    def preference(self, replica: int) -> int:
        """The replica with the smallest number is to lead, and gets the leadership back when it
        returns; equal numbers: none is preferred."""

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
    """A quarter of the timeout for each voter that goes first, in ms (PROTOCOL 2.2)."""
    first = len(view.alive) if view.goes_last else rank(policy, view.replica, view.ready)
    return first * view.timeout_ms / 4


def delay_after_failures(view: CampaignView) -> float:
    """What a campaign waits longer after those that failed, in ms. Ids differ, so two candidates
    that met once don't meet again."""
    return view.timeout_ms / 16 * (view.attempts % 4) * (1 + view.replica)


def interval_by_rank(policy: Policy, view: CampaignView) -> float:
    """A heartbeat, and more for the less preferred, in ms: two replicas whose pre-votes went out in
    step would campaign in step, too."""
    return view.heartbeat_interval_ms * (1 + rank(policy, view.replica, view.peers) / 4)
