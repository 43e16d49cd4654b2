"""Implements `Cluster` for a store whose processes run on this machine.

`LocalCluster.fresh(...)` starts a new store in a temporary directory on free ports and waits until
it responds; leaving the `with` block stops every process and removes the directory.
`LocalCluster.running(folder)` is the store that `emporium up` runs.
"""

import shutil
import signal
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from emporium.contracts.edition import COURSE
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.telemetry.activity_log import file_name
from emporium.lab.cluster.port import (
    CUT,
    KILL,
    LOSE_DISK,
    PAUSE,
    SLOW_DISK,
    FaultInjectionError,
    HttpCluster,
    Member,
)
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import HOST, Plan, default_endpoints, port_offsets
from emporium.local.ports import free_base
from emporium.local.readiness import wait_until_answers

READY_S = 60.0


def temporary_plan(
    counts: dict[str, int],
    *,
    edition: str = "bookstore",
    cache_mode: str = "server",
    items_file: str = "",
    faults: bool = True,
    settings: tuple[tuple[str, str], ...] = (),
) -> Plan:
    """Plan a store on free ports, with `counts` processes per role. Only cache mode `server` gets a
    cache process."""
    counts = counts | {"cache": 1 if cache_mode == "server" else 0}
    endpoints = default_endpoints(counts, HOST, free_base(HOST, port_offsets(counts)))
    return Plan(edition, cache_mode, endpoints, items_file, faults, settings)


class LocalCluster(HttpCluster):
    """Implements `port.Cluster` with local processes, named as in the output of `emporium up`."""

    def __init__(self, launcher: Launcher) -> None:
        """Wrap a store that has been started."""
        self.launcher = launcher
        self.folder = launcher.folder
        self._paused: set[str] = set()

    @classmethod
    def running(cls, folder: StoreFolder) -> LocalCluster:
        """Attach to the running store whose data directory is `folder`. Raises LocalError."""
        return cls(Launcher.running(folder))

    @classmethod
    @contextmanager
    def fresh(
        cls,
        counts: dict[str, int],
        *,
        items: str = "",
        edition: str = "bookstore",
        cache_mode: str = "server",
        faults: bool = True,
        settings: tuple[tuple[str, str], ...] = (),
        keep_logs: Path | None = None,
        prepare: Callable[[StoreFolder], None] = lambda _: None,
    ) -> Iterator[LocalCluster]:
        """Start a new store in a temporary directory, and wait until it responds. `items` is the
        text of an items file (empty: the edition's default items). The logs are copied to
        `keep_logs` before the directory is removed. `prepare` may put data into the directory
        first."""
        root = Path(tempfile.mkdtemp(prefix="emporium-"))
        launcher: Launcher | None = None
        try:
            items_file = root / "items"
            if items:
                items_file.write_text(items, "utf-8")
            plan = temporary_plan(
                counts,
                edition=edition,
                cache_mode=cache_mode,
                items_file=str(items_file) if items else "",
                faults=faults,
                settings=settings,
            )
            folder = StoreFolder(root / "data")
            prepare(folder)
            launcher = Launcher(folder, plan)
            launcher.prepare()
            launcher.start_all(fork=True)
            wait_until_answers(launcher, READY_S)
            yield cls(launcher)
        finally:
            if launcher is not None:
                launcher.stop(grace_s=0)
                _copy_logs(launcher.folder, keep_logs)
            shutil.rmtree(root, ignore_errors=True)

    def injectable(self) -> frozenset[str]:
        """Return the supported faults: kills, pauses and disk loss. Partitions and slow disks are
        included if the store was started with its `/v1/faults` routes."""
        faults = {KILL, PAUSE, LOSE_DISK}
        return frozenset(faults | {CUT, SLOW_DISK} if self.launcher.plan.faults else faults)

    def members(self) -> list[Member]:
        """Every configured process of the store, running or not."""
        self.launcher.reap()
        keys = self.launcher.keys()
        found = []
        for endpoint in self.launcher.plan.endpoints:
            key = keys.get(endpoint.name)
            runs = key is not None and processes.alive(key)
            found.append(
                Member(
                    endpoint.name,
                    endpoint.role,
                    endpoint.replica,
                    endpoint.address,
                    endpoint.health_address,
                    key.pid if key and runs else 0,
                    f"{key.pid}@{key.started.rpartition(':')[2]}" if key and runs else "",
                )
            )
        return found

    def _status(self, member: Member) -> dict[str, Any] | None:
        # Skip a paused process. The query would time out, and so delay every poll that waits for a
        # new leader.
        if member.name in self._paused and self.launcher.state(member.name) == "paused":
            return None
        return super()._status(member)

    def cache_mode(self) -> str:
        """The cache mode that the store was started with."""
        return self.launcher.plan.cache_mode

    def dialect(self) -> str:
        """The dialect that the store was started with."""
        return dict(self.launcher.plan.settings).get("DIALECT", COURSE)

    def operator_token(self) -> str:
        """Read the operator token from the store's data directory."""
        return self.folder.token()

    def kill(self, name: str, signal: int = signal.SIGKILL) -> None:
        """Signal a process. With SIGKILL, return only after its whole process group has exited."""
        with _as_fault_injection_error():
            self.launcher.kill(name, _signal_of(signal))

    def start(self, name: str) -> bool:
        """Start a process again with the same settings."""
        with _as_fault_injection_error():
            self.launcher.start(name)
        return True

    def pause(self, name: str) -> None:
        """Freeze a process with SIGSTOP."""
        with _as_fault_injection_error():
            self.launcher.pause(name)
        self._paused.add(name)

    def resume(self, name: str) -> None:
        """Resume a frozen process with SIGCONT."""
        with _as_fault_injection_error():
            self.launcher.resume(name)
        self._paused.discard(name)

    def lose_disk(self, name: str) -> None:
        """Kill a replica and delete its data directory."""
        if self.launcher.plan.endpoint(name).role not in GROUPS:
            raise FaultInjectionError(f"{name} has no data directory")
        self.kill(name)
        shutil.rmtree(self.folder.replica(name), ignore_errors=True)

    def logs(self, name: str) -> list[str]:
        """Return the lines of the activity log, in which a process records its operations. The
        file's name depends on whether the replica is alone in its group, so both names are
        tried."""
        endpoint = self.launcher.plan.endpoint(name)
        names = [file_name(endpoint.role, endpoint.replica, alone=alone) for alone in (True, False)]
        paths = [self.folder.output / each for each in dict.fromkeys(names)]
        texts = [path.read_text("utf-8", "replace") for path in paths if path.exists()]
        return "".join(texts).splitlines()

    def events(self, name: str) -> list[str]:
        """Return the output of a process, which is its structured log."""
        return self.folder.log(name).read_text("utf-8", "replace").splitlines()


@contextmanager
def _as_fault_injection_error() -> Iterator[None]:
    """Convert LocalError into FaultInjectionError, which is the error that scenarios handle."""
    try:
        yield
    except LocalError as error:
        raise FaultInjectionError(str(error)) from error


def _signal_of(number: int) -> signal.Signals:
    try:
        return signal.Signals(number)
    except ValueError:
        raise FaultInjectionError(f"invalid signal number {number}") from None


def _copy_logs(folder: StoreFolder, target: Path | None) -> None:
    if target is None:
        return
    for part in ("logs", "output"):
        source = folder.root / part
        if source.is_dir():
            shutil.copytree(source, target / part, dirs_exist_ok=True)
