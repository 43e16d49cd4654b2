"""The cluster as one frontend sees it, from heartbeats alone (docs/ARCHITECTURE.md).

The view is pure: time comes in as an argument, and its callers hold a lock. It decides which
replica is asked and what is shown; the groups decide what is safe.

A replica is *healthy* while its last heartbeat is younger than the failure timeout, and
*serving* when it is healthy, caught up and hears a majority of its group. The *leader* of a role is
the healthy replica of the newest epoch that leads and hears a majority.

The view numbers its changes from 1 and keeps the last 256: `healthy` and `silent` (of a replica),
`leader` (of a role; replica -1: none), `voter`, `learner`, `caught_up`, `behind`, `transferring`,
`shutting_down`, `chosen` (a leader, by an operator), `upgrade` (a replica has another revision),
and `nominated` (a replica that this frontend proposes as the leader).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field

from emporium.contracts.leaders import NO_REPLICA, newest_leader
from emporium.contracts.revision import store_delay_of
from emporium.replication.messages import Heartbeat, Nominate

REMEMBERED_CHANGES = 256


@dataclass(frozen=True, slots=True)
class ObservedLeader:
    """The leader of a role's group."""

    replica: int
    epoch: int
    group: str = field(default="", compare=False)

    def after(self, other: ObservedLeader) -> bool:
        """Whether it has replaced the other. The epochs of a restored group start again."""
        return self.group != other.group or self.epoch > other.epoch


@dataclass(frozen=True, slots=True)
class ClusterChange:
    """A change of the view."""

    number: int
    what: str
    role: str
    replica: int
    epoch: int


@dataclass(slots=True)
class _Replica:
    heartbeat: Heartbeat
    observed_at: float
    healthy: bool = True
    connected: bool = True  # no stream to it has ended since its last heartbeat


class ClusterView:
    """Turns heartbeats into healthy replicas and leaders. `addresses` are the public ones by role,
    in id order. `first` is the replica that is chosen first, different at each frontend."""

    def __init__(
        self,
        addresses: Mapping[str, tuple[str, ...]],
        failure_timeout_ms: float,
        first: int = 0,
        leader_only: frozenset[str] = frozenset(),
    ) -> None:
        """Of the roles `leader_only` the leader alone is asked (seeds 002 to 004)."""
        self.leader_only = leader_only
        self.addresses = dict(addresses)
        self._timeout_ms = failure_timeout_ms
        self._replicas: dict[tuple[str, int], _Replica] = {}
        self._leaders: dict[str, ObservedLeader | None] = dict.fromkeys(addresses)
        self._serving: dict[str, tuple[int, ...]] = dict.fromkeys(addresses, ())
        self._last_chosen: dict[str, int] = dict.fromkeys(addresses, first - 1)
        self._nominated: dict[str, int] = {}
        self._changes: deque[ClusterChange] = deque(maxlen=REMEMBERED_CHANGES)
        self._number = 0
        self.store_delay_ms = 0  # the longest simulated delay that a replica announces

    # --- input ---

    def observe(self, heartbeat: Heartbeat, now: float) -> list[ClusterChange]:
        """Take a heartbeat in and return the changes. That of an unknown replica is ignored."""
        if not 0 <= heartbeat.replica < len(self.addresses.get(heartbeat.role, ())):
            return []
        key = (heartbeat.role, heartbeat.replica)
        before = self._replicas.get(key)
        self._replicas[key] = _Replica(heartbeat, now)
        if before is None or before.heartbeat.revision != heartbeat.revision:
            self.store_delay_ms = max(
                store_delay_of(each.heartbeat.revision) for each in self._replicas.values()
            )
        return [*self._compare(before, heartbeat), *self._settle(heartbeat.role)]

    def tick(self, now: float) -> list[ClusterChange]:
        """Return the changes that come with time."""
        changes: list[ClusterChange] = []
        for replica in self._replicas.values():
            if replica.healthy and now - replica.observed_at > self._timeout_ms:
                replica.healthy = False
                changes.append(self._change("silent", replica.heartbeat))
        for role in self._leaders:
            changes += self._settle(role)
        return changes

    def disconnected(self, role: str, replica: int) -> None:
        """A stream to a replica has ended: it may have died."""
        if (role, replica) in self._replicas:
            self._replicas[role, replica].connected = False

    def nominated(self, role: str, nomination: Nominate) -> None:
        """This frontend nominates a leader."""
        if self._nominated.get(role) != nomination.replica:
            self._nominated[role] = nomination.replica
            replica, epoch = nomination.replica, nomination.epoch
            self._add(ClusterChange(self._number + 1, "nominated", role, replica, epoch))

    # --- which replica to ask ---

    def reached(self, role: str) -> list[Heartbeat]:
        """The newest heartbeats of the replicas that are healthy and connected."""
        return [
            each.heartbeat
            for (of, _), each in self._replicas.items()
            if of == role and each.healthy and each.connected
        ]

    def leader(self, role: str) -> ObservedLeader | None:
        """Return the known leader."""
        return self._leaders.get(role)

    def serving(self, role: str) -> tuple[int, ...]:
        """Return the ids of the serving replicas, which get reads and the purchases of editions."""
        return self._serving.get(role, ())

    def healthy(self, role: str) -> tuple[int, ...]:
        """Return the ids of the healthy replicas."""
        return tuple(
            replica
            for replica in range(len(self.addresses.get(role, ())))
            if (seen := self._replicas.get((role, replica))) is not None and seen.healthy
        )

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """Return the next serving replica in turn, without those that have failed for this request;
        NO_REPLICA without one. While nothing changes, the numbers of choices differ by at most
        1."""
        choices = [each for each in self._asked(role) if each not in without]
        if not choices:
            return NO_REPLICA
        last = self._last_chosen[role]
        chosen = next((each for each in choices if each > last), choices[0])
        self._last_chosen[role] = chosen
        return chosen

    def _asked(self, role: str) -> tuple[int, ...]:
        """The replicas of which one answers a read."""
        if role not in self.leader_only:
            return self.serving(role)
        leader = self.leader(role)
        return () if leader is None else (leader.replica,)

    # --- output ---

    def changes(self, after: int = 0) -> list[ClusterChange]:
        """Return the kept changes with a number above `after`."""
        return [change for change in self._changes if change.number > after]

    @property
    def last_change(self) -> int:
        """The number of the newest change; 0 before the first."""
        return self._number

    def leaders(self) -> dict[str, ObservedLeader | None]:
        """Return the leaders by role."""
        return dict(self._leaders)

    def nominations(self) -> dict[str, int]:
        """Which replica this frontend nominates, by role; in mode `leader` alone."""
        return dict(self._nominated)

    def rows(self, now: float) -> list[dict[str, object]]:
        """Return a row for each configured replica, with its last heartbeat."""
        return [
            self._row(role, replica, address, now)
            for role, addresses in self.addresses.items()
            for replica, address in enumerate(addresses)
        ]

    def _row(self, role: str, replica: int, address: str, now: float) -> dict[str, object]:
        row: dict[str, object] = {"role": role, "id": replica, "address": address}
        seen = self._replicas.get((role, replica))
        if seen is None:
            return {**row, "healthy": False, "leading": False, "last_heartbeat_ms": None}
        heartbeat = seen.heartbeat
        leader = self._leaders.get(role)
        group = [each.heartbeat for (r, _), each in self._replicas.items() if r == role]
        newest = max(each.commit for each in group if each.group == heartbeat.group)
        return {
            **row,
            "healthy": seen.healthy,
            "serving": replica in self.serving(role),
            "leading": leader is not None and leader.replica == replica,
            "leader": None if leader is None else leader.replica,
            "epoch": heartbeat.epoch,
            "voter": heartbeat.voter,
            "caught_up": heartbeat.caught_up,
            "transferring": heartbeat.transferring,
            "shutting_down": heartbeat.shutting_down,
            "chosen": heartbeat.chosen,
            "reaches_majority": heartbeat.reaches_majority,
            "commit_index": heartbeat.commit,
            "lag": max(0, newest - heartbeat.commit),
            "last_heartbeat_ms": round(now - seen.observed_at, 1),
            "log": {
                "last": heartbeat.last_index,
                "commit": heartbeat.commit,
                "runs": [list(run) for run in heartbeat.runs],
            },
            "incarnation": heartbeat.incarnation,
            "group": heartbeat.group,
        }

    # --- changes ---

    def _compare(self, before: _Replica | None, heartbeat: Heartbeat) -> list[ClusterChange]:
        """Return how this heartbeat differs from the last."""
        names: list[str] = []
        if (
            before is None
            or not before.healthy
            or before.heartbeat.incarnation != heartbeat.incarnation
        ):
            names.append("healthy")
        old = None if before is None else before.heartbeat
        if old is not None and "" != old.revision != heartbeat.revision:
            names.append("upgrade")
        if old is None or old.voter != heartbeat.voter:
            names.append("voter" if heartbeat.voter else "learner")
        if old is None or old.caught_up != heartbeat.caught_up:
            names.append("caught_up" if heartbeat.caught_up else "behind")
        names += [
            flag
            for flag in ("transferring", "shutting_down", "chosen")
            if getattr(heartbeat, flag) and not (old is not None and getattr(old, flag))
        ]
        return [self._change(name, heartbeat) for name in names]

    def _settle(self, role: str) -> list[ClusterChange]:
        """Work out again which replicas serve and which one leads."""
        heartbeats = [
            each.heartbeat for (r, _), each in self._replicas.items() if r == role and each.healthy
        ]
        self._serving[role] = tuple(
            sorted(
                heartbeat.replica
                for heartbeat in heartbeats
                if heartbeat.caught_up and heartbeat.reaches_majority
            )
        )
        newest = newest_leader(heartbeats)
        leader = (
            None if newest is None else ObservedLeader(newest.replica, newest.epoch, newest.group)
        )
        known = self._leaders.get(role)
        if leader == known and (leader is None or known is None or leader.group == known.group):
            return []
        self._leaders[role] = leader
        replica, epoch = (NO_REPLICA, 0) if leader is None else (leader.replica, leader.epoch)
        return [self._add(ClusterChange(self._number + 1, "leader", role, replica, epoch))]

    def _change(self, what: str, heartbeat: Heartbeat) -> ClusterChange:
        return self._add(
            ClusterChange(
                self._number + 1, what, heartbeat.role, heartbeat.replica, heartbeat.epoch
            )
        )

    def _add(self, change: ClusterChange) -> ClusterChange:
        self._number = change.number
        self._changes.append(change)
        return change
