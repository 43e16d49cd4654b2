"""`verify`: check a store, a backup file or an archive."""

import argparse
import os
import shlex
from pathlib import Path

from emporium.admin.archive.restore import add_options
from emporium.admin.backup.verify import verify_backup
from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.missing_rows import recovery_from
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.inspect.store_checks import check_standalone, check_store
from emporium.cli.selection.options import Use, declare
from emporium.cli.selection.stored_data import data_of
from emporium.cli.shared import archive
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands
from emporium.core.contracts.messages.missing_orders import ARCHIVE
from emporium.core.ops.config.archive_target import is_url
from emporium.lab.report.results import Report, ScenarioResult
from emporium.local.errors import CommandLineError


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("verify")
    declare(parser, Use(unless=("archive", "file")), "data")
    parser.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="backup file to check by restoring it to a temporary directory (default: check the"
        " store)",
    )
    parser.add_argument(
        "--quick", action="store_true", help="skip a store's earlier orders and other ledger rows"
    )
    parser.add_argument(
        "--all", action="store_true", help="also check an archive's objects that no restore reads"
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


def _check_backup(file: str, console: Console) -> list[Finding]:
    if not file or is_url(file) or os.path.isdir(file):  # noqa: PTH112 - it never raises
        raise CommandLineError(
            f"{file!r} is not a backup file", "use --data for a store, or --archive for an archive"
        )
    console.line(f"Restoring {file} to a temporary directory, and checking its rows and state.")
    return verify_backup(Path(file), console.progress)


def _check(arguments: argparse.Namespace, console: Console) -> tuple[str, list[Finding]]:
    """Check the store, backup or archive. Returns a sentence that names it, and the findings."""
    file, target = arguments.file, arguments.archive
    if file is not None and (arguments.data or target is not None):
        raise CommandLineError("FILE cannot be combined with --data or --archive")
    if arguments.quick and (arguments.all or (file, target) != (None, None)):
        raise CommandLineError("--quick cannot be combined with FILE, --archive or --all")
    if target is not None:
        if arguments.data:
            raise CommandLineError("--archive and --data cannot be combined")
        return f"The archive in {target}.", archive.findings(arguments, console)
    if archive.chooses_in_archive(arguments):
        raise CommandLineError("--until and --history need --archive")
    if file is not None:
        return f"The backup in {file}.", _check_backup(file, console)
    folder, every_row = data_of(arguments), not arguments.quick
    if isinstance(folder, StandaloneFolder):
        findings = check_standalone(folder, console.line, console.progress, every_row=every_row)
    else:
        findings = check_store(folder, console.line, console.progress, every_row=every_row)
        target = archive.archive_of(folder)
        if target and (missing := archive.compare(target, folder, console)) is not None:
            test = f"to test a restore, run `emporium verify --archive {shlex.quote(target)}`"
            detail = f"{missing} {recovery_from(folder, ARCHIVE)}" if missing else test
            findings.append(Finding("the store has every archived change", not missing, detail))
    return f"The store in {folder.root}.", findings


def verify_store(arguments: argparse.Namespace, console: Console) -> int:
    """Check the store, backup or archive, and print the findings. Exit code 1 if a check fails."""
    subject, findings = _check(arguments, console)
    console.line()
    console.line(subject)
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
    """Print one line for each finding: ok or WRONG, its name and its details."""
    width = max((len(found.name) for found in findings), default=0)
    for found in findings:
        mark = console.paint("ok   ", "green") if found.passed else console.paint("WRONG", "red")
        console.line(f"  {mark}  {found.name:<{width}}  {found.detail}".rstrip())
