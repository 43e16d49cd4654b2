"""Starts the processes of a store as forks of `fork_server`, which imports the roles once.

This is only an optimization, for Linux: whenever it fails, the launcher starts the role with exec
instead. The launching program keeps its fork server until the program exits, so any further stores
that it starts need no imports.

A process that is restarted always uses exec, so that it picks up upgraded code.

Forking has two side effects. All forks share the server's hash seed, so a bug in which replicas
depend on the iteration order of a set shows only after a restart, or in the simulator. Also,
/proc/PID/environ shows the server's environment, without the fork's settings.
"""

import atexit
import contextlib
import json
import os
import selectors
import signal
import socket
import subprocess
import sys
import threading
import weakref
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from emporium.core.ops.config.setting_kinds import PREFIX
from emporium.local import processes

# This command line must be longer than that of any role. A fork sets the title that `ps` shows by
# overwriting the inherited command line in place.
COMMAND: Final = (sys.executable, "-P", "-m", "emporium.http.fork_server")
RESPONSE_S: Final = 30.0


class Gate:
    """Makes a new fork wait until the launcher lets it run. The fork starts its role after `write`,
    and exits if `close` is called first."""

    def __init__(self, channel: socket.socket) -> None:
        """Wrap the fork's socket, `channel`. The gate closes only its sending side, because the
        fork's exit code arrives on the socket later."""
        self._channel = channel

    def write(self, data: bytes) -> None:
        """Let the fork run."""
        self._channel.send(data)

    def close(self) -> None:
        """Send EOF to the fork, which then exits unless `write` was called before."""
        self._channel.shutdown(socket.SHUT_WR)


class Fork:
    """A child of the fork server. It has the same interface as `Popen` for watching and stopping
    the process."""

    def __init__(self, channel: socket.socket) -> None:
        """Read the new fork's pid from `channel`, and take ownership of that socket. Raises OSError
        if the server does not fork."""
        weakref.finalize(self, channel.close)
        channel.settimeout(RESPONSE_S)
        word, _, number = channel.recv(32).partition(b" ")
        if word != b"pid":
            raise ChildProcessError
        channel.settimeout(0)
        self._channel = channel
        self._key = processes.key_of(int(number))
        self.pid = self._key.pid
        self.stdin = Gate(channel)
        self.returncode: int | None = None

    def poll(self) -> int | None:
        """The exit code, or None until the fork server has reported it. If the fork server was
        killed, the result stays None."""
        with contextlib.suppress(OSError):
            # Only peek, so that the message stays available to other threads that poll.
            if report := self._channel.recv(32, socket.MSG_PEEK):
                self.returncode = int(report.removeprefix(b"exit "))
        return self.returncode

    def wait(self, timeout: float | None = None) -> int | None:
        """Wait until the fork server reports the exit code. Raises TimeoutExpired."""
        with selectors.PollSelector() as selector:
            selector.register(self._channel, selectors.EVENT_READ)
            if not selector.select(timeout):
                raise subprocess.TimeoutExpired(str(self.pid), timeout or 0)
        return self.poll()

    def send_signal(self, number: int) -> None:
        """Signal the process unless it has ended."""
        processes.signal_leader(self._key, signal.Signals(number))

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)


class ForkServer:
    """A running fork server."""

    def __init__(self, inherited: Mapping[str, str], command: Sequence[str] = ()) -> None:
        """Start the server with the environment `inherited`. Raises OSError."""
        self._requests, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        # The server exits when this socket is closed. If this program forks, the child's copy of
        # the socket must not keep the server running.
        os.register_at_fork(after_in_child=self._requests.close)
        with theirs:
            self._process = subprocess.Popen(
                command or COMMAND,
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
                # Discarding errors is safe: if the server fails, the roles are started with exec,
                # and write the same error to their own log files.
                stderr=subprocess.DEVNULL,
                env=inherited,
                cwd="/",
                start_new_session=True,
            )
        self._requests.settimeout(RESPONSE_S)
        self._ready = False

    def ready(self) -> bool:
        """Wait for the server's imports. Returns False if it has exited or does not respond."""
        with contextlib.suppress(OSError):
            self._ready = self._ready or bool(self._requests.recv(32))
        return self._ready and self._process.poll() is None

    def fork(self, role: str, directory: Path, environ: Mapping[str, str], log: int) -> Fork | None:
        """Fork a process for `role`, which waits at its `Gate`. None if the server fails."""
        settings = {name: text for name, text in environ.items() if name.startswith(PREFIX)}
        request = json.dumps([role, str(directory.absolute()), settings]).encode()
        channel, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        try:
            with theirs:
                socket.send_fds(self._requests, [request], [log, theirs.fileno()])
            return Fork(channel)
        except OSError:
            channel.close()
            return None

    def close(self) -> None:
        """Kill the server. The processes that it has forked keep running."""
        self._requests.close()
        self._process.kill()
        self._process.wait()


_servers: dict[object, ForkServer] = {}
_mutex = threading.Lock()


def server_for(environ: Mapping[str, str], command: Sequence[str] = ()) -> ForkServer | None:
    """A ready fork server for `environ`, or None if forking is unavailable. Environments that
    differ only in their `EMPORIUM_*` settings share a server."""
    if not processes.LINUX:  # the system libraries of macOS do not support a fork without exec
        return None
    inherited = {name: text for name, text in environ.items() if not name.startswith(PREFIX)}
    key = (frozenset(inherited.items()), *command)
    with _mutex, contextlib.suppress(OSError):
        if key not in _servers:
            _servers[key] = ForkServer(inherited, command)
        if _servers[key].ready():
            return _servers[key]
        _servers.pop(key).close()
    return None


@atexit.register
def close_servers() -> None:
    """End this program's fork servers."""
    while _servers:
        _servers.popitem()[1].close()
