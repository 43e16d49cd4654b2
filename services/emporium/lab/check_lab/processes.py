"""Starts, signals and stops the processes that a student's lab.toml lists."""

import re
import signal
import socket
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, NamedTuple

import psutil

from emporium.lab.check_lab.client import Call
from emporium.lab.check_lab.lab_file import Lab
from emporium.lab.check_lab.problems import Failure, NotChecked, Problem
from emporium.lab.check_lab.process_tree import ProcessTree
from emporium.lab.check_lab.transport import address_of
from emporium.lab.checkers.history import now_ns
from emporium.lab.cluster.port import DeadlinePassedError, wait_until
from emporium.local import ports
from emporium.local.interrupts import shielded

SETUP: Final = "the setup command"
TIME_WAIT_S: Final = 65
SHUTDOWN_S: Final = 2
PORT_TAKEN: Final = re.compile(
    rb"address (already )?in use|EADDRINUSE|failed to bind", re.IGNORECASE
)
_REVERSE_LOOKUP: Final = (
    ". On some Macs, Flask and http.server spend 35 s in a reverse DNS lookup before they listen."
    ' Set `socket.getfqdn = lambda name="": name` before the server starts, or raise'
    " startup_seconds"
)


class Event(NamedTuple):
    """Records when a process was started, stopped, killed, paused or resumed."""

    at: int
    process: str
    what: str


def _within(seconds: float, condition: Callable[[], object]) -> bool:
    with suppress(DeadlinePassedError):
        wait_until(condition, seconds, "", 0.1)
        return True
    return False


def _is_lingering(host: str, port: int) -> bool:
    """Whether the port has no listener, but is still blocked by old connections (TIME_WAIT)."""
    with suppress(psutil.Error, OSError):
        sockets = [each for each in psutil.net_connections("tcp") if each.laddr[1:] == (port,)]
        listeners = {each.laddr[0] for each in sockets if each.laddr and each.status == "LISTEN"}
        return bool(sockets) and not listeners & {socket.gethostbyname(host), "0.0.0.0", "::"}  # noqa: S104
    return False


class Processes:
    """The processes of a student's store. Methods raise NotChecked if a process does not run as the
    lab file describes, and Failure if it exits after it was killed and restarted."""

    def __init__(self, lab: Lab, progress: Callable[[str], None]) -> None:
        self.events: list[Event] = []
        self.down: dict[str, int] = {}  # when each dead process was killed
        self.output: dict[str, bytearray] = defaultdict(bytearray)
        self.ready: list[int] = []  # when each `start_all` finished
        self._lab, self._directory, self._progress = lab, Path(), progress
        self._killed: set[str] = set()  # since the latest `start_all`
        self._specs = {each.name: each for each in lab.process}
        self._ports = {each.name: {each.port} for each in lab.process}
        self._trees: dict[str, ProcessTree] = {}

    def start_all(self, directory: Path) -> None:
        """Run the `setup` command and start the processes. Raises NotChecked if a port is in use,
        for example because the store is already running."""
        self._directory = directory
        self._killed.clear()
        for name in self._specs:
            self._wait_for_ports(name)
        if self._lab.setup:
            self._progress(f"running {SETUP}")
            tree = self._spawn(SETUP, self._lab.setup, ".", {})
            if not _within(self._lab.startup_seconds, lambda: not tree.shell_runs()):
                raise self._problem(SETUP, "did not finish within startup_seconds")
            if status := self._end(SETUP):
                if not self.ready:
                    raise self._problem(SETUP, f"exited with status {status}")
                self._progress(f"{SETUP} failed when repeated, so the store may keep its data")
        for name in self._specs:
            self.start(name)
        self.ready.append(now_ns())

    def stop_all(self) -> None:
        """End the processes before another `start_all`."""
        self.events += [Event(now_ns(), name, "stopped") for name in self._trees]
        self.close()

    def disturbed(self, calls: Sequence[Call]) -> bool:
        """Whether a process was signaled or started between the first and the last call."""
        return any(calls[0].sent < each.at < calls[-1].received for each in self.events)

    def _host(self, name: str) -> str:
        return self._specs[name].host or address_of(self._lab.url)[0]

    def _wait_for_ports(self, name: str) -> None:
        host, deadline = self._host(name), time.monotonic() + TIME_WAIT_S
        for port in self._ports[name]:
            while (
                not ports.is_free(host, port)
                and _is_lingering(host, port)
                and time.monotonic() < deadline
            ):
                self._progress(f"waiting up to a minute for port {port}; SO_REUSEADDR avoids this")
                time.sleep(1)
            if reason := ports.refusal(host, port):
                raise NotChecked(f"Port {port} of {name} {reason}.")

    def _spawn(self, name: str, command: str, cwd: str, env: dict[str, str]) -> ProcessTree:
        self.output[name] += f"$ {command}\n".encode()
        try:
            with shielded():
                tree = ProcessTree(command, self._directory / cwd, env, self.output[name])
                self._trees[name] = tree
        except (OSError, ValueError) as error:
            raise NotChecked(f"Cannot start {name}: {error}") from None
        return tree

    def start(self, name: str) -> None:
        """Start a process, and wait until it listens."""
        spec, seconds = self._specs[name], self._lab.startup_seconds
        self._wait_for_ports(name)
        tree = self._spawn(name, spec.command, spec.cwd, {k: str(v) for k, v in spec.env.items()})
        if not _within(seconds, lambda: spec.port in tree.ports() or not tree.alive()):
            others = ", ".join(map(str, sorted(tree.ports()))) or "none"
            late = f"did not listen on port {spec.port} within startup_seconds ({seconds:g})"
            hint = _REVERSE_LOOKUP if sys.platform == "darwin" else ""
            raise self._problem(name, f"{late}. Its ports: {others}{hint}")
        self.require_running()
        self.down.pop(name, None)
        self._record(name, "started")

    def require_running(self) -> None:
        """Verify that no process has ended by itself, and learn the ports of each."""
        for name, tree in self._trees.items():
            if not tree.alive():
                raise self._exited(name)
            self._ports[name] = {self._specs[name].port, *tree.ports()}

    @contextmanager
    def surviving_buyers(self) -> Iterator[None]:
        """Raise Failure if a process exits during a block of concurrent purchases, unless the block
        finds a violation itself."""
        self.require_running()
        try:
            yield
        except NotChecked:
            self._require_survival()
            raise
        self._require_survival()

    def _require_survival(self) -> None:
        try:
            self.require_running()
        except NotChecked as exited:
            raise Failure("exited", f"During concurrent purchases, {exited}") from None

    def _exited(self, name: str) -> Problem:
        what = f"exited with status {self._end(name)}"
        if name in self._killed and not PORT_TAKEN.search(self.output[name][-4000:]):
            return Failure("failed_restart", str(self._problem(name, f"{what} after its restart")))
        return self._problem(name, what)

    def _problem(self, name: str, what: str) -> NotChecked:
        lines = self.output[name][-1000:].decode(errors="replace").splitlines()[-8:]
        return NotChecked("\n  ".join([f"{name} {what}. Its output ends with:", *lines]))

    def kill(self, name: str) -> None:
        """Crash a process."""
        self.down[name] = now_ns()
        self._killed.add(name)
        self._record(name, "killed")
        self._end(name)

    def pause(self, name: str) -> None:
        """Stop a process until `resume`."""
        self._trees[name].pause()
        self._record(name, "paused")

    def resume(self, name: str) -> None:
        """Let a paused process continue."""
        self._trees[name].send(signal.SIGCONT)
        self._record(name, "resumed")

    def _record(self, name: str, what: str) -> None:
        self.events.append(Event(now_ns(), name, what))
        self._progress(f"{what} {name}")

    def _end(self, name: str) -> int:
        with shielded():
            return self._trees.pop(name).kill()

    def close(self) -> None:
        """Give each process a moment to save its data, and kill what remains."""
        with shielded():
            for tree in self._trees.values():
                tree.send(signal.SIGTERM)
            _within(SHUTDOWN_S, lambda: not any(tree.alive() for tree in self._trees.values()))
            for name in list(self._trees):
                self._end(name)
