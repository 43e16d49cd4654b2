"""Supervises the processes of `emporium up`, reports their changes, and rotates their logs.

A crashed process is restarted after a delay (see `Restarts`), unless `--no-restart` is given. A
process that `emporium kill` ended stays down, so that a user can watch the protocol react. A
process that `emporium restart` stopped is started if that command ends early.
"""

import math
import threading
import time
from collections.abc import Callable, Iterable

from emporium.cli.shared.console import Console
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.files import HIGH_WATER_MARK
from emporium.core.ops.watched_files import identity
from emporium.core.storage.high_water_mark import read_slots
from emporium.local import renewal
from emporium.local.errors import LocalError
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.modes import DEFAULT_MODE
from emporium.local.processes import ProcessKey, process_state
from emporium.local.readiness import status_of

CHECK_S = 0.25
PRIMARY_CHECKS = 4  # the primaries are checked once in this many process checks
FIRST_DELAY_S = 1.0
LONGEST_DELAY_S = 60.0
STEADY_S = 60.0  # uptime after which the backoff is reset


class Supervisor:
    """Watches the processes of a store that has been started."""

    def __init__(
        self,
        launcher: Launcher,
        console: Console,
        *,
        restart: bool = False,
        on_states: Callable[[dict[str, str]], None] = lambda _: None,
        before_renewal: Callable[[], None] = lambda: None,
    ) -> None:
        """Report on `console`; with `restart`, start crashed processes again. `on_states` gets the
        states of all processes after each check. `before_renewal` must stop the child processes
        that are not in the run file."""
        self.launcher = launcher
        self.console = console
        self.states = {endpoint.name: "up" for endpoint in launcher.plan.endpoints}
        self.primaries: dict[str, tuple[int, int]] = {}  # by role: epoch and id
        self._restart = restart
        self._on_states, self._before_renewal = on_states, before_renewal
        self._restarts = Restarts()
        # The identity of each process, in the sequence of `states`. Empty until run.json, which
        # lists the running processes, has been read, and after a failed attempt to read it.
        self._keys: list[ProcessKey | None] = []
        self._run_file: tuple[int, ...] = ()  # inode, size and ctime of run.json when last read

    def watch(self) -> None:
        """Check the processes every `CHECK_S` seconds, until interrupted."""
        pause = threading.Event()
        checks, reported = 0, ""
        while True:
            try:
                self.check(primaries=checks % PRIMARY_CHECKS == 0)
                reported = ""
            except LocalError as error:  # keep watching, even if the run file is corrupt
                if str(error) != reported:
                    reported = str(error)
                    self.console.line(reported, "red")
            checks += 1
            pause.wait(CHECK_S)

    def check(self, *, primaries: bool) -> None:
        """Check the processes once, and optionally the primaries. Raises LocalError."""
        if not self._still_up() or (primaries and self._run_file_changed()):
            self._check_processes()
            if successor := self.launcher.successor():
                renewal.become(self.launcher.folder, successor, self._before_renewal)
        self._restart_due()
        self._on_states(self.states)
        if primaries:
            self._check_primaries()
            self.launcher.reap()
            self.launcher.rotate_logs()

    def _run_file_changed(self) -> bool:
        return not self._run_file or self._run_file != identity(self.launcher.folder.run_file)

    def _still_up(self) -> bool:
        """Whether all processes were running at the last check, and still are. This does not read
        run.json."""
        were_up = bool(self._keys) and all(state == "up" for state in self.states.values())
        return were_up and all(key and process_state(key) == "up" for key in self._keys)

    def _check_processes(self) -> None:
        """Report each process that ended, came back, was paused or resumed since the last check.
        `emporium group` may have changed which processes there are."""
        self._keys, self._run_file = [], identity(self.launcher.folder.run_file)
        self.launcher.read_plan()
        names = [endpoint.name for endpoint in self.launcher.plan.endpoints]
        self.states = {name: self.states.get(name, "dead") for name in names}
        self._keys = list(map(self.launcher.keys().get, names))
        for name, now in self.launcher.states(names).items():
            before = self.states[name]
            if now == before:
                continue
            self.states[name] = now
            if now == "dead":
                self._report_exit(name)
            elif before == "dead":
                self._restarts.started(name, time.monotonic())
                self.console.line(
                    f"{name} was started (pid {self.launcher.keys()[name].pid})", "green"
                )
            else:
                self.console.line(f"{name} {'is paused' if now == 'paused' else 'has resumed'}")
        for name in self.launcher.abandoned():
            if self._restart and self.states.get(name) == "dead":
                self._restarts.schedule(name)

    def _report_exit(self, name: str) -> None:
        if why := self.launcher.unsupported_data(name):
            command = self.launcher.folder.command(f"start {name}")
            self.console.line(f"{name}: {why}", "red")
            self.console.line(f"{name} stays stopped; after upgrading, run {command}", "red")
            return
        reason = self.launcher.exit_reason(name)
        if why := self.launcher.last_words(name):
            self.console.line(f"{name}: {why}", "red")
        killed = name in self.launcher.killed_on_purpose()
        # Check the state again after reading `killed`. A concurrent `emporium start` removes the
        # process from that set, so a deliberate kill would otherwise look like a crash.
        if not self._restart or killed or self.launcher.state(name) != "dead":
            command = self.launcher.folder.command(f"start {name}")
            self.console.line(f"{name} {reason}; restart it with {command}", "red")
            return
        delay = self._restarts.crashed(name, time.monotonic())
        self.console.line(f"{name} {reason}; restarting in {delay:g} s", "red")
        self.launcher.log_event(
            name, f"the process {reason} unexpectedly", starts_again_in_s=f"{delay:g}"
        )

    def _restart_due(self) -> None:
        """Start the crashed processes whose delay is over."""
        for name in self._restarts.due(time.monotonic()):
            try:
                key = self.launcher.restart_unless_killed(name)
            except LocalError as error:
                delay = self._restarts.crashed(name, time.monotonic())
                self.console.line(f"cannot restart {name}: {error}; retrying in {delay:g} s", "red")
                if error.hint:
                    self.console.line(f"  {error.hint}")
                continue
            self._restarts.started(name, time.monotonic())
            if key is not None:  # None means that `emporium kill` has cancelled the restart
                self.states[name] = "up"
                self.console.line(f"{name} was restarted (pid {key.pid})", "green")

    def _check_primaries(self) -> None:
        """Report each group's new primary. Status requests are costly, so they are skipped while
        the newest vote on the replicas' disks is in the known primary's epoch, which shows that no
        election has taken place since."""
        for role in GROUPS:
            known, endpoints = self.primaries.get(role), self.launcher.plan.of(role)
            running = [each for each in endpoints if self.states.get(each.name) == "up"]
            if known and max(map(self._voted_epoch, running), default=0) == known[0]:
                continue
            found = self._leaders(endpoints)
            if not found or max(found) == known:
                continue
            epoch, replica = max(found)
            if role in self.primaries:
                mode = self.launcher.plan.modes().get(role, DEFAULT_MODE)
                name = "primary" if mode == DEFAULT_MODE else "leader"
                self.console.line(f"{role}-{replica} is the new {name} (epoch {epoch})", "bold")
            self.primaries[role] = (epoch, replica)

    def _voted_epoch(self, endpoint: Endpoint) -> float:
        """Read the epoch of a replica's last vote from its durability marker, a small file next to
        its journal. Returns infinity if the epoch is unknown."""
        try:
            slots = read_slots(self.launcher.folder.replica(endpoint.name) / HIGH_WATER_MARK)
        except OSError:
            return math.inf
        return max((slot.voted_epoch for slot in slots), default=math.inf)

    def _leaders(self, endpoints: Iterable[Endpoint]) -> list[tuple[int, int]]:
        """The epoch and id of each of these replicas that reports itself as the leader."""
        return [
            (int(status.get("epoch", 0)), endpoint.replica)
            for endpoint in endpoints
            if self.states[endpoint.name] == "up"
            for status in [status_of(endpoint)]
            if status and status.get("leading")
        ]


class Restarts:
    """Schedules restarts with exponential backoff. All times are seconds on the same clock.

    Without the backoff, a process that keeps crashing would restart every second, and bury the
    cause in its log file. The backoff is reset once a process has run for `STEADY_S`.
    """

    def __init__(self) -> None:
        self._delays: dict[str, float] = {}
        self._started: dict[str, float] = {}
        self._due: dict[str, float] = {}

    def crashed(self, name: str, now: float) -> float:
        """Schedule a restart after a crash or a failed start. Returns the delay."""
        ran = now - self._started.pop(name, now)
        last = self._delays.get(name, 0.0) if ran < STEADY_S else 0.0
        delay = min(2 * last, LONGEST_DELAY_S) if last else FIRST_DELAY_S
        self._delays[name] = delay
        self._due[name] = now + delay
        return delay

    def schedule(self, name: str) -> None:
        """Make a restart due at once, unless one is scheduled already."""
        self._due.setdefault(name, -math.inf)

    def due(self, now: float) -> list[str]:
        """Return the names of the processes whose restart delay has passed."""
        return [name for name, due in self._due.items() if due <= now]

    def started(self, name: str, now: float) -> None:
        """Record that a process runs again, by a restart or by `emporium start`."""
        self._due.pop(name, None)
        self._started[name] = now
