"""The commands and the importer with shared capacity, sale windows and replacements."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from emporium.admin.importing import item_import
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The directory of a shop whose passes use a hall."""
    root = tmp_path_factory.mktemp("conference")
    (root / "config").write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    (root / "items").write_text("sku,price,stock,uses\npass,10,9,hall:1\nhall,0,3,\n")
    options = (f"--{name}={root / name}" for name in ("data", "config", "items"))
    up = Up(*options, "--edition=shop").ready()
    launcher = Launcher.recorded(StoreFolder(root / "data"))
    assert launcher
    yield root
    up.close(list(launcher.keys().values()))


@pytest.fixture
def run(run, root):
    """Runs a command on the store, and confirms its changes."""

    def confirmed(command, *words, **options):
        yes = ["--yes"] * (command in {"add-item", "edit-item", "restock", "import"})
        return run(command, *words, *yes, **{"data": root / "data"} | options)

    return confirmed


def test_availability_counts_the_hall(run) -> None:
    """The client splits a long list into requests, and an unknown item is an error."""
    hold = json.loads(run("buy", "pass:3", "--hold", 600, "--json").out)["number"]
    assert run("availability").out.count("may return") >= 2
    run("cancel", hold)
    found = json.loads(run("availability", *["pass"] * 30, "hall", "--json").out)
    assert [(each["available"], each["price"]) for each in found] == [(3, 1000)] * 30 + [(3, 0)]
    assert "nope" in run("availability", "pass", "nope", code=1).err


def test_a_partial_refund_and_a_conditional_cancel(run) -> None:
    """A stale cancellation leaves the paid order alone."""
    first = json.loads(run("buy", "pass:3", "--json").out)["number"]
    assert "hall" in run("buy", "pass", code=1).err
    assert json.loads(run("buy", "pass:2", "--replaces", first, "--json").out)["replaces"] == first
    assert f"order {first + 1}" in run("cancel", first, code=1).err
    run("cancel", first + 1, "--if-state", "held", code=1)
    assert "replaced_by" in run("orders").out
    assert "hall:2" in run("events").out
    last = json.loads(run("events", "--json").out.splitlines()[-1])
    assert last["order"]["used"] == [{"item": "hall", "quantity": 2, "price": 0}]
    run("cancel", first + 1, "--if-state", "confirmed")


def test_a_repeated_option_adds_to_uses(run) -> None:
    """An empty value removes them."""
    run("add-item", "lunch", "--price=1", "--stock=1")
    words = ("vip", "--price=1", "--stock=1", "--uses=hall:1", "--uses=lunch:2", "--json")
    assert json.loads(run("add-item", *words).out)["uses"] == {"hall": 1, "lunch": 2}
    assert json.loads(run("edit-item", "vip", "--uses=", "--json").out)["uses"] is None


def test_an_import_succeeds_wherever_its_batches_end(
    run, root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each row depends on a later one. An export then imports without changes."""
    monkeypatch.setattr(item_import, "MAX_BATCH_ITEMS", 1)
    for rows in (
        "1,0,1,2:1,\n2,0,1,,\n3,0,1,4:1,\n4,0,1,,",
        "2,0,1,3:1,\n1,0,1,5:2,\n3,0,1,,2030-05-04T10:00:00+02:00\n5,0,1,,",
    ):
        (root / "file").write_text(f"sku,stock,price,uses,sale_starts_at\n{rows}\n")
        planned = json.loads(run("import", root / "file", "--dry-run", "--json").out)["changes"]
        applied = json.loads(run("import", root / "file", "--json").out)["changes"]
        assert len(applied) == len(planned)
    run("export", root / "out")
    exported = root / "out/catalog0/catalog.csv"
    assert "'5:2" in exported.read_text()  # a spreadsheet would read a time of day
    for path in (root / "file", exported):
        assert json.loads(run("import", path, "--json").out)["changes"] == []


@pytest.mark.parametrize("command", ["edit-item", "import"])
def test_a_late_uses_deducts_earlier_sales_once(run, root, command):
    """Sold and held units count. `--deduct` does not deduct them again."""
    room, ticket = f"{command}-room", f"{command}-ticket"
    for item, price in ((room, 0), (ticket, 1)):
        run("add-item", item, f"--price={price}", "--stock=400")
    run("buy", f"{ticket}:100")
    run("buy", f"{ticket}:37", "--hold=600")
    (root / "late").write_text(f"sku,uses\n{ticket},{room}:1\n")
    words = [str(root / "late")] if command == "import" else [ticket, f"--uses={room}:1"]
    for options in ((), ("--deduct",)):
        run(command, *words, *options)
        (item,) = json.loads(run("items", "--search", room, "--json").out)
        assert (item["stock"], item["uncounted_units"], item["deducted_units"]) == (263, None, 137)


def test_status_reports_an_overfull_hall_until_it_is_restocked(run, root):
    """Also through a frontend, whose `/v1/cluster` the web UI shows."""
    rows = json.loads(run("status", "--json").out)
    url = "http://" + next(row["address"] for row in rows if row["health"])

    def overfull():
        for where in (
            ("--url", url, "--token-file", str(root / "data/read-token")),
            ("--data", str(root / "data")),
        ):
            status = run("status", *where, data=None, code=None)
            yield "overfull" in status.out and status.code == 1

    for item, stock in (("cellar", 1), ("tasting", 2)):
        run("add-item", item, "--price=1", f"--stock={stock}")
    run("buy", "tasting:2")
    run("edit-item", "tasting", "--uses=cellar:1")
    eventually(lambda: all(overfull()), "the warning")
    run("restock", "cellar", 1)
    eventually(lambda: not any(overfull()), "the end of the warning")


def test_no_import_returns_deducted_seats(run, root):
    """Neither a repeated `--set-stock` nor an old file does. `edit-item` says how many return."""
    for item in ("attic", "course"):
        run("add-item", item, "--price=1", "--stock=200")
    run("buy", "course:87")
    for text, code in (
        *[("sku,stock,uses\nattic,200,\ncourse,113,attic:1", 0)] * 2,
        ("sku,stock\nattic,113", 0),  # as in an export
        ("sku,stock,uses\ncourse,113,", 1),
        ("sku,stock,deduct_earlier_sales\nattic,113,false", 1),
    ):
        (root / "seats").write_text(text)
        run("import", root / "seats", "--set-stock", code=code)
        assert json.loads(run("items", "--search=attic", "--json").out)[0]["stock"] == 113
    assert re.search(" 87 .*attic", run("edit-item", "course", "--uses=").err)


def follow(run, message, seats):
    """Run the command that a message advises for each room in `seats`."""
    for room, size in seats.items():
        (advice,) = re.findall(f"`emporium (edit-item {room} .*?) N --data [^`]+`", message)
        run(*advice.split(), size)


def available(run, *items):
    """The units on offer."""
    return [each["available"] for each in json.loads(run("availability", *items, "--json").out)]


def test_the_advice_after_a_swap_of_stages_leads_to_the_right_seats(run):
    """Without capacities, orders keep the stage that they leave."""
    for stage, seats, band, guests in (("big", 100, "jazz", 10), ("small", 40, "rock", 40)):
        run("add-item", stage, "--price=0", f"--stock={seats}")
        run("add-item", band, "--price=1", "--stock=500", f"--uses={stage}:1")
        order = json.loads(run("buy", f"{band}:{guests}", "--json").out)["number"]
    assert re.search(" 40 .*small", run("edit-item", "rock", "--uses=big:1").err)
    message = run("edit-item", "jazz", "--uses=small:1").err
    assert "--capacity" in run("restock", "small", "40").err
    follow(run, message, {"big": 100, "small": 40})
    assert available(run, "jazz", "rock") == [30, 60]
    run("cancel", order)
    assert available(run, "jazz", "rock") == [30, 100]


def test_a_sold_out_room_can_lose_seats(run):
    """Each command that leaves it overfull says so, and refunded seats do not sell again."""
    run("add-item", "loft", "--price=1", "--stock=17")
    order = json.loads(run("buy", "loft:17", "--json").out)["number"]
    follow(run, run("restock", "loft", -4, code=1).err, {"loft": 13})
    run("buy", "loft:15", "--replaces", order)
    assert available(run, "loft") == [0]
    assert "overfull by 3" in run("restock", "loft", "-1", "--json").err
    assert "overfull by 15" in run("edit-item", "loft", "--capacity=0").err
    assert "overfull by 15" in run("items").err
    assert "capacity 0, occupied 15" in run("events").out.splitlines()[-1]
    assert "--capacity" not in run("restock", "loft", -1, code=1).err
    assert re.findall(r"\d+", run("restock", "loft", 19).out)[-3:] == ["4", "19", "15"]


def test_a_move_between_capacities_warns_only_of_an_overfull_room(run):
    """`--deduct` is accepted, and is unnecessary."""
    for options in ((), ("--stock=1", "--capacity=1")):
        assert "--capacity" in run("add-item", "barn", "--price=0", *options, code=2).err
    run("add-item", "barn", "--capacity=9")
    table = run("add-item", "shed", "--capacity=0").out
    header, row = map(str.split, table.splitlines())
    assert (row[header.index("capacity")], row[header.index("occupied")]) == ("0", "0")
    run("add-item", "dance", "--price=1", "--stock=50", "--uses=barn:1")
    run("buy", "dance:7")
    assert re.fullmatch(
        ".*shed is overfull by 7.*\n", run("edit-item", "dance", "--uses=shed:1").err
    )
    assert not run("edit-item", "dance", "--uses=barn:1", "--deduct").err
    assert available(run, "dance") == [2]


def test_a_new_title_has_a_note_only_if_orders_would_show_it(run):
    """A hold counts as an order."""
    run("add-item", "show40", "--price=1", "--stock=5")
    assert "note" not in run("edit-item", "show40", "--title=Show 2040")
    run("buy", "show40", "--hold=600")
    assert "note" not in run("edit-item", "show40", "--title=Show 2040")
    assert "note" in run("edit-item", "show40", "--title=Show 2041")
