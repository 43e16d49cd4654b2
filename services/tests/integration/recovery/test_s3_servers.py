"""The results in docs/operating/archive.md."""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from emporium.admin.archive.target_check import check_target
from emporium.admin.backup.object_store import open_target, s3_client
from emporium.cli.main import main
from tests.integration.recovery.test_archived_store import running
from tests.support.level_3 import expect_everything_kept, sender, use_everything
from tests.support.processes import s3_server

pytestmark = pytest.mark.release


@pytest.fixture(scope="module", params=s3_server.SERVERS)
def shared_server(request, tmp_path_factory):
    """Each server."""
    if not s3_server.available(request.param):
        pytest.skip("requires micromamba")
    with s3_server.s3_server(tmp_path_factory.mktemp("s3"), kind=request.param) as started:
        yield started


@pytest.fixture
def server(shared_server, monkeypatch):
    """The server, with its variables set."""
    for name, value in shared_server.environment.items():
        monkeypatch.setenv(name, value)
    return shared_server


def test_concurrent_checks_agree(server):
    """Only Garage ignores conditions."""
    with open_target(f"s3://{server.bucket}/ü +%") as objects, ThreadPoolExecutor(2) as pool:
        (problem,) = set(pool.map(check_target, [objects] * 40))
        assert "If-None-Match" in problem if server.program == "garage" else not problem
        assert not list(objects.names("check"))


def test_a_key_is_created_once_until_it_is_deleted(server):
    """Also by concurrent writers. A deletion may name missing keys."""
    with open_target(f"s3://{server.bucket}/race") as objects, ThreadPoolExecutor(4) as pool:
        for _ in range(20):
            created = sum(pool.map(objects.create, "aaaa", [b"data"] * 4))
            assert created == (4 if server.program == "garage" else 1)
            objects.delete(["a", "missing"])
            assert objects.get("a") is None


def test_a_backup_is_uploaded_in_parts(server, tmp_path):
    """With the backup Job's client."""
    (tmp_path / "sent").write_bytes(data := os.urandom(9 * 2**20))
    with closing(s3_client(60, 1)) as s3:
        s3.upload_file(str(tmp_path / "sent"), server.bucket, "backup")
        s3.download_file(server.bucket, "backup", str(tmp_path / "received"))
    assert (tmp_path / "received").read_bytes() == data


def test_a_sale_is_restored(server, tmp_path):
    """After the loss of all its disks."""
    data, target = tmp_path / "data", f"s3://{server.bucket}/sale"
    with running(data, "--archive", target) as store:
        use_everything(sender(store))
        # Garage's missing conditional writes are a problem of the archive.
        assert main(["down", "--data", str(data)]) == (server.program == "garage")
    shutil.rmtree(data)
    assert main(["verify", "--archive", target]) == 0
    assert main(["restore", target, "--data", str(data)]) == 0
    with running(data, "--archive", "") as store:
        expect_everything_kept(sender(store))
