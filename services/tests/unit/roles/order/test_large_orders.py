"""Large orders cost a bounded amount of work, which these tests count instead of timing."""

from unittest import mock

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.contracts.rules import shop_limits
from emporium.core.ledger import order_book, sales
from emporium.roles.order.service import RECORD_PAUSE_MS
from emporium.roles.order.submissions import MAX_LINES_IN_FLIGHT, RESUBMIT_MS
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, edit, key
from tests.support.sampling import sampled

LINES = [(f"i{n}", 1) for n in range(shop_limits.MAX_LINES)]


@pytest.fixture
def store():
    """Each item is limited to three units per customer."""
    wired = WiredShop()
    items = tuple(ItemState(name, "t", "", 1, 99, limit_per_customer=3) for name, _ in LINES)
    wired.operate(shop.CreateItems(key(), items))
    return wired


@pytest.mark.full
def test_cancellations_of_large_orders_count_toward_the_limit_of_lines_in_flight(store):
    """The first cancellation beyond the limit is rejected before it reaches the catalog."""
    admitted = 1 + MAX_LINES_IN_FLIGHT // len(LINES)
    for number in range(admitted + 1):
        store.ask(cart(*LINES, customer=f"c{number}"))
    store.wait(RECORD_PAUSE_MS)
    *replies, last = store.race(*(cancel(number + 1) for number in range(admitted + 1)))
    assert {reply.order.state for reply in replies} == {"cancelled"}
    assert isinstance(last, Overloaded)


def _submitted(store):
    pushes = store.orders.context.take_pushes()
    return [write for each in pushes for write in getattr(each.message, "writes", ())]


def test_only_one_large_order_is_sent_to_the_catalog_at_a_time_and_small_orders_overtake(store):
    """An order that times out in the queue is rejected without reaching the catalog."""
    first, second, small = cart(*LINES), cart(*LINES), cart(("a", 1))
    for name, request in enumerate((first, second, small)):
        store.orders.ask(request, name)
    assert _submitted(store) == [first, small]
    store.orders.wait(2_001)
    assert [(each.correlation_id, each.payload) for each in store.orders.context.take_said()] == [
        (1, Overloaded())
    ]
    assert second not in _submitted(store)


def test_resubmissions_of_a_large_order_back_off(store):
    """A catalog that is behind must not get a copy of every cart twice a second."""
    store.orders.ask(cart(*LINES[:20]), "cart")
    sent = []
    for _ in range(7):
        sent.append(len(_submitted(store)))
        store.orders.wait(RESUBMIT_MS + 20)
    assert sent == [1, 1, 0, 1, 0, 0, 0]


@pytest.mark.parametrize("cached", sampled([0, order_book.CACHED_UNITS]))
def test_the_customer_limit_check_needs_no_index_lookup_if_the_customers_units_are_cached(
    store, monkeypatch, cached
):
    """The limit holds with and without the cache."""
    monkeypatch.setattr(order_book, "CACHED_UNITS", cached)
    store.ask(cart(*LINES, customer="c"))
    rows = store.state.rows
    with mock.patch.object(rows, "matching_numbers", wraps=rows.matching_numbers) as lookups:
        assert store.ask(cart(("i0", 2), *LINES[1:], customer="c")).order.number == 2
        assert store.ask(cart(*LINES, customer="c")).reason == "customer_limit"
        store.ask(cancel(1))
        assert store.ask(cart(*LINES, customer="c")).order.number == 3
    assert bool(lookups.call_count) != bool(cached)


def test_listing_orders_decodes_only_the_order_rows(store):
    """Item batches between the orders may be far larger than the orders."""
    for price in range(4):
        store.operate(edit("a", price=price))
        store.ask(cart(("a", 1)))
    with mock.patch.object(sales, "decode_row", wraps=sales.decode_row) as decoded:
        orders, _ = store.state.ordering.book.page(0, 10)
    assert [order.price for order in orders] == [0, 1, 2, 3]
    assert decoded.call_count == len(orders)
