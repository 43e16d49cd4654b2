"""Commands on data directories that are full, read-only, copied or deleted."""

import contextlib
import errno
import gc
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest

from emporium.admin.backup import in_pod
from emporium.admin.backup.pods import unpack
from emporium.admin.backup.store_backup import write_store_backup
from emporium.cli import main as cli
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.storage import restore
from emporium.core.storage.backup import read_journal
from emporium.core.storage.journal import Journal
from emporium.lab.workload.store import Store
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store, write_json
from emporium.local.launcher import Launcher
from emporium.local.layout import Plan
from tests.integration.roles.test_journal_faults import grow, mounted, tmpfs
from tests.support.in_memory.journal_history import History, open_folder
from tests.support.large_store import large_backup
from tests.support.processes.other_user import acting_as
from tests.support.processes.up_process import SERVICES, Up, config_text, run_apart
from tests.support.sampling import sampled
from tests.support.store_journals import bring_to_disk, logs_with, state_at_start, write_store
from tests.support.waiting import eventually

pytestmark = pytest.mark.local
NOBODY = 65534


@pytest.fixture
def run(run):
    """Runs a command on a store."""
    return lambda folder, *words, code=0: run(*words, data=folder.root, code=code)


@pytest.fixture
def folder(tmp_path):
    """A stopped store with three sales."""
    made = StoreFolder(tmp_path / "data")
    write_store(made, logs_with(3))
    return made


@contextlib.contextmanager
def running(folder, catalogs=1):
    """A small store under `up`."""
    config = folder.root.with_name("config")
    config.write_text(config_text({"frontend": 1, "catalog": catalogs, "order": 1}))
    up = Up("--data", str(folder.root), "--config", str(config))
    try:
        yield up
    finally:
        up.close([])


def buy(folder):
    """Make one purchase."""
    frontend = Launcher.running(folder).plan.endpoint("frontend-0")
    with contextlib.closing(Store([frontend.url])) as client:
        assert client.buy("1").number


def test_restore_keeps_design_and_dialect(folder, run, tmp_path):
    """They travel in the backup file."""
    preset = {"edition": "toys", "like": "004", "dialect": "004"}
    write_json(folder.store_file, read_store(folder) | preset)
    run(folder, "backup", tmp_path / "backup")
    other = StoreFolder(tmp_path / "other")
    run(other, "restore", tmp_path / "backup")
    assert preset.items() <= read_store(other).items()


@pytest.mark.parametrize(("edition", "like"), [("bookstore", "001"), ("toys", None)])
def test_older_backup_keeps_the_design_of_the_same_edition(folder, run, tmp_path, edition, like):
    """The design of another edition would not start."""
    write_json(folder.store_file, read_store(folder) | {"like": "001"})
    write_store_backup(tmp_path / "backup", replace(large_backup(1), edition=edition), print)
    run(folder, "restore", tmp_path / "backup", "--yes")
    assert read_store(folder).get("like") == like


@pytest.mark.parametrize("existing", sampled([False, True]))
def test_restore_is_retried_until_the_disk_has_room(folder, run, tmp_path, existing):
    """The disk grows by one page per attempt, so the restore fails at each of its steps."""
    run(folder, "backup", tmp_path / "backup")
    with tmpfs(tmp_path / "disk", "4m") as disk:
        target = StoreFolder(disk / "data")
        if existing:
            shutil.copytree(folder.root, target.root)
            run(target, "verify")
        used = shutil.disk_usage(disk).used
        words = ["restore", str(tmp_path / "backup"), "--data", str(target.root)]
        for room in range(4096, 1 << 19, 4096):
            grow(disk, str(used + room))
            if (code := cli.main(words)) != 1:
                break
        assert (code, room > 4096) == (0, True)
        assert state_at_start(target.replica("catalog-2"), "catalog").ledger.length == 3
        gc.collect()  # closes the readers, which would keep the file system busy


@pytest.mark.parametrize("step", sampled(["write_rows", "copy", "place"]))
def test_failed_restore_leaves_the_old_store_or_blocks_it(folder, run, tmp_path, monkeypatch, step):
    """A mix of old and restored groups never starts."""
    owner = restore.shutil if step == "copy" else restore
    real = getattr(owner, step)

    def fail(path, *more):
        # The catalog's tables are copies of the order group's.
        if step == "write_rows" or "catalog-" in str(more[0] if step == "copy" else path):
            raise OSError(errno.ENOSPC, "No space left on device")
        return real(path, *more)

    run(folder, "backup", tmp_path / "backup")
    with monkeypatch.context() as patch:
        patch.setattr(owner, step, fail)
        run(folder, "restore", tmp_path / "backup", code=1)
    if step != "place":
        run(folder, "verify")
    else:
        assert "emporium restore" in run(folder, "verify", code=1)
        assert "emporium restore" in run(folder, "up", code=1)
    run(folder, "restore", tmp_path / "backup")


def test_read_only_store_can_be_read_but_not_started(folder, run, tmp_path):
    """Writers name the read-only mount as the cause."""
    bring_to_disk(folder, "catalog-0")
    with mounted(tmp_path / "mount", "-o", "bind,ro", str(folder.root)) as place:
        mount = StoreFolder(place)
        run(mount, "verify", "--all")
        assert "3 sales" in run(mount, "backup", tmp_path / "backup")
        run(mount, "export", tmp_path / "tables")
        gc.collect()  # closes the readers, which would keep the mount busy
        assert "read-only" in run(mount, "up", code=1)
        with pytest.raises(JournalError, match=r"(?i)read-only"):
            open_folder(mount.replica("catalog-0"))


@pytest.mark.parametrize("omitted", ["", "*-shm"])
def test_read_only_journal_includes_its_write_ahead_log(tmp_path, omitted):
    """The last transactions of a killed replica are in that log only."""
    (data := tmp_path / "data").mkdir()
    with contextlib.closing(Journal(data)) as journal:
        journal.open()
        journal.write(History().form())
        shutil.copytree(data, tmp_path / "copy", ignore=shutil.ignore_patterns(omitted))
    with mounted(tmp_path / "mount", "-o", "bind,ro", str(tmp_path / "copy")) as place:
        report = read_journal(place)[0]
    assert (report.problems, report.last_index) == ((), 1)


@contextlib.contextmanager
def unprivileged(root):
    """Act as an owner of `root` to whom permissions apply."""
    if os.getuid():
        yield
        return
    subprocess.run(["chown", "-R", str(NOBODY), root], check=True)
    # That user may be unable to see the edition's files in the checkout.
    with mock.patch("emporium.editions._is_edition", return_value=True), acting_as(NOBODY):
        yield


@pytest.mark.other_user
@pytest.mark.parametrize(
    "pattern", sampled(["replicas", "*/catalog-[01]", f"*/catalog-[01]/{JOURNAL}"])
)
def test_missing_permission_is_named(folder, run, pattern):
    """An inaccessible journal counts as neither corrupt nor lost."""
    with tempfile.TemporaryDirectory() as name:
        target = StoreFolder(Path(shutil.copytree(folder.root, f"{name}/data")))
        for path in target.root.glob(pattern):
            path.chmod(0)
        commands = ["verify", f"backup {name}/b", f"export {name}/e", "group force-new catalog"]
        with unprivileged(name):
            for command in commands:
                assert "permission" in run(target, *command.split(), code=1).lower()
            with pytest.raises(JournalError, match=r"(?i)permission"):
                open_folder(target.replica("catalog-0"))


WRITER = """
import pathlib, sys
from emporium.core.storage.journal import Journal
from tests.support.in_memory.journal_history import History
journal = Journal(pathlib.Path(sys.argv[1]))
journal.open()
journal.write(History().form())
print(flush=True)
sys.stdin.read()
journal.close()
"""


def test_copy_in_a_pod_is_whole_if_the_replica_stops_meanwhile(tmp_path, monkeypatch):
    """The reader's lock keeps the replica from deleting its write-ahead log."""
    real, out = Path.open, io.BytesIO()
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(
        [sys.executable, "-c", WRITER, tmp_path], cwd=SERVICES, **pipes
    ) as writer:

        def stop_before_the_log(path, *more, **named):
            if path.name.endswith("-wal"):
                writer.communicate()
            return real(path, *more, **named)

        writer.stdout.readline()
        with monkeypatch.context() as patch:
            patch.setattr(Path, "open", stop_before_the_log)
            in_pod.copy(tmp_path, out)
    out.seek(0)
    unpack("pod", out, tmp_path / "copy")
    assert read_journal(tmp_path / "copy")[0].problems == ()


@pytest.mark.full
def test_commands_on_a_copy_leave_the_original_alone(tmp_path, run):
    """A symbolic link or a renamed directory is still the original."""
    original, copy = StoreFolder(tmp_path / "data"), StoreFolder(tmp_path / "copy")
    with running(original) as up:
        up.ready()
        shutil.copytree(original.root, copy.root, ignore=shutil.ignore_patterns("output"))
        for command in ("status", "down", "kill catalog-0", "pause order-0", "restock 1 1"):
            assert str(copy.root) in run(copy, *command.split(), code=1)
        if sys.platform == "linux":  # the run file of an earlier release
            content = json.loads(copy.run_file.read_text())
            del content["directory"]
            write_json(copy.run_file, content)
            run(copy, "down", code=1)
        run(copy, "up", "--config", tmp_path / "config", code=1)
        (tmp_path / "link").symlink_to(original.root)
        run(StoreFolder(tmp_path / "link"), "status")
        moved = StoreFolder(original.root.rename(tmp_path / "moved"))
        assert Launcher.running(moved).supervisor().pid == up.process.pid
        up.prints("deleted")
    assert not original.root.exists()


@pytest.mark.full
@pytest.mark.parametrize("catalogs", [pytest.param(1, marks=pytest.mark.full), 3])
def test_deleted_store_waits_for_a_restore(tmp_path, run, catalogs):
    """Neither the automatic restart nor the next `up` serves the initial stock."""
    folder = StoreFolder(tmp_path / "data")
    with running(folder, catalogs) as up:
        up.ready()
        buy(folder)
        run(folder, "backup", tmp_path / "backup")
        shutil.rmtree(folder.root / "replicas")
        eventually(
            lambda: len(set(re.findall(r"(catalog-\d).*missing", up.text))) == catalogs,
            "every restart is rejected",
        )
    assert "emporium restore" in run(folder, "up", "--config", tmp_path / "config", code=1)
    run(folder, "restore", tmp_path / "backup", "--yes")
    with running(folder, catalogs) as up:
        up.ready()
        buy(folder)
        assert "2 sales" in run(folder, "backup", tmp_path / "backup")


@pytest.mark.full
def test_status_shows_a_ledger_mismatch(tmp_path, run, capsys):
    """All processes are up, but the catalog lacks a recorded sale."""
    folder = StoreFolder(tmp_path / "data")

    def shown():
        code = cli.main(["status", "--data", str(folder.root)])
        return "mismatch" in capsys.readouterr().out and code == 1

    with running(folder) as up:
        up.ready()
        buy(folder)
        eventually(lambda: "1 order" in run(folder, "backup", tmp_path / "backup"), "the order")
        run(folder, "kill", "catalog-0")
        shutil.rmtree(folder.replica("catalog-0"))
        folder.formed_file.unlink()
        run_apart("start", "catalog-0", "--data", str(folder.root))
        eventually(shown, "the mismatch")


@pytest.mark.parametrize("restored", [False, True])
def test_loss_is_noticed_before_the_first_up(folder, run, tmp_path, restored):
    """The data comes from a backup, or from a release that wrote no marker."""
    if restored:
        run(folder, "backup", tmp_path / "backup")
        run(folder, "restore", tmp_path / "backup")
    for path in folder.root.glob("replicas/*" if restored else "replicas/catalog-*"):
        shutil.rmtree(path)
    with pytest.raises(LocalError, match="missing"):
        Launcher(folder, Plan("bookstore", "off", ())).prepare()


def test_restore_keeps_orders_private(folder, run, tmp_path):
    """The backup supplies the settings that the target does not have."""
    other = StoreFolder(tmp_path / "other")
    other.make()
    write_json(folder.root / "settings.json", {"ORDERS_PRIVATE": "true", "CURRENCY": "$"})
    write_json(other.root / "settings.json", {"CURRENCY": "€"})
    run(folder, "backup", tmp_path / "backup")
    run(other, "restore", tmp_path / "backup")
    found = json.loads((other.root / "settings.json").read_text())
    assert (found["ORDERS_PRIVATE"], found["CURRENCY"]) == ("true", "€")
