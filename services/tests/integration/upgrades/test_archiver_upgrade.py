"""An upgrade never leaves an archiver that cannot read the ledger."""

import json
import shutil
import signal
from functools import partial

import pytest

from emporium.admin.backup.object_store import open_target
from emporium.core.replication.feature_levels import levels
from emporium.lab.cluster.local import LocalCluster
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium_tools.releases import checkout
from tests.integration.upgrades.test_rolling_upgrade import PREVIOUS_RELEASE
from tests.support.archives import new_archive
from tests.support.in_memory.archived_shop import Shop, restored
from tests.support.in_process import run_here
from tests.support.level_3 import call, sender
from tests.support.processes.up_process import SERVICES, Up, config_text, run_apart
from tests.support.waiting import eventually

pytestmark = pytest.mark.full

OLD_LEVEL = 6
ORDER = {"item": "ticket", "quantity": 1, "reference": "paid"}


class Store:
    """A shop with one order and an archive, whose upgrade is not finalized."""

    def __init__(self, root):
        self.root, self.folder, self.process = root, StoreFolder(root / "data"), None
        self.data = f"--data={self.folder.root}"
        shop = Shop()
        shop.state.level = OLD_LEVEL
        with open_target(str(root / "old")) as objects:
            shop.sell_and_archive(objects)
        run_here("restore", str(root / "old"), self.data)
        (root / "config").write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))

    def up(self, code):
        """Run the `up` of the package in the directory `code`."""
        self.close()
        words = (
            f"--config={self.root}/config",
            f"--archive={new_archive(self.root / 'archive')}",
            self.data,
        )
        self.process = Up(*words, through=("env", "-C", str(code), f"PYTHONPATH={code}"))
        self.process.ready()
        self.cluster = LocalCluster.running(self.folder)

    def close(self):
        if self.process:
            self.process.close([])

    def expect_blocked(self):
        """Neither the local command nor a request to a frontend raises the level."""
        url = self.cluster.launcher.plan.of("frontend")[0].url
        for route in ([self.data], [f"--url={url}", f"--token-file={self.folder.token_file}"]):
            run_apart("upgrade", "finalize", *route, code=1)
        status = json.loads(run_apart("upgrade", "status", "--json", self.data))
        assert (status["feature_level"], status["outdated"]) == (OLD_LEVEL, ["archiver"])

    def expect_new_rows_archived(self):
        """The orders arrive while the store runs."""
        done = run_here("upgrade", "finalize", "--wait=20", "--json", self.data)
        assert json.loads(done)["feature_level"] == levels.NEWEST
        order = partial(call, sender(self.cluster), "POST /v1/orders", 201)
        assert order(ORDER)["number"] == 2
        with open_target(f"{self.root}/archive") as objects:
            eventually(lambda: restored(objects, self.root).ledger.orders == 2, "the archive")


@pytest.fixture
def store(tmp_path):
    store = Store(tmp_path)
    yield store
    store.close()


def test_restart_renews_the_up_of_the_previous_release(store):
    """The archive of that release continues."""
    store.up(checkout(PREVIOUS_RELEASE) / "services")
    run_apart("restart", "catalog", "order", "frontend", store.data)
    store.expect_new_rows_archived()


def test_the_release_before_the_previous_needs_a_full_stop(store):
    """`restart` stops nothing, and the archive continues after the stop."""
    store.up(checkout("7f5e88bf") / "services")
    before = store.cluster.launcher.keys()
    run_apart("restart", "catalog", "order", "frontend", store.data, code=1)
    assert all(map(processes.alive, before.values()))
    store.up(SERVICES)
    store.expect_new_rows_archived()


def test_restart_renews_up_and_its_archiver(store, tmp_path):
    """`up` keeps its process, and no longer needs the old installation to supervise the store."""
    old = shutil.copytree(SERVICES / "emporium", tmp_path / "installation/emporium")
    archiver = old / "admin/archive/archiver.py"
    archiver.write_text(archiver.read_text().replace("levels.NEWEST", str(OLD_LEVEL)))
    store.up(old.parent)
    store.expect_blocked()
    run_apart("restart", "catalog", "order", "frontend", store.data)
    shutil.rmtree(old)
    launcher = store.cluster.launcher
    assert launcher.supervisor().pid == store.process.process.pid
    processes.signal_group(launcher.key("order-0"), signal.SIGKILL)
    store.process.prints("order-0 was restarted")
    store.expect_new_rows_archived()
    assert store.process.stop() == 0
    assert not launcher.folder.run_file.exists()
    assert not any(map(processes.alive, launcher.keys().values()))
