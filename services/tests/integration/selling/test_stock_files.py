"""Counts, deliveries and rules without effect, in a running shop."""

import io
import json
import threading
from itertools import count

import pytest

from emporium import Client, NoAnswerError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import Up, config_text

pytestmark = pytest.mark.full
LATER = "2040-01-01T10:00:00Z"
UNCHANGED = {"mug": (1000, 10), "tea": (1000, 40)}
_numbers = count(100)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """The directory of a shop with a room."""
    root = tmp_path_factory.mktemp("stock")
    (root / "config").write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    (root / "items").write_text("sku,price,Capacity\nroom,1,100\n")
    options = (f"--{name}={root / name}" for name in ("data", "config", "items"))
    up = Up(*options, "--edition=shop").ready()
    launcher = Launcher.recorded(StoreFolder(root / "data"))
    yield root
    up.close(list(launcher.keys().values()))


class Shop:
    """Runs commands. A `~` stands for a suffix that keeps the tests' items apart."""

    def __init__(self, root, run):
        self._root, self._run, self._suffix = root, run, f"-{next(_numbers)}"

    def run(self, command, code=0):
        words = command.replace("~", self._suffix).split()
        return self._run(*words, data=self._root / "data", code=code).replace(self._suffix, "~")

    def load(self, text, options="", code=0):
        (self._root / "file").write_text(text.replace("~", self._suffix))
        return self.run(f"import {self._root / 'file'} {options}", code)

    def items(self):
        found = json.loads(self.run("items --json"))
        return {x["item"][:-1]: (x["price"], x["stock"]) for x in found if "~" in x["item"]}


@pytest.fixture
def shop(root, run):
    """A shop with the `UNCHANGED` items."""
    shop = Shop(root, run)
    shop.load("sku,title,price,stock\nmug~,Red mug~,10,10\ntea~,Tea~,10,40")
    return shop


@pytest.mark.parametrize(
    ("text", "options", "changed"),
    [
        ("SKU,Count,Cost\nmug~,7,4.10", "", {"mug": (1000, 7)}),
        ("sku,stock,counted,price\nmug~,7,7,4", "--ignore-column price", {"mug": (1000, 7)}),
        ("sku,qty,retail price,value\nmug~,7,12,84", "", {"mug": (1200, 7)}),
        ("sku,qty,price,cost,value\nmug~,7,12,4,28", "", {"mug": (1200, 7)}),
        ("sku,Counted\nmug~,7", "", {"mug": (1000, 7)}),
        ("sku,restock\nmug~,7", "--column stock=restock", {"mug": (1000, 7)}),
        ("sku,stock,cost\nMUG~,7,4\ntea~,3,4", "--skip-invalid", {"tea": (1000, 3)}),
        ("SKU,Count,Cost\nmug~,7,4.10", "--column price=Cost", {"mug": (410, 7)}),
        ("sku,price,stock\nmug~,12,7\ncap~,3,4", "", {"mug": (1200, 7), "cap": (300, 4)}),
        ("sku,qty\nmug~,-2\ntea~,(1)", "", {"mug": (1000, 0), "tea": (1000, 0)}),
        ("sku,qty\nmug~,7\ntea~,not stocked", "", {"mug": (1000, 7), "tea": (1000, 0)}),
        ("sku,qty\ntea~,4\ntea~,26\nmug~,7", "--skip-invalid", {"mug": (1000, 7)}),
        ("sku,qty\nmug~,7\nlamp~,2\nTEA~,1", "--skip-invalid", {"mug": (1000, 7)}),
        ("sku,Inventory Shop\nmug~,7\ntea~,-1", "", {"mug": (1000, 7), "tea": (1000, 0)}),
    ],
)
def test_a_count_sets_only_the_stock(shop, text, options, changed):
    """A catalog also sets prices and creates items."""
    shop.load(text, f"--set-stock {options}")
    assert shop.items() == UNCHANGED | changed


def test_counts_and_deliveries_find_a_retyped_name(shop):
    """A delivery adds up the spellings, and is recognized again in another."""
    shop.load("name,price,stock\nKid's cap~,5,10")
    shop.load("name,stock\nKid\u2019s cap~,7", "--set-stock")
    shop.load("name,qty\nKid\u2019s cap~,2\nKid's cap~,1", "--add-stock --delivery caps~")
    shop.load("name,qty\nKid\u00b4s cap~,3", "--add-stock --delivery caps~")
    caps = [x for x in json.loads(shop.run("items --json")) if x["title"].endswith("s cap~")]
    assert [each["stock"] for each in caps] == [10]


@pytest.mark.parametrize(
    ("text", "options", "named"),
    [
        ("sku,qty\ntea~,+12\nmug~,3", "--set-stock --skip-invalid", "--add-stock"),
        ("sku,price,stock\nMUG~,12,8\ntea_~,1,1", "--set-stock", "mug~ tea~"),
        ("name,price,stock\nRed mug~,12,8", "--set-stock", "file:2"),
        ("sku,qty,cost\nRed mug~,7,4\nTEA~,1,4", "--set-stock", "file:2 file:3"),
        ("sku,price,stock,counted\nmug~,4,9,7", "--set-stock", "counted"),
        ("SKU,Name,Qty,Cost (€)\nmug~,Mug,7,4\nn~,N,1,2", "--set-stock", "n~"),
        ("SKU,Count,Unit price\nmug~,7,4.10", "--set-stock", "price= --ignore-column"),
        ("sku,on hand,unit price,total value\nmug~,7,4.10,28.70", "--set-stock", "price="),
        ("sku,qty,price,Stock value (€)\nmug~,7,4,28", "--set-stock", "price="),
        ("sku,name,stock,cost\nmug~,A,7,4", "", "price=cost"),
        ("sku,received\nmug~,7", "--set-stock", "--add-stock"),
        ("sku,capacity\ntea~,+10", "", "+10"),
        ("sku,stock,capacity\ntea~,,+10", "--set-stock", "+10"),
        ("sku,on hand,incoming\ntea~,36,5", "--add-stock", "incoming stock=NAME"),
        ("sku,stock,delivery\ntea~,36,", "--add-stock", "delivery stock=NAME"),
        ("sku,Bestand,Zugang\ntea~,36,+5", "--add-stock", "Zugang stock=NAME"),
        ("sku,qty,received\ntea~,36,", "--add-stock", "received stock=NAME"),
        ("sku,qty,received\ntea~,36,5", "--add-stock", "received stock=NAME"),
        ("sku,Inventory Shop,Inventory Attic\nmug~,3,0\ntea~,-1,0", "--set-stock", "Shop Attic"),
        ("sku,On hand,Counted\nmug~,9,7", "--set-stock", "Counted"),
        ("sku,qty\ntea~,4\ntea~,26", "--set-stock --skip-invalid", "tea~"),
        ("sku,qty\nmug~,7\nlamp~,2\nrug~,1", "--set-stock", "lamp~ rug~"),
        ("sku,left\nmug~,7", "--set-stock", "stock=NAME"),
        ("sku,qty,price\nmug~,7,1\nlamp~,2,1", "--add-stock", "lamp~"),
        ("sku,qty\nmug~,7\ntea~,-2", "--add-stock", "file:3"),
        ("sku,qty\nmug~,7\ntea~,2000000\nroom,1", "--add-stock", "file:3 file:4"),
        ("name,title,topic,price,stock,held\nmug~,M,,1,7,0", "--add-stock", "export"),
    ],
)
def test_a_doubtful_stock_file_writes_nothing(shop, text, options, named):
    """The error names every cause."""
    error = shop.load(text, options, code=1)
    assert all(word in error for word in named.split())
    assert shop.items() == UNCHANGED


def test_a_plain_import_updates_the_prices_of_a_catalog(shop):
    """With titles, a "stock count" does not make it a count."""
    shop.load("sku,name,stock count,price\nmug~,A,7,4")
    assert shop.items()["mug"] == (400, 10)


@pytest.mark.parametrize("column", ["shelf", "cost", "price"])
@pytest.mark.parametrize("other", ["", "mug~,7,1"])
def test_skipping_repeated_rows_is_advised_only_if_it_works(shop, column, other):
    """Neither row has the item's whole stock."""
    text = f"sku,qty,{column}\ntea~,4,1\ntea~,26,2\n{other}"
    is_advised = "--skip-invalid" in shop.load(text, "--set-stock", code=1)
    shop.load(text, "--set-stock --skip-invalid", code=0 if is_advised else 1)
    assert shop.items()["tea"][1] == 40


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("sku,on hand,incoming\ntea~,36,5", "--column stock=incoming"),
        ("Line,sku,qty,received,unit price,total\n1,tea~,5,5,4,20.00", ""),
    ],
)
def test_a_delivery_adds_its_chosen_or_only_quantity(shop, text, options):
    """Line numbers, amounts and equal columns need no choice."""
    shop.load(text, f"--add-stock {options}")
    assert shop.items() == UNCHANGED | {"tea": (1000, 45)}


def test_a_delivery_is_added_once(shop):
    """An identical delivery needs a name of its own."""
    text = "sku,name,price,EAN,received\ntea~,T,n/a,9,+5\nmug~,M,2,8,1\ntea~,T,2,9,7"
    shop.load(text, "--add-stock --dry-run")
    shop.load(text, "--add-stock")
    shop.run("buy tea~:12")
    assert "--delivery" in shop.load("SKU;Qty\nmug~;1\ntea~;12", "--add-stock", code=1)
    assert shop.items() == {"mug": (1000, 11), "tea": (1000, 40)}
    shop.load(text, "--add-stock --delivery week-2")
    assert shop.items() == {"mug": (1000, 12), "tea": (1000, 52)}


def test_a_copy_of_a_delivery_needs_a_name(shop):
    """Its file has another name than the first run, as after a second download."""
    shop.load(text := "sku,qty\nmug~,10", "--add-stock --delivery original")
    for _ in range(2):
        assert "--delivery" in shop.load(text, "--add-stock", code=1)
    assert shop.items()["mug"] == (1000, 20)


@pytest.mark.parametrize("mugs", [5, 8])
def test_another_delivery_with_the_same_name_adds_nothing(shop, mugs):
    """Neither does a dry run promise it. With its own name, all of it is added."""
    shop.load("sku,qty\nmug~,5", "--add-stock")
    text = f"sku,qty\ntea~,20\nmug~,{mugs}"
    for options in ("--add-stock --dry-run", "--add-stock"):
        assert "mug~" in shop.load(text, options, code=1)
    assert shop.items() == UNCHANGED | {"mug": (1000, 15)}
    shop.load(text, "--add-stock --delivery week2")
    assert shop.items() == {"mug": (1000, 15 + mugs), "tea": (1000, 60)}


def test_an_edited_delivery_adds_no_item_twice(shop):
    """Its name confirms that it is the same delivery. A changed quantity stops all of it."""
    shop.load("sku,qty\nmug~,10", "--add-stock")
    assert "mug~" in shop.load("sku,qty\ntea~,5\nmug~,11", "--add-stock --delivery file", code=1)
    assert shop.items() == UNCHANGED | {"mug": (1000, 20)}
    shop.load("sku,qty\ntea~,5\nmug~,10", "--add-stock --delivery file")
    assert shop.items() == {"mug": (1000, 20), "tea": (1000, 45)}


def test_a_delivery_without_ids_is_not_advised_to_create_items(shop):
    """The titles are the supplier's."""
    text = "Ref,Description,Quantity\nmug~,MUG WHT 11OZ,24"
    error = shop.load(text, "--add-stock --ignore-column Ref", code=1)
    assert "--column id=" in error and "add-item" not in error
    shop.load(text, "--add-stock --column id=Ref")
    assert shop.items()["mug"] == (1000, 34)


@pytest.mark.parametrize("name", ["", "--delivery 9"])
def test_an_interrupted_delivery_adds_only_the_rest(shop, monkeypatch, name):
    """The response to one write is lost, and the other write is never sent."""
    text, change = "sku,qty\nmug~,1\ntea~,12", Client.change_items

    def interrupted(client, items, key):
        is_sent = not items[0]["item"].startswith("tea")
        result = change(client, items, key) if is_sent else None
        if items[0]["restock"]:
            raise NoAnswerError("lost")
        return result

    with monkeypatch.context() as patch:
        patch.setattr(Client, "change_items", interrupted)
        shop.load(text, f"--add-stock {name}", code=1)
    assert '"updated": 1' in shop.load(text, f"--add-stock {name} --json")
    assert shop.items() == {"mug": (1000, 11), "tea": (1000, 52)}


def test_a_delivery_sends_its_items_concurrently(shop, monkeypatch):
    """Each write waits for the other, and the report keeps the order of the rows."""
    both, change = threading.Barrier(2), Client.change_items

    def together(client, items, key):
        if items[0]["restock"]:
            both.wait(30)
        return change(client, items, key)

    monkeypatch.setattr(Client, "change_items", together)
    report = shop.load("sku,qty\ntea~,12\nmug~,1", "--add-stock --json")
    assert report.index('"update", "item": "tea~"') < report.index('"update", "item": "mug~"')
    assert shop.items() == {"mug": (1000, 11), "tea": (1000, 52)}


def test_a_corrected_delivery_adds_only_the_skipped_rows(shop):
    """Only its name shows that it is the same delivery."""
    text, options = "sku,qty\nmug~,1\ntee~,12", "--add-stock --skip-invalid"
    shop.load(text, options, code=2)
    shop.load(text, f"{options} --delivery 17")
    shop.load(text.replace("tee", "tea"), f"{options} --delivery 17")
    assert "mug~" in shop.load("sku,qty\nmug~,2", f"{options} --delivery 17", code=1)
    assert shop.items() == {"mug": (1000, 11), "tea": (1000, 52)}


@pytest.mark.parametrize(
    ("is_terminal", "typed", "options", "stock"),
    [(True, "", "", 6), (True, "yes\n", "", 10), (True, "", "--yes", 10), (False, "", "", 6)],
)
def test_a_terminal_asks_before_sold_units_return(
    shop, monkeypatch, is_terminal, typed, options, stock
):
    """A script needs --yes."""
    shop.run("buy mug~:4")
    monkeypatch.setattr("sys.stdin", io.StringIO(typed))
    for stream in ("stdin", "stdout", "stderr"):
        monkeypatch.setattr(f"sys.{stream}.isatty", lambda: is_terminal)
    shop.load("sku,qty\nmug~,10", f"--set-stock {options}", code=0 if stock == 10 else 2)
    assert shop.items()["mug"] == (1000, stock)


def test_closing_a_used_item_names_the_items_that_still_sell(shop):
    """A hall that is created closed is the ordinary case."""
    text = "sku,price,stock,on_sale,uses\nhall~,1,9,false,\ngig~,1,9,true,hall~:1 mug~:1"
    assert "warning" not in shop.load(text) + shop.load(text)
    assert "warning" not in shop.run("add-item vip~ --price 1 --stock 1 --uses hall~:1")
    assert "gig~" in shop.load("sku,price,status\nmug~,10,draft", "--yes")
    assert "gig~, vip~" in shop.load(f"sku,on_sale,sale_starts_at\nhall~,true,{LATER}", "--yes")
    assert "gig~, vip~" in shop.run("edit-item hall~ --no-on-sale --yes")
    assert "warning" in shop.run("add-item kid~ --price 1 --stock 1 --uses hall~:1 --yes")
    assert "warning" not in shop.run(f"edit-item kid~ --sale-starts-at {LATER}")


def test_a_capacity_column_creates_and_resizes_a_room(shop):
    """The sold seats count toward it."""
    shop.run("buy room:15")
    shop.load("sku,Capacity\nroom,80", "--set-stock")
    room = json.loads(shop.run("items --json"))[0]
    assert (room["capacity"], room["stock"]) == (80, 65)
