"""Waits until the replicas that the election modes prefer lead a store that has just started.

The replicas that start first elect a leader among themselves. A preferred replica that starts a
moment later takes over only after it has been healthy for 2 s. A client that began meanwhile would
see another leader than the mode promises, and a leader change without a fault.
"""

import time
from collections.abc import Callable, Container

from emporium.core.contracts.roles import GROUPS
from emporium.core.replication.election.policies import policy_of
from emporium.local.launcher import Launcher
from emporium.local.modes import DEFAULT_MODE
from emporium.local.readiness import POLL_S, NotReady, first_not_ready, status_of

FAILBACK_S = 10.0


def wait_for_preferred_leaders(
    launcher: Launcher,
    without: Container[str],
    report: Callable[[str], None],
    seconds: float = FAILBACK_S,
) -> NotReady | None:
    """Wait until a ready store has no failback pending, and is ready again. Ignores the replicas
    in `without`. `report` receives the first reason to wait. Returns the reason that remains after
    `seconds`, or None."""

    def pending() -> NotReady | None:
        found = (_pending_failback(launcher, role, without) for role in GROUPS)
        return next(filter(None, found), None)

    deadline = time.monotonic() + seconds
    if found := pending():
        report(str(found))
    while found and time.monotonic() < deadline:
        time.sleep(POLL_S)
        found = pending() or first_not_ready(launcher, without)
    return found


def _pending_failback(launcher: Launcher, role: str, without: Container[str]) -> NotReady | None:
    """Name the replica that is to take over, if the mode prefers a healthy voter to the leader."""
    group = launcher.plan.of(role)
    statuses = {each: status_of(each) or {} for each in group if each.name not in without}
    leader = next((each for each, status in statuses.items() if status.get("leading")), None)
    if leader is None:
        return NotReady(group[0].name, "has no leader in its group")
    preference = policy_of(launcher.plan.modes().get(role, DEFAULT_MODE)).preference
    healthy = [
        each
        for each, status in statuses.items()
        if status.get("voter") and status.get("serving") and not status.get("impaired")
    ]
    best = min([leader, *healthy], key=lambda each: preference(each.replica))
    if best == leader:
        return None
    return NotReady(best.name, f"has not yet taken over from {leader.name}")
