"""The customers of `emporium load` and of the Cluster page."""

import threading
from contextlib import contextmanager, nullcontext
from random import Random
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.workload import steady_load
from emporium.lab.workload.steady_load import PaceSettings, SteadyLoad, _Customer
from tests.support.waiting import eventually


class Store:
    """A client whose lookups hang while `reads` is clear, as they do without a catalog leader."""

    def __init__(self):
        self.reads = threading.Event()
        self.reads.set()
        self.hanging = []

    def items(self):
        return [SimpleNamespace(item="book")]

    def lookup(self, item):
        if not self.reads.is_set():
            self.hanging.append(item)
            self.reads.wait()
        return SimpleNamespace(stock=1_000)

    def buy(self, _item):
        return Mock(Recorded)


@pytest.fixture
def store(monkeypatch):
    """The store behind every client of the load."""
    fake = Store()
    monkeypatch.setattr(steady_load, "Client", lambda *_, **__: nullcontext(fake))
    return fake


@contextmanager
def running(store, p):
    """Two customers without pauses, once they have made some lookups."""
    load = SteadyLoad([], PaceSettings(clients=2, rate=100_000, p=p))
    load.start()
    try:
        eventually(lambda: load.figures()["reads"] >= 200, "lookups")
        yield load
    finally:
        store.reads.set()
        load.stop()


def test_a_customer_buys_once_while_its_lookup_hangs(store, monkeypatch):
    """Write downtime shows only if a purchase waits. Further visits add no purchase or lookup."""
    purchases = []
    customer = _Customer(lambda: store.lookup("book") and "book", purchases.append, 0.1, Random(1))
    monkeypatch.setattr(steady_load, "_LOOKUP_WAIT_S", None)
    while not purchases:
        customer.visit()
    monkeypatch.setattr(steady_load, "_LOOKUP_WAIT_S", 0)
    store.reads.clear()
    try:
        for _ in range(50):
            customer.visit()
        eventually(lambda: store.hanging, "the lookup hangs")
        assert (len(purchases), len(store.hanging)) == (2, 1)
    finally:
        store.reads.set()
        customer.close()


@pytest.mark.parametrize("wait_s", [None, 0], ids=["fast lookups", "slow lookups"])
@pytest.mark.parametrize("p", [0, 0.25, 1])
def test_purchases_keep_their_share_of_the_lookups(store, p, wait_s, monkeypatch):
    """They are spread evenly, so that no pause of the store falls between two of them by chance."""
    monkeypatch.setattr(steady_load, "_LOOKUP_WAIT_S", wait_s)
    with running(store, p) as load:
        pass
    figures = load.figures()
    assert figures["purchases"] == pytest.approx(p * figures["reads"], abs=5 if p else 0)
