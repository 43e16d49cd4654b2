"""Without any option, an ordinary mistake with an item file loses no seat, price, rule or file."""

from contextlib import nullcontext

import pytest

from emporium.cli.commands.shop import export_items
from emporium.local.errors import LocalError
from tests.support.in_memory.staff_desk import Desk
from tests.support.processes.up_process import config_text, run_apart
from tests.unit.cli.up.test_up_arguments import requested

pytestmark = pytest.mark.full
ITEMS = """sku,price,stock,capacity,uses,limit_per_customer,sale_ends_at
hall,,,10,,,
seat,45,,,hall,,
child,20,,5,hall,,
mug,9,10,,,2,2999-01-01T00:00:00Z"""


@pytest.fixture
def shop(tmp_path, run, monkeypatch):
    """A store in dollars that has sold 8 of its 10 seats."""
    desk = Desk(tmp_path / "file.csv", run, monkeypatch, currency="$")
    monkeypatch.setattr(export_items, "operator_of", lambda _: nullcontext(desk.client))
    with desk.client:
        desk.load(ITEMS, "")
        desk.client.buy("seat", 8)
        yield desk


@pytest.mark.parametrize(
    ("cells", "options", "seats"),
    [({"capacity": 2}, "", 2), ({"stock": ""}, "", 10), ({}, "--column capacity=capacity", 10)],
)
def test_an_exported_room_with_sales_needs_a_choice(
    shop, tmp_path, monkeypatch, run, cells, options, seats
):
    """Another store would sell its seats again, whichever command reads the file."""
    new = Desk(tmp_path / "new.csv", run, monkeypatch)
    with new.client:
        assert "hall" in new.load(shop.export(), "--yes", code=1).err
        run("check-items", new.path, code=1)
        with pytest.raises(LocalError, match="hall"):
            requested(tmp_path / "data", "--edition", "shop", "--items", str(new.path))
        new.load(shop.export(hall=cells), options)
        assert new.available("seat") == [seats]
    run("check-items", new.path, *options.split())


def test_an_exported_ticket_with_sales_needs_a_choice(shop, run):
    """Its stock is below its capacity too."""
    shop.client.buy("child", 1)
    shop.load(shop.export(hall={"capacity": 1}), "--dry-run")
    error = run("check-items", shop.path, code=1).err
    assert "child" in error
    assert "import --dry-run" in error  # a lower capacity would take seats from this store


@pytest.mark.parametrize("rule", ["limit_per_customer", "sale_ends_at"])
def test_removing_a_rule_needs_consent(shop, rule):
    """A script stops without --yes."""
    shop.load(text := f"sku,price,{rule}\nmug,8,", "", code=2)
    shop.load(text, "--yes")
    assert not getattr(shop.client.lookup("mug"), rule)


def test_a_file_in_another_currency_stops_every_command(shop, tmp_path, monkeypatch, run):
    """Skipping invalid rows is no way around it."""
    shop.load("sku,price\nmug,12 USD", "")
    shop.load("sku,price (INR),stock\nmug,99,1\ncup,99,1", "--yes --skip-invalid", code=1)
    run("check-items", shop.path, "--currency", "$", code=1)
    run("check-items", shop.path, "--currency", "₹")
    monkeypatch.setenv("EMPORIUM_CURRENCY", "$")
    with pytest.raises(LocalError, match="INR"):
        requested(tmp_path / "data", "--edition", "shop", "--items", str(shop.path))


def test_a_new_replica_exits_on_a_file_in_another_currency(tmp_path):
    """It reads the file itself, as on Kubernetes."""
    (tmp_path / "items").write_text("sku,price (INR)\nmug,99\n")
    address = config_text({"catalog": 1}).strip().partition(",")[2]
    files = ("--data", str(tmp_path / "data"), "--items-file", str(tmp_path / "items"))
    assert "INR" in run_apart("catalog", "--catalog", address, *files, "--currency", "$", code=3)


@pytest.mark.parametrize(
    ("item", "cells"),
    [
        ("seat", {"price": "4.50"}),
        ("mug", {"stock": 100}),
        ("mug", {"limit_per_customer": 20}),
        ("hall", {"capacity": 100}),
        ("child", {"title": "Chlid"}),
    ],
)
def test_a_corrected_typo_is_a_conflict(shop, item, cells):
    """The cell is back at its exported value, so it looks unedited. The typo itself can repeat."""
    corrected, typo = shop.export(), shop.export(**{item: cells})
    for _ in range(2):
        shop.load(typo, "--set-stock --yes")
    assert item in shop.load(corrected, code=1).err
    shop.load(shop.export())


def test_other_changes_are_no_conflict_for_an_imported_export(shop):
    """Neither is an edit that was only previewed."""
    edited, previewed = shop.export(mug={"price": 8}), shop.export(mug={"title": "Beaker"})
    shop.load(previewed, "--dry-run")
    shop.load(edited)
    shop.client.change("mug", title="Cup", restock=5)
    shop.client.change("seat", price=4000)
    shop.load(edited)
    assert (shop.client.lookup("mug").title, shop.client.lookup("seat").price) == ("Cup", 4000)


def test_an_export_replaces_only_an_export(shop):
    """A spreadsheet may have saved it, but a column of the user's own makes it another file."""
    export = shop.export(mug={"title": "Café"})
    for text in (ITEMS, export.replace("exported", "exported,cost")):
        shop.path.write_bytes(text.encode())
        shop.run("export-items", shop.path, code=1)
        assert shop.path.read_bytes() == text.encode()
    for data in (b"", export.replace(",", ";").encode("cp1252"), export.encode("utf-16")):
        shop.path.write_bytes(data)
        for _ in range(2):
            shop.run("export-items", shop.path)
        assert shop.path.read_text("utf-8-sig").splitlines() == shop.export().splitlines()


def test_a_named_delivery_can_be_repeated(shop):
    """Without the name, the same file may be a new delivery."""
    for _ in range(2):
        shop.load("sku,qty\nmug,5", "--add-stock --delivery file")
    shop.load("sku,qty\nmug,5", "--add-stock", code=1)
    shop.load("sku,qty\nmug,6", "--add-stock --delivery file", code=1)
    assert shop.client.lookup("mug").stock == 15
