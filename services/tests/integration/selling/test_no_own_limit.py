"""A ticket without an own limit has no stock to show."""

import json

from emporium import NO_OWN_LIMIT
from tests.integration.selling import test_item_previews

new_desk, desk = test_item_previews.new_desk, test_item_previews.desk


def test_responses_have_null_for_the_stock_and_the_capacity(desk):
    """Its hall is full."""
    desk.client.buy("folk", 3)
    desk.client.buy("jazz", 17)
    change = {"uses": {"hall": 1}, "capacity": NO_OWN_LIMIT}
    found = [
        desk.request("PATCH", "/v1/items/folk", change).json,
        desk.request("GET", "/v1/items/folk").json,
        desk.request("GET", "/v1/items?q=folk").json["items"][0],
        desk.request("GET", "/v1/sales?items=folk").json["items"][0]["item"],
        json.loads(desk.run("edit-item", "folk", "--title=Folk", "--json").out),
        desk.request("GET", "/v1/events").json["events"][-1]["item"],
    ]
    assert {(x["stock"], x["capacity"], x["occupied"]) for x in found} == {(None, None, 3)}


def test_a_change_may_send_back_the_null_capacity(desk):
    """The ticket stays without an own limit. One that has a limit still rejects null."""
    change = {"price": 2, "capacity": None}
    preview = {"change": [{"item": "jazz", **change}]}
    assert desk.request("POST", "/v1/item-preview", preview).status_code == 200
    item = desk.request("PATCH", "/v1/items/jazz", change).json
    assert (item.get("price"), item.get("stock", 0)) == (2, None)
    assert desk.request("PATCH", "/v1/items/folk", change).status_code == 400
