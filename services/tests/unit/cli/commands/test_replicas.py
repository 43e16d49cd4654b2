"""`start` and `restart` leave nothing half done. No process is started."""

from unittest.mock import Mock

import pytest

from emporium.admin.local_store import process_control
from emporium.cli.main import main
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import DEFAULT_COUNTS, Plan, default_endpoints


@pytest.fixture
def store(tmp_path, monkeypatch):
    """The launcher of a store in which only catalog-1 is dead."""
    plan = Plan("shop", "off", default_endpoints(DEFAULT_COUNTS))
    launcher = Launcher(StoreFolder(tmp_path), plan)
    launcher.folder.make_secrets()
    launcher.state = lambda name: "dead" if name == "catalog-1" else "up"
    launcher.start, launcher.stop_for_restart = Mock(), Mock()
    monkeypatch.setattr(Launcher, "running", lambda _: launcher)
    for name in ("status_of", "wait_until_serves"):
        monkeypatch.setattr(process_control, name, lambda *_: None)
    return launcher


@pytest.mark.parametrize("names", ["catalog order", "order-0 catalog-1"])
def test_start_skips_running_processes(store, tmp_path, capsys, names):
    """It reports both kinds."""
    assert main(["start", *names.split(), f"--data={tmp_path}"]) == 0
    store.start.assert_called_once_with("catalog-1")
    assert {"order-0", "catalog-1"} <= set(capsys.readouterr().out.split())


@pytest.mark.parametrize("file", ["sell-token", "operator-token", "secret"])
def test_restart_checks_the_credentials_before_it_stops_anything(store, tmp_path, capsys, file):
    """The process could not start again."""
    (tmp_path / file).write_text("short\n")
    assert main(["restart", "order", f"--data={tmp_path}"]) != 0
    assert file in capsys.readouterr().err.lower()
    store.stop_for_restart.assert_not_called()


def test_a_list_of_all_roles_fits_a_store_without_a_cache_process(store, tmp_path):
    """The upgrade guide has one command for every store. Typos and `cache` alone still fail."""
    for names in ("cache", "order cache-0", "order cahce"):
        assert main(["restart", *names.split(), f"--data={tmp_path}"]) != 0
    store.stop_for_restart.assert_not_called()
    assert main(["restart", "catalog", "order", "cache", "frontend", f"--data={tmp_path}"]) == 0
    assert store.start.call_count == len(store.plan.endpoints)


def test_an_interrupted_restart_names_the_remaining_processes(store, tmp_path, monkeypatch, capsys):
    """Ctrl-C comes while the second process is down."""
    monkeypatch.setattr(process_control, "status_of", lambda _: {"serving": True})
    store.start.side_effect = [Mock(), KeyboardInterrupt]
    assert main(["restart", "order", f"--data={tmp_path}"]) == 130
    advice = capsys.readouterr().err
    assert "restart order-1 order-2" in advice
    assert "order-0" not in advice
