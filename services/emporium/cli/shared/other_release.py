"""Notices that a local store's `emporium up` was not renewed after an upgrade."""

import sys
from typing import Final

from emporium.cli.shared.console import Console
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher

_PROBLEM: Final = (
    "`emporium up` runs another release, and would restart a crashed process with that code"
)


def _remedy(launcher: Launcher) -> str:
    command = launcher.folder.command
    return f"run {command('down')}, then {command('up')}"


def warn_if_up_runs_another_release(launcher: Launcher) -> None:
    """Print the warning to stderr."""
    if launcher.restarts_with_other_code():
        Console(sys.stderr).line(f"warning: {_PROBLEM}; {_remedy(launcher)}", "yellow")


def require_current_up(launcher: Launcher) -> None:
    """Raise LocalError if a finalized store would reject the processes that `up` restarts."""
    if launcher.restarts_with_other_code():
        raise LocalError(_PROBLEM, f"nothing was changed; {_remedy(launcher)}")
