"""Derives a frontend's view of the cluster from the replicas' heartbeats and vitals.

Vitals are a process's periodic report about its links and disk. The view does no I/O: time is
passed in, and callers hold a lock. It decides only where requests go and what is displayed. The
groups themselves ensure safety (docs/internals/architecture.md).

A replica is *healthy* while its last heartbeat is younger than the failure timeout and it receives
this frontend's messages. It is *serving* if it is also caught up and reaches a majority of its
group. A role's *leader* is the healthy replica with the newest epoch that leads and reaches a
majority, or an unreachable leader that a serving follower still hears from (PROTOCOL 2.7).

The view numbers its changes from 1 and keeps the last 256. Their kinds are:

- `healthy`, `silent`, `voter`, `learner`, `caught_up`, `behind`, `transferring`, `shutting_down`: a
  replica has entered this state.
- `leader`: a role has a new leader, or none if the replica is -1.
- `chosen`: an operator has chosen the replica as leader.
- `upgrade`: the replica reports a different revision, which identifies its program and settings.
- `nominated`: this frontend proposes the replica as leader.
- `route`: the leader is unchanged, but requests for it are now sent to the replica.
"""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from operator import attrgetter

from emporium.core.contracts.health.leaders import NO_REPLICA, newest_leader
from emporium.core.contracts.rules.revision import store_delay_of
from emporium.core.replication.heartbeats.vital_signs import Name, Vitals
from emporium.core.replication.messages import Heartbeat, Nominate
from emporium.roles.frontend.routing.diagnosis import FRONTEND, Diagnosis, Problem
from emporium.roles.frontend.routing.routes import Routes

REMEMBERED_CHANGES = 256
_PROGRESS = ("commit", "last_index", "clock", "stamp", "runs")
_standing = attrgetter(*(name for name in Heartbeat.__struct_fields__ if name not in _PROGRESS))
"""The fields of a heartbeat that can change the view."""


@dataclass(frozen=True, slots=True)
class ObservedLeader:
    """The leader of a role's group."""

    replica: int
    epoch: int
    group: str = field(default="", compare=False)
    # The follower that relays requests to the leader, or NO_REPLICA if they are sent directly.
    via: int = field(default=NO_REPLICA, compare=False)

    @property
    def route(self) -> int:
        """The replica to send the leader's requests to."""
        return self.replica if self.via == NO_REPLICA else self.via

    def after(self, other: ObservedLeader) -> bool:
        """Whether this leader supersedes `other`. A restored group has a new id and restarts its
        epochs."""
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
    # False if a stream to it has closed since its last heartbeat.
    connected: bool = True


class ClusterView:
    """Tracks replica health and leaders. `addresses` has each role's public addresses in id order.
    `first` is the frontend's id, which determines where round-robin selection starts."""

    def __init__(
        self,
        addresses: Mapping[str, tuple[str, ...]],
        failure_timeout_ms: float,
        first: int = 0,
        leader_only: frozenset[str] = frozenset(),
        request_timeout_ms: float = 5_000.0,
    ) -> None:
        """Requests for the roles in `leader_only` go only to the leader (presets 002 to 004)."""
        self.leader_only = leader_only
        self.addresses = dict(addresses)
        self._timeout_ms, self._request_timeout_ms = failure_timeout_ms, request_timeout_ms
        self._replicas: dict[tuple[str, int], _Replica] = {}
        self._leaders: dict[str, ObservedLeader | None] = dict.fromkeys(addresses)
        self._serving: dict[str, tuple[int, ...]] = dict.fromkeys(addresses, ())
        self._last_chosen: dict[str, int] = dict.fromkeys(addresses, first - 1)
        self._nominated: dict[str, int] = {}
        self._changes: deque[ClusterChange] = deque(maxlen=REMEMBERED_CHANGES)
        self._number = 0
        self._led_group = ""  # the group id of the catalog's last known leader
        self._now = 0.0
        self._routes = Routes((FRONTEND, first), addresses, failure_timeout_ms)
        self._diagnosis = Diagnosis(failure_timeout_ms)
        self._one_way: set[Name] = set()
        self.store_delay_ms = 0  # the longest simulated delay that a replica announces

    # --- input ---

    def observe(self, heartbeat: Heartbeat, now: float) -> list[ClusterChange]:
        """Record a heartbeat, and return the resulting changes. Unknown replicas are ignored."""
        if not 0 <= heartbeat.replica < len(self.addresses.get(heartbeat.role, ())):
            return []
        key = (heartbeat.role, heartbeat.replica)
        before, self._now = self._replicas.get(key), now
        if key in self._one_way:
            return []
        self._replicas[key] = _Replica(heartbeat, now)
        same = before and before.healthy and _standing(before.heartbeat) == _standing(heartbeat)
        if same and self._direct(heartbeat.role):
            return []
        if before is None or before.heartbeat.revision != heartbeat.revision:
            self.store_delay_ms = max(
                store_delay_of(each.heartbeat.revision) for each in self._replicas.values()
            )
        return [*self._compare(before, heartbeat), *self._settle(heartbeat.role)]

    def observe_vitals(self, vitals: Vitals, now: float) -> None:
        """Record a replica's vitals. They take effect with the next heartbeat or tick."""
        if 0 <= vitals.replica < len(self.addresses.get(vitals.role, ())):
            self._routes.links.observe(vitals, now)
            if not self._routes.links.one_way(vitals.name, now):
                self._one_way.discard(vitals.name)

    def report(self, now: float) -> list[tuple[Name, Vitals]]:
        """If this frontend's vitals are due, return them as (recipient, vitals) pairs. Only
        replicas that have sent vitals themselves are recipients."""
        own, links = self._routes.report(now), self._routes.links
        if own is None:
            return []
        current = links.current(now)
        self._one_way = {name for name in current if links.one_way(name, now)}
        self._diagnosis.update({**current, own.name: own}, now)
        return [((link.role, link.replica), own) for link in own.links]

    def tick(self, now: float) -> list[ClusterChange]:
        """Mark timed-out replicas as silent, update the routes, and return the changes."""
        changes: list[ClusterChange] = []
        self._now = now
        for key, replica in self._replicas.items():
            silent = now - replica.observed_at > self._timeout_ms
            if replica.healthy and (silent or key in self._one_way):
                replica.healthy = False
                changes.append(self._change("silent", replica.heartbeat))
        for role in self._leaders:
            if changes or not self._direct(role):
                changes += self._settle(role)
        return changes

    def _direct(self, role: str) -> bool:
        """Whether the role's leader is reached directly, rather than through a follower, and is not
        slow. The route then need not be recomputed until a heartbeat changes."""
        leader = self._leaders[role]
        if leader is None:
            return False
        return leader.via == NO_REPLICA and leader.replica not in self._routes.avoided(role)

    def calm_ms(self, now: float) -> float:
        """How long the next `tick` can be postponed, up to a quarter of the failure timeout. It is
        0 while any replica is unhealthy or any leader is not reached directly."""
        direct = all(map(self._direct, self._leaders))
        if self._one_way or not direct or not all(each.healthy for each in self._replicas.values()):
            return 0.0
        heard = min((each.observed_at for each in self._replicas.values()), default=now)
        return min(heard + self._timeout_ms - now, self._timeout_ms / 4)

    def disconnected(self, role: str, replica: int) -> None:
        """Record that the stream to a replica has closed. The replica may have crashed."""
        if (role, replica) in self._replicas:
            self._replicas[role, replica].connected = False

    def nominated(self, role: str, nomination: Nominate) -> None:
        """Record this frontend's nomination of a leader."""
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
        """Return the leader of the role's group, or None if this frontend knows none."""
        return self._leaders.get(role)

    def serving(self, role: str) -> tuple[int, ...]:
        """The ids of the serving replicas. They get reads, and purchases from an edition's
        routes."""
        return self._serving.get(role, ())

    def healthy(self, role: str) -> tuple[int, ...]:
        """Return the ids of the healthy replicas."""
        return tuple(
            replica
            for replica in range(len(self.addresses.get(role, ())))
            if (seen := self._replicas.get((role, replica))) is not None and seen.healthy
        )

    def choose(self, role: str, *, without: frozenset[int] = frozenset()) -> int:
        """Return the next serving replica in round-robin order, or NO_REPLICA if there is none.
        `without` has the replicas that already failed this request. While the view is stable, the
        replicas' selection counts differ by at most 1."""
        choices = [each for each in self._asked(role) if each not in without]
        if not choices:
            return NO_REPLICA
        if avoided := self._routes.avoided(role):
            choices = [each for each in choices if each not in avoided] or choices
        last = self._last_chosen[role]
        chosen = next((each for each in choices if each > last), choices[0])
        self._last_chosen[role] = chosen
        return chosen

    def in_vain(self, change: ClusterChange, replica: int, leader: ObservedLeader | None) -> bool:
        """Whether a change means that a call to `replica` will get no useful response. `leader` was
        the group's leader when the call was sent, and is None if the call does not depend on a
        leader."""
        if change.what == "silent":
            return change.replica == replica
        now = self.leader(change.role)
        if now is None or change.what not in ("leader", "route"):
            return False
        # The call may have followed a redirect to the leader, which this frontend now turns out to
        # reach only through a follower.
        if leader is None:
            return replica == now.replica != now.route
        return now.after(leader) or replica == leader.route != now.route

    def _asked(self, role: str) -> tuple[int, ...]:
        """The replicas that `choose` selects from."""
        if role not in self.leader_only:
            return self.serving(role)
        leader = self.leader(role)
        return () if leader is None else (leader.route,)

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

    def store_id(self) -> str:
        """The start of the catalog's group id, or "" if no replica has reported it. A restore forms
        a new group, so this id never covers two orders with the same number."""
        reported = (each.group for each in self.reached("catalog") if each.group)
        return (self._led_group or next(reported, ""))[:16]

    def problems(self) -> tuple[Problem, ...]:
        """The links and disks that are down or slow."""
        return self._diagnosis.problems

    def leader_reports_outage(self) -> bool:
        """Whether a group's leader reports that the other group is unavailable."""
        return self._diagnosis.leader_reports_outage()

    def why_not_selling(self) -> str:
        """Why no order can succeed through this frontend; empty if nothing prevents it."""
        order, catalog = self.leader("order"), self.leader("catalog")
        if order is None:
            return "the order group has no known leader"
        if catalog is None:
            sells = self._diagnosis.only_order_reaches_catalog(order.replica)
            return "" if sells else "the catalog group has no known leader"
        orders = dict.fromkeys(("order", each) for each in (order.route, order.replica))
        path = (self._routes.links.own, *orders, ("catalog", catalog.replica))
        return self._diagnosis.obstacle(path, self._request_timeout_ms)

    def nominations(self) -> dict[str, int]:
        """The replica that this frontend nominates, for each role in mode `leader`."""
        return dict(self._nominated)

    def rows(self, now: float) -> list[dict[str, object]]:
        """Describe each configured replica from its last heartbeat, for `/v1/cluster`."""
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
        """Record and return the changes between a replica's previous heartbeat and `heartbeat`."""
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
        """Recompute a role's serving replicas and leader, and return the changes."""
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
        if leader is None or leader.replica in self._routes.avoided(role):
            leader = self._relayed(role, leader, known)
        self._leaders[role] = leader
        if role == "catalog" and leader is not None:
            self._led_group = leader.group
        if leader == known and (leader is None or known is None or leader.group == known.group):
            if leader is None or known is None or leader.via == known.via:
                return []
            route = ClusterChange(self._number + 1, "route", role, leader.route, leader.epoch)
            return [self._add(route)]
        replica, epoch = (NO_REPLICA, 0) if leader is None else (leader.replica, leader.epoch)
        return [self._add(ClusterChange(self._number + 1, "leader", role, replica, epoch))]

    def _relayed(
        self, role: str, direct: ObservedLeader | None, known: ObservedLeader | None
    ) -> ObservedLeader | None:
        """Choose a follower to relay requests to the leader, and return the leader with `via` set
        to that follower. If no follower hears from the leader, return `direct`, the leader
        according to the heartbeats that this frontend receives."""
        followers: dict[ObservedLeader, list[int]] = {}
        for vitals, heard in self._routes.reports_of_leader(role, self._now):
            reported = ObservedLeader(vitals.leader, vitals.epoch, vitals.group)
            usable = reported == direct or (direct is None and self._missed(role, reported, heard))
            if usable and vitals.replica in self._serving[role]:
                followers.setdefault(reported, []).append(vitals.replica)
        if not followers:
            return direct
        leader = max(followers, key=lambda each: each.epoch)
        previous = NO_REPLICA if known is None else known.via
        return replace(leader, via=self._routes.relay(role, followers[leader], previous))

    def _missed(self, role: str, leader: ObservedLeader, heard: float) -> bool:
        """Whether a follower heard from the leader more than a failure timeout after this frontend
        last did. If so, the leader is alive and only this frontend's link to it is down. The margin
        of one timeout is needed because a crashed leader's last message may also have reached the
        follower slightly later than this frontend."""
        seen = self._replicas.get((role, leader.replica))
        if seen is None:
            return 0 <= leader.replica < len(self.addresses[role])
        return not seen.healthy and heard - seen.observed_at > self._timeout_ms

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
