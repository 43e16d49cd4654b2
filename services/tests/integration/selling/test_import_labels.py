"""An import with the form's labels gives tickets their rules, and takes none away."""

import pytest

from tests.support.in_memory.staff_desk import Desk

pytestmark = pytest.mark.full
ITEMS = """sku,title,price,stock,capacity,uses
sat,"Hall, Saturday",,,40,
sun,"Hall, Sunday",,,40,
lunch,Lunch,8,200,,
day,Day,30,,,sat
family,Family,90,,,sat:4 lunch:4
weekend,Weekend,50,,,sat sun"""


@pytest.fixture
def desk(tmp_path, run, monkeypatch):
    """Two rooms, goods and three tickets."""
    desk = Desk(tmp_path / "file", run, monkeypatch)
    with desk.client:
        desk.load(ITEMS, "")
        yield desk


def test_tickets_share_a_room_of_the_store(desk):
    """Each has a capacity as large as the room."""
    desk.load("Id,Room,Price,Capacity\nadult,sun,20,40\nchild,sun,10,40", "")
    assert desk.client.place_order({"adult": 30}).number
    assert desk.available("adult", "child") == [10, 10]


@pytest.mark.parametrize("label", ["Own limit", "Quota"])
def test_a_new_or_existing_ticket_gets_its_own_limit(desk, label):
    """The existing ticket keeps its room."""
    desk.load(f"id,price,uses,{label}\nstudent,10,sat,3", "")
    desk.load(f"id,{label}\nday,5", "")
    assert desk.available("student", "day") == [3, 5]
    assert desk.client.lookup("day").uses == {"sat": 1}


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("Capacity,Room", '40,"Hall, Sunday"'),
        ("Stock,Room", "40,Sun"),
        ("Stock,Venue", "40,sun"),
        ("Capacity,Location", "40,sun"),
        ("Stock,Location", "40,sun"),
        ("Uses,Room", "lunch,sun"),
        ("Uses,Allocation", "sun,5"),
        ("Uses,Available from", "sun,2040-03-01"),
    ],
)
def test_a_new_ticket_that_may_lose_a_rule_stops_the_import(desk, header, cells):
    """Nothing is written, not even the valid row."""
    output = desk.load(f"id,price,{header}\nadult,20,{cells}\nlunch,9,,", "", code=1)
    assert header.partition(",")[2] in output.err


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("id,price,Room\nfamily,95,sat\nday,31,sat", ""),
        ("id,price,Quota\nlunch,9,500", ""),
        ("id,Counted,Room\nlunch,200,sat", "--set-stock"),
    ],
)
def test_a_list_that_only_mentions_a_rule_changes_none(desk, text, options):
    """It repeats a room, or is about goods."""

    def rules():
        return {x.item: (x.uses, x.capacity) for x in desk.client.items() if x.uses or x.capacity}

    before = rules()
    desk.load(text, options)
    assert rules() == before


@pytest.mark.parametrize("row", ["family,sun", "family,sun:4", "weekend,sat", "family,"])
def test_a_room_column_takes_nothing_else_from_a_ticket(desk, row):
    """It could not list the ticket's lunch, and may have been meant for only one room."""
    assert ":2: Room: " in desk.load(f"id,Room\n{row}\nlunch,sun", "", code=1).err


def test_only_the_store_knows_that_a_row_is_a_ticket(desk):
    """The date of goods may be the end of a discount."""
    day, lunch = (f"\n{x},9,2040-03-01T10:00Z" for x in ("day", "lunch"))
    header = "id,price,Sale end date"
    assert "Sale end date" in desk.load(header + day + lunch, "", code=1).err
    desk.load(header + day, "")
    desk.load(header + lunch, "", code=1)
    assert [bool(desk.client.lookup(x).sale_ends_at) for x in ("day", "lunch")] == [True, False]


def test_a_room_column_moves_a_ticket(desk):
    """Under the name `uses`, it may also take less."""
    desk.load("id,Room\nday,sun", "")
    desk.load("id,Room\nweekend,sat", "--column uses=Room --yes")
    assert [desk.client.lookup(x).uses for x in ("day", "weekend")] == [{"sun": 1}, {"sat": 1}]
