"""Runs a shell command, and tracks and signals all processes that it starts."""

import os
import signal
import subprocess
import threading
import time
import uuid
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import psutil

from emporium.local import processes

MAX_OUTPUT: Final = 128 * 1024
MARKER: Final = "CHECK_LAB_PROCESS"
"""An environment variable with a unique value for each tree. Descendants inherit it, so it
identifies even a daemon that has detached from its parent and its process group."""
_WATCHDOG: Final = """read line; kill -s KILL -- "-$1"
kill -s KILL $(grep -ls "$2" /proc/[0-9]*/environ | cut -d/ -f3)"""


class ProcessTree:
    """A shell command and its descendants, which run until `kill`. Their output is appended to a
    buffer that keeps the last `MAX_OUTPUT` bytes."""

    def __init__(self, command: str, cwd: Path, env: Mapping[str, str], output: bytearray) -> None:
        """Start `command` in a new session, and append its output to `output`. Raises OSError."""
        self._known: set[psutil.Process] = set()  # the latest result of `members`
        self._marker = uuid.uuid4().hex
        # The shell's PID is also the ID of its process group. The shell is reaped only in `kill`,
        # so until then the system cannot reuse that ID for an unrelated process.
        self._shell = subprocess.Popen(
            ["/bin/sh", "-c", command],
            cwd=cwd,
            env={**os.environ, "PYTHONUNBUFFERED": "1", **env, MARKER: self._marker},
            stdin=subprocess.PIPE,  # kept open, because some servers exit when stdin ends
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        self._key = processes.key_of(self._shell.pid)
        # The watchdog kills the tree when its stdin closes. That happens if `check-lab` itself
        # dies, for example at a grader's time limit.
        self._watchdog = subprocess.Popen(
            ["/bin/sh", "-c", _WATCHDOG, "watchdog", str(self._shell.pid), self._marker],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self._reader = threading.Thread(target=self._collect, args=(output,), daemon=True)
        self._reader.start()

    def _collect(self, output: bytearray) -> None:
        with suppress(OSError, ValueError):  # the pipe was closed
            while self._shell.stdout and (data := os.read(self._shell.stdout.fileno(), MAX_OUTPUT)):
                output += data
                del output[:-MAX_OUTPUT]

    def shell_runs(self) -> bool:
        """Whether the shell that runs the command is alive. Its descendants may outlive it."""
        return processes.runs(self._key)

    def alive(self) -> bool:
        """Whether any process of the tree is running. The slow scan in `members` is needed only
        after the shell exits."""
        return self.shell_runs() or bool(self.members())

    def members(self) -> set[psutil.Process]:
        """Scan the process table for the running processes of this tree."""
        group, found = processes.group_members(self._key), set[psutil.Process]()
        for each in psutil.process_iter():
            # Skip known descendants, because each `children` call scans every process.
            if each in found:
                continue
            with suppress(psutil.Error, OSError):
                if each.pid in group or each.environ().get(MARKER) == self._marker:
                    found.add(each)
                    found |= {c for c in each.children(recursive=True) if c.status() != "zombie"}
        self._known = found
        return found

    def ports(self) -> set[int]:
        """The TCP ports on which the tree listens, according to the operating system. Probing with
        a connection could crash a student's server, and would not show who owns the port."""
        found: set[int] = set()
        for each in self.members():
            with suppress(psutil.Error, OSError):
                sockets = each.net_connections("tcp")
                found |= {one.laddr.port for one in sockets if one.status == psutil.CONN_LISTEN}
        return found

    def send(self, number: signal.Signals) -> bool:
        """Signal each process once. Returns False if no process is left."""
        members = self.members()
        processes.signal_group(self._key, number)
        for each in members:
            with suppress(psutil.Error, OSError):
                if os.getpgid(each.pid) != self._key.pid:
                    each.send_signal(number)
        return bool(members)

    def pause(self) -> None:
        """Suspend the process group and the processes that `members` last found. It does not scan
        again, because `cache_probe` must send its lookup before the cache's lease from the paused
        catalog runs out, and a scan can take longer than that."""
        with suppress(OSError):
            os.killpg(self._key.pid, signal.SIGSTOP)
        deadline = time.monotonic() + 1
        for each in self._known:
            with suppress(psutil.Error):
                each.suspend()
                while each.status() not in ("stopped", "zombie") and time.monotonic() < deadline:
                    time.sleep(0.001)

    def kill(self) -> int:
        """End all processes. Returns the command's exit status."""
        # Freeze the group at once, so that it does not keep working during the slow scan in `send`.
        with suppress(OSError):
            os.killpg(self._key.pid, signal.SIGSTOP)
        deadline = time.monotonic() + 10
        while self.send(signal.SIGKILL) and time.monotonic() < deadline:
            time.sleep(processes.POLL_S)
        with self._shell, self._watchdog:
            self._watchdog.kill()
            self._reader.join(1)
        return self._shell.returncode
