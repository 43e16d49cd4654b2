"""Tracks the replication progress of a leader's followers. It sends and commits nothing."""

import math
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Final

from emporium.core.replication.membership.voters import reached_by_majority
from emporium.core.replication.reads.rounds import Rounds
from emporium.core.replication.state import ReplicaState

MATCH: Final = attrgetter("match")
_ROUND: Final = attrgetter("round")


@dataclass(slots=True)
class Progress:
    """The leader's view of one peer. A peer that loses its journal returns with a new `incarnation`
    (a random identity), and its old `Progress` is then discarded."""

    incarnation: str
    next: int  # the next entry to send
    match: int = 0  # its durable log matches the leader's up to this index
    round: int = 0  # the newest confirmation round that the peer has echoed
    in_flight: deque[int] = field(default_factory=deque)  # last index of each unanswered append
    unanswered: int = 0  # the index of the first entry in flight
    sent: float = -math.inf  # when the last append with entries was sent
    commit_sent: int = -1
    visible_sent: int = -1
    wants_reads: float = -math.inf  # when it last asked for a read index
    fetches: bool = False  # it was told to fetch a snapshot, because it needs compacted entries
    joined_at: int = 0  # the commit index when this incarnation appeared
    joined_round: int = 0  # the first round that was sent after it appeared
    refused: bool = False  # it rejected the last append, so appends are not pipelined
    resynced: float = -math.inf  # when it last rejected an append
    spare: bool = False  # a majority was faster than this peer, so appends to it may be delayed


class Tracker:
    """Holds each peer's `Progress` during one leadership, and computes what a majority has
    reached."""

    def __init__(self, replica: ReplicaState, rounds: Rounds) -> None:
        self.replica, self.rounds = replica, rounds
        self._progress: dict[int, Progress] = {}

    def clear(self) -> None:
        """Forget all progress, at the start of a leadership."""
        self._progress.clear()

    def forget(self, replica: int) -> None:
        """Forget the progress of a peer that has returned as a new incarnation."""
        self._progress.pop(replica, None)

    def progress(self, replica: int) -> Progress:
        """The progress of a peer's current incarnation, which is created on first use."""
        found = self._progress.get(replica)
        if found is None:
            own = self.replica
            # Start at the no-op, because most peers already have all earlier entries.
            found = Progress(own.peers[replica].incarnation, own.noop_index)
            found.joined_at, found.joined_round = own.commit, self.rounds.sent + 1
            self._progress[replica] = found
        return found

    def __iter__(self) -> Iterator[tuple[int, Progress]]:
        """(id, progress) of each peer that this leadership knows."""
        return iter(self._progress.items())

    def reached(self, number_of: Callable[[Progress], int], own: int) -> int:
        """The highest match index or round that a majority of the voters has reached.

        `number_of` selects that value from a peer's progress, and `own` is this replica's value.
        The result is 0 if too few voters are known.
        """
        replica = self.replica
        numbers = [
            number_of(progress)
            for peer, progress in self._progress.items()
            if replica.counts(peer, progress.incarnation)
        ]
        if replica.voter:
            numbers.append(own)
        return reached_by_majority(numbers, replica.voters.majority)

    def confirm_rounds(self) -> None:
        """Confirm the rounds that a majority has echoed. A round is a number that appends carry and
        responses echo, by which the leader verifies that it still leads."""
        if self.rounds.unconfirmed:
            self.rounds.confirm(self.reached(_ROUND, self.rounds.sent))

    def within_batch(self, replica: int) -> bool:
        """Whether a peer is a voter that has acknowledged this leader's no-op, and lags by at most
        one batch of log entries."""
        own, progress = self.replica, self.progress(replica)
        return (
            own.counts(replica, progress.incarnation)
            and progress.match >= own.noop_index
            and progress.match + own.settings.batch_entries >= own.log.last_index
        )
