"""Staff export the items, edit the file while the store sells, and import it."""

import csv
import io
from itertools import count

import pytest

from emporium import Client, StoreError
from emporium.admin.importing import item_import, write_order
from emporium.admin.importing.item_export import exported_pages
from emporium.admin.importing.store_items import StoreItems, as_file_items
from emporium.cli.main import main
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.roles.frontend.api.routes.item_export import PAGE_ITEMS
from tests.support.processes.up_process import Up, config_text

TOPICS = (f"t{number}" for number in count())


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A client and the data directory of a shop with more than one page of items."""
    root = tmp_path_factory.mktemp("edited")
    (root / "config").write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    rows = "".join(f"{number:04},1,1\n" for number in range(PAGE_ITEMS + 1))
    (root / "items").write_text(f"sku,price,stock\n{rows}")
    options = (f"--{name}={root / name}" for name in ("data", "config", "items"))
    up, folder = Up(*options, "--edition=shop").ready(), StoreFolder(root / "data")
    launcher = Launcher.recorded(folder)
    with Client(
        [each.url for each in launcher.plan.of("frontend")], token=folder.token()
    ) as client:
        yield client, folder.root
    up.close(list(launcher.keys().values()))


class Shop:
    """The items of one test, and `rows`, their export by id."""

    def __init__(self, client, data):
        self.client, self.data, self.topic, self.rows = client, data, next(TOPICS), {}

    def add(self, name, **values):
        item = f"{self.topic}-{name}"
        values = values if "capacity" in values else {"stock": 10, **values}
        self.client.create_items([{"item": item, "topic": self.topic, "price": 500, **values}])
        return item

    def run(self, *words):
        return main([*map(str, words), f"--data={self.data}"])

    def export(self):
        text = "".join(text for text, _ in exported_pages(self.client))
        rows = csv.DictReader(text[1:].splitlines())
        self.rows = {row["id"]: row for row in rows if row["topic"] == self.topic}
        return self.rows

    def job(self, text="", *, set_stock=True, without=()):
        """The import of `text`, or of `rows` with its rows and columns reversed."""
        if not text:
            rows, out = [*self.rows.values()][::-1], io.StringIO()
            columns = [name for name in reversed(rows[0]) if name not in without]
            lines = [columns, *([row[name] for name in columns] for row in rows)]
            csv.writer(out, delimiter=";", lineterminator="\n").writerows(lines)
            text = out.getvalue()
        stored = as_file_items(StoreItems(self.client).all())
        file = reader.parse(text, "file", ReadOptions(is_import=True, stored_items=lambda: stored))
        return item_import.ItemImport(self.client, file, set_stock=set_stock)

    def load(self, text="", **options):
        job = self.job(text, **options)
        job.apply(job.plan(), print)
        return {each.item: each.values for each in job.written}

    def stock(self, item):
        return self.client.lookup(item).stock


@pytest.fixture
def shop(store):
    """See `Shop`."""
    return Shop(*store)


@pytest.mark.full
@pytest.mark.parametrize("without", [(), ("title", "held", "price", "capacity", "uses")])
def test_only_edited_cells_are_applied(shop, without):
    """Reformatting and deleting columns are not edits."""
    gig, mug = shop.add("gig", sale_ends_at="2999-01-01T00:00:00Z"), shop.add("mug", title=" M ")
    rows = shop.export()
    shop.client.buy(gig, 10)
    shop.client.change(gig, price=9, on_sale=False, sale_ends_at="2998-01-01T00:00:00Z")
    shop.client.change(mug, title="Mug", limit_per_customer=2)
    rows[gig] |= {"price": "5,0 €", "on_sale": "TRUE", "sale_ends_at": "2999-01-01 02:00+02:00"}
    rows[mug]["stock"] = "12"
    assert shop.load(without=without) == {mug: {"stock": 12}}


def test_all_conflicts_are_listed(shop):
    """The same edit in both places is no conflict."""
    same, priced, sold, held, corrupt, moved, erased = map(shop.add, "abcdefg")
    rows = shop.export()
    shop.client.change_items([{"item": same, "price": 700}, {"item": priced, "price": 600}])
    shop.client.buy(sold, 1)
    for row in rows.values():
        row["price"] = "7"
    rows[sold]["stock"], rows[held]["held"] = "20", "2"
    rows[corrupt]["exported"] = rows[corrupt]["exported"].replace("-10-", "-11-", 1)
    rows[moved]["exported"], rows[erased]["exported"] = rows[same]["exported"], ""
    with pytest.raises(LocalError) as error:
        shop.job().plan()
    assert [each for each in rows if each not in str(error.value)] == [same]


def test_an_edited_stock_is_added_once(shop):
    """A new hold is no conflict, and sales can bring back the exported number."""
    mug = shop.add("mug")
    shop.export()[mug]["stock"] = "15"
    assert shop.run("buy", f"{mug}:2", "--hold=600") == 0
    assert shop.load() == {mug: {"stock": 13}}
    shop.client.buy(mug, 5)
    assert shop.load() == {}


@pytest.mark.parametrize("without", [(), ("exported",)])
def test_a_copied_row_creates_an_item_once(shop, without):
    """The holds of the original do not count."""
    cap = shop.add("cap")
    assert shop.run("buy", f"{cap}:3", "--hold=600") == 0
    rows, copy = shop.export(), f"{cap}2"
    rows[copy] = rows[cap] | {"id": copy, "stock": "20"}
    assert [*shop.load(without=without)] == [copy]
    assert (shop.load(without=without), shop.stock(copy)) == ({}, 20)
    shop.client.buy(copy, 1)
    assert shop.load() == {}


@pytest.mark.parametrize("cells", [{"stock": "11"}, {"stock": ""}, {"title": ""}, {"on_sale": ""}])
def test_an_edit_without_effect_has_a_warning(shop, cells):
    """An empty cell keeps the value, and a stock needs the option."""
    mug = shop.add("mug")
    rows = shop.export()
    assert not shop.job(set_stock=False).plan().warnings
    rows[mug] |= cells
    plan = shop.job(set_stock=False).plan()
    assert (plan.writes, [*plan.warnings.values()]) == ([], [[2]])


def test_a_change_during_an_import_is_not_overwritten(shop):
    """Two imports add a delivery once, and only a change of the same field stops one."""
    mug = shop.add("mug")
    shop.export()[mug] |= {"stock": "15", "price": "6"}
    first, second, third = ((job, job.plan()) for job in (shop.job(), shop.job(), shop.job()))
    shop.client.change(mug, title="Mug")
    for job, plan in (first, second):
        job.apply(plan, print)
        shop.client.buy(mug, 5)
    shop.client.change(mug, price=900)
    with pytest.raises(LocalError, match=mug):
        third[0].apply(third[1], print)
    item = shop.client.lookup(mug)
    assert (item.title, item.price, item.stock) == ("Mug", 900, 5)


def test_a_number_has_one_meaning_after_a_deduction(shop):
    """Only the record shows that the number lacks the deducted units."""
    hall, vip = shop.add("hall", stock=100, deduct_earlier_sales=True), shop.add("vip")
    shop.client.buy(vip, 10)
    shop.client.change(vip, uses={hall: 1})
    for stock in (100, 91, 95):
        shop.export()[hall]["stock"] = stock
        assert (shop.load(), shop.load()) == ({hall: {"stock": stock}}, {})
    with pytest.raises(LocalError, match=hall):
        shop.load(f"sku,stock\n{hall},97")


def test_only_a_capacity_cell_resizes_a_room(shop):
    """It needs no option, and an empty cell keeps the capacity."""
    seat = shop.add("seat", stock=100)
    shop.client.buy(seat, 15)
    assert any("overfull" in each for each in shop.job(f"sku,capacity\n{seat},9").plan().warnings)
    text = f"sku,capacity\n{seat},80"
    assert (shop.load(text, set_stock=False), shop.load(text)) == ({seat: {"capacity": 80}}, {})
    plan = shop.job(f"sku,stock,capacity\n{seat},100,").plan()
    assert (plan.writes, [*plan.warnings.values()], shop.stock(seat)) == ([], [[2]], 65)
    shop.export()[seat]["stock"] = "70"
    with pytest.raises(LocalError, match=seat):
        shop.load()
    rows = shop.export()
    rows[f"{seat}2"] = rows[seat] | {"id": f"{seat}2"}
    shop.load()
    assert (shop.load(), shop.stock(f"{seat}2")) == ({}, 80)


def test_rooms_are_swapped_in_one_step(shop, monkeypatch):
    """An interruption after the first batch leaves no seat free that is about to be taken."""
    small, big = shop.add("small", capacity=40), shop.add("big", capacity=100)
    jazz, rock = shop.add("jazz", uses={big: 1}), shop.add("rock", stock=99, uses={small: 1})
    mug = shop.add("mug")
    shop.client.buy(jazz, 10)
    shop.client.buy(rock, 40)
    rows = shop.export()
    rows[jazz]["uses"], rows[rock]["uses"] = rows[rock]["uses"], rows[jazz]["uses"]
    rows[big]["capacity"], rows[mug]["stock"] = "90", "11"
    monkeypatch.setattr(item_import, "MAX_BATCH_ITEMS", 1)
    monkeypatch.setattr(write_order, "MAX_EDITED_ITEMS", 2)
    with pytest.raises(LocalError, match=big):
        shop.job().plan()
    monkeypatch.setattr(write_order, "MAX_EDITED_ITEMS", 3)

    def interrupt(*_):
        raise StoreError("interrupted")

    job = shop.job()
    with pytest.raises(StoreError, match="interrupted"):
        job.apply(job.plan(), interrupt)
    assert (shop.stock(small), shop.stock(big)) == (30, 50)
    assert shop.load() == {mug: {"stock": 11}}


@pytest.mark.full
def test_both_commands_write_an_editable_file(shop, tmp_path):
    """Each file has every item, and can start a store."""
    shop.add("hall", capacity=5)
    gig, files = shop.add("gig"), (tmp_path / "items.csv", tmp_path / "catalog0/catalog.csv")
    assert shop.run("export-items", files[0]) == shop.run("export", tmp_path) == 0
    shop.client.buy(gig, 10)
    for path in files:
        assert (shop.run("import", path, "--set-stock", "--strict"), shop.stock(gig)) == (0, 0)
        items = reader.read(path, ReadOptions(columns={"capacity": "capacity"})).items
        assert [each.item for each in items] == [each.item for each in shop.client.items()]
    text = files[1].read_text()
    assert shop.load(text.replace(",title,", ",tags,", 1).replace("\n0017,", "\n17,")) == {}
    for old, new in ((gig, "gig41"), ("0017", "0917")):
        with pytest.raises(LocalError, match=new):
            shop.load(text.replace(f"\n{old},", f"\n{new},"))
