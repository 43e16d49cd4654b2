"""Replaces the code of a running `emporium up`, and so of its archiver, after an upgrade.

The run file names the `program` that `up` runs. A command of another installation adds a
`successor`, which `up` executes in its own process. The pid, terminal and environment stay, so a
service manager notices nothing, and the archiver keeps its credentials. The store's processes keep
running. Releases rely on each other's use of these two keys.
"""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import emporium
from emporium.core.ops.version import VERSION
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_run_file, write_json
from emporium.local.forks import close_servers
from emporium.local.interrupts import STOP_SIGNALS

PACKAGE_ROOT: Final = str(Path(emporium.__file__).resolve().parent.parent)
PROGRAM: Final = {
    "version": VERSION,
    "python": os.path.realpath(sys.prefix),
    "package": PACKAGE_ROOT,
}
RENEWED: Final = "--renewed"
"""The hidden option with which `up` takes over a running store."""
_WAIT_S: Final = 60.0


def program_of(folder: StoreFolder) -> object:
    """The `PROGRAM` of the store's `up`, or None if it recorded none."""
    return (read_run_file(folder.run_file) or {}).get("program")


def release_of(folder: StoreFolder) -> tuple[int, int]:
    """The major and minor version of the store's `up`; (0, 0) if it is too old to record them."""
    program = program_of(folder)
    found = isinstance(program, dict) and re.match(r"(\d+)\.(\d+)", str(program.get("version")))
    return (int(found[1]), int(found[2])) if found else (0, 0)


def renew(folder: StoreFolder, supervisor: processes.ProcessKey) -> None:
    """Have `up` continue with this installation, and wait for that. Raises LocalError."""
    command = [sys.executable, "-P", "-m", "emporium", "up", RENEWED, f"--data={folder.root}"]
    _set_successor(folder, {"command": command, "package": PACKAGE_ROOT})
    deadline = time.monotonic() + _WAIT_S
    while program_of(folder) != PROGRAM:
        if time.monotonic() > deadline or not processes.runs(supervisor):
            _set_successor(folder, None)
            raise LocalError(
                f"`emporium up` (pid {supervisor.pid}) did not switch to this installation",
                f"see its output; or run {folder.command('down')}, then {folder.command('up')}",
            )
        time.sleep(processes.POLL_S)


def _set_successor(folder: StoreFolder, successor: dict[str, Any] | None) -> None:
    with folder.locked():
        if content := read_run_file(folder.run_file):
            write_json(folder.run_file, content | {"successor": successor})


def become(folder: StoreFolder, successor: dict[str, Any], prepare: Callable[[], None]) -> None:
    """If the successor starts here, call `prepare` and execute it. Stop signals stay blocked until
    it calls `accept_stop_signals`, so that none ends it without stopping the store. Raises
    LocalError."""
    _set_successor(folder, None)
    paths = filter(None, [successor["package"], os.environ.get("PYTHONPATH")])
    command, environ = successor["command"], os.environ | {"PYTHONPATH": os.pathsep.join(paths)}
    _require_start(command, environ)
    prepare()
    close_servers()
    signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
    try:
        os.execve(command[0], command, environ)  # noqa: S606 - only the owner can write the run file
    except OSError as error:
        accept_stop_signals()
        raise LocalError(f"cannot run {command[0]}: {error.strerror}") from None


def _require_start(command: list[str], environ: dict[str, str]) -> None:
    """Raise LocalError unless the command's code can be imported in this environment."""
    try:
        subprocess.run(
            [*command, "--help"], env=environ, capture_output=True, timeout=_WAIT_S / 2, check=True
        )
    except (OSError, subprocess.SubprocessError) as error:
        output = (getattr(error, "stderr", None) or b"").decode(errors="replace").splitlines()
        raise LocalError(f"cannot run {command[0]}: {output[-1] if output else error}") from None


def accept_stop_signals() -> None:
    """Deliver the stop signals that `become` has blocked."""
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
