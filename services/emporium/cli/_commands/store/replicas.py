"""`kill`, `start`, `restart`, `pause` and `resume`: control the processes of a local store."""

from __future__ import annotations

import argparse
import signal

from emporium.cli._shared.console import Console
from emporium.cli._shared.options import (
    Commands,
    add_data,
    add_names,
    check_settings,
    chosen_names,
    folder_of,
)
from emporium.local import _https
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.launcher import GRACE_S, Launcher
from emporium.local.processes import wait_gone
from emporium.local.readiness import status_of, wait_until_serves

SERVES_S = 60.0


def register(commands: Commands) -> None:
    """Add the parsers."""
    kill = commands.add_parser("kill", help="kill a process; it stays down until you start it")
    add_data(kill)
    add_names(kill)
    kill.add_argument(
        "--signal",
        default="KILL",
        metavar="NAME",
        help="name or number of the signal to send, such as TERM (default: KILL)",
    )
    kill.set_defaults(run=kill_names)
    for name, summary, run in (
        ("start", "start a stopped process and wait until it is ready", start_names),
        ("restart", "gracefully restart processes, one at a time", restart_names),
        ("pause", "suspend a process (SIGSTOP)", pause_names),
        ("resume", "resume a paused process (SIGCONT)", resume_names),
    ):
        parser = commands.add_parser(name, help=summary)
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
    except (KeyError, ValueError):
        raise CommandLineError(
            f"unknown signal {text!r}", "use a signal number or a name such as KILL, TERM or INT"
        ) from None


def kill_names(arguments: argparse.Namespace, console: Console) -> int:
    """Send a signal to each process. After KILL each has ended."""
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
    launcher = Launcher.running(folder_of(arguments))
    names = chosen_names(launcher, arguments.names, ("dead",))
    states = {name: launcher.state(name) for name in names}
    dead = [name for name in names if states[name] == "dead"]
    if not dead:
        raise LocalError(f"{', '.join(names)} {'are' if names[1:] else 'is'} already running")
    for name, state in states.items():
        if state != "dead":
            console.line(f"{name} is {'already running' if state == 'up' else state}")
    _start(launcher, dead, console)
    return 0


def _start(launcher: Launcher, names: list[str], console: Console) -> None:
    keys = {name: launcher.start(name) for name in names}
    for name, key in keys.items():
        wait_until_serves(launcher, name, SERVES_S, console.line)
        console.line(f"{name} (pid {key.pid}) is ready")


def restart_names(arguments: argparse.Namespace, console: Console) -> int:
    """Restart the processes that are not serving, then each other one while its peers are ready."""
    launcher = Launcher.running(folder_of(arguments))
    names = chosen_names(launcher, arguments.names)
    _check_can_start(launcher, names)
    serving = [name for name in names if _serves(launcher, name)]
    _restart(launcher, [name for name in names if name not in serving], console)
    for name in serving:
        _require_peers(launcher, name, console)
        _restart(launcher, [name], console)
    return 0


def _check_can_start(launcher: Launcher, names: list[str]) -> None:
    """Raise LocalError for a file or setting that one of these processes would reject."""
    _https.check(launcher.plan, launcher.folder, {})
    with launcher.folder.locked():
        launcher.folder.make_scoped_tokens()
    for endpoint in map(launcher.plan.endpoint, names):
        check_settings(launcher.environment(endpoint), endpoint.role, {})


def _serves(launcher: Launcher, name: str) -> bool:
    status = status_of(launcher.plan.endpoint(name))
    return status is not None and bool(status.get("serving", True))


def _restart(launcher: Launcher, names: list[str], console: Console) -> None:
    for name in names:
        running = launcher.state(name) != "dead"
        if running and wait_gone([launcher.kill(name, signal.SIGTERM)], GRACE_S):
            launcher.kill(name)
    _start(launcher, names, console)


def _require_peers(launcher: Launcher, name: str, console: Console) -> None:
    role = launcher.plan.endpoint(name).role
    peers = [peer for peer in launcher.plan.of(role) if peer.name != name]
    if not peers and role != "cache":
        console.line(f"{name} has no peer, so sales pause while it restarts", "yellow")
    for peer in peers:
        if (state := launcher.state(peer.name)) != "up":
            raise LocalError(
                f"{name} was not restarted, because {peer.name} is {state}",
                f"start or resume {peer.name} first",
            )
        wait_until_serves(launcher, peer.name, SERVES_S, console.line)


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
