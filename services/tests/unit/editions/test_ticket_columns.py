"""A file with the form's labels gives a ticket its room, own limit and sale window, or stops."""

import pytest

from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from tests.unit.editions.test_item_accounting import STAMP, TIME, rules
from tests.unit.editions.test_item_decisions import error_of, ignoring, parsed, values

IMPORT = {"is_import": True}
HALL = (("hall", 1),)


@pytest.mark.parametrize("options", [{}, IMPORT])
@pytest.mark.parametrize("room", ["Room", "ROOMS", "Room id", "Room or goods", "Uses"])
@pytest.mark.parametrize("limit", ["Own limit", "own_limit", "Quota"])
def test_a_ticket_has_its_room_and_own_limit(room, limit, options):
    """The room's capacity has a column of its own."""
    text = f"Id,Price,Capacity,{room},{limit}\nhall,,30,,\nregular,20,,hall,\nearly,10,,hall,5"
    assert rules(text, "uses", **options) == [(), HALL, HALL]
    assert rules(text, "capacity", **options) == [30, NO_OWN_LIMIT, 5]


@pytest.mark.parametrize(
    ("text", "capacities"),
    [
        ("Id,Price,Room,Own limit\na,1,hall,5\nb,1,hall,0", [5, 0]),
        ("Id,Price,Stock,Uses,Quota\na,1,,hall:1,5\nmug,1,9,,", [5, None]),
        ("Id,Own limit\na,5\nb,unlimited", [5, NO_OWN_LIMIT]),
        ("Id,Quota,Price,Room,Capacity\na,5,1,hall\nhall,,,,9", [5, 9]),
        ("Id,Price,Capacity,Room,Own limit\na,1,5,hall,5\nb,1,7,hall,-", [5, 7]),
    ],
)
def test_an_own_limit_needs_no_other_column(text, capacities):
    """The room may be in the store."""
    assert rules(text, "capacity", **IMPORT) == capacities


@pytest.mark.parametrize(
    ("text", "start"),
    [
        ("Id,Price,Capacity,Room,Own limit\na,1,40,hall,5", "f:2: Own limit: "),
        ("Id,Price,Capacity,Room,Own limit\na,1,,hall,five", "f:2: Own limit: "),
        ("Id,Price,Stock,Room,Own limit\na,1,40,hall,5", "f:2: Own limit: "),
        ("Id,Price,Stock,Own limit\na,1,40,5", "f:1: "),
        ("Id,Price,Room,Own limit,Quota\na,1,hall,5,6", "f:1: "),
    ],
)
def test_an_own_limit_that_cannot_apply_stops_the_file(text, start):
    """Nothing chooses between two numbers."""
    assert error_of(text, **IMPORT).startswith(start)
    assert "Own limit" in error_of(text, **IMPORT)


def test_a_room_may_have_a_price_and_a_stock():
    """It has no capacity below feature level 7."""
    text = "id,price,stock,Room\nhall,20,90,\nstudent-ticket,9,30,hall"
    assert rules(text, "uses") == [(), HALL]


def test_a_room_of_the_store_is_read():
    """Only the store knows that `sun` is a room, and `kitchen` is not."""
    stored = parsed("id,price,stock,capacity\nsun,,,40\nkitchen,900,3,").items
    text, options = "Id,Room,Price,Capacity\na,{},20,40", IMPORT | {"stored_items": lambda: stored}
    assert rules(text.format("sun"), "uses", **options) == [(("sun", 1),)]
    assert "Room" in error_of(text.format("kitchen"), **options)


@pytest.mark.parametrize("options", [{}, IMPORT])
@pytest.mark.parametrize(
    "text",
    [
        "sku,price,stock,Room\nsofa,400,3,Living room\nbed,300,2,bedroom",
        "Name,price,stock,Room\nKitchen,4000,3,Showroom\nStool,30,2,Kitchen",
        "sku,price,stock,Room\nkitchen,4000,3,showroom\nstool,30,2,kitchen",
        "sku,price,stock,Room\nkitchen,4000,3,\ntap,30,2,kitchen",
        "id,price,stock,Room\n1,400,3,2\n2,300,2,1",
        f"sku,price,stock,Registration end date\ncar,900,3,{TIME}\nvan,900,2,",
        f"sku,price,stock,Sale end date\nmug,9,3,{TIME}\nticket-roll,9,2,",
        f"sku,price,stock,Capacity,Sale end date\nmug,9,3,300,{TIME}\njug,9,2,900,",
        "sku,price,stock,First sale from\nmug,9,3,2024-01-05\njug,9,2,",
        "sku,price,stock,Quota\na,400,3,100\nb,300,2,50",
    ],
)
def test_other_shops_use_the_same_names(text, options):
    """Such a column is not read as a rule unless the user says so."""
    items = ignoring(text, **options).items
    assert [(each.stock, each.attributes) for each in items] == [(3, None), (2, None)]


@pytest.mark.parametrize(
    ("field", "header"),
    [
        *(("sale_starts_at", x) for x in ("Sale start date", "Sales Start Time", "Start of sale")),
        *(("sale_starts_at", x) for x in ("On sale from", "Ticket sales open", "Booking opens")),
        *(("sale_ends_at", x) for x in ("Sale end date", "Sales close", "On sale until")),
    ],
)
def test_a_sale_window_has_several_names(field, header):
    """Each says that it is about the sale."""
    text = f"Ticket,Price,Quantity,{header}\nquiz,15,40,{TIME}"
    assert rules(text, field) == [STAMP]


@pytest.mark.parametrize(
    ("header", "cells"),
    [("Capacity", "40"), ("Room", "hall"), ("Uses", "hall:2"), ("Type", "Tickets")],
)
def test_a_row_shows_that_it_is_a_ticket(header, cells):
    """Beside goods with a date, the column may be about discounts."""
    text = f"Id,Price,{header},Sale end date\nhall,0,,\nquiz,15,{cells},{TIME}"
    assert rules(text, "sale_ends_at") == [0, STAMP]
    assert "Sale end date" in error_of(f"{text}\nmug,9,,{TIME}")


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        *((x, ",hall,5") for x in ("Allocation", "Max", "No. of tickets", "Number", "Total", "#")),
        *((x, "20,,Great Saloon") for x in ("Room", "Venue", "Location")),
        *((x, "5,hall,2040-03-01") for x in ("Available from", "Sale starts (CET)", "Deadline")),
    ],
)
def test_a_rule_in_an_unused_column_stops_the_file(header, cells):
    """The ticket would sell without its own limit, its room or its sale window."""
    text = f"Id,Title,Price,Capacity,Uses,{header}\nhall,Great Saloon,,30,,\nearly,Early,10,{cells}"
    assert header in error_of(text, skip_invalid=True)
    assert len(ignoring(text).items) == 2


def test_a_room_beside_other_used_items_is_not_dropped():
    """The form of 0.6.0 had both fields."""
    text = "Id,Price,Capacity,Stock,Room,Uses\nhall,,9,,,\nlunch,5,,9,,\na,1,,,hall,lunch"
    assert "--ignore-column Room" in error_of(text)


@pytest.mark.parametrize("header", ["Room 2", "Second room", "Uses 2", "Other hall"])
def test_a_second_room_is_not_dropped(header):
    """The pass would oversell Sunday."""
    text = f"Id,Capacity,Price,Room,{header}\nsat,10,,,\nsun,2,,,\npass,,50,sat,sun"
    assert header in error_of(text)


@pytest.mark.parametrize("room", ["Room or goods", "Room", "Uses"])
def test_the_units_of_a_room_are_no_stock(room):
    """A ticket for two would take one seat. If the cell has its units, the column is the stock."""
    text = f"Id,Capacity,Price,{room},Units\nhall,10,,,\npair,,50,{{}},2"
    assert "hall:2" in error_of(text.format("hall"), **IMPORT)
    assert values(text.format("hall:2"), "stock") == [10, 2]


@pytest.mark.parametrize("options", [{}, IMPORT])
def test_the_title_of_a_room_leads_to_its_id(options):
    """Ignoring the column would oversell the room."""
    text = "Id,Title,Capacity,Price,Room,Own limit\nh1,Big hall,10,,,\na,A,,25,Big hall,3"
    message = error_of(text, **options)
    assert message.startswith("f:3: Room: ")
    assert "h1" in message


@pytest.mark.parametrize("total", ["Total,30,90,,5", "Total,30,90,,", "Total,30,,,5"])
def test_a_totals_row_sums_each_column_by_itself(total):
    """The own limits are no part of the sum of the capacities."""
    text = f"Id,Price,Capacity,Room,Own limit\nhall,,90,,\na,20,,hall,\nb,10,,hall,5\n{total}"
    assert values(text, "item") == ["hall", "a", "b"]
