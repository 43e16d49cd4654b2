"""`verify`: check a store, a backup file or an archive."""

from __future__ import annotations

import argparse
import os
import shlex
from pathlib import Path

from emporium.admin._archive.restore import add_options
from emporium.admin._backup.verify import verify_backup
from emporium.admin._inspect.findings import Finding
from emporium.admin._inspect.orders_files import compare_files, compare_orders_files
from emporium.admin._inspect.placed import is_placed
from emporium.admin._inspect.standalone import StandaloneFolder
from emporium.admin._inspect.survey import history_findings
from emporium.admin._inspect.verify import (
    check_files,
    compare_running,
    fetching_rows,
    members_of,
    read_groups,
)
from emporium.cli._selection.options import Use, declare
from emporium.cli._selection.stored_data import data_of, edition_named
from emporium.cli._shared import archive
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands, store_in
from emporium.contracts.roles import GROUPS
from emporium.lab.report.results import Report, ScenarioResult
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder
from emporium.ops._paths import exists
from emporium.ops.config._archive_target import is_url


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("verify", help="check a store, a backup file or an archive")
    declare(parser, Use(unless=("archive", "file")), "data")
    parser.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="backup file to check by restoring it to a temporary directory (default: check the"
        " store)",
    )
    parser.add_argument(
        "--all",
        action="store_true",
        help="also check every stored sale and order, or every object of an archive",
    )
    parser.add_argument(
        "--archive",
        metavar="TARGET",
        help="check that this s3:// URL or directory can be restored, without a store and without"
        " writing to it (default: check the store)",
    )
    add_options(parser)
    parser.add_argument(
        "--html", metavar="FILE", help="also write an HTML report to FILE (default: none)"
    )
    parser.set_defaults(run=verify_store)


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
    file = edition_named(store["edition"]).orders_table.file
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
    file = edition_named(folder.edition).orders_table.file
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
    if archive.chooses_in_archive(arguments):
        raise CommandLineError("--until and --history need --archive")
    if file is not None:
        return f"The backup in {file}.", _check_backup(file, console)
    folder = data_of(arguments)
    if isinstance(folder, StandaloneFolder):
        findings = _check_standalone(folder, arguments, console)
    else:
        findings = _check_store(folder, arguments, console)
        if target := archive.archive_of(folder):
            command = f"emporium verify --archive {shlex.quote(target)}"
            console.line(f"The archive is not checked; run `{command}`.")
    return f"The store in {folder.root}.", findings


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
