"""Clock resets with real processes."""

import contextlib
import json
import time
from datetime import datetime
from functools import partial

import pytest

from emporium.admin.backup.object_store import open_target
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder
from tests.support.archives import new_archive
from tests.support.in_memory.archived_shop import Shop
from tests.support.level_3 import call, sender
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

YEAR_S = 365 * 86_400


def ahead_s(text):
    """How far a time lies in the future."""
    return datetime.fromisoformat(text).timestamp() - time.time()


@pytest.mark.full
def test_a_store_that_is_a_year_ahead_is_repaired_for_good(tmp_path, run):
    """It begins at level 6, with a hold of an hour. A backup and its archive have the new time."""
    data, old, archive, config = (tmp_path / name for name in ("data", "old", "archive", "config"))
    config.write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    run = partial(run, data=data)

    @contextlib.contextmanager
    def restored(source, *words):
        run("restore", source, "--yes")
        up = Up(*map(str, ("--data", data, "--config", config, *words)))
        try:
            up.ready()
            yield
            store = LocalCluster.running(StoreFolder(data))
            hold = call(sender(store), "GET /v1/orders/1")
            assert 3_400 < ahead_s(hold["expires_at"]) < 3_610
            assert json.loads(run("reset-clock", "--json").out)["offset_seconds"] == 0
            assert "order.held" in run("events").out
        finally:
            up.close([])

    shop = Shop(now=1000 * int(time.time() + YEAR_S))
    shop.state.level = 6
    shop.sell(hold_seconds=3_600)
    with open_target(str(old)) as objects:
        assert shop.archiver(objects).sync()
    with restored(old, "--archive", new_archive(archive), "--clock-reset", "manual"):
        assert "upgrade finalize" in run("reset-clock", "--yes", code=1).err
        run("upgrade", "finalize")
        run("reset-clock", code=2)
        reset = json.loads(run("reset-clock", "--yes", "--json").out)
        assert reset["offset_seconds"] == pytest.approx(-YEAR_S, abs=200)
        assert reset["open_holds"] == 1
    logs = [each for each in data.rglob("*") if each.is_file() and "audit" in str(each)]
    assert any("/v1/cluster/clock" in each.read_text() for each in logs)
    run("verify", "--all")
    run("backup", tmp_path / "backup")
    for source in (tmp_path / "backup", archive):
        with restored(source, "--archive", archive):
            run("buy", "ticket")


@pytest.mark.full
def test_a_store_that_is_ahead_reports_it_until_it_is_reset(tmp_path, run):
    """It starts a year ahead, with the default options and a hold of an hour."""
    data, archive, config = (tmp_path / name for name in ("data", "archive", "config"))
    config.write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    shop = Shop(now=1000 * int(time.time() + YEAR_S))
    shop.sell(hold_seconds=3_600)
    with open_target(str(archive)) as objects:
        assert shop.archiver(objects).sync()
    run("restore", archive, "--yes", data=data)
    up = Up("--data", str(data), "--config", str(config), "--archive", "")
    try:
        up.ready()
        get = partial(call, sender(LocalCluster.running(StoreFolder(data))))
        hold = partial(get, "GET /v1/orders/1")
        eventually(lambda: "clock_offset" in str(get("GET /v1/cluster")["health"]), "the report")
        assert ahead_s(hold()["expires_at"]) > YEAR_S
        run("reset-clock", "--yes", data=data)
        eventually(lambda: 3_400 < ahead_s(hold()["expires_at"]) < 3_610, "the reset")
    finally:
        up.close([])
