"""Flow control at a follower: it accepts entries only as fast as it applies them (PROTOCOL 1.19).

A step that stores entries waits for a sync, but applies only a bounded number of them. With a slow
disk, the unapplied part of the log would therefore grow without limit. A follower with a backlog
holds new appends in memory instead. They stay unacknowledged, so they fill the leader's window
(`IN_FLIGHT`). Meanwhile the follower applies its backlog in steps that need no sync, and then
stores all the held entries with one.

It does not always wait for the whole backlog. For example, a restarted follower has 10,000 entries
to replay, and the majority needs it for an append of 3 entries. It stores those once it has applied
6, so the backlog shrinks while the store keeps selling.
"""

from typing import Final

from emporium.core.replication.log.replicator import IN_FLIGHT
from emporium.core.replication.messages import Append
from emporium.core.replication.state import PeerState, ReplicaState

APPLIED_PER_ACCEPTED: Final = 2


class HeldAppends:
    """The current leader's appends that wait for the follower's backlog. To the protocol, they are
    messages that the network has delayed."""

    def __init__(self, replica: ReplicaState) -> None:
        self._replica = replica
        self.waiting: list[tuple[PeerState, Append]] = []
        self._applied_before = 0  # the applied index when the wait began

    def hold(self, leader: PeerState, append: Append) -> bool:
        """Return whether the append must wait, and if so keep its entries."""
        replica, waiting = self._replica, self.waiting
        if not (waiting or self._backlogged()) or _end(append) <= replica.log.last_index:
            return False
        if not waiting:
            if append.previous_index > replica.log.last_index:
                return False  # it is rejected at once, so that the leader rewinds
            self._applied_before = replica.applied
        if append.entries:
            while waiting and self._first_new(waiting[-1][1]) >= self._first_new(append):
                waiting.pop()  # the leader is sending these entries again
            if len(waiting) < IN_FLIGHT:
                waiting.append((leader, append))
        return True

    def release(self) -> list[tuple[PeerState, Append]]:
        """Hand over all the waiting appends if enough was applied, and otherwise none."""
        replica, waiting = self._replica, self.waiting
        held = _end(waiting[-1][1]) - replica.log.last_index if waiting else 0
        applied = replica.applied - self._applied_before
        if self._backlogged() and applied < APPLIED_PER_ACCEPTED * held:
            return []
        self.waiting = []
        return waiting

    def _first_new(self, append: Append) -> int:
        return max(append.previous_index, self._replica.log.last_index) + 1

    def _backlogged(self) -> bool:
        """Whether more entries are ready than one step applies. Uncommitted entries do not count,
        because they may need later entries to commit, such as a new leader's no-op."""
        replica = self._replica
        return replica.commit - replica.applied > replica.settings.apply_entries


def _end(append: Append) -> int:
    return append.previous_index + len(append.entries)
