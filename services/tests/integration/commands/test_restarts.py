"""`up` restarts crashed processes, and not those that were killed on purpose."""

import json
import os
import signal
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest

from emporium.admin.local_store.process_control import require_rolling_upgrade
from emporium.lab.cluster.local import temporary_plan
from emporium.local import launcher as launchers
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import SERVICES, Up, config_text, run_apart
from tests.support.waiting import eventually, never

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
INTERRUPTED = """
import os, signal, sys
from emporium.cli.main import main
from emporium.local.launcher import Launcher
signal.signal(signal.SIGINT, signal.default_int_handler)
Launcher.start = lambda *_: os.kill(os.getpid(), int(sys.argv[1]))
sys.exit(main(sys.argv[2:]))
"""


class Started:
    """A store of stand-ins under `up`, with a launcher that observes it."""

    def __init__(self, folder: Path, *words: str, counts: dict[str, int] = COUNTS) -> None:
        config = folder / "config"
        config.write_text(config_text(counts))
        root = folder / "data"
        self.up = Up(
            *("--data", str(root), "--config", str(config), "--cache", "off", *words), stand_in=()
        )
        self.up.ready()
        self.launcher = Launcher.running(StoreFolder.at(root))

    def pid(self, name: str) -> int:
        """The pid of the newest process."""
        return self.launcher.keys()[name].pid

    def interrupted_restart(self, name: str, number: signal.Signals) -> subprocess.Popen[bytes]:
        """Run `restart`, which gets this signal after it has stopped the process."""
        words = (str(int(number)), "restart", name, f"--data={self.launcher.folder.root}")
        environ = os.environ | {"PYTHONPATH": str(SERVICES)}
        return subprocess.Popen([sys.executable, "-c", INTERRUPTED, *words], env=environ)

    def close(self) -> None:
        """Stop everything."""
        self.up.close(list(self.launcher.keys().values()))
        for child in self.launcher.children.values():
            child.wait(10)


def crash(pid: int) -> None:
    """Kill a process without `emporium kill`."""
    os.killpg(pid, signal.SIGKILL)


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A shared store. Each test restarts what it kills."""
    started = Started(tmp_path_factory.mktemp("restarts"))
    yield started
    started.close()


def crash_and_wait(store, name):
    """Crash a process, and wait until `up` reports its successor."""
    first = store.pid(name)
    crash(first)
    eventually(lambda: store.pid(name) != first, f"{name} is restarted")
    store.up.prints(f"pid {store.pid(name)}")
    assert store.launcher.state(name) == "up"


@pytest.mark.full
def test_a_crashed_process_is_restarted_and_a_killed_one_is_not(store):
    """The log records the restart. After `start`, a crash leads to a restart again."""
    store.launcher.kill("order-0")
    store.up.prints("`emporium start order-0")
    crash_and_wait(store, "catalog-0")  # a restart of order-0 would have been due first
    assert store.launcher.state("order-0") == "dead"
    log = store.launcher.log_tail("catalog-0")
    for field in ("role=catalog id=0 trace_id=- logger=up", "SIGKILL", "starts_again_in_s=1"):
        assert field in log
    store.up.prints(f"pid {store.launcher.start('order-0').pid}")
    assert store.launcher.killed_on_purpose() == set()
    crash_and_wait(store, "order-0")


@pytest.mark.full
def test_up_starts_a_process_once_the_command_that_restarts_it_has_died(store):
    """Until then, `up` leaves the process to the command."""
    first = store.pid("order-0")
    with store.up.reports("order-0"):
        command = store.interrupted_restart("order-0", signal.SIGSTOP)
    try:
        crash_and_wait(store, "catalog-0")  # a restart of order-0 would have been due first
        assert store.launcher.state("order-0") == "dead"
    finally:
        command.kill()
        command.wait()
    eventually(lambda: store.pid("order-0") != first, "order-0 is started")
    store.up.prints(f"pid {store.pid('order-0')}")


@pytest.mark.full
def test_a_restart_completes_an_interrupted_restart_of_a_peer(tmp_path):
    """`order-leader` names another replica when the command is repeated. A `kill` overrides the
    interrupted restart."""
    store = Started(tmp_path, "--no-restart", counts=COUNTS | {"order": 3})
    repeated = ("restart", "order-leader", f"--data={store.launcher.folder.root}")
    try:
        store.interrupted_restart("order-1", signal.SIGKILL).wait()
        run_apart(*repeated)
        assert store.launcher.state("order-1") == "up"
        store.interrupted_restart("order-1", signal.SIGKILL).wait()
        with pytest.raises(LocalError):  # it is not running
            store.launcher.kill("order-1")
        assert "order-1" in run_apart(*repeated, code=1)
    finally:
        store.close()


@pytest.mark.full
def test_no_restart_keeps_crashed_processes_dead(tmp_path: Path) -> None:
    """`--no-restart` is for lessons."""
    store = Started(tmp_path, "--no-restart")
    try:
        crash(store.pid("frontend-0"))
        store.up.prints("`emporium start frontend-0")
        never(lambda: store.launcher.state("frontend-0") == "up", "a start", for_s=1.5)
    finally:
        store.close()


def test_a_long_log_is_rotated(store):
    """`up` rotates it while the process goes on writing."""
    log = store.launcher.folder.log("frontend-0")
    with log.open("ab") as file:
        file.truncate(launchers.LOG_BYTES + 1)
    older = log.with_name("frontend-0.log.1")
    eventually(lambda: older.exists() and log.stat().st_size < 100_000, "the log was rotated")
    assert older.stat().st_size > launchers.LOG_BYTES


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_every_signal_that_ends_a_process_is_on_purpose(store, number):
    """A harmless signal is not recorded as a kill."""
    key = store.launcher.kill("frontend-0", signal.SIGCONT)
    assert store.launcher.killed_on_purpose() == set()
    with store.up.reports("frontend-0"):
        store.launcher.kill("frontend-0", number)
    assert store.launcher.killed_on_purpose() == {"frontend-0"}
    assert not processes.alive(key)
    store.up.prints(f"pid {store.launcher.start('frontend-0').pid}")


def test_a_supervisor_of_an_older_release_is_recognized(tmp_path):
    """Its run file has no feature level."""
    launcher = Launcher(StoreFolder(tmp_path), temporary_plan(COUNTS))
    launcher.prepare(restart=True)
    assert not launcher.restarts_with_other_code()
    content = json.loads(launcher.folder.run_file.read_text())
    del content["level"]
    launcher.folder.run_file.write_text(json.dumps(content))
    assert launcher.restarts_with_other_code()


@pytest.mark.parametrize(
    ("program", "too_old"),
    [(None, True), ({"version": "0.8.0"}, False), ({"version": "0.10.0"}, False)],
)
def test_an_outdated_supervisor_needs_a_full_stop(program, too_old, tmp_path):
    """That holds even if no process runs its release any more."""
    launcher = Launcher(StoreFolder(tmp_path), temporary_plan(COUNTS))
    launcher.prepare(restart=True)
    require_rolling_upgrade(launcher)
    content = json.loads(launcher.folder.run_file.read_text())
    launcher.folder.run_file.write_text(json.dumps(content | {"program": program}))
    with pytest.raises(LocalError, match="emporium up") if too_old else nullcontext():
        require_rolling_upgrade(launcher)


def test_another_installation_starts_processes_with_its_own_interpreter(tmp_path):
    """The environment of the release that ran `up` may lack this release's dependencies."""
    folder = StoreFolder(tmp_path)
    Launcher(folder, temporary_plan(COUNTS), ("/old/bin/python", *launchers.SERVE[1:])).prepare()
    assert tuple(Launcher.recorded(folder).command) == launchers.SERVE
