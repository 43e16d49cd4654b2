"""Single faults that stay, with the default timings. All times are virtual."""

import itertools

import pytest

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import ItemFound
from emporium.core.replication.messages import ChooseLeader
from tests.simulation.plan import MODES
from tests.simulation.small_shop import Shop

pytestmark = pytest.mark.simulation
every_mode = pytest.mark.parametrize("mode", MODES)
ROLES = ("catalog", "order")


def cases(**axes):
    """Every combination of the values. One in three runs by default, so that each value occurs."""
    found = []
    for combination in itertools.product(*map(enumerate, axes.values())):
        positions, values = zip(*combination, strict=True)
        found.append(pytest.param(*values, marks=[pytest.mark.full] if sum(positions) % 3 else []))
    return pytest.mark.parametrize(tuple(axes), found)


def name(replica):
    """The name that operators see."""
    return f"{replica.role}-{replica.replica}"


@cases(mode=MODES, lost=("both directions", "requests", "responses"))
def test_sales_resume_within_five_seconds_of_a_cut_between_the_leaders(mode, lost):
    """The order leader hands over once, and the frontend names the link."""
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
    """No order replica could help, so the catalog has to move."""
    s = Shop(mode)
    catalog = s.leader("catalog")
    for order in s.store.replicas["order"]:
        s.cut(catalog, order)
    assert s.seconds_until_quick() <= 5
    assert s.leader("catalog") is not catalog


def test_groups_that_are_cut_apart_keep_their_leaders_and_report_it():
    """No replica is better than another, so an election would not help."""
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
    """Orders, item writes and reads are quick, and the route ends with the fault."""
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
    """The purchase that was sent into the cut succeeds too."""
    s = Shop()
    s.cut(s.frontend, s.leader("order"))
    probes = s.store.probes
    assert s.seconds_until_quick() <= 3
    assert s.leader("order").machine.orders.orders == s.store.probes - probes


@pytest.mark.parametrize("phase_s", [0.0, 0.15, 0.3])
def test_a_dead_leader_is_not_reported_as_a_broken_link(phase_s):
    """The followers' last reports about it must not create a route."""
    s = Shop("raft")  # its election takes longest
    s.idle(phase_s)
    s.leader("order").pause()
    for _ in range(100):
        s.idle(0.05)
        leader = s.frontend.view.leader("order")
        assert leader is None or leader.route == leader.replica
        assert not s.problems()


@pytest.mark.full
@cases(mode=MODES, role=ROLES, delay_ms=(600.0, 150.0))
def test_a_replica_with_slow_links_stops_leading_for_good(mode, role, delay_ms):
    """600 ms also costs the leader its majority; 150 ms does not."""
    s = Shop(mode)
    slow = s.leader(role)
    s.delay(slow, delay_ms)
    assert s.sell(12)[1] <= 4
    share, elections = s.sell(15)
    assert (share >= 0.8, elections) == (True, 0)
    assert all(kind == "slow_link" and name(slow) in ends for kind, *ends in s.problems())
    assert s.problems()


@pytest.mark.full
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


@cases(role=ROLES, mode=MODES)
def test_a_leader_with_a_slow_disk_hands_over_until_the_disk_recovers(mode, role):
    """The handover takes at most 10 s, and an idle replica notices the recovery."""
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
    """An operator cannot choose it either."""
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


@pytest.mark.full
@cases(mode=MODES, role=ROLES)
def test_a_slow_disk_does_not_lead_even_when_every_commit_needs_it(mode, role):
    """Only two replicas are left, so their commit times are equal."""
    s = Shop(mode)
    slow = s.leader(role)
    slow.sync_ms = 400.0
    s.sell(12)
    s.leader(role).crash()
    s.sell(15)
    assert s.leader(role) not in (slow, None)
    assert s.sell(10)[1] == 0
    slow.sync_ms = 1.0
    s.sell(15)
    assert (s.leader(role) is slow) == (mode != "raft")


def test_single_stalls_cause_no_handover():
    """One slow sync per second is tolerated."""
    s = Shop()
    leader, epochs = s.leader("catalog"), s.epochs()
    for _ in range(10):
        leader.sync_ms = 400.0
        s.customer.buy()
        leader.sync_ms = 1.0
        s.sell(1)
    assert s.epochs() == epochs


@pytest.mark.full
@every_mode
def test_a_store_with_only_slow_disks_elects_leaders_and_sells(mode):
    """The failure timeout grows, and returns to its setting afterwards."""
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


def test_a_lease_holder_with_a_slow_link_does_not_slow_other_frontends(monkeypatch):
    """It loses its lease, and gets one again after the fault."""
    s = Shop(frontends=2)
    monkeypatch.setattr("tests.simulation.liveness.QUICK", 0.1)
    s.delay(s.store.frontends[1], 80.0)  # much slower, and it would never obtain a lease
    s.sell(6)
    assert s.sell(20)[0] == pytest.approx(1)
    s.store.network.delays.clear()
    s.sell(15)
    assert s.store.frontends[1].cache_client.session()


def health_samples(shop, seconds):
    """Why the frontend cannot sell, and its problems, after each purchase for some time."""
    samples, end = set(), shop.world.now + 1_000 * seconds
    while shop.world.now < end:
        shop.customer.buy()
        samples.add((bool(shop.frontend.view.why_not_selling()), frozenset(shop.problems())))
    return samples


def test_frontends_that_share_an_id_keep_selling():
    """The id defaults to 0, and replicas echo only one of them."""
    s = Shop(frontends=2, cache_mode="off")
    twin = s.store.frontends[1]
    twin.crash()
    twin.number = 0
    twin.start()
    for _ in range(100):
        s.idle(0.1)
        assert len(s.frontend.view.healthy("order")) == len(s.frontend.view.healthy("catalog")) == 3


def test_a_frontend_that_reaches_no_catalog_replica_still_sells():
    """Orders go through the order group."""
    s = Shop()
    for catalog in s.store.replicas["catalog"]:
        s.cut(s.frontend, catalog)
    s.idle(5)
    assert s.customer.buy()
    assert not s.frontend.view.why_not_selling()


def test_a_follower_that_cannot_forward_is_not_a_route():
    """It still hears the leader."""
    s = Shop()
    leader, follower, other = s.store.replicas["order"]
    s.cut(s.frontend, leader)
    s.cut(s.frontend, other)
    s.cut(follower, leader, both=False)
    s.idle(6)
    assert s.frontend.view.why_not_selling()


@pytest.mark.full
@pytest.mark.parametrize("slow", ["between the groups", "to the order group", "disks"])
def test_a_store_that_is_slower_than_the_request_timeout_cannot_sell(slow):
    """Nothing is down, but no order completes within 5 s."""
    s = Shop(cache_mode="off")
    if slow == "disks":
        for replica in s.store.everyone:
            replica.sync_ms = 2_000.0
    else:
        for end in s.store.replicas["catalog"] if slow == "between the groups" else [s.frontend]:
            s.delay(end, 3_000.0, s.store.replicas["order"])
    s.sell(25)
    assert {stopped for stopped, _ in health_samples(s, 30)} == {True}


@pytest.mark.full
def test_a_very_slow_disk_is_named_steadily_and_no_link_is_blamed():
    """Its replica is silent for seconds at a time."""
    s = Shop()
    slow = s.leader("catalog")
    slow.sync_ms = 3_000.0
    s.sell(25)
    assert health_samples(s, 25) == {(False, frozenset({("slow_disk", name(slow))}))}
