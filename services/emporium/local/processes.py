"""Identifies, inspects and signals processes without being misled by pid reuse.

A process is identified by its pid **and** its start time, which includes the boot ID where
available. Both are compared before every signal. Each role leads a process group of its own (the
gunicorn master and its worker), so that one kill ends both. The kernel does not reuse the id of a
process group that still has members, so the group can be signaled safely even after its leader has
exited.

The start time does not come from psutil. Its `create_time()` changes when the wall clock is set,
and the start time saved in the store's `run.json` must identify a process to later commands,
including those of later releases.
"""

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
POLL_S = 0.02  # the polling interval while waiting for a process to exit
_UNAVAILABLE = (psutil.Error, OSError)  # the process has ended, or the system hides it


@dataclass(frozen=True, slots=True)
class ProcessKey:
    """The identity of a process group leader. `started` is opaque: compare it only for equality."""

    pid: int
    started: str


@cache
def _boot() -> str:
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
    except OSError:
        return ""


def _start_time(process: psutil.Process) -> str:
    """Return the process's start time as an opaque string. On Linux, it consists of the boot ID and
    the clock ticks from boot to the start (field 22 of /proc/PID/stat)."""
    if not LINUX:
        return _ps_start_time(process)
    return _linux_stat(process.pid)[1]


def _linux_stat(pid: int) -> tuple[str, str]:
    """The process's state letter and start time from /proc. Raises OSError."""
    with io.FileIO(f"/proc/{pid}/stat") as file:
        # The name, field 2, is in parentheses and may itself contain parentheses and spaces.
        fields = file.read(4096).rpartition(b")")[2].decode().split()
    return fields[0], f"{_boot()}:{fields[19]}"


# Caching is safe despite pid reuse, because `psutil.Process` equality includes the creation time.
@lru_cache(maxsize=256)
def _ps_start_time(process: psutil.Process, *, local_time: bool = False) -> str:
    """The start time as ps formats it, which depends on the time zone and locale."""
    environ = None if local_time else os.environ | {"TZ": "UTC0", "LC_ALL": "C"}
    command = ["ps", "-p", str(process.pid), "-o", "lstart="]
    result = subprocess.run(command, env=environ, capture_output=True, text=True, check=False)
    if not result.stdout.strip():
        raise psutil.NoSuchProcess(process.pid)
    return result.stdout.strip()


def _matches(process: psutil.Process, key: ProcessKey) -> bool:
    """Whether `key` identifies `process`. Outside Linux, older releases recorded the start time in
    the user's time zone and locale, so that form is accepted too."""
    if _start_time(process) == key.started:
        return True
    return not LINUX and _ps_start_time(process, local_time=True) == key.started


def _lives(process: psutil.Process) -> bool:
    """Whether any thread is alive. After a kill, the main thread may be a zombie while other
    threads still hold sockets and locks."""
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
    """The working directory of the process group leader; None if it has ended or is hidden."""
    with contextlib.suppress(*_UNAVAILABLE):
        if runs(key) and (path := psutil.Process(key.pid).cwd()):
            return Path(path)
    return None


def group_members(key: ProcessKey) -> list[int]:
    """The live pids in the process group of `key`, even after its leader has exited. Empty if the
    leader's pid has been reused."""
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
            # pid 0 exists on macOS, but getpgid(0) would return the caller's group.
            if pid and os.getpgid(pid) == key.pid and _lives(psutil.Process(pid)):
                members.append(pid)
    return members


def alive(key: ProcessKey) -> bool:
    """Whether any member of the process group is alive."""
    return runs(key) or bool(group_members(key))


def runs(key: ProcessKey) -> bool:
    """Whether the process group leader itself is alive."""
    with contextlib.suppress(*_UNAVAILABLE):
        process = psutil.Process(key.pid)
        return _matches(process, key) and _lives(process)
    return False


def paused(key: ProcessKey) -> bool:
    """Whether the process group leader is stopped (SIGSTOP)."""
    with contextlib.suppress(*_UNAVAILABLE):
        process = psutil.Process(key.pid)
        return _matches(process, key) and process.status() == psutil.STATUS_STOPPED
    return False


def process_state(key: ProcessKey) -> str:
    """Return whether the process is `up`, `paused` or `dead`. On Linux, checking a running process
    takes only one read from /proc."""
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
    """Signal only the gunicorn master, which stops its own worker. False if it has exited."""
    if not runs(key):
        return False
    try:
        os.kill(key.pid, number)
    except ProcessLookupError:
        return False
    return True


def wait_gone(keys: list[ProcessKey], seconds: float) -> list[ProcessKey]:
    """Wait up to `seconds` for the process groups to exit. Returns the keys of the survivors."""
    deadline = time.monotonic() + seconds
    left = [key for key in keys if alive(key)]
    while left and time.monotonic() < deadline:
        time.sleep(POLL_S)
        left = [key for key in left if alive(key)]
    return left
