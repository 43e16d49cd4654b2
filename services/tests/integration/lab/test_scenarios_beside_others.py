"""Verdicts on real processes, while other clients order, hold, cancel, restock and edit items."""

import dataclasses

import pytest

from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios import runner
from emporium.lab.scenarios.context import Options
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.lab.workload.store import Store
from emporium.local.layout import DEFAULT_COUNTS
from tests.support.load import LIGHT_LOAD
from tests.support.other_clients import other_clients

pytestmark = pytest.mark.timeout(600)

SHARED = Options(purchases=60, before=20, during=20, load=LIGHT_LOAD, shared=True)
ITEM = LOAD_ITEMS[0]


@pytest.fixture(scope="module")
def busy():
    """The others use the same items as the scenarios' load."""
    with (
        LocalCluster.fresh(DEFAULT_COUNTS, items=scenario_items()) as cluster,
        other_clients(cluster, LOAD_ITEMS[:2]),
    ):
        yield cluster


@pytest.mark.parametrize(
    "names",
    [
        pytest.param("1 13", marks=pytest.mark.full),
        pytest.param("2-9 16 19", marks=pytest.mark.release),
    ],
)
def test_a_healthy_store_passes(busy, names, tmp_path):
    report = runner.run(busy, names.split(), tmp_path, print, SHARED)
    assert report.passed, report.to_text()
    assert "golden logs" in report.results[0].skipped
    assert report.results[-1].figures["orders_of_others"]
    assert not report.results[-1].skipped


def look_and_buy(context):
    """Use the bookstore's routes, whose responses say least."""
    with context.store() as store:
        for _ in range(20):  # a restock can make a single stale lookup correct
            store.lookup_book(ITEM)
            store.buy_book(ITEM)


PROBE = [runner.Scenario(1, "probe", look_and_buy)]


def miscounted_totals(name):
    """One replica counts a unit that no order has bought, in a way that adds up."""

    def digest(real, cluster, replica):
        found = real(cluster, replica)
        if replica == name:
            counts = found["items"][ITEM]
            counts["bought"] += 1
            counts["stock"] = counts.get("stock", 0) - 1
        return found

    return LocalCluster, "digest", digest


def diverged(real, cluster, name, rows=()):
    found = real(cluster, name, rows)
    digests = tuple((index, digest + name * (name == "order-1")) for index, digest in found.digests)
    return type(found)(digests, found.totals, found.items)


def stuck(real, cluster, name, rows=()):
    found = real(cluster, name, rows)
    first = type(found.totals[-1])(1, "", "")
    return type(found)(((1, ""),), (first,)) if name == "catalog-2" else found


def listed(change):
    return Store, "orders", lambda real, *args, **more: change(real(*args, **more))


def uncancelled(orders):
    return [
        dataclasses.replace(o, state="confirmed") if o.state == "cancelled" else o for o in orders
    ]


def cancelled_by_number(real, store, number):
    return dataclasses.replace(real(store, number), state="cancelled")


def wrong_stock(real, store, *args, **more):
    return [
        dataclasses.replace(i, stock=0) if i.item == ITEM else i for i in real(store, *args, **more)
    ]


def stale_lookup(real, store, read, response):
    """Each lookup repeats the stock of the first."""
    return real(store, store.__dict__.setdefault("first_read", read), response)


BUGS = {
    "catalog totals": (*miscounted_totals("catalog-1"), "conservation"),
    "order totals": (*miscounted_totals("order-2"), "conservation"),
    "diverged replica": (LocalCluster, "summary", diverged, "replicas equal"),
    "stuck replica": (LocalCluster, "summary", stuck, "replicas equal"),
    "lost order": (*listed(lambda all_: [o for o in all_ if o.number != 1]), "order numbers"),
    "lost cancellation": (*listed(uncancelled), "reads linearizable"),
    "wrong order state": (Store, "order", cancelled_by_number, "each order can be read"),
    "wrong listed stock": (Store, "items", wrong_stock, "reads linearizable"),
    "stale lookup": (Store, "_record_read", stale_lookup, "reads linearizable"),
}


@pytest.mark.full
def test_the_probe_passes_without_a_bug(busy, tmp_path):
    report = runner.run(busy, [], tmp_path, print, SHARED, PROBE)
    assert report.passed, report.to_text()


@pytest.mark.full
@pytest.mark.parametrize("bug", BUGS)
def test_a_broken_store_fails(busy, bug, tmp_path, monkeypatch):
    """The bug is injected into what the checks receive from the store."""
    owner, method, broken, check = BUGS[bug]
    with Store(busy.frontends(), token=busy.operator_token()) as store:
        store.cancel(store.place_order({ITEM: 1}).number)
    real = getattr(owner, method)
    monkeypatch.setattr(owner, method, lambda *args, **more: broken(real, *args, **more))
    options = dataclasses.replace(SHARED, settle_s=3)
    report = runner.run(busy, [], tmp_path, print, options, PROBE)
    failed = [found.name for found in report.results[0].checks if not found.passed]
    assert any(name.startswith(check) for name in failed), report.to_text()
