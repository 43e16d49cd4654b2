"""What `/v1/item-preview` reads, and which bodies it accepts."""

import pytest

from emporium.core.http.server.batch_bodies import DEFAULT_BODY_BYTES
from emporium.core.replication.feature_levels import levels
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend

KEY = {"Idempotency-Key": "an-order-of-regular-tickets"}


class Store:
    """Has the room `hall`, whose seats are the items `seat0`, `seat1` and so on."""

    def __init__(self, seats, level=levels.NEWEST):
        self.frontend = WiredFrontend(level=level, body_bytes=DEFAULT_BODY_BYTES)
        hall = {"item": "hall", "price": 0, "stock": seats, "on_sale": False}
        assert self.post("/v1/items", items=[hall, *tickets("seat", seats)]).status_code == 201

    def post(self, path, **body):
        """The response to a JSON body."""
        return self.frontend.client.post(path, json=body, headers=OPERATOR)

    def preview(self, **body):
        """The response to a preview."""
        return self.post("/v1/item-preview", **body)

    def calls(self, change):
        """The number of calls to the replicas for a preview of one change."""
        self.frontend.take_calls()
        assert self.preview(change=[change]).status_code == 200
        return len(self.frontend.take_calls())


def tickets(prefix, count):
    """New items that use the hall."""
    values = {"title": "A seat in the stalls", "price": 900, "stock": 1, "uses": {"hall": 1}}
    return [{"item": f"{prefix}{number}", **values} for number in range(count)]


@pytest.mark.parametrize(
    "change",
    [
        {"item": "seat0", "price": 5},
        {"item": "seat0", "title": "A1", "topic": "stalls", "limit_per_customer": 1},
        {"item": "seat0", "on_sale": False},
        {"item": "seat0", "restock": 1},
        {"item": "hall", "title": "Main hall"},
    ],
)
def test_previewing_an_edit_that_affects_one_item_takes_as_many_replica_calls_for_300_seats_as_1(
    change,
):
    assert Store(300).calls(change) == Store(1).calls(change)


@pytest.mark.parametrize(
    "body", [{"change": [{"item": "hall", "restock": 1}]}, {"create": tickets("new", 1)}]
)
def test_a_preview_lists_the_seats_and_does_not_read_them_again(body):
    calls = []
    for store in Store(300), Store(1):
        store.frontend.take_calls()
        assert store.preview(**body).status_code == 200
        calls.append(len(store.frontend.take_calls()))
    assert calls[0] == calls[1]


@pytest.mark.parametrize(("stock", "is_outgrown"), [(10, True), (9, False)])
def test_a_stock_that_covered_its_room_counts_the_sold_tickets(stock, is_outgrown):
    """The other ticket type could sell the new seats."""
    store, ticket = Store(1), {"price": 900, "uses": {"room": 2}}
    limits = {"regular": stock, "student": 100}
    new = [{"item": name, "stock": units, **ticket} for name, units in limits.items()]
    assert (
        store.post("/v1/items", items=[{"item": "room", "capacity": 21}, *new]).status_code == 201
    )
    order = {"json": {"item": "regular", "quantity": 4}, "headers": OPERATOR | KEY}
    assert store.frontend.client.post("/v1/orders", **order).status_code == 201
    effects = store.preview(change=[{"item": "room", "capacity": 40}]).json["effects"]
    warned = [each["items"] for each in effects if each["kind"] == "limits_room"]
    assert warned == [["regular", "room"]] * is_outgrown


def test_previewing_the_removal_of_a_halls_stock_shows_every_seat_as_sold_out():
    """The batch begins with a change that needs no other seat."""
    changes = [{"item": "seat0", "price": 5}, {"item": "hall", "restock": -300}]
    available = Store(300).preview(change=changes).json["available"]
    assert {name for name, units in available.items() if units["new"] == 0} == {
        "hall",
        *(each["item"] for each in tickets("seat", 300)),
    }


def test_a_preview_accepts_batches_of_1000_creations_or_edits():
    """Both bodies exceed the usual size limit."""
    store, new = Store(1), tickets("new", 1000)
    assert len(store.preview(create=new).json["changes"]) == 1000
    assert store.post("/v1/items", items=new).status_code == 201
    edits = [{"item": each["item"], "title": 60 * "x", "restock": 1} for each in new]
    assert len(store.preview(change=edits).json["changes"]) == 1000


@pytest.mark.parametrize("level", [5, levels.NEWEST])
@pytest.mark.parametrize("name", ["hall", "seat0"])
def test_previewing_the_creation_of_an_existing_item_returns_400_and_names_the_item(level, name):
    """The write would be rejected, even if the rest of its batch is new."""
    store, goods = Store(1, level), {"price": 1, "stock": 1}
    new = [{"item": f"new{number}", **goods} for number in range(150)]
    assert store.preview(create=new).status_code == 200
    rejected = store.preview(create=[*new, {"item": name, **goods}])
    assert (rejected.status_code, rejected.json["field"]) == (400, "item")
    assert name in rejected.json["detail"]
