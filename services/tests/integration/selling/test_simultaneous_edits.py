"""Of two edits that together would leave a ticket without a limit, the second is rejected."""

import pytest

from emporium import NO_OWN_LIMIT
from emporium.core.contracts.messages.failures import OutcomeUnknown
from emporium.core.contracts.messages.shop_requests import EditItems, ItemEdit
from emporium.core.contracts.rules.extended import batch_of, editing
from emporium.roles.catalog.items import item_writes
from emporium.roles.frontend.api.routes import items
from tests.integration.selling import test_item_previews
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.staff_desk import Desk

new_desk, desk = test_item_previews.new_desk, test_item_previews.desk
NO_ROOM, UNLIMITED, AS_STOCK = {"uses": {}}, {"capacity": NO_OWN_LIMIT}, {"capacity": ""}
RESTOCK = {"restock": 1}
ROUTES = pytest.mark.parametrize("is_batch", [False, True])


def edit(desk, change, is_batch, key="first"):
    """Change `folk`, a ticket with an own limit. A batch also changes a price."""
    batch = {"items": [{"item": "mug", "price": 700}, {"item": "folk", **change}]}
    path, body = ("/v1/items", batch) if is_batch else ("/v1/items/folk", change)
    return patch(desk, path, body, key)


def patch(desk, path, body, key):
    """The response to a change with this idempotency key."""
    headers = {"Authorization": f"Bearer {TOKEN}", "Idempotency-Key": key * 8}
    return desk.wired.client.patch(path, json=body, headers=headers)


def before_the_write(monkeypatch, action):
    """Run `action` between the check of the next edit and its write."""
    write = items._write

    def interrupted(*arguments, **options):
        monkeypatch.setattr(items, "_write", write)
        action()
        return write(*arguments, **options)

    monkeypatch.setattr(items, "_write", interrupted)


@ROUTES
@pytest.mark.parametrize(
    ("first", "second"),
    [
        (NO_ROOM, UNLIMITED),
        *((UNLIMITED, each) for each in (NO_ROOM, AS_STOCK, RESTOCK, NO_ROOM | RESTOCK)),
    ],
)
def test_the_later_of_two_edits_is_rejected(desk, monkeypatch, first, second, is_batch):
    """Both were checked against the same item. Nothing of its batch is written."""
    before_the_write(monkeypatch, lambda: desk.request("PATCH", "/v1/items/folk", first))
    response = edit(desk, second, is_batch)
    assert (response.status_code, response.json["reason"]) == (409, "item_changed")
    assert (desk.available("folk"), desk.client.lookup("mug").price) == ([8], 500)


def request(key, restock=None, **values):
    """A change of `folk`, as the catalog receives it."""
    return batch_of(EditItems(key, (editing(ItemEdit("folk", restock=restock), values),)))


def test_an_edit_that_is_not_applied_yet_stops_the_second(desk):
    """Both reach the leader before either is committed."""
    shop = desk.wired.shop
    edits = request("first", restock=1, uses=()), request("second", capacity=NO_OWN_LIMIT)
    assert shop.race(*edits, to=shop.catalog)[1].reason == "item_changed"
    assert desk.available("folk") == [9]


def test_a_retry_is_not_rejected_while_its_first_attempt_may_apply(desk):
    """The edit between the two attempts makes the restock invalid."""
    shop, first = desk.wired.shop, request("first", restock=1, uses=(("hall", 1),))
    replies = shop.race(first, request("second", capacity=NO_OWN_LIMIT), first, to=shop.catalog)
    assert replies[2] == OutcomeUnknown("first")


@ROUTES
@pytest.mark.parametrize("change", [NO_ROOM, UNLIMITED, AS_STOCK])
def test_orders_do_not_stop_an_edit(desk, monkeypatch, change, is_batch):
    """A purchase, a hold and its cancellation come between the check and the write."""

    def sell():
        desk.client.buy("folk", 2)
        held = desk.client.place_order({"folk": 1}, hold_seconds=600)
        desk.client.cancel(held.number, held.request_id)

    before_the_write(monkeypatch, sell)
    assert edit(desk, change, is_batch).status_code == 200
    assert desk.available("folk") == [6]


@pytest.mark.parametrize("change", [RESTOCK, NO_ROOM, {"capacity": 5}, {"uses": {"hall": 1}}])
def test_a_change_of_the_price_stops_no_edit(desk, monkeypatch, change):
    """A colleague changes the price at the same time."""
    before_the_write(monkeypatch, lambda: desk.client.change("folk", price=100))
    assert edit(desk, change, is_batch=False).status_code == 200


@ROUTES
@pytest.mark.parametrize("change", [NO_ROOM, UNLIMITED, AS_STOCK])
def test_a_retry_gets_the_first_response_and_writes_nothing(desk, change, is_batch):
    """Also after a later edit, which it must not undo, and after which it may be invalid."""
    first = edit(desk, change, is_batch)
    again = edit(desk, change, is_batch)
    assert (first.status_code, again.status_code, again.json) == (200, 200, first.json)
    assert again.headers["Idempotency-Key"] == first.headers["Idempotency-Key"]
    desk.client.change("folk", uses={"hall": 1}, capacity=NO_OWN_LIMIT)
    assert edit(desk, change, is_batch).json == first.json
    assert desk.available("folk") == [20]


def test_a_key_of_another_request_is_still_rejected(desk):
    """The other request differs in a value, in its item, or in the length of its batch."""
    folk, rock = {"item": "folk", **UNLIMITED}, {"item": "rock", **UNLIMITED}
    assert patch(desk, "/v1/items", {"items": [folk]}, "first").status_code == 200
    for other in ([folk | {"price": 1}], [rock], [folk, rock]):
        assert patch(desk, "/v1/items", {"items": other}, "first").status_code == 422


@pytest.mark.parametrize("item", ["folk", "mug"])
def test_a_key_cannot_hide_another_restock(desk, item):
    """The ledger has no amounts, so only the catalog can tell a retry from another request."""

    def restock(units):
        edits = {"folk": dict(NO_ROOM), "mug": {"price": 1}}
        edits[item]["restock"] = units
        body = {"items": [{"item": name, **each} for name, each in edits.items()]}
        return patch(desk, "/v1/items", body, "first").status_code

    assert [restock(7), restock(7), restock(-3)] == [200, 200, 422]


def test_a_batch_of_several_ledger_rows_can_be_retried(desk, monkeypatch):
    """Each item fills a row."""
    monkeypatch.setattr(item_writes, "ROW_CHARACTERS", 1)
    first, again = (edit(desk, UNLIMITED, is_batch=True) for _ in range(2))
    assert (again.status_code, again.json) == (200, first.json)


@pytest.mark.parametrize("level", [5, 6])
def test_a_store_without_capacities_still_removes_uses(tmp_path, run, monkeypatch, level):
    """A retry succeeds too."""
    desk = Desk(tmp_path / "file.csv", run, monkeypatch, level)
    with desk.client as store:
        store.create_item("hall", price=0, stock=9)
        store.create_item("folk", price=5, stock=4, uses={"hall": 1})
        assert [edit(desk, NO_ROOM, is_batch=False).status_code for _ in range(2)] == [200, 200]
        assert not store.lookup("folk").uses
