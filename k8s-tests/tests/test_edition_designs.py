"""`make test-job` passes on each design and beside a buyer, fails on a lost order, and refuses a
real shop."""

import itertools
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from emporium import Order
from emporium_e2e._default_job import DEFAULT_JOB_S, DEFAULT_SCENARIOS, passed_in
from emporium_e2e.cluster import ROOT
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import CHART, INSTALL_S, Shop
from emporium_tools.errors import ProgramError
from emporium_tools.programs import run

pytestmark = pytest.mark.release

ONE_CATALOG = [9, 11, 13, 21, 22, 24, 31]
DESIGNS = {
    "bookstore": [1, 2, 3, 4, 11, 13, 24, 31, 50],
    "replicated-bookstore": [number for number in DEFAULT_SCENARIOS if number != 10],
    "stock-bazaar": [*ONE_CATALOG, 51, 52, 53, 56, 57],
    "toy-store": [*ONE_CATALOG, 51, 52, 53, 54, 56, 57, 58, 61],
    "raft-toy-store": [*ONE_CATALOG, 51, 52, 53, 54, 55, 56, 57, 59, 60],
}
BUG = ROOT / "services/tests/support/lost_order/sitecustomize.py"


def install(shop: Shop, *words: str) -> None:
    """Install the chart without the scenarios' items, as a user does."""
    options = [each for each in shop.chart_options() if not each.startswith("--set-file=items=")]
    shop.helm.install(*options, *words, wait_s=INSTALL_S)


def make_test_job(shop: Shop, names: str = "") -> str:
    """The command's output. Raises ProgramError if it fails."""
    where = (f"NAMESPACE={shop.namespace}", f"CONTEXT={shop.kubectl.context}")
    with shop.cluster.user_environment() as env:
        command = ("make", "test-job", *where, f"NAMES={names}")
        output = run(command, DEFAULT_JOB_S, cwd=ROOT, env=env).decode()
    report(output)
    return output


@pytest.mark.parametrize("design", DESIGNS)
def test_a_design_passes(design: str, empty: Shop, steps: Steps) -> None:
    """Every scenario that fits the design runs."""
    with empty.evidence_of_failure():
        install(empty, f"--values={CHART / f'values-{design}.yaml'}")
        with steps.step(f"run `make test-job` on {design}"):
            assert passed_in(make_test_job(empty)) == DESIGNS[design]


@contextmanager
def buyer(shop: Shop) -> Iterator[None]:
    """Order, hold, cancel, restock and reprice an item several times a second."""
    stop = threading.Event()

    def use() -> None:
        for number in itertools.count():
            store.lookup("mug")
            store.buy("mug")
            held = store.place_order({"mug": 2}, "buyer", hold_seconds=2)
            if isinstance(held, Order) and number % 2:
                store.cancel(held.number)
            store.change("mug", price=500 + number, restock=1)
            if stop.wait(0.2):
                return

    with shop.open_store() as store, ThreadPoolExecutor(1) as pool:
        store.create_item("mug", price=500, stock=1_000)
        using = pool.submit(use)
        try:
            yield
        finally:
            stop.set()
            using.result()


def test_the_job_passes_beside_a_buyer(empty: Shop) -> None:
    """No scenario here deletes a frontend, which would end the buyer's port-forward."""
    with empty.evidence_of_failure():
        install(empty)
        with buyer(empty):
            output = make_test_job(empty, "1 3 5 6 9 13")
    assert passed_in(output) == [1, 3, 5, 6, 9, 13]
    assert "golden logs" in output
    # Scenario 9 has crashed the order leader and deleted its log, and the successor knows why.
    report(status := empty.operate("status"))
    assert status.count("has led since") == 2
    logs = empty.operate("logs", "order", "--lines=100000")
    assert "(refused_connections: order-0" in logs or "(silence: order-0" in logs


def test_a_lost_order_fails_the_job(empty: Shop) -> None:
    """The store acknowledges an order, and then no longer has it."""
    install(empty, f"--values={CHART / 'values-bookstore.yaml'}", *empty.bug_options(BUG))
    with pytest.raises(ProgramError) as failure:
        make_test_job(empty, "retry-storm")
    assert "no acknowledged purchase lost" in failure.value.output
    assert not empty.kubectl.items("jobs,roles,rolebindings")


def test_a_real_shop_is_refused(empty: Shop) -> None:
    """It gets neither a Job nor an item."""
    install(empty, "--set=edition=shop")
    with pytest.raises(ProgramError) as failure:
        make_test_job(empty)
    assert "faults=true" in failure.value.output
    assert not empty.kubectl.items("jobs")
    with empty.open_store() as store:
        assert not store.items()
