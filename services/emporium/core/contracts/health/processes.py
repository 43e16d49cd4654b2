"""The status fields of a process from which health problems are diagnosed."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from typing import Any, Final

from emporium.core.contracts.health.kinds import LINKS_AND_DISKS
from emporium.core.contracts.health.store_health import FrontendHealth

FULL_BYTES: Final = 16 * 2**20
"""A disk counts as full below this free space, because a failed write gives some space back."""
STARTING: Final = "starting"
"""The value of the status field `starting` outside the long phases, which report their progress."""


@dataclass(frozen=True, slots=True)
class Process:
    """The reported status of one process. The fields are named as in a replica's status. No
    process reports every field, so each default is a value from which no problem is diagnosed."""

    role: str
    id: int
    state: str  # up, dead, paused, or silent (not responding, for an unknown reason)
    leading: bool | None = None
    voter: bool | None = None
    caught_up: bool | None = None
    can_commit: bool | None = None
    group: str = ""
    group_voters: int = 0
    starting: str = ""
    halted: str = ""
    halted_reason: str = ""
    stalled: bool = False  # a follower that lacks entries or a leader, and makes no progress
    unlinked: bool = False  # a leader that is not working with the other group's leader
    diverged: bool = False
    ledger_mismatch: bool = False
    missing_orders: str = ""
    active_faults: int = 0
    disk_free_bytes: int = 0
    disk_size_bytes: int = 0
    clock_offset_seconds: float = 0.0
    overfull_items: int = 0
    archive_problem: str = ""
    archive_lag_seconds: float = 0.0

    @property
    def name(self) -> str:
        """The process's role and id, such as `order-1`."""
        return f"{self.role}-{self.id}"

    @property
    def down(self) -> bool:
        """Whether the process is stopped or does not respond."""
        return self.state != "up"

    @property
    def disk_is_full(self) -> bool:
        """Whether the file system of its data has practically no space left."""
        return self.disk_free_bytes < min(FULL_BYTES, self.disk_size_bytes // 20)

    @property
    def may_lead(self) -> bool:
        """Whether the process leads, or might be running and has not reported whether it leads."""
        runs = self.state in ("up", "silent") and not self.halted
        return runs and (not self.starting if self.leading is None else self.leading)


_FIELDS: Final = tuple(each.name for each in fields(Process))


def process_of(facts: Mapping[str, Any]) -> Process:
    """Build a `Process` from status fields, ignoring unknown and null fields."""
    return Process(**{name: facts[name] for name in _FIELDS if facts.get(name) is not None})


def source_of_missing_orders(processes: Sequence[Process]) -> str:
    """The replica or archived history that has orders which the catalog lacks; empty if there is
    none. Followers may be out of date, so they count only if no leader has reported."""
    replicas = [each for each in processes if each.role == "catalog"]
    leaders = [each for each in replicas if each.leading and each.voter is not None]
    return max((each.missing_orders for each in leaders or replicas), default="")


def current_facts(row: Mapping[str, Any], health: FrontendHealth | None) -> dict[str, Any]:
    """Convert a process's row of `/v1/cluster` to the status fields for `process_of`, which include
    its `state`. Stale fields are dropped if the process is not healthy."""
    faults = {each["kind"] for each in row.get("faults", ())}
    stopped = faults & {"dead", "paused"}
    facts = {"state": "up", "active_faults": len(faults - stopped)}
    if row["healthy"]:
        return {**row, **facts}
    facts |= {name: row.get(name) for name in ("role", "id", "address")}
    if stopped:
        return facts | {"state": stopped.pop()}
    if row.get("halted") or row.get("starting"):
        return facts | {name: row.get(name) for name in ("halted", "halted_reason", "starting")}
    if health and _runs_out_of_reach(row, health):
        return facts | {"leading": row.get("leading") or None}
    return facts | {"state": "silent"}


def _runs_out_of_reach(row: Mapping[str, Any], health: FrontendHealth) -> bool:
    """Whether a process is known to run although the frontend gets no heartbeats from it. That is
    so if it is a leader that the frontend reaches through a follower, or if a link or disk problem
    names it, because such problems are reported only about running processes."""
    name = f"{row['role']}-{row['id']}"
    if row.get("leading") and health.via.get(row["role"]) is not None:
        return True
    return any(name in each.processes for each in health.problems if each.kind in LINKS_AND_DISKS)
