"""The `health` object of `/v1/cluster` and of a frontend's `/status`."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class HealthProblem:
    """A fault that `text` describes. `processes` names a link's ends, processes or a group. `ms` is
    the round-trip or sync time of a slow link or disk. Frontends before 0.5.0 report no `severity`
    and `remedy`."""

    kind: str
    processes: tuple[str, ...]
    ms: int | None
    text: str
    severity: str = ""
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class FrontendHealth:
    """Whether orders can succeed through a frontend, and if not, the `reason`. `via` has, by role,
    the id of the follower that relays to the leader, or None."""

    selling: bool
    reason: str = ""
    problems: tuple[HealthProblem, ...] = ()
    via: dict[str, int | None] = field(default_factory=dict)


def mismatch_reason(leader: str) -> str:
    """Why a store cannot sell while the named order leader reports a ledger mismatch."""
    return f"the order leader, {leader}, reports a ledger mismatch"
