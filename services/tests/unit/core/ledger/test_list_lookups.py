"""A page of orders takes few queries and few rows."""

from contextlib import closing
from itertools import count
from unittest import mock

import pytest

from emporium.core.contracts.messages.order_selection import OrderFilter, SelectOrders
from emporium.core.ledger import order_scan
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.order_index import OrderIndex
from emporium.core.ledger.order_scan import OrderScan
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.rows import Row
from emporium.core.storage.journal import Journal
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.restarts import row_texts
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit


def listed(ledger):
    return OrderBook(ledger).page(0, 256)[0]


def scanned(ledger):
    scan = OrderScan(ledger, SelectOrders(OrderFilter(), 0, 256, ledger.length))
    assert scan.step(OrderIndex(ledger))
    return scan.page().orders


@pytest.mark.parametrize("read", [listed, scanned])
def test_only_a_changed_order_costs_a_query_of_its_own(tmp_path, read):
    """Three of the 40 orders on the disk have changed."""
    store = WiredShop()
    store.operate(edit("a", stock=99))
    for number in range(40):
        store.ask(cart(("a", 1), hold_seconds=900 * (number < 3)))
    for request in confirm(1), cancel(2), cancel(9):
        store.ask(request)
    texts = row_texts(store.state)
    with closing(Journal(tmp_path)) as journal:
        journal.open()
        journal.write(
            Persist(rows=[*map(Row, count(1), store.state.rows.keys_of("", texts), texts)])
        )
        (state := CatalogState(journal.table)).resume(store.state.head())
        with mock.patch.object(state.rows.table, "find", wraps=state.rows.table.find) as find:
            assert read(state.ledger) == listed(store.state.ledger)
    assert 3 <= find.call_count < 10


def store_with_gaps():
    """100 orders, with 300 item changes after the 40th, and a cancellation after every seventh."""
    store = WiredShop()
    store.operate(edit("a", stock=999))
    for number in range(1, 101):
        store.ask(cart(("a", 1)))
        if number % 7 == 0:
            store.ask(cancel(number))
        for price in range(300 * (number == 40)):
            store.operate(edit("a", price=price + 1))
    return store


@pytest.mark.parametrize("recent", [0, 100])
def test_a_search_probes_only_for_old_orders_that_the_index_cannot_locate(monkeypatch, recent):
    monkeypatch.setattr("emporium.core.ledger.sales._RECENT_ORDERS", recent)
    ledger = store_with_gaps().state.ledger
    index = OrderIndex(ledger)
    while not index.extend(ledger.length):
        pass
    located = {number: row for number in range(1, 102) if (row := index.row_of(number))}
    assert [*located] == [*range(1, 41), *range(64, 101)]
    assert located == {number: OrderBook(ledger).row_of(number) for number in located}

    def search(after):
        """The next cancelled order, and whether the search had to probe for its row."""
        query = SelectOrders(OrderFilter(state="cancelled"), after, 1, ledger.length)
        scan = OrderScan(ledger, query)
        with mock.patch.object(ledger, "orders_at", wraps=ledger.orders_at) as probe:
            assert scan.step(index)
        return scan.page().orders[0].number, probe.called

    assert [search(0), search(42), search(70)] == [(7, False), (49, not recent), (77, False)]


@pytest.mark.parametrize("newest_first", [False, True])
def test_a_short_page_of_all_orders_reads_few_rows(newest_first):
    ledger = store_with_gaps().state.ledger
    query = SelectOrders(OrderFilter(), 0, 5, ledger.length, newest_first=newest_first)
    scan = OrderScan(ledger, query)
    with mock.patch.object(order_scan, "records_of", wraps=order_scan.records_of) as decode:
        assert scan.step(OrderIndex(ledger))
    assert len(scan.page().orders) == 5
    assert len(decode.call_args.args[0]) < 20
