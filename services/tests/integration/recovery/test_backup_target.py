"""`backup FILE` destroys nothing that the new backup lacks."""

import pytest

from emporium.cli import main as cli
from emporium.local.folder import StoreFolder
from tests.support import store_journals
from tests.support.in_memory import store_history
from tests.support.in_memory.store_history import History, write_disks
from tests.support.store_journals import logs_with, write_store


@pytest.fixture
def file(tmp_path):
    """The target."""
    return tmp_path / "nightly"


@pytest.fixture
def back_up(file, tmp_path_factory):
    """Backs up the same store with a number of orders."""

    def command(orders):
        folder = StoreFolder(tmp_path_factory.mktemp("data"))
        write_store(folder, logs_with(orders))
        return cli.main(["backup", str(file), "--data", str(folder.root)])

    return command


def test_an_empty_file_and_an_earlier_backup_are_replaced(file, back_up):
    """Scripts use mktemp, or refresh one file."""
    file.touch()
    assert [back_up(orders) for orders in (0, 1, 1, 2)] == [0] * 4
    assert list(file.parent.iterdir()) == [file]


@pytest.mark.parametrize("content", [b"a-token\n", b"{}\n", b"\xff\x00"])
def test_another_file_is_not_replaced(file, back_up, content):
    """A mistyped name may be a token's."""
    file.write_bytes(content)
    assert (back_up(1), file.read_bytes()) == (1, content)


def test_a_backup_of_another_store_is_kept(file, back_up, tmp_path, monkeypatch):
    """It may be that store's only backup."""

    def other_group(role, lease_ms, data):
        return store_journals.first_entry(role, lease_ms + 1, data)

    monkeypatch.setattr(store_history, "first_entry", other_group)
    other, folder = History(), StoreFolder(tmp_path / "other")
    write_disks(folder, {"catalog": other.catalog, "order": other.order})
    assert cli.main(["backup", str(file), "--data", str(folder.root)]) == 0
    before = file.read_bytes()
    assert (back_up(1), file.with_suffix(".replaced-1").read_bytes()) == (0, before)


@pytest.mark.parametrize("size", [None, 400])
def test_a_later_or_truncated_backup_is_kept_beside_the_new_one(file, back_up, size):
    """A nightly script goes on after a restore to an earlier point."""
    back_up(2)
    file.write_bytes(before := file.read_bytes()[:size])
    assert back_up(1) == 0
    assert [each.read_bytes() == before for each in sorted(file.parent.iterdir())] == [False, True]
