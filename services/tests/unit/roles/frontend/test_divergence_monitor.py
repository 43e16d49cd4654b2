"""The divergence monitor, over real catalog state machines."""

import pytest

from emporium.core.contracts.messages.audit_requests import AskSummary
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.ops.errors import NotServing
from emporium.roles.catalog.service import CatalogService
from emporium.roles.frontend.monitor.audit import Auditor
from emporium.roles.frontend.monitor.checks import LATE_MS, Checks
from emporium.roles.frontend.monitor.divergence import DivergenceMonitor
from emporium.roles.frontend.routing.copies import NoCopies
from emporium.roles.frontend.routing.reading import Reader
from tests.support.fakes.fake_context import Replica
from tests.support.in_memory.catalog_data import change, open_catalog
from tests.support.in_memory.frontend import PATIENT_MS, make_frontend


class Group:
    """Three catalog replicas and a frontend's monitor."""

    def __init__(self):
        self.shop = make_frontend()
        self.shop.connections.rule = self._respond
        self.monitor = DivergenceMonitor(self.shop.cluster, self.shop.clock)
        self.replicas = {}
        for number in range(3):
            self.replace(number, "first")

    def replace(self, number, incarnation, group="group"):
        """Start a replica from the initial state."""
        state = open_catalog()
        self.replicas[number] = Replica(state, CatalogService(state))
        self.replicas[number].context.group = group
        self.shop.connections.heartbeat("catalog", number, incarnation=incarnation, group=group)

    def corrupt(self, number):
        """Change only the stock of one replica."""
        inventory = self.replicas[number].machine.inventory
        inventory.change(inventory.get("2"), None, 1)

    def diverged_at(self, *indexes):
        """The monitor's result after each replica has applied the log up to its index."""
        for replica, last in zip(self.replicas.values(), indexes, strict=True):
            for index in range(replica.context.applied + 1, last + 1):
                replica.machine.apply(index, change(f"restock-{index}", "1", None, 1))
                replica.context.applied = index
        self.monitor.check()
        return [int(name[-1]) for name in self.monitor.found.diverged]

    def _respond(self, role, number, query):
        if role != "catalog" or number not in self.replicas:
            raise NotServing("silent")
        self.replicas[number].ask(query)
        return self.replicas[number].context.take_said()[0].payload


@pytest.fixture
def group():
    """A group whose replicas are equal."""
    return Group()


@pytest.mark.parametrize("indexes", [(5, 5, 5), (70, 45, 60)], ids=["idle", "under load"])
def test_the_replica_that_differs_from_the_majority_is_reported_as_diverged(group, indexes):
    """Under load, no two replicas respond at the same index."""
    assert group.diverged_at(*indexes) == []
    group.corrupt(1)
    assert group.diverged_at(*(3 * index for index in indexes)) == [1]


def test_a_tie_reports_both_replicas_as_diverged_until_a_third_decides(group):
    """Later ties with the outvoted replica do not blame a correct one."""
    group.corrupt(0)
    assert group.diverged_at(5, 5, 4) == [0, 1]
    assert group.diverged_at(5, 5, 5) == [0]
    assert group.diverged_at(7, 7, 6) == [0]


def test_a_diverged_replica_stays_reported_while_it_lags_or_does_not_respond(group):
    """Otherwise the alert's waiting period would restart."""
    assert group.diverged_at(40, 40, 40) == []
    group.corrupt(2)
    assert group.diverged_at(41, 41, 41) == [2]
    assert group.diverged_at(44, 43, 42) == [2]
    del group.replicas[2]
    assert group.diverged_at(45, 45) == [2]


def test_a_rebuilt_replica_is_no_longer_reported_as_diverged_even_before_its_state_transfer(group):
    group.corrupt(2)
    assert group.diverged_at(40, 40, 40) == [2]
    group.replace(2, "second")
    assert group.diverged_at(40, 40, 2) == []
    group.replicas[2].machine.resume(group.replicas[0].machine.head())
    group.replicas[2].context.applied = 40
    assert group.diverged_at(70, 70, 70) == []


def test_a_replica_of_a_restored_group_is_not_reported_for_differing_from_the_old_group(group):
    """It has different states at the same indexes."""
    assert group.diverged_at(40, 40, 40) == []
    group.replace(0, "second", "restored")
    group.corrupt(0)
    assert group.diverged_at(40, 40, 40) == []


def test_the_periodic_check_skips_the_audit_while_the_catalog_is_unchanged(group):
    shop = make_frontend()
    reader = Reader(shop.cluster, NoCopies(), RequestPermits(4).line(), PATIENT_MS, 100.0)
    checks = Checks(reader, Auditor(shop.cluster, shop.clock), shop.clock, group.monitor)
    for index, audits in ((5, 1), (5, 1), (6, 2)):
        group.diverged_at(index, index, index)
        shop.clock.advance(LATE_MS)
        checks.check()
        assert shop.connections.calls.count(("catalog", 0, AskSummary())) == audits
        assert checks.verdict.replicas_equal is True
        assert checks.verdict.at == shop.clock.stamp_ms()
