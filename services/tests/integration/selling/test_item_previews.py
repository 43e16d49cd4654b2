"""Commands, files and the route show one preview, and the store then does what it says."""

import json
import random
import re
from collections import Counter
from contextlib import nullcontext

import pytest

from emporium.admin.importing.item_import import ItemImport
from emporium.cli.shared import item_changes
from emporium.client.catalog import with_numbers, with_removals
from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from emporium.local.errors import LocalError
from tests.support.in_memory.staff_desk import Desk
from tests.support.sampling import sampled

PAST, FUTURE = "2001-01-01T00:00:00.000Z", "2999-01-01T00:00:00.000Z"
ROOMS, TICKETS, GOODS = ("hall", "studio"), ("jazz", "rock", "folk"), ("lunch", "mug")
ITEMS = [
    {"item": "hall", "capacity": 20},
    {"item": "studio", "capacity": 8},
    {"item": "lunch", "price": 500, "stock": 30},
    {"item": "mug", "price": 500, "stock": 10},
    {"item": "jazz", "price": 900, "uses": {"hall": 1}},
    {"item": "rock", "price": 900, "uses": {"hall": 1}, "stock": 20},
    {"item": "folk", "price": 900, "uses": {"studio": 1}, "capacity": 8},
]


@pytest.fixture
def new_desk(tmp_path, run, monkeypatch):
    """Makes a store with the `ITEMS`."""
    desks = []

    def make():
        desks.append(desk := Desk(tmp_path / "file.csv", run, monkeypatch))
        desk.client.create_items(ITEMS)
        return desk

    yield make
    for desk in desks:
        desk.client.close()


@pytest.fixture
def desk(new_desk):
    """One such store."""
    return new_desk()


def typed(field, value):
    """A value as staff type it into an option or a cell."""
    if field == "uses":
        return " ".join(f"{name}:{units}" for name, units in (value or {}).items())
    if field == "price":
        return f"{value / 100:.2f}"
    return {None: "", NO_OWN_LIMIT: "unlimited"}.get(value, str(value))


def options(change):
    """A change as the options of a command."""
    return [
        f"--{'' if value else 'no-'}on-sale"
        if field == "on_sale"
        else f"--{field.replace('_', '-')}={typed(field, value)}"
        for field, value in change.items()
        if field != "item"
    ]


def table(change):
    """A change as a file."""
    cells = (typed(field, value) for field, value in change.items())
    return f"{','.join(change).replace('item', 'id', 1)}\n{','.join(cells)}\n"


def random_change(chance, items):
    """A new item, or one or two new values for an existing item."""
    uses = [{}, *({x: n} for x in (*ROOMS, "lunch") for n in (1, 1, 2))]
    uses += [{room: 1, "lunch": 1} for room in ROOMS] + [dict.fromkeys(ROOMS, 1)]
    if chance.random() < 0.1:
        ticket = {"price": chance.choice((0, 700)), "uses": chance.choice(uses[1:])}
        kinds = ({"capacity": 9}, {"capacity": 9, "price": 0}, ticket, ticket | {"stock": 3})
        return {"item": f"new{len(items)}", "topic": "t", **chance.choice(kinds)}
    item = items[chance.choice((*ROOMS, *GOODS, *TICKETS * 2))]
    values = {
        "title": [f"Title {chance.randint(1, 99)}"],
        "price": [0, 5, 700, 900],
        "on_sale": [not item.on_sale],
        "sale_starts_at": [None, PAST, FUTURE],
    }
    fields = [chance.choice([*values])]
    if item.capacity is None:
        values["stock"] = [chance.randint(0, 30)] if not item.deducted_units else []
    values["capacity"] = [chance.randint(0, 40)] * (item.item not in GOODS)
    if item.item in TICKETS:
        values["uses"] = [each or None for each in uses if each or item.capacity != NO_OWN_LIMIT]
        values["capacity"] += [NO_OWN_LIMIT] * bool(item.uses)
    fields.append(chance.choice([name for name in [*values][4:] if values[name]] or ["price"]))
    change = {name: chance.choice(values[name]) for name in fields[chance.random() < 0.6 :]}
    change = {name: value for name, value in change.items() if value != getattr(item, name)}
    return {"item": item.item, **change} if change else random_change(chance, items)


def by_command(desk, change, is_new):
    """The printed warnings and notes."""
    command = "add-item" if is_new else "edit-item"
    output = desk.run(command, change["item"], *options(change), "--yes")
    found = re.findall(r"(?m)^(warning|note): (.*?)(?:; see `.*)?$", output)
    return sorted((label == "warning", text) for label, text in found)


def by_file(desk, change, is_new):
    """The preview. An export is needed to take seats away, and a count to set a stock."""
    cells = {field: typed(field, value) for field, value in change.items() if field != "item"}
    is_plain = is_new or change.keys() & {"stock", "capacity"}
    text = table(change) if is_plain else desk.export(**{change["item"]: cells})
    output = desk.load(text, "--json --yes" + " --set-stock" * ("stock" in change))
    return json.loads(output.out)["preview"]


def sells_exactly(desk, name, units):
    """The store accepts an order of this many units, and none of more."""
    assert desk.client.place_order({name: units + 1}).reason == "out_of_stock"
    if units:
        desk.client.cancel(desk.client.place_order({name: units}).number)


@pytest.mark.full
@pytest.mark.parametrize("seed", sampled(range(12), full=4))
def test_previews_agree_with_each_other_and_with_the_sales(new_desk, seed):
    """Three equal stores get the same orders, and the same changes in three ways."""
    chance, seen = random.Random(seed), Counter()
    route, command, file = desks = [new_desk() for _ in range(3)]
    for _ in range(45):
        cart = {chance.choice((*TICKETS, *TICKETS, *GOODS)): chance.randint(1, 3)}
        hold = chance.choice((None, 86_400))
        for desk in desks:
            desk.client.place_order(cart, hold_seconds=hold)
        before = {each.item: with_numbers(each) for each in route.client.items()}
        change = random_change(chance, before)
        name, is_new = change["item"], change["item"] not in before
        if "stock" in change and not is_new and before[name].held:
            continue  # a file's count includes the held units
        sent = [change if is_new else with_removals(change)]
        body = {"create" if is_new else "change": sent}
        preview = route.request("POST", "/v1/item-preview", body).json
        assert {each.item: with_numbers(each) for each in route.client.items()} == before
        written = route.request("POST" if is_new else "PATCH", "/v1/items", {"items": sent}).json
        if written.get("field") == "items[0].sale_starts_at":
            continue  # the window of a closed item would not stop its users
        effects = sorted((each["harmful"], each["text"]) for each in preview["effects"])
        assert by_command(command, change, is_new) == effects, change
        assert by_file(file, change, is_new) == preview, change
        seen.update(each["kind"] for each in preview["effects"])
        for desk in desks:
            item = with_numbers(desk.client.lookup(name))
            [values] = [each["values"] for each in preview["changes"] if each["item"] == name]
            assert {x: getattr(item, x) for x in values} == {x: values[x]["new"] for x in values}
            for each in desk.client.availability([*preview["available"]]):
                if each.reason in (None, "out_of_stock"):
                    sells_exactly(desk, each.item, preview["available"][each.item]["new"])
        overfull = {x["items"][0] for x in preview["effects"] if x["kind"] == "overfull"}
        for room in map(route.client.lookup, ROOMS):
            if room.uncounted_units != before[room.item].uncounted_units:
                assert (room.item in overfull) == bool(room.uncounted_units)
    assert len(seen) >= 6


@pytest.mark.parametrize(
    ("command", "kind"),
    [
        ("edit-item jazz --uses lunch", "seats_lost"),
        ("edit-item jazz --uses studio", "seats_resold"),
        ("edit-item rock --uses lunch", "rule_removed"),
        ("edit-item hall --capacity 4", "overfull"),
        ("edit-item hall --capacity= --stock 20", "units_resold"),
        ("restock hall -16", "overfull"),
        ("edit-item hall --on-sale", "free_to_order"),
        ("add-item attic --price 0 --capacity 5", "free_to_order"),
        ("add-item press --price 0 --uses hall", "free_to_order"),
        ("edit-item folk --uses hall", "limits_room"),
        ("edit-item studio --capacity 12", "limits_room"),
        ("edit-item mug --sale-starts-at=", "sale_opens"),
        ("edit-item hall --no-on-sale", "still_selling"),
        ("price mug 500", "price_jump"),
    ],
)
def test_a_harmful_edit_needs_consent(desk, command, kind, monkeypatch):
    """A script fails, and a terminal asks. With --yes, it only warns."""
    desk.client.buy("jazz", 5)
    desk.client.change("mug", sale_starts_at=FUTURE)
    kinds, show = [], item_changes.show

    def record(preview, *arguments, **options):
        kinds.extend(each.kind for each in preview.effects if each.harmful)
        show(preview, *arguments, **options)

    monkeypatch.setattr(item_changes, "show", record)
    assert "--yes" in desk.run(*command.split(), code=2).err
    with desk.terminal("no"):
        asked = desk.run(*command.split(), code=2)
        assert kind in kinds and "warning" in asked.err
        assert "warning" in desk.run(*command.split(), "--yes").err


@pytest.mark.parametrize(
    "command",
    [
        "edit-item hall --capacity 15",
        "edit-item jazz --price 12 --title Jazz --limit-per-customer 2",
        "edit-item jazz --uses hall --uses lunch:2",
        "edit-item jazz --no-on-sale",
        "edit-item rock --capacity unlimited",
        "edit-item rock --stock 5",
        "add-item attic --capacity 5",
        "add-item early --price 5 --uses hall --capacity 3",
        "add-item child --price 0 --uses hall --no-on-sale",
        "restock mug 5",
        "price mug 6",
    ],
)
def test_a_correct_edit_neither_warns_nor_asks(desk, command):
    """The sold tickets make no difference."""
    desk.client.place_order({"jazz": 5, "mug": 1})
    with desk.terminal("no"):
        assert not desk.run(*command.split()).err


@pytest.mark.parametrize("is_file", [False, True])
@pytest.mark.parametrize(
    ("meanwhile", "code"),
    [
        (lambda store: store.buy("mug", 1), 0),
        (lambda store: store.change("rock", price=100), 1),
        (lambda store: store.buy("rock", 9), 1),  # they would overfill the studio
    ],
)
def test_only_what_was_shown_is_written(desk, is_file, meanwhile, code):
    """The store changes while the user reads the question."""
    change = {"item": "rock", "price": 90_000, "uses": {"studio": 1}}
    with desk.terminal("yes", lambda: meanwhile(desk.client)):
        if is_file:
            desk.load(table(change), "", code)
        else:
            desk.run("edit-item", "rock", *options(change), code=code)
    assert (desk.client.lookup("rock").uses == {"studio": 1}) == (code == 0)


@pytest.mark.parametrize(
    ("words", "sold"), [("mug --stock 12", "mug"), ("hall --capacity 1", "jazz")]
)
def test_sales_that_increase_the_harm_stop_an_edit(desk, words, sold):
    """The user has agreed to smaller numbers."""
    desk.client.buy(sold, 2)
    with desk.terminal("yes", lambda: desk.client.buy(sold, 4)):
        desk.run("edit-item", *words.split(), code=1)


@pytest.mark.parametrize("output", ["", "--json"])
def test_a_script_imports_a_harmful_file_only_with_yes(desk, output):
    """A harmless file and a dry run need no option."""
    desk.load("id,price\nmug,6", output)
    desk.load("id,price\nmug,0", f"{output} --dry-run")
    assert "--yes" in desk.load("id,price\nlunch,7\nmug,0", output, code=2).err
    desk.load("id,price\nmug,0", f"{output} --yes")
    assert desk.client.lookup("mug").price == 0


@pytest.mark.parametrize("other", [7, 8])
def test_concurrent_counts_subtract_one_difference_once(desk, other):
    """The later import writes nothing, and fails unless the counts are equal."""
    file = reader.parse("id,stock\nmug,7", "count", ReadOptions(is_import=True))
    job = ItemImport(desk.client, file, set_stock=True)
    plan = job.plan()
    desk.load(f"id,stock\nmug,{other}")
    with nullcontext() if other == 7 else pytest.raises(LocalError, match="mug"):
        job.apply(plan, print)
    assert desk.available("mug") == [other]


def test_sales_do_not_stop_a_count(desk):
    """It is written as a difference, also for an item that earlier orders need."""
    desk.client.buy("rock", 5)
    desk.client.change("rock", uses={"hall": 1, "lunch": 1})
    desk.client.change("lunch", deduct_earlier_sales=False)
    with desk.terminal("yes", lambda: desk.client.buy("mug", 4)):
        desk.load("id,stock\nlunch,40\nmug,9")
    assert desk.available("lunch", "mug") == [40, 5]


def test_free_tickets_need_only_consent(desk):
    """The API needs none."""
    assert "press for free" in desk.run("add-item", "press", "--price=0", "--uses=hall", "--yes")
    assert "guest for free" in desk.load("id,price,uses\nguest,0,hall", "--yes")
    free = {"item": "crew", "price": 0, "uses": {"hall": 1}}
    assert desk.request("POST", "/v1/items", free).status_code == 201
    assert desk.available("press", "guest", "crew") == [20, 20, 20]


@pytest.mark.parametrize(
    ("before", "after", "warns"),
    [
        ("hall studio", "hall lunch", True),
        ("hall:4", "hall lunch:4", True),
        ("hall lunch", "hall", False),
        ("hall", "hall studio", False),
    ],
)
def test_fewer_seats_have_a_warning_before_the_first_sale(desk, before, after, warns):
    """A ticket that loses only goods has none."""
    desk.run("add-item", "pass", "--price=5", "--uses", before)
    with desk.terminal("no"):
        output = desk.run("edit-item", "pass", "--uses", after, code=2 * warns)
    assert ("warning" in output.err) == warns


def test_a_move_that_loses_a_seat_shows_both_totals(desk):
    """`studio` means one seat, so the warning must not read like that of any move."""
    desk.run("add-item", "pair", "--price=5", "--uses=hall:2")
    warning = desk.run("edit-item", "pair", "--uses=studio", "--yes").err
    assert re.search(r"\b1\b.*studio.*\b2\b.*hall", warning)


def test_an_emptied_own_limit_names_the_stock_that_remains(desk):
    """The advice lets the ticket sell the free seats."""
    desk.run("add-item", "youth", "--price=5", "--uses=hall", "--capacity=3")
    desk.client.buy("youth", 3)
    warning = desk.run("edit-item", "youth", "--capacity=", "--yes").err
    assert "stock of 0" in warning
    desk.run(*re.search("`emporium (.*)`", warning)[1].split())
    assert desk.available("youth") == [17]


def test_messages_call_a_ticket_s_capacity_its_own_limit(desk):
    """A room's is its capacity."""
    desk.client.buy("folk", 5)
    for words, code in (
        ("edit-item studio --capacity 12 --yes", 0),
        ("edit-item folk --capacity 4 --yes", 0),
        ("items", 0),
        ("edit-item jazz --uses=", 1),
        ("restock jazz 1", 1),
    ):
        assert "own limit" in desk.run(*words.split(), code=code).err, words
    assert "own limit" not in desk.run("edit-item", "studio", "--capacity=4", "--yes").err


def test_a_restock_does_not_turn_the_reserved_capacity_into_a_number(desk):
    """Nothing would then protect the ticket's `uses`."""
    key = "the-key-of-a-delivery"
    assert desk.request("PATCH", "/v1/items/jazz", {"restock": -5}, key).json["field"] == "restock"
    batch = {"items": [{"item": "mug", "restock": 1}, {"item": "jazz", "restock": 1}]}
    assert desk.request("PATCH", "/v1/items", batch, key).json["field"] == "items[1].restock"


def test_an_added_lunch_stays_goods(desk):
    """Its deliveries work, and need no warning."""
    desk.client.buy("jazz", 5)
    desk.run("edit-item", "jazz", "--uses=hall lunch")
    assert "warning" not in desk.load("id,qty\nlunch,10", "--add-stock")
    assert desk.available("lunch") == [35]


@pytest.mark.parametrize(("room", "warns"), [("hall", True), ("hall2", False)])
def test_a_new_event_in_the_old_room_has_a_warning(desk, room, warns):
    """Its tickets would take the seats of the earlier event."""
    output = desk.load(f"id,price,capacity,uses\nhall2,,20,\njazz2,9,,{room}", "--yes")
    assert ("warning" in output) == warns


def test_the_advice_lets_a_moved_show_fill_its_new_room(desk):
    """Its own limit was a copy of the old room's size."""
    desk.client.buy("folk", 8)
    warning = desk.run("edit-item", "folk", "--uses=hall", "--yes").err
    advice = re.search("`emporium (.*)`", warning)[1]
    assert desk.available("folk") == [0]
    desk.run(*advice.split())
    assert desk.available("folk") == [12]


def test_a_copied_event_warns_of_the_leftover_stock(desk):
    """A ticket type without an own limit needs no warning."""
    desk.client.place_order({"rock": 15, "jazz": 1})
    text = desk.export()
    for ticket, warns in (("rock", True), ("jazz", False)):
        rows = [row for row in text.splitlines() if row.startswith(("hall,", f"{ticket},"))]
        copies = "\n".join(rows).replace(ticket, f"{ticket}2").replace("hall", f"{ticket}-hall")
        assert ("warning" in desk.load(text + copies, "--yes")) == warns
    assert desk.available("rock2", "jazz2") == [5, 20]


@pytest.mark.parametrize("change", [{"uses": {}}, {"capacity": ""}, {"uses": {}, "capacity": ""}])
def test_no_edit_leaves_a_ticket_without_any_limit(desk, change):
    """It would sell hundreds of millions."""
    for method, path, body in (
        ("PATCH", "/v1/items/jazz", change),
        ("PATCH", "/v1/items", {"items": [{"item": "jazz", **change}]}),
        ("POST", "/v1/item-preview", {"change": [{"item": "jazz", **change}]}),
    ):
        assert desk.request(method, path, body).status_code == 400
    desk.run("edit-item", "jazz", *options(change), code=1)
    desk.load(desk.export(jazz={"uses": ""}), "", code=1)
    desk.run("edit-item", "jazz", "--uses=", "--capacity=3", "--yes")
    assert desk.available("jazz") == [3]


@pytest.mark.parametrize(
    "new",
    [
        {"price": 1},
        {"stock": 1},
        {"uses": {"hall": 1}},
        {"capacity": 5, "on_sale": True},
        {"price": 1, "capacity": NO_OWN_LIMIT},
    ],
)
def test_only_tickets_need_no_number_and_only_closed_rooms_no_price(desk, new):
    """Nothing is sold for free or without a limit by default."""
    assert desk.request("POST", "/v1/items", {"item": "new", **new}).status_code == 400


def test_staff_never_see_the_reserved_capacity(desk):
    """An unedited export imports without a change or a warning."""
    desk.client.buy("jazz", 1)
    shown = [desk.run("items"), desk.run("add-item", "kid", "--price=1", "--uses=hall")]
    shown += [desk.run("restock", "jazz", 1, code=1), desk.run("edit-item", "jazz", "--capacity=5")]
    shown += [re.sub("was-.*", "", desk.export()), desk.load(desk.export())]
    assert not re.search(r"99[89],?\d{3},?\d{3}|warning", "".join(shown))


def test_the_users_of_rooms_are_listed_once_and_in_pages(desk):
    """A move updates the list."""
    desk.client.change("rock", uses={"hall": 1, "studio": 1})
    desk.client.change("jazz", uses={"lunch": 1})
    names, after = [], ""
    while after is not None:
        page = desk.client.get(f"/v1/items?uses=hall,studio&limit=1{after and '&after=' + after}")
        names, after = names + [each["item"] for each in page["items"]], page["next"]
    assert names == ["rock", "folk"]
