"""Responses, the client and previews agree on which items are rooms."""

import pytest

from emporium.client.catalog import item_from
from emporium.core.contracts.preview.prediction import Item
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend

ITEMS = [
    {"item": "hall", "capacity": 9},
    {"item": "standing", "capacity": 9, "price": 5},
    {"item": "lunch", "price": 0, "stock": 9, "on_sale": False},
    {"item": "regular", "price": 9, "uses": {"hall": 1, "lunch": 1}},
    {"item": "student", "price": 0, "uses": {"hall": 1}, "capacity": 2},
]


@pytest.fixture
def client():
    """A store with two rooms, a free item with a stock, and a ticket with an own limit."""
    client = WiredFrontend().client
    assert client.post("/v1/items", json={"items": ITEMS}, headers=OPERATOR).status_code == 201
    return client


def test_a_room_has_a_capacity_and_uses_nothing(client):
    """Its price does not matter."""
    items = client.get("/v1/items").json["items"]
    for is_room in (
        lambda each: each.get("is_room"),
        lambda each: item_from(each).is_room,
        lambda each: Item(each).is_room,
    ):
        assert [each["item"] for each in items if is_room(each)] == ["hall", "standing"]


@pytest.mark.parametrize(
    ("item", "change", "is_room"),
    [
        ("lunch", {"capacity": 9}, True),
        ("student", {"uses": {}}, True),
        ("standing", {"uses": {"hall": 1}}, False),
        ("standing", {"capacity": ""}, False),
    ],
)
def test_the_field_follows_an_edit(client, item, change, is_room):
    """It also does for an item that was read before."""
    path = f"/v1/items/{item}"
    assert client.get(path).json.get("is_room", False) != is_room
    changed = client.patch(path, json=change, headers=OPERATOR).json
    for found in (changed, client.get(path).json):
        assert found.get("is_room") == (is_room if "capacity" in found else None)
