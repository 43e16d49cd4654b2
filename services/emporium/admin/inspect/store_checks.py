"""Chooses and runs the checks of `emporium verify` for a store's data directory."""

from collections.abc import Callable

from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.orders_files import compare_files, compare_orders_files
from emporium.admin.inspect.placed import is_placed
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.inspect.survey import history_findings
from emporium.admin.inspect.verify import (
    check_files,
    compare_running,
    fetching_rows,
    members_of,
    read_groups,
)
from emporium.admin.local_store.description import store_in
from emporium.contracts.edition import Edition
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.paths import exists
from emporium.core.storage.row_table import Progress
from emporium.editions import EditionError, find_edition
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder

Report = Callable[[str], None]


def check_store(
    folder: StoreFolder, report: Report, progress: Progress, *, every_row: bool
) -> list[Finding]:
    """Check the journals of a store that `up` created. The replicas' states come from their
    processes if all are running, and otherwise from a replay of the journals."""
    store = store_in(folder)
    members = members_of(folder, store)
    launcher = members.launcher
    replicas = (
        [endpoint for role in GROUPS for endpoint in launcher.plan.of(role)] if launcher else []
    )
    fetching = fetching_rows(replicas)
    names = {role: [n for n in members.names[role] if n not in fetching] for role in GROUPS}
    logs = read_groups(folder, names, progress, every_row=every_row)
    findings = [
        Finding(f"{name} skipped", passed=True, detail=how_far)
        for name, how_far in fetching.items()
    ]
    walked = "entry and row" if every_row else "entry"
    if launcher and all(launcher.state(each.name) == "up" for each in replicas):
        report(f"Checking every {walked} in each journal, and the state of the running replicas.")
        findings += check_files(folder, logs, progress, compare=False)
        findings += compare_running(launcher, fetching)
        running = True
    else:
        reason = "some replicas are not running" if launcher else "the store is stopped"
        report(
            "Checking every row and the state of each restored replica (the store has not started)."
            if all(is_placed(folder, logs[role]) for role in GROUPS)
            else f"Checking every {walked} in each journal, and the replayed state ({reason})."
        )
        findings += check_files(folder, logs, progress, compare=True)
        running = False
    findings += history_findings(folder, logs)
    file = edition_named(store["edition"]).orders_table.file
    if is_placed(folder, logs["order"]):  # any CSV files predate the restore or `force-new`
        return findings
    return findings + compare_orders_files(folder, names["order"], file, running=running)


def check_standalone(
    folder: StandaloneFolder, report: Report, progress: Progress, *, every_row: bool
) -> list[Finding]:
    """Check replicas that were started by hand, using only their files."""
    names = {role: folder.names(role) for role in GROUPS}
    logs = read_groups(folder, names, progress, every_row=every_row)
    walked = "entry and row" if every_row else "entry"
    if folder.single:
        report(f"Checking every {walked} in one journal. Replicas are not compared.")
        return check_files(folder, logs, progress, compare=False)
    report(f"Checking every {walked} in each journal in {folder.root}, and the replayed state.")
    if not all(exists(path) for path in folder.directories.values()):
        report("If some replicas are stored elsewhere, check each separately with --data.")
    findings = check_files(folder, logs, progress, compare=True)
    findings += history_findings(folder, logs)
    file = edition_named(folder.edition).orders_table.file
    paths = {name: folder.csv_file(name, file) for name in names["order"]}
    written = {name: path for name, path in paths.items() if path.parent.is_dir()}
    return findings + compare_files(written, file, running=folder.all_running())


def edition_named(name: str) -> Edition:
    """Find the edition that a store's files name. Raises LocalError."""
    try:
        return find_edition(name)
    except EditionError as error:
        raise LocalError(str(error)) from None
