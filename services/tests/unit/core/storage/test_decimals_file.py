"""A replica's directory keeps the decimal places of its prices."""

import pytest

from emporium.core.ops.errors import JournalError, SettingsError
from emporium.core.storage.decimals_file import DECIMALS_FILE, keep_decimals, record_decimals
from tests.support.in_process import run_here
from tests.support.old_data import unpack


def test_the_value_can_change_only_while_the_replica_has_no_group(tmp_path):
    """An empty volume that started with a wrong value is not stuck with it."""
    for decimals in (2, 0):
        keep_decimals(tmp_path, decimals, has_group=False)
    with pytest.raises(SettingsError):
        keep_decimals(tmp_path, 2, has_group=True)
    keep_decimals(tmp_path, 0, has_group=True)


@pytest.mark.parametrize("content", [b"", b"4", b"\xff"])
def test_a_corrupt_value_is_not_replaced_by_the_setting(tmp_path, content):
    """The error names the file."""
    (tmp_path / DECIMALS_FILE).write_bytes(content)
    with pytest.raises(JournalError, match=DECIMALS_FILE):
        keep_decimals(tmp_path, 2, has_group=True)


@pytest.mark.parametrize("source", ["backup", "archive"])
def test_a_restore_brings_its_own_value(tmp_path, source):
    """It replaces the directory's value, and binds the first start."""
    unpack("5968580d-hall", tmp_path)
    record_decimals(tmp_path / "store/replicas/catalog-0", 2)
    run_here("restore", str(tmp_path / source), "--data", str(tmp_path / "store"), "--yes")
    for name in ("catalog-0", "order-0"):
        with pytest.raises(SettingsError):
            keep_decimals(tmp_path / "store/replicas" / name, 2, has_group=False)


def test_the_export_of_a_bare_volume_uses_the_value(tmp_path):
    """A volume has neither store.json nor service.json."""
    unpack("5968580d-hall", tmp_path)
    volume = (tmp_path / "store/replicas/catalog-0").rename(tmp_path / "volume")
    keep_decimals(volume, 0, has_group=True)
    run_here("export", str(tmp_path / "out"), "--data", str(volume))
    assert ",4500," in (tmp_path / "out/catalog0/catalog.csv").read_text()
