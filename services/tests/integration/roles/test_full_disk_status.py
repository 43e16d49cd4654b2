"""`status` names a full disk that has stopped the replicas, and its advice loses nothing."""

import os
import re
import shlex
from contextlib import closing

import pytest

from tests.integration.roles.test_journal_faults import tmpfs
from tests.support.processes.faulty_store import FaultyStore
from tests.support.waiting import eventually


@pytest.mark.full
@pytest.mark.timeout(300)
def test_a_sale_fills_the_only_disk(tmp_path):
    """The dead replicas cannot report that, or even log it."""
    with tmpfs(tmp_path / "disk", "32m") as disk, closing(FaultyStore(disk, size=1)) as store:
        store.up()
        store.sell()
        space = os.statvfs(disk)
        (disk / "other").write_bytes(bytes(space.f_bavail * space.f_frsize - 100_000))
        eventually(
            lambda: not store.buy() and store.running(store.replicas) != store.replicas,
            "a replica stops",
        )
        status = store.run("status")
        assert status.returncode == 1 and re.search(r"dead +0 MiB", status.stdout)
        assert "disk is full" in status.stdout and "majority" not in status.stdout
        (disk / "other").unlink()
        (command,) = re.findall(r"`emporium ([^`]+)`", status.stdout)
        store.run(*shlex.split(command))  # `up` may be faster
        store.sell()
        assert store.sold <= store.orders()
