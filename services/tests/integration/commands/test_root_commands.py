"""Commands that root runs on another user's store leave nothing that this user cannot open."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import HOST, Plan, default_endpoints, port_offsets
from emporium.local.ports import free_base
from tests.support.processes.faulty_store import FaultyStore
from tests.support.processes.other_user import acting_as
from tests.support.processes.up_process import SERVICES
from tests.support.store_journals import logs_with, write_store

pytestmark = [
    pytest.mark.other_user,
    pytest.mark.full,
    pytest.mark.skipif(os.geteuid() != 0, reason="gives a store to another user"),
]
OWNER = 54_321
WITHOUT_WAITING = """
import sys
from emporium.admin.local_store import process_control
from emporium.cli.main import main
process_control.wait_until_serves = lambda *_: None
sys.exit(main())
"""


@pytest.fixture
def home():
    """A directory that the owner can reach, unlike `tmp_path`."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o711)
        yield Path(name)


def give_away(folder):
    """Make `OWNER` the owner of every file."""
    subprocess.run(["chown", "-R", f"{OWNER}:{OWNER}", folder.root], check=True)


def as_root(folder, *words):
    """Run a command, and check that the owner still has every file."""
    done = subprocess.run(
        [sys.executable, "-c", WITHOUT_WAITING, *map(str, words), "--data", str(folder.root)],
        env=os.environ | {"PYTHONPATH": str(SERVICES)},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert [each for each in folder.root.rglob("*") if each.stat().st_uid != OWNER] == [], words
    assert "Traceback" not in done.stderr
    return done


def has_worked_or_names_the_owner(done):
    """The owner may be unable to read this Python."""
    return done.returncode == 0 or f"user ID {OWNER}" in done.stderr


def test_commands_that_read_a_stopped_store(home):
    """They also work as usual."""
    with contextlib.closing(FaultyStore(home, archived=True, size=1)) as store:
        store.up()
        store.sell(1)
    give_away(store.folder)
    for words in (
        ("restore", store.archive, "--if-exists"),
        ("verify", "--all"),
        ("backup", home / "backup"),
        ("export", home / "export"),
        ("logs",),
        ("logs", "--audit"),
        ("token", "add", "box-office", "--role", "read"),
    ):
        assert as_root(store.folder, *words).returncode == 0, words
    for words in (("restore", home / "backup", "--yes"), ("up",)):
        assert f"user ID {OWNER}" in as_root(store.folder, *words).stderr


def test_a_new_group_belongs_to_the_owner(home):
    """Two of three replicas are lost."""
    folder = StoreFolder(home / "data")
    write_store(folder, logs_with(3))
    for name in ("catalog-1", "catalog-2"):
        shutil.rmtree(folder.replica(name))
    give_away(folder)
    words = ("group", "force-new", "catalog", "--i-accept-losing-acknowledged-purchases")
    assert has_worked_or_names_the_owner(as_root(folder, *words))


def test_commands_that_control_processes(home):
    """The store's processes are fakes, which do not need Python."""
    folder = StoreFolder(home / "data")
    counts = {"frontend": 1, "catalog": 1, "order": 1}
    plan = Plan(
        "shop", "off", default_endpoints(counts, base=free_base(HOST, port_offsets(counts)))
    )
    launcher = Launcher(folder, plan, ("/bin/sh", "-c", "exec sleep 600"))
    launcher.prepare(restart=True)
    give_away(folder)
    try:
        with acting_as(OWNER):
            launcher.start_all()
        assert has_worked_or_names_the_owner(as_root(folder, "restart", "frontend-0"))
        assert launcher.state("frontend-0") == "up"
        assert as_root(folder, "kill", "order-0").returncode == 0
        assert launcher.state("order-0") == "dead"
        assert has_worked_or_names_the_owner(as_root(folder, "start", "order-0"))
    finally:
        launcher.stop(0)
