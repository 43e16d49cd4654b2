"""The `emporium` command against a foreground `up`, with a stand-in for the roles."""

from __future__ import annotations

import json
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.processes import ProcessKey
from tests.support.up_process import HOST, Up, config_text, processes_in, run_apart
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "catalog": 3, "order": 1}
Run = Callable[..., tuple[int, str]]


@pytest.fixture
def folder(tmp_path: Path) -> StoreFolder:
    """A data folder."""
    return StoreFolder(tmp_path / "data")


@pytest.fixture
def config(tmp_path: Path) -> Path:
    """A config file with free ports."""
    path = tmp_path / "config"
    path.write_text(config_text(COUNTS))
    return path


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str], folder: StoreFolder) -> Run:
    """Run one command on the folder; exit code and output."""

    def command(*words: str) -> tuple[int, str]:
        code = cli.main([*words, "--data", str(folder.root)])
        captured = capsys.readouterr()
        return code, captured.out + captured.err

    return command


StartUp = Callable[..., Up]


@pytest.fixture
def start_up(folder: StoreFolder, config: Path) -> Iterator[StartUp]:
    """Start `up` with stand-ins; at the end every process is stopped."""
    started: list[Up] = []
    keys: dict[int, ProcessKey] = {}

    def start(*words: str, stand_in: tuple[str, ...] = ()) -> Up:
        options = ["--data", str(folder.root), "--config", str(config), *words]
        started.append(Up(*options, stand_in=stand_in))
        return started[-1]

    def record_keys() -> None:
        launcher = Launcher.recorded(folder)
        if launcher is not None:
            keys.update({key.pid: key for key in launcher.keys().values()})

    yield start
    record_keys()
    for up in started:
        up.close(list(keys.values()))


@pytest.fixture
def up(start_up: StartUp) -> Up:
    """A store of stand-ins that answers."""
    return start_up().ready()


def keys_of(folder: StoreFolder) -> dict[str, ProcessKey]:
    """The processes in the run file."""
    return Launcher.running(folder).keys()


def test_up_shows_a_table(up: Up, folder: StoreFolder) -> None:
    """`up` shows every process, the primaries, and the path of the token."""
    for name, key in keys_of(folder).items():
        role, _, number = name.partition("-")
        row = next(line for line in up.lines if line.split()[:2] == [role, number])
        assert str(key.pid) in row
        assert ("primary" in row) == (name in ("catalog-0", "order-0"))
    assert str(folder.token_file) in up.text
    assert "\x1b" not in up.text


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_up_stops_with_everything(up: Up, folder: StoreFolder, number: signal.Signals) -> None:
    """Ctrl-C, SIGTERM and a closed terminal stop every process; the data stays."""
    keys = list(keys_of(folder).values())
    up.signal(number)
    assert up.ends() == 0
    assert "All processes have stopped" in up.text
    assert not any(processes.alive(key) for key in keys)
    assert not folder.run_file.exists()
    assert folder.store_file.exists()


@pytest.mark.parametrize("started", range(6))
def test_up_can_be_interrupted_while_it_starts(
    start_up: StartUp, folder: StoreFolder, started: int
) -> None:
    """Once the run file exists, an interrupt stops every started process. Before the first one
    starts, the exit code is that of an interrupt, and the new folder is removed."""

    def known() -> int:
        launcher = Launcher.recorded(folder) if folder.run_file.exists() else None
        return -1 if launcher is None else len(launcher.keys())

    up = start_up()
    eventually(lambda: known() >= started, f"{started} processes", every_s=0.001)
    up.signal(signal.SIGINT)
    code = up.ends()
    if code == 0:
        assert "All processes have stopped; the data stays." in up.text
    else:
        assert (code, up.text, folder.root.exists()) == (130, "", False)
    assert "Traceback" not in up.text
    assert not folder.run_file.exists()
    assert processes_in(folder.root) == []


def test_status(up: Up, run: Run) -> None:
    """`status` shows the lag of each replica; `--json` has the same for programs."""
    code, text = run("status")
    assert code == 0
    row = next(line for line in text.splitlines() if line.split()[:2] == ["catalog", "2"])
    assert row.split()[4:] == ["up", "backup", "1", "yes", "yes", "7", "5", "2"]
    code, text = run("status", "--json")
    catalog = [each for each in json.loads(text) if each["role"] == "catalog"]
    assert [each["lag"] for each in catalog] == [0, 1, 2]
    assert catalog[0]["leading"] is True
    assert up.process.poll() is None


def test_up_reports_a_kill_and_a_start(up: Up, run: Run, folder: StoreFolder) -> None:
    """`up` reports a killed process without starting it; `start` does, and `up` reports that,
    too."""
    before = keys_of(folder)["catalog-1"]
    assert run("kill", "catalog-1")[0] == 0
    up.prints("catalog-1 was killed by SIGKILL; `emporium start catalog-1 --data ")
    code, text = run("status")
    assert code == 1
    row = next(line for line in text.splitlines() if line.split()[:2] == ["catalog", "1"])
    assert "dead" in row
    assert "serves" in run_apart("start", "catalog-1", "--data", str(folder.root))
    up.prints("catalog-1 is back")
    after = keys_of(folder)["catalog-1"]
    assert after != before
    up.signal(signal.SIGTERM)
    assert up.ends() == 0
    assert not processes.alive(after)


def test_pause_and_resume(up: Up, run: Run) -> None:
    """`up` and `status` show a paused process."""
    assert run("pause", "order-0")[0] == 0
    up.prints("order-0 is paused")
    assert "paused" in run("status")[1]
    assert run("resume", "order-0")[0] == 0
    up.prints("order-0 runs again")


def test_logs(up: Up, run: Run) -> None:
    """`logs` shows the log of one process, or all logs with their names."""
    for words, line in (
        (("logs", "catalog-0"), "catalog-0 listens"),
        (("logs",), "order-0     order-0 listens"),
    ):
        eventually(lambda words=words, line=line: line in run(*words)[1], line)  # type: ignore[misc]
        assert run(*words)[0] == 0
    code, text = run("logs", "nobody-7")
    assert code == 1
    assert "there is no log of 'nobody-7'" in text
    assert up.process.poll() is None


def test_down(up: Up, run: Run) -> None:
    """`down` stops `up` and all its processes."""
    assert run("down")[0] == 0
    assert up.ends() == 0
    code, text = run("status")
    assert code == 1
    assert "no store runs" in text


def test_down_after_up_was_killed(up: Up, run: Run, folder: StoreFolder) -> None:
    """`down` stops the processes of an `up` that was killed."""
    keys = list(keys_of(folder).values())
    up.signal(signal.SIGKILL)
    up.ends()
    assert all(processes.alive(key) for key in keys)
    assert run("down")[0] == 0
    assert not any(processes.alive(key) for key in keys)


def test_an_unknown_name_is_refused(up: Up, run: Run) -> None:
    """The error lists the known names."""
    code, text = run("kill", "catalog-7")
    assert code == 1
    assert "there is no 'catalog-7'" in text
    assert "catalog-2" in text
    assert "no signal 'HUGO'" in run("kill", "catalog-0", "--signal", "HUGO")[1]
    assert up.process.poll() is None


def test_second_up(up: Up, start_up: StartUp) -> None:
    """A second `up` in the same folder reports the first one."""
    second = start_up()
    assert second.ends() == 1
    assert "a store runs in" in second.text
    assert up.process.poll() is None


def test_old_data(up: Up, start_up: StartUp, folder: StoreFolder) -> None:
    """`up` goes on from old data and reports it; another number of replicas is refused."""
    up.signal(signal.SIGTERM)
    assert up.ends() == 0
    token = folder.token()
    again = start_up().ready()
    assert "Going on from the data of" in again.text
    assert folder.token() == token
    again.signal(signal.SIGTERM)
    assert again.ends() == 0
    other = Up("--data", str(folder.root), "--catalog", "5", "--order", "1", stand_in=())
    try:
        assert other.ends() == 1
        assert "it has catalog 3, and catalog 5 is asked for" in other.text
        assert "group add catalog 4 " in other.text
    finally:
        other.close([])


def test_taken_port(start_up: StartUp, config: Path, folder: StoreFolder) -> None:
    """A taken port is named, and no process starts."""
    port = int(config.read_text().splitlines()[0].rpartition(":")[2])
    with closing(socket.create_server((HOST, port))):
        up = start_up()
        assert up.ends() == 1
    assert f"port {port} (frontend-0) is taken by pid" in up.text
    assert not folder.run_file.exists()


def test_broken_role(start_up: StartUp, folder: StoreFolder) -> None:
    """A role that exits at its start ends `up` with exit code 1 and the end of its log."""
    up = start_up(stand_in=("broken",))
    assert up.ends() == 1
    assert "ended with exit code 4" in up.text
    assert "nothing works here" in up.text
    assert not folder.run_file.exists()


def test_a_command_without_a_running_store(run: Run) -> None:
    """Every command reports that no store runs."""
    for words in (["status"], ["down"], ["kill", "catalog-0"], ["start", "order-0"]):
        code, text = run(*words)
        assert code == 1
        assert "no store runs" in text
