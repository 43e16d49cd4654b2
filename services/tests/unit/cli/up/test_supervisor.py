"""What the supervisor reports, and when it restarts a process."""

import io
import signal
import subprocess
from pathlib import Path
from unittest import mock

import pytest

from emporium.cli.shared.console import Console
from emporium.cli.up.supervisor import (
    FIRST_DELAY_S,
    LONGEST_DELAY_S,
    STEADY_S,
    Restarts,
    Supervisor,
)
from emporium.core.ops.files import HIGH_WATER_MARK
from emporium.core.storage.high_water_mark import Slot
from emporium.lab.cluster.port import wait_until
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import Plan, default_endpoints

COUNTS = {"frontend": 1, "catalog": 3, "order": 1}


@pytest.mark.parametrize(
    ("mode", "name"), [("primary-backup", "primary"), ("leader", "leader"), ("raft", "leader")]
)
def test_a_new_leader_is_called_as_its_mode_does(
    mode: str, name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only primary-backup has a primary."""
    plan = Plan("bookstore", "off", default_endpoints(COUNTS), settings=(("CATALOG_MODE", mode),))
    console = Console(io.StringIO(), colour=False)
    supervisor = Supervisor(Launcher(StoreFolder(tmp_path), plan), console)
    monkeypatch.setattr(supervisor.launcher, "read_plan", lambda: None)
    monkeypatch.setattr(supervisor.launcher, "states", lambda names: dict.fromkeys(names, "up"))
    for epoch in (1, 2):
        status = {"epoch": epoch, "leading": True}
        monkeypatch.setattr("emporium.cli.up.supervisor.status_of", lambda _of, now=status: now)
        supervisor.check(primaries=True)
    assert isinstance(console.stream, io.StringIO)
    assert {"catalog-2", name} <= set(console.stream.getvalue().splitlines()[0].split())


@pytest.mark.parametrize(
    ("number", "state"), [(signal.SIGSTOP, "paused"), (signal.SIGKILL, "dead")]
)
def test_a_quick_check_reads_the_run_file_only_after_a_change(tmp_path, number, state):
    """The very next check reports the change."""
    launcher = Launcher(StoreFolder(tmp_path), Plan("bookstore", "off", default_endpoints(COUNTS)))
    supervisor = Supervisor(launcher, Console(io.StringIO(), colour=False))
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, start_new_session=True) as child:
        try:
            key = processes.key_of(child.pid)
            launcher.keys = mock.Mock(return_value=dict.fromkeys(supervisor.states, key))
            supervisor.check(primaries=False)
            launcher.keys.reset_mock()
            supervisor.check(primaries=False)
            launcher.keys.assert_not_called()
            with mock.patch.object(launcher, "read_plan", side_effect=LocalError("corrupt")):
                for primaries in (True, False):  # otherwise `watch` would report it repeatedly
                    with pytest.raises(LocalError):
                        supervisor.check(primaries=primaries)
            supervisor.check(primaries=False)
            child.send_signal(number)
            wait_until(lambda: processes.process_state(key) == state, 10, "the signal takes effect")
            supervisor.check(primaries=False)
        finally:
            child.kill()
    assert set(supervisor.states.values()) == {state}


def test_leaders_are_queried_only_after_a_vote(tmp_path, monkeypatch):
    """The old leader may know nothing of the vote, and the election may take several checks."""
    folder, epochs = StoreFolder(tmp_path), {"catalog-0": 1, "order-0": 1}
    launcher = Launcher(folder, Plan("bookstore", "off", default_endpoints(COUNTS)))
    supervisor = Supervisor(launcher, Console(io.StringIO(), colour=False))
    monkeypatch.setattr(launcher, "states", lambda names: dict.fromkeys(names, "up"))
    ask = mock.Mock(
        side_effect=lambda e: {"leading": e.name in epochs, "epoch": epochs.get(e.name)}
    )
    monkeypatch.setattr("emporium.cli.up.supervisor.status_of", ask)

    def vote(name, epoch):
        folder.replica(name).mkdir(parents=True, exist_ok=True)
        (folder.replica(name) / HIGH_WATER_MARK).write_bytes(Slot("i", 1, epoch, 0).encode())

    for name in supervisor.states:
        vote(name, 1)
    supervisor.check(primaries=True)
    ask.reset_mock()
    supervisor.check(primaries=True)
    ask.assert_not_called()
    vote("catalog-1", 2)
    supervisor.check(primaries=True)
    epochs["catalog-1"] = 2
    supervisor.check(primaries=True)
    assert supervisor.primaries["catalog"] == (2, 1)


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
