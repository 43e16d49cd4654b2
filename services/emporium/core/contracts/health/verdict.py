"""Diagnoses a store's problems from the status of its processes.

Frontends, `emporium status` and the smoke test all call `diagnose`. The metrics, the alerts and the
web UI show the result of a frontend's call.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from emporium.core.contracts.health.absence import Absence
from emporium.core.contracts.health.kinds import NOTICE, SEVERITY
from emporium.core.contracts.health.processes import Process, source_of_missing_orders
from emporium.core.contracts.health.remedies import Remedies
from emporium.core.contracts.health.store_health import HealthProblem, mismatch_reason
from emporium.core.contracts.messages.archive import LATE_S
from emporium.core.contracts.messages.missing_orders import OWNER, source_text
from emporium.core.contracts.roles import GROUPS

MAX_CLOCK_OFFSET_S: Final = 10
LOW_FRACTION: Final = 0.5
"""Disk space is low below this free fraction, because rebuilding a replica needs space for both the
old and the new journal."""
LOW_BYTES: Final = 10 * 2**30
"""More free space than this is never reported as low, whatever its fraction. On a laptop, unrelated
files often fill more than half of the disk."""
_DOWN: Final = {
    "dead": "is not running",
    "paused": "is paused",
    "silent": "is not responding or sending heartbeats",
}
_RANK: Final = {kind: rank for rank, kind in enumerate(SEVERITY)}


def diagnose(
    processes: Sequence[Process],
    reported: Iterable[HealthProblem] = (),
    obstacle: str = "",
    *,
    local: bool = False,
    absent: Mapping[str, Absence] | None = None,
) -> tuple[str, tuple[HealthProblem, ...]]:
    """Why the store cannot sell (empty if nothing prevents it), and its problems by urgency.

    `reported` are the problems that frontends have found, which keep their remedies. `obstacle` is
    the reason why the frontends cannot sell. `local` selects the remedies for a store of `emporium
    up`. `absent` says why the caller cannot connect to processes, by name."""
    absent = {p.name: absent[p.name] for p in processes if absent and p.down and p.name in absent}
    reason = "; ".join(_outages(processes)) or obstacle or _leaders_obstacle(processes)
    found = [_problem("cannot_sell", f"the store cannot sell: {reason}")] if reason else []
    if (source := source_of_missing_orders(processes)) and source != OWNER:
        text = f"the store lacks committed changes of {source_text(source)}"
        found.append(_problem("missing_orders", text, "catalog"))
    led = {each.role for each in processes if each.leading}
    for role in GROUPS:
        if sides := _different_groups(processes, role):
            text = f"the {role} replicas belong to different groups ({sides})"
            text += ", and each group may have orders that another lacks"
            found.append(_problem("conflicting_history", text, role))
            # The leader may belong to the outdated group, so do not report the other replicas as
            # lagging behind it.
            led.discard(role)
    for process in processes:
        found += _process_problems(
            process, absent.get(process.name), has_leader=process.role in led
        )
        if process.leading and process.role == "catalog":
            found += _catalog_problems(process)
    found += _disk_problems(processes)
    # Drop `voter_down` for a replica that is halted or still starting. Its peers see it as absent,
    # but the advice to start it would be wrong.
    running = {("voter_down", (each.name,)) for each in processes if each.halted or each.starting}
    merged = {(each.kind, each.processes): each for each in (*found, *reported)}
    found = [each for key, each in merged.items() if key not in running]
    remedies = Remedies(processes, found, absent, local=local)
    return reason, tuple(
        replace(
            each,
            severity=each.severity or SEVERITY.get(each.kind, NOTICE),
            remedy=each.remedy or remedies.of(each),
        )
        for each in sorted(found, key=lambda each: _RANK.get(each.kind, len(_RANK)))
    )


def _outages(processes: Sequence[Process]) -> Iterator[str]:
    """Yield the reasons why the store cannot sell, judging by the status of its processes. These
    reasons override a frontend's report, because a frontend notices an outage only after a
    delay."""
    candidates = [each for each in processes if each.may_lead]
    for role in GROUPS:
        if all(each.role != role for each in candidates):
            yield f"the {role} group has no leader"
    yield from (mismatch_reason(each.name) for each in candidates if each.ledger_mismatch)
    if (source := source_of_missing_orders(processes)) == OWNER:
        yield "it does not own its archive"
    elif source:
        yield "committed orders or changes are missing"
    frontends = {each.state for each in processes if each.role == "frontend"}
    if frontends and frontends <= {"dead", "paused"}:
        yield "no frontend is running"


def _leaders_obstacle(processes: Sequence[Process]) -> str:
    """Why the leaders cannot sell, or an empty string. A deposed leader may still claim to lead, so
    an obstacle counts only if every replica that claims to lead the group reports it."""
    catalog, order = (
        [each for each in processes if each.leading and each.role == role]
        for role in ("catalog", "order")
    )
    for leaders in (catalog, order):
        if leaders and all(each.can_commit is False for each in leaders):
            return f"the leader {leaders[0].name} cannot commit"
    # If the frontend reaches the order leader only through a follower, it lacks that leader's
    # status (`voter` is None). In that case, use the catalog leader's status to tell whether the
    # two leaders are connected.
    witnesses = [each for each in order if each.voter is not None] or catalog
    if witnesses and all(each.unlinked for each in witnesses):
        return "the catalog does not accept orders from the order leader"
    return ""


def _different_groups(processes: Sequence[Process], role: str) -> str:
    """List a role's voters by group id if they have split into several groups, for example "order-0
    versus order-1, order-2". Otherwise return an empty string. Normal operation never looks like a
    split: a removed replica is not a voter, and a restore stops all replicas before it starts
    any."""
    members: dict[str, list[str]] = {}
    for each in processes:
        if each.role == role and each.group and each.voter:
            members.setdefault(each.group, []).append(each.name)
    return " versus ".join(map(", ".join, members.values())) if len(members) > 1 else ""


def _process_problems(
    process: Process, absence: Absence | None, *, has_leader: bool
) -> Iterator[HealthProblem]:
    def named(kind: str, text: str) -> HealthProblem:
        return _problem(kind, f"{process.name} {text}", process.name)

    if absence and process.state == "silent":
        yield named("process_down", f"cannot be reached: {absence.text}")
    elif process.down:
        disk = ", and its disk is full" if process.disk_is_full else ""
        yield named("process_down", _DOWN[process.state] + disk)
    elif process.halted:
        kind = process.halted if process.halted in SEVERITY else "replica_halted"
        yield named(kind, f"has halted: {process.halted_reason.rstrip('.')}")
    elif process.starting and process.leading is None:
        yield named("replica_behind", f"is {process.starting}")
    elif has_leader and process.stalled:
        yield named("replica_stuck", "is not catching up, although its group has a leader")
    elif has_leader and process.caught_up is False:
        yield named("replica_behind", "is not caught up")
    elif has_leader and process.voter is False:
        yield named("replica_behind", "is not a voter")
    if process.diverged:
        yield named("diverged", "has diverged from its group")
    if process.ledger_mismatch:
        yield named("ledger_mismatch", "has orders that contradict the catalog's ledger")


def _catalog_problems(leader: Process) -> Iterator[HealthProblem]:
    if abs(offset := leader.clock_offset_seconds) > MAX_CLOCK_OFFSET_S:
        side, effect = ("behind", "late") if offset > 0 else ("ahead of", "early")
        text = f"cluster time is {abs(offset):,.0f} s {side} the wall clocks"
        text += f"; if they are right, sales start and end {effect}"
        yield _problem("clock_offset", text, "catalog")
    if count := leader.overfull_items:
        items = "1 item is" if count == 1 else f"{count:,} items are"
        yield _problem("overfull", f"{items} overfull, and cannot cover all orders", "catalog")
    if cause := leader.archive_problem:
        yield _problem("archive", f"the archive has a problem: {cause}", leader.name)
    elif (lag_s := leader.archive_lag_seconds) > LATE_S:
        yield _problem("archive_lag", f"the archive is late by {lag_s:,.0f} s", leader.name)


def _disk_problems(processes: Sequence[Process]) -> Iterator[HealthProblem]:
    full = [each.name for each in processes if each.disk_is_full]
    if full:
        yield _problem("low_disk", f"the disk is full at {', '.join(full)}", *full)
    if low := [each.name for each in processes if _is_low_on_space(each) and each.name not in full]:
        yield _problem("low_disk", f"disk space is low at {', '.join(low)}", *low)


def _is_low_on_space(process: Process) -> bool:
    return process.disk_free_bytes < min(LOW_FRACTION * process.disk_size_bytes, LOW_BYTES)


def _problem(kind: str, text: str, *processes: str) -> HealthProblem:
    return HealthProblem(kind, processes, None, text)
