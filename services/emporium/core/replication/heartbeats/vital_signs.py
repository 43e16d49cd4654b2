"""The record with which replicas and frontends report their links and disks (PROTOCOL 2.6).

Vitals decide who leads and where requests go. Safety never depends on them.
"""

from typing import Final

from emporium.core.replication.wire import Int64, Record

UNREACHABLE: Final = 1e9
"""The round-trip time of a link that is down, in ms. JSON has no infinity."""
# The interval between two reports, as a fraction of the failure timeout.
INTERVAL_TIMEOUTS: Final = 0.5
SLOW_TIMEOUTS: Final = 0.125
"""A round trip or a disk sync is slow above this share of the failure timeout."""

Name = tuple[str, int]
"""The role and id of a process."""


class Link(Record, frozen=True):
    """The sender's link to a peer.

    `echo` is the send time of the peer's newest vitals, which arrived `held_ms` before this report
    was sent. The peer computes the round-trip time as now - `echo` - `held_ms`, which needs no
    synchronized clocks.
    """

    role: str
    replica: Int64
    echo: float
    held_ms: float
    round_trip_ms: float


class Vitals(Record, frozen=True):
    """A process's periodic latency report. A frontend reports only its links.

    Times are in ms, and `sent` is on the sender's clock.
    """

    role: str
    replica: Int64
    sent: float
    links: tuple[Link, ...]
    group: str = ""
    majority: Int64 = 0  # the size of the group's majority; 0 if the sender is not a voter
    leader: Int64 = -1
    epoch: Int64 = 0  # the epoch of `leader`
    leader_silent_ms: float = 0.0
    sync_ms: float = 0.0
    commit_ms: float = 0.0  # how long a commit would take with the sender as the leader
    other_group_ms: float = 0.0  # the latency that the other group would add to an order

    @property
    def name(self) -> Name:
        """The role and id of the process that sent this report."""
        return self.role, self.replica

    @property
    def leader_cost_ms(self) -> float:
        """The latency that the sender would add to an order as the leader."""
        return min(self.commit_ms + self.other_group_ms, UNREACHABLE)

    def round_trip_ms(self, peer: Name) -> float:
        """The sender's round-trip time to a peer."""
        times = (link.round_trip_ms for link in self.links if (link.role, link.replica) == peer)
        return next(times, UNREACHABLE)
