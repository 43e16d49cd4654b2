"""A stock covers the orders that were placed before their item began to use it."""

import pytest

from emporium import RejectedError
from tests.integration.selling import test_item_previews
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
    """The choice lasts when another ticket gets the gift."""
    if is_file:
        desk.load("id,uses,deduct_earlier_sales\njazz,hall mug,\nmug,,false", "")
    else:
        gift = {"item": "mug", "deduct_earlier_sales": False}
        desk.client.change_items([{"item": "jazz", "uses": USES}, gift])
    desk.client.change("rock", uses=USES)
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
