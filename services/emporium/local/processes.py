"""Processes by identity: a pid is signalled only while it is the process that was started.

The system reuses pids. So a process is identified by its pid **and** its start time, and by the
boot where the system shows it; both are compared before every signal. Each role leads a process
group of its own (the gunicorn master and its worker), so that one kill ends all of it. The system
doesn't reuse the number of a group that still has members.

The start time does not come from psutil. Its `create_time()` changes when the wall clock is set,
and the run file must identify a process to later commands, including those of later releases.
"""

from __future__ import annotations

import contextlib
import io
import os
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from functools import cache, lru_cache
from pathlib import Path

import psutil

LINUX = sys.platform.startswith("linux")
POLL_S = 0.02  # between two checks of a process that is expected to end
_UNAVAILABLE = (psutil.Error, OSError)  # the process has ended, or the system hides it


@dataclass(frozen=True, slots=True)
class ProcessKey:
    """The identity of a process that leads its group. Two values of `started` can only be
    compared."""

    pid: int
    started: str


@cache
def _boot() -> str:
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
    except OSError:
        return ""


def _start_time(process: psutil.Process) -> str:
    """On Linux, the boot ID and the clock ticks since boot: field 22 in proc(5)."""
    if not LINUX:
        return _ps_start_time(process)
    return _linux_stat(process.pid)[1]


def _linux_stat(pid: int) -> tuple[str, str]:
    """The state's letter, and the start time. Raises OSError."""
    with io.FileIO(f"/proc/{pid}/stat") as file:
        # The name, field 2, is in parentheses and may itself contain parentheses and spaces.
        fields = file.read(4096).rpartition(b")")[2].decode().split()
    return fields[0], f"{_boot()}:{fields[19]}"


@lru_cache(maxsize=256)  # two psutil processes differ if a pid was reused
def _ps_start_time(process: psutil.Process, *, local_time: bool = False) -> str:
    """The start time as ps formats it, which depends on the time zone and locale."""
    environ = None if local_time else os.environ | {"TZ": "UTC0", "LC_ALL": "C"}
    command = ["ps", "-p", str(process.pid), "-o", "lstart="]
    result = subprocess.run(command, env=environ, capture_output=True, text=True, check=False)
    if not result.stdout.strip():
        raise psutil.NoSuchProcess(process.pid)
    return result.stdout.strip()


def _matches(process: psutil.Process, key: ProcessKey) -> bool:
    """Whether this is the key's process. An older release's run file has ps's local time."""
    if _start_time(process) == key.started:
        return True
    return not LINUX and _ps_start_time(process, local_time=True) == key.started


def _lives(process: psutil.Process) -> bool:
    """After a kill, the main thread may be a zombie while others still hold sockets and locks."""
    return process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1


def key_of(pid: int) -> ProcessKey:
    """The identity of a running process. Raises ProcessLookupError."""
    try:
        return ProcessKey(pid, _start_time(psutil.Process(pid)))
    except _UNAVAILABLE:
        raise ProcessLookupError(pid) from None


def command_of(pid: int) -> str:
    """The command line of a process, for messages; empty when the system hides it."""
    with contextlib.suppress(*_UNAVAILABLE):
        return " ".join(psutil.Process(pid).cmdline())
    return ""


def working_directory(key: ProcessKey) -> Path | None:
    """The working directory of the leading process; None if it has ended or is hidden."""
    with contextlib.suppress(*_UNAVAILABLE):
        if runs(key) and (path := psutil.Process(key.pid).cwd()):
            return Path(path)
    return None


def group_members(key: ProcessKey) -> list[int]:
    """The living processes of the group that `key` leads, also after the leader has ended. Empty
    when the pid belongs to another process by now."""
    with contextlib.suppress(*_UNAVAILABLE):
        if not _matches(psutil.Process(key.pid), key):
            return []
    try:
        os.killpg(key.pid, 0)
    except ProcessLookupError:
        return []
    except PermissionError:  # macOS raises this for a group of zombies
        pass
    members = []
    for pid in psutil.pids():
        with contextlib.suppress(*_UNAVAILABLE):
            # pid 0 exists on macOS, and means the caller to getpgid.
            if pid and os.getpgid(pid) == key.pid and _lives(psutil.Process(pid)):
                members.append(pid)
    return members


def alive(key: ProcessKey) -> bool:
    """Whether any process of the group lives."""
    return runs(key) or bool(group_members(key))


def runs(key: ProcessKey) -> bool:
    """Whether the leading process itself lives."""
    with contextlib.suppress(*_UNAVAILABLE):
        process = psutil.Process(key.pid)
        return _matches(process, key) and _lives(process)
    return False


def paused(key: ProcessKey) -> bool:
    """Whether the leading process is stopped (SIGSTOP)."""
    with contextlib.suppress(*_UNAVAILABLE):
        process = psutil.Process(key.pid)
        return _matches(process, key) and process.status() == psutil.STATUS_STOPPED
    return False


def process_state(key: ProcessKey) -> str:
    """`up`, `paused` or `dead`. On Linux, the usual case takes one read."""
    with contextlib.suppress(OSError):
        if LINUX and _linux_stat(key.pid) in (("S", key.started), ("R", key.started)):
            return "up"
    return "dead" if not alive(key) else "paused" if paused(key) else "up"


def signal_group(key: ProcessKey, number: signal.Signals) -> bool:
    """Signal every process of the group. False when none is left."""
    if not group_members(key):
        return False
    try:
        os.killpg(key.pid, number)
    except ProcessLookupError:
        return False
    return True


def signal_leader(key: ProcessKey, number: signal.Signals) -> bool:
    """Signal the leading process alone, which stops its worker. False when it has ended."""
    if not runs(key):
        return False
    try:
        os.kill(key.pid, number)
    except ProcessLookupError:
        return False
    return True


def wait_gone(keys: list[ProcessKey], seconds: float) -> list[ProcessKey]:
    """Wait until none of the groups lives. Returns those that are left after `seconds`."""
    deadline = time.monotonic() + seconds
    left = [key for key in keys if alive(key)]
    while left and time.monotonic() < deadline:
        time.sleep(POLL_S)
        left = [key for key in left if alive(key)]
    return left
