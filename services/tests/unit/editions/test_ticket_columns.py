"""A file with the form's labels gives a ticket its room, own limit and sale window, or stops."""

import pytest

from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from tests.unit.editions.test_item_accounting import STAMP, TIME, rules
from tests.unit.editions.test_item_decisions import error_of, parsed, values

IMPORT = {"is_import": True}
HALL = (("hall", 1),)


@pytest.mark.parametrize("options", [{}, IMPORT])
@pytest.mark.parametrize("room", ["Room", "ROOMS", "Room id", "Room or goods", "Uses"])
@pytest.mark.parametrize("limit", ["Own limit", "own_limit", "Quota"])
def test_a_ticket_has_its_room_and_own_limit(room, limit, options):
    """The room's capacity has a column of its own."""
    text = f"Id,Price,Capacity,{room},{limit}\nhall,,30,,\nregular,20,,hall,\nearly,10,,hall,5"
    assert rules(text, "uses", strict=True, **options) == [(), HALL, HALL]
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
    assert rules(text, "capacity", strict=True, **IMPORT) == capacities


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
    assert rules(text.format("kitchen"), "uses", **options) == [()]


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
        "sku,price,stock,Room\nsofa,400,3,\nbed,300,2,",
        "sku,price,stock,Quota\na,400,3,100\nb,300,2,50",
    ],
)
def test_other_shops_use_the_same_names(text, options):
    """Their files load as before."""
    assert values(text, "stock", **options) == [3, 2]
    assert values(text, "attributes", **options) == [None, None]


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
    assert rules(text, field, strict=True) == [STAMP]


@pytest.mark.parametrize(
    ("header", "cells"),
    [("Capacity", "40"), ("Room", "hall"), ("Uses", "hall:2"), ("Type", "Tickets")],
)
def test_a_row_shows_that_it_is_a_ticket(header, cells):
    """Beside goods with a date, the column may be about discounts."""
    text = f"Id,Price,{header},Sale end date\nhall,0,,\nquiz,15,{cells},{TIME}"
    assert rules(text, "sale_ends_at") == [0, STAMP]
    assert error_of(f"{text}\nmug,9,,{TIME}").startswith("f:3: Sale end date: ")


@pytest.mark.parametrize("price", ["", "0"])
@pytest.mark.parametrize("cell", ["hall", "Main hall"])
def test_a_ticket_with_a_stock_may_name_its_room_in_any_column(price, cell):
    """It would sell beside the room's other tickets."""
    text = f"id,title,price,capacity,stock,Location\nhall,Main hall,{price},40,,\na,A,9,,40,{cell}"
    assert error_of(text).startswith("f:3: Location: ")


@pytest.mark.parametrize("row", ["kit,0,,9,no", "kit,20,9,,yes"])
def test_goods_may_name_an_item_that_is_no_room_with_a_capacity(row):
    """It is a placeholder, or an event that is sold by itself."""
    text = f"id,price,capacity,stock,on_sale,Related\n{row},\nmug,9,,40,yes,kit"
    assert values(text, "item") == ["kit", "mug"]


TICKETS = "Id,Title,Price,Capacity,Uses,{}\nhall,Great Saloon,,30,,\nearly,Early,10,{}"


@pytest.mark.parametrize(
    ("header", "cells", "field"),
    [
        *((x, ",hall,5", "capacity") for x in ("Allocation", "Max", "No. of tickets", "Seats/day")),
        *((x, ",hall,5", "capacity") for x in ("Max number", "Tier size")),
        *(("Kontingent", f",hall,{x}", "capacity") for x in ("0", "5.0", '"1,000"', "50 seats")),
        *((x, "20,,Great Saloon", "uses") for x in ("Room", "Venue", "Location")),
        *(("Room", f"20,,{x}", "uses") for x in ("HALL", "Main hall", "hal")),
        ("Venue", "20,,hall", "uses"),
        ("Available from", "5,hall,2040-03-01", "sale_starts_at"),
        ("Sale starts (CET)", "5,hall,1 March 2040", "sale_starts_at"),
        ("Verkaufsende", "5,hall,1.3.2040", "sale_ends_at"),
        ("Deadline", ",hall,3/13/2040", "sale_ends_at"),
    ],
)
def test_a_rule_in_an_unused_column_stops_the_file(header, cells, field):
    """The message names the cell, and the options that decide."""
    text = TICKETS.format(header, cells)
    message = error_of(text)
    assert message.startswith(f"f:3: {header}: ")
    assert {"capacity": "Own limit"}.get(field, field) in message.splitlines()[0]
    assert len(values(text, "item", ignored_columns=(header,))) == 2
    assert values(text, "item", skip_invalid=True) == ["hall"]


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        *((x, ",hall,5") for x in ("Sort order", "Day", "VAT %", "Minimum age", "Tickets sold")),
        *((x, ",hall,5") for x in ("Tier", "Stage", "Event no", "Event Nr.", "Event #", "#")),
        *(("Allocation", x) for x in ("7,hall,5", "unlimited,hall,5", ",hall,", ",hall,4.50")),
        *(("Room", f",hall,{x}") for x in ("Great Saloon", "hall", "First floor")),
        ("Venue", "20,,Town square"),
        ("Start date", ",hall,2040-03-01"),
    ],
)
def test_a_column_that_describes_a_ticket_stops_nothing(header, cells):
    """Such files loaded correctly in 0.6.0."""
    assert values(TICKETS.format(header, cells), "item") == ["hall", "early"]


@pytest.mark.parametrize(
    "text",
    [
        "sku,price,stock,uses,Pages\nbook,9,5,,200\nset,16,,book:2,400",
        f"sku,price,Compare at price,stock,Sale end date\na,9,12,5,{TIME}\nb,9,,5,",
        f"sku,price,stock,Available from\na,9,5,{TIME}\nb,9,5,",
    ],
)
def test_goods_are_not_taken_for_tickets(text):
    """A bundle has no own limit, and the dates are those of a discount or a delivery."""
    assert len(values(text, "item")) == 2
    assert rules(text, "sale_starts_at") == rules(text, "sale_ends_at") == [0, 0]


def test_a_room_beside_other_used_items_is_not_dropped():
    """The form of 0.6.0 had both fields."""
    text = "Id,Price,Capacity,Stock,Room,Uses\nhall,,9,,,\nlunch,5,,9,,\na,1,,,hall,lunch"
    assert error_of(text).startswith("f:4: Room: ")


@pytest.mark.parametrize("header", ["Room 2", "Second room", "Uses 2", "Other hall"])
def test_a_second_room_is_not_dropped(header):
    """The pass would oversell Sunday."""
    text = f"Id,Capacity,Price,Room,{header}\nsat,10,,,\nsun,2,,,\npass,,50,sat,sun"
    assert error_of(text).startswith(f"f:4: {header}: ")


@pytest.mark.parametrize("room", ["Room or goods", "Room", "Uses"])
def test_the_units_of_a_room_are_no_stock(room):
    """A ticket for two would take one seat. If the cell has its units, the column is the stock."""
    text = f"Id,Capacity,Price,{room},Units\nhall,10,,,\npair,,50,{{}},2"
    assert "hall:2" in error_of(text.format("hall"), **IMPORT)
    assert values(text.format("hall:2"), "stock") == [10, 2]


def test_unused_seats_may_be_those_of_one_ticket():
    """As an own limit, they would leave the pair one seat."""
    assert "hall:2" in error_of(TICKETS.format("Seats", ",hall,2"))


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
