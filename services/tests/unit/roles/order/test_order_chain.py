"""The order leader acknowledges only sales that continue its hash chain."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import (
    FindOutcome,
    FollowLedger,
    LedgerMismatch,
    NoOutcome,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeDecided,
    TakeStock,
)
from emporium.core.contracts.messages.failures import OutcomeUnknown, Unavailable
from emporium.core.contracts.messages.order_requests import (
    FindPurchase,
    OrderRecorded,
    RecordSales,
)
from emporium.core.ledger.decisions import decided_of
from emporium.core.ledger.sales import next_chain
from emporium.core.replication import wire
from emporium.roles.order.ledger_follower import MISMATCH_RETRY_MS, RETRY_MS
from emporium.roles.order.service import RECORD_PAUSE_MS
from tests.support.fakes.fake_context import heartbeat
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.orders_bench import SALES, buy, purchase, registered
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart

KEY = "another-customer"


@pytest.fixture(params=[True, False], ids=["sold", "recorded"])
def leader(request):
    """Has acknowledged orders 1 and 2. With `sold`, order 2 is not recorded yet."""
    replica = registered(sold=request.param)
    buy(replica, 1)
    replica.wait(100)
    replica.commit()
    buy(replica, 2)
    return replica


def foreign(number):
    """A sale from a diverged ledger."""
    return replace(SALES[number - 1], request_id=KEY, chain="f" * 32)


def mismatch(replica):
    """Whether the replica reports a ledger mismatch."""
    return replica.orders.status()["ledger_mismatch"]


def look_up(replica, sale):
    """Look up a key for which the catalog returns `sale`."""
    replica.ask(FindPurchase(sale.request_id))
    replica.confirm()
    replica.hear(replica.call(FindOutcome), StockTaken(sale))


@pytest.mark.parametrize("number", [1, 2, 3, 4])
def test_a_sale_from_a_diverged_ledger_is_never_acknowledged(leader, number):
    """The sale's number is already used, is the next number, or is beyond a gap."""
    leader.ask(purchase(request_id=KEY))
    leader.hear(leader.call(TakeStock), StockTaken(foreign(number)))
    if number == 4:
        leader.page(SALES[2])
    assert leader.said().payload == OutcomeUnknown(KEY)
    assert mismatch(leader)
    leader.ask(purchase(request_id=KEY))
    assert isinstance(leader.said().payload, Unavailable)


def test_a_response_that_contradicts_a_known_row_makes_the_leader_check_the_ledger(leader):
    """The stream does not repeat that row."""
    leader.ask(purchase(request_id=KEY))
    number = leader.call(TakeStock).correlation_id
    leader.receive(TakeDecided(number, "", decided_of([StockTaken(foreign(2))])))
    assert leader.said().payload == OutcomeUnknown(KEY)
    leader.hear(leader.call(RegisterOrders), LedgerMismatch(2, "f" * 32))
    assert mismatch(leader)


def test_a_sale_beyond_a_gap_is_acknowledged_when_the_gap_closes(leader):
    """The missing sale is requested without waiting for the next renewal."""
    leader.ask(purchase(4))
    call = leader.call(TakeStock)
    leader.context.take_pushes()
    leader.hear(call, StockTaken(SALES[3]))
    leader.wait(RETRY_MS)
    assert not leader.context.said
    assert not leader.none(FollowLedger)
    leader.page(*SALES[:3])
    assert leader.said().payload == OrderRecorded(SALES[3], repeated=False)
    assert not mismatch(leader)


def test_two_different_sales_with_one_number_beyond_a_gap_are_a_ledger_mismatch(leader):
    """At most one of them can continue the chain."""
    leader.page(SALES[3])
    leader.page(foreign(4))
    assert mismatch(leader)


@pytest.mark.parametrize("earlier", SALES[:2])
def test_a_second_sale_for_one_idempotency_key_is_a_ledger_mismatch(leader, earlier):
    """Its hash is valid, but the group could record neither it nor any later sale."""
    sale = replace(SALES[2], request_id=earlier.request_id)
    leader.page(replace(sale, chain=next_chain(SALES[1].chain, sale)))
    assert mismatch(leader)


@pytest.mark.parametrize("number", [1, 2, 3])
def test_a_lookup_does_not_return_a_sale_from_a_diverged_ledger(leader, number):
    """The catalog's response is checked like any other sale."""
    look_up(leader, foreign(number))
    assert isinstance(leader.said().payload, Unavailable)
    assert mismatch(leader)


@pytest.mark.parametrize("valid", [True, False])
def test_a_lookup_at_a_follower_returns_a_sale_only_after_the_order_group_commits_that_sale(
    leader, valid
):
    """A follower cannot verify a sale beyond its own orders."""
    leader.context.leading = False
    look_up(leader, SALES[2] if valid else foreign(3))
    assert not leader.context.said
    leader.state.apply(9, wire.encode(RecordSales(tuple(SALES[:3]))))
    leader.wait(1)
    assert isinstance(leader.said().payload, Unavailable) != valid


def test_the_order_leader_reports_a_ledger_mismatch_until_the_catalog_drops_the_conflicting_sale(
    leader,
):
    """A registration alone would succeed, because the catalog has all earlier orders."""
    leader.page(foreign(3))
    for outcome in (StockTaken(foreign(3)), None, NoOutcome(KEY)):
        leader.wait(MISMATCH_RETRY_MS)
        assert leader.none(RegisterOrders)
        leader.hear(leader.call(FindOutcome), outcome)
        assert mismatch(leader)
    leader.hear(leader.call(RegisterOrders), OrdersRegistered(START))
    assert buy(leader, 3).payload == OrderRecorded(SALES[2], repeated=False)


def test_the_ledger_of_a_new_catalog_leader_is_verified_without_delaying_purchases(leader):
    """The check covers every acknowledged order and needs no new sale."""
    leader.see(heartbeat(replica=1, epoch=2))
    check = leader.call(RegisterOrders)
    assert (check.payload.watermark, check.payload.chain) == (2, SALES[1].chain)
    leader.ask(purchase(3))
    assert not leader.none(TakeStock)
    leader.hear(check, LedgerMismatch(1, SALES[0].chain))
    assert mismatch(leader)


def test_a_second_ledger_row_that_cancels_the_same_order_is_a_mismatch_and_is_not_recorded():
    """Its row continues the hash chain, and only its derived key shows the fault."""
    store = WiredShop()
    store.ask(cart(("a", 1)))
    store.ask(cancel(1))
    assert store.states() == ["cancelled"]
    ledger = store.state.ledger
    first = ledger.record(ledger.length)
    ledger.add_event(store.catalog.context.applied, first.stamp, first.change, first.request_id)
    store.wait(RECORD_PAUSE_MS)
    assert store.orders.service.status()["ledger_mismatch"]
    assert store.order_state.watermark == first.number
