"""A batch of writes passes through the order leader and the catalog as a unit."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.batches import Batch, Decided, SendAlone, SubmitBatch
from emporium.core.contracts.messages.catalog_requests import TakeDecided
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.failures import (
    Malformed,
    OutcomeUnknown,
    Overloaded,
)
from emporium.core.contracts.messages.ledger_rows import LedgerRows
from emporium.core.contracts.messages.missing_orders import ORDERS_MISSING
from emporium.core.contracts.messages.order_requests import (
    OrderMissing,
    Purchase,
    PurchaseConflict,
    PurchaseRefused,
)
from emporium.core.contracts.rules.shop_limits import SMALL_LINES
from emporium.core.replication.wire import OLDEST_MESSAGE_VERSION
from emporium.roles.order.submissions import RESUBMIT_MS
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, key


def purchase(item="a", quantity=1):
    """A plain purchase under a new key."""
    return Purchase(item, quantity, "buy", key(), forwarded=False)


def outcomes(store, *writes):
    """The order leader's outcomes of one batch."""
    return store.ask(Batch(writes)).outcomes


@pytest.fixture(params=[True, False], ids=["sold", "recorded"])
def store(request):
    return WiredShop(sold=request.param)


def test_each_write_gets_its_own_outcome_from_one_log_entry(store):
    store.ask(cart(("a", 1), hold_seconds=60))
    first, entries = purchase(), len(store.catalog.log)
    sold, hold, confirmed, repeated, *rest = outcomes(
        store,
        *(first, cart(("b", 1), hold_seconds=60), confirm(1), first),
        *(replace(first, quantity=2), purchase("b"), cancel(9), purchase(quantity=0)),
    )
    assert (sold.sale.number, sold.repeated) == (2, False)
    assert (repeated.sale, repeated.repeated) == (sold.sale, True)
    assert (hold.order.state, confirmed.order.state) == ("held", "confirmed")
    assert rest[:3] == [PurchaseConflict(), PurchaseRefused("out_of_stock"), OrderMissing(9)]
    assert isinstance(rest[3], Malformed)
    assert len(store.catalog.log) == entries + 1
    assert store.orders.context.activity == ["bought book a"]


def test_a_batch_is_not_acknowledged_before_its_last_row_is_verified(store):
    store.orders.ask(Batch((purchase(), purchase())), "batch")
    store.catalog.receive(*(x.message for x in store.orders.context.take_pushes()), role="order")
    store.catalog.commit()
    sent = {type(x.message).__name__: x.message for x in store.catalog.context.take_pushes()}
    rows = sent["LedgerRows"]
    store.orders.receive(replace(rows, rows=rows.rows[:-1]), sent["TakeDecided"])
    store.orders.commit()
    assert not store.orders.context.said
    store.orders.receive(rows)
    store.orders.commit()
    assert isinstance(store.orders.context.said[0].payload, Decided)


def test_a_resent_batch_reports_each_of_its_sales_as_new_once(store):
    """Two other requests have the keys of its purchases. One of them came first."""
    earlier, shared, own = purchase(), purchase(), purchase()
    assert not store.ask(earlier).repeated
    store.lost = (TakeDecided,)
    store.orders.ask(Batch((earlier, shared, own, own)), "batch")
    store.orders.ask(shared, "other")
    store.run()
    store.lost = ()
    store.wait(RESUBMIT_MS)
    repeated = [each.repeated for each in store.replies["batch"].outcomes]
    assert repeated == [True, not store.replies["other"].repeated, False, True]
    assert store.units("a") == (2, 0)


def test_a_write_that_is_turned_away_from_a_resent_batch_has_an_unknown_outcome():
    """Its first attempt fills the catalog, and may still be committed."""
    store, writes = WiredShop(max_batched=3), (purchase(), purchase())
    store.orders.ask(Batch(writes), "batch")
    store.orders.wait(RESUBMIT_MS)
    sent = [each.message for each in store.orders.context.take_pushes()]
    store.catalog.receive(*(each for each in sent if type(each) is SubmitBatch), role="order")
    store.catalog.commit()
    pushes = store.catalog.context.pushes
    pushes.remove(next(each for each in pushes if type(each.message) is TakeDecided))
    store.run()
    assert store.replies["batch"].outcomes[1] == OutcomeUnknown(writes[1].request_id)
    assert store.units("a") == (3, 0)


def test_only_the_writes_beyond_the_limit_in_flight_are_rejected():
    store = WiredShop(max_batched=1)
    assert outcomes(store, purchase(), purchase())[1] == Overloaded()
    assert store.units("a") == (4, 0)


def test_the_cancellation_of_a_large_order_must_come_alone(store):
    """Only the catalog knows its size. Alone, it waits for its turn."""
    names = [f"i{n}" for n in range(SMALL_LINES + 1)]
    store.operate(shop.CreateItems(key(), tuple(ItemState(x, "t", "", 1, 9) for x in names)))
    store.ask(cart(*[(name, 1) for name in names]))
    turned_away, sold = outcomes(store, cancel(1), purchase())
    assert (turned_away, sold.sale.number) == (SendAlone(), 2)
    assert store.ask(cancel(1)).order.state == "cancelled"


def test_below_the_level_of_order_batches_only_one_write_is_admitted():
    store = WiredShop(level=shop.BATCH_LEVEL - 1)
    sold, turned_away = outcomes(store, purchase(), purchase())
    assert (sold.sale.number, turned_away) == (1, SendAlone())


def test_a_stopped_store_answers_retries_and_sells_nothing(store):
    first = purchase()
    store.ask(first)
    store.catalog.service._stop._order_rows = 9
    store.wait(0)
    repeated, *rest = outcomes(store, first, purchase(), cancel(1))
    assert (repeated.sale.number, repeated.repeated) == (1, True)
    assert rest == [ORDERS_MISSING] * 2
    assert store.units("a") == (4, 0)


def test_a_catalog_of_the_previous_release_gets_only_single_writes(store):
    store.orders.catalog_version = OLDEST_MESSAGE_VERSION
    store.wait(1)
    assert outcomes(store, purchase(), purchase()) == (SendAlone(), SendAlone())
    first = purchase()
    assert sorted(each.repeated for each in store.race(first, first)) == [False, True]
    store.wait(1)
    assert store.ask(first).repeated
    assert store.ask(purchase("b", 2)) == PurchaseRefused("out_of_stock")
    assert store.ask(cancel(1)).order.state == "cancelled"


def test_a_resent_request_does_not_claim_the_sale_of_a_batch_that_still_waits_for_a_row(store):
    shared = purchase()
    store.orders.ask(shared, "resent")
    store.orders.context.take_pushes()
    store.orders.ask(Batch((shared, purchase())), "batch")
    store.lost = (LedgerRows,)
    store.run()
    store.orders.wait(RESUBMIT_MS)
    store.run()
    store.lost = ()
    store.wait(RESUBMIT_MS)
    assert [store.replies["batch"].outcomes[0].repeated, store.replies["resent"].repeated] == [
        False,
        True,
    ]
