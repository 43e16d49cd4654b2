"""Holds that expire together share a ledger row, and each still expires for every reader."""

import json
import random
from collections import Counter
from unittest import mock

import pytest

from emporium.admin.inspect.order_history import OrderHistory
from emporium.admin.recovery.catalog_catch_up import catalog_from_baseline, catch_up
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import CreateItems, ReadFeed
from emporium.core.ledger import order_book
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.replication.feature_levels import levels
from emporium.roles.frontend.events import pages
from emporium.roles.order.service import RECORD_PAUSE_MS
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit, key
from tests.support.sampling import sampled

CUSTOMERS, ITEMS = ("", "x", "y", "z"), ("a", "b")


def _keys(state):
    return [row.key for row in state.rows.take()]


@pytest.mark.parametrize("level", [4, levels.NEWEST])
def test_holds_that_expire_together_each_show_as_expired_in_lists_history_and_the_event_feed(level):
    """Level 4 keeps its released row format. Other orders and their rows lie between the holds."""
    store = WiredShop(level=level)
    store.operate(edit("a", stock=1_000))
    expired = [n for n in range(1, 701) if n % 7 and not 300 < n < 400]
    for number in range(1, 701):
        store.ask(cart(("a", 1), customer=f"c{number}", hold_seconds=1))
        if number not in expired:
            store.ask(confirm(number))
    ledger, rows = store.state.ledger, store.state.ledger.length
    store.wait(1_000)
    store.wait(RECORD_PAUSE_MS)
    assert ledger.length - rows == (len(expired) if level == 4 else 3)
    assert store.units("a") == (300 + len(expired), 0)
    assert store.state.totals_digest == store.order_state.totals_digest
    keys = _keys(store.state)
    assert keys == _keys(store.order_state) == keys_of_rows("", list(store.state.rows.texts()))
    assert store.ask(confirm(1)).order.state == "expired"

    listed = order_book.OrderBook(store.order_state.orders).page(0, 700)[0]
    assert [each.number for each in listed if each.state == "expired"] == expired
    assert [each for page in OrderHistory(ledger, print).pages() for each in page] == list(listed)

    events, cursor = [], (rows, ledger.chain_at(rows))
    while (page := store.ask(ReadFeed(*cursor))).entries:
        assert len(page.entries) <= 256
        events += json.loads(pages.encode(page))["events"]
        cursor = page.position, page.chain
    assert [each["order"]["customer"] for each in events] == [f"c{n}" for n in expired]
    assert {(each["type"], each["previous_state"]) for each in events} == {
        ("order.expired", "held")
    }
    assert len({each["id"] for each in events}) == len(expired)

    rebuilt = catalog_from_baseline(ledger, sells_within_stock=False)
    catch_up(rebuilt, ledger, level)
    assert (rebuilt.inventory.rows(), len(rebuilt.holds)) == (store.state.inventory.rows(), 0)


@pytest.mark.parametrize("cached", [0, order_book.CACHED_UNITS])
@pytest.mark.parametrize("seed", sampled(range(5)))
def test_a_customers_total_of_an_item_is_the_sum_of_their_held_and_confirmed_orders(
    monkeypatch, seed, cached
):
    """Holds of one customer overlap, and end in any order and in the same entry."""
    monkeypatch.setattr(order_book, "CACHED_UNITS", cached)
    chance, store = random.Random(seed), WiredShop()
    for item in ITEMS:
        store.operate(edit(item, stock=1_000))
    book = store.state.ordering.book
    for number in range(1, 80):
        lines = [
            (item, chance.randint(1, 3)) for item in chance.sample(ITEMS, chance.randint(1, 2))
        ]
        store.ask(cart(*lines, customer=chance.choice(CUSTOMERS), hold_seconds=chance.randrange(4)))
        if chance.random() < 0.3:
            store.ask(chance.choice([confirm, cancel])(max(number - chance.randrange(4), 1)))
        store.wait(chance.choice([0, 0, 1_000, 3_000]))
        owned = Counter()
        for order in book.page(0, number)[0]:
            for line in order.lines * (order.state in ("held", "confirmed")):
                owned[order.customer, line.item] += line.quantity
        for customer in CUSTOMERS[1:]:
            assert book.customer_units(customer, ITEMS) == {n: owned[customer, n] for n in ITEMS}
        assert sum(store.units(item)[0] for item in ITEMS) == 2_000 - owned.total()


@pytest.mark.parametrize("seed", sampled(range(5)))
def test_the_ledger_is_the_same_however_many_per_customer_unit_totals_are_cached(monkeypatch, seed):
    """Replicas cache different totals, and must write the same ledger."""

    def changes(cached):
        monkeypatch.setattr(order_book, "CACHED_UNITS", cached)
        chance, store = random.Random(seed), WiredShop()
        store.operate(edit("a", stock=1_000))
        for number in range(1, 80):
            line, customer = ("a", chance.randint(1, 2)), chance.choice(CUSTOMERS)
            store.ask(cart(line, customer=customer, hold_seconds=chance.randrange(4)))
            if chance.random() < 0.3:
                store.ask(cancel(number))
            store.wait(chance.choice([0, 0, 0, 1_000]))
        return [each.change for each in store.state.ledger.after(0, 999, 999)]

    assert changes(0) == changes(2) == changes(99)


def test_a_ledger_row_of_expired_holds_lists_each_customers_remaining_units_in_hold_order():
    """The order is part of the row's hash."""
    store = WiredShop()
    store.operate(edit("b", stock=5))
    for seconds in (1, 0):
        for customer, item in ("xa", "ya", "xb"):
            store.ask(cart((item, 1), customer=customer, hold_seconds=seconds))
    store.wait(1_000)
    row = store.state.ledger.length
    batch = store.state.ledger.record(row).change
    assert batch.customer_units == ((row - 3, "a", 1), (row - 2, "a", 1), (row - 1, "b", 1))


@pytest.mark.parametrize("newest_first", [False, True])
def test_an_expiry_records_the_customers_remaining_units_only_if_they_have_a_newer_order(
    monkeypatch, newest_first
):
    """Each total costs every replica an index write."""
    monkeypatch.setattr(order_book, "CACHED_UNITS", 0)
    store = WiredShop()
    store.ask(cart(("a", 1), customer="x"))
    for seconds in (2, 1) if newest_first else (1, 2):
        store.ask(cart(("a", 1), customer="x", hold_seconds=seconds))
    ledger, book, listed = store.state.ledger, store.state.ordering.book, []
    for units in (2, 1):
        store.wait(1_000)
        listed.append(len(ledger.record(ledger.length).change.customer_units))
        assert book.customer_units("x", ["a"]) == {"a": units}
    assert listed == ([0, 1] if newest_first else [1, 0])


def test_counting_a_customers_units_of_many_items_decodes_a_shared_expiry_row_only_once():
    """A cart may name thousands of items whose totals one batch has corrected."""
    store, names = WiredShop(), [f"i{number}" for number in range(10)]
    store.operate(CreateItems(key(), tuple(ItemState(name, "t", "", 1, 9) for name in names)))
    for seconds in (1, 0):
        store.ask(cart(*[(name, 1) for name in names], customer="x", hold_seconds=seconds))
    store.wait(1_000)
    ledger = store.state.ledger
    with mock.patch.object(ledger, "record", wraps=ledger.record) as decoded:
        units = order_book.OrderBook(ledger).customer_units("x", names)
    assert (units, decoded.call_count) == (dict.fromkeys(names, 1), 2)


def test_listing_expired_orders_decodes_each_shared_expiry_row_only_once():
    """Neighbors with different durations expire in different batches."""
    store = WiredShop()
    store.operate(edit("a", stock=64))
    for number in range(64):
        store.ask(cart(("a", 1), hold_seconds=1 + number % 4))
    for _ in range(4):
        store.wait(1_000)
    ledger = store.state.ledger
    with mock.patch.object(ledger, "record", wraps=ledger.record) as decoded:
        orders, _ = order_book.OrderBook(ledger).page(0, 64)
    assert ({each.state for each in orders}, decoded.call_count) == ({"expired"}, 4)


def test_a_hold_with_many_lines_is_left_out_of_the_ledger_row_that_expires_small_holds():
    """A batch would repeat the customer for every line."""
    store, names = WiredShop(), [f"i{number}" for number in range(40)]
    store.operate(CreateItems(key(), tuple(ItemState(name, "t", "", 1, 9) for name in names)))
    for size in (1, 40, 1):
        store.ask(cart(*[(name, 1) for name in names[:size]], customer="x", hold_seconds=1))
    store.wait(1_000)
    ledger = store.state.ledger
    assert store.states() == ["expired"] * 3
    assert ledger.record(ledger.length).change.orders == (1, 3)
    assert not any(order_book.OrderBook(ledger).customer_units("x", names).values())


def test_looking_up_scattered_holds_reads_few_of_the_large_orders_between_them(monkeypatch):
    """Otherwise carts could make one step of expiry arbitrarily long."""
    monkeypatch.setattr(order_book, "PAGE_BYTES", 2_000)
    store, names = WiredShop(), [f"item-{number}" for number in range(60)]
    store.operate(CreateItems(key(), tuple(ItemState(name, "t", "", 1, 999) for name in names)))
    for _ in range(100):
        store.ask(cart((names[0], 1), hold_seconds=9))
        store.ask(cart(*[(name, 1) for name in names]))
    rows, read, holds = store.state.rows, [], range(1, 200, 2)
    after = rows.after
    monkeypatch.setattr(rows, "after", lambda *page: read.extend(after(*page)) or after(*page))
    found = store.state.ordering.book.placements_of(holds)
    assert [each.change.number for each in found] == list(holds)
    assert len(holds) < len(read) < 1.2 * len(holds)
