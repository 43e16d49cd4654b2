"""Single faults that stay, with the default timings. All times are virtual."""

import itertools

import pytest

from emporium.contracts import shop_requests as shop
from emporium.contracts.catalog_requests import ItemFound
from emporium.replication import levels
from emporium.replication.messages import ChooseLeader
from tests.simulation.liveness import Customer
from tests.simulation.plan import MODES, Plan
from tests.simulation.run import Store
from tests.simulation.world import World

pytestmark = pytest.mark.simulation
every_mode = pytest.mark.parametrize("mode", MODES)
ROLES = ("catalog", "order")


def cases(**axes):
    """Every combination of the values. One in three runs by default, so that each value occurs."""
    found = []
    for combination in itertools.product(*map(enumerate, axes.values())):
        positions, values = zip(*combination, strict=True)
        found.append(pytest.param(*values, marks=[pytest.mark.long] if sum(positions) % 3 else []))
    return pytest.mark.parametrize(tuple(axes), found)


class Shop:
    """A store that has started, and one customer."""

    def __init__(self, mode="primary-backup", **changes):
        plan = Plan(
            1,
            heartbeat_ms=250.0,
            timeout_ms=1_000.0,
            lease_ms=400.0,
            steady_ms=2_000.0,
            clients=0,
            frontends=1,
            catalog_mode=mode,
            order_mode=mode,
            nominators=("picking",) if mode == "leader" else (),
            level=levels.NEWEST,
        ).changed(**changes)
        self.world = World(1)
        self.store = Store(self.world, plan)
        self.store.start()
        self.frontend, self.leader = self.store.frontends[0], self.store.leader
        self.customer = Customer(self.store, self.frontend)
        self.idle(5)

    def idle(self, seconds):
        self.world.run_until(self.world.now + 1_000 * seconds)

    def cut(self, source, target, *, both=True):
        self.store.network.cut(source.name, target.name)
        if both:
            self.store.network.cut(target.name, source.name)

    def delay(self, victim, ms, others=None):
        for name in [each.name for each in others] if others else self.store.names:
            self.store.network.delays[victim.name, name] = ms
            self.store.network.delays[name, victim.name] = ms

    def seconds_until_quick(self):
        began = self.world.now
        while not self.customer.buy():
            assert self.world.now - began < 30_000, "sales do not recover"
        return (self.world.now - began) / 1_000

    def sell(self, seconds):
        """Returns the share of the time with quick sales, and the number of elections."""
        began, before, self.customer.quick_ms = self.world.now, self.epochs(), 0.0
        while self.world.now - began < 1_000 * seconds:
            self.customer.buy()
        return self.customer.quick_ms / (self.world.now - began), self.epochs() - before

    def epochs(self):
        return sum(self.store.watch.newest_epochs.values())

    def ask(self, send):
        answers = []
        send(5_000.0, lambda answer, **_: answers.append(answer))
        while not answers:
            self.idle(0.05)
        return answers[0]

    def problems(self):
        return {(each.kind, *each.processes) for each in self.frontend.view.problems()}


def name(replica):
    return f"{replica.role}-{replica.replica}"


@cases(mode=MODES, lost=("both directions", "requests", "responses"))
def test_sales_resume_within_five_seconds_of_a_cut_between_the_leaders(mode, lost):
    s = Shop(mode)
    order, catalog = s.leader("order"), s.leader("catalog")
    ends = (catalog, order) if lost == "responses" else (order, catalog)
    s.cut(*ends, both=lost == "both directions")
    assert s.seconds_until_quick() <= 5
    assert s.sell(8) == (pytest.approx(1), 0)
    assert s.problems() == {("link_down", name(catalog), name(order))}
    assert not s.frontend.view.why_not_selling()


@every_mode
def test_a_catalog_leader_that_reaches_no_order_replica_hands_over(mode):
    s = Shop(mode)
    catalog = s.leader("catalog")
    for order in s.store.replicas["order"]:
        s.cut(catalog, order)
    assert s.seconds_until_quick() <= 5
    assert s.leader("catalog") is not catalog


def test_groups_that_are_cut_apart_keep_their_leaders_and_report_it():
    s = Shop()
    for catalog in s.store.replicas["catalog"]:
        for order in s.store.replicas["order"]:
            s.cut(catalog, order)
    assert s.sell(10) == (0, 0)
    assert len(s.problems()) == 9
    assert s.frontend.view.why_not_selling()
    s.store.network.cuts.clear()
    assert s.seconds_until_quick() <= 2
    s.idle(2)
    assert (s.problems(), s.frontend.view.why_not_selling()) == (set(), "")


@cases(mode=MODES, role=ROLES, fault=("cut", "requests lost", "slow"))
def test_a_frontend_reaches_the_leader_through_a_follower(mode, role, fault):
    s = Shop(mode, cache_mode="off")
    leader, epochs = s.leader(role), s.epochs()
    if fault == "slow":
        s.delay(s.frontend, 300.0, [leader])
    else:
        s.cut(s.frontend, leader, both=fault == "cut")
    s.idle(7 if fault == "slow" else 4)
    began, edit = s.world.now, shop.EditItems("edit", (shop.ItemEdit("1", price=7),))
    assert s.customer.buy()
    assert isinstance(s.ask(lambda *rest: s.frontend.change(edit, *rest)), shop.ItemsWritten)
    for _ in range(3):
        assert isinstance(s.ask(lambda *rest: s.frontend.read("1", "", *rest)), ItemFound)
    assert s.world.now - began < 800
    assert (s.leader(role), s.epochs()) == (leader, epochs)
    assert [each[0] for each in s.problems()] == ["slow_link" if fault == "slow" else "link_down"]
    s.store.network.cuts.clear()
    s.store.network.delays.clear()
    s.idle(3)
    assert s.frontend.view.leader(role).route == leader.replica


def test_a_request_in_flight_moves_to_a_follower():
    s = Shop()
    s.cut(s.frontend, s.leader("order"))
    probes = s.store.probes
    assert s.seconds_until_quick() <= 3
    assert s.leader("order").machine.orders.orders == s.store.probes - probes


def test_a_dead_leader_is_not_reported_as_a_broken_link():
    s = Shop()
    dead = s.leader("order")
    dead.pause()
    for _ in range(100):
        s.idle(0.05)
        leader = s.frontend.view.leader("order")
        assert leader is None or leader.route == leader.replica
        assert not s.problems()


@cases(mode=MODES, role=ROLES, delay_ms=(600.0, 150.0))
def test_a_replica_with_slow_links_stops_leading_for_good(mode, role, delay_ms):
    s = Shop(mode)
    slow = s.leader(role)
    s.delay(slow, delay_ms)
    assert s.sell(12)[1] <= 4
    share, elections = s.sell(15)
    assert (share >= 0.8, elections) == (True, 0)
    assert all(kind == "slow_link" and name(slow) in ends for kind, *ends in s.problems())
    assert s.problems()


@pytest.mark.parametrize("mode", ["primary-backup", "leader"])
def test_failed_transfers_back_off_when_the_vitals_show_nothing(mode):
    """Only the requests for a vote are lost."""
    s = Shop(mode, cache_mode="off", orders=1)
    preferred = s.leader("catalog")
    preferred.crash()
    s.idle(3)
    s.store.network.swallow = lambda source, arguments: (
        source == preferred.name and "RequestVote" in repr(arguments[:1])
    )
    preferred.start()
    s.idle(90)
    first = s.world.counts["transfer_started"]
    s.idle(45)
    assert 3 <= first <= 10
    assert s.world.counts["transfer_started"] - first <= 2


def test_a_leader_that_keeps_losing_its_majority_campaigns_last():
    """Only the acknowledgements that replica 0 would receive are lost."""
    s = Shop(cache_mode="off", orders=1, steady_ms=1e9)
    first = s.leader("catalog")
    deliver = first.deliver
    first.deliver = lambda event: None if "Appended" in repr(event) else deliver(event)
    s.cut(*s.store.replicas["catalog"][1:])
    s.idle(8)
    assert first.node.core.election.timer.others_go_first()


@every_mode
@pytest.mark.parametrize("role", ROLES)
def test_a_leader_with_a_slow_disk_hands_over_until_the_disk_recovers(mode, role):
    s = Shop(mode)
    slow = s.leader(role)
    slow.sync_ms, began = 400.0, s.world.now
    while s.leader(role) in (slow, None):
        s.customer.buy()
        assert s.world.now - began <= 10_000
    s.sell(5)
    assert s.sell(8) == (pytest.approx(1), 0)
    assert s.problems() == {("slow_disk", name(slow))}
    slow.sync_ms = 1.0
    s.idle(10)  # without a single order
    assert not s.problems()
    assert (s.leader(role) is slow) == (mode != "raft")


def test_a_replica_that_restarts_on_a_slow_disk_gets_no_failback():
    s = Shop()
    slow = s.leader("catalog")
    slow.crash()
    s.idle(2)
    slow.sync_ms, epochs = 400.0, s.epochs()
    slow.start()
    s.idle(15)
    assert s.store.operator.ask("catalog", ChooseLeader(slow.replica))
    s.idle(3)
    assert s.epochs() == epochs


def test_single_stalls_cause_no_handover():
    s = Shop()
    leader, epochs = s.leader("catalog"), s.epochs()
    for _ in range(10):
        leader.sync_ms = 400.0
        s.customer.buy()
        leader.sync_ms = 1.0
        s.sell(1)
    assert s.epochs() == epochs


@every_mode
def test_a_store_with_only_slow_disks_elects_leaders_and_sells(mode):
    s = Shop(mode)
    for replica in s.store.everyone:
        replica.sync_ms = 440.0  # 550 ms on average
        replica.crash()
        replica.start()
    s.sell(25)
    ledger = s.store.replicas["catalog"][0].machine.ledger
    sold = ledger.orders
    assert s.sell(30)[1] == 0
    assert ledger.orders - sold >= 5
    for replica in s.store.everyone:
        replica.sync_ms = 1.0
    s.sell(8)
    assert {replica.state.timeout for replica in s.store.everyone} == {1_000.0}


def test_a_lease_holder_with_a_slow_link_does_not_slow_other_frontends():
    s = Shop(frontends=2)
    s.delay(s.store.frontends[1], 140.0)
    s.sell(6)
    assert s.sell(20)[0] == pytest.approx(1)
    s.store.network.delays.clear()
    s.sell(15)
    assert s.store.frontends[1].cache_client.session()
