"""Expensive reads get a bounded share of a replica. A fake stopwatch gives their cost."""

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import ItemFound, QueryItem
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.node import shares
from tests.support.in_memory.wired_shop import WiredShop, cart

SEARCH = shop.SearchItems("a", "", "local")
SEARCH_MS = 40


@pytest.fixture
def store(monkeypatch):
    """Each search takes `SEARCH_MS`, and everything else no time."""
    wired, spent = WiredShop(), [0]
    search = wired.state.inventory.search

    def slow(*arguments):
        spent[0] += SEARCH_MS
        return search(*arguments)

    monkeypatch.setattr(wired.state.inventory, "search", slow)
    wired.catalog.context.stopwatch = lambda: spent[0]
    return wired


def test_a_step_runs_one_search_and_other_requests_overtake_the_rest(store):
    """All searches are served in the end."""
    *searches, item = store.race(*[SEARCH] * 10, QueryItem("a", "local"), to=store.catalog)
    assert sum(each is not None for each in searches) == 1
    assert isinstance(item, ItemFound)
    for _ in range(9):
        store.wait(store.catalog.service.wake_at() - store.catalog.context.now)
    assert len(store.replies) == 11


@pytest.mark.parametrize(("selling", "share"), [(True, shares.SHARE), (False, 1)])
def test_searches_yield_to_orders(store, selling, share):
    """Without orders, they may use all of the time."""
    store.race(*[SEARCH] * 100, to=store.catalog)
    for number in range(100):
        if selling:
            store.orders.ask(cart(("none", 1)), f"order {number}")
        store.wait(10)
    served = sum(isinstance(name, int) for name in store.replies)
    assert served == pytest.approx(share * 1_000 / SEARCH_MS, abs=2)


def test_a_search_behind_a_long_queue_is_rejected_at_once(store):
    """The frontend then answers 503."""
    store.race(*[SEARCH] * 100, to=store.catalog)
    store.wait(shares.MAX_WAIT_MS + 1)
    assert store.operate(SEARCH) == Overloaded()
