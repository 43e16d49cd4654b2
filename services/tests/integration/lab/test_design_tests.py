"""The designs' own tests pass on their stores, and fail when the tested behavior is broken."""

import argparse
import contextlib
import json
import re
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest
import requests

from emporium import Client
from emporium.cli.designs.plan import DESIGNS
from emporium.cli.designs.sites import ThisMachine
from emporium.cli.shared.console import Console
from emporium.cli.shared.temporary_store import design_store
from emporium.lab.bench.course.stores import DEADLINES
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.faults.runner import DETECTED, FaultRunner
from emporium.lab.report.results import PASSED
from emporium.lab.scenarios import own_items, purchase_scenarios, runner
from emporium.lab.scenarios.context import Options
from emporium.lab.scenarios.needs import Needs
from emporium.lab.scenarios.purchase_scenarios import BALANCED
from tests.support.load import LIGHT_LOAD
from tests.support.other_clients import other_clients
from tests.support.repository import ROOT
from tests.support.sampling import sampled

pytestmark = [pytest.mark.local, pytest.mark.timeout(600)]

BUGS = ROOT / "services/tests/support/design_bugs"


def store_of(design: str, output: Path):
    """A temporary store of the design."""
    return design_store(argparse.Namespace(like=design, cache=None, mode={}), output)


def shopper_of_another_item(cluster):
    """A client that looks up and buys an item that no test uses, and reads its orders. Those reads
    count as requests on the order routes."""
    with Client(cluster.frontends(), token=cluster.operator_token()) as operator:
        operator.create_item("other", price=5, stock=100_000, topic="other")

    def shop(client, item, _number):
        client.order(client.buy(item).number)
        for _ in range(5):
            client.lookup(item)

    return other_clients(cluster, ["other"], shop)


def book_after_an_order(choose, context, number):
    """Choose the book once the shopper has ordered. A run that has not noticed the shopper yet buys
    the store's own book, and reports that it cannot judge a duplicate."""
    with context.operator() as store:
        context.cluster.wait_until(
            lambda: len(store.orders()) > context.orders_before, 60, "the shopper has ordered"
        )
    return choose(context, number)


@pytest.mark.full
@pytest.mark.parametrize("design", DESIGNS, ids=lambda design: design.name)
def test_a_design_passes_with_a_transcript(design, tmp_path: Path) -> None:
    """Each test shows requests, and the report has no operator token."""
    (step,) = (each for each in design.steps if each.title == "Tests")
    outcome = step.run(design.name, tmp_path, Console(), ThisMachine())
    assert outcome.passed, outcome.checks
    text = (tmp_path / design.name / "scenarios/scenarios.json").read_text("utf-8")
    for result in json.loads(text)["results"]:
        lines = [line for excerpt in result["transcript"] for line in excerpt["lines"]]
        assert any("GET /" in line or "Send request" in line for line in lines), result["name"]
    assert "Bearer" not in text


@pytest.mark.full
def test_a_requested_crash_is_detected(tmp_path: Path) -> None:
    """The leader exits without a response or a handover."""
    with store_of("stock-bazaar", tmp_path) as cluster:
        faults = FaultRunner(cluster, DEADLINES)
        faults.wait_healthy()
        leader = faults.settled_primary("order")
        headers = {"Authorization": f"Bearer {cluster.operator_token()}"}
        url = f"http://{leader.address}/v1/faults"
        with pytest.raises(requests.ConnectionError):
            requests.post(url, json={"crash": True}, headers=headers, timeout=30)
        cluster.wait_until(lambda: faults.takeover_cause(leader), 60, "a successor is elected")
        assert faults.takeover_cause(leader) in DETECTED


@pytest.mark.full
@pytest.mark.parametrize(
    ("design", "test"), [("stock-bazaar", "highest-id"), ("replicated-bookstore", "5")]
)
def test_a_handover_does_not_pass_for_a_crash(design, test, tmp_path: Path, monkeypatch) -> None:
    """The leader gets SIGTERM, as from the deletion of its pod."""
    kill = LocalCluster.kill

    def terminate(cluster, name) -> None:
        kill(cluster, name, signal.SIGTERM)
        cluster.wait_until(lambda: not cluster.member(name).running, 60, f"{name} has exited")

    monkeypatch.setattr(LocalCluster, "kill", terminate)
    with store_of(design, tmp_path) as cluster:
        (result,) = runner.run(cluster, [test], tmp_path, print, Options()).results
    assert any("shutdown" in each.detail for each in result.checks if not each.passed)


@pytest.mark.full
@pytest.mark.parametrize(
    "others",
    sampled([shopper_of_another_item, contextlib.nullcontext], full=1),
    ids=["busy", "idle"],
)
@pytest.mark.parametrize(
    ("bug", "design", "test", "symptom"),
    [
        ("sells_as_buys", "stock-bazaar", "trade", "a sale increases the stock"),
        ("lenient_quantity", "toy-store", "invalid-input", "a negative quantity is rejected"),
        ("duplicate_order", "toy-store", "trade", "no stray order"),
        ("one_duplicate", "bookstore", "catalog-restart", "no more orders|no stray order"),
        ("one_duplicate", "bookstore", "buy", "no more orders|no stray order"),
        ("one_duplicate", "bookstore", "retry-storm", "no stray order"),
        ("forgetful_cache", "stock-bazaar", "invalidation", "the other item stays cached"),
        ("ignored_invalidation", "toy-store", "invalidation", "the route invalidates its item"),
        ("stale_cache", "stock-bazaar", "invalidation", "the order invalidates its item"),
        ("stale_cache", "toy-store", "restock", "the restock invalidates the toy"),
        ("stale_cache", "replicated-bookstore", "buy", "lookups show the sales"),
        ("stale_cache", "replicated-bookstore", "race", "lookups show the sales"),
        ("no_csv_file", "raft-toy-store", "missing-files", "order-0 writes orders.csv"),
        ("no_restock", "toy-store", "restock", "the toy can be bought again"),
        ("fifo_cache", "raft-toy-store", "lru-eviction", "the oldest toy stays"),
        ("no_catch_up", "stock-bazaar", "catch-up", "order-0"),
        ("lowest_successor", "stock-bazaar", "highest-id", "the highest remaining ID takes over"),
        ("ignored_disk_error", "toy-store", "database-failure", "order-2 exits"),
        ("no_majority_needed", "raft-toy-store", "no-majority", "without a majority"),
        ("no_repair", "raft-toy-store", "log-repair", "order-2"),
        ("no_detection", "bookstore", "catalog-restart", "the frontend detects the crash"),
        ("no_detection", "toy-store", "catalog-failure", "the frontend detects the crash"),
        ("no_detection", "replicated-bookstore", "backup-crash", "the frontend detects the crash"),
        ("no_catch_up", "replicated-bookstore", "backup-recovery", "catalog-1"),
    ],
)
def test_a_bug_fails_its_test(bug, design, test, symptom, others, tmp_path, monkeypatch) -> None:
    """The store counts as shared, as in the Job, where a failure could be blamed on others."""
    started = tmp_path / "started"
    monkeypatch.setenv("PYTHONPATH", str(BUGS))
    monkeypatch.setenv("DESIGN_BUG", bug)
    monkeypatch.setenv("STORE_STARTED", str(started))
    monkeypatch.setattr(Needs, "unmet", lambda *_: "")  # a bug may show in the store's status
    if others is shopper_of_another_item:
        monkeypatch.setattr(own_items, "book", partial(book_after_an_order, own_items.book))
    options = Options(
        shared=True, healthy_s=15, takeover_s=15, settle_s=15, purchases=60, load=LIGHT_LOAD
    )
    with store_of(design, tmp_path) as cluster, others(cluster):
        started.touch()
        (result,) = runner.run(cluster, [test], tmp_path, print, options).results
    findings = result.checks + result.evidence
    failed = [f"{each.name}: {each.detail}" for each in findings if not each.passed]
    assert result.verdict != PASSED
    assert any(re.search(symptom, each) for each in (*failed, result.error)), (failed, result.error)


@pytest.mark.full
@pytest.mark.parametrize(
    ("design", "tests", "skipped"),
    [
        ("stock-bazaar", "53", set()),
        ("raft-toy-store", "53 55", {"the cache holds 5 toys"}),
        ("replicated-bookstore", "3-6 13 48", {"golden logs", BALANCED}),
    ],
)
def test_a_healthy_store_is_judged_beside_a_shopper(design, tests, skipped, tmp_path) -> None:
    """Only the checks that the shopper really disturbs are skipped."""
    options = Options(shared=True, purchases=60, load=LIGHT_LOAD)
    with store_of(design, tmp_path) as cluster, shopper_of_another_item(cluster):
        report = runner.run(cluster, tests.split(), tmp_path, print, options)
    assert report.passed, report.to_text()
    assert {name for each in report.results for name in each.skipped} <= skipped


@pytest.mark.full
@pytest.mark.parametrize(
    "disturb",
    [lambda other, book: other.change(book, restock=1000), lambda other, book: other.buy(book, 2)],
    ids=["restock", "order"],
)
def test_others_may_use_a_test_book(disturb, tmp_path: Path, monkeypatch) -> None:
    """Their single unit is then not taken for a duplicate. The book goes off sale afterwards."""
    create, books = own_items.book, []

    def book(context, number):
        with context.operator() as other:
            assert other.buy("4")
            books.append(create(context, number))
            disturb(other, books[0])
            other.buy(books[0])
        return books[0]

    monkeypatch.setattr(own_items, "book", book)
    with store_of("bookstore", tmp_path) as cluster, Client(cluster.frontends()) as client:
        report = runner.run(cluster, ["buy"], tmp_path, print, Options(shared=True))
        assert report.passed, report.to_text()
        assert books != ["1"] and not client.lookup(books[0]).on_sale


@pytest.mark.full
def test_an_idle_shared_bookstore_sells_its_own_books(tmp_path: Path, monkeypatch) -> None:
    """Neither the tests' own requests nor a read of the orders pass for other clients' orders."""
    begin = purchase_scenarios.begin

    def read_and_begin(context):
        with context.operator() as other:
            other.orders()
        return begin(context)

    monkeypatch.setattr(purchase_scenarios, "begin", read_and_begin)
    with store_of("bookstore", tmp_path) as cluster:
        report = runner.run(cluster, ["1-4"], tmp_path, print, Options(shared=True))
    assert report.passed, report.to_text()
    assert not any(each.skipped for each in report.results)


@pytest.mark.full
def test_the_tests_pass_twice_beside_a_client_of_every_item(tmp_path: Path) -> None:
    """That client also looks up and orders the tests' own items."""
    done = threading.Event()

    def shop(frontends: list[str]) -> None:
        with Client(frontends) as client:
            while not done.is_set():
                for each in client.items():
                    client.lookup(each.item)
                    if each.item.endswith("1") and not done.wait(0.02):
                        client.buy(each.item)

    with store_of("raft-toy-store", tmp_path) as cluster, ThreadPoolExecutor() as pool:
        shopping = pool.submit(shop, cluster.frontends())
        try:
            for _ in range(2):
                report = runner.run(cluster, ["51-57"], tmp_path, print, Options(shared=True))
                assert report.passed, report.to_text()
        finally:
            done.set()
        shopping.result()
