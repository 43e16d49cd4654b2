"""Uses trial attributes of every kind. `test_trial_attributes.py` runs this program in a copy of
the package that declares them."""

import contextlib
import csv
import json
import sys
from pathlib import Path

import pytest

from emporium import Client, RejectedError
from emporium.admin.inspect.replay import read_log
from emporium.core.contracts.rules.attributes import OrderAttributes
from emporium.core.contracts.rules.extended import extended
from emporium.core.http.web.access import Scope
from emporium.core.ops.text_files import FileError
from emporium.core.replication.feature_levels import levels
from emporium.editions.files import items_as_lines, parse_items
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.frontend.api.routes.order_access import Viewer
from tests.support.in_memory.cart_frontend import CART
from tests.support.in_process import run_here
from tests.support.old_data import unpack
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

ITEM_LINES = """
    trial_count: Annotated[Count, About("a trial limit", level=5)] = 0
    trial_flag: Annotated[Flag, About("a trial flag", level=5)] = True
    trial_label: Annotated[Label, About("a trial text", level=5)] = ""
"""
ORDER_LINES = """
    trial_note: Annotated[Label, About("a trial note", level=5)] = ""
"""
SET = {"trial_count": 3, "trial_flag": False, "trial_label": "=Zoë, 1"}
DEFAULTS = {"trial_count": None, "trial_flag": True, "trial_label": None}
RESETS = {"trial_count": 0, "trial_flag": True, "trial_label": ""}
KEY = "the-key-of-the-trial-cart"


@contextlib.contextmanager
def running(root, *options):
    """Yields the operator's client of a store, which is as small as possible if it is new."""
    counts, config = {"frontend": 1, "catalog": 1, "order": 1}, root.with_name("config")
    if root.exists():
        stored = json.loads((root / "store.json").read_text())
        counts |= {role: stored[role] for role in ("catalog", "order")}
    config.write_text(config_text(counts))
    up = Up("--data", str(root), "--config", str(config), "--cache", "frontend", *options)
    try:
        up.ready()
        url = "http://" + config.read_text().split()[0].split(",")[1]
        with Client([url], token=StoreFolder(root).token(), direct=True) as client:
            yield client
    finally:
        up.close([])


def command(root, *words):
    """The output of a command on that store."""
    return run_here(*map(str, words), "--data", str(root))


def values(item):
    """The trial attributes of a ReadItem or a document."""
    return {name: item[name] if isinstance(item, dict) else getattr(item, name) for name in SET}


def use_everywhere(directory):
    """The store has the item `old` and order 1."""
    root = directory / "store"
    command(root, "verify", "--all")
    with running(root) as store:
        assert values(store.lookup("old")) == DEFAULTS
        retry = store.place_order({"old": 1}, "ann", request_id="the-key-of-the-old-cart")
        assert (retry.number, retry.repeated, retry.trial_note) == (1, True, None)
        _items(store)
        _orders(store)
        _invalid_requests(store)
        _openapi(store.get("/v1/openapi.json")["components"]["schemas"])
        _commands(store, root)
        _export_and_import(store, root)
    _item_files()
    snapshot = read_log("catalog-0", root / "replicas/catalog-0").contents.snapshot
    assert "trial_count" in str(snapshot)  # the restart below reads it
    command(root, "verify", "--all")
    command(root, "backup", directory / "backup")
    command(directory / "restored", "restore", directory / "backup")
    for each in (root, directory / "restored"):
        with running(each) as store:
            assert values(store.lookup("new")) == SET
            retry = store.place_order({"new": 1}, "", 600, KEY, trial_note="gift")
            assert (retry.number, retry.repeated, retry.trial_note) == (2, True, "gift")


def _items(store):
    new = {"price": 5, "stock": 9, "request_id": "the-key-of-the-new-item", **SET}
    for _ in range(2):
        assert values(store.create_item("new", **new)) == SET
    with pytest.raises(RejectedError) as conflict:
        store.create_item("new", **new | {"trial_count": 4})
    assert conflict.value.status == 422
    assert values(store.change("new", trial_count=0)) == SET | {"trial_count": None}
    assert values(store.change("new", trial_flag=True, trial_label="")) == DEFAULTS
    changed = store.change_items([{"item": "old", "price": 1}, {"item": "new", **SET}])
    assert list(map(values, changed)) == [DEFAULTS, SET]
    assert values(store.change("new", price=6, title="New")) == SET
    assert list(map(values, store.items())) == [DEFAULTS, SET]
    feed = [values(each.item) for each in store.events() if each.item and each.item.item == "new"]
    assert feed == [SET, SET | {"trial_count": None}, DEFAULTS, SET, SET]


def _orders(store):
    assert store.place_order({"new": 1}, "", 600, KEY, trial_note="gift").trial_note == "gift"
    for other in ("other", None):
        assert store.place_order({"new": 1}, "", 600, KEY, trial_note=other).reason == "conflict"
    assert store.confirm(2).trial_note == store.order(2).trial_note == "gift"
    assert [each.trial_note for each in store.orders()] == [None, "gift"]
    assert [each.order.trial_note for each in store.events() if each.order] == [None, *["gift"] * 2]
    order = extended(CART, OrderAttributes(trial_note="gift"))
    for key, seen in (("", None), (CART.request_id, "gift")):  # callers without a token
        assert Viewer(Scope.PUBLIC, key, in_shop=False).view(order).trial_note == seen
    body = {"item": "new", "quantity": 1, "trial_note": "Zoë"}
    assert _send(store, "POST", "/v1/orders", body).body["trial_note"] == "Zoë"
    eventually(lambda: store.get("/v1/audit")["good"], "a good audit")


def _send(store, method, path, body):
    key = f"the-key-of-request-{abs(hash(str(body)))}"
    return store.attempt(method, path, key, body=body)[0]


def _invalid_requests(store):
    for method, path, base, name, value in (
        ("PATCH", "/v1/items/new", {}, "trial_count", -1),
        ("PATCH", "/v1/items/new", {}, "trial_flag", "no"),
        ("POST", "/v1/items", {"item": "x", "price": 1, "stock": 1}, "trial_label", "a\n"),
        ("POST", "/v1/orders", {"item": "new", "quantity": 1}, "trial_note", "\ud800"),
    ):
        response = _send(store, method, path, base | {name: value})
        assert (response.status, response.body["field"]) == (400, name)


def _openapi(schemas):
    for name in ("Item", "NewItem", "ItemChange", "BatchedItemChange", "EventItem"):
        assert schemas[name]["properties"].keys() >= SET.keys()
        assert schemas[name]["properties"]["trial_count"]["type"] == ["integer", "null"]
    for name in ("Order", "Cart", "SingleItemCart", "EventOrder"):
        assert schemas[name]["properties"]["trial_note"]["description"] == "a trial note"
    assert {"required": ["trial_note"]} in schemas["SingleItemCart"]["allOf"][0]["anyOf"]


def _commands(store, root):
    options = ("--trial-count", 3, "--no-trial-flag", f"--trial-label={SET['trial_label']}")
    added = command(root, "add-item", "cli", "--price", 1, "--stock", 5, *options, "--json")
    assert values(json.loads(added)) == SET
    assert SET["trial_label"] in command(root, "items")
    command(root, "edit-item", "cli", "--trial-count", 0, "--trial-flag", "--trial-label=")
    assert values(store.lookup("cli")) == DEFAULTS
    assert "a-note" in command(root, "buy", "cli", "--trial-note", "a-note")
    assert "a-note" in command(root, "orders")
    feed = command(root, "events")
    assert "a-note" in feed
    assert SET["trial_label"] in feed


def _export_and_import(store, root):
    target = root.with_name("export")
    command(root, "export", target)
    with (target / "order0/order_details.csv").open(encoding="utf-8-sig") as file:
        assert [row["trial_note"] for row in csv.DictReader(file)] == ["", "gift", "Zoë", "a-note"]
    file = target / "catalog0/catalog.csv"
    assert _import(root, file) == []
    store.change_items([{"item": "new", **RESETS}, {"item": "old", **SET}])
    [row] = (line for line in file.read_text().splitlines() if line.startswith("new,"))
    file.write_text(f"{file.read_text()}copy,{row.removeprefix('new,')}\n")
    assert [values(each) for each in _import(root, file)] == [SET]
    others = (line for line in file.read_text().splitlines() if line != row)
    # Without the last column, `exported`, every cell applies.
    file.write_text("".join(f"{line.rpartition(',')[0]}\n" for line in others))
    assert [values(each) for each in _import(root, file)] == [DEFAULTS]
    assert [values(store.lookup(each)) for each in ("old", "copy")] == [DEFAULTS, SET]
    store.change("new", **SET)


def _import(root, file):
    return json.loads(command(root, "import", file, "--json", "--yes"))["changes"]


def _item_files():
    items = parse_items("name,price,stock,Trial count,trial_flag\na,1,1,3,no\nb,1,1,,\n")
    assert parse_items(items_as_lines(items)) == items
    catalog = CatalogState()
    catalog.start(data_set(items, level=levels.NEWEST))
    assert [values(each) for each in catalog.inventory.all()] == [
        {"trial_count": 3, "trial_flag": False, "trial_label": ""},
        {"trial_count": 0, "trial_flag": True, "trial_label": ""},
    ]
    with pytest.raises(FileError, match="2: trial_count: 'many'"):
        parse_items("name,price,stock,trial_count\na,1,1,many\n")


def upgrade_released_store(directory):
    """A store of 0.2.0, at feature level 4."""
    unpack("92a41824-shop", directory)
    root, file = directory / "store", directory / "items.csv"
    command(root, "verify", "--all")
    with running(root) as store:
        new = {"item": "new", "price": 1, "stock": 5}
        assert _send(store, "POST", "/v1/items", new | DEFAULTS).status == 201
        before = list(store.events())
        requests = [
            ("POST", "/v1/items", new | SET | {"item": "other"}),
            ("PATCH", "/v1/items/new", {"price": 2, "trial_flag": False, "trial_count": None}),
            ("POST", "/v1/orders", {"item": "new", "quantity": 1, "trial_note": "gift"}),
        ]
        for request in requests:
            problem = _send(store, *request).body
            assert problem["type"].endswith("feature-not-enabled"), problem
            assert "level 5" in problem["detail"]
        assert list(store.events()) == before
        assert store.change_items([{"item": "new", "price": 3, **RESETS}])[0].price == 3
        assert store.place_order({"new": 1}, trial_note="").state == "confirmed"
        file.write_text(f"id,price,{','.join(SET)}\nnew,4,,true,\nimported,4,0,,\n")
        assert len(_import(root, file)) == 2
        command(root, "upgrade", "finalize", "--wait", 30)
        assert [_send(store, *request).status for request in requests] == [201, 200, 201]
    command(root, "verify", "--all")


if __name__ == "__main__":
    programs = {each.__name__: each for each in (use_everywhere, upgrade_released_store)}
    programs[sys.argv[1]](Path(sys.argv[2]))
