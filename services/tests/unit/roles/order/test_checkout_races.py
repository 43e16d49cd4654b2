"""Checkout failures that were reported against other shop systems. Each test names its report."""

import pytest

from emporium.core.contracts.messages.shop_requests import Rejection
from tests.support.in_memory.wired_shop import WiredShop, cart, confirm, edit


@pytest.fixture(params=[True, False], ids=["sold", "recorded"])
def store(request):
    """A store in each acknowledgement mode."""
    return WiredShop(sold=request.param)


def test_cart_lines_for_the_same_item_are_summed_before_the_stock_check(store):
    """See medusajs/medusa#16502."""
    assert store.ask(cart(("a", 3), ("a", 3))) == Rejection("out_of_stock", 0, 5)
    (line,) = store.ask(cart(("a", 3), ("a", 2))).order.lines
    assert (line.quantity, store.units("a")) == (5, (0, 0))


def test_a_rejected_cart_holds_no_stock_and_creates_no_order(store):
    """See medusajs/medusa#16825."""
    _, loser = store.race(cart(("b", 1)), cart(("a", 2), ("b", 1), hold_seconds=60))
    assert loser == Rejection("out_of_stock", 1, 0)
    assert (store.units("a"), store.states()) == ((5, 0), ["confirmed"])


def test_concurrent_carts_never_allocate_more_than_the_stock(store):
    """See saleor/saleor#543."""
    replies = store.race(*(cart(("a", 2), hold_seconds=60) for _ in range(20)))
    assert replies[2:] == [Rejection("out_of_stock", 0, 1)] * 18
    assert store.units("a") == (1, 4)


def test_two_concurrent_confirmations_confirm_a_hold_once(store):
    """See saleor/saleor#12652."""
    store.ask(cart(("a", 2), hold_seconds=60))
    webhook, browser = store.race(confirm(1), confirm(1))
    assert webhook.order == browser.order
    assert [change.state for change in store.feed()[1:]] == ["held", "confirmed"]
    assert store.units("a") == (3, 0)


def test_neither_a_retry_nor_the_customers_rejected_second_cart_extends_a_hold(store):
    """See pretix/pretix#1575."""
    hold = cart(("a", 2), customer="c", hold_seconds=10)
    first = store.ask(hold)
    store.wait(9_000)
    assert store.ask(hold).order == first.order
    assert store.ask(cart(("b", 2), customer="c", hold_seconds=10)).reason == "out_of_stock"
    store.wait(1_000)
    assert (store.ask(hold).order.state, store.units("a")) == ("expired", (5, 0))


@pytest.mark.parametrize(("ms", "state", "stock"), [(999, "confirmed", 0), (1_000, "expired", 1)])
def test_a_confirmation_that_races_with_expiry_wins_only_before_the_holds_deadline(
    store, ms, state, stock
):
    """See fossasia/eventyay#1359. Both commands are proposed before either is applied."""
    store.ask(cart(("b", 1), hold_seconds=1))
    store.catalog.context.clock += ms
    store.catalog.context.now += ms
    store.orders.ask(confirm(1), "confirm")
    store.catalog.receive(*(each.message for each in store.orders.context.take_pushes()))
    store.catalog.wait(1)
    assert len(store.catalog.context.proposed) == 2
    store.run()
    assert (store.replies["confirm"].order.state, store.units("b")) == (state, (stock, 0))
    assert [change.state for change in store.feed()[1:]] == ["held", state]


def test_an_unexpired_hold_can_be_confirmed_despite_later_edits_of_its_item(store):
    """See vendurehq/vendure#3065."""
    store.ask(cart(("a", 3), customer="c", hold_seconds=60))
    store.operate(edit("a", stock=0, price=999, on_sale=False, limit_per_customer=1))
    order = store.ask(confirm(1)).order
    assert (order.state, order.lines[0].price, store.units("a")) == ("confirmed", 100, (0, 0))


def test_one_cart_submitted_from_two_tabs_creates_one_order(store):
    """See shopware/shopware#19943."""
    hold = cart(("a", 2), ("b", 1), hold_seconds=60)
    tabs = store.race(hold, hold)
    store.race(*(confirm(tab.order.number) for tab in tabs))
    assert [tab.repeated for tab in tabs] == [False, True]
    assert (store.states(), store.units("a")) == (["confirmed"], (3, 0))
