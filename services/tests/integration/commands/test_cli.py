"""The `emporium` command against a foreground `up`, with a stand-in for the roles."""

import json
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from emporium.cli.shared.stopping import DATA_STAYS
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.processes import ProcessKey
from tests.support.processes.up_process import HOST, Up, config_text, processes_in, run_apart
from tests.support.sampling import sampled
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "catalog": 3, "order": 1}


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
def run(run, folder):
    """Runs a command on the store."""
    return partial(run, data=folder.root)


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


@pytest.mark.parametrize("number", sampled([signal.SIGINT, signal.SIGTERM, signal.SIGHUP]))
def test_up_stops_with_everything(up: Up, folder: StoreFolder, number: signal.Signals) -> None:
    """Ctrl-C, SIGTERM and a closed terminal stop every process; the data stays."""
    keys = list(keys_of(folder).values())
    up.signal(number)
    assert up.ends() == 0
    assert not any(processes.alive(key) for key in keys)
    assert not folder.run_file.exists()
    assert folder.store_file.exists()


@pytest.mark.parametrize("started", sampled([1, 0, 2, 3, 4, 5]))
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
        assert folder.root.exists()
    else:
        assert (code, up.text, folder.root.exists()) == (130, "", False)
    assert "Traceback" not in up.text
    assert not folder.run_file.exists()
    assert processes_in(folder.root) == []


def test_up_reports_a_kill_and_a_start(up: Up, run, folder: StoreFolder) -> None:
    """`up` reports a killed process without starting it; `start` does, and `up` reports that,
    too."""
    before = keys_of(folder)["catalog-1"]
    run("kill", "catalog-1")
    up.prints("`emporium start catalog-1 --data ")
    assert "SIGKILL" in up.text
    text = run("status", code=1)
    row = next(line for line in text.splitlines() if line.split()[:2] == ["catalog", "1"])
    assert "dead" in row
    with up.reports("catalog-1"):
        started = run_apart("start", "catalog-1", "--data", str(folder.root))
    after = keys_of(folder)["catalog-1"]
    assert str(after.pid) in started
    assert after != before
    up.signal(signal.SIGTERM)
    assert up.ends() == 0
    assert not processes.alive(after)


def test_down(up: Up, run) -> None:
    """`down` stops `up` and all its processes."""
    run("down")
    assert up.ends() == 0
    text = run("status", code=1)
    assert "`emporium up --data " in text


def test_down_after_up_was_killed(up: Up, run, folder: StoreFolder) -> None:
    """`down` stops the processes of an `up` that was killed."""
    keys = list(keys_of(folder).values())
    up.signal(signal.SIGKILL)
    up.ends()
    assert all(processes.alive(key) for key in keys)
    run("down")
    assert not any(processes.alive(key) for key in keys)


@pytest.mark.full
def test_old_data(up: Up, run, start_up: StartUp, folder: StoreFolder) -> None:
    """`up` goes on from old data and reports it; another number of replicas is refused."""
    up.signal(signal.SIGTERM)
    assert up.ends() == 0
    token = folder.token()
    again = start_up().ready()
    assert json.loads(folder.store_file.read_text())["made"] in again.text
    assert folder.token() == token
    again.signal(signal.SIGTERM)
    assert again.ends() == 0
    text = run("up", "--catalog", "5", "--order", "1", code=1)
    assert "group add catalog 4 " in text


def test_taken_port(run, config: Path, folder: StoreFolder) -> None:
    """A taken port is named, and no process starts."""
    port = int(config.read_text().splitlines()[0].rpartition(":")[2])
    with closing(socket.create_server((HOST, port))):
        text = run("up", "--config", str(config), code=1)
    assert f"{port} (frontend-0)" in text and "--port" in text
    assert not folder.run_file.exists()


def test_broken_role(start_up: StartUp, folder: StoreFolder) -> None:
    """A role that exits at its start ends `up` with exit code 1 and the end of its log."""
    up = start_up(stand_in=("broken",))
    assert up.ends() == 1
    assert "code 4" in up.text
    assert "nothing works here" in up.text
    assert DATA_STAYS not in up.text
    assert not folder.root.exists()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    """A running `up` and its data directory."""
    root = tmp_path_factory.mktemp("shared")
    (root / "config").write_text(config_text(COUNTS))
    up = Up(f"--data={root / 'data'}", f"--config={root / 'config'}", stand_in=())
    try:
        yield up.ready(), StoreFolder(root / "data")
    finally:
        up.close([])


class TestSharedStore:
    """Commands that leave the store as they found it."""

    @pytest.fixture
    def up(self, shared):
        return shared[0]

    @pytest.fixture
    def folder(self, shared):
        return shared[1]

    def test_up_shows_a_table(self, up: Up, folder: StoreFolder) -> None:
        """`up` shows every process, the primaries, and the path of the token."""
        for name, key in keys_of(folder).items():
            role, _, number = name.partition("-")
            row = next(line for line in up.lines if line.split()[:2] == [role, number])
            assert str(key.pid) in row
            assert ("primary" in row) == (name in ("catalog-0", "order-0"))
        assert str(folder.token_file) in up.text
        assert "\x1b" not in up.text

    def test_status(self, up: Up, run) -> None:
        """`status` shows the lag of each replica; `--json` has the same for programs."""
        text = run("status")
        row = next(line for line in text.splitlines() if line.split()[:2] == ["catalog", "2"])
        assert row.split()[4:] == ["up", "backup", "1", "yes", "yes", "7", "5", "2"]
        text = run("status", "--json")
        catalog = [each for each in json.loads(text) if each["role"] == "catalog"]
        assert [each["lag"] for each in catalog] == [0, 1, 2]
        assert catalog[0]["leading"] is True
        assert up.process.poll() is None

    def test_pause_and_resume(self, up: Up, run) -> None:
        """`up` and `status` show a paused process."""
        with up.reports("order-0"):
            run("pause", "order-0")
        assert "paused" in run("status", code=None)
        with up.reports("order-0"):
            run("resume", "order-0")
        run("status")

    def test_logs(self, up: Up, run) -> None:
        """`logs` shows the log of one process, or all logs with their names."""
        for words, line in (
            (("logs", "catalog-0"), "catalog-0 listens"),
            (("logs",), "order-0     order-0 listens"),
        ):
            eventually(lambda words=words, line=line: line in run(*words, code=None), line)
            run(*words)
        text = run("logs", "nobody-7", code=1)
        assert "'nobody-7'" in text
        assert up.process.poll() is None

    def test_an_unknown_name_is_refused(self, up: Up, run) -> None:
        """The error lists the known names."""
        text = run("kill", "catalog-7", code=1)
        assert "'catalog-7'" in text
        assert "catalog-2" in text
        assert "'HUGO'" in run("kill", "catalog-0", "--signal", "HUGO", code=None)
        assert up.process.poll() is None

    def test_second_up(self, up: Up, run, config: Path) -> None:
        """A second `up` in the same folder reports the first one."""
        text = run("up", "--config", str(config), code=1)
        assert f"pid {up.process.pid}" in text
        assert up.process.poll() is None
