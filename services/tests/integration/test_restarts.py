"""`up` restarts crashed processes, and not those that were killed on purpose."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import pytest

from emporium.cli.restarts import FIRST_DELAY_S, LONGEST_DELAY_S, STEADY_S, Restarts
from emporium.local import launcher as launchers
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.up_process import Up, config_text
from tests.support.waiting import eventually, never

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}


class Started:
    """A store of stand-ins under `up`, with a launcher that observes it."""

    def __init__(self, folder: Path, *words: str) -> None:
        config = folder / "config"
        config.write_text(config_text(COUNTS))
        root = folder / "data"
        self.up = Up(
            *("--data", str(root), "--config", str(config), "--cache", "off", *words), stand_in=()
        )
        self.up.ready()
        self.launcher = Launcher.running(StoreFolder.at(root))

    def pid(self, name: str) -> int:
        """The pid of the newest process."""
        return self.launcher.keys()[name].pid

    def close(self) -> None:
        """Stop everything."""
        self.up.close(list(self.launcher.keys().values()))
        for child in self.launcher.children.values():
            child.wait(10)


def crash(pid: int) -> None:
    """Kill a process without `emporium kill`."""
    os.killpg(pid, signal.SIGKILL)


def test_a_crashed_process_is_restarted(tmp_path: Path) -> None:
    """The console and the log of the process report the restart."""
    store = Started(tmp_path)
    try:
        first = store.pid("catalog-0")
        crash(first)
        store.up.prints("catalog-0 was started again")
        assert "was killed by SIGKILL; it is started again in 1 s" in store.up.text
        assert store.pid("catalog-0") != first
        eventually(lambda: store.launcher.state("catalog-0") == "up", "it is up")
        log = store.launcher.folder.log("catalog-0").read_text()
        assert 'role=catalog id=0 trace_id=- logger=up message="it was killed' in log
        assert "starts_again_in_s=1" in log
    finally:
        store.close()


def test_a_process_killed_on_purpose_stays_dead_until_start(tmp_path: Path) -> None:
    """After `start` the next crash is followed by a restart again."""
    store = Started(tmp_path)
    try:
        store.launcher.kill("order-0")
        store.up.prints("`emporium start order-0")
        never(lambda: store.launcher.state("order-0") == "up", "a start", for_s=1.5)
        store.launcher.start("order-0")
        store.up.prints("order-0 is back")
        assert store.launcher.killed_on_purpose() == set()
        crash(store.pid("order-0"))
        store.up.prints("order-0 was started again")
    finally:
        store.close()


def test_no_restart_keeps_crashed_processes_dead(tmp_path: Path) -> None:
    """`--no-restart` is for lessons."""
    store = Started(tmp_path, "--no-restart")
    try:
        crash(store.pid("frontend-0"))
        store.up.prints("`emporium start frontend-0")
        never(lambda: store.launcher.state("frontend-0") == "up", "a start", for_s=1.5)
    finally:
        store.close()


def test_a_long_log_is_rotated(tmp_path: Path) -> None:
    """`up` rotates it while the process goes on writing."""
    store = Started(tmp_path)
    try:
        log = store.launcher.folder.log("catalog-0")
        with log.open("ab") as file:
            file.truncate(launchers.LOG_BYTES + 1)
        older = log.with_name("catalog-0.log.1")
        eventually(lambda: older.exists() and log.stat().st_size < 100_000, "the log was rotated")
        assert older.stat().st_size > launchers.LOG_BYTES
    finally:
        store.close()


def test_delays_grow_and_start_again() -> None:
    """They grow to a minute; after a minute of running the first delay applies again."""
    restarts, now, delays = Restarts(), 0.0, []
    for _ in range(9):
        delays.append(restarts.crashed("a", now))
        assert restarts.due(now) == []
        now += delays[-1]
        assert restarts.due(now) == ["a"]
        restarts.started("a", now)
        now += 0.5
    assert delays == [1, 2, 4, 8, 16, 32, LONGEST_DELAY_S, LONGEST_DELAY_S, LONGEST_DELAY_S]
    assert restarts.due(now + 1_000) == []
    assert restarts.crashed("a", now + STEADY_S) == FIRST_DELAY_S


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_every_signal_that_ends_a_process_is_on_purpose(
    tmp_path: Path, number: signal.Signals
) -> None:
    """This also holds for a process that was dead already, and not for a harmless signal."""
    store = Started(tmp_path)
    try:
        key = store.launcher.kill("catalog-0", signal.SIGCONT)
        assert store.launcher.killed_on_purpose() == set()
        store.launcher.kill("catalog-0", number)
        assert store.launcher.killed_on_purpose() == {"catalog-0"}
        eventually(lambda: not processes.alive(key), "it has ended")
    finally:
        store.close()
