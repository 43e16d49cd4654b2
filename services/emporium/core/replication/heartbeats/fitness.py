"""Estimates how fast each replica would be as the leader, from disks and links (PROTOCOL 2.6).

A replica's cost is the latency that it would add to an order as the leader. The catalog group and
the order group must not keep moving their leaders in reaction to each other, so they use different
measures. For example, order-0 and catalog-0 lead, and the link between them is down:

- An order replica is measured by its link to the catalog's leader. Order-0 hands over to order-1.
- A catalog replica is measured by its links to a majority of the order replicas, whichever leads.
  Catalog-0 still reaches order-1 and order-2, so it stays.

If catalog-0 reached only one order replica, it would hand over too. The catalog's leader thus ends
up reaching a majority of the order replicas. The order leader reaches a majority too, and the two
majorities overlap. So the order leader can always hand over to a replica that reaches the catalog's
leader.
"""

import math
from collections import deque
from collections.abc import Iterable
from statistics import fmean
from typing import Final

from emporium.core.replication import effects as fx
from emporium.core.replication.heartbeats.links import Links
from emporium.core.replication.heartbeats.outliers import Outliers
from emporium.core.replication.heartbeats.rejoining import Rejoining
from emporium.core.replication.heartbeats.vital_signs import (
    INTERVAL_TIMEOUTS,
    SLOW_TIMEOUTS,
    UNREACHABLE,
    Vitals,
)
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.state import ReplicaState
from emporium.core.replication.states import State

CATALOG, ORDER = "catalog", "order"
SYNC_SAMPLES: Final = 3
"""A disk counts as slow after this many consecutive slow syncs, so a single stall is ignored. While
a peer's disk is slow, one suffices, so that an equally slow disk does not look like a fast one."""
RESPONSE_SYNCS: Final = 3  # a response waits for two syncs, and the next response for a third
COMMITS_PER_TIMEOUT: Final = 4
"""The failure timeout must cover this many syncs, because a request for a vote or for a
confirmation of leadership can wait for two syncs at its sender and two at its receiver."""
MAX_STRETCH_TIMEOUTS: Final = 9


class Fitness:
    """Sends this replica's latency reports (vitals), and compares the reports of all voters. It
    stores the results in `costs_ms`, `suspects`, `impaired`, `stretch_ms` and `slow_sync_ms` of
    `ReplicaState`."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self.replica, self.outbox = replica, outbox
        self._base_ms = replica.settings.failure_timeout_ms
        self._links = Links((replica.settings.role, replica.id), self._base_ms)
        self._rejoining = Rejoining(replica, self._links)
        self._outliers = Outliers(self._base_ms)
        self._slow_disks = Outliers(self._base_ms)
        self._syncs: deque[float] = deque(maxlen=SYNC_SAMPLES)
        self._synced = self._reported = -math.inf
        self._last_sync_ms = self._peers_sync_ms = 0.0

    def on_reported(self, event: fx.Reported) -> None:
        """Record the vitals of a replica or frontend."""
        self._links.observe(event.vitals, event.received)

    def synced(self, took_ms: float | None) -> None:
        """Record the duration of a write that waited for the disk."""
        if took_ms is not None:
            self._syncs.append(took_ms)
            self._synced, self._last_sync_ms = self.replica.now, took_ms

    def tick(self) -> None:
        """Send vitals if they are due. Call it with each heartbeat."""
        replica, now = self.replica, self.replica.now
        slack_ms = replica.settings.heartbeat_interval_ms / 2
        if not replica.group or now + slack_ms < self._reported + INTERVAL_TIMEOUTS * self._base_ms:
            return
        self._reported = now
        self._rejoining.review()
        current = self._links.current(now).values()
        voters = [each for each in current if self._is_voter(each)]
        self._peers_sync_ms = max((each.sync_ms for each in voters), default=0.0)
        self.outbox.effects.vitals = own = self._measure(voters, current)
        slowest_ms = max(self._peers_sync_ms, self._last_sync_ms)
        replica.slow_sync_ms = slowest_ms if self._is_slow(slowest_ms) else 0.0
        if replica.voter:
            voters.append(own)
        self._compare(voters)
        self._stretch_timeout(voters)
        if current:
            self._probe_disk()

    def _is_voter(self, vitals: Vitals) -> bool:
        replica = self.replica
        peer = replica.peers.get(vitals.replica) if vitals.group == replica.group else None
        return peer is not None and not peer.dead and replica.counts(peer.id, peer.incarnation)

    # --- this replica's cost ---

    def _measure(self, voters: list[Vitals], current: Iterable[Vitals]) -> Vitals:
        replica, sync_ms = self.replica, self._sync_ms()
        links = self._links.report(replica.now)
        acknowledged = [0.0, *(self._round_trip_ms(each) + each.sync_ms for each in voters)]
        if replica.settings.role == ORDER:
            other_ms = self._to_leader([each for each in current if each.role == CATALOG])
        else:
            other_ms = self._to_majority([each for each in current if each.role == ORDER])
        if replica.awaited:  # those processes would need a timeout to find a detour
            other_ms = min(other_ms + self._base_ms, UNREACHABLE)
        return Vitals(
            *self._links.own,
            sent=replica.now,
            links=links,
            group=replica.group,
            majority=replica.voters.majority if replica.voter else 0,
            leader=replica.leader_to_ask,
            epoch=replica.leader_epoch,
            leader_silent_ms=0.0 if replica.leading else replica.now - replica.leader_observed,
            sync_ms=sync_ms,
            commit_ms=max(sync_ms, _nth_fastest(acknowledged, replica.voters.majority)),
            other_group_ms=other_ms,
        )

    def _sync_ms(self) -> float:
        fastest_ms = min(self._syncs, default=0.0)
        if self._is_slow(max(fastest_ms, min(self._peers_sync_ms, self._last_sync_ms))):
            return round(fmean(each for each in self._syncs if self._is_slow(each)), 1)
        return round(fastest_ms, 1)

    def _is_slow(self, took_ms: float) -> bool:
        return took_ms > SLOW_TIMEOUTS * self._base_ms

    def _round_trip_ms(self, peer: Vitals) -> float:
        return self._links.round_trip_ms(peer.name, self.replica.now)

    def _to_leader(self, catalogs: list[Vitals]) -> float:
        """Return the round-trip time to the newest leader that a catalog replica reports."""
        known = [(each.epoch, each.leader) for each in catalogs if each.leader >= 0]
        if not known:
            return UNREACHABLE
        return self._links.round_trip_ms((CATALOG, max(known)[1]), self.replica.now)

    def _to_majority(self, orders: list[Vitals]) -> float:
        """Return the time within which a majority of order replicas could respond and commit."""
        voters = [each for each in orders if each.majority]
        times_ms = [self._round_trip_ms(each) + each.commit_ms for each in voters]
        return _nth_fastest(times_ms, min((each.majority for each in voters), default=1))

    # --- consequences ---

    def _compare(self, voters: list[Vitals]) -> None:
        """Find the voters that are much slower than the fastest, by cost and by disk sync time.

        Disks are compared separately, because all costs are equal if every majority includes the
        slow disk. That replica should still not lead, since its disk also delays the leader's other
        work.
        """
        replica, costs, disks = self.replica, self._outliers, self._slow_disks
        replica.costs_ms = {each.replica: each.leader_cost_ms for each in voters}
        costs.update(replica.costs_ms, replica.now)
        disks.update({each.replica: each.sync_ms for each in voters}, replica.now)
        impaired = costs.impaired | disks.impaired
        if replica.awaited and replica.costs_ms.get(replica.id, 0.0) < UNREACHABLE:
            impaired -= {replica.id} - disks.impaired  # the wait must not delay a failover
        for changed in sorted(impaired ^ replica.impaired):
            name = "replica_impaired" if changed in impaired else "replica_recovered"
            self.outbox.report(name, f"replica {changed}")
        replica.impaired = impaired
        one_way = (each.replica for each in voters if self._links.one_way(each.name, replica.now))
        replica.suspects = frozenset({*costs.suspects, *disks.suspects, *one_way})

    def _stretch_timeout(self, voters: list[Vitals]) -> None:
        """Lengthen the failure timeout while even the fastest voter would commit slowly."""
        best_ms = min((each.commit_ms for each in voters), default=UNREACHABLE)
        # No majority is reporting, perhaps because very slow disks delay the peers' vitals.
        # Estimate the commit time from the local disk instead.
        if best_ms >= UNREACHABLE:
            best_ms = self._sync_ms()
        stretch_ms = COMMITS_PER_TIMEOUT * (best_ms - SLOW_TIMEOUTS * self._base_ms)
        self.replica.stretch_ms = min(max(stretch_ms, 0.0), MAX_STRETCH_TIMEOUTS * self._base_ms)
        self._links.timeout_ms = self.replica.timeout

    def _probe_disk(self) -> None:
        """Time an empty transaction if the disk is idle, and it is unmeasured, its last sync was
        slow, or a peer's disk is slow. Otherwise an idle replica would never learn that its disk
        is slow, or that it has recovered."""
        replica = self.replica
        doubtful = not self._syncs or replica.slow_sync_ms > 0
        idle = replica.now - self._synced >= self._base_ms
        if doubtful and idle and replica.state in (State.FOLLOWER, State.LEADER):
            self.outbox.persist()


def _nth_fastest(times_ms: list[float], n: int) -> float:
    return min(sorted(times_ms)[n - 1], UNREACHABLE) if len(times_ms) >= n else UNREACHABLE
