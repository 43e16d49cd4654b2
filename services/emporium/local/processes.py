"""Processes by identity: a pid is signalled only while it is the process that was started.

The system reuses pids. So a process is identified by its pid **and** its start time, and by the
boot where the system shows it; both are compared before every signal. Each role leads a process
group of its own (the gunicorn master and its worker), so that one kill ends all of it. The system
doesn't reuse the number of a group that still has members.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from functools import cache
from pathlib import Path

LINUX = sys.platform.startswith("linux")
POLL_S = 0.02  # between two checks of a process that is expected to end


@dataclass(frozen=True, slots=True)
class ProcessKey:
    """The identity of a process that leads its group. Two values of `started` can only be
    compared."""

    pid: int
    started: str


@dataclass(frozen=True, slots=True)
class _ProcessRow:
    """One process as the system shows it."""

    pid: int
    group: int
    state: str  # one letter: T stopped, Z zombie
    started: str
    threads: int = 1

    @property
    def ended(self) -> bool:
        """Whether the whole process has ended. After a kill the leading thread may be a zombie
        while other threads still hold sockets and locks."""
        return self.state == "Z" and self.threads <= 1


@cache
def _boot() -> str:
    try:
        return Path("/proc/sys/kernel/random/boot_id").read_text("ascii").strip()
    except OSError:
        return ""


def _proc_row(pid: int) -> _ProcessRow | None:
    """A process by /proc. proc(5): fields 3, 5, 20 and 22 are state, group, threads, start time."""
    try:
        text = Path(f"/proc/{pid}/stat").read_text("utf-8", "replace")
    except OSError:
        return None
    # The name, field 2, is in brackets and may itself contain brackets and blanks.
    fields = text[text.rfind(")") + 2 :].split()
    return _ProcessRow(pid, int(fields[2]), fields[0], f"{_boot()}:{fields[19]}", int(fields[17]))


def _ps_rows(*selection: str, local_time: bool = False) -> list[_ProcessRow]:
    """Processes by ps, where there is no /proc. ps formats start times by time zone and locale."""
    environ = None if local_time else os.environ | {"TZ": "UTC0", "LC_ALL": "C"}
    command = ["ps", *selection, "-o", "pid=,pgid=,state=,lstart="]
    result = subprocess.run(command, env=environ, capture_output=True, text=True, check=False)
    rows = []
    for line in result.stdout.splitlines():
        pid, group, state, started = line.split(None, 3)
        rows.append(_ProcessRow(int(pid), int(group), state[0], started.strip()))
    return rows


def _row(pid: int) -> _ProcessRow | None:
    if LINUX:
        return _proc_row(pid)
    return next(iter(_ps_rows("-p", str(pid))), None)


def _rows() -> list[_ProcessRow]:
    if not LINUX:
        return _ps_rows("-A")
    pids = [int(item.name) for item in Path("/proc").iterdir() if item.name.isdigit()]
    return [row for row in map(_proc_row, pids) if row is not None]


def _matches(row: _ProcessRow, key: ProcessKey) -> bool:
    """Whether the row is the key's process. An older release's run file has ps's local time."""
    if row.started == key.started:
        return True
    rows = [] if LINUX else _ps_rows("-p", str(key.pid), local_time=True)
    return any(each.started == key.started for each in rows)


def key_of(pid: int) -> ProcessKey:
    """The identity of a running process. Raises ProcessLookupError."""
    row = _row(pid)
    if row is None:
        raise ProcessLookupError(pid)
    return ProcessKey(pid, row.started)


def command_of(pid: int) -> str:
    """The command line of a process, for messages; empty when the system hides it."""
    if LINUX:
        try:
            return Path(f"/proc/{pid}/cmdline").read_text("utf-8", "replace").replace("\0", " ")
        except OSError:
            return ""
    command = ["ps", "-p", str(pid), "-o", "command="]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def group_members(key: ProcessKey) -> list[int]:
    """The living processes of the group that `key` leads, also after the leader has ended. Empty
    when the pid belongs to another process by now."""
    leader = _row(key.pid)
    if leader is not None and not _matches(leader, key):
        return []
    try:
        os.killpg(key.pid, 0)
    except ProcessLookupError:
        return []
    except PermissionError:  # macOS raises this for a group of zombies
        pass
    return [row.pid for row in _rows() if row.group == key.pid and not row.ended]


def alive(key: ProcessKey) -> bool:
    """Whether any process of the group lives."""
    return runs(key) or bool(group_members(key))


def runs(key: ProcessKey) -> bool:
    """Whether the leading process itself lives."""
    row = _row(key.pid)
    return row is not None and _matches(row, key) and not row.ended


def paused(key: ProcessKey) -> bool:
    """Whether the leading process is stopped (SIGSTOP)."""
    row = _row(key.pid)
    return row is not None and _matches(row, key) and row.state == "T"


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
