"""`emporium up --like 003 --faults`: the design's internal routes, its cache log, and clients."""

import json

import pytest
import requests

from emporium.cli.main import main
from emporium.client.http_client import Client, StoreError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

pytestmark = pytest.mark.local


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """The launcher of a store that these tests share."""
    config = tmp_path_factory.mktemp("003") / "config"
    config.write_text(config_text({"frontend": 1, "catalog": 1, "order": 3}))
    folder = StoreFolder(config.with_name("data"))
    up = Up("--like", "003", "--faults", "--data", str(folder.root), "--config", str(config))
    try:
        up.ready()
        launcher = Launcher.running(folder)
        preferred = launcher.plan.endpoint("order-2")  # replicas return 421 during a failback
        eventually(lambda: (status_of(preferred) or {}).get("leading"), "order-2 leads")
        yield launcher
    finally:
        up.close([])


def call(store, name, path, /, **body):
    """GET from a process, or POST with a body; no token is sent."""
    url = store.plan.endpoint(name).url + path
    response = requests.request("POST" if body else "GET", url, json=body or None, timeout=30)
    assert response.status_code == 200, response.text
    return response


def test_buy_qty_deducts_stock_once_and_creates_no_order(store):
    """The frontend sees the change, and the audit holds."""
    before = call(store, "frontend-0", "/products/Fox").json()["data"]
    orders = call(store, "order-0", "/latest_order_no").json()
    after = {"data": before | {"stock": before["stock"] - 3}}
    for _ in range(2):
        path = "/buy_qty?request_id=the-same-key-both-times"
        assert call(store, "catalog-0", path, name="Fox", quantity=3).json() == after
    for name, message in (("Fox", "not enough stock"), ("Yeti", "product not found")):
        rejection = call(store, "catalog-0", "/buy_qty", name=name, quantity=101).json()
        assert rejection == {"error": {"code": 404, "message": message}}
    assert call(store, "frontend-0", "/products/Fox").json() == after
    assert call(store, "order-0", "/latest_order_no").json() == orders
    assert main(["verify", "--data", str(store.folder.root)]) == 0


def test_conflicting_announcements_leave_one_sequence_of_orders(store):
    """Each replica is told that it is the leader."""
    names = [f"order-{number}" for number in range(3)]
    for number, name in enumerate(names, 1):
        assert call(store, name, "/set_leader", leader_id=number, current_term=1).text == "OK"
    placed = [call(store, name, "/order", name="Tux", quantity=1).json() for name in names]
    first, *others = (order["data"]["order_number"] for order in placed)
    assert others == [first + 1, first + 2]


def test_the_frontend_logs_each_hit_miss_and_invalidation(store):
    """The log agrees with the Cache-Status headers."""
    expected = []

    def hit():
        status = call(store, "frontend-0", "/products/Lego").headers["Cache-Status"]
        expected.append("cache_hit,Lego" if "hit" in status else "cache_miss,Lego")
        return "hit" in status

    def logged():
        lines = (store.folder.output / "frontend0_log").read_text().splitlines()
        return [line for line in lines if line.endswith(",Lego")]

    def purchase_is_logged():  # a frontend whose lease has just expired gets no invalidation
        call(store, "frontend-0", "/orders", name="Lego", quantity=1)
        return logged().count("invalidate_cache,Lego") > invalidations

    eventually(hit, "a cache hit")
    call(store, "frontend-0", "/invalidate", name="Lego")
    expected.append("invalidate_cache,Lego")
    eventually(hit, "another cache hit")
    eventually(lambda: logged()[-len(expected) :] == expected, "one line for each request")
    invalidations = logged().count("invalidate_cache,Lego")
    eventually(purchase_is_logged, "a purchase invalidates", 15, 0.2)


@pytest.mark.parametrize(("words", "count"), [(["--verbose"], 12), ([], 0)])
def test_a_verbose_client_prints_each_response(store, capsys, words, count):
    """Two clients each look up, buy and check twice."""
    visit = ["--clients", "2", "--iterations", "2", "--p", "1", "--quantity", "1-1"]
    assert main(["client", "--data", str(store.folder.root), *visit, *words]) == 0
    lines = capsys.readouterr().out.splitlines()
    bodies = [json.loads(line.partition("-> 200 ")[2]) for line in lines if "-> 200 " in line]
    assert len(bodies) == count
    assert sum("order_number" in body["data"] for body in bodies) == count // 3


def test_load_fails_when_no_read_succeeds(store, monkeypatch):
    """Without a read there is no purchase whose outcome could be unknown."""

    def lookup(*_, **__):
        raise StoreError("no response")

    monkeypatch.setattr(Client, "lookup", lookup)
    assert main(["load", "--data", str(store.folder.root), "--seconds", "1"]) == 1


def test_load_rejects_another_edition(store):
    """`--edition` is checked as in `client`."""
    address = store.plan.endpoint("frontend-0").address
    assert main(["load", "--frontends", address, "--seconds", "1", "--edition", "stocks"]) == 2
