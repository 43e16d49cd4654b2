"""Imports the roles once, and forks a role's process whenever the launcher (`local.forks`) asks.

Imports take most of the CPU time of a role's start. A forked child behaves like `python -m
emporium.http.serve ROLE`. It runs in its own session, and outlives this process.

Standard input is a packet socket, and this process ends when it closes. A request is a JSON array
of role, working directory and settings, with two descriptors: the log file and a channel. On the
channel the fork sends its pid and waits for the launcher's go-ahead, and this process later sends
the fork's exit code. Nothing here may start a thread, because threads do not survive a fork.
"""

import contextlib
import ctypes
import gc
import importlib
import json
import os
import select
import signal
import socket
import sys
from pathlib import Path
from typing import Final

from emporium.http import serve

MAX_REQUEST_BYTES: Final = 1 << 20


def fork_on_request(requests: socket.socket) -> str:
    """Fork a child for each request. Returns the role in a child, and an empty string in the server
    once the launcher has gone."""
    channels: dict[int, socket.socket] = {}
    exits, wakeup = socket.socketpair()
    wakeup.setblocking(False)  # noqa: FBT003
    signal.signal(signal.SIGCHLD, lambda _number, _frame: None)
    signal.set_wakeup_fd(wakeup.fileno())
    with contextlib.ExitStack() as own:  # a child releases all these resources too
        for each in (requests, exits, wakeup):
            own.enter_context(each)
        own.callback(signal.set_wakeup_fd, -1)
        own.callback(signal.signal, signal.SIGCHLD, signal.SIG_DFL)
        requests.send(b"ready")
        while True:
            if exits in select.select([requests, exits], [], [])[0]:
                exits.recv(4096)
                _report_exits(channels)
                continue
            request, descriptors, _, _ = socket.recv_fds(requests, MAX_REQUEST_BYTES, 2)
            if not request:
                return ""
            role, directory, settings = json.loads(request)
            log, channel = descriptors[0], socket.socket(fileno=descriptors[1])
            if not (pid := os.fork()):
                break
            os.close(log)
            channels[pid] = channel
    for each in channels.values():
        each.close()
    _become(role, directory, settings, log)
    with channel:
        channel.send(b"pid %d" % os.getpid())
        return str(role) if channel.recv(16) else ""


def _report_exits(channels: dict[int, socket.socket]) -> None:
    for pid in list(channels):
        ended, status = os.waitpid(pid, os.WNOHANG)
        if ended:
            with channels.pop(pid) as channel, contextlib.suppress(OSError):
                channel.send(b"exit %d" % os.waitstatus_to_exitcode(status))


def _become(role: str, directory: str, settings: dict[str, str], log: int) -> None:
    """Set up the child's session, output, directory and environment as the launcher would."""
    os.setsid()
    for stream in (sys.stdout, sys.stderr):
        os.dup2(log, stream.fileno())
    os.close(log)
    os.chdir(directory)
    sys.path.insert(0, directory)
    # An edition's module may have been created after this server cached the directory listings.
    importlib.invalidate_caches()
    os.environ.update(settings)
    with contextlib.suppress(OSError, IndexError):
        _show_as(sys.executable, "-m", serve.PROGRAM, role)


def _show_as(*words: str) -> None:
    """Overwrite the command line that `ps` shows. Fields 48 and 49 of proc_pid_stat(5) give its
    start and end addresses in this process's memory."""
    fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
    start, size = int(fields[45]), int(fields[46]) - int(fields[45])
    line = b"\0".join(map(os.fsencode, words))
    if len(line) < size:
        ctypes.memmove(start, line.ljust(size, b"\0"), size)


def main() -> int:
    """Import all roles, then handle the launcher's fork requests from standard input."""
    requests = socket.socket(fileno=os.dup(0))
    with Path(os.devnull).open("rb") as nothing:
        os.dup2(nothing.fileno(), 0)
    gc.disable()
    for name in (serve.STARTER, *(f"emporium.roles.{role}.wsgi" for role in serve.SERVED)):
        importlib.import_module(name)
    # Exclude the existing objects from garbage collection. A collection in a child would write to
    # the pages that it shares with this process, and force the kernel to copy them.
    gc.freeze()
    gc.enable()
    if role := fork_on_request(requests):
        return serve.main([role], dict(os.environ))
    # Skip the interpreter's cleanup: none is needed, and the launcher is waiting for this exit.
    os._exit(0)


if __name__ == "__main__":
    sys.exit(main())
