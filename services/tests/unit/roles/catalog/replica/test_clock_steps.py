"""Holds and rejections keep their duration when every wall clock steps (PROTOCOL 3.3)."""

from collections import deque
from functools import partial
from itertools import count

import pytest

from emporium.core.contracts.messages.catalog_requests import RegisterOrders
from emporium.core.contracts.messages.clock import CLOCK_LEVEL, ResetClock
from emporium.core.contracts.messages.shop_requests import SubmitOrder
from emporium.core.leases.manager import LeaseManager
from emporium.core.node.node import Node
from emporium.core.replication import effects as fx
from emporium.core.replication.core import Core
from emporium.core.replication.log.stamps import StampedTime
from emporium.core.replication.messages import Envelope
from emporium.core.replication.settings import CoreSettings
from emporium.core.replication.state import State
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.memory_journal import MemoryJournal
from tests.support.in_memory.wired_shop import ITEMS, cart

TICK_MS, MINUTE_MS, HOUR_MS = 125, 60_000, 3_600_000


class Catalog:
    """A whole group in memory, whose replicas share one machine's clocks."""

    def __init__(self, voters, level=CLOCK_LEVEL, **options):
        self.now, self.wall_error_ms = 0, 0
        self.own_errors_ms = {}  # by replica, instead of `wall_error_ms`
        self.missing_heartbeats = set()  # the replicas that receive only the other messages
        self._numbers, self.nodes = count(1), {}
        self.logged_resets = 0
        self._data, self._options = data_set(ITEMS, level=level), options
        self._journals = {n: MemoryJournal(partial(str, f"disk-{n}")) for n in range(voters)}
        for replica, journal in self._journals.items():
            journal.open()
            self.start(replica)
        self.run(5_000)
        self._step(self.leader, fx.Request("r", RegisterOrders("orders", 1, 0, ""), 10_000))

    @property
    def leader(self):
        (found,) = (node for node in self.nodes.values() if node.leading)
        return found

    @property
    def error_ms(self):
        """How far cluster time is ahead of real time."""
        return self.leader.clock + self.leader.service.state.clock_shift - START - self.now

    @property
    def open_holds(self):
        return self.leader.status()["open_holds"]

    def order(self, *lines, **options):
        """Submit a cart, and return its key."""
        request, deadline = cart(*lines, **options), self.leader.clock + 1_000
        submitted = SubmitOrder(next(self._numbers), request, "orders", 1, deadline)
        self._step(self.leader, fx.Pushed("order", 0, (submitted,)))
        self.run(TICK_MS)
        return request.request_id

    def reset(self):
        self.run(1_000)
        self._step(self.leader, fx.Request("reset", ResetClock(dry_run=False), self.now + 1_000))
        self.run(TICK_MS)

    def start(self, replica):
        """Start a new process on the replica's journal."""
        state, durable = CatalogState(), self._journals[replica].durable()
        settings = CoreSettings("catalog", replica, tuple(self._journals), data=self._data)
        core = Core(settings, state, durable, float(self.now), LeaseManager)
        self.nodes[replica] = Node(core, CatalogService(state, **self._options))

    def restart(self):
        """Every replica forgets what it knew about the time."""
        for node in self.nodes.values():
            node.core.time = StampedTime(node.core.replica, node.service.state)

    def run(self, ms):
        for _ in range(ms // TICK_MS):
            self.now += TICK_MS
            for node in self.nodes.values():
                self._step(node)

    def _step(self, node, *events):
        waiting = deque([(node, events)])
        while waiting:
            node, events = waiting.popleft()
            error_ms = self.own_errors_ms.get(node.replica, self.wall_error_ms)
            effects = node.step(events, self.now, START + self.now + error_ms)
            self.logged_resets += sum(each.name == "clock_reset" for each in effects.events)
            own = node.core.replica
            messages = [*effects.send_early, *effects.send]
            if effects.heartbeat:
                skipped = {own.id, *self.missing_heartbeats}
                messages += [(to, effects.heartbeat) for to in self.nodes if to not in skipped]
            journal = self._journals[own.id]
            if effects.persist:
                journal.write(effects.persist)
                journal.sync()
                waiting.append((node, [fx.Persisted()]))
            if effects.committed:
                journal.mark_committed(effects.committed)
            for to, message in messages:
                if to in self.nodes:
                    envelope = Envelope(own.group, own.id, own.incarnation, message)
                    waiting.append((self.nodes[to], [fx.Received(envelope)]))


@pytest.fixture(params=[1, 3], ids=["sole voter", "three voters"])
def catalog(request):
    """A catalog with a hold of one minute."""
    found = Catalog(request.param)
    found.order(("a", 1), hold_seconds=60)
    assert found.open_holds == 1
    return found


@pytest.mark.parametrize("hours", [1, 48, -1])
def test_a_wall_clock_jump_does_not_expire_holds_or_stored_rejections_early(catalog, hours):
    """The hold still expires, within 1% of its duration."""
    rejected = catalog.order(("b", 2))
    catalog.wall_error_ms = hours * HOUR_MS
    catalog.run(59_000)
    assert catalog.open_holds == 1
    catalog.run(2_000)
    assert catalog.open_holds == 0
    assert catalog.leader.service.state.refusals.find(rejected)


@pytest.mark.parametrize("hours", [1, -1])
def test_cluster_time_returns_to_real_time_after_a_wall_clock_jump_is_undone(catalog, hours):
    """Recovery takes about as long as the clocks were wrong."""
    catalog.wall_error_ms = hours * HOUR_MS
    catalog.run(MINUTE_MS)
    catalog.wall_error_ms = 0
    catalog.run(MINUTE_MS + 2_000)
    assert -250 <= catalog.error_ms <= 0


def test_cluster_time_gradually_catches_up_with_a_small_lasting_wall_clock_jump(catalog):
    """Until then, the leader reports the difference."""
    catalog.wall_error_ms = 1_500
    catalog.run(1_000)
    assert catalog.leader.status()["clock_offset_seconds"] == pytest.approx(1.5, abs=0.3)
    catalog.run(3 * MINUTE_MS)
    assert 1_250 <= catalog.error_ms <= 1_500
    assert catalog.leader.status()["clock_offset_seconds"] == pytest.approx(0, abs=0.3)


def test_cluster_time_includes_the_hours_for_which_the_machine_was_suspended(catalog):
    """The monotonic clock counts the suspension, so the hold has expired."""
    catalog.now += 8 * HOUR_MS
    catalog.run(5_000)
    assert -250 <= catalog.error_ms <= 0
    assert catalog.open_holds == 0


def test_a_wall_clock_jump_does_not_expire_a_hold_early_even_after_a_long_uptime(catalog):
    """Cluster time slews by up to 1%, and 1% of this uptime is more than the step."""
    catalog.now += 200 * HOUR_MS
    catalog.run(5_000)
    catalog.order(("a", 1), hold_seconds=60)
    catalog.wall_error_ms = HOUR_MS
    catalog.run(5_000)
    assert catalog.open_holds == 1


def test_a_new_leader_does_not_adopt_a_wall_clock_jump_that_it_saw_as_a_follower():
    """The followers saw the clocks before the step."""
    catalog = Catalog(3)
    catalog.order(("a", 1), hold_seconds=60)
    catalog.wall_error_ms = HOUR_MS
    catalog.run(5_000)
    del catalog.nodes[catalog.leader.replica]
    catalog.run(10_000)
    assert catalog.open_holds == 1
    assert abs(catalog.error_ms) <= 250


def test_a_leader_that_restarted_after_a_wall_clock_jump_adopts_the_new_time():
    """To a new process, a step looks like an outage."""
    catalog = Catalog(3)
    catalog.wall_error_ms = HOUR_MS
    catalog.run(1_000)
    del catalog.nodes[catalog.leader.replica]
    catalog.restart()
    catalog.run(10_000)
    assert catalog.error_ms == pytest.approx(HOUR_MS, abs=250)


@pytest.mark.parametrize("hours", [48, -48])
def test_a_manual_clock_reset_sets_cluster_time_to_the_wall_clock_without_expiring_holds(
    catalog, hours
):
    """A later step is slewed again."""
    catalog.wall_error_ms = hours * HOUR_MS
    catalog.reset()
    assert catalog.leader.status()["clock_offset_seconds"] == pytest.approx(0, abs=0.3)
    catalog.wall_error_ms += HOUR_MS
    catalog.run(57_000)
    assert catalog.error_ms == pytest.approx(hours * HOUR_MS, abs=1_000)
    assert catalog.open_holds == 1
    catalog.run(3_000)
    assert catalog.open_holds == 0


@pytest.mark.parametrize("hours", [48, -48])
@pytest.mark.parametrize("history", ["lagged", "restarted", "jumped"])
def test_a_replica_that_missed_a_manual_clock_reset_uses_the_new_time_once_it_leads(hours, history):
    """It has `jumped` if it adopted the step as a leader, and no other replica learned of that."""
    catalog = Catalog(3)
    catalog.order(("a", 1), hold_seconds=60)
    absent = catalog.nodes.pop(0)
    catalog.wall_error_ms = hours * HOUR_MS
    catalog.run(5_000)
    catalog.reset()
    catalog.run(10_000)
    if history == "restarted":
        absent.core.time = StampedTime(absent.core.replica, absent.service.state)
    elif history == "jumped":
        absent.core.time._value += 48 * HOUR_MS
        absent.core.become(State.FOLLOWER)
    del catalog.nodes[catalog.leader.replica]
    catalog.nodes[0] = absent
    catalog.run(15_000)
    assert catalog.leader is absent
    assert catalog.error_ms == pytest.approx(hours * HOUR_MS, abs=500)
    assert catalog.open_holds == 1


def test_a_replica_that_missed_a_clock_reset_ignores_the_clocks_in_its_old_heartbeats():
    """Other messages show that its peers are alive before their next heartbeats arrive. With the
    new shift, their clocks from before the step would be two days ahead of log time."""
    catalog = Catalog(3)
    catalog.order(("a", 1), hold_seconds=60)
    absent = catalog.nodes.pop(0)
    catalog.wall_error_ms = -48 * HOUR_MS
    catalog.run(5_000)
    catalog.reset()
    catalog.nodes[0], catalog.missing_heartbeats = absent, {0}
    for _ in range(30_000 // TICK_MS):
        catalog.run(TICK_MS)
        if absent.leading:
            break
    catalog.run(TICK_MS)
    assert catalog.leader is absent
    catalog.missing_heartbeats.clear()
    catalog.run(2_000)
    assert catalog.error_ms == pytest.approx(-48 * HOUR_MS, abs=500)
    assert catalog.open_holds == 1


def test_a_clock_that_a_reset_leaves_ahead_does_not_raise_the_ceiling():
    """Replica 2 has missed the step back, or its heartbeat predates it. Then another clock errs."""
    catalog = Catalog(3)
    catalog.order(("a", 1), hold_seconds=60)
    catalog.wall_error_ms, catalog.own_errors_ms = -48 * HOUR_MS, {2: 0}
    catalog.reset()
    catalog.own_errors_ms[0] = -47 * HOUR_MS
    catalog.run(2_000)
    assert catalog.error_ms == pytest.approx(-48 * HOUR_MS, abs=500)
    assert catalog.open_holds == 1


def test_a_replica_that_applies_a_missed_clock_reset_does_not_adopt_a_later_jump():
    """It has kept running, so the jump cannot be an outage."""
    catalog = Catalog(3)
    catalog.order(("a", 1), hold_seconds=1_800)
    absent = catalog.nodes.pop(0)
    catalog.wall_error_ms = HOUR_MS
    catalog.run(5_000)
    catalog.reset()
    catalog.wall_error_ms, catalog.nodes[0] = 2 * HOUR_MS, absent
    catalog.run(15_000)
    assert catalog.leader is absent
    assert catalog.error_ms == pytest.approx(HOUR_MS, abs=1_000)
    assert catalog.open_holds == 1


@pytest.mark.parametrize("hours", [1, -1])
def test_a_replica_that_starts_without_a_clock_reset_counts_the_outage(hours):
    """The only other clock that it knows at first is a day behind."""
    catalog = Catalog(3)
    del catalog.nodes[0]
    catalog.wall_error_ms = hours * HOUR_MS
    catalog.run(5_000)
    catalog.reset()
    catalog.order(("a", 1), hold_seconds=600)
    catalog.nodes.clear()
    catalog.now += 2 * HOUR_MS
    catalog.own_errors_ms = {1: -24 * HOUR_MS}
    for replica in range(3):
        catalog.start(replica)
        catalog.run(10_000)
    assert catalog.error_ms == pytest.approx(hours * HOUR_MS, abs=500)
    assert catalog.open_holds == 0


@pytest.mark.parametrize(
    ("clocks", "hours"), [((9, 1, 1), 1), ((-9, 1, 1), 1), ((1, 2, 3), 0), ((-9, 1), 0)]
)
def test_a_manual_clock_reset_changes_cluster_time_only_if_a_majority_of_wall_clocks_agree(
    clocks, hours
):
    """The first clock is the leader's. A replica without a clock is down."""
    catalog = Catalog(3)
    catalog.nodes.pop(len(clocks), None)
    catalog.own_errors_ms = {replica: each * HOUR_MS for replica, each in enumerate(clocks)}
    catalog.reset()
    assert catalog.error_ms == pytest.approx(hours * HOUR_MS, abs=500)


@pytest.fixture(params=[1, 3], ids=["sole voter", "three voters"])
def following(request):
    """A catalog that follows its clocks, with a hold of half an hour."""
    found = Catalog(request.param, follow_clocks=True)
    found.order(("a", 1), hold_seconds=1_800)
    return found


@pytest.mark.parametrize("minutes", [(10, 60, 0), (480, 540, 480)])
def test_auto_clock_reset_adopts_forward_wall_clock_jumps_and_their_reversal_after_a_delay(minutes):
    """A hold keeps its duration through all of the steps."""
    catalog = Catalog(3, follow_clocks=True)
    catalog.order(("a", 1), hold_seconds=60)
    for each in minutes:
        before_ms, catalog.wall_error_ms = catalog.wall_error_ms, each * MINUTE_MS
        catalog.run(14_000)
        assert catalog.error_ms == pytest.approx(before_ms, abs=1_000)
        catalog.run(2_000)
        assert catalog.error_ms == pytest.approx(each * MINUTE_MS, abs=1_000)
    catalog.run(10_000)
    assert catalog.open_holds == 1
    catalog.run(3_000)
    assert (catalog.open_holds, catalog.logged_resets) == (0, 3)


def test_auto_clock_reset_undoes_a_forward_jump_by_no_more_than_it_had_added(following):
    """Here the clocks end a little behind log time."""
    for error_ms in (HOUR_MS, -5_000):
        following.wall_error_ms = error_ms
        following.run(16_000)
    assert following.leader.service.state.clock_shift == 0


@pytest.mark.parametrize("slept_hours", [0, 8])
def test_auto_clock_reset_does_not_adopt_a_backward_jump_and_the_status_reports_the_offset(
    following, slept_hours
):
    """Correcting the clock during a restart expires no hold. A laptop's sleep looks like a step
    forward, and does not make a later step back trustworthy."""
    right_ms = following.wall_error_ms = slept_hours * HOUR_MS
    following.run(16_000)
    following.wall_error_ms -= 2 * HOUR_MS
    following.run(30_000)
    assert following.error_ms == pytest.approx(right_ms, abs=1_000)
    assert following.leader.status()["clock_offset_seconds"] == pytest.approx(-7_200, abs=1)
    following.wall_error_ms = right_ms
    following.restart()
    following.run(5_000)
    assert following.error_ms == pytest.approx(right_ms, abs=500)
    assert following.open_holds == 1


def test_auto_clock_reset_ignores_a_boot_in_1970_and_adopts_the_time_that_ntp_then_sets(following):
    """Cluster time lacks only the outage, and then catches up."""
    following.restart()
    following.wall_error_ms = -START
    following.run(30_000)
    assert following.error_ms == pytest.approx(0, abs=1_000)
    following.wall_error_ms = HOUR_MS  # the length of the outage
    following.run(16_000)
    assert following.error_ms == pytest.approx(HOUR_MS, abs=500)
    assert (following.open_holds, following.logged_resets) == (1, 1)


@pytest.mark.parametrize("forward_hours", [1, 2])
def test_after_a_manual_reset_to_an_earlier_time_auto_clock_reset_adopts_only_forward_jumps(
    following, forward_hours
):
    """Release 0.6.0 committed such a shift by itself, with the same command as a manual reset."""
    following.wall_error_ms = -2 * HOUR_MS
    following.reset()
    for hours in (forward_hours - 2, -2):
        following.wall_error_ms = hours * HOUR_MS
        following.run(20_000)
        assert following.error_ms == pytest.approx((forward_hours - 2) * HOUR_MS, abs=1_000)
    assert following.open_holds == 1


@pytest.mark.parametrize(
    ("clocks", "hours"),
    [((1, 1), 1), ((1, 0, 0), 0), ((0, -1, 0), 0), ((1, 1, 0), 0), ((1, 1, 2), 0), ((0, -1), 0)],
)
def test_auto_clock_reset_adopts_a_jump_only_if_the_clocks_of_all_reachable_replicas_agree(
    clocks, hours
):
    """The first clock is the leader's. A replica without a clock is down."""
    catalog = Catalog(3, follow_clocks=True)
    catalog.nodes.pop(len(clocks), None)
    catalog.own_errors_ms = {replica: each * HOUR_MS for replica, each in enumerate(clocks)}
    catalog.run(20_000)
    assert catalog.error_ms == pytest.approx(hours * HOUR_MS, abs=500)


@pytest.mark.parametrize("seconds", [(60, 0, 60), (60, 120, 180), (8, 8, 8)])
def test_auto_clock_reset_ignores_brief_or_small_wall_clock_jumps(seconds):
    """Each step lasts for 10 s."""
    catalog = Catalog(1, follow_clocks=True)
    for each in seconds:
        catalog.wall_error_ms = 1_000 * each
        catalog.run(10_000)
    assert abs(catalog.error_ms) <= 500


def test_auto_clock_reset_is_off_until_the_cluster_is_upgraded_beyond_feature_level_6():
    """The release of that level could not read the ledger row."""
    catalog = Catalog(1, level=6, follow_clocks=True)
    catalog.wall_error_ms = HOUR_MS
    catalog.run(20_000)
    assert abs(catalog.error_ms) <= 500


@pytest.mark.parametrize("event", ["failover", "manual reset"])
def test_a_clock_jump_is_adopted_only_once_if_a_failover_or_manual_reset_precedes_auto_reset(event):
    """The hold stays open."""
    catalog = Catalog(3, follow_clocks=True)
    catalog.order(("a", 1), hold_seconds=60)
    rows, catalog.wall_error_ms = catalog.leader.status()["ledger_rows"], HOUR_MS
    catalog.run(14_000)
    if event == "failover":
        del catalog.nodes[catalog.leader.replica]
    else:
        catalog.reset()
    catalog.run(20_000)
    assert catalog.error_ms == pytest.approx(HOUR_MS, abs=500)
    assert (catalog.leader.status()["ledger_rows"], catalog.open_holds) == (rows + 1, 1)
