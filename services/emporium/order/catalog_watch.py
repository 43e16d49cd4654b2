"""What the order group knows of the catalog: its leader and its stamped time.

It comes from heartbeats, hints and answers. When it is wrong, that costs a retry, never safety.
"""

from __future__ import annotations

import math

from emporium.replication.messages import Heartbeat

SILENCE_MS = 3_000.0  # without a heartbeat, before another group replaces a group


class CatalogWatch:
    """The newest known leader of the catalog, and the newest known stamp."""

    def __init__(self) -> None:
        self.group = ""
        self.leader = -1  # its id; -1 before the first heartbeat
        self.epoch = self._commit = 0
        self.stamp = 0  # ms since 1970; 0 before the first heartbeat
        self.number = 0  # counts the known leaders, over all groups
        self._observed_at = -math.inf  # of the last heartbeat of this group's leader

    def observe(self, heartbeat: Heartbeat, now: float) -> bool:
        """Take a heartbeat in. Return whether it is of a newer leader."""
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
        """Take a stamp of the catalog in."""
        self.stamp = max(self.stamp, stamp)

    def hint(self, leader: int, epoch: int) -> bool:
        """Take in who leads, as another replica says. Return whether it is a newer leader."""
        if leader < 0 or epoch <= self.epoch:
            return False
        self.leader, self.epoch, self._commit = leader, epoch, 0
        self.number += 1
        return True

    def _change_group(self, group: str, now: float) -> bool:
        """Follow another group, unless this one still sends heartbeats. A restored catalog is a new
        group, whose epochs start again; a late heartbeat of the old one must not replace it. A
        catalog whose disks were rolled back counts as another group."""
        if now - self._observed_at < SILENCE_MS:
            return False
        self.group, self.epoch, self.stamp = group, 0, 0
        return True
