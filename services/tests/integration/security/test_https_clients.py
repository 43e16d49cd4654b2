"""Real stores with HTTPS, as the SDK, the commands, the jobs and the archiver use them."""

import os
import shutil
import socket
import subprocess
import sys

import pytest

from emporium import CertificateError, Client, NoAnswerError
from emporium.admin import smoke, upgrade
from emporium.admin.backup.store_backup import portable_settings
from emporium.admin.public_ports import PublicPorts
from emporium.cli.main import main
from emporium.core.contracts.messages.archive import ROWS_PATH
from emporium.core.ops.config.token_files import archive_token
from emporium.lab.workload import customer_job
from emporium.local import ports
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import HOST, Plan, default_endpoints, port_offsets
from tests.support.archives import new_archive
from tests.support.certificates import Authority, needs_openssl
from tests.support.processes.up_process import Up, config_text, run_apart

pytestmark = needs_openssl
COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
OFFSET = 50


@pytest.fixture
def folder(tmp_path):
    """A data directory that has only a certificate, its key and its CA."""
    (data := tmp_path / "data").mkdir()
    files = Authority(tmp_path / "ca").files("store")
    for file, name in zip(files, ("https.crt", "https.key", "https-ca.crt"), strict=True):
        shutil.copy(file, data / name)
    return StoreFolder(data)


@pytest.mark.full
def test_a_store_without_a_plain_port_sells_and_is_archived(folder, tmp_path, monkeypatch, request):
    """The archiver has only its own token. A wrong CA or name is an error, and buys nothing."""
    archive, ca = str(new_archive(tmp_path / "archive")), str(folder.root / "https-ca.crt")
    endpoints = default_endpoints(COUNTS, base=ports.free_base(HOST, port_offsets(COUNTS)))
    settings = {"PLAIN_HTTP": "false", "HTTPS_OFFSET": str(OFFSET), "ARCHIVE": archive}
    store = Launcher(folder, Plan("bookstore", "off", endpoints, settings=tuple(settings.items())))
    store.prepare()
    request.addfinalizer(lambda: store.stop(0))
    store.start_all()
    (frontend,), (catalog,) = store.plan.of("frontend"), store.plan.of("catalog")
    for name, value in (store.environment(frontend) | {"EMPORIUM_ROLE": "client"}).items():
        monkeypatch.setenv(name, value)
    url = f"https://{HOST}:{frontend.port + OFFSET}"
    assert upgrade.main(["--url", url, "--wait", "60"]) == 0
    assert all(ports.is_free(HOST, each.port) for each in endpoints)

    other = Authority(tmp_path / "other").ca
    for address, trusted in ((url, other), (url.replace(HOST, "localhost"), ca)):
        with Client(address, ca_file=trusted) as shop, pytest.raises(CertificateError):
            shop.buy("4")
    with Client(url) as shop, pytest.raises(NoAnswerError):  # as released
        shop.lookup("4")
    with Client(url, ca_file=ca) as shop:
        order = shop.place_order({"4": 1}, "ada", hold_seconds=600)
        assert (order.number, shop.confirm(1, order.request_id).state) == (1, "confirmed")
    assert main(["cancel", "1", "--url", url, "--ca-file", ca]) == 0

    denied = PublicPorts(ca, OFFSET).request("GET", catalog.address, ROWS_PATH, timeout=60)
    assert "archive token" in denied.json()["detail"]  # how an archiver tells it from 0.3.0
    (token := tmp_path / "token").write_text(archive_token(folder.token()))
    words = [archive, "--catalog", catalog.address, "--archive-token-file", token, "--ca-file", ca]
    with subprocess.Popen([sys.executable, "-m", "emporium.admin._archiver", *words]) as archiver:
        try:
            assert smoke.main(["--seconds", "60"]) == 0
            assert customer_job.main(["client", "--iterations=2", f"--output={tmp_path}"]) == 0
        finally:
            archiver.terminate()
    assert main(["verify", "--archive", archive]) == 0


@pytest.fixture
def up(tmp_path, folder):
    """The arguments of `up` on free ports, and the frontend's HTTPS port."""
    (config := tmp_path / "config").write_text(text := config_text(COUNTS))
    port = int(text.split()[0].rpartition(":")[2]) + OFFSET
    return [f"--data={folder.root}", f"--config={config}", f"--https-offset={OFFSET}"], port


def test_up_rejects_what_cannot_work(up, folder, monkeypatch, capsys):
    """It names the cause, and starts no process."""
    words, port = up
    monkeypatch.setattr(Launcher, "start_all", lambda *_, **__: pytest.fail("it has started"))

    def error(*more):
        assert main(["up", *words, *more]) != 0
        return capsys.readouterr().err

    with socket.create_server((HOST, port)):
        assert f"{port} (frontend-0 HTTPS)" in error()
    assert "catalog-0" in error("--https-offset=1")
    assert "https-ca.crt" in error(f"--https-cert-file={folder.root}/https-ca.crt")
    (folder.root / "https.key").unlink()
    assert "--https-key-file" in error()
    monkeypatch.setenv("EMPORIUM_PLAIN_HTTP", "false")
    assert "PLAIN_HTTP" in error()


@pytest.mark.full
def test_up_serves_https_also_after_restarts(up, folder, tmp_path, monkeypatch):
    """It remembers the files, but a backup does not. `--data` ignores the CA variable."""
    (words, port), data = up, f"--data={folder.root}"
    url = f"https://{HOST}:{port}"
    monkeypatch.setenv("EMPORIUM_HTTPS_CA_FILE", str(folder.root / "https-ca.crt"))
    cert, key = (
        os.path.relpath(shutil.move(folder.root / name, tmp_path))
        for name in ("https.crt", "https.key")
    )
    new_archive(tmp_path / "a")
    first = [f"--https-cert-file={cert}", f"--https-key-file={key}", f"--archive={tmp_path}/a"]
    for options in (first, []):
        store = Up(*words, *options)
        try:
            assert url in store.ready().text
            run_apart("restart", "frontend-0", data)
            shutil.move(key, tmp_path / "away")
            assert main(["restart", "frontend-0", data]) != 0  # it could not start again
            shutil.move(tmp_path / "away", key)
            assert main(["buy", "4", "--url", url]) == main(["buy", "4", data]) == 0
        finally:
            store.close([])
    assert main(["verify", f"--archive={tmp_path}/a"]) == 0
    assert not portable_settings(folder)
