"""What a leader knows of the logs of the other replicas. Passive: it sends and commits nothing."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Final

from emporium.replication.rounds import Rounds
from emporium.replication.state import ReplicaState
from emporium.replication.voters import reached_by_majority

MATCH: Final = attrgetter("match")
_ROUND: Final = attrgetter("round")


@dataclass(slots=True)
class Progress:
    """How far one incarnation of a peer is, as the leader knows."""

    incarnation: str
    next: int  # the next entry to send
    match: int = 0  # its log is durably the leader's up to here
    round: int = 0  # the newest round that it echoed
    in_flight: deque[int] = field(default_factory=deque)  # last index of each unanswered append
    unanswered: int = 0  # the first entry of what is in flight
    sent: float = -math.inf  # the last append with entries
    commit_sent: int = -1
    visible_sent: int = -1
    wants_reads: float = -math.inf  # when it last asked for a read index
    fetches: bool = False  # it was told to fetch the state
    joined_at: int = 0  # the commit index when this incarnation appeared
    joined_round: int = 0  # the first round that was sent after it appeared
    refused: bool = False  # its last answer was a refusal: one append at a time
    resynced: float = -math.inf  # when it last lacked entries before those that were sent
    spare: bool = False  # a majority had its newest entry before it did


class Tracker:
    """The progress of all peers within one leadership."""

    def __init__(self, replica: ReplicaState, rounds: Rounds) -> None:
        """No leadership: no progress."""
        self.replica, self.rounds = replica, rounds
        self._progress: dict[int, Progress] = {}

    def clear(self) -> None:
        """Another leadership begins, which knows nothing yet."""
        self._progress.clear()

    def forget(self, replica: int) -> None:
        """A peer returned as another incarnation: what the old one had doesn't count."""
        self._progress.pop(replica, None)

    def progress(self, replica: int) -> Progress:
        """How far the present incarnation of a peer is."""
        found = self._progress.get(replica)
        if found is None:
            own = self.replica
            # Most peers have the entries before this leadership: they lack its no-op.
            found = Progress(own.peers[replica].incarnation, own.noop_index)
            found.joined_at, found.joined_round = own.commit, self.rounds.sent + 1
            self._progress[replica] = found
        return found

    def __iter__(self) -> Iterator[tuple[int, Progress]]:
        """(id, progress) of each peer that this leadership knows."""
        return iter(self._progress.items())

    def reached(self, number_of: Callable[[Progress], int], own: int) -> int:
        """The greatest number that a majority of the voters has reached; `own` is this replica's.
        0 when too few voters are known."""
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
        """Confirm the rounds that a majority has echoed."""
        if self.rounds.unconfirmed:
            self.rounds.confirm(self.reached(_ROUND, self.rounds.sent))

    def within_batch(self, replica: int) -> bool:
        """Whether a peer is a voter that has answered this leader and lacks at most one batch."""
        own, progress = self.replica, self.progress(replica)
        return (
            own.counts(replica, progress.incarnation)
            and progress.match >= own.noop_index
            and progress.match + own.settings.batch_entries >= own.log.last_index
        )
