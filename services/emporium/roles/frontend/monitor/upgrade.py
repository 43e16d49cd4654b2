"""Finalizes an upgrade: checks that every process supports the newest feature level, and raises the
store to that level.

Applying some levels requires totals over all existing orders. The catalog replicas are asked to
count those orders in advance, one page at a time.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Final

from emporium.core.contracts.messages.level_preparation import (
    COMPLETE,
    UNFINISHED,
    CountProgress,
    PrepareCount,
    counting_levels,
)
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.errors import (
    Abandoned,
    NotServing,
    Overloaded,
    TimedOut,
    Unreachable,
    UpgradeBlocked,
)
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import LevelChecked, RaiseLevel
from emporium.roles.frontend.routing.cluster_client import ClusterClient

TIMEOUT_MS: Final = 4_000.0
POLL_MS: Final = 20.0
# The part of `TIMEOUT_MS` that is kept for the last round of counting and for raising the level.
_RESERVED_MS: Final = 1_000.0


@dataclass(frozen=True, slots=True)
class Upgrade:
    """Reads and raises the store's feature level. `supported` returns the newest level that each
    connected process supports, by process name."""

    cluster: ClusterClient
    supported: Callable[[], Mapping[str, int]]

    def level(self) -> int | None:
        """The store's feature level, or None if no reachable catalog replica knows it yet."""
        started = (each for each in self.cluster.heartbeats("catalog") if each.commit)
        return max(map(levels.of_heartbeat, started), default=None)

    def blockers(self) -> LevelChecked:
        """Find the outdated and unreachable processes that prevent raising the feature level.
        Raises ServiceError."""
        if self.level() == levels.NEWEST:
            return LevelChecked((), ())
        deadline = self.cluster.now_ms() + TIMEOUT_MS
        outdated = {name for name, level in self.supported().items() if level < levels.NEWEST}
        unreachable: set[str] = set()
        for role in GROUPS:
            leader = self.cluster.leader(role)
            silent = set(range(len(self.cluster.addresses(role)))) - set(self.cluster.healthy(role))
            if silent if leader is None else f"{role}-{leader.replica}" in outdated:
                unreachable.update(f"{role}-{replica}" for replica in silent)
            else:
                # Ask the leader. It knows the voter set, and any processes that are missing from
                # this frontend's settings.
                check = self._ask(role, deadline, dry_run=True)
                outdated.update(check.outdated)
                unreachable.update(check.unreachable)
        return LevelChecked(tuple(sorted(outdated)), tuple(sorted(unreachable)))

    def finalize(self) -> None:
        """Raise the level, and wait until all reachable replicas have applied it. Safe to repeat.

        Raises UpgradeBlocked, ServiceError. If work remains, the error is a TimedOut whose message
        ends with UNFINISHED.
        """
        deadline = self.cluster.now_ms() + TIMEOUT_MS
        if self.level() != levels.NEWEST:
            _require_none(self.blockers())
            if counting_levels(self.level() or levels.BASE, levels.NEWEST):
                self._count_orders(deadline)
                _require_none(self.blockers())
            # If the leader is the only voter, it applies the level before it responds. That can be
            # slow, so the call may time out although the level is raised. The loop below checks the
            # result.
            with suppress(TimedOut, Abandoned):
                _require_none(self._ask("catalog", deadline, dry_run=False))
        while any(self._applied_levels(role) != {levels.NEWEST} for role in GROUPS):
            if self.cluster.now_ms() >= deadline or self.cluster.closed:
                raise _unfinished("some replicas have not applied the new feature level yet")
            self.cluster.wait_for_change(self.cluster.last_change, POLL_MS)

    def _count_orders(self, deadline: float) -> None:
        """Have the catalog replicas count their existing orders. They take turns, so that only one
        is busy. A replica that has finished is asked again, because the ledger keeps growing."""
        count, replicas = partial(self._count_more, deadline), self.cluster.healthy("catalog")
        while (percent := min(map(count, replicas), default=COMPLETE)) < COMPLETE:
            if self.cluster.now_ms() >= deadline - _RESERVED_MS or self.cluster.closed:
                raise _unfinished(f"the catalog has counted {percent}% of its orders")

    def _count_more(self, deadline: float, replica: int) -> int:
        try:
            response, _ = self.cluster.call("catalog", replica, PrepareCount(), deadline)
        except Unreachable:
            # The replica is down. It will count its orders when it applies the new level.
            return COMPLETE
        except TimedOut, Abandoned, Overloaded:
            response = None
        if not isinstance(response, CountProgress):
            raise _unfinished(f"catalog-{replica} has not counted its orders yet")
        return response.percent

    def _applied_levels(self, role: str) -> set[int]:
        return {levels.of_heartbeat(heartbeat) for heartbeat in self.cluster.heartbeats(role)}

    def _ask(self, role: str, deadline: float, *, dry_run: bool) -> LevelChecked:
        if (leader := self.cluster.direct_leader(role)) is not None:
            request = RaiseLevel(levels.NEWEST, dry_run)
            response, _ = self.cluster.call(role, leader.replica, request, deadline)
            if isinstance(response, LevelChecked):
                return response
        raise NotServing(f"the {role} group is electing a leader")


def _unfinished(stage: str) -> TimedOut:
    return TimedOut(stage + UNFINISHED)


def _require_none(blockers: LevelChecked) -> None:
    reasons = {"running an older release": blockers.outdated, "unreachable": blockers.unreachable}
    found = [f"{reason}: {', '.join(names)}" for reason, names in reasons.items() if names]
    if found:
        # A later release's `upgrade` command recognizes an older frontend by this first clause.
        raise UpgradeBlocked("; ".join([f"cannot enable feature level {levels.NEWEST}", *found]))
