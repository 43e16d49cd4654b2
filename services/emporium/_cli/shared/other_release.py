"""Warns that a local store's `emporium up` was not restarted after an upgrade."""

from __future__ import annotations

import argparse
import sys

from emporium._cli.selection.options import is_remote
from emporium._cli.shared.console import Console
from emporium._cli.shared.options import folder_of
from emporium._tools.local.launcher import Launcher


def warn_if_up_runs_another_release(arguments: argparse.Namespace) -> None:
    """Print the warning to stderr. A remote store has no `emporium up` to check."""
    if is_remote(arguments):
        return
    if Launcher.running(folder_of(arguments)).restarts_with_other_code():
        Console(sys.stderr).line(
            "warning: `emporium up` runs another release and restarts crashed processes with that"
            " code, which a finalized store rejects. Run `down` and `up` soon. Until then, recover"
            " a crashed or failing process with `emporium restart NAME`.",
            "yellow",
        )
