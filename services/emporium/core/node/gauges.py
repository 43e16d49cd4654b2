"""Measures a replica's disk space, and reports its gauges to the frontends."""

import contextlib
import shutil
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from emporium.core.contracts.messages.replica_gauges import (
    CapacityGauges,
    CatalogCondition,
    LedgerCopy,
    ReplicaCondition,
    ReplicaConfiguration,
    ReplicaGauges,
    VerifiedArchiveGauges,
    archive_fields,
    condition_fields,
)
from emporium.core.net.gathering import all_gathered
from emporium.core.net.streams import Stream
from emporium.core.node.row_copying import PATIENCE_MS
from emporium.core.ops import watched_files
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.election.causes import LeaderChange
from emporium.core.replication.state import ReplicaState
from emporium.core.replication.wire import Record

_DRIFTING = ("commit", "disk_free_bytes", "archive_lag_seconds", "archive_lag_rows")


def disk_space(directory: str) -> dict[str, int]:
    """Return status fields with the journal's size, and the total and free space of the directory's
    file system. The result is empty if the space cannot be measured. Blocks that are reserved for
    root do not count as free. This may block, so neither the replica's main loop nor a request
    handler calls it."""
    try:
        usage = shutil.disk_usage(directory)
    except OSError:
        return {}
    if not 0 < usage.total < 2**62:  # some network file systems report no size, or "unlimited"
        return {}
    found = {"disk_free_bytes": min(usage.free, usage.total), "disk_size_bytes": usage.total}
    with contextlib.suppress(OSError):
        found["journal_bytes"] = Path(directory, JOURNAL).stat().st_size
    return found


def keeps_up(replica: ReplicaState) -> bool:
    """Whether a follower has applied up to its live leader's commit index. Thread-safe."""
    leader = replica.peers.get(replica.known_leader)
    heartbeat = leader.heartbeat if leader else None
    verified = replica.serving and replica.verified_epoch == replica.leader_epoch
    return verified and heartbeat is not None and heartbeat.commit <= replica.applied


class Reporter:
    """Reports a replica's gauges when they have changed."""

    def __init__(self, status: Callable[[], Mapping[str, Any]]) -> None:
        self._status = status
        self._situation: object = None
        self._steady: list[Record] = []  # the last report, with the `_DRIFTING` fields set to 0

    def update(self, streams: Sequence[Stream], *, keeping_up: bool, refresh: bool) -> None:
        """Send a report if the gauges have changed, or if the periodic `refresh` is due.

        The `_DRIFTING` fields change constantly, so they do not count as a change. For a follower
        that is `keeping_up`, the status is read only at a refresh, or when its streams or its file
        reload problems have changed.
        """
        situation = (streams, keeping_up, watched_files.problems())
        due, self._situation = refresh or situation != self._situation, situation
        if keeping_up and not due:
            return
        status = self._status()
        offset = round(status.get("clock_offset_seconds", 0))
        drifting = dict.fromkeys(status.keys() & _DRIFTING, 0)
        masked = {**status, **drifting, "clock_offset_seconds": offset}
        steady = _records(masked, streams)
        if due or steady != self._steady:
            self._steady = steady
            report(status, streams)


def report(status: Mapping[str, Any], streams: Sequence[Stream]) -> None:
    """Send the gauges of `status` in one frame to each frontend."""
    with all_gathered():
        for stream in streams:
            if stream.peer.role == "frontend":
                for record in _records(status, streams):
                    if not record.min_version or stream.version >= record.min_version:
                        stream.send(record)


def _records(status: Mapping[str, Any], streams: Sequence[Stream]) -> list[Record]:
    if status.get("up") is False and not status.get("halted"):
        return []  # the driver is busy, and the previous report remains valid
    gauges = VerifiedArchiveGauges if archive_fields(status) else ReplicaGauges
    records: list[Record] = [gauges(*[status.get(name, 0) for name in gauges.__struct_fields__])]
    # Report whether sales wait for the order group to copy the ledger. After a restore, the catalog
    # knows this (`starting`) before the order group does (`copying_ledger`).
    records.append(LedgerCopy(bool(status.get("starting") or status.get("copying_ledger"))))
    if "overfull_items" in status:
        records.append(CapacityGauges(status["overfull_items"]))
    if "leader_change" in status:
        records.append(LeaderChange(**status["leader_change"]))
    if "voters" in status:
        records.append(_configuration(status, streams))
    return [*records, _condition(status, streams)]


def _condition(status: Mapping[str, Any], streams: Sequence[Stream]) -> ReplicaCondition:
    fields, recently = condition_fields(status), SYSTEM.now_ms() - PATIENCE_MS
    # A follower reports `can_commit` as unknown, because a frontend may still use this report after
    # the follower has become the leader.
    if not status.get("leading"):
        fields["can_commit"] = None
    peers = tuple(each.peer.replica for each in streams if each.rows_requested_at > recently)
    condition = CatalogCondition if "missing_orders" in fields else ReplicaCondition
    return condition(**fields, copying_peers=peers)


def _configuration(status: Mapping[str, Any], streams: Sequence[Stream]) -> ReplicaConfiguration:
    return ReplicaConfiguration(
        status["commit"],
        tuple(replica for replica, _ in status["voters"]),
        tuple(each.peer.replica for each in streams if each.peer.role == status["role"]),
        status["caught_up"],
        tuple(what for what, problem in watched_files.problems().items() if problem),
    )
