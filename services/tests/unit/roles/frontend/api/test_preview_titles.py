"""A preview's texts name items by their titles, and its other fields by their ids."""

import json
import re

import pytest

from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend

ITEMS = [
    {"item": "id-sat", "title": "Saturday", "capacity": 9},
    {"item": "id-sun", "title": "Sunday {0}", "capacity": 9},
    {"item": "id-lunch", "title": "Lunch", "price": 5, "stock": 9},
    {"item": "id-pass", "title": "Pass", "price": 9, "uses": {"id-sat": 1, "id-sun": 1}},
    {"item": "id-a", "title": "Adult", "price": 9, "uses": {"id-sat": 1}, "capacity": 2},
    {"item": "id-b", "title": "Adult", "price": 9, "uses": {"id-sun": 1, "id-lunch": 1}},
]


@pytest.fixture
def preview():
    """Previews changes in a store that has sold three passes and one ticket with a lunch."""
    client = WiredFrontend().client
    assert client.post("/v1/items", json={"items": ITEMS}, headers=OPERATOR).status_code == 201
    lines = [{"item": "id-pass", "quantity": 3}, {"item": "id-b", "quantity": 1}]
    key = {"Idempotency-Key": 16 * "k"}
    assert client.post("/v1/orders", json={"lines": lines}, headers=key).status_code == 201
    return lambda *changes: (
        client.post("/v1/item-preview", json={"change": changes}, headers=OPERATOR).json
    )


@pytest.mark.parametrize(
    ("change", "titles"),
    [
        ({"item": "id-sun", "capacity": 2}, ["Sunday {0}"]),
        ({"item": "id-sat", "capacity": 20}, ["Saturday"]),
        ({"item": "id-sat", "on_sale": False}, ["Saturday", "Pass"]),
        ({"item": "id-pass", "uses": {"id-sun": 1}}, ["Pass", "Saturday"]),
        ({"item": "id-pass", "uses": {"id-sun": 2}}, ["Saturday", "Adult"]),
        ({"item": "id-pass", "uses": {"id-sat": 1, "id-sun": 1, "id-lunch": 1}}, ["Lunch"]),
        ({"item": "id-pass", "price": 0, "title": "Weekend"}, ["Weekend"]),
        ({"item": "id-a", "uses": {"id-lunch": 1}}, ["Adult", "Saturday"]),
        ({"item": "id-a", "capacity": ""}, ["Adult"]),
        ({"item": "id-b", "uses": {"id-sun": 1}}, ["Lunch"]),
        ({"item": "id-lunch", "stock": 50}, ["Lunch"]),
    ],
)
def test_an_edit_preview_describes_effects_by_item_title_and_maps_every_id_to_its_title(
    preview, change, titles
):
    """The web UI needs no other request to show the preview without ids."""
    shown = preview(change)
    texts = " ".join(each["text"] for each in shown["effects"])
    texts = re.sub(r"Adult\W+id-[ab]", "Adult", texts)  # two items have this title
    assert "id-" not in texts and all(title in texts for title in titles)
    assert {*re.findall(r"id-\w+", json.dumps(shown))} == shown["titles"].keys()


def test_a_preview_text_adds_the_item_id_when_two_items_share_a_title(preview):
    """Otherwise two warnings of one import could not be traced to their rows."""
    [effect] = preview({"item": "id-a", "price": 0}, {"item": "id-b", "price": 8})["effects"]
    assert effect["items"] == ["id-a"]
    assert "Adult" in effect["text"] and "id-a" in effect["text"]
