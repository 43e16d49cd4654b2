"""Holds, order states, customer limits and the feed survive every kind of recovery."""

import csv
import shutil
from dataclasses import replace
from unittest.mock import ANY

import pytest

from emporium import Client, RejectedError
from emporium.admin.inspect.replay import has_sales
from emporium.cli.main import main
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import write_json
from emporium.local.readiness import status_of, wait_until_answers
from tests.support import level_3
from tests.support.in_process import run_here

pytestmark = [pytest.mark.full, pytest.mark.timeout(300)]


@pytest.fixture
def store():
    """A store with four orders, one in each state."""
    with LocalCluster.fresh({"frontend": 1, "catalog": 3, "order": 1}, cache_mode="off") as cluster:
        write_json(cluster.folder.store_file, {"edition": "bookstore", "catalog": 3, "order": 1})
        assert not has_sales(cluster.folder)
        assert level_3.use_everything(level_3.sender(cluster)) == 4
        yield cluster


def run(store, *words):
    """The output of a command on the store."""
    return run_here(*map(str, words), "--data", str(store.folder.root))


def start(store):
    """Start the stopped store."""
    store.launcher.prepare()
    store.launcher.start_all(fork=True)
    wait_until_answers(store.launcher, 60)


def start_and_check(store):
    """Start the stopped store, and check its data."""
    start(store)
    level_3.expect_everything_kept(level_3.sender(store))
    run(store, "verify", "--all")


def test_export(store, tmp_path):
    """The released table sums to what was sold, and the details have every order."""

    def read(name):
        return list(csv.DictReader((tmp_path / name).read_text("utf-8-sig").splitlines()))

    level_3.call(level_3.sender(store), "GET /v1/orders/4")  # the order group has recorded it then
    run(store, "export", tmp_path)
    assert read("order0/orders.csv") == [
        {"order_no": "3", "name": "ticket", "quantity": "2", "price": "0.05"},
        {"order_no": "3", "name": "poster", "quantity": "1", "price": "0.05"},
    ]
    details = read("order0/order_details.csv")
    assert [(row["state"], bool(row["expires_at"])) for row in details[1::2]] == [
        ("expired", True),
        ("cancelled", False),
        ("confirmed", False),
        ("held", True),
    ]
    for row in details:
        found = level_3.call(level_3.sender(store), f"GET /v1/orders/{row['order_no']}/history")
        times = {each["state"]: each["at"] for each in found["history"]}
        expected = [(f"{each}_at", times.get(each, "")) for each in ("confirmed", "cancelled")]
        assert list(row.items())[-2:] == expected
    assert {row["customer"] for row in details} == {f"'{level_3.CUSTOMER}"}
    assert {row["reference"] for row in details} == {f"'{level_3.REFERENCED_HOLD['reference']}"}
    assert not (tmp_path / "order0/order_details.csv").stat().st_mode & 0o077
    ticket = {"name": "ticket", "stock": "6", "held": "2", "limit_per_customer": "4"}
    assert read("catalog0/catalog.csv")[-2].items() >= ticket.items()


def test_restore(store, tmp_path, capsys):
    """Discarding a cancellation needs confirmation, and invalidates later cursors."""
    send, file = level_3.sender(store), tmp_path / "backup"
    earlier = level_3.call(send, "GET /v1/events")["next"]
    assert "4 orders" in run(store, "backup", file)
    level_3.call(send, "POST /v1/orders/4/cancel", body={})
    later = level_3.call(send, f"GET /v1/events?after={earlier}")["next"]
    store.launcher.stop(0)
    assert main(["restore", str(file), "--data", str(store.folder.root)]) == 2
    assert "--yes" in capsys.readouterr().err
    assert "4 sales" in run(store, "restore", file, "--yes")
    start_and_check(store)
    level_3.call(send, f"GET /v1/events?after={earlier}")
    level_3.call(send, f"GET /v1/events?after={later}", 410)


def test_lost_disks(store):
    """A rebuilt replica becomes the only source of a new catalog, which rebuilds the orders."""
    store.lose_disk("catalog-2")
    store.start("catalog-2")
    endpoint = store.launcher.plan.endpoint("catalog-2")
    store.wait_until(lambda: (status_of(endpoint) or {}).get("voter"), 60, "catalog-2 votes")
    run(store, "verify", "--all")
    store.launcher.stop(0)
    for name in ("catalog-0", "catalog-1", "order-0"):
        shutil.rmtree(store.folder.replica(name))
    accept = "--i-accept-losing-acknowledged-purchases"
    assert "4 sales" in run(store, "group", "force-new", "catalog", accept)
    start_and_check(store)


def test_a_catalog_behind_the_orders(store):
    """The only surviving catalog replica has missed an order and its cancellation."""
    send = level_3.sender(store)
    store.kill("catalog-2")
    cart = {"lines": [{"item": "poster", "quantity": 1}]}
    number = level_3.call(send, "POST /v1/orders", 201, cart, "the-key-of-the-late-order")["number"]
    level_3.call(send, f"POST /v1/orders/{number}/cancel", body={})
    cursor = level_3.call(send, "GET /v1/events")["next"]
    store.launcher.stop(0)
    for name in ("catalog-0", "catalog-1"):
        shutil.rmtree(store.folder.replica(name))
    run(store, "group", "force-new", "catalog", "--i-accept-losing-acknowledged-purchases")
    start_and_check(store)
    retried = level_3.call(send, "POST /v1/orders", 200, cart, "the-key-of-the-late-order")
    assert (retried["number"], retried["state"]) == (number, "cancelled")
    assert level_3.call(send, "POST /v1/orders", 201, cart)["number"] == number + 1
    assert len(level_3.call(send, f"GET /v1/events?after={cursor}")["events"]) == 1


def test_used_items_windows_and_successors_survive_recovery(store, tmp_path):
    """The catalog is first rebuilt from the order group's rows, and then restored from a backup."""

    def client():
        return Client(store.frontends(), token=store.operator_token())

    def expect_kept():
        with client() as shop:
            assert [shop.lookup(name) for name in ("hall", "early")] == [
                replace(each, commit_index=ANY) for each in items
            ]
            assert shop.place_order({"early": 1}, **late).repeated
            assert shop.place_order({"early": 1}, replaces=5).replaced_by == 6
            assert shop.place_order({"early": 1}, replaces=7).replaced_by == 8
            assert [each.reference for each in shop.orders(after=4)] == ["a", "a", "b", "b"]
            assert shop.place_order({"early": 1}).sale_ends_at == items[1].sale_ends_at
            with pytest.raises(RejectedError, match="uses"):
                shop.change("hall", uses={"poster": 1})

    store.kill("catalog-2")
    late = {"replaces": 7, "request_id": "the-key-of-the-late-payment"}
    with client() as shop:
        shop.create_item("hall", price=0, stock=5)
        shop.create_item("early", price=9, stock=9, uses={"hall": 1})
        shop.place_order({"early": 3}, reference="a")
        shop.place_order({"early": 2}, replaces=5)
        shop.place_order({"early": 1}, hold_seconds=1, reference="b")
        shop.change("early", sale_ends_at="2020-01-01T00:00:00Z")
        store.wait_until(lambda: shop.order(7).state == "expired", 60, "the hold expires")
        shop.place_order({"early": 1}, **late)
        assert shop.order(7).replaced_by == 8  # a read, so the order group has recorded it
        items = [shop.lookup("hall"), shop.lookup("early")]
    assert [each.stock for each in items] == [2, 6]
    store.launcher.stop(0)
    for name in ("catalog-0", "catalog-1"):
        shutil.rmtree(store.folder.replica(name))
    run(store, "group", "force-new", "catalog", "--i-accept-losing-acknowledged-purchases")
    start(store)
    expect_kept()
    run(store, "backup", tmp_path / "backup")
    store.launcher.stop(0)
    run(store, "restore", tmp_path / "backup", "--yes")
    start(store)
    expect_kept()
    with client() as shop:
        shop.cancel(6)
        assert shop.lookup("hall").stock == 4
        store.wait_until(lambda: shop.get("/v1/audit")["good"], 60, "the audit is good")
    run(store, "verify", "--all")
