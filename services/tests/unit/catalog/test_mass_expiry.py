"""An expiry that the customer's keys do not list still returns the customer's units."""

import random
from collections import Counter

import pytest

from emporium.ledger import order_book
from emporium.ledger.sales import keys_of_rows
from emporium.replication import levels
from tests.support.wired_shop import WiredShop, cancel, cart, confirm, edit

CUSTOMERS, ITEMS = ("", "x", "y", "z"), ("a", "b")


def _keys(state):
    return [row.key for row in state.rows.take()]


@pytest.mark.parametrize(("level", "listed"), [(4, True), (levels.NEWEST, False)])
def test_the_expiry_of_a_customers_newest_order_adds_no_secondary_key(level, listed):
    """Level 4 keeps its released rows. Both groups and a restore derive the same index."""
    store = WiredShop(level=level)
    store.ask(cart(("a", 1), customer="x", hold_seconds=1))
    store.wait(1_000)
    store.wait(100)
    assert store.states() == ["expired"]
    keys = _keys(store.state)
    assert ("\n" in keys[-1]) == listed
    assert keys == _keys(store.order_state) == keys_of_rows("", list(store.state.rows.texts()))


@pytest.mark.parametrize("cached", [0, order_book.CACHED_UNITS])
@pytest.mark.parametrize("seed", range(5))
def test_a_customers_units_are_those_of_its_open_orders(monkeypatch, seed, cached):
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
