"""The customers of `emporium load` and of the Cluster page."""

import threading
from contextlib import contextmanager, nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.workload import steady_load
from emporium.lab.workload.steady_load import PaceSettings, SteadyLoad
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


def test_purchases_continue_while_lookups_hang(store):
    """Write downtime shows only if a purchase waits. The hanging lookups do not pile up."""
    with running(store, p=0.5) as load:
        store.reads.clear()
        eventually(lambda: len(store.hanging) == 2, "both lookups hang")
        before = load.figures()["purchases"]
        eventually(lambda: load.figures()["purchases"] > before + 4, "further purchases", 10)
        assert len(store.hanging) == 2
        reads = load.figures()["reads"]
        store.reads.set()
        eventually(lambda: load.figures()["reads"] > reads + 2, "further lookups")


@pytest.mark.parametrize("p", [0, 0.25, 1])
def test_purchases_keep_their_share_of_the_lookups(store, p, monkeypatch):
    """They are spread evenly, so that no pause of the store falls between two of them by chance."""
    monkeypatch.setattr(steady_load, "_LOOKUP_WAIT_S", None)
    with running(store, p) as load:
        pass
    figures = load.figures()
    assert figures["purchases"] == pytest.approx(p * figures["reads"], abs=3 if p else 0)
