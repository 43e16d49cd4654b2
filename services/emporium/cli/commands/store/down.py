"""`down`: stop a local store and keep its data."""

import argparse
import contextlib

from emporium.admin.local_store.process_control import stop_supervisor
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_data, folder_of
from emporium.cli.shared.stopping import DATA_STAYS, stop_processes
from emporium.core.ops.terminal import plural
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("down")
    add_data(parser)
    parser.set_defaults(run=down_store)


def down_store(arguments: argparse.Namespace, console: Console) -> int:
    """Ask `up` to stop. If `up` was killed, stop its orphaned processes. The exit code is 1 if the
    archive may lack changes or has a problem, so that a script does not delete the data next."""
    folder = folder_of(arguments)
    launcher = Launcher.running(folder, any_format=True)
    supervisor = launcher.supervisor()
    result = _archive_warning(launcher, is_orphaned=supervisor is None)
    if supervisor is None:
        stop_processes(launcher, console)
    else:
        stop_supervisor(launcher, supervisor)
        console.line(f"The store has stopped{DATA_STAYS}")
    if not result:
        return 0
    with contextlib.suppress(OSError, UnicodeError):
        result = folder.archive_result_file.read_text() or result
    console.line(result)
    return int(result.startswith("Warning:"))


def _archive_warning(launcher: Launcher, *, is_orphaned: bool) -> str:
    """The warning to print if the archiver leaves no final report. Empty without an archive."""
    if not (target := dict(launcher.plan.settings).get("ARCHIVE")):
        return ""
    lacks = "may lack the latest changes"
    for replica in launcher.plan.of("catalog") if is_orphaned else ():
        if rows := (status_of(replica) or {}).get("archive_lag_rows"):
            lacks = f"lacks about {plural(rows, 'ledger row')}"
    return (
        f"Warning: the archiver did not finish, so the archive in {target} {lacks}."
        f" It catches up after {launcher.folder.command('up')}."
    )
