"""Real stores take turns at one archive, and only its owner sells."""

import re
import shutil
from contextlib import closing
from random import Random

import pytest

from tests.support.archives import new_archive
from tests.support.processes.faulty_store import FaultyStore
from tests.support.sampling import sampled
from tests.support.waiting import eventually

pytestmark = pytest.mark.timeout(900)


@pytest.fixture
def store(tmp_path):
    """A running store of single replicas, with one order."""
    with closing(FaultyStore(tmp_path, archived=True, size=1)) as store:
        store.up()
        store.sell(1)
        yield store


def lose_and_restore(store, source):
    store.close()
    shutil.rmtree(store.folder.root)
    assert store.run("restore", str(source)).returncode == 0


@pytest.mark.full
def test_an_old_backup_does_not_sell_archived_seats_again(store, tmp_path):
    """Not even after it has run with another archive. The current backup does sell."""
    early, late = (str(tmp_path / name) for name in ("early.backup", "late.backup"))

    def assert_stopped(count):
        store.up()
        assert not store.buy() and store.run("verify").returncode
        eventually(lambda: re.search(rf"\({count} order", store.run("status").stdout), "the count")
        assert re.search(rf"\({count} order", store.run("resume-sales").stderr)

    assert store.run("backup", early).returncode == 0
    store.sell(3)
    assert store.run("backup", late).returncode == 0
    lose_and_restore(store, early)
    store.up("--archive", str(new_archive(tmp_path / "new-prefix")))
    assert_stopped(3)
    lose_and_restore(store, late)
    store.up()
    assert store.orders() == store.sold
    store.sell(1)
    lose_and_restore(store, late)  # the history of the restored store counts too
    assert_stopped(1)


@pytest.mark.full
def test_a_restored_store_does_not_start_beside_its_original(store, tmp_path):
    """It replaces the original once that has stopped, and the original then sells no more."""
    (tmp_path / "second").mkdir()
    with closing(FaultyStore(tmp_path / "second", size=1)) as second:
        second.archive = store.archive
        eventually(lambda: store.archived_orders() == store.sold, "the archive")
        assert second.run("restore", str(store.archive)).returncode == 0
        assert second.run("up", "--archive", str(store.archive)).returncode == 1
        store.close()
        second.up()
        second.sell(1)
        assert store.run("up").returncode == 1
    store.up()
    assert not store.buy()


class Operator:
    """Does what operators do to a stopped store."""

    def __init__(self, store):
        self.store, self.root, self.copy = store, store.folder.root, store.root / "copy"
        self.file = str(store.root / "file")
        assert store.run("backup", self.file).returncode == 0
        shutil.copytree(self.root, self.copy)

    def lose(self):
        shutil.rmtree(self.root)

    def move(self):
        moved = shutil.copytree(self.root, self.root.with_name("moved"))
        self.lose()
        moved.rename(self.root)

    def start_an_old_copy(self):
        self.lose()
        shutil.copytree(self.copy, self.root)

    def restore_a_file(self):
        lose_and_restore(self.store, self.file)

    def omit_the_archive(self):
        self.lose()
        self.store.up("--archive", "")

    def force_new(self):
        shutil.rmtree(self.store.folder.replica("catalog-0"))
        words = ("group", "force-new", "catalog", "--i-accept-losing-acknowledged-purchases")
        assert self.store.run(*words).returncode == 0


@pytest.mark.full
@pytest.mark.parametrize("seed", sampled(range(4), full=1))
def test_random_acts_of_an_operator(store, seed):
    """After each, the store either has every order or sells nothing, and the remedy works."""
    store.close()
    operator = Operator(store)
    acts = [operator.lose, operator.move, operator.start_an_old_copy, operator.restore_a_file]
    acts += [operator.omit_the_archive, operator.force_new]
    for act in Random(seed).sample(acts, 4):
        store.up()
        store.sell(1)
        assert store.run("down").returncode == 0
        act()
        store.up()
        if store.orders() != store.sold:
            assert not store.buy()
            for command in re.findall(r"`emporium (\w+)", store.run("status").stdout)[:2]:
                store.run(command, *(["--yes"] if command == "restore" else []))
            store.up()
        store.sell(1)
        assert store.orders() == store.sold
