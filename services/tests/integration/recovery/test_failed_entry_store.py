"""The documented recovery from a bug in `apply`, with real processes."""

import contextlib
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.client.http_client import Client
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder
from tests.integration.recovery.test_failed_entry import MACHINES
from tests.support.apply_bug import sitecustomize
from tests.support.forced_groups import force
from tests.support.processes.up_process import SERVICES, Up, config_text
from tests.support.sampling import sampled
from tests.support.waiting import eventually


@pytest.mark.full
@pytest.mark.parametrize("role", sampled(MACHINES))
def test_the_store_returns_with_every_acknowledged_order(tmp_path, monkeypatch, capsys, role):
    """The bug is still present afterwards."""
    folder, config = StoreFolder(tmp_path / "data"), tmp_path / "config"
    config.write_text(config_text({"frontend": 1, "catalog": 3, "order": 3}))
    data, machine = ("--data", str(folder.root)), MACHINES[role]
    monkeypatch.setattr(machine, "apply", sitecustomize.with_bug(machine.apply, f"breaks-{role}"))
    faulty = ("env", f"PYTHONPATH={SERVICES}:{Path(sitecustomize.__file__).parent}")

    @contextlib.contextmanager
    def store():
        up = Up(*data, "--edition", "bookstore", "--config", str(config), through=faulty)
        try:
            up.ready()
            url = LocalCluster.running(folder).frontends()[0]
            with Client(url, token=folder.token()) as client:
                yield client, url
        finally:
            up.close([])

    def named(*words):
        return (cli.main(words), "log entry" in capsys.readouterr().out) == (1, True)

    with store() as (client, url):
        client.place_order({"1": 1}, "ada")
        client.place_order({"1": 1}, f"breaks-{role}", deadline_s=1)
        eventually(lambda: named("status", *data) and named("status", "--url", url), "the entry")
    assert named("verify", *data)
    assert force(folder, role) == 0
    with store() as (client, _):
        client.place_order({"1": 1}, "zoe")
        customers = [order.customer for order in map(client.order, (1, 2, 3)) if order]
        assert customers == ["ada", *["breaks-order"] * (role == "order"), "zoe"]
        assert cli.main(["verify", *data]) == 0
