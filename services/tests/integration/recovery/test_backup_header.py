"""A checksum covers a backup's first line, and a restore names the time of the last change."""

import json
import re
import subprocess
import sys
from datetime import datetime

import pytest

from emporium.admin.backup.store_backup import read_store_backup
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium_tools.releases import checkout
from tests.support.chart import PREVIOUS_RELEASE
from tests.support.old_data import unpack
from tests.support.store_journals import STAMP, logs_with, write_store


@pytest.fixture
def backup(tmp_path, run):
    """A new backup of three sales, the last of them at `STAMP + 2`."""
    write_store(StoreFolder(tmp_path / "store"), logs_with(3))
    run("backup", tmp_path / "backup", "--data", tmp_path / "store")
    return tmp_path / "backup"


def times_in(output):
    """The times in a command's output, in ms since 1970. Each must have a zone."""
    times = list(map(datetime.fromisoformat, re.findall(r"\d{4}-\d\d-\d\d.[\d:.+Z]+", output)))
    assert all(each.tzinfo for each in times)
    return {round(each.timestamp() * 1000) for each in times}


def test_every_flipped_bit_of_the_first_line_is_detected(backup):
    """That includes the name of the checksum."""
    intact = backup.read_bytes()
    with backup.open("r+b", buffering=0) as file:
        for position in range(intact.index(b"\n") + 1):
            for bit in range(8):
                file.seek(0)
                file.write(intact[:position] + bytes([intact[position] ^ 1 << bit]))
                with pytest.raises(LocalError):
                    read_store_backup(backup, lambda _: None)


def test_a_corrupt_name_in_a_released_backup_is_detected(tmp_path, run):
    """Its first line has no checksum, and the default would turn 4,500 yen into 45.00."""
    unpack("dc1c415c-histories", tmp_path)
    path = tmp_path / "backup"
    path.write_bytes(path.read_bytes().replace(b"price_decimals", b"price_decimalr", 1))
    run("verify", path, code=1)


def test_the_time_is_that_of_the_last_change(backup, tmp_path, run):
    """The backup was taken much later."""
    assert times_in(run("verify", backup)) == {STAMP + 2}
    assert times_in(run("restore", backup, "--data", tmp_path / "new")) == {STAMP + 2}


@pytest.mark.parametrize("fixture", ["c35b047-plain", "dc1c415c-histories"])
def test_the_time_of_a_released_backup_has_a_zone(fixture, tmp_path, run):
    """Its first line has only a local time."""
    unpack(fixture, tmp_path)
    assert times_in(run("restore", tmp_path / "backup", "--data", tmp_path / "new"))


@pytest.mark.full
def test_the_previous_release_reads_a_new_backup(backup):
    """A rollback may need it."""
    assert "checksum" in json.loads(backup.read_text().partition("\n")[0])
    command = [sys.executable, "-m", "emporium", "verify", backup]
    subprocess.run(command, cwd=checkout(PREVIOUS_RELEASE) / "services", check=True)
