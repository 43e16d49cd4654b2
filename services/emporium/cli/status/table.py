"""Reads the state of every process of a local store, and prints process states as a table."""

import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import msgspec

from emporium.cli.selection import advice
from emporium.cli.shared.console import Console
from emporium.core.contracts.health.processes import STARTING
from emporium.core.contracts.health.store_health import FrontendHealth
from emporium.core.contracts.messages.bugs import CANNOT_APPLY
from emporium.core.contracts.messages.replica_gauges import (
    ReplicaGauges,
    archive_fields,
    catalog_fields,
    condition_fields,
)
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.node.gauges import disk_space
from emporium.core.ops.terminal import plural
from emporium.core.replication.election.causes import explain
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.modes import DEFAULT_MODE
from emporium.local.readiness import fetches, status_of

HEAD = (
    *("role", "id", "address", "pid", "state", "replica", "mode", "epoch", "voter", "caught up"),
    *("commit", "applied", "lag", "disk free", "note"),
)
"""The header row. For a voter, the column `replica` shows "primary" or "backup" in mode
`primary-backup`, and "leader" or "follower" in other modes. For a non-voter, it shows "learner"."""
SHORT = ("role", "id", "address", "pid", "replica")
NOTE = "note"
_POD_COLUMNS = ("pod", "state", "replica", "epoch", "commit", "lag", "disk free")
_POD_ADDRESS = re.compile(r"([^.]+)\.[^.]+\.[^.]+\.svc[.:]")  # POD.SERVICE.NAMESPACE.svc
_LASTING_EXITS = (unsupported.TITLE, CANNOT_APPLY)


@dataclass(frozen=True, slots=True)
class ProcessReport:
    """The state of one process. Fields are None if they do not apply or were not reported."""

    role: str
    id: int
    address: str
    pid: int | None
    state: str  # up, dead, paused, or silent (running, but its health port does not respond)
    leading: bool | None = None
    epoch: int | None = None
    voter: bool | None = None
    caught_up: bool | None = None
    serving: bool | None = None
    commit: int | None = None
    applied: int | None = None
    lag: int | None = None  # entries behind the newest commit index that its group reports
    incarnation: str | None = None
    group: str | None = None
    mode: str | None = None
    note: str = ""
    ledger_mismatch: bool | None = None
    diverged: bool | None = None  # its state differs from its group's at the same log index
    feature_level: int | None = None
    health: FrontendHealth | None = None  # the store's health as this frontend sees it
    disk_free_bytes: int | None = None  # on the file system of its data directory
    disk_size_bytes: int | None = None
    clock_offset_seconds: float | None = None  # wall clock minus cluster time, at a leader
    leader_change: dict[str, Any] | None = None  # a leader's `LeaderChange`
    gauges: dict[str, Any] | None = None  # further fields of its status


def read_reports(launcher: Launcher) -> list[ProcessReport]:
    """Query all processes concurrently, so that an unresponsive process delays no other."""
    endpoints = launcher.plan.endpoints
    states = [launcher.state(endpoint.name) for endpoint in endpoints]
    keys = launcher.keys()
    with ThreadPoolExecutor(max_workers=len(endpoints)) as pool:
        statuses = list(
            pool.map(
                lambda endpoint, state: status_of(endpoint) if state == "up" else None,
                endpoints,
                states,
            )
        )
    newest = dict.fromkeys(GROUPS, 0)
    for endpoint, status in zip(endpoints, statuses, strict=True):
        if endpoint.role in GROUPS:
            commit = _number(status or {}, "commit") or 0
            newest[endpoint.role] = max(newest[endpoint.role], commit)
    diverged = {name for each in statuses if each for name in each.get("diverged_replicas", ())}
    reports = []
    for endpoint, state, status in zip(endpoints, states, statuses, strict=True):
        pid = keys[endpoint.name].pid if state != "dead" else None
        shown = "silent" if state == "up" and status is None else state
        known = status | {"diverged": endpoint.name in diverged} if status else {}
        report = _report(endpoint, shown, pid, known, newest.get(endpoint.role, 0))
        if state == "dead" and (why := launcher.exit_message(endpoint.name, *_LASTING_EXITS)):
            report = replace(report, note=why)
        if endpoint.role in GROUPS and state == "dead":
            report = _with_disk_space(report, launcher.folder.replica(endpoint.name))
        reports.append(report)
    return reports


def _with_disk_space(report: ProcessReport, directory: Path) -> ProcessReport:
    """Measure the disk of a dead replica, which may have stopped for lack of space."""
    space = disk_space(str(directory))
    free, size = space.get("disk_free_bytes"), space.get("disk_size_bytes")
    return replace(report, disk_free_bytes=free, disk_size_bytes=size)


def _report(
    endpoint: Endpoint, state: str, pid: int | None, status: dict[str, Any], newest: int
) -> ProcessReport:
    report = ProcessReport(
        endpoint.role, endpoint.replica, endpoint.address, pid, state, note=endpoint.note
    )
    if endpoint.role == "frontend":
        report = replace(report, health=frontend_health(status.get("health")))
        if status.get("serving") is False:
            return replace(report, serving=False, note="not serving: a leader is unreachable")
    if endpoint.role not in GROUPS or not status:
        return report
    stopped = status.get("up") is False
    # Only a running replica reports `waiting_events`. If its `up` field is nevertheless false, its
    # event loop was too busy to answer the status query in time.
    busy = "waiting_events" in status
    why = status.get("starting") or fetches(status)
    why = why or ("busy" if busy else "shut down, not serving") * stopped
    if not why and status.get("reaches_majority") is False:
        why = "cannot reach a majority"
    why = divergence_note(status) or why
    gauges: dict[str, Any] = {name: status.get(name) for name in ReplicaGauges.__struct_fields__}
    more = {name: status[name] for name in ("starting", "active_faults") if name in status}
    gauges["gauges"] = catalog_fields(status) | condition_fields(status) | more
    report = replace(report, note=", ".join(filter(None, [endpoint.note, why])), **gauges)
    if stopped:
        # A start that reports no progress may hang for ever.
        explained = busy or status.get("halted") or status.get("starting", STARTING) != STARTING
        return report if explained else replace(report, state="silent")
    applied = _number(status, "applied")
    return replace(
        report,
        leading=_flag(status, "leading"),
        epoch=_number(status, "epoch"),
        voter=_flag(status, "voter"),
        caught_up=_flag(status, "caught_up"),
        serving=_flag(status, "serving"),
        commit=_number(status, "commit"),
        applied=applied,
        lag=None if applied is None else max(0, newest - applied),
        incarnation=str(status.get("incarnation", "")),
        group=str(status.get("group", "")),
        mode=str(status.get("mode", "")),
        ledger_mismatch=_flag(status, "ledger_mismatch"),
        diverged=_flag(status, "diverged"),
        feature_level=_number(status, "feature_level"),
        leader_change=status.get("leader_change"),
    )


def frontend_health(reported: object) -> FrontendHealth | None:
    """Parse a frontend's `health`. Returns None if it is missing or invalid."""
    try:
        return msgspec.convert(reported, FrontendHealth)
    except msgspec.ValidationError:
        return None


def divergence_note(status: dict[str, Any]) -> str:
    """Return the `note` cell for a replica that has halted, or has diverged from its group or from
    the catalog's ledger. It is empty for any other replica."""
    notes = {
        "halted": "halted",
        "diverged": "diverged from its group",
        "ledger_mismatch": "ledger mismatch: purchases are rejected",
    }
    return ", ".join(note for flag, note in notes.items() if status.get(flag))


def _number(status: dict[str, Any], name: str) -> int | None:
    value = status.get(name)
    return value if isinstance(value, int) else None


def _flag(status: dict[str, Any], name: str) -> bool | None:
    value = status.get(name)
    return value if isinstance(value, bool) else None


def show(console: Console, reports: list[ProcessReport]) -> None:
    """Print the table of `emporium status`."""
    if all(map(_pod, reports)):
        _show_pods(console, reports)
    else:
        _show_columns(console, reports, HEAD)
    for each in reports:
        if each.leading and (change := each.leader_change):
            why = explain(change["cause"], each.role, change["previous"])
            since = time_text(change["at"])
            console.line(f"{each.role}-{each.id} has led since {since}")
            console.line(f"  {why}")
    for each in reports:
        if archive := archive_fields((each.leading and each.gauges) or {}):
            _show_archive(console, archive)


def _pod(report: ProcessReport) -> str:
    found = _POD_ADDRESS.match(report.address)
    return found[1] if found else ""


def _show_pods(console: Console, reports: list[ProcessReport]) -> None:
    """Print a table that fits 80 columns for a healthy store with a short name."""
    behind = ("caught up",) if any(each.caught_up is False for each in reports) else ()
    _show_columns(console, reports, _POD_COLUMNS + behind + _note_column(reports))
    if modes := {each.role: each.mode for each in reports if each.mode}:
        console.line(f"Modes: {', '.join(f'{role}={mode}' for role, mode in modes.items())}")


def _note_column(reports: list[ProcessReport]) -> tuple[str, ...]:
    return (NOTE,) if any(report.note for report in reports) else ()


def _show_archive(console: Console, archive: dict[str, Any]) -> None:
    lag_s, verified = archive["archive_lag_seconds"], archive.get("archive_verified_at")
    text = f"Archive lag: {lag_s:,.1f} s, {plural(archive['archive_lag_rows'], 'ledger row')}"
    check = f"last verified at {time_text(verified)}" if verified else "not verified yet"
    console.line(f"{text}; {check}.", "yellow" * (not verified))


def show_short(console: Console, reports: list[ProcessReport]) -> None:
    """Print the table of `emporium up`: addresses and primaries, and notes where there are any."""
    _show_columns(console, reports, SHORT + _note_column(reports))


def _show_columns(console: Console, reports: list[ProcessReport], names: tuple[str, ...]) -> None:
    rows = [dict(zip(HEAD, _row(each), strict=True), pod=_pod(each)) for each in reports]
    console.table(names, [[row[name] for name in names] for row in rows])
    level = max(
        (
            each.feature_level or 0
            for each in reports
            if each.role == "catalog" and each.leading and each.serving
        ),
        default=0,
    )
    if 0 < level < levels.NEWEST:
        console.line(
            f"The store is at feature level {level} of {levels.NEWEST}. The newer features need"
            f" {advice.complete('`emporium upgrade finalize`')}, which cannot be undone.",
            "yellow",
        )


def _row(report: ProcessReport) -> list[str]:
    return [
        report.role,
        str(report.id),
        report.address,
        _text(report.pid),
        report.state,
        _leadership(report),
        report.mode or "",
        _text(report.epoch),
        _text(report.voter),
        _text(report.caught_up),
        _text(report.commit),
        _text(report.applied),
        _text(report.lag),
        _free_space(report),
        report.note,
    ]


def _free_space(report: ProcessReport) -> str:
    free, size = report.disk_free_bytes, report.disk_size_bytes
    if free is None or not size:
        return ""
    amount = f"{free / 2**30:.1f} GiB" if free >= 2**30 else f"{free // 2**20} MiB"
    return f"{amount} ({100 * free // size}%)"


def _leadership(report: ProcessReport) -> str:
    if report.leading is None:
        return ""
    if report.voter is False:
        return "learner"
    if report.mode in ("", DEFAULT_MODE):
        return "primary" if report.leading else "backup"
    return "leader" if report.leading else "follower"


def _text(value: int | None) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    return "" if value is None else str(value)
