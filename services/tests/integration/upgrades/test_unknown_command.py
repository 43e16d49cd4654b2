"""A real replica stops at a command of a newer release, and continues after its upgrade."""

import json

import pytest
import requests

from emporium.admin.inspect.replay import read_log
from emporium.cli.main import main
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of
from tests.support.processes.up_process import SERVICES, Up, config_text
from tests.support.waiting import eventually

OLD = "catalog-2"
NEWER_RELEASE = """
import os, pathlib, sys
if "emporium.http.fork_server" in sys.orig_argv:
    os._exit(1)  # forks would share one release, so each role is executed instead
name = pathlib.Path(os.environ.get("EMPORIUM_DATA_DIR", "none")).name
if pathlib.Path(__file__).with_name(name).exists():
    from emporium.roles.catalog import service, state_machine
    class ChangeNext(service.Change, frozen=True):
        pass
    service.Change = state_machine.Change = ChangeNext
"""
"""Logs item changes under a new name, in the replicas that have a marker file."""


@pytest.fixture
def store(tmp_path, monkeypatch):
    """A store in which two of three catalog replicas run the newer release."""
    (tmp_path / "sitecustomize.py").write_text(NEWER_RELEASE)
    for name in ("catalog-0", "catalog-1"):
        (tmp_path / name).touch()
    (tmp_path / "config").write_text(config_text({"frontend": 1, "catalog": 3, "order": 1}))
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    up = Up(
        *("--data", str(tmp_path / "data"), "--config", str(tmp_path / "config")),
        *("--cache", "off", "--faults"),
        through=("env", f"PYTHONPATH={SERVICES}:{tmp_path}"),
    )
    try:
        yield up.ready(), Launcher.running(StoreFolder.at(tmp_path / "data"))
    finally:
        up.close([])


@pytest.mark.full
def test_an_old_replica_stops_with_its_journal_and_continues_after_upgrading(
    store, tmp_path, capsys
):
    """The console, `status` and the log name the entry, and the majority keeps selling."""
    up, launcher = store
    directory, data = launcher.folder.replica(OLD), ("--data", str(launcher.folder.root))

    def status(name):
        return status_of(launcher.plan.endpoint(name)) or {}

    def send(method, path, body, key):
        url = launcher.plan.endpoint("frontend-0").url + path
        headers = {"Idempotency-Key": key * 20}
        return eventually(
            lambda: requests.request(method, url, json=body, headers=headers, timeout=30), path
        ).json()

    eventually(lambda: status("catalog-0").get("leading"), "a newer replica leads")
    incarnation = eventually(lambda: status(OLD).get("incarnation"), "the old replica responds")
    send("PATCH", "/v1/items/1", {"restock": 5}, "a")
    assert send("POST", "/v1/orders", {"item": "1", "quantity": 1}, "b")["number"] == 1

    up.prints(f"emporium start {OLD}")  # instead of an automatic restart
    assert main(["status", "--json", *data]) == 1
    (dead,) = (each for each in json.loads(capsys.readouterr().out) if each["state"] == "dead")
    entries = read_log(OLD, directory).contents.entries
    index = next(entry.index for entry in entries if "ChangeNext" in entry.command)
    for text in (up.text, dead["note"], launcher.log_tail(OLD)):
        assert f"entry {index}" in text
        assert "ChangeNext" in text
        assert "Traceback" not in text

    launcher.start(OLD)
    assert launcher.children[OLD].wait(60) != 0
    assert "ChangeNext" in launcher.unsupported_data(OLD)

    (tmp_path / OLD).touch()
    launcher.start(OLD)
    try:
        assert not launcher.unsupported_data(OLD)
        launcher.kill("catalog-0")  # the next purchase needs the upgraded replica
        assert send("POST", "/v1/orders", {"item": "1", "quantity": 1}, "c")["number"] == 2
        eventually(lambda: status(OLD).get("sales") == 2, "the upgraded replica has both sales")
        assert read_log(OLD, directory).report.incarnation == incarnation
        assert not list(directory.glob("set-aside-*"))
    finally:
        launcher.kill(OLD)
