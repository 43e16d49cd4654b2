"""Verdicts beside other clients, on the fake store, which has no event feed."""

import dataclasses
from datetime import UTC, datetime, timedelta

import pytest

from emporium import Client, Order
from emporium.lab.checkers.history import now_ns
from emporium.lab.checkers.stray_orders import OrderAttempts
from emporium.lab.report.results import FAILED, PASSED
from emporium.lab.scenarios import purchase_scenarios, runner
from emporium.lab.scenarios.items import LOAD_ITEMS, SCARCE_ITEM
from emporium.lab.scenarios.post_run_checks import REQUESTED
from emporium.lab.workload import recording
from tests.support.fakes import fake_replicas, fake_store
from tests.support.fakes.fake_cluster import FakeCluster
from tests.support.other_clients import other_clients, plain_round
from tests.support.sampling import sampled
from tests.unit.lab.scenarios.test_scenarios import QUICK

SHARED = dataclasses.replace(QUICK, shared=True, settle_s=5, purchases=110)


def run_beside_others(name, output, bug="", items=LOAD_ITEMS[-1:], options=SHARED):
    with FakeCluster.open(bug) as cluster, other_clients(cluster, items, plain_round, 0.002):
        report = runner.run(cluster, [name], output, lambda _line: None, options)
    return report.results[0], report.to_text()


@pytest.mark.parametrize("name", sampled(["3", "9", "1", "2", "4", "5", "8", "13"]))
def test_a_correct_store_passes(name, tmp_path):
    result, text = run_beside_others(name, tmp_path)
    assert result.verdict == PASSED, text
    assert all(name in text and why in text for name, why in result.skipped.items())


@pytest.mark.full
@pytest.mark.parametrize(
    ("bug", "name", "checks"),
    sampled(
        [
            (fake_store.LOSE, "9", {"no acknowledged purchase lost", "order numbers without gap"}),
            (fake_store.OVERSELL, "4", {"three clients win, one loses", "nothing oversold"}),
            (fake_store.CHANGE, "9", {"no acknowledged purchase lost", "conservation"}),
            (fake_store.DOUBLE, "13", {"no duplicate order"}),
            (fake_store.GAP, "9", {"order numbers without gap"}),
            (fake_store.STALE, "9", {"reads linearizable"}),
            (fake_store.UNEQUAL, "2", {"replicas equal"}),
            (fake_store.NOT_CONSERVED, "1", {"conservation"}),
            (fake_replicas.UNEVEN, "3", {purchase_scenarios.BALANCED}),
        ],
        2,
    ),
)
def test_each_injected_bug_fails(bug, name, checks, tmp_path):
    result, text = run_beside_others(name, tmp_path, bug)
    assert result.verdict == FAILED
    assert checks <= {found.name for found in result.checks if not found.passed}, text


def test_an_idle_shared_store_is_held_to_its_golden_logs(tmp_path):
    """Extra lines alone are no evidence of other clients."""
    options = dataclasses.replace(SHARED, settle_s=0.2)
    with FakeCluster.open(fake_replicas.UNCACHED) as cluster:
        (result,) = runner.run(cluster, ["1"], tmp_path, lambda _line: None, options).results
    assert (result.verdict, result.skipped) == (FAILED, {})


def test_a_customer_who_takes_the_scenarios_book_fails_no_check(tmp_path):
    """The purchase comes after the run has found the books unused."""
    with FakeCluster.open() as cluster:

        def buy_first(context):
            with Client(cluster.frontends()) as customer:
                customer.buy("2")
            purchase_scenarios.race_for_the_last(context)

        known = [dataclasses.replace(each, run=buy_first) for each in runner.choose(["4"])]
        options = dataclasses.replace(SHARED, settle_s=0.2)
        report = runner.run(cluster, [], tmp_path, lambda _line: None, options, known)
    assert report.passed, report.to_text()
    assert "three clients win, one loses" in report.results[0].skipped


def test_a_customer_may_order_a_dozen_of_a_load_item(tmp_path):
    """The scarce item still sells out."""
    options = dataclasses.replace(SHARED, purchases=20, settle_s=1)
    with FakeCluster.open() as cluster, Client(cluster.frontends()) as customer:

        def buy(_context):
            assert all(customer.buy(LOAD_ITEMS[0], quantity) for quantity in (11, 12, 13))
            customer.buy(SCARCE_ITEM, customer.lookup(SCARCE_ITEM).stock - 5)
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(recording, "SCARCE_SHARE", 0.9)
                cluster.wait_until(lambda: not customer.lookup(SCARCE_ITEM).stock, 20, "sold out")

        known = [runner.Scenario(1, "probe", buy, under_load=True)]
        report = runner.run(cluster, [], tmp_path, lambda _line: None, options, known)
    assert report.passed, report.to_text()


@pytest.mark.parametrize(
    ("quantity", "seconds", "is_stray"),
    [(17, 1, True), (19, 1, False), (17, -60, False), (17, 60, False)],
)
def test_a_stray_order_has_the_terms_and_the_time_of_an_attempt(quantity, seconds, is_stray):
    attempts, now = OrderAttempts(), now_ns()
    attempts.add(("101", 17), now, now + 30 * 10**9)
    at = datetime.now(UTC) + timedelta(seconds=seconds)
    order = Order(1, "unknown", "101", quantity, "buy", committed_at=at.isoformat())
    assert attempts.check([order]).passed != is_stray


def test_lost_request_counters_are_reported(tmp_path, monkeypatch):
    """A frontend loses them when it restarts."""
    monkeypatch.setattr("emporium.lab.scenarios.other_clients.most_orders", lambda _: None)
    with FakeCluster.open() as cluster, Client(cluster.frontends()) as customer:
        known = [runner.Scenario(1, "probe", lambda _: customer.buy(LOAD_ITEMS[0]))]
        report = runner.run(cluster, [], tmp_path, lambda _line: None, SHARED, known)
    assert REQUESTED in report.results[0].skipped
