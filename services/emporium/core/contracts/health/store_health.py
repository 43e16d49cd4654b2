"""The `health` object of `/v1/cluster` and of a frontend's `/status`."""

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class HealthProblem:
    """A fault that `text` describes. `processes` names the affected processes (for a link, its two
    ends) or the affected group. `ms` is a slow link's round-trip time, or a slow disk's sync
    time."""

    kind: str
    processes: tuple[str, ...]
    ms: int | None
    text: str
    severity: str = ""
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class FrontendHealth:
    """Whether orders can succeed through a frontend, and if not, the `reason`. `via` has, by role,
    the id of the follower that relays this frontend's requests to the leader, or None if no relay
    is in use."""

    selling: bool
    reason: str = ""
    problems: tuple[HealthProblem, ...] = ()
    via: dict[str, int | None] = field(default_factory=dict)


def mismatch_reason(leader: str) -> str:
    """Why a store cannot sell while the named order leader reports a ledger mismatch."""
    return f"the order leader, {leader}, reports a ledger mismatch"
