"""`GET /v1/availability`, compared with what the catalog does with an order."""

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.rules.extended import batch_of, editing
from tests.support.in_memory.wired_frontend import CACHE_MODES, WiredFrontend
from tests.support.in_memory.wired_shop import cancel, cart, confirm, edit, key


@pytest.fixture(params=CACHE_MODES)
def store(request):
    """Item `b` has 9 units, each of which uses 2 of the 5 units of `a`."""
    wired = WiredFrontend(request.param)
    wired.shop.operate(edit("b", stock=9))
    configure(wired, "b", uses=(("a", 2),))
    return wired


def configure(store, item, **attributes):
    """Set an item's attributes."""
    request = batch_of(shop.EditItems(key(), (editing(shop.ItemEdit(item), attributes),)))
    assert isinstance(store.shop.operate(request), shop.ItemsWritten)


def look(store, item="b"):
    """The availability. A second read agrees, and the catalog sells exactly that many units."""
    first, second = (store.client.get(f"/v1/availability?items={item}").json for _ in range(2))
    assert first == second
    (found,) = first["items"]
    units, stamp = found["available"], store.shop.catalog.context.clock
    rule = store.shop.state.ordering.rule

    def rejection(quantity):
        order = cart((item, quantity))
        return rule.rejection(order, rule.basket(order, stamp), "buy", sells_within_stock=False)

    assert rejection(units + 1)
    assert not units or not rejection(units)
    return units, found["reason"], found["may_return"]


def test_availability_lists_each_requested_item_once_in_request_order(store):
    for names, expected in (("b,a,b", [("b", 2, 250), ("a", 5, 100)]), ("b", [("b", 2, 250)])):
        items = store.client.get(f"/v1/availability?items={names}").json["items"]
        assert [(each["item"], each["available"], each["price"]) for each in items] == expected


def test_a_sold_out_item_is_flagged_as_possibly_returning_only_while_enough_units_are_held(store):
    """The holds are on item `a`, whose units item `b` uses."""
    assert look(store) == (2, None, False)
    store.shop.ask(cart(("a", 4), hold_seconds=60))
    assert look(store) == (0, "out_of_stock", True)
    store.shop.ask(confirm(1))
    assert look(store) == (0, "out_of_stock", False)
    store.shop.ask(cart(("a", 1), hold_seconds=60))  # too few for one unit of `b`
    assert look(store) == (0, "out_of_stock", False)
    store.shop.ask(cancel(1))
    assert look(store) == (2, None, False)


def test_an_item_stays_available_when_its_shared_capacity_item_is_not_on_sale(store):
    """A ticket uses the units of a hall, which is usually not on sale itself."""
    configure(store, "a", on_sale=False, sale_ends_at=1)
    assert (look(store, "a"), look(store)) == ((0, "not_on_sale", False), (2, None, False))


def test_a_sale_window_opens_and_closes_by_cluster_time_to_the_millisecond(store):
    """No write marks the start or the end, and the frontend's wall clock is years off."""
    now = store.shop.catalog.context.clock
    configure(store, "b", sale_starts_at=now + 60_000, sale_ends_at=now + 120_000)
    reasons = []
    for ms in (0, 59_999, 1, 30_000, 29_999, 1, 30_000):
        store.wait(ms)
        reasons.append(look(store)[1])
    assert reasons == [*["sale_not_started"] * 2, *[None] * 3, *["sale_ended"] * 2]


def test_availability_uses_the_new_leaders_cluster_time_after_a_failover(store):
    """Cluster time can jump at a failover."""
    configure(store, "b", sale_starts_at=store.shop.catalog.context.clock + 60_000)
    assert look(store)[0] == 0
    store.shop.wait(60_000)
    store.connections.heartbeat("catalog", 1, epoch=2, leading=True)
    assert look(store)[0] == 2


@pytest.mark.parametrize(
    ("store", "calls"), [("frontend", []), ("server", ["cache"])], indirect=["store"]
)
def test_a_repeated_availability_read_is_a_cache_hit_and_calls_no_replica(store, calls):
    """Availability shares its cache entries with item reads, even if there is a sale window."""
    configure(store, "b", sale_starts_at=1)
    store.client.get("/v1/availability?items=b")
    for path in ("/v1/availability?items=a,b", "/v1/items/a"):
        store.take_calls()
        assert store.client.get(path).headers["Cache-Status"].endswith("hit")
        assert store.take_calls() == calls


def test_an_item_is_not_on_sale_when_its_shared_capacity_item_is_missing(store):
    """A recovery can lose the used item."""
    inventory = store.shop.state.inventory
    inventory.edit(inventory["b"], editing(shop.ItemEdit("b"), {"uses": (("lost", 1),)}))
    assert look(store) == (0, "not_on_sale", False)


def test_an_invalid_item_list_returns_400_and_an_unknown_item_returns_404(store):
    """Neither error may look like a sold-out item."""
    for query in ("", "?items=", "?items=a,", "?items=a&items=b", "?items=a" + ",a" * 25):
        response = store.client.get(f"/v1/availability{query}")
        assert (response.status_code, response.json["field"]) == (400, "items")
    response = store.client.get("/v1/availability?items=a,nope")
    assert response.status_code == 404
    assert "nope" in response.json["detail"]
