"""The replacement of an expired hold buys nothing that is off sale, and its key has one outcome."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import TakeConflict
from emporium.core.contracts.messages.order_requests import PurchaseConflict
from emporium.core.contracts.messages.shop_requests import Rejection
from emporium.core.contracts.rules.extended import with_extended
from emporium.core.replication.feature_levels import levels
from emporium.roles.order.submissions import RESUBMIT_MS
from tests.support.in_memory.wired_shop import WiredShop, cart, edit
from tests.unit.roles.order.test_conference import replacing, restart

LINES = ("a", 1), ("b", 1)
B_IS_OFF_SALE = Rejection("not_on_sale", 1)


@pytest.fixture(params=[5, 6, levels.NEWEST])
def shop(request):
    """Order 1 holds `LINES` for one second."""
    made = WiredShop(level=request.param)
    made.ask(cart(*LINES, hold_seconds=1))
    return made


def deliver(shop):
    """Hand the order leader's attempts to the catalog, and commit nothing."""
    pushes = shop.orders.context.take_pushes()
    shop.catalog.receive(*(each.message for each in pushes), role="order")


@pytest.mark.parametrize("is_expired", [True, False], ids=["expired", "overdue"])
def test_a_late_payment_for_an_item_that_is_off_sale_stays_rejected(shop, is_expired):
    """A retry may list its lines in another sequence. Another request needs another key."""
    shop.operate(edit("b", on_sale=False))
    if not is_expired:
        shop.catalog.service._expirer.tick = lambda _: None
    shop.wait(2_000)
    assert shop.ask(replacing(1, *LINES, named="wrong")).reason == "unknown_order"
    assert shop.ask(late := replacing(1, *LINES)) == B_IS_OFF_SALE
    shop.operate(edit("b", on_sale=True))
    assert shop.ask(late) == B_IS_OFF_SALE
    assert shop.ask(replace(late, lines=late.lines[::-1])) == Rejection("not_on_sale", 0)
    assert shop.ask(replace(late, lines=late.lines[1:])) == PurchaseConflict()
    assert shop.ask(replacing(1, *LINES)).order.number == 2


def test_an_open_hold_keeps_its_claim_to_an_item_that_is_off_sale(shop):
    """A retry after the hold's deadline gets the same order."""
    shop.operate(edit("b", on_sale=False))
    assert shop.ask(early := replacing(1, *LINES)).order.number == 2
    shop.wait(2_000)
    assert shop.ask(early).order.number == 2


def test_a_late_payment_is_stored_as_it_was_sent(shop):
    """Released log entries have exactly that fingerprint, so `apply` compares a retry with it."""
    shop.wait(2_000)
    assert shop.ask(late := replacing(1, *LINES)).order.number == 2
    assert restart(shop).known(late).order.number == 2
    assert shop.state.known(with_extended(late, require_on_sale=True)) == TakeConflict()


def test_apply_tells_a_request_with_require_on_sale_from_one_without():
    """Released log entries must keep their results."""
    shop = WiredShop()
    shop.ask(cart(*LINES))
    request = replacing(1, *LINES)
    assert shop.ask(with_extended(request, require_on_sale=True)).order.number == 2
    assert shop.state.known(request) == TakeConflict()


@pytest.mark.parametrize("on_sale", [True, False])
def test_attempts_before_and_after_the_deadline_both_get_the_order(shop, on_sale):
    """The second attempt arrives before the first is applied."""
    shop.catalog.service._expirer.tick = lambda _: None
    shop.operate(edit("b", on_sale=on_sale))
    shop.wait(900)
    shop.orders.ask(replacing(1, *LINES), "payment")
    deliver(shop)
    shop.catalog.wait(RESUBMIT_MS)
    shop.orders.wait(RESUBMIT_MS)
    deliver(shop)
    shop.catalog.commit()
    shop.catalog.commit()
    sent = [each.message for each in shop.catalog.context.take_pushes()]
    assert [each.outcome.outcomes[0].order.number for each in sent if hasattr(each, "outcome")] == [
        2,
        2,
    ]


@pytest.mark.parametrize("restock", [None, -9], ids=["closed", "edit rejected"])
def test_a_late_payment_gets_the_result_of_a_closing_edit_in_flight(shop, restock):
    shop.wait(2_000)
    shop.catalog.ask(edit("b", on_sale=False, restock=restock), "edit")
    shop.orders.ask(late := replacing(1, *LINES), "payment")
    shop.run()
    shop.wait(0)
    if restock:
        assert shop.replies["payment"].order.number == shop.state.known(late).order.number == 2
    else:
        assert shop.replies["payment"] == B_IS_OFF_SALE


def test_a_late_payment_is_rejected_if_a_closing_edit_overtakes_it(shop):
    """An edit is proposed at once, whereas other orders wait for the entry in flight."""
    shop.wait(2_000)
    for request in (cart(("a", 1)), replacing(1, *LINES)):
        shop.orders.ask(request, request.request_id)
        deliver(shop)
    shop.catalog.ask(edit("b", on_sale=False), "edit")
    shop.run()
    assert shop.replies[request.request_id].reason == "not_on_sale"
    assert shop.states() == ["expired", "confirmed"]
    assert shop.feed()[-1].items[0].on_sale is False


def test_a_rejected_late_payment_buys_nothing_if_the_sale_reopens_meanwhile(shop):
    shop.operate(edit("b", on_sale=False))
    shop.wait(2_000)
    shop.catalog.ask(edit("b", on_sale=True), "edit")
    assert shop.ask(replacing(1, *LINES)) == B_IS_OFF_SALE
    assert shop.states() == ["expired"]
