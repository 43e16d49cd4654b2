"""A room's sale window does not stop its tickets, so a window without any effect is rejected."""

import pytest

from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.wired_frontend import WiredFrontend

START, END = {"sale_starts_at": "2040-03-01T10:00:00Z"}, {"sale_ends_at": "2041-03-01T10:00:00Z"}
HALL = {"item": "hall", "capacity": 10}
SEAT = {"item": "seat", "price": 4500, "uses": {"hall": 1}}
CLOSED = {"price": 100, "on_sale": False}


def store_with(*items):
    """A function that writes a batch of items, and returns the rejected field or None."""
    client = WiredFrontend().client

    def write(method, *items, **headers):
        response = client.open(
            "/v1/items", method=method, json={"items": items}, headers=OPERATOR | headers
        )
        assert response.status_code in (200, 201, 400), response.json
        return response.json.get("field")

    assert not (items and write("POST", *items))
    write.client = client
    return write


@pytest.mark.parametrize("window", [START, END])
@pytest.mark.parametrize(
    "items",
    [
        [HALL, SEAT],
        [HALL],
        [HALL | CLOSED, SEAT | CLOSED],
        [{"item": "hall", "stock": 10} | CLOSED, SEAT],
        [HALL, SEAT | START | END, SEAT | {"item": "box"}],
    ],
    ids=["room", "no tickets yet", "closed ticket", "stock", "one ticket lacks it"],
)
def test_a_window_that_stops_no_ticket_is_rejected(items, window):
    [name], write = window, store_with()
    assert write("POST", items[0] | window, *items[1:]) == f"items[0].{name}"
    assert not write("POST", *items)
    assert write("PATCH", {"item": "hall"} | window) == f"items[0].{name}"
    problem = write.client.patch("/v1/items/hall", json=window, headers=OPERATOR).json
    assert (problem["status"], problem["field"]) == (400, name)
    assert not write.client.get("/v1/items/hall", headers=OPERATOR).json.get(name)


@pytest.mark.parametrize(
    ("items", "changes"),
    [
        ([HALL | {"price": 100}, SEAT], [START]),
        ([HALL, SEAT], [START | {"price": 100, "on_sale": True}]),
        ([HALL | CLOSED], [START]),
        ([HALL, SEAT | {"sale_starts_at": "2040-03-01T10:00:00-01:00"}], [START]),
        ([HALL, SEAT], [START | END, {"item": "seat"} | START | END]),
        ([HALL, SEAT], [{"sale_starts_at": ""}]),
    ],
    ids=["direct sale", "opened", "opened later", "later tickets", "same batch", "removal"],
)
def test_a_window_that_applies_or_that_the_tickets_share_is_accepted(items, changes):
    assert not store_with(*items)("PATCH", *({"item": "hall"} | each for each in changes))


def test_a_stored_window_blocks_neither_a_retry_nor_a_change_that_repeats_it():
    write, key = store_with(HALL, SEAT | START), {"Idempotency-Key": "k" * 16}
    assert not write("PATCH", {"item": "hall"} | START, **key)
    assert not write("PATCH", {"item": "seat", "sale_starts_at": ""})
    assert not write("PATCH", {"item": "hall", "title": "Hall"} | START)
    assert not write("PATCH", {"item": "hall", "sale_starts_at": ""})
    assert not write("PATCH", {"item": "hall"} | START, **key)
