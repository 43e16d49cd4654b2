"""Starts, signals and stops the processes of one store, and records them in the run file.

Each role runs as a process in a session and process group of its own, so that a Ctrl-C reaches only
`up`, and a kill ends a gunicorn master together with its worker. Its output goes to its log file.
Later commands (`status`, `kill`, `start`, `down`) read the run file, run.json. A process launched
by `start` is not a child of `up`, so a process is identified by pid **and** start time (see
`processes`), never by being a child.
"""

import contextlib
import logging
import os
import signal
import subprocess
import sys
from collections.abc import Container, Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import IO, Any, cast

from emporium.core.contracts.messages.bugs import CANNOT_APPLY
from emporium.core.contracts.roles import GROUPS, ROLES
from emporium.core.ops import files
from emporium.core.ops.paths import exists
from emporium.core.ops.telemetry import logs
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.local import lost_data, ports, processes
from emporium.local.errors import LocalError, NoStoreError
from emporium.local.event_file import add_event
from emporium.local.folder import (
    FORMAT,
    StoreFolder,
    directory_identity,
    read_run_file,
    write_json,
)
from emporium.local.forks import Fork, ForkServer, server_for
from emporium.local.https import offset as https_offset
from emporium.local.interrupts import shielded
from emporium.local.layout import HEALTH_OFFSET, INTERNAL_OFFSET, Endpoint, Plan
from emporium.local.processes import ProcessKey
from emporium.local.renewal import PACKAGE_ROOT, PROGRAM

_SERVE_MODULE = "emporium.http.serve"
SERVE = (sys.executable, "-m", _SERVE_MODULE)
GRACE_S = 10.0
"""The graceful stop timeout: 3 s of frontend drain, 2 s of leadership transfer, and a margin."""
START_GATE = ("/bin/sh", "-c", 'read -r _ && exec "$@" </dev/null', "emporium")
"""A shell wrapper that holds a new process back until it is recorded in the run file. If the
launcher dies or cannot write that file, the wrapper reads EOF and exits without running the
role."""
HARMLESS_SIGNALS = frozenset("HUP USR1 USR2 STOP TSTP CONT WINCH CHLD URG TTIN TTOU".split())
"""Signals that do not terminate a role's process."""
KILL_WAIT_S = 5.0  # how long to wait for a killed process to exit
LOG_BYTES, LOGS_KEPT = 8 * 1024 * 1024, 2  # per process: rotation size, and rotated files kept
TAIL_LINES = 12  # log lines shown when a process dies at startup
_RELEASE = {"level": levels.NEWEST, "program": PROGRAM}  # describes the supervisor in the run file

_Child = subprocess.Popen[bytes] | Fork


class Launcher:
    """Manages the processes of the store in `folder`."""

    def __init__(self, folder: StoreFolder, plan: Plan, command: Sequence[str] = ()) -> None:
        """`command` starts one process, and gets the role as its last argument. It defaults to
        `SERVE`; tests pass a fake."""
        self.folder = folder
        self.plan = plan
        self.command = tuple(command or SERVE)
        self.children: dict[str, _Child] = {}
        self._prepared = False
        self._started: dict[str, ProcessKey] = {}  # by this launcher, in case the run file is lost

    @classmethod
    def running(cls, folder: StoreFolder, *, any_format: bool = False) -> Launcher:
        """Return a launcher for the store that runs in `folder`.

        Raises LocalError if no store runs there, or if its run file has an earlier release's
        format. This release can only stop such a store, so a caller that wants to stop it sets
        `any_format`.
        """
        launcher, content = cls.recorded(folder), read_run_file(folder.run_file) or {}
        if launcher is None or not _alive_names(content):
            raise _no_store(folder)
        if content["format"] != FORMAT and not any_format:
            raise LocalError(
                f"the store in {folder.root} is running an earlier release (run.json format"
                f" {content['format']})",
                f"to migrate it, run {folder.command('down')}, then {folder.command('up')}",
            )
        return launcher

    @classmethod
    def recorded(cls, folder: StoreFolder) -> Launcher | None:
        """A launcher for the store in the run file, running or not. None without a run file."""
        content = read_run_file(folder.run_file)
        if content is None:
            return None
        # The recorded command may name another installation's Python. New processes run this
        # installation's code, so use this interpreter, which has the matching dependencies.
        command = SERVE if tuple(content["command"][1:]) == SERVE[1:] else content["command"]
        return cls(folder, Plan.from_json(content["plan"]), command)

    def alive_names(self) -> list[str]:
        """The names of the store's running processes."""
        return _alive_names(read_run_file(self.folder.run_file))

    # --- the run file ---

    def prepare(self, *, restart: bool = False) -> None:
        """Create the data directory, its secrets, and a run file with this process as supervisor.

        `restart` means that the supervisor restarts crashed processes, so `kill` must record
        deliberate kills. Raises LocalError if a store is already running in the directory, its
        catalog data is lost, or a port is in use.
        """
        self.folder.make()
        with self.folder.locked():
            running = _alive_names(read_run_file(self.folder.run_file))
            if running:
                raise LocalError(
                    f"a store is already running in {self.folder.root} ({', '.join(running)})",
                    f"stop it with {self.folder.command('down')}, or start a second store with"
                    " --data DIR --port N",
                )
            lost_data.check_catalog(self.folder, stopped=True)
            if not exists(self.folder.store_file):
                self.folder.formed_file.unlink(missing_ok=True)
            self.check_ports(self.plan.endpoints)
            self.folder.make_secrets()
            self.folder.events_file.unlink(missing_ok=True)
            me = _key_as_json(processes.key_of(os.getpid()))
            started = {"supervisor": me, "processes": {}, "killed": [], "restarting": {}}
            self._write(self._own() | started | _RELEASE | {"restart": restart, "format": FORMAT})
            self._prepared = True

    def take_over(self) -> None:
        """Continue as the supervisor after a renewal (see `renewal`). Raises LocalError unless this
        process was the supervisor before."""
        with self.folder.locked(), shielded():
            if self.supervisor() != processes.key_of(os.getpid()):
                raise LocalError(f"this process does not supervise {self.folder.root}")
            self._write(self._own() | _RELEASE)
            self._prepared, self._started = True, self.keys()

    def successor(self) -> dict[str, Any] | None:
        """The program that the supervisor is asked to become (see `renewal`)."""
        return self._read_run_file().get("successor")

    def restarts_crashed(self) -> bool:
        """Whether the supervisor restarts crashed processes."""
        return bool(self._read_run_file().get("restart"))

    def _own(self) -> dict[str, Any]:
        return {
            "plan": self.plan.to_json(),
            "command": list(self.command),
            "directory": directory_identity(self.folder.root),
        }

    def _write(self, changes: dict[str, Any]) -> None:
        """Merge `changes` into the run file, preserving any plan that another command recorded."""
        content = read_run_file(self.folder.run_file) or {}
        write_json(self.folder.run_file, self._own() | content | changes)

    def record_plan(self, endpoints: tuple[Endpoint, ...]) -> None:
        """Replace the running store's endpoints in the run file. Each process learns the new
        addresses at its next start. Raises LocalError."""
        with self.folder.locked(), shielded():
            self.plan = replace(self.plan, endpoints=endpoints)
            self._write(self._own())

    def record_setting(self, name: str, value: str) -> None:
        """Add a setting for every process that starts from now on. Raises LocalError."""
        with self.folder.locked(), shielded():
            self.plan = replace(self.plan, settings=(*self.plan.settings, (name, value)))
            self._write(self._own())

    def read_plan(self) -> None:
        """Reload the plan, which another command may have changed. Raises LocalError."""
        content = self._read_run_file()
        if "plan" in content:
            self.plan = Plan.from_json(content["plan"])

    def keys(self) -> dict[str, ProcessKey]:
        """The most recently started process for each endpoint name, whether or not it still
        runs."""
        recorded = self._read_run_file().get("processes", {})
        return self._started | {name: _key_from_json(each) for name, each in recorded.items()}

    def killed_on_purpose(self) -> set[str]:
        """The processes that `up` must not start: `kill` ended them, or a running command is
        restarting them."""
        return set(self._read_run_file().get("killed", [])) - self.abandoned()

    def abandoned(self) -> set[str]:
        """The processes that a command began to restart, but did not start before it ended."""
        commands = self._restarting().items()
        return {name for name, each in commands if not processes.runs(_key_from_json(each))}

    def _restarting(self, without: str = "") -> dict[str, Any]:
        """The command that restarts each process, by the name of the process."""
        found = self._read_run_file().get("restarting")
        return {k: v for k, v in found.items() if k != without} if isinstance(found, dict) else {}

    def _read_run_file(self) -> dict[str, Any]:
        """Read the run file. Raises LocalError if it is unusable, unless this launcher has started
        processes: it must still watch and stop them after a user has overwritten the file."""
        try:
            return read_run_file(self.folder.run_file) or {}
        except LocalError:
            if self._started:
                return {}
            raise

    def _record_kill(self, name: str, *, restarting: bool = False) -> None:
        """Record in the run file that only `start` may run this process again. With `restarting`,
        that holds only as long as this program runs."""
        with self.folder.locked(), shielded():
            content, commands = read_run_file(self.folder.run_file) or {}, self._restarting(name)
            if restarting:
                commands[name] = _key_as_json(processes.key_of(os.getpid()))
            if content and (content.get("restart") or commands != self._restarting()):
                self._write({"killed": sorted({*content["killed"], name}), "restarting": commands})

    def supervisor(self) -> ProcessKey | None:
        """The `emporium up` process, or None if it is not running."""
        content = read_run_file(self.folder.run_file) or {}
        key = _key_from_json(content["supervisor"]) if content.get("supervisor") else None
        return key if key is not None and processes.runs(key) else None

    def restarts_with_other_code(self) -> bool:
        """Whether a running `emporium up` restarts crashed processes, and belongs to another
        release. Releases are compared by the highest feature level that they support."""
        restarts = self.restarts_crashed() and self.supervisor() is not None
        return restarts and self._read_run_file().get("level") != levels.NEWEST

    def key(self, name: str) -> ProcessKey:
        """The running process called `name`. Raises LocalError when it is dead or unknown."""
        self.plan.endpoint(name)
        self.reap()
        key = self.keys().get(name)
        if key is None or not processes.alive(key):
            hint = f"start it with {self.folder.command(f'start {name}')}"
            raise LocalError(f"{name} is not running", hint)
        return key

    # --- starting ---

    def check_ports(self, endpoints: Iterable[Endpoint]) -> None:
        """Raise LocalError for a port that is in use, naming the port and its owner."""
        https = https_offset(self.plan, self.folder)
        for endpoint in endpoints:
            for port in (*endpoint.ports, *([endpoint.port + https] if https else [])):
                if why := ports.refusal(endpoint.host, port):
                    raise LocalError(
                        f"port {port} ({_port_use(endpoint, port)}) {why}",
                        "free the port, or move all ports: add --port N to `emporium up`, or"
                        ' ARGS="--port N" to `make up`',
                    )

    def environment(self, endpoint: Endpoint) -> dict[str, str]:
        """The environment for an endpoint's process. It inherits all variables except `EMPORIUM_*`,
        which come from the plan."""
        inherited = {k: v for k, v in os.environ.items() if not k.startswith("EMPORIUM_")}
        paths = [PACKAGE_ROOT, *filter(None, inherited.get("PYTHONPATH", "").split(os.pathsep))]
        inherited["PYTHONPATH"] = os.pathsep.join(str(Path(path).resolve()) for path in paths)
        inherited["PYTHONUNBUFFERED"] = "1"
        settings = {
            "ROLE": endpoint.role,
            "ID": str(endpoint.replica),
            "HOST": endpoint.host,
            "PORT": str(endpoint.port),
            "INTERNAL_OFFSET": str(INTERNAL_OFFSET),
            "HEALTH_OFFSET": str(HEALTH_OFFSET),
            "OUTPUT_DIR": str(self.folder.output),
            "EDITION": self.plan.edition,
            "CACHE_MODE": self.plan.cache_mode,
            "ITEMS_FILE": self.plan.items_file,
            "FAULTS": "true" if self.plan.faults else "false",
            "SECRET_FILE": str(self.folder.secret_file),
            **{
                f"{rank.upper()}_TOKEN_FILE": str(path)
                for rank, path in self.folder.token_files.items()
            },
            # Do not wait for a locked data directory. In a local store, the lock can only be held
            # by a replica that is still running.
            "LOCK_WAIT_MS": "0",
            **{role.upper(): _addresses(self.plan.of(role)) for role in ROLES},
            **dict(self.plan.settings),
        }
        if endpoint.role in GROUPS:
            settings["DATA_DIR"] = str(self.folder.replica(endpoint.name))
        return inherited | {f"EMPORIUM_{name}": value for name, value in settings.items()}

    def start(self, name: str) -> ProcessKey:
        """Start one process. Raises LocalError, and starts nothing, if it is already running, a
        port is in use, the run file cannot be written, or the store has been stopped."""
        with self.folder.locked(), shielded():
            return self._start(self.plan.endpoint(name))

    def restart_unless_killed(self, name: str) -> ProcessKey | None:
        """Start a process, unless `kill` ended it. Raises LocalError."""
        with self.folder.locked(), shielded():
            killed = name in self.killed_on_purpose()
            return None if killed else self._start(self.plan.endpoint(name))

    def _start(self, endpoint: Endpoint, forks: ForkServer | None = None) -> ProcessKey:
        if not self._prepared and read_run_file(self.folder.run_file) is None:
            raise _no_store(self.folder)
        if self._prepared and not exists(self.folder.secret_file):
            raise LocalError(f"{self.folder.secret_file} was moved or deleted")
        self.reap()
        key = self.keys().get(endpoint.name)
        if key is not None and processes.alive(key):
            raise LocalError(f"{endpoint.name} is already running (pid {key.pid})")
        if endpoint.role == "catalog":
            lost_data.check_catalog(self.folder)
        self.check_ports([endpoint])
        # A user may have deleted a token to have a new token generated.
        self.folder.make_scoped_tokens()
        # `exit_message` reads the end of the log file. Add a newer line, so that the previous run's
        # exit message is not attributed to this run.
        if self.exit_message(endpoint.name, unsupported.TITLE, CANNOT_APPLY):
            self.log_event(endpoint.name, "starting again after a fatal error")
        child = self._spawn(endpoint, forks)
        gate = cast("IO[bytes]", child.stdin)
        try:
            key = processes.key_of(child.pid)
            keys = self.keys() | {endpoint.name: key}
            killed = sorted(self.killed_on_purpose() - {endpoint.name})
            processes_json = {name: _key_as_json(each) for name, each in keys.items()}
            restarting = self._restarting(without=endpoint.name)
            self._write({"processes": processes_json, "killed": killed, "restarting": restarting})
            gate.write(b"go\n")
        except BaseException as error:
            gate.close()  # the waiting child reads EOF, and exits without running its role
            child.wait()
            if isinstance(error, OSError):
                raise LocalError(f"cannot start {endpoint.name}: {error}") from None
            raise
        gate.close()
        self.children[endpoint.name] = child
        self._started[endpoint.name] = key
        add_event(self.folder.events_file, "start", endpoint.name)
        return key

    def start_all(self, *, fork: bool = False, fork_command: Sequence[str] = ()) -> None:
        """Start every process of the plan. Call `prepare` first.

        With `fork`, they are forked from a fork server where possible, and share its imports. Later
        starts use exec, so that they run the code installed at that time. A custom `command` is
        forked only if `fork_command` names a fork server for it.
        """
        forks = None
        can_fork = fork_command or self.command == (sys.executable, "-m", _SERVE_MODULE)
        if fork and can_fork and self.plan.endpoints:
            forks = server_for(self.environment(self.plan.endpoints[0]), fork_command)
        for endpoint in self.plan.endpoints:
            if forks is None:
                self.start(endpoint.name)
            else:
                with self.folder.locked(), shielded():
                    self._start(endpoint, forks)

    def _spawn(self, endpoint: Endpoint, forks: ForkServer | None) -> _Child:
        """Spawn a process that waits at its start gate (see `START_GATE`). Raises LocalError."""
        try:
            if endpoint.role in GROUPS:
                self.folder.replica(endpoint.name).mkdir(parents=True, exist_ok=True, mode=0o700)
            if endpoint.role == "catalog":
                lost_data.require_rejoin(self.folder, endpoint.name)
            environ = self.environment(endpoint)
            with self.folder.log(endpoint.name).open("ab") as log:
                fork = forks and forks.fork(endpoint.role, self.folder.root, environ, log.fileno())
                return fork or subprocess.Popen(
                    [*START_GATE, *self.command, endpoint.role],
                    bufsize=0,
                    stdin=subprocess.PIPE,
                    stdout=log,
                    stderr=subprocess.STDOUT,
                    env=environ,
                    cwd=self.folder.root,
                    start_new_session=True,
                )
        except OSError as error:
            raise LocalError(f"cannot start {endpoint.name}: {error}") from None

    # --- observing ---

    def reap(self) -> None:
        """Collect the exit codes of child processes, so that none stays a zombie."""
        for child in tuple(self.children.values()):  # a copy: another thread may add a child
            child.poll()

    def state(self, name: str) -> str:
        """Return the state of the process `name`: `up`, `paused` or `dead`."""
        return self.states([name])[name]

    def states(self, names: Iterable[str]) -> dict[str, str]:
        """Return the state (`up`, `paused` or `dead`) of each process in `names`."""
        self.reap()
        keys, state = self.keys(), processes.process_state
        return {name: state(keys[name]) if name in keys else "dead" for name in names}

    def exit_reason(self, name: str) -> str:
        """Describe how a process ended, such as "was killed by SIGKILL". Returns just "exited" if
        the exit code is unknown, as it is for a process that another command started."""
        code = self._exit_code(name)
        if code is None:
            return "exited"
        if code >= 0:
            return f"exited with code {code}"
        with contextlib.suppress(ValueError):
            return f"was killed by {signal.Signals(-code).name}"
        return f"was killed by signal {-code}"

    def _exit_code(self, name: str) -> int | None:
        child = self.children.get(name)
        key = self.keys().get(name)
        if child is None or (key and key.pid != child.pid):
            return None
        # The fork server reports an exit code shortly after the process has ended, so wait for it.
        if key and not processes.runs(key):
            with contextlib.suppress(subprocess.TimeoutExpired):
                child.wait(KILL_WAIT_S)
        return child.returncode

    def last_words(self, name: str) -> str:
        """The logged reason why a process exited with an error. Empty if it exited normally, was
        killed by a signal, or was not a child of this program."""
        if (self._exit_code(name) or 0) <= 0:
            return ""
        lines = reversed(last_lines(self.folder.log(name), TAIL_LINES))
        return next(filter(None, (logs.message_in(line, "lifecycle") for line in lines)), "")

    def unsupported_data(self, name: str) -> str:
        """The message of a process whose last run stopped because it found data from a newer
        release; otherwise empty. Unlike `last_words`, it also covers processes that another command
        started."""
        return self.exit_message(name, unsupported.TITLE)

    def exit_message(self, name: str, *beginnings: str) -> str:
        """Return the reason that the process logged when it last exited, if that message starts
        with one of `beginnings`. Otherwise return an empty string."""
        for line in reversed(last_lines(self.folder.log(name), TAIL_LINES)):
            if message := logs.message_in(line, "lifecycle") or logs.message_in(line, "up"):
                return message if message.startswith(beginnings) else ""
        return ""

    def log_tail(self, name: str, lines: int = TAIL_LINES) -> str:
        """Return the last lines of a process's log file."""
        return "\n".join(last_lines(self.folder.log(name), lines))

    def log_event(self, name: str, message: str, **fields: object) -> None:
        """Append a warning to a process's log file, in the format that the process uses. Write
        errors, such as a full disk, are ignored."""
        endpoint = self.plan.endpoint(name)
        content = {"name": "up", "levelno": logging.WARNING, "levelname": "WARNING"}
        record = logging.makeLogRecord({**content, "msg": message, "fields": fields})
        line = logs.LineFormatter(endpoint.role, endpoint.replica).format(record)
        with contextlib.suppress(OSError), self.folder.log(name).open("a", encoding="utf-8") as log:
            log.write(f"{line}\n")

    def rotate_logs(self) -> None:
        """Rotate every log file that exceeds `LOG_BYTES`."""
        for endpoint in self.plan.endpoints:
            with contextlib.suppress(OSError):  # the log file may not exist yet
                files.cut_off(self.folder.log(endpoint.name), LOG_BYTES, LOGS_KEPT)

    # --- signalling ---

    def kill(self, name: str, number: signal.Signals = signal.SIGKILL) -> ProcessKey:
        """Send a signal to a process.

        SIGKILL goes to the whole process group, and this method waits until the group has exited.
        Other signals go only to the gunicorn master, as an operator's `kill` would. A process that
        is terminated this way stays down until `start`, even if `up` restarts crashed processes.
        Raises LocalError, including when the signal was sent but the run file could not be written.
        """
        self.plan.endpoint(name)
        unrecorded, fatal = None, number.name.removeprefix("SIG") not in HARMLESS_SIGNALS
        if fatal:
            try:
                self._record_kill(name)
            except LocalError as error:
                unrecorded = error
        key = self.key(name)
        if fatal:
            add_event(self.folder.events_file, "kill", name)
        if number is signal.SIGKILL:
            processes.signal_group(key, number)
            if processes.wait_gone([key], KILL_WAIT_S):
                raise LocalError(f"{name} (pid {key.pid}) is still running after {KILL_WAIT_S:g} s")
            self.reap()
        else:
            processes.signal_leader(key, number)
        if unrecorded is not None:
            hint = "`emporium up` will treat this as a crash and restart the process"
            raise LocalError(
                f"{name} received {number.name}, but the kill was not recorded: {unrecorded}", hint
            )
        return key

    def stop_for_restart(self, name: str) -> None:
        """Stop a process gracefully, if it runs. The caller must then `start` it; if this program
        ends first, the process counts as `abandoned`. Raises LocalError."""
        self._record_kill(name, restarting=True)
        if self.state(name) != "dead":
            add_event(self.folder.events_file, "kill", name)
            self._terminate([name])

    def pause(self, name: str) -> ProcessKey:
        """Send SIGSTOP to the whole process group."""
        key = self.key(name)
        add_event(self.folder.events_file, "pause", name)
        processes.signal_group(key, signal.SIGSTOP)
        return key

    def resume(self, name: str) -> ProcessKey:
        """Send SIGCONT to the whole process group."""
        key = self.key(name)
        add_event(self.folder.events_file, "resume", name)
        processes.signal_group(key, signal.SIGCONT)
        return key

    def stop(self, grace_s: float = GRACE_S) -> list[str]:
        """Stop every process and remove the run file. Returns the names of those that had to be
        killed because they still ran after `grace_s` seconds (0: kill at once)."""
        with contextlib.ExitStack() as stack:
            with contextlib.suppress(LocalError):  # without the directory, nothing can start
                stack.enter_context(self.folder.locked())
            keys = {name: key for name, key in self.keys().items() if processes.alive(key)}
            left = list(keys.values())
            if grace_s > 0:
                with contextlib.suppress(KeyboardInterrupt):  # a second Ctrl-C ends the wait
                    for key in left:
                        processes.signal_leader(key, signal.SIGTERM)
                        processes.signal_group(key, signal.SIGCONT)
                    left = processes.wait_gone(left, grace_s)
            with shielded():
                self._kill_all(left)
                with contextlib.suppress(NotADirectoryError):
                    self.folder.run_file.unlink(missing_ok=True)
        return [name for name, key in keys.items() if key in left]

    def retire(self, names: Iterable[str]) -> None:
        """Stop processes, and permanently remove them from the plan. Raises LocalError."""
        gone = {*names}
        self.record_plan(tuple(each for each in self.plan.endpoints if each.name not in gone))
        with self.folder.locked():
            self._terminate(gone)

    def _terminate(self, names: Container[str]) -> None:
        keys = [key for name, key in self.keys().items() if name in names]
        for key in keys:
            processes.signal_leader(key, signal.SIGTERM)
        self._kill_all(processes.wait_gone(keys, GRACE_S))

    def _kill_all(self, keys: list[ProcessKey]) -> None:
        for key in keys:
            processes.signal_group(key, signal.SIGKILL)
        survivors = processes.wait_gone(keys, KILL_WAIT_S)
        self.reap()
        if survivors:
            pids = ", ".join(str(key.pid) for key in survivors)
            raise LocalError(f"processes still running {KILL_WAIT_S:g} s after SIGKILL: pid {pids}")


def _no_store(folder: StoreFolder) -> LocalError:
    return NoStoreError(f"no store is running in {folder.root}", folder.start_hint())


def _alive_names(content: dict[str, Any] | None) -> list[str]:
    """The names of the running processes in a run file, including the supervisor."""
    content = content or {}
    entries = content.get("processes", {})
    names = [name for name, each in entries.items() if processes.alive(_key_from_json(each))]
    supervisor = content.get("supervisor")
    if supervisor and processes.runs(_key_from_json(supervisor)):
        names.insert(0, f"emporium up, pid {supervisor['pid']}")
    return names


def _key_as_json(key: ProcessKey) -> dict[str, Any]:
    return {"pid": key.pid, "started": key.started}


def _key_from_json(content: dict[str, Any]) -> ProcessKey:
    try:
        return ProcessKey(int(content["pid"]), str(content["started"]))
    except (KeyError, TypeError, ValueError) as error:
        raise LocalError(f"run.json has an invalid process: {error}") from None


def _addresses(endpoints: Iterable[Endpoint]) -> str:
    return ",".join(endpoint.address for endpoint in endpoints)


def _port_use(endpoint: Endpoint, port: int) -> str:
    kinds = dict(zip(endpoint.ports, ("", " internal", " health"), strict=True))
    return f"{endpoint.name}{kinds.get(port, ' HTTPS')}"


def last_lines(path: Path, count: int) -> list[str]:
    """Up to `count` final lines from a file's last 256 KiB. Empty if the file cannot be read."""
    try:
        with path.open("rb") as file:
            file.seek(max(0, file.seek(0, os.SEEK_END) - 256 * 1024))
            return file.read().decode("utf-8", "replace").splitlines()[-count:] if count else []
    except OSError:
        return []
