"""The processes of a new store are forks of one server, and behave like executed programs."""

import os
import signal
import sys

import psutil
import pytest

from emporium.lab.cluster.local import temporary_plan
from emporium.local import forks, processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import SERVE, Launcher
from emporium.local.readiness import wait_until_answers
from tests.support.processes.up_process import processes_in
from tests.support.waiting import eventually

pytestmark = pytest.mark.skipif(not processes.LINUX, reason="only Linux forks the roles")


@pytest.fixture
def prepare(tmp_path):
    """A function that prepares a store with one process of each role."""
    made = []

    def prepared(**settings):
        counts = {"frontend": 1, "catalog": 1, "order": 1}
        plan = temporary_plan(counts, cache_mode="off", settings=tuple(settings.items()))
        made.append(Launcher(StoreFolder(tmp_path / str(len(made))), plan))
        made[-1].prepare()
        return made[-1]

    yield prepared
    for launcher in made:
        launcher.stop(grace_s=0)


def started(launcher):
    """The store, once it answers."""
    launcher.start_all(fork=True)
    wait_until_answers(launcher, 60)
    return launcher


def process(launcher, name):
    """The master of a role."""
    return psutil.Process(launcher.key(name).pid)


@pytest.mark.full
def test_a_fork_looks_and_ends_like_an_executed_role(prepare):
    """It has its own session, log and command line, and no descriptor of another process."""
    store = started(prepare())
    fork = process(store, "order-0")
    assert fork.ppid() == process(store, "catalog-0").ppid() != os.getpid()

    def appearance(role):
        return (
            [word for word in role.cmdline() if word],
            (os.getsid(role.pid), os.getpgid(role.pid)) == (role.pid, role.pid),
            role.cwd(),
            {each.path for each in role.open_files() if each.fd < 3},
            role.num_fds(),
        )

    forked = appearance(fork)
    assert forked[:2] == ([*SERVE, "order"], True)
    store.kill("order-0")
    assert "SIGKILL" in store.exit_reason("order-0")
    store.start("order-0")
    wait_until_answers(store, 60)
    assert process(store, "order-0").ppid() == os.getpid()
    assert appearance(process(store, "order-0")) == forked
    store.children["catalog-0"].terminate()
    assert store.children["catalog-0"].wait(60) == 0


def test_a_fork_reports_a_bad_setting_and_the_next_store_does_not_inherit_it(prepare):
    """The error has the exit code and the log."""
    with pytest.raises(LocalError, match=r"(?s)code 3.*EMPORIUM_THREADS"):
        started(prepare(THREADS="many"))
    started(prepare())


def test_a_fork_that_is_not_in_the_run_file_never_runs(prepare, monkeypatch):
    """The disk is full."""

    def full(*_):
        raise LocalError("No space left on device")

    store = prepare()
    monkeypatch.setattr("emporium.local.folder.write_private", full)
    with pytest.raises(LocalError, match="No space"):
        store.start_all(fork=True)
    assert processes_in(store.folder.root) == []


@pytest.mark.full
def test_a_store_outlives_its_fork_server(prepare):
    """Only the exit codes are lost, and the next store starts too."""
    store = started(prepare())
    server = process(store, "order-0").parent()
    server.send_signal(signal.SIGKILL)
    eventually(lambda: server.status() == psutil.STATUS_ZOMBIE, "the server has ended")
    wait_until_answers(store, 60)
    store.kill("order-0")
    assert store.exit_reason("order-0") == "exited"
    started(prepare())


@pytest.mark.full
def test_roles_are_executed_when_the_fork_server_fails(prepare, monkeypatch):
    """A changed environment needs another server, which exits at once here."""
    monkeypatch.setenv("ANOTHER_ENVIRONMENT", "1")
    monkeypatch.setattr(forks, "COMMAND", (sys.executable, "-c", "pass"))
    role = process(started(prepare()), "order-0")
    assert (role.ppid(), role.environ()["ANOTHER_ENVIRONMENT"]) == (os.getpid(), "1")
