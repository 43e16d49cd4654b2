"""The states of a replica and the transitions between them, as one visible table.

The diagram in docs/internals/protocols.md is drawn from TRANSITIONS.
"""

from enum import Enum


class InvariantError(Exception):
    """An impossible state: the replica must stop."""


class State(Enum):
    """What a replica is doing in its group."""

    EMPTY = "empty"  # no bootstrap entry yet
    FOLLOWER = "follower"  # a voter or a learner
    PRE_CANDIDATE = "pre-candidate"  # asking whether it could win
    CANDIDATE = "candidate"  # collecting votes of a new epoch
    SYNCING = "syncing"  # fetching the most up-to-date log among the replicas that voted for it
    LEADER = "leader"
    TRANSFERRING = "transferring"  # a leader that is handing over, and accepts no proposals


TRANSITIONS: dict[tuple[State, State], str] = {
    (State.EMPTY, State.FOLLOWER): "bootstrap entry written",
    (State.FOLLOWER, State.PRE_CANDIDATE): "no leader is alive and the own delay is over",
    (State.FOLLOWER, State.CANDIDATE): "the leader transfers its leadership to this replica",
    (State.PRE_CANDIDATE, State.CANDIDATE): "a majority would vote for this replica",
    (State.PRE_CANDIDATE, State.FOLLOWER): "leader observed, or vote for another candidate",
    (State.CANDIDATE, State.SYNCING): "vote majority, another log is more up to date",
    (State.CANDIDATE, State.LEADER): "vote majority, own log is the most up to date",
    (State.CANDIDATE, State.FOLLOWER): "newer epoch or leader observed, or no majority in time",
    (State.SYNCING, State.CANDIDATE): "log synced, votes are counted again",
    (State.SYNCING, State.FOLLOWER): "newer epoch or leader observed, or source silent",
    (State.LEADER, State.FOLLOWER): "newer epoch observed, or no majority for a timeout",
    (State.LEADER, State.TRANSFERRING): "failback, impaired, shutting down, or removed",
    (State.TRANSFERRING, State.FOLLOWER): "newer epoch observed, or no majority for a timeout",
}
"""The allowed (from, to) transitions with their causes. `Core.become` raises on any other."""
