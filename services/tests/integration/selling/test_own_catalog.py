"""A store that sells from the user's own item file, with the user's settings."""

from contextlib import contextmanager

import pytest
import requests

from emporium import Client
from emporium.cli.main import main
from emporium.editions.files import read_items
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import Up, config_text, run_apart
from tests.unit.cli.up.test_up_arguments import requested

EXPORT = """\
Handle,Title,Type,Option1 Value,Variant Inventory Qty,Variant Price,Image Src
kite,"Kite, ""Café""\","sun, wind",Red,3,"1,299.00",a.jpg
kite,,,,,,b.jpg
sum,=1+1,,Default Title,2,9.50,
"""
TITLE = 'Kite, "Café" - Red'
AMBIGUOUS = "init,1,3,1,299.00,art,Atlas\n"


@contextmanager
def running(tmp_path, catalog, *words):
    """`emporium up --items items` in `tmp_path`. Yields the frontend's URL."""
    config, folder = tmp_path / "config", StoreFolder(tmp_path / "data")
    config.write_text(config_text({"frontend": 1, "catalog": catalog, "order": 1}))
    files = ("--data", folder.root, "--config", config, "--items", tmp_path / "items")
    up = Up(*map(str, files), *words)
    try:
        up.ready()
        yield LocalCluster.running(folder).frontends()[0]
    finally:
        left = Launcher.recorded(folder)
        up.close(list(left.keys().values()) if left else [])


@pytest.mark.full
def test_a_shop_export_sells_through_a_failover_and_exports_again(tmp_path):
    """Titles, topics and prices survive the whole way."""
    (tmp_path / "items").write_text(EXPORT, "utf-8")
    data = ("--data", str(tmp_path / "data"))
    with running(tmp_path, 3) as url, Client(url) as shop:
        shop.buy("kite-red")
        assert main(["kill", "catalog-leader", *data]) == 0
        shop.buy("kite-red")
        assert (shop.lookup("kite-red").title, shop.lookup("kite-red").stock) == (TITLE, 1)
    assert main(["verify", *data]) == 0
    assert main(["export", str(tmp_path / "out"), *data]) == 0
    items = read_items(tmp_path / "out" / "catalog1" / "catalog.csv")
    assert [(each.item, each.title, each.topic, each.price) for each in items] == [
        ("kite-red", TITLE, "sun, wind", 129_900),
        ("sum", "=1+1", "bookstore", 950),
    ]


@pytest.mark.full
@pytest.mark.parametrize("text", [AMBIGUOUS, "init,1,3,1,art,Käse\n"])
def test_an_existing_store_starts_with_an_invalid_item_file_and_its_settings(tmp_path, text):
    """Earlier releases accepted ambiguous lines and Windows-1252, so a store may have them."""
    (tmp_path / "items").write_text("init,1,3,1,art,Atlas\n")
    with running(tmp_path, 1, "--orders-private") as url, Client(url) as shop:
        shop.buy("1")
    for path in (tmp_path / "items", StoreFolder(tmp_path / "data").items_file):
        path.write_text(text, "cp1252")
    with running(tmp_path, 1) as url, Client(url) as shop:
        assert shop.lookup("1").stock == 2
        assert requests.get(f"{url}/v1/ledger", timeout=30).status_code == 401
    public = requested(tmp_path / "data", "--no-orders-private")
    assert dict(public.plan.settings)["ORDERS_PRIVATE"] == "false"


def test_an_invalid_file_loads_nothing(tmp_path, capsys):
    """Neither `up` nor `check-items` leaves anything behind."""
    items, target = tmp_path / "items", str(tmp_path / "new")
    items.write_text(AMBIGUOUS)
    for words in (["up", "--data", target, "--items"], ["check-items", "--output", target]):
        assert main([*words, str(items)]) == 1
        assert "items:1: cost" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == [items]


@pytest.mark.full
def test_a_new_replica_exits_on_an_invalid_file(tmp_path):
    """It reads the chosen column, and does not fall back to the edition's items."""
    (tmp_path / "items").write_text("name;price;Retail EUR\nKite;1;1.250\n")
    address = config_text({"catalog": 1}).strip().partition(",")[2]
    files = ("--data", str(tmp_path / "data"), "--items-file", str(tmp_path / "items"))
    columns = ("--items-columns", '{"price": "Retail EUR"}')
    assert "items:2: Retail EUR" in run_apart(
        "catalog", "--catalog", address, *files, *columns, code=3
    )


@pytest.mark.full
def test_a_replica_reads_its_file_with_the_options(tmp_path):
    """The price is rounded and one column is ignored, so only the other column is an error."""
    (tmp_path / "items").write_text("name,price,Notes,Seats\nKite,1.2345,x,4\n")
    address = config_text({"catalog": 1}).strip().partition(",")[2]
    files = ("--data", str(tmp_path / "data"), "--items-file", str(tmp_path / "items"))
    options = '{"strict": true, "roundPrices": true, "ignoreColumns": ["Notes"]}'
    log = run_apart("catalog", "--catalog", address, *files, "--items-options", options, code=3)
    assert "Seats" in log and "Notes" not in log and "1.2345" not in log


def test_check_items_converts_a_file_and_replaces_none(tmp_path):
    """The result needs no options."""
    source, target = tmp_path / "source", tmp_path / "target"
    source.write_text("name;Retail EUR\nKite;1.250\n", "utf-16")
    words = ["check-items", str(source), "--column", "price=Retail EUR", "--decimal-mark", ","]
    assert main([*words, "--stock", "5", "--output", str(target)]) == 0
    assert main([*words, "--output", str(target)]) == 1
    assert target.read_text() == "init,Kite,5,1250,bookstore,Kite\n"


@pytest.mark.parametrize("name", ["klingon", "base64", "idna"])
def test_an_unknown_encoding_is_a_usage_error(tmp_path, name):
    """Python also has codecs that decode no text file."""
    (tmp_path / "f").write_text("name,price\nKite,1\n")
    with pytest.raises(SystemExit, match="2"):
        main(["check-items", str(tmp_path / "f"), "--encoding", name])


def test_up_uses_or_names_every_variable(tmp_path, monkeypatch):
    """An option overrides its variable, and an invalid value stops `up`."""
    for name, value in (("ORDERS_PRIVATE", "true"), ("PURCHASE_RATE", "2"), ("PORT", "8")):
        monkeypatch.setenv(f"EMPORIUM_{name}", value)
    found = requested(tmp_path, "--purchase-rate", "5", "--currency", "€")
    expected = {("ORDERS_PRIVATE", "true"), ("PURCHASE_RATE", "5"), ("CURRENCY", "€")}
    assert set(found.plan.settings) >= expected
    [warning] = found.notes
    assert "EMPORIUM_PORT" in warning and "EMPORIUM_ORDERS_PRIVATE" not in warning
    with pytest.raises(CommandLineError, match=r"--purchase-rate.*'many'"):
        requested(tmp_path, "--purchase-rate", "many")
