"""A store whose prices have no decimal places, from its item file to a restored backup."""

import json
from functools import partial
from pathlib import Path

import pytest

from emporium.cli.main import build_parser
from emporium.cli.up import arguments as up_arguments
from emporium.lab.cluster.local import LocalCluster, temporary_plan
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import SERVE, Launcher
from emporium.local.readiness import status_of, wait_until_answers
from tests.support.old_data import unpack
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually


def settings_of(data: Path, *words: str) -> dict[str, str]:
    """The settings with which `up WORDS` would start the store."""
    arguments = build_parser("up").parse_args(["up", *words])
    return dict(up_arguments.requested_store(arguments, StoreFolder(data)).plan.settings)


@pytest.mark.full
def test_prices_stay_in_whole_yen(tmp_path: Path, run) -> None:
    """Every command and file shows the integer that the API has."""
    data, items, config = (tmp_path / name for name in ("data", "items.csv", "config"))
    run = partial(run, data=data)

    items.write_text("sku,price,stock\npass,¥12000,5\n")
    config.write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    options = ("--data", data, "--config", config, "--items", items, "--edition", "shop")
    up = Up(*map(str, options), "--price-decimals", "0").ready()
    launcher = Launcher.recorded(StoreFolder(data))
    assert launcher
    try:
        assert "24000" in run("buy", "pass:2@12000").out.split()
        assert "5000000" in run("add-item", "a", "--price", "5000000", "--stock", "1").out.split()
        assert json.loads(run("price", "a", "800", "--yes", "--json").out)["price"] == 800
        run("price", "a", "8.5", code=2)
        for words in (["items"], ["orders"], ["orders", "1"], ["events"]):
            assert {"12000", "24000"} & {*run(*words).out.replace(",", " ").split()}
        run("export", tmp_path / "out")
        for path in (tmp_path / "out").glob("*/*.csv"):
            assert "12000" in path.read_text().replace("\n", ",").split(",")
        for path in (items, tmp_path / "out/catalog0/catalog.csv"):
            assert json.loads(run("import", path, "--json").out)["changes"] == []
        eventually(
            lambda: (
                all("12000\n" in each.read_text() for each in data.glob("output/*/orders.csv"))
                and ",12000," in (data / "output/catalog0/catalog.csv").read_text()
            ),
            "the replicas' files have the prices",
        )
        run("backup", tmp_path / "backup")
    finally:
        up.close(list(launcher.keys().values()))
    run("restore", tmp_path / "backup", data=tmp_path / "new")
    for each in (data, tmp_path / "new"):
        assert settings_of(each)["PRICE_DECIMALS"] == "0"
        with pytest.raises(LocalError, match="--price-decimals"):
            settings_of(each, "--price-decimals", "2")


@pytest.mark.full
def test_a_process_with_other_decimal_places_stays_out(tmp_path: Path) -> None:
    """The store is of 0.3.0, which did not record them. Correcting the setting is enough."""
    unpack("5968580d-hall", tmp_path)
    counts, yen = {"frontend": 1, "catalog": 1, "order": 1}, (("PRICE_DECIMALS", "0"),)
    plan = temporary_plan(counts, edition="shop", cache_mode="off", settings=yen)
    launcher = Launcher(StoreFolder(tmp_path / "store"), plan)

    def start_without_the_setting(name: str) -> None:
        launcher.command = ("env", "-u", "EMPORIUM_PRICE_DECIMALS", *SERVE)
        launcher.start(name)
        launcher.command = SERVE
        eventually(lambda: "PRICE_DECIMALS" in launcher.log_tail(name), "the reason is logged")

    try:
        launcher.prepare()
        launcher.start_all()
        wait_until_answers(launcher, 60)
        for name in ("frontend-0", "catalog-0"):
            LocalCluster(launcher).kill(name)
            start_without_the_setting(name)
            assert not (status_of(plan.endpoint(name)) or {}).get("serving")
        eventually(lambda: launcher.state("catalog-0") == "dead", "the replica exits")
        LocalCluster(launcher).kill("frontend-0")
        for name in ("frontend-0", "catalog-0"):
            launcher.start(name)
        wait_until_answers(launcher, 60)
    finally:
        launcher.stop(grace_s=0)


def test_course_editions_have_two_decimal_places(tmp_path: Path) -> None:
    """Their routes and built-in items have a fixed format."""
    with pytest.raises(LocalError, match="--price-decimals"):
        settings_of(tmp_path, "--price-decimals", "0")
    assert "PRICE_DECIMALS" not in settings_of(tmp_path, "--price-decimals", "2")
