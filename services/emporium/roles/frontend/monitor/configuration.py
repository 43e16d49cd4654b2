"""Detects configuration problems: a voter set that does not match a group's running replicas, and
token or certificate files that a process cannot reload."""

import threading
from collections.abc import Iterable, Iterator
from typing import Final

from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.messages.replica_gauges import ReplicaConfiguration
from emporium.core.ops.clock import Clock

VALID_MS: Final = 5_000
UNLISTED_MS: Final = 10_000
"""How long a voter may be absent before it is reported, if this frontend has no address for it. The
missing address alone is no fault: after a resize, a frontend learns the new addresses only when it
restarts."""
SETTLE_MS: Final = 120_000
"""How long a voter may be absent, or a caught-up replica may remain a learner, before it is
reported. This allows for a restart, and for a resize to complete after its last restart."""


class GroupWatch:
    """Finds a group's absent voters and unpromoted learners from its replicas' configuration
    reports. Thread-safe."""

    def __init__(self, role: str, clock: Clock) -> None:
        self._role, self._clock = role, clock
        self._lock = threading.Lock()
        self._reports: dict[int, tuple[ReplicaConfiguration, float]] = {}
        self._absent_since: dict[int, float] = {}
        self._outside_since: dict[int, float] = {}

    def received(self, replica: int, report: ReplicaConfiguration) -> None:
        """Record a replica's configuration report. The voter set is taken from the replica with the
        highest commit index, so this works without a leader."""
        now = self._clock.now_ms()
        with self._lock:
            reports = self._recent(now)
            # A replica without a recent report has just started, so a rollout may be in progress.
            # Give the learners more time to be promoted: restart their timers, unless they have run
            # out.
            if replica not in reports:
                self._outside_since = {
                    each: at for each, at in self._outside_since.items() if now - at >= SETTLE_MS
                }
            reports[replica], self._reports[replica] = report, (report, now)
            voters = set(max(reports.values(), key=lambda each: each.commit).voters)
            absent = voters.difference(reports, *(each.connected for each in reports.values()))
            # Find the caught-up replicas that are not voters. A replica that is being rebuilt is
            # not among them, because its id stays in the voter set.
            outside = {each for each in reports if reports[each].caught_up} - voters
            self._absent_since = {each: self._absent_since.get(each, now) for each in absent}
            self._outside_since = {each: self._outside_since.get(each, now) for each in outside}

    def _recent(self, now: float) -> dict[int, ReplicaConfiguration]:
        return {each: report for each, (report, at) in self._reports.items() if now - at < VALID_MS}

    def problems(self, size: int) -> Iterator[HealthProblem]:
        """Yield the group's lasting membership problems and its failed file reloads. `size` is the
        number of replicas whose addresses this frontend has."""
        now, role = self._clock.now_ms(), self._role
        with self._lock:
            reports, absent, outside = self._recent(now), self._absent_since, self._outside_since
        if not reports:
            return
        for replica, since in sorted(absent.items()):
            if replica >= size and now - since >= UNLISTED_MS:
                text = "is a voter without a pod or address, and counts as failed"
                yield _problem("voter_without_address", f"{role}-{replica}", text)
            elif now - since >= SETTLE_MS:
                text = "is a voter, but has been absent for minutes"
                yield _problem("voter_down", f"{role}-{replica}", text)
        for replica, since in sorted(outside.items()):
            if now - since >= SETTLE_MS:
                text = "runs but does not vote"
                yield _problem("replica_without_vote", f"{role}-{replica}", text)
        for replica in sorted(reports):
            yield from reload_problems(f"{role}-{replica}", reports[replica].failed_reloads)


def reload_problems(process: str, files: Iterable[str]) -> Iterator[HealthProblem]:
    """Report the files that a process failed to reload. The causes appear only in that process's
    log output, because they may quote a file and the health report is public."""
    if names := ", ".join(sorted(files)):
        text = f"cannot reload a file ({names}), so some changes may not apply"
        yield _problem("reload_failed", process, text)


def _problem(kind: str, process: str, text: str) -> HealthProblem:
    return HealthProblem(kind, (process,), None, f"{process} {text}")
