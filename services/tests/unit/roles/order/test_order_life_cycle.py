"""Carts, holds, cancellations and item writes through both leaders."""

import pytest
from msgspec.structs import replace

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import ChangeItem, TakeConflict, TakeDecided
from emporium.core.contracts.messages.events import EVENTS_LEVEL, ItemState
from emporium.core.contracts.messages.ledger_rows import LedgerRows
from emporium.core.contracts.messages.order_requests import (
    FindPurchase,
    OrderMissing,
    OrdersSince,
    Purchase,
    PurchaseConflict,
    ReadOrder,
)
from emporium.core.contracts.messages.shop_requests import Rejection
from emporium.core.contracts.rules import shop_limits
from emporium.core.ledger.event_keys import of_customer
from emporium.core.replication import wire
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.rows import Rows
from emporium.core.storage.journal import Journal
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.service import RECORD_PAUSE_MS
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key


@pytest.fixture
def store():
    """A store at the level of events."""
    return WiredShop()


def purchase(item="a", quantity=1, side="buy"):
    """An order in the one-line form."""
    return Purchase(item, quantity, side, key(), forwarded=False)


@pytest.mark.parametrize("seconds", [0, 1])
def test_cancelling_returns_the_stock_once(store, seconds):
    """Neither a second cancellation nor the hold's deadline releases it again."""
    placed = cart(("a", 2), ("b", 1), hold_seconds=seconds)
    store.ask(placed)
    replies = store.race(cancel(1), cancel(1), confirm(1))
    store.wait(2_000)
    assert {reply.order.state for reply in (*replies, store.ask(placed))} == {"cancelled"}
    assert (store.units("a"), store.units("b")) == ((5, 0), (1, 0))
    assert store.catalog.service.status()["orders_cancelled"] == 1


def test_cancelling_leaves_a_sell_order_confirmed_and_reports_an_unknown_order_as_missing(store):
    """The units of a sale back may have been bought again."""
    store.ask(purchase(side="sell"))
    assert (store.ask(cancel(1)).order.state, store.units("a")) == ("confirmed", (6, 0))
    assert store.ask(cancel(2)) == OrderMissing(2)


@pytest.mark.parametrize("customers", ["c", "cde"])
def test_the_limit_check_of_a_new_customer_needs_one_index_lookup(store, monkeypatch, customers):
    """The lookup covers items with and without a limit, for a single cart and for a batch."""
    store.operate(edit("a", limit_per_customer=2))
    store.operate(edit("b", restock=2))
    asked = []
    monkeypatch.setattr(Rows, "matching_numbers", lambda _, key, **__: asked.append(key) or ())
    replies = store.race(*(cart(("a", 1), ("b", 1), customer=each) for each in customers))
    assert [reply.order.customer for reply in replies] == list(customers)
    assert asked == [of_customer(each) for each in customers]


def test_the_customer_limit_counts_held_units_and_earlier_orders(store):
    """Released units stop counting, and omitting the customer does not bypass the limit."""
    store.ask(cart(("a", 1), customer="c"))
    store.operate(edit("a", limit_per_customer=2))
    _, second = store.race(*(cart(("a", 1), customer="c", hold_seconds=1) for _ in range(2)))
    assert second == Rejection("customer_limit", 0, 2)
    assert store.ask(cart(("a", 2), customer="d")).order.number == 3
    assert store.ask(cart(("a", 1))).reason == store.ask(purchase()).reason == "customer_required"
    store.wait(1_000)
    assert store.ask(cart(("a", 2), customer="c")).reason == "customer_limit"
    store.ask(cancel(1))
    assert store.ask(cart(("a", 2), customer="c")).order.number == 4


def test_a_retry_of_a_rejected_cart_is_rejected_for_the_same_line_even_if_the_lines_are_reordered(
    store,
):
    """The rejection names the line's position in the retry. A different cart is a conflict."""
    rejected = cart(("b", 1), ("a", 1, 100), ("a", 1, 90))
    assert store.ask(rejected) == Rejection("price_changed", 2, 100)
    store.operate(edit("a", price=90))
    assert store.ask(rejected) == Rejection("price_changed", 2, 100)
    assert store.ask(replace(rejected, lines=rejected.lines[::-1])).line == 0
    assert store.ask(replace(rejected, customer="c")) == PurchaseConflict()


def test_the_limit_of_open_holds_rejects_new_holds_but_not_direct_purchases(store, monkeypatch):
    """The limit is enforced at apply, so concurrent holds cannot exceed it."""
    monkeypatch.setattr(shop_limits, "MAX_OPEN_HOLDS", 1)
    _, hold, direct = store.race(*(cart(("a", 1), hold_seconds=each) for each in (9, 9, 0)))
    assert (hold, direct.order.state) == (Rejection("hold_limit", -1, 1), "confirmed")


@pytest.mark.parametrize(
    ("request_", "field"),
    [
        (cart(), "lines"),
        (cart(*[("a", 1)] * 2_001), "lines"),
        (cart(("a", 1_000_000), ("a", 1)), "lines[0].quantity"),
        (cart(("a", 5), ("a", -4)), "lines[1].quantity"),
        (cart(("a", 1), hold_seconds=604_801), "hold_seconds"),
        (cart(("a", 1), customer="c\ta"), "customer"),
    ],
)
def test_an_invalid_cart_is_rejected_before_it_reaches_the_catalogs_replicated_log(
    store, request_, field
):
    before = len(store.catalog.log)
    assert (store.ask(request_).field, len(store.catalog.log)) == (field, before)


def test_a_backlog_of_holds_expires_in_several_log_entries(store):
    """No purchase is needed to advance the time."""
    store.operate(edit("a", stock=600))
    store.race(*(cart(("a", 1), hold_seconds=1) for _ in range(600)))
    before = len(store.catalog.log)
    assert store.catalog.service.wake_at() <= store.catalog.context.now + 1_000
    store.wait(1_000)
    assert store.units("a") == (600, 0)
    assert 1 < len(store.catalog.log) - before < 10
    assert store.catalog.service.status()["holds_expired"] == 600


def test_an_item_whose_last_unit_is_held_is_restocked_automatically_only_after_the_confirmation():
    """A hold may still return its units to the stock."""
    store = WiredShop(restock=RestockPlan(below=1, level=7, interval_ms=100))
    store.ask(cart(("b", 1), hold_seconds=60))
    store.wait(RECORD_PAUSE_MS)
    assert store.units("b") == (0, 1)
    store.ask(confirm(1))
    store.wait(RECORD_PAUSE_MS)
    assert store.feed()[-1].items[0].stock == 7


def test_order_numbers_have_no_gaps_although_other_events_share_the_ledger(store):
    """Lists, reads by number and lookups by key agree on the numbers."""
    keys = []
    for number in range(1, 31):
        for _ in range(1 + number % 4):
            store.operate(edit("a", restock=1))
        request = purchase() if number % 3 else cart(("a", 1), customer="c")
        store.ask(request)
        keys.append(request.request_id)
    for _ in ("unrecorded", "recorded"):
        page = store.ask(OrdersSince(3, "linearizable"))
        assert ([order.request_id for order in page.orders], page.watermark) == (keys[3:], 30)
        for number, each in enumerate(keys, 1):
            assert store.ask(ReadOrder(number, "linearizable")).sale.request_id == each
            assert store.ask(FindPurchase(each)).number == number
        store.wait(RECORD_PAUSE_MS)
    own = store.ask(shop.ListOrders(3, 2, "linearizable", "c"))
    assert ([order.number for order in own.orders], own.more) == ([6, 9], True)


@pytest.mark.parametrize("lost", [LedgerRows, TakeDecided])
def test_a_cart_is_ordered_once_if_the_catalogs_reply_or_streamed_ledger_row_is_lost(store, lost):
    """The lost message is sent again."""
    store.lost = lost
    assert store.ask(cart(("a", 2))) is None
    store.lost = ()
    store.wait(500)
    assert (store.replies[0].order.number, store.units("a")) == (1, (3, 0))


def test_a_linearizable_read_waits_for_a_missing_ledger_row(store):
    """A client may already have seen the expired hold's units back in stock."""
    store.ask(cart(("a", 2), hold_seconds=1))
    store.lost = LedgerRows
    store.wait(1_000)
    assert store.ask(shop.ListOrders(0, 1, "linearizable")) is None
    store.lost = ()
    store.wait(500)
    assert store.replies[0].orders[0].state == "expired"


def test_an_item_batch_is_atomic_and_idempotent(store):
    """A retry returns the original items, although they span several rows."""
    items = tuple(ItemState(f"n{n}", "t" * 400, "", 1, 9) for n in range(300))
    clash = shop.CreateItems(key(), (*items, ItemState("a", "A", "", 1, 1)))
    assert store.operate(clash) == Rejection("item_exists", 300)
    batch = shop.CreateItems(key(), items)
    created = store.operate(batch)
    store.ask(cart(("n7", 1)))
    assert store.operate(batch) == replace(created, repeated=True)
    assert store.operate(replace(batch, items=items[1:])) == TakeConflict()
    assert store.ask(replace(purchase(), request_id=batch.request_id)) == PurchaseConflict()
    edits = (shop.ItemEdit("a", restock=1), shop.ItemEdit("b", restock=-2))
    assert store.operate(shop.EditItems(key(), edits)) == Rejection("out_of_stock", 1, 1)
    assert store.units("a") == (5, 0)


def test_the_largest_carts_are_recorded_in_log_entries_below_one_mebibyte(store):
    """Batches between the groups are bounded by size."""
    names = [f"{n:064}" for n in range(shop_limits.MAX_LINES)]
    store.operate(shop.CreateItems(key(), tuple(ItemState(n, "t", "", 10**8, 9) for n in names)))
    store.race(*(cart(*((name, 1) for name in names)) for _ in range(8)))
    store.wait(RECORD_PAUSE_MS)
    assert store.order_state.orders.orders == 8
    assert max(map(len, store.orders.log)) < 1 << 20


def test_the_upgrade_that_adds_the_event_feed_starts_it_with_the_items_and_then_older_orders():
    """Old orders can be retried as carts and cancelled."""
    store, old = WiredShop(level=1), purchase(quantity=2)
    store.ask(old)
    store.operate(ChangeItem("a", None, 4, key()))
    with pytest.raises(wire.Unsupported):
        store.state.apply(99, wire.encode(shop.ExpireHolds(0)))
    store.set_level(EVENTS_LEVEL)
    assert store.ask(replace(cart(("a", 2)), request_id=old.request_id)).repeated
    store.ask(cancel(1))
    baseline, *orders = store.feed()
    assert baseline.items[0].stock == store.units("a")[0] == 9
    assert [(each.number, each.state) for each in orders] == [(1, "confirmed"), (1, "cancelled")]
    assert store.ask(shop.ReadFeed(1, "0" * 32)) == shop.CursorInvalid()


def test_a_catalog_restored_from_a_snapshot_keeps_its_holds_customer_limits_and_rejections(
    store, tmp_path
):
    """The resumed replica reads its events from disk and decides as the leader does."""
    store.operate(edit("a", limit_per_customer=2))
    rejected = cart(("b", 1), ("a", 3), customer="c")
    store.race(cart(("a", 2), customer="c", hold_seconds=1), rejected)
    store.operate(edit("missing", price=1))
    journal = Journal(tmp_path)
    journal.open()
    journal.write(Persist(rows=store.state.rows.take()))
    resumed, start = CatalogState(journal.table), len(store.catalog.log)
    resumed.resume(store.state.head())
    assert resumed.known(rejected) == Rejection("customer_limit", 1, 2)
    store.ask(cart(("a", 1), customer="c"))
    store.wait(1_000)
    for index, command in enumerate(store.catalog.log[start:], 100):
        resumed.apply(index, command)
    assert (resumed.digest(), resumed.head()) == (store.state.digest(), store.state.head())
    journal.close()


def test_no_cache_entry_is_invalidated_before_commit_while_the_items_topic_change_is_pending(store):
    """Its cache keys would name the old topic."""
    store.race(edit("a", topic="z"), ChangeItem("a", 1, None, key()), to=store.catalog)
    assert store.catalog.context.early_keys[-1] == ()
    store.ask(purchase())
    assert "topic:z" in store.catalog.context.early_keys[-1]
