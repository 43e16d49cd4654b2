"""Processes, their identity and the run file, with a stand-in for the roles."""

import contextlib
import io
import os
import platform
import shutil
import signal
import socket
import stat
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import psutil
import pytest

from emporium.cli.shared.console import Console
from emporium.cli.up.supervisor import Supervisor
from emporium.local import ports, processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_json
from emporium.local.launcher import Launcher
from emporium.local.layout import Plan, default_endpoints, next_endpoint, port_offsets
from emporium.local.processes import ProcessKey
from emporium.local.readiness import first_not_ready, wait_until_answers, wait_until_serves
from tests.support.processes.up_process import processes_in
from tests.support.sampling import sampled
from tests.support.waiting import eventually

STAND_IN = str(Path(__file__).parents[2] / "support/fakes/stand_in.py")
COUNTS = {"frontend": 1, "catalog": 3, "order": 1}
HOST = "127.0.0.1"
DEADLINE_S = 20.0

Make = Callable[..., Launcher]


@pytest.fixture
def make(tmp_path: Path) -> Iterator[Make]:
    """A function that makes launchers of stand-ins; all their processes are killed at the end."""
    made: list[Launcher] = []

    def build(*words: str, folder: str = "data", counts: dict[str, int] | None = None) -> Launcher:
        numbers = counts or COUNTS
        endpoints = default_endpoints(numbers, HOST, ports.free_base(HOST, port_offsets(numbers)))
        plan = Plan("bookstore", "off", endpoints)
        command = (sys.executable, "-S", STAND_IN, *words)
        launcher = Launcher(StoreFolder(tmp_path / folder), plan, command)
        made.append(launcher)
        return launcher

    yield build
    for launcher in made:
        for child in launcher.children.values():
            with contextlib.suppress(ProcessLookupError):  # nothing of the group is left
                os.killpg(child.pid, signal.SIGKILL)
            child.wait(DEADLINE_S)


@pytest.fixture
def launcher(make: Make) -> Launcher:
    """A store of stand-ins that answers."""
    store = make()
    store.prepare()
    store.start_all(fork=True)
    wait_until_answers(store, DEADLINE_S)
    return store


def test_the_store_answers(launcher: Launcher) -> None:
    """Every process runs in a group of its own, and the run file identifies it."""
    keys = launcher.keys()
    assert len(keys) == 5
    assert all(os.getpgid(key.pid) == key.pid for key in keys.values())
    assert first_not_ready(launcher) is None
    assert {launcher.state(name) for name in keys} == {"up"}


def test_another_command_finds_it(launcher: Launcher) -> None:
    """A later command finds and signals the processes by the run file alone."""
    other = Launcher.running(launcher.folder)
    assert other.keys() == launcher.keys()
    assert other.plan == launcher.plan


def test_kill_takes_the_whole_group(launcher: Launcher) -> None:
    """Kill -9 ends the master and its worker, and frees their ports."""
    key = launcher.keys()["catalog-0"]
    assert len(processes.group_members(key)) == 2
    launcher.kill("catalog-0")
    assert processes.group_members(key) == []
    assert launcher.state("catalog-0") == "dead"
    assert "SIGKILL" in launcher.exit_reason("catalog-0")
    assert first_not_ready(launcher).name == "catalog-0"
    with pytest.raises(LocalError, match="catalog-0"):
        launcher.kill("catalog-0")


def test_start_again(launcher: Launcher) -> None:
    """A dead replica is started with the same settings by any launcher; a living one is refused."""
    with pytest.raises(LocalError, match=f"pid {launcher.key('catalog-0').pid}"):
        launcher.start("catalog-0")
    before = launcher.kill("catalog-0")
    other = Launcher.running(launcher.folder)
    after = other.start("catalog-0")
    try:
        assert after.pid != before.pid
        wait_until_serves(launcher, "catalog-0", DEADLINE_S)
        assert launcher.state("catalog-0") == "up"
    finally:
        other.kill("catalog-0")


def test_a_worker_without_its_master_is_alive(launcher: Launcher) -> None:
    """The process is up as long as its worker lives, and a kill ends the whole group."""
    key = launcher.keys()["order-0"]
    os.kill(key.pid, signal.SIGKILL)
    launcher.children["order-0"].wait(DEADLINE_S)
    assert launcher.state("order-0") == "up"
    launcher.kill("order-0")
    assert launcher.state("order-0") == "dead"


def test_pause_and_resume(launcher: Launcher) -> None:
    """A pause stops the whole process, and a resume continues it."""
    launcher.pause("catalog-1")
    eventually(lambda: launcher.state("catalog-1") == "paused", "it is paused")
    launcher.resume("catalog-1")
    eventually(lambda: launcher.state("catalog-1") == "up", "it runs again")
    wait_until_serves(launcher, "catalog-1", DEADLINE_S)


LEADER_ENDS_FIRST = """
import ctypes, socket, threading, time
server = socket.create_server(("127.0.0.1", 0))
threading.Thread(target=time.sleep, args=(60,)).start()
print(server.getsockname()[1], flush=True)
ctypes.CDLL(None).syscall(60, 0)  # exit: of this thread alone
"""


@pytest.mark.skipif(
    (platform.system(), platform.machine()) != ("Linux", "x86_64"), reason="a system call's number"
)
def test_a_process_lives_until_its_last_thread_has_ended() -> None:
    """The threads of a killed process end in any order, and the last one releases the ports. Until
    then the leading thread may be a zombie, and a start would find a port taken."""
    command = [sys.executable, "-c", LEADER_ENDS_FIRST]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, text=True, start_new_session=True
    ) as child:
        assert child.stdout is not None
        port, key = int(child.stdout.readline()), processes.key_of(child.pid)
        eventually(
            lambda: psutil.Process(child.pid).status() == psutil.STATUS_ZOMBIE,
            "the leading thread has ended",
        )
        assert not ports.is_free(HOST, port)
        assert processes.alive(key)
        assert processes.signal_group(key, signal.SIGKILL)
        assert not processes.wait_gone([key], DEADLINE_S)
        assert ports.is_free(HOST, port)
        assert child.wait() == -signal.SIGKILL


def test_stop_leaves_nothing(launcher: Launcher) -> None:
    """A graceful stop ends every process, also a paused one, and removes the run file."""
    keys = list(launcher.keys().values())
    launcher.pause("catalog-1")
    assert launcher.stop() == []
    assert not any(processes.alive(key) for key in keys)
    assert not launcher.folder.run_file.exists()
    with pytest.raises(LocalError, match=launcher.folder.root.name):
        Launcher.running(launcher.folder)


def lose(folder: StoreFolder, how: str) -> None:
    """Damage the folder of a running store as a user might."""
    if how == "folder":
        shutil.rmtree(folder.root)
    elif how:
        folder.run_file.write_text(how)
    else:
        folder.run_file.unlink()


@pytest.mark.parametrize("how", sampled(["", '{"format": 3}', "x", "folder"]))
def test_a_launcher_stops_its_processes_without_the_run_file(launcher: Launcher, how: str) -> None:
    """Without a valid run file the launcher takes no process for dead, and stops all of them."""
    supervisor = Supervisor(launcher, Console(io.StringIO(), colour=False), restart=True)
    keys = launcher.keys()
    lose(launcher.folder, how)
    for _ in range(2):
        with contextlib.suppress(LocalError):
            supervisor.check(primaries=True)
    assert supervisor.states == dict.fromkeys(keys, "up")
    assert launcher.keys() == keys
    assert launcher.stop(grace_s=DEADLINE_S) == []
    assert not any(processes.alive(key) for key in keys.values())


def test_a_replica_may_be_new_when_its_supervisor_looks(
    launcher: Launcher, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`group add` records it, and starts it while `up` checks the processes."""
    supervisor = Supervisor(launcher, Console(io.StringIO(), colour=False))
    endpoints = launcher.plan.endpoints
    added = next_endpoint(endpoints, "order", ports.is_free)
    other = Launcher.running(launcher.folder)
    other.record_plan((*endpoints, added))
    states = launcher.states

    def states_after_start(names):
        other.start(added.name)
        return states(names)

    monkeypatch.setattr(launcher, "states", states_after_start)
    try:
        supervisor.check(primaries=False)
        assert supervisor.states[added.name] == "up"
    finally:
        other.stop(grace_s=0)


def test_no_process_starts_in_a_store_that_was_stopped(launcher: Launcher) -> None:
    """`group` and `start` may wait for the folder while `down` stops the store."""
    other = Launcher.running(launcher.folder)
    launcher.stop(grace_s=0)
    with pytest.raises(LocalError, match=launcher.folder.root.name):
        other.start("frontend-0")
    assert not launcher.folder.run_file.exists()


def test_a_start_that_is_quicker_than_the_report_is_no_crash(
    make: Make, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`kill` and `start` follow each other while the supervisor looks: it restarts nothing."""
    launcher = make(counts={"frontend": 1})
    launcher.prepare(restart=True)
    launcher.start_all()
    console = Console(io.StringIO(), colour=False)
    supervisor = Supervisor(launcher, console, restart=True)
    launcher.kill("frontend-0")

    def started_meanwhile(name: str) -> str:
        launcher.start(name)
        return "ended"

    monkeypatch.setattr(launcher, "exit_reason", started_meanwhile)
    for _ in range(2):
        supervisor.check(primaries=False)
    assert isinstance(console.stream, io.StringIO)
    assert "starts_again_in_s" not in launcher.log_tail("frontend-0")
    assert f"pid {launcher.key('frontend-0').pid}" in console.stream.getvalue()


def test_a_deaf_process_is_killed(make: Make) -> None:
    """A process that ignores SIGTERM is killed after the grace period, and named."""
    launcher = make("deaf", counts={"frontend": 1})
    launcher.prepare()
    launcher.start_all()
    wait_until_serves(launcher, "frontend-0", DEADLINE_S)
    assert launcher.stop(grace_s=0.3) == ["frontend-0"]


def test_a_process_that_dies_at_its_start(make: Make) -> None:
    """Waiting ends at once, with the exit code and the end of the log."""
    launcher = make("broken", counts={"frontend": 1})
    launcher.prepare()
    launcher.start_all()
    with pytest.raises(LocalError, match=r"(?s)code 4.*nothing works here"):
        wait_until_answers(launcher, DEADLINE_S)


def test_a_reused_pid_is_never_signalled(launcher: Launcher) -> None:
    """A process with the recorded pid and another start time isn't signalled."""
    stranger = subprocess.Popen(
        [sys.executable, "-c", "import time; time.sleep(600)"], start_new_session=True
    )
    try:
        true = processes.key_of(stranger.pid)
        false = ProcessKey(true.pid, true.started + "0")
        assert processes.alive(true)
        assert not processes.alive(false)
        assert not processes.signal_group(false, signal.SIGKILL)
        assert not processes.signal_leader(false, signal.SIGTERM)
        launcher._write({"processes": {"catalog-0": {"pid": false.pid, "started": false.started}}})
        with pytest.raises(LocalError, match="catalog-0"):
            launcher.kill("catalog-0")
        launcher.stop(grace_s=0)
        assert stranger.poll() is None
    finally:
        stranger.kill()
        stranger.wait(DEADLINE_S)


def test_a_taken_port(make: Make) -> None:
    """The error names a taken port, its use and its owner, and no process starts."""
    launcher = make()
    endpoint = launcher.plan.endpoint("catalog-1")
    with socket.create_server((HOST, endpoint.health_port)):
        with pytest.raises(LocalError) as caught:
            launcher.prepare()
        text = str(caught.value)
        assert f"port {endpoint.health_port} (catalog-1 health)" in text
        if sys.platform.startswith("linux"):
            assert f"pid {os.getpid()}" in text
    assert launcher.children == {}


def test_a_shared_port_is_attributed_to_the_lowest_pid():
    """That is normally a server's master, which is the process that a user has to stop."""
    with (
        socket.create_server((HOST, 0)) as server,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=[server.fileno()]) as worker,
    ):
        assert ports.owner(server.getsockname()[1]).split()[1] == str(min(os.getpid(), worker.pid))


def test_one_store_per_folder(launcher: Launcher) -> None:
    """A second store in the same folder is refused."""
    with pytest.raises(LocalError, match=f"pid {os.getpid()}"):
        Launcher(launcher.folder, launcher.plan).prepare()


def test_files_are_private(launcher: Launcher) -> None:
    """Only their user can read the token, the secret and the run file, and a restart keeps the
    secrets."""
    folder = launcher.folder
    for path in (folder.token_file, folder.secret_file, folder.run_file):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
    token = folder.token()
    folder.make_secrets()
    assert len(token) >= 32
    assert folder.token() == token


def test_run_file_is_replaced_in_one_step(launcher: Launcher) -> None:
    """No temporary file stays beside the run file, and a file of another version is refused."""
    assert [path.name for path in launcher.folder.root.glob(".run.json*")] == []
    launcher.folder.run_file.write_text('{"format": 99}')
    with pytest.raises(LocalError, match="format 99"):
        read_json(launcher.folder.run_file)


def full(_path: Path, _text: str) -> None:
    """Fail as on a full disk."""
    raise LocalError("run.json can't be written: No space left on device")


def test_every_running_process_is_in_the_run_file(
    launcher: Launcher, monkeypatch: pytest.MonkeyPatch
) -> None:
    """On a full disk `start` fails and no process runs; with free space it works."""
    before = launcher.kill("catalog-0")
    with monkeypatch.context() as patch:
        patch.setattr("emporium.local.folder.write_private", full)
        with pytest.raises(LocalError, match="No space left"):
            launcher.start("catalog-0")
    assert launcher.keys()["catalog-0"] == before
    endpoint = launcher.plan.endpoint("catalog-0")
    assert all(ports.is_free(endpoint.host, port) for port in endpoint.ports)
    assert launcher.folder.log("catalog-0").read_text().count("listens") == 1
    launcher.start("catalog-0")
    wait_until_serves(launcher, "catalog-0", DEADLINE_S)


def test_a_timeout_shows_the_log_of_the_process_that_isnt_ready(
    launcher: Launcher, monkeypatch
) -> None:
    """The error has the end of the log, since the logs of an `up` that fails at its first start are
    removed."""
    monkeypatch.setattr("emporium.local.readiness.READ_TIMEOUT_S", 0.05)
    workers = [psutil.Process(pid) for pid in processes.group_members(launcher.pause("catalog-0"))]
    eventually(lambda: all(each.status() == psutil.STATUS_STOPPED for each in workers), "a pause")
    with pytest.raises(LocalError, match="catalog-0"):
        wait_until_serves(launcher, "catalog-0", 0.0)
    with pytest.raises(LocalError, match="catalog-0") as caught:
        wait_until_answers(launcher, 0)
    assert "listens" in str(caught.value)
    assert str(launcher.folder.root) not in str(caught.value) + caught.value.hint


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_kill_works_on_a_full_disk(
    make: Make, monkeypatch: pytest.MonkeyPatch, number: signal.Signals
) -> None:
    """The signal is sent first; the error explains that `up` will restart the process, since the
    kill isn't recorded."""
    store = make()
    store.prepare(restart=True)
    key = store.start("catalog-0")
    wait_until_serves(store, "catalog-0", DEADLINE_S)
    with monkeypatch.context() as patch:
        patch.setattr("emporium.local.folder.write_private", full)
        with pytest.raises(LocalError, match=f"catalog-0 .*{number.name}.*No space") as caught:
            store.kill("catalog-0", number)
    assert "`emporium up`" in caught.value.hint
    eventually(lambda: not processes.alive(key), "it has ended")
    assert store.killed_on_purpose() == set()


def unknown(launcher: Launcher) -> list[int]:
    """Processes in the store's folder that aren't in the run file; only on Linux."""
    known = {pid for key in launcher.keys().values() for pid in processes.group_members(key)}
    return [pid for pid in processes_in(launcher.folder.root) if pid not in known]


STARTS_AND_DIES = """
import os, sys
from emporium.local import launcher
from emporium.local.folder import StoreFolder
found = launcher.Launcher.running(StoreFolder.at(sys.argv[1]))
found._write = lambda changes: os.kill(os.getpid(), 9)
found.start("catalog-0")
"""


def test_a_killed_start_leaves_no_unknown_process(launcher: Launcher) -> None:
    """A process whose starter is killed before the entry in the run file never runs its role."""
    launcher.kill("catalog-0")
    dead = launcher.keys()["catalog-0"]
    done = subprocess.run(
        [sys.executable, "-c", STARTS_AND_DIES, str(launcher.folder.root)],
        env=launcher.environment(launcher.plan.endpoint("catalog-0")),
        timeout=DEADLINE_S,
        check=False,
    )
    assert done.returncode == -signal.SIGKILL
    assert launcher.keys()["catalog-0"] == dead
    eventually(lambda: not unknown(launcher), "the unknown process has ended")
    launcher.start("catalog-0")
    wait_until_serves(launcher, "catalog-0", DEADLINE_S)
    assert launcher.folder.log("catalog-0").read_text().count("listens") == 2
