"""An item's capacity through the HTTP API."""

from itertools import product

import jsonschema
import pytest

from emporium.core.ops.random_ids import new_request_id
from emporium.editions import find_edition
from emporium.roles.frontend.api.openapi import document
from emporium.roles.frontend.monitor.audit import ItemAudit
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.in_memory.wired_shop import cancel, cart, confirm

STAFF = {"Authorization": f"Bearer {TOKEN}"}


def send(store, request, **body):
    """The JSON response to "METHOD PATH"."""
    method, path = request.split()
    headers = STAFF | ({"Idempotency-Key": new_request_id()} if "restock" in body else {})
    return store.client.open(path, method=method, json=body or None, headers=headers).json


def units(item):
    """The fields that describe a room."""
    return item.get("capacity"), item.get("occupied"), item["stock"]


@pytest.fixture
def store():
    """Order 1 holds 3 units of `a`, which have moved into a hall of 3."""
    wired = WiredFrontend("frontend")
    assert units(send(wired, "POST /v1/items", item="hall", price=0, capacity=3)) == (3, 0, 3)
    wired.shop.ask(cart(("a", 3), hold_seconds=60))
    send(wired, "PATCH /v1/items/a", uses={"hall": 1})
    return wired


def test_item_reads_lists_and_events_show_the_capacity_and_the_occupied_units(store):
    """Zero is a valid value of both fields. An item without a capacity has neither field."""
    assert units(send(store, "PATCH /v1/items/hall", capacity=0)) == (0, 3, 0)
    for occupied in (3, 0):
        listed = send(store, "GET /v1/items")["items"]
        events = [each.get("item") for each in send(store, "GET /v1/events")["events"]]
        told = [each for each in events if each and each["item"] == "hall"]
        for item in (send(store, "GET /v1/items/hall"), listed[-1], told[-1]):
            assert units(item) == (0, occupied, 0)
        assert not listed[0].keys() & {"capacity", "occupied"}
        store.shop.ask(cancel(1))
    assert units(send(store, "PATCH /v1/items/hall", restock=2)) == (2, 0, 2)
    assert units(send(store, "PATCH /v1/items/hall", capacity="", stock=7)) == (None, None, 7)


@pytest.mark.parametrize(
    ("route", "body", "field"),
    [
        ("POST /v1/items", {"item": "x", "price": 0}, "stock"),
        ("POST /v1/items", {"item": "x", "price": 0, "stock": 1, "capacity": 2}, "stock"),
        ("PATCH /v1/items/hall", {"capacity": -1}, "capacity"),
        ("PATCH /v1/items/hall", {"capacity": 9, "restock": 1}, "restock"),
        ("PATCH /v1/items/hall", {"capacity": ""}, "capacity"),
        ("PATCH /v1/items/hall", {"occupied": 0}, "occupied"),
        ("PATCH /v1/items", {"items": [{"item": "hall", "stock": 3}]}, "items[0].stock"),
    ],
)
def test_an_invalid_capacity_or_stock_returns_400_with_the_field_and_leaves_the_units_unchanged(
    store, route, body, field
):
    problem = send(store, route, **body)
    assert (problem["status"], problem["field"]) == (400, field)
    assert units(send(store, "GET /v1/items")["items"][-1]) == (3, 3, 0)


def test_a_sold_out_item_is_flagged_as_possibly_returning_only_if_releasing_holds_frees_capacity(
    store,
):
    """The hold predates the item's move into the hall, so it deducted none of the hall's stock."""

    def may_return(capacity):
        send(store, "PATCH /v1/items/hall", capacity=capacity)
        return send(store, "GET /v1/availability?items=a")["items"][0]["may_return"]

    assert [may_return(size) for size in (3, 1, 0)] == [True, True, False]
    store.shop.ask(confirm(1))
    assert not may_return(3)


@pytest.mark.parametrize(("stock", "good"), [(0, True), (1, False)])
def test_the_audit_fails_an_item_that_is_at_capacity_but_still_has_stock(stock, good):
    """The item's stock movements add up in both cases."""
    assert ItemAudit("hall", 3, stock, 3, 0, stock, capacity=3, occupied=3).good == good


@pytest.mark.parametrize("schema", ["NewItem", "ItemChange"])
def test_the_openapi_schema_and_the_route_accept_the_same_stock_and_capacity_fields(store, schema):
    schemas = document.document(find_edition("shop"))["components"]["schemas"]
    validator = jsonschema.Draft202012Validator(
        schemas[schema] | {"components": {"schemas": schemas}}
    )
    for number, values in enumerate(product(("absent", None, 1), repeat=2)):
        fields = dict(zip(("stock", "capacity"), values, strict=True))
        body = {"price": 1} | {name: value for name, value in fields.items() if value != "absent"}
        route = "POST /v1/items"
        if schema == "NewItem":
            body["item"] = f"x{number}"
        else:
            send(store, route, item=f"x{number}", price=1, stock=1)
            route = f"PATCH /v1/items/x{number}"
        assert validator.is_valid(body) == ("status" not in send(store, route, **body))
