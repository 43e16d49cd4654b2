"""Expensive reads get a bounded share of a replica. A fake stopwatch gives their cost."""

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import ItemFound, QueryItem
from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.node import shares
from emporium.core.node.node import Timed
from emporium.core.node.pending_requests import PendingRequests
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


class BusyReplica(Timed):
    """Steps like a driver, with one scan that never ends and works in parts of `part_ms`."""

    def __init__(self, part_ms):
        self.now = self.clock = self.read_ms = 0.0
        self.part_ms, self.shares, self.pending = part_ms, shares.Shares(0), PendingRequests(0)
        self.resumes = True

    def stopwatch(self):
        return self.clock

    def part(self):
        self.clock += self.part_ms
        self.read_ms += self.part_ms
        self.resumes = True

    def step(self, orders=0):
        self.now = self.clock = self.clock + 0.01
        if orders:
            self.shares.selling(self, orders)
        if self.resumes:
            self.resumes = False
            self.shares.run(self, type(self), self.part)
        self.shares.tick(self, self.pending)

    def run_until(self, end):
        while (due := self.clock if self.resumes else self.shares.wake_at()) < end:
            self.clock = max(self.clock, due)
            self.step()
        self.clock = max(self.clock, end)


@pytest.mark.parametrize(
    ("part_ms", "interval_ms", "orders", "share"),
    [
        pytest.param(2, 25, 1, 0.85, id="a light sale"),
        pytest.param(2, 4, 1, shares.SHARE, id="a rush"),
        pytest.param(2, 200, 100, shares.SHARE, id="a rush in batches"),
        pytest.param(SEARCH_MS, 25, 1, shares.SHARE, id="long parts in a light sale"),
    ],
)
def test_short_reads_use_the_time_that_orders_leave_idle(part_ms, interval_ms, orders, share):
    replica = BusyReplica(part_ms)
    for arrival in range(0, 5_000, interval_ms):
        replica.run_until(arrival)
        replica.step(orders)
    assert replica.read_ms / replica.clock == pytest.approx(share, abs=0.06)


def test_a_read_that_used_idle_time_pauses_for_an_order():
    """It delays neither the step that receives the order, nor the one that responds."""
    replica = BusyReplica(2)
    replica.step(1)
    for arrival in range(100, 1_000, 25):
        replica.run_until(arrival)
        before = replica.read_ms
        replica.step(1)
        replica.run_until(replica.clock + 3)
        replica.step()
        assert replica.read_ms == before
