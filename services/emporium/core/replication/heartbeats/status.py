"""Builds a replica's heartbeat and status report. Safety never depends on either."""

from typing import Any, Final

from msgspec.structs import astuple

from emporium.core.replication import messages as m
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.state import ReplicaState

SHOWN_RUNS: Final = 4


def heartbeat(replica: ReplicaState, stamp: int) -> m.Heartbeat:
    """Build a heartbeat from the current state. `stamp` is the newest known log time."""
    plain = m.Heartbeat(
        role=replica.settings.role,
        replica=replica.id,
        incarnation=replica.incarnation,
        epoch=replica.epoch,
        commit=replica.commit,
        last_index=replica.log.last_index,
        voter=replica.voter,
        caught_up=replica.caught_up,
        leading=replica.open,
        transferring=replica.transferring,
        shutting_down=replica.shutting_down,
        reaches_majority=replica.reaches_majority,
        clock=replica.clock,
        stamp=stamp,
        group=replica.group,
        runs=replica.log.runs(SHOWN_RUNS),
        chosen=replica.chosen,
        revision=replica.settings.revision,
    )
    if replica.level == levels.BASE:
        return plain
    fields: tuple[Any, ...] = (*astuple(plain), replica.level)
    return m.LevelHeartbeat(*fields)


def status(replica: ReplicaState) -> dict[str, object]:
    """Return a replica's status, for operators and test scenarios."""
    return {
        "role": replica.settings.role,
        "id": replica.id,
        "incarnation": replica.incarnation,
        "group": replica.group,
        "mode": replica.settings.mode,
        "state": replica.state.value,
        "epoch": replica.epoch,
        "leading": replica.open,
        "leader": replica.id if replica.open else replica.leader_id,
        "voter": replica.voter,
        "outside": replica.outside,
        "group_voters": len(replica.voters.ids),
        "voters": list(replica.voters.at(replica.commit)),
        "caught_up": replica.caught_up,
        "serving": replica.serving,
        "awaited": ", ".join(replica.awaited),
        "reaches_majority": replica.reaches_majority,
        "clock_ahead": replica.clock_ahead,
        "impaired": replica.id in replica.impaired,
        "failure_timeout_seconds": round(replica.timeout / 1000, 3),
        "transferring": replica.transferring,
        "shutting_down": replica.shutting_down,
        "feature_level": replica.level,
        "supported_feature_level": levels.NEWEST,
        "commit": replica.commit,
        "applied": replica.applied,
        "lag_entries": max(max(replica.known_commit, replica.commit) - replica.applied, 0),
        "lag_seconds": replica.lag.seconds(replica.now, replica.applied),
        "missing_rows": replica.missing_rows,
        "visible_index": replica.visible_index,
        "last_index": replica.log.last_index,
        "first_index": replica.log.base_index + 1,
        "snapshot_index": replica.snapshot.index if replica.snapshot else 0,
    }
