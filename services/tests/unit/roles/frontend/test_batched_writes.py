"""Orders of one pass share a batch, and each gets the response that it would get alone."""

import asyncio
from unittest.mock import AsyncMock

import pytest

from emporium.core.contracts.messages.batches import Batch, Decided, SendAlone
from emporium.core.contracts.messages.failures import OutcomeUnknown, Overloaded
from emporium.core.contracts.messages.order_requests import Purchase, PurchaseRefused
from emporium.core.http.overload.passes import IN_PASSES
from emporium.core.ops import errors
from emporium.core.ops.coroutines import use_loop
from emporium.roles.frontend.routing.purchasing import MAX_BATCH
from tests.support.fakes.fake_store import FakeStore
from tests.support.in_memory.frontend import make_frontend


class Store(FakeStore):
    """Answers batches with `responses` first."""

    def __init__(self, *responses):
        super().__init__()
        self.responses_left = list(responses)
        self.set_item("1", stock=1_000)

    def __call__(self, role, replica, payload):
        if isinstance(payload, Batch) and self.responses_left:
            return self.responses_left.pop(0)
        return super().__call__(role, replica, payload)


def order_together(shop, *items, in_turn=False):
    """The outcome or error of a purchase of each item."""

    async def order(number, item):
        purchase = Purchase(item, 1, "buy", f"key-{number}", forwarded=False)
        return (await shop.writer.order_async(purchase, in_turn=in_turn))[0]

    async def run():
        use_loop(asyncio.get_running_loop())
        IN_PASSES.set(True)
        orders = [order(*each) for each in enumerate(items)]
        return await asyncio.gather(*orders, return_exceptions=True)

    try:
        return asyncio.run(run())
    finally:
        use_loop(None)


def sizes(shop):
    """The number of writes in each call."""
    sent = [each for _, _, each in shop.connections.calls if type(each) in (Batch, Purchase)]
    return [len(getattr(each, "writes", [each])) for each in sent]


def counted(shop):
    """The sold, rejected and undecided purchases in the sales statistics."""
    shop.clock.advance(1_000)
    (second,) = shop.writer._meter.seconds()
    return second.purchases, second.refused, second.unknown


@pytest.mark.parametrize("in_turn", [False, True])
def test_each_order_gets_its_own_outcome_and_is_counted(in_turn):
    shop = make_frontend(store=Store())
    first, unknown, last = order_together(shop, "1", "absent", "1", in_turn=in_turn)
    assert (first.sale.request_id, last.sale.request_id) == ("key-0", "key-2")
    assert unknown == PurchaseRefused("unknown_item")
    assert (sizes(shop), counted(shop)) == ([3], (2, 1, 0))


def test_a_full_batch_is_followed_by_another():
    shop = make_frontend(store=Store())
    outcomes = order_together(shop, *"1" * (MAX_BATCH + 2))
    assert len({each.sale.number for each in outcomes}) == MAX_BATCH + 2
    assert sizes(shop) == [MAX_BATCH, 2]


def test_a_write_that_is_turned_away_continues_alone_unless_the_store_is_overloaded():
    shop = make_frontend(store=Store(Decided((SendAlone(), Overloaded()))))
    sold, rejected = order_together(shop, "1", "1")
    assert (sold.sale.request_id, type(rejected)) == ("key-0", errors.Overloaded)
    assert (sizes(shop), counted(shop)) == ([2, 1], (1, 0, 1))


def test_an_overload_after_a_lost_attempt_is_not_reported_as_definite():
    """The writes are sent again instead."""
    shop = make_frontend(store=Store(OutcomeUnknown(""), Decided((Overloaded(),) * 2)))
    assert {each.sale.request_id for each in order_together(shop, "1", "1")} == {"key-0", "key-1"}
    assert sizes(shop) == [2, 2, 1, 1]


def test_each_order_of_an_undecided_batch_is_unknown_under_its_own_key():
    shop = make_frontend(store=Store(*[OutcomeUnknown("")] * 100), timeout_ms=50)
    outcomes = order_together(shop, "1", "1")
    assert [(type(each), each.request_id) for each in outcomes] == [
        (errors.OutcomeUnknown, "key-0"),
        (errors.OutcomeUnknown, "key-1"),
    ]
    assert counted(shop) == (0, 0, 2)


def test_during_a_rolling_upgrade_every_write_is_sent_alone():
    shop = make_frontend(store=Store(), has_older_peers=lambda: True)
    assert {each.sale.number for each in order_together(shop, "1", "1")} == {1, 2}
    assert (sizes(shop), counted(shop)) == ([1, 1], (2, 0, 0))


def test_a_write_that_has_waited_long_does_not_shorten_the_timeout_of_others():
    shop, waits = make_frontend(store=Store()), iter([4_000.0, 0.0, 0.0])
    shop.writer._gate = AsyncMock(
        **{"__aenter__.side_effect": waits, "__aexit__.return_value": None}
    )
    order_together(shop, "1", "1", "1")
    assert sizes(shop) == [1, 2]
