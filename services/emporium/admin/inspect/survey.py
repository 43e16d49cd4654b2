"""Checks that a store would start with every row that its disks prove to be committed."""

from collections.abc import Container, Mapping
from dataclasses import dataclass, replace
from functools import partial

from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.histories import (
    KEEP_CURRENT,
    History,
    conflict_in,
    find_evidence,
    includes,
    listed,
    most_complete,
    overruled,
    replayable,
)
from emporium.admin.inspect.missing_rows import lacking_source, recovery_from
from emporium.admin.inspect.placed import is_placed
from emporium.admin.inspect.replay import ReplicaLog, UnsupportedState, choose_log
from emporium.admin.inspect.salvage import salvage
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.core.contracts.health.commands import RECOVER_CATALOG
from emporium.core.contracts.messages.missing_orders import source_text
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_json

NO_CONFLICT, COMPLETE = "no conflicting histories", "the store has every committed order"
NONE_MISSING = "no orders are known to be missing"
PULLED = "pulled"
"""A key in store.json that marks journals pulled from Kubernetes. The pods may have voted again
since, so a store must never start from these copies."""


@dataclass(frozen=True)
class GroupSurvey:
    """The committed ledger history of each journal that was replayed for one group. `evidence` has
    the group's untrusted and quarantined journals. `overruled` names the replicas whose committed
    entries conflict with a later leader's log."""

    histories: list[History]  # the next leader's history comes first, unless `no_majority` is set
    evidence: list[ReplicaLog]
    overruled: list[str]
    no_majority: LocalError | None
    outsiders: tuple[str, ...] = ()  # replicas whose journal belongs to another group


def survey_group(
    folder: StoreFolder, role: str, logs: list[ReplicaLog], damaged: Container[str] = ()
) -> GroupSurvey:
    """Replay the log that the group's next leader would adopt, and every journal that may have
    other entries. Without a majority, replay all journals. Raises LocalError."""
    found, old = find_evidence(folder, logs)
    evidence = [log for log in found if log.name not in damaged and log.name not in old]
    logs = [replace(log, contents=None) if log.name in old else log for log in logs]
    try:
        group = choose_log(role, logs).report.group
    except UnsupportedState:
        raise
    except LocalError as error:
        newest = sorted([*logs, *evidence], key=lambda log: log.last_position, reverse=True)
        histories = list(replayable(role, newest))
        return GroupSurvey(histories, evidence, overruled(logs, []), error, tuple(sorted(old)))
    members = [log for log in logs if log.contents and log.report.group == group]
    latest = max(members, key=lambda log: log.last_position)
    others = [log for log in (*members, *evidence) if not includes(latest, log)]
    histories = [
        History.of(latest, salvage(role, latest), all_entries=True),
        *replayable(role, others),
    ]
    outsiders = tuple(log.name for log in logs if log.report.group not in ("", group))
    return GroupSurvey(histories, evidence, overruled(logs, members), None, outsiders)


def is_pulled(folder: StoreFolder) -> bool:
    """Whether `emporium pods pull` made this directory."""
    return PULLED in (read_json(folder.store_file) or {})


def remedy(folder: StoreFolder) -> str:
    """Tell the operator which commands recover a store that lacks committed rows."""
    if is_pulled(folder):
        return (
            "delete no volume; scale the catalog to 0, then run `emporium pods pull`, `emporium"
            f" {RECOVER_CATALOG}` and `emporium pods place` with a new directory"
        )
    force = folder.command(RECOVER_CATALOG)
    if isinstance(folder, StandaloneFolder):
        return f"delete nothing; stop all replicas, run {force}, and start them"
    return f"delete nothing; run {folder.command('down')}, {force} and {folder.command('up')}"


def history_findings(folder: StoreFolder, logs: Mapping[str, list[ReplicaLog]]) -> list[Finding]:
    """Compare the journals of both groups. Returns findings for conflicting histories, for
    committed rows that the catalog lacks, and for each quarantined journal that could not be
    checked."""
    if is_placed(folder, logs["catalog"]):  # the store will start from a restored state instead
        return []
    try:
        return _compare_groups(folder, logs)
    except LocalError as error:
        return [Finding(COMPLETE, passed=False, detail=f"not checked: {error}")]


def _compare_groups(folder: StoreFolder, logs: Mapping[str, list[ReplicaLog]]) -> list[Finding]:
    catalog, order = (survey_group(folder, role, logs[role]) for role in ("catalog", "order"))
    histories, problems = [*catalog.histories, *order.histories], dict[str, str]()
    skipped = [
        Finding(f"{log.name} skipped", passed=True, detail="; ".join(log.report.problems))
        for log in (*catalog.evidence, *order.evidence)
        if log.contents is None
    ]
    if not histories:
        return skipped
    best = most_complete(histories)
    if conflict := conflict_in(histories, catalog.overruled + order.overruled):
        problems[NO_CONFLICT] = conflict
    elif names := ", ".join(catalog.outsiders + order.outsiders):
        problems[NO_CONFLICT] = f"the journals of {names} belong to another group"
    if catalog.no_majority:
        problems[COMPLETE] = f"the catalog has no majority; the best journal is {listed([best])}"
    elif not best.is_in(catalog.histories[0].state):
        problems[COMPLETE] = f"{listed(catalog.histories[:1])} lacks rows of {listed([best])}"
    lacking = partial(lacking_source, folder, logs["catalog"])
    if source := lacking(histories[0].state):
        problems[NONE_MISSING] = f"the store lacks committed changes of {source_text(source)}"
    advice = remedy(folder)
    is_elsewhere = source and all(each.log.name != source for each in histories)
    if is_elsewhere and all(lacking(each.state) for each in histories):
        advice = recovery_from(folder, source)
    elif not catalog.no_majority and best.is_quarantined:
        advice += f"; or, {KEEP_CURRENT}"
    found = (
        Finding(name, passed=False, detail=f"{text}; {advice}") for name, text in problems.items()
    )
    return [*found, *skipped]
