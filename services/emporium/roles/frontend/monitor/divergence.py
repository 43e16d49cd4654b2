"""Finds replicas whose state has diverged from their group's, by polling their checkpoints.

A checkpoint is a digest of a replica's state at a log index. Unlike the audit (`audit.py`), this
check transfers no items, works under any load, and needs no leader.
"""

import contextlib
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from emporium.core.contracts.messages.checkpoint_requests import (
    AskCheckpoints,
    CheckpointReport,
)
from emporium.core.ledger.digest_votes import DigestVotes
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.errors import EmporiumError
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.metrics import FrontendMetrics
from emporium.core.ops.ticker import Ticker
from emporium.roles.frontend.monitor.audit import ANSWER_MS
from emporium.roles.frontend.routing.cluster_client import ClusterClient

PERIOD_MS: Final = 2_000.0

Row = Mapping[str, Any]
_log = logs.logger("cluster")


@dataclass(frozen=True, slots=True)
class Divergence:
    """The names of the running replicas whose state differs from their group's, and of the order
    leaders that report that their orders contradict the catalog's ledger."""

    diverged: tuple[str, ...] = ()
    ledger_mismatch: tuple[str, ...] = ()

    def flags(self, row: Row) -> dict[str, bool]:
        """Return the `diverged` and `ledger_mismatch` fields of `/v1/cluster` for the replica that
        `row` describes."""
        name = _name(row)
        return {"diverged": name in self.diverged, "ledger_mismatch": name in self.ledger_mismatch}


@dataclass(slots=True)
class _Replica:
    """The latest checkpoints of a running replica. A restart gets a new record."""

    name: str
    role: str
    report: CheckpointReport


class DivergenceMonitor:
    """Runs the divergence check in its own thread. Any thread may read `found`."""

    def __init__(self, cluster: ClusterClient, clock: Clock = SYSTEM) -> None:
        self.found = Divergence()
        self.ticker = Ticker("divergence", self._tick, clock)
        self._cluster = cluster
        self._replicas: dict[str, _Replica] = {}  # by name and incarnation
        self._votes: defaultdict[tuple[str, str], DigestVotes] = defaultdict(DigestVotes)

    def export(self, metrics: FrontendMetrics) -> None:
        """Register a divergence metric for each replica."""
        names = map(_name, self._cluster.rows())
        metrics.watch_replicas({name: partial(self._diverged, name) for name in names})

    def states(self) -> object:
        """A value that changes when a replica starts, stops or reports another state."""
        return {key: replica.report.digests[-1:] for key, replica in self._replicas.items()}

    def check(self) -> None:
        """Query the running replicas once, and update `found`."""
        replicas = {}
        for row in self._cluster.rows():
            if row["healthy"]:
                key = f"{_name(row)} {row['incarnation']}"
                new = _Replica(_name(row), str(row["role"]), CheckpointReport("", ()))
                replicas[key] = self._replicas.get(key, new)
                # If the query fails, keep the previous report. The digest at a given log index
                # never changes.
                with contextlib.suppress(EmporiumError):
                    self._query(replicas[key], row)
        self._replicas = replicas
        diverged = self._compare()
        if diverged != self.found.diverged:
            if diverged:
                _log.error("replicas diverged", extra=logs.fields(replicas=",".join(diverged)))
            else:
                _log.info("no running replica is diverged")
        mismatch = tuple(each.name for each in replicas.values() if each.report.ledger_mismatch)
        self.found = Divergence(diverged, mismatch)

    def _tick(self) -> float:
        self.check()
        return PERIOD_MS

    def _diverged(self, name: str) -> bool:
        return name in self.found.diverged

    def _query(self, replica: _Replica, row: Row) -> None:
        deadline = self._cluster.now_ms() + ANSWER_MS
        report, _ = self._cluster.call(row["role"], row["id"], AskCheckpoints(), deadline)
        if isinstance(report, CheckpointReport):
            replica.report = report

    def _compare(self) -> tuple[str, ...]:
        """The names of the diverged replicas. Only replicas with the same group id are compared,
        because a restored group has a new id and reuses log indexes for other entries."""
        groups: defaultdict[tuple[str, str], dict[str, _Replica]] = defaultdict(dict)
        for key, replica in self._replicas.items():
            if replica.report.group:
                groups[replica.role, replica.report.group][key] = replica
        diverged: list[str] = []
        for group, members in groups.items():
            votes = self._votes[group]
            votes.compare({key: each.report.digests for key, each in members.items()})
            diverged += [each.name for key, each in members.items() if votes.diverged(key)]
        return tuple(sorted(diverged))


def _name(row: Row) -> str:
    return f"{row['role']}-{row['id']}"
