"""A stock covers the orders that were placed before their item began to use it."""

import json
from unittest.mock import AsyncMock
from uuid import uuid4

import pytest

from emporium import RejectedError
from emporium.roles.frontend.api.routes import item_edits
from tests.integration.selling import test_item_previews
from tests.integration.selling.test_item_previews import FUTURE, PAST
from tests.integration.selling.test_simultaneous_edits import patch

new_desk = test_item_previews.new_desk
USES = {"hall": 1, "mug": 1}
WAYS = {
    "route": lambda desk: desk.client.change("jazz", uses=USES),
    "batch": lambda desk: desk.client.change_items(
        [{"item": "mug", "price": 1}, {"item": "jazz", "uses": USES}]
    ),
    "command": lambda desk: desk.run("edit-item", "jazz", "--uses=hall mug"),
    "file": lambda desk: desk.load("id,uses\njazz,hall mug", ""),
    "export": lambda desk: desk.load(
        desk.export(jazz={"uses": "hall mug"}, mug={"title": "Cup"}), ""
    ),
}


@pytest.fixture
def desk(new_desk):
    """It has 10 mugs, and has sold 8 tickets that do not use them."""
    made = new_desk()
    made.client.buy("jazz", 8)
    return made


@pytest.mark.parametrize("way", WAYS)
def test_earlier_sales_are_deducted(desk, way):
    """The preview says so, without a warning."""
    change = {"change": [{"item": "jazz", "uses": USES}]}
    preview = desk.request("POST", "/v1/item-preview", change).json
    assert preview["available"]["mug"] == {"old": 10, "new": 2}
    assert not any(each["harmful"] for each in preview["effects"])
    WAYS[way](desk)
    assert desk.available("jazz", "mug") == [2, 2]


@pytest.mark.parametrize("is_file", [False, True])
def test_a_gift_for_new_orders_is_not_deducted(desk, is_file):
    """The request says so."""
    if is_file:
        desk.load("id,uses,deduct_earlier_sales\njazz,hall mug,\nmug,,false", "")
    else:
        gift = {"item": "mug", "deduct_earlier_sales": False}
        desk.client.change_items([{"item": "jazz", "uses": USES}, gift])
    assert desk.available("mug") == [10]


def test_a_retry_does_not_deduct_again(desk):
    """It gets the first response."""
    first = patch(desk, "/v1/items/jazz", {"uses": USES}, "first")
    desk.client.change("mug", deduct_earlier_sales=False)
    assert patch(desk, "/v1/items/jazz", {"uses": USES}, "first").json == first.json
    assert desk.available("mug") == [10]


def test_a_conditional_change_of_the_used_item_names_its_choice(desk):
    """The default would change the revision that it requires."""
    mug = {"item": "mug", "price": 1, "if_revision": desk.client.revision("mug")}
    with pytest.raises(RejectedError, match="deduct_earlier_sales"):
        desk.client.change_items([{"item": "jazz", "uses": USES}, mug])
    desk.client.change_items([{"item": "jazz", "uses": USES}, mug | {"deduct_earlier_sales": True}])
    assert desk.available("mug") == [2]


@pytest.fixture
def uncounted(desk):
    """The mugs are also a gift, which one earlier order of another ticket did not get."""
    desk.client.buy("rock", 1)
    gift = {"item": "mug", "deduct_earlier_sales": False}
    desk.client.change_items([{"item": "rock", "uses": USES}, gift])
    return desk


def test_goods_with_uncounted_units_need_a_choice(uncounted):
    """The store cannot know whether they are a gift for the next ticket too."""
    desk, change = uncounted, {"item": "jazz", "uses": USES}
    for response in (
        desk.request("PATCH", "/v1/items/jazz", {"uses": USES}),
        desk.request("PATCH", "/v1/items", {"items": [change]}),
        desk.request("POST", "/v1/item-preview", {"change": [change]}),
    ):
        assert response.status_code == 400
        assert "deduct_earlier_sales" in response.json["detail"]
    assert "--deduct" in desk.run("edit-item", "jazz", "--uses=hall mug", "--yes", code=1).err
    assert "--deduct" in desk.load("id,uses\njazz,hall mug", "--yes", code=1).err
    assert desk.client.lookup("jazz").uses == {"hall": 1}


@pytest.mark.parametrize("is_file", [False, True])
@pytest.mark.parametrize(("choice", "left"), [(True, 1), (False, 10)])
def test_the_choice_for_uncounted_units_is_followed(uncounted, is_file, choice, left):
    """It applies to the earlier orders of both tickets."""
    if is_file:
        uncounted.load(f"id,uses,deduct_earlier_sales\njazz,hall mug,\nmug,,{choice}", "")
    else:
        mug = {"item": "mug", "deduct_earlier_sales": choice}
        uncounted.client.change_items([{"item": "jazz", "uses": USES}, mug])
    assert uncounted.available("mug") == [left]


@pytest.mark.parametrize("ticket", ["jazz", "rock"])
@pytest.mark.parametrize("is_file", [False, True])
def test_the_deduct_option_turns_the_deduction_on(uncounted, is_file, ticket):
    """Also for a ticket that already uses the goods."""
    if is_file:
        uncounted.load(f"id,uses\n{ticket},hall mug", "--deduct")
    else:
        uncounted.run("edit-item", ticket, "--uses=hall mug", "--deduct")
    assert uncounted.available("mug") == [1 if ticket == "jazz" else 9]


@pytest.mark.parametrize(("cell", "left"), [("false", 10), ("", 2)])
def test_a_file_creates_the_goods_that_a_ticket_gains(desk, cell, left):
    """The preview and the store follow the row's choice."""
    rows = f"id,price,stock,uses,deduct_earlier_sales\njazz,9,,hall pin,\npin,1,10,,{cell}"
    preview = json.loads(desk.load(rows, "--json").out)["preview"]
    assert [preview["available"]["pin"]["new"]] == desk.available("pin") == [left]


def test_the_preview_of_new_goods_matches_the_two_requests(desk):
    """False is a new item's default, so only the change of `uses` can carry that choice."""
    pin = {"item": "pin", "price": 1, "stock": 10, "deduct_earlier_sales": False}
    body = {"create": [pin], "change": [{"item": "jazz", "uses": {"pin": 1}}]}
    preview = desk.request("POST", "/v1/item-preview", body).json
    desk.client.create_items(body["create"])
    desk.client.change_items(body["change"])
    assert [preview["available"]["pin"]["new"]] == desk.available("pin") == [2]


@pytest.mark.parametrize(
    ("status", "other"),
    [
        (409, {"item": "jazz", "if_revision": "0" * 32}),
        (409, {"item": "folk", "price": 1, "if_revision": "0" * 32}),
        (409, {"item": "lunch", "restock": -31}),
        (400, {"item": "studio", "stock": 1}),
        (404, {"item": "absent", "price": 1}),
        (400, {"item": "folk", "uses": {"absent": 1}}),
        (400, {"item": "folk", "uses": {"rock": 1}}),
        (400, {"item": "folk", "sale_starts_at": FUTURE, "sale_ends_at": PAST}),
    ],
)
def test_a_rejected_change_leaves_the_goods_unchanged(desk, status, other):
    """It gets the rejection that the catalog gives without a deduction."""

    def send(uses):
        changes = {"jazz": {"item": "jazz", "uses": uses}}
        changes[other["item"]] = changes.get(other["item"], {}) | other
        response = desk.request("PATCH", "/v1/items", {"items": [*changes.values()]}, uuid4().hex)
        return response.status_code, *map(response.json.get, ("reason", "line", "item", "detail"))

    assert send(USES) == send({"hall": 1})
    assert send(USES)[0] == status
    assert not desk.client.lookup("mug").deduct_earlier_sales


def test_a_change_that_becomes_valid_meanwhile_is_deducted(desk, monkeypatch):
    """The frontend expected a rejection."""
    monkeypatch.setattr(item_edits, "_will_fail", AsyncMock(return_value=True))
    desk.client.change("jazz", uses=USES)
    assert desk.available("mug") == [2]


def test_a_used_key_leaves_the_goods_unchanged(desk):
    """Another request has used it."""
    patch(desk, "/v1/items", {"items": [{"item": "folk", "price": 1}]}, "used")
    assert patch(desk, "/v1/items/jazz", {"uses": USES}, "used").status_code >= 400
    assert not desk.client.lookup("mug").deduct_earlier_sales
