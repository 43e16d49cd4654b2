"""Stops a local store's processes for `up` and `down`, and prints the result."""

from emporium.cli.shared.console import Console
from emporium.local.launcher import GRACE_S, Launcher

DATA_STAYS = "; the data is kept."


def stop_processes(launcher: Launcher, console: Console, ending: str = DATA_STAYS) -> None:
    """Stop all processes, and name any that had to be killed. `ending` is appended to the final
    message."""
    killed = launcher.stop()
    if killed:
        console.line(f"Killed after {GRACE_S:g} s: {', '.join(killed)}", "yellow")
    console.line(f"All processes have stopped{ending}")
