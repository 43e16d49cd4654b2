"""`kill`, `start`, `restart`, `pause` and `resume`: control the processes of a local store."""

import argparse
import signal

from emporium.admin.local_store.process_control import (
    require_rolling_upgrade,
    rolling_restart,
    start_and_wait,
)
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, add_data, add_names, chosen_names, folder_of
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.launcher import Launcher
from emporium.local.owner import become_owner


def register(commands: Commands) -> None:
    """Add the parsers."""
    kill = commands.add_parser("kill")
    add_data(kill)
    add_names(kill)
    kill.add_argument(
        "--signal",
        default="KILL",
        metavar="NAME",
        help="name or number of the signal to send, such as TERM (default: KILL)",
    )
    kill.set_defaults(run=kill_names)
    for name, run in (
        ("start", start_names),
        ("restart", restart_names),
        ("pause", pause_names),
        ("resume", resume_names),
    ):
        parser = commands.add_parser(name)
        add_data(parser)
        add_names(parser)
        parser.set_defaults(run=run)


def signal_named(text: str) -> signal.Signals:
    """The signal of a name (`KILL`, `SIGKILL`) or a number (`9`). Raises CommandLineError."""
    try:
        if text.isdigit():
            return signal.Signals(int(text))
        name = text.upper()
        return signal.Signals[name if name.startswith("SIG") else f"SIG{name}"]
    except KeyError, ValueError:
        raise CommandLineError(
            f"unknown signal {text!r}", "use a signal number or a name such as KILL, TERM or INT"
        ) from None


def kill_names(arguments: argparse.Namespace, console: Console) -> int:
    """Send a signal to each process. For SIGKILL, wait until the process has exited."""
    number = signal_named(arguments.signal)
    launcher = Launcher.running(folder_of(arguments))
    for name in chosen_names(launcher, arguments.names, ("up", "paused")):
        key = launcher.kill(name, number)
        done = "was killed" if number is signal.SIGKILL else f"received {number.name}"
        console.line(f"{name} (pid {key.pid}) {done}")
    return 0


def start_names(arguments: argparse.Namespace, console: Console) -> int:
    """Start each dead process with the settings of `up`, then wait until it serves. Fails if none
    is dead."""
    become_owner(folder_of(arguments))
    launcher = Launcher.running(folder_of(arguments))
    names = chosen_names(launcher, arguments.names, ("dead",))
    states = {name: launcher.state(name) for name in names}
    dead = [name for name in names if states[name] == "dead"]
    if not dead:
        raise LocalError(f"{', '.join(names)} {'are' if names[1:] else 'is'} already running")
    require_rolling_upgrade(launcher)
    for name, state in states.items():
        if state != "dead":
            console.line(f"{name} is {'already running' if state == 'up' else state}")
    start_and_wait(launcher, dead, console.line)
    return 0


def restart_names(arguments: argparse.Namespace, console: Console) -> int:
    """Restart the named processes gracefully."""
    become_owner(folder_of(arguments))
    launcher = Launcher.running(folder_of(arguments))
    names = chosen_names(launcher, arguments.names)
    rolling_restart(launcher, names, console.line, lambda text: console.line(text, "yellow"))
    return 0


def pause_names(arguments: argparse.Namespace, console: Console) -> int:
    """Send SIGSTOP to each process."""
    launcher = Launcher.running(folder_of(arguments))
    for name in chosen_names(launcher, arguments.names, ("up",)):
        console.line(f"{name} (pid {launcher.pause(name).pid}) is paused")
    return 0


def resume_names(arguments: argparse.Namespace, console: Console) -> int:
    """Send SIGCONT to each process."""
    launcher = Launcher.running(folder_of(arguments))
    for name in chosen_names(launcher, arguments.names, ("paused",)):
        console.line(f"{name} (pid {launcher.resume(name).pid}) has resumed")
    return 0
