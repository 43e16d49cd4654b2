"""Tracks the catalog's leader and log time for the order group.

Log time is the clock that stamps the catalog's log entries. The information comes from heartbeats,
leader hints and responses. Stale information costs a retry, but never affects safety.
"""

import math

from emporium.core.replication.messages import Heartbeat

SILENCE_MS = 3_000.0  # how long the known catalog group must be silent before another replaces it


class CatalogWatch:
    """The newest known leader of the catalog, and the newest known log time (`stamp`)."""

    def __init__(self) -> None:
        self.group = ""
        self.leader = -1  # its id; -1 before the first heartbeat
        self.epoch = self._commit = 0
        self.stamp = 0  # ms since 1970; 0 before the first heartbeat
        self.number = 0  # incremented at each change of the catalog's leader or group
        self.takes_batches = True  # False while the leader runs 0.8.0
        self._observed_at = -math.inf  # when this group's leader last sent a heartbeat

    def observe(self, heartbeat: Heartbeat, now: float) -> bool:
        """Record a heartbeat. Return whether it comes from a newer leader."""
        if heartbeat.role != "catalog" or not heartbeat.leading or not heartbeat.group:
            return False
        went_back = (heartbeat.epoch, heartbeat.commit) < (self.epoch, self._commit)
        is_other = went_back or heartbeat.group != self.group
        if is_other and not self._change_group(heartbeat.group, now):
            return False
        self._commit = heartbeat.commit
        newer = heartbeat.epoch > self.epoch or self.leader != heartbeat.replica
        self.number += newer
        self.leader, self.epoch, self._observed_at = heartbeat.replica, heartbeat.epoch, now
        self.observe_stamp(heartbeat.stamp)
        return newer

    def observe_stamp(self, stamp: int) -> None:
        """Record a timestamp from the catalog."""
        self.stamp = max(self.stamp, stamp)

    def hint(self, leader: int, epoch: int) -> bool:
        """Record the leader that a catalog replica has named in a `NotLeader` response. Return
        whether that leader is newer than the known leader."""
        if leader < 0 or epoch <= self.epoch:
            return False
        self.leader, self.epoch, self._commit = leader, epoch, 0
        self.number += 1
        return True

    def _change_group(self, group: str, now: float) -> bool:
        """Switch to catalog group `group`, or return False if the known group is still alive.

        A restored catalog is a new group whose epochs restart, so epochs cannot tell which group is
        newer. Waiting for `SILENCE_MS` of silence keeps a late heartbeat from the old group from
        displacing the new group. A catalog whose disks were rolled back counts as another group.
        """
        if now - self._observed_at < SILENCE_MS:
            return False
        self.group, self.epoch, self.stamp = group, 0, 0
        return True
