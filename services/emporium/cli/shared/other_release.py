"""Warns that a local store's `emporium up` was not restarted after an upgrade."""

import sys

from emporium.cli.shared.console import Console
from emporium.local.launcher import Launcher


def warn_if_up_runs_another_release(launcher: Launcher) -> None:
    """Print the warning to stderr."""
    if launcher.restarts_with_other_code():
        Console(sys.stderr).line(
            "warning: `emporium up` runs another release and restarts crashed processes with that"
            " code, which the other processes may reject. Run `down` and `up` soon.",
            "yellow",
        )
