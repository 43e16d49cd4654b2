"""Cancelling orders that have left the caches takes few reads, and gives the same ledger."""

from random import Random

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.records import order_change_of, places_order
from emporium.core.replication import wire
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.rows import Row
from emporium.core.storage.journal import Journal
from emporium.core.storage.row_table import SqliteRows
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.restarts import row_texts
from tests.support.in_memory.wired_shop import WiredShop, cancel, cart, confirm, edit

ORDERS = 240


@pytest.fixture(scope="module")
def sold():
    """Customers have several orders, in every state."""
    store, draw = WiredShop(), Random(1)
    for item in "ab":
        store.operate(edit(item, stock=999))
    for number in range(1, ORDERS + 1):
        lines = [(item, draw.randint(1, 3)) for item in draw.choice(["a", "b", "ab"])]
        options = {"customer": f"c{draw.randrange(100)}", "hold_seconds": draw.choice([0, 1, 900])}
        store.ask(cart(*lines, **options))
        store.ask(draw.choice([cancel, confirm, confirm])(number - draw.randrange(min(number, 3))))
        store.wait(100)
    assert set(store.states()) == set(shop.ORDER_STATES)
    return store.state


@pytest.fixture
def restart(sold, tmp_path):
    """Creates replicas with empty caches."""
    journal, texts = Journal(tmp_path), row_texts(sold)
    journal.open()
    rows = map(Row, range(1, len(texts) + 1), sold.rows.keys_of("", texts), texts, strict=True)
    journal.write(Persist(rows=list(rows)))

    def restarted():
        state = CatalogState(journal.table)
        state.resume(sold.head())
        return state

    yield restarted
    journal.close()


@pytest.fixture
def queries(monkeypatch):
    made, read = [], SqliteRows._read
    monkeypatch.setattr(SqliteRows, "_read", lambda *given: made.append(1) or read(*given))
    return made


def cancellations(state):
    fence = state.order_group, state.order_epoch, state.stamp + 1
    numbers = Random(2).sample(range(1, ORDERS + 2), 120)
    return [shop.OrderCommand(shop.SubmitOrder(1, cancel(n), *fence), state.stamp) for n in numbers]


def test_a_batch_of_cancellations_shares_its_lookups(restart, queries):
    alone, together = restart(), restart()
    commands = cancellations(alone)
    queries.clear()
    outcomes = [alone.apply(999, wire.encode(each)).fact for each in commands]
    separate = len(queries)
    queries.clear()
    assert list(together.apply(999, wire.encode(shop.OrderBatch(tuple(commands)))).fact) == outcomes
    assert len(queries) < 0.75 * separate
    assert together.digest() == alone.digest()


def test_an_order_is_found_in_few_probes_and_then_cached(restart, queries):
    """Half of the rows place no order."""
    ledger = restart().ledger
    placed = list(filter(places_order, ledger.after(0, ledger.length, ledger.length)))
    book = OrderBook(ledger)
    queries.clear()
    for _ in range(2):
        assert [book.placement(order_change_of(each).number) for each in placed] == placed
    assert len(placed) == ORDERS
    assert len(queries) < 5 * ORDERS
