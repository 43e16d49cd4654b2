"""`verify`, `backup`, `restore`: the data of a store."""

from __future__ import annotations

import argparse
import os
import shlex
from pathlib import Path

from emporium.admin._archive.restore import add_options
from emporium.admin._backup import store_backup
from emporium.admin._backup.unfinished import restoring
from emporium.admin._backup.verify import verify_backup
from emporium.admin._inspect.findings import Finding
from emporium.admin._inspect.orders_files import compare_files, compare_orders_files
from emporium.admin._inspect.placed import is_placed
from emporium.admin._inspect.rules import broken_rules
from emporium.admin._inspect.standalone import (
    StandaloneFolder,
)
from emporium.admin._inspect.survey import history_findings
from emporium.admin._inspect.tables import export
from emporium.admin._inspect.verify import (
    check_files,
    compare_running,
    fetching_rows,
    members_of,
    read_groups,
)
from emporium.cli._commands.data import archive
from emporium.cli._selection.options import Use, declare
from emporium.cli._selection.stored_data import data_of, description_of
from emporium.cli._shared import audit
from emporium.cli._shared.confirmation import require_yes
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands, add_data, folder_of, store_in
from emporium.contracts._rules.price_decimals import decimals_in
from emporium.contracts.edition import Edition
from emporium.contracts.roles import GROUPS
from emporium.editions import EditionError, find_edition
from emporium.lab.report.results import Report, ScenarioResult
from emporium.local._private_format import is_private
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import StoreFolder, read_json
from emporium.local.modes import add_mode
from emporium.ops._paths import exists
from emporium.ops.config._archive_target import is_url
from emporium.ops.terminal import plural
from emporium.storage._proofs_file import PROOFS


def register(commands: Commands) -> None:
    """Add the parsers."""
    verify = commands.add_parser("verify", help="check a store, a backup file or an archive")
    declare(verify, Use(unless=("archive", "file")), "data")
    verify.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="backup file to check by restoring it to a temporary directory (default: check the"
        " store)",
    )
    verify.add_argument(
        "--all",
        action="store_true",
        help="also check every stored sale and order, or every object of an archive",
    )
    verify.add_argument(
        "--archive",
        metavar="TARGET",
        help="check that this s3:// URL or directory can be restored, without a store and without"
        " writing to it (default: check the store)",
    )
    add_options(verify)
    verify.add_argument(
        "--html", metavar="FILE", help="also write an HTML report to FILE (default: none)"
    )
    verify.set_defaults(run=verify_store)
    export = commands.add_parser("export", help="export each replica's items and orders as CSV")
    add_data(export)
    export.add_argument(
        "folder", metavar="DIR", help="output directory; existing files are replaced"
    )
    export.set_defaults(run=export_store)
    backup = commands.add_parser("backup", help="back up the catalog and orders to a file")
    add_data(backup)
    backup.add_argument("file", metavar="FILE", help="new file, or a backup to replace")
    backup.set_defaults(run=backup_store)
    restore = commands.add_parser(
        "restore", help="restore a stopped store from a backup or archive"
    )
    declare(restore, Use(replaces_data=True), "data")
    restore.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="file written by `emporium backup`, or an archive's s3:// URL or directory (default:"
        " if orders are missing, the store's own archive)",
    )
    add_options(restore)
    restore.add_argument(
        "--if-exists",
        action="store_true",
        help="do nothing if the data directory has a store or the archive is new, and fail if the"
        " data is older than the archive, or a store still writes to it (default: always restore)",
    )
    add_mode(restore, "the mode in the backup")
    restore.add_argument(
        "--yes",
        action="store_true",
        help="discard changes that are not in the backup without asking (default: ask)",
    )
    restore.set_defaults(run=restore_store)


def _edition(name: str) -> Edition:
    try:
        return find_edition(name)
    except EditionError as error:
        raise LocalError(str(error)) from None


def _check_store(
    folder: StoreFolder, arguments: argparse.Namespace, console: Console
) -> list[Finding]:
    """Check a store that `up` has made, by its processes if all of them run."""
    store = store_in(folder)
    members = members_of(folder, store)
    launcher = members.launcher
    replicas = (
        [endpoint for role in GROUPS for endpoint in launcher.plan.of(role)] if launcher else []
    )
    fetching = fetching_rows(replicas)
    names = {role: [n for n in members.names[role] if n not in fetching] for role in GROUPS}
    logs = read_groups(folder, names, console.progress, every_row=arguments.all)
    findings = [
        Finding(f"{name} skipped", passed=True, detail=how_far)
        for name, how_far in fetching.items()
    ]
    walked = "entry and sale" if arguments.all else "entry"
    if launcher and all(launcher.state(each.name) == "up" for each in replicas):
        console.line(
            f"Checking every {walked} in each journal, and the state of the running replicas."
        )
        findings += check_files(folder, logs, console.progress, compare=False)
        findings += compare_running(launcher, fetching)
        running = True
    else:
        reason = "some replicas are not running" if launcher else "the store is stopped"
        console.line(
            "Checking every row and the state of each restored replica (the store has not started)."
            if all(is_placed(folder, logs[role]) for role in GROUPS)
            else f"Checking every {walked} in each journal, and the replayed state ({reason})."
        )
        findings += check_files(folder, logs, console.progress, compare=True)
        running = False
    findings += history_findings(folder, logs)
    file = _edition(store["edition"]).orders_table.file
    if is_placed(folder, logs["order"]):  # any CSV files are those of the old group
        return findings
    return findings + compare_orders_files(folder, names["order"], file, running=running)


def _check_standalone(
    folder: StandaloneFolder, arguments: argparse.Namespace, console: Console
) -> list[Finding]:
    """Check replicas that were started by hand, by their files alone."""
    names = {role: folder.names(role) for role in GROUPS}
    logs = read_groups(folder, names, console.progress, every_row=arguments.all)
    walked = "entry and sale" if arguments.all else "entry"
    if folder.single:
        console.line(f"Checking every {walked} in one journal. Replicas are not compared.")
        return check_files(folder, logs, console.progress, compare=False)
    console.line(
        f"Checking every {walked} in each journal in {folder.root}, and the replayed state."
    )
    if not all(exists(path) for path in folder.directories.values()):
        console.line("If some replicas are stored elsewhere, check each separately with --data.")
    findings = check_files(folder, logs, console.progress, compare=True)
    findings += history_findings(folder, logs)
    file = _edition(folder.edition).orders_table.file
    paths = {name: folder.csv_file(name, file) for name in names["order"]}
    written = {name: path for name, path in paths.items() if path.parent.is_dir()}
    return findings + compare_files(written, file, running=folder.all_running())


def _check_backup(file: str, console: Console) -> list[Finding]:
    if not file or is_url(file) or os.path.isdir(file):  # noqa: PTH112 - it never raises
        raise CommandLineError(
            f"{file!r} is not a backup file", "use --data for a store, or --archive for an archive"
        )
    console.line(f"Restoring {file} to a temporary directory, and checking its rows and state.")
    return verify_backup(Path(file), console.progress)


def _check(arguments: argparse.Namespace, console: Console) -> tuple[str, list[Finding]]:
    """What was checked, and the findings."""
    file, target = getattr(arguments, "file", None), getattr(arguments, "archive", None)
    if file is not None and (arguments.data or target is not None):
        raise CommandLineError("FILE cannot be combined with --data or --archive")
    if target is not None:
        if arguments.data:
            raise CommandLineError("--archive and --data cannot be combined")
        return f"The archive in {target}.", archive.findings(arguments, console)
    if _chooses_in_archive(arguments):
        raise CommandLineError("--until and --history need --archive")
    if file is not None:
        return f"The backup in {file}.", _check_backup(file, console)
    folder = data_of(arguments)
    if isinstance(folder, StandaloneFolder):
        findings = _check_standalone(folder, arguments, console)
    else:
        findings = _check_store(folder, arguments, console)
        if target := _archive_of(folder):
            command = f"emporium verify --archive {shlex.quote(target)}"
            console.line(f"The archive is not checked; run `{command}`.")
    return f"The store in {folder.root}.", findings


def _chooses_in_archive(arguments: argparse.Namespace) -> bool:
    return bool(getattr(arguments, "until", 0) or getattr(arguments, "history", ""))


def _archive_of(folder: StoreFolder) -> str:
    return str((read_json(folder.settings_file) or {}).get("ARCHIVE", ""))


def verify_store(arguments: argparse.Namespace, console: Console) -> int:
    """Check the journals, compare the replicas, print the findings. Exit code 1 when one fails."""
    subject, findings = _check(arguments, console)
    console.line()
    show_findings(console, findings)
    if arguments.html:
        result = ScenarioResult(0, "verify", subject, findings)
        page = Report("Emporium verify", [result]).to_html()
        Path(arguments.html).write_text(page, encoding="utf-8")
    wrong = sum(not found.passed for found in findings)
    console.line()
    if wrong:
        console.line(f"NOT GOOD: {wrong} of {len(findings)} checks failed", "red")
    else:
        console.line(f"GOOD: all {len(findings)} checks passed", "green")
    return 1 if wrong else 0


def show_findings(console: Console, findings: list[Finding]) -> None:
    """Print one line for each finding: ok or WRONG, its name and its numbers."""
    width = max((len(found.name) for found in findings), default=0)
    for found in findings:
        mark = console.paint("ok   ", "green") if found.passed else console.paint("WRONG", "red")
        console.line(f"  {mark}  {found.name:<{width}}  {found.detail}".rstrip())


def export_store(arguments: argparse.Namespace, console: Console) -> int:
    """Write the tables of all replicas, and print the SHA-256 of each. Raises LocalError unless all
    were written."""
    folder = data_of(arguments)
    if isinstance(folder, StandaloneFolder):
        names, edition, like = sorted(folder.directories), folder.edition, folder.like
        decimals = folder.price_decimals
    else:
        store = store_in(folder)
        names = [name for role in GROUPS for name in members_of(folder, store).names[role]]
        edition, like = store["edition"], store.get("like", "")
        decimals = decimals_in(store)
    target = Path(arguments.folder)
    lines = export(
        folder, names, _edition(edition), target, console.progress, like=like, decimals=decimals
    )
    for number, line in enumerate(lines):
        if number == 0:  # a later file may fail
            audit.record(folder, "exported", to=arguments.folder)
        console.line(line)
    return 0


def backup_store(arguments: argparse.Namespace, console: Console) -> int:
    """Write a backup, and print how much is in it."""
    folder = data_of(arguments)
    path = Path(arguments.file)
    store_backup.check_target(path)
    store = description_of(folder)
    backup = store_backup.back_up(
        folder, store, path, lambda text: console.line(text, "yellow"), console.progress
    )
    audit.record(folder, "backed_up", to=arguments.file)
    console.line(
        f"{path}: {plural(backup.orders('catalog'), 'sale')} (catalog up to entry"
        f" {backup.catalog.index}), {plural(backup.orders('order'), 'order')} (order up to"
        f" entry {backup.order.index})"
    )
    return 0


def restore_store(arguments: argparse.Namespace, console: Console) -> int:
    """Put a backup in place; `up` starts the store from it."""
    folder = folder_of(arguments)
    if arguments.file is None:
        arguments.file = _archive_of(folder)
        if not (arguments.file and any(folder.root.glob(f"replicas/*/{PROOFS}"))):
            raise CommandLineError(
                "restore needs a backup file, or an archive's s3:// URL or directory",
                "it can be omitted only if orders are missing, and the last run had --archive",
            )
    source = str(arguments.file)
    if getattr(arguments, "if_exists", False):
        if os.path.isfile(source):  # noqa: PTH113 - it never raises
            raise CommandLineError(
                f"--if-exists needs an archive's s3:// URL or directory, not {source}"
            )
        if not archive.needs_restore(arguments, folder, console):
            return 0
    store_backup.check_stopped(folder)
    if is_url(source) or (source and os.path.isdir(source)):  # noqa: PTH112 - it never raises
        with restoring(folder), archive.backup_from(arguments, folder, console) as backup:
            _place(folder, backup, arguments, console)
        if not _archive_of(folder):
            console.line(f"Unless this is a drill, add `--archive {shlex.quote(source)}`.")
    elif _chooses_in_archive(arguments):
        raise CommandLineError(
            f"--until and --history need an archive's s3:// URL or directory, not {source}"
        )
    else:
        with restoring(folder):
            backup = store_backup.read_store_backup(Path(source), console.progress)
            _place(folder, backup, arguments, console)
    return 0


def _place(
    folder: StoreFolder,
    backup: store_backup.StoreBackup,
    arguments: argparse.Namespace,
    console: Console,
) -> None:
    store_backup.check_stopped(folder)
    dropped = store_backup.dropped_by(folder, backup)
    if dropped and not arguments.yes:
        require_yes(console, "restore", f"{folder.root}: {dropped}")
    for line in store_backup.restore(folder, backup, arguments.mode, console.progress):
        console.line(f"  {line}")
    audit.record(folder, "restored", backup=backup.made)
    for line in broken_rules(backup.catalog.head):
        console.line(f"Warning: {line}", "yellow")
    if is_private(store_backup.portable_settings(folder)):
        console.line("The store is private.")
    else:  # in 0.5.0, only `up` and the chart's backups recorded the setting
        console.line("The store is not private. If it should be, start it with `--private`.")
    console.line(
        f"Restored the backup of {backup.made} ({plural(backup.orders('catalog'), 'sale')}) to"
        f" {folder.root}. Run {folder.command('up')} to start the store."
    )
