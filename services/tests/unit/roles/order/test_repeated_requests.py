"""Responses stay truthful when a client or the order leader repeats a request."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import TakeDecided
from emporium.core.contracts.messages.failures import OutcomeUnknown
from emporium.core.contracts.messages.ledger_rows import LedgerRows
from emporium.core.contracts.messages.order_requests import OrderMissing, Purchase
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from emporium.roles.order.submissions import RESUBMIT_MS
from tests.support.fakes.fake_context import FakeContext, Replica, heartbeat
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, key

pytestmark = pytest.mark.parametrize("sold", [True, False], ids=["sold", "recorded"])


def purchase():
    """A plain purchase under a new key."""
    return Purchase("a", 1, "buy", key(), forwarded=False)


def elect_successor(store, sold):
    """Replace the order leader with one that has no order yet. Returns the former leader."""
    former, context = store.orders, store.orders.context
    state = OrderState()
    state.level = store.order_state.level
    successor = FakeContext(epoch=context.epoch + 1, now=context.now, clock=context.clock)
    store.orders = Replica(state, OrderService(state, sold=sold), successor)
    return former


def test_a_client_retry_at_a_new_order_leader_gets_a_reply_marked_as_repeated(sold):
    """The retry is waiting at the new leader when the sale arrives, and a later cancellation of the
    order would not have arrived yet."""
    store, request = WiredShop(sold=sold), purchase()
    assert not store.ask(request).repeated
    store.wait(1)
    elect_successor(store, sold)
    store.orders.ask(request, "retry")
    store.wait(0)
    assert store.replies["retry"].repeated


def test_an_isolated_order_leader_marks_its_reply_as_repeated_if_the_sale_predates_the_retry(sold):
    """The first attempt has timed out. Meanwhile, a successor could have cancelled the order."""
    store, request = WiredShop(sold=sold), purchase()
    store.wait(1)
    store.lost = (LedgerRows, TakeDecided)
    store.orders.ask(request, "first", within_ms=100)
    store.run()
    for replica in (store.catalog, store.orders):
        replica.wait(200)  # without a heartbeat
    store.orders.ask(request, "retry")
    store.run()
    store.lost = ()
    store.wait(1_000)
    assert isinstance(store.replies["first"], OutcomeUnknown)
    assert store.replies["retry"].repeated


def test_a_reply_is_not_marked_as_repeated_if_only_the_order_leader_retried_the_purchase(sold):
    store, request = WiredShop(sold=sold), purchase()
    store.lost = (LedgerRows, TakeDecided)
    assert store.ask(request) is None
    store.wait(1_000)
    store.lost = ()
    store.wait(1_000)
    assert not store.replies[0].repeated


def test_a_new_purchase_is_not_marked_as_repeated_after_the_catalogs_clock_goes_back(sold):
    """After a backward clock step, a restarted catalog resumes behind its last heartbeat."""
    store = WiredShop(sold=sold)
    store.wait(15_000)
    store.catalog.context.clock -= 14_000
    store.orders.see(heartbeat(epoch=2, stamp=store.catalog.context.clock))
    assert not store.ask(purchase()).repeated


@pytest.mark.parametrize("order", [1, -1], ids=["cart first", "purchase first"])
def test_a_cart_and_a_plain_purchase_with_the_same_key_place_one_order(sold, order):
    store, plain = WiredShop(sold=sold), purchase()
    requests = [replace(cart(("a", 1)), request_id=plain.request_id), plain][::order]
    assert [reply.repeated for reply in store.race(*requests)] == [False, True]
    assert store.units("a") == (4, 0)


def lose_the_response(store, request, meanwhile):
    """The response to `request`, which the order leader submits again after `meanwhile`."""
    store.lost = (TakeDecided,)
    store.orders.ask(request, "resubmitted")
    store.run()
    store.lost = ()
    store.ask(meanwhile)
    store.wait(RESUBMIT_MS)
    return store.replies["resubmitted"]


def test_a_confirmation_has_an_unknown_outcome_if_its_reply_is_lost_and_the_order_is_cancelled(
    sold,
):
    """A rejection would claim that the confirmation had no effect. A later confirmation returns the
    cancelled order."""
    store = WiredShop(sold=sold)
    store.ask(cart(("a", 1), hold_seconds=60))
    assert isinstance(lose_the_response(store, confirm(1), cancel(1)), OutcomeUnknown)
    assert [change.state for change in store.feed()[-2:]] == ["confirmed", "cancelled"]
    assert store.ask(confirm(1)).order.state == "cancelled"


def test_a_cancellation_or_a_no_op_confirmation_has_a_known_outcome_even_if_its_reply_is_lost(
    sold,
):
    """Either the outcome reports success, or no earlier attempt can have taken effect."""
    store = WiredShop(sold=sold)
    store.ask(cart(("a", 1)))
    assert lose_the_response(store, confirm(1), cancel(1)).order.state == "cancelled"
    store.ask(cart(("a", 1), hold_seconds=60))
    assert lose_the_response(store, cancel(2), confirm(2)).order.state == "cancelled"
    assert lose_the_response(store, cancel(9), confirm(2)) == OrderMissing(9)
