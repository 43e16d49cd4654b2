"""A page of orders looks up their states in bulk."""

from contextlib import closing
from itertools import count
from unittest import mock

import pytest

from emporium.core.contracts.messages.order_selection import OrderFilter, SelectOrders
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
