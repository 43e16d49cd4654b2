"""Frontends that keep one history together: one of them starts, another dies, all show the same."""

import msgspec
import pytest
from msgspec.structs import astuple

from emporium.core.contracts.messages.frontend_reports import FrontendReport, ShowHistory
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.errors import Unreachable
from emporium.roles.frontend.monitor.checks import Verdict
from emporium.roles.frontend.monitor.history import WINDOW_MS, ObservedChange
from emporium.roles.frontend.monitor.observer import REPORT_MS, ClusterObserver
from emporium.roles.frontend.monitor.peers import Peers
from emporium.roles.frontend.monitor.readiness import DegradedReport, why_degraded
from emporium.roles.frontend.monitor.sales_meter import SalesMeter
from emporium.roles.frontend.monitor.saved_history import HistoryKeeper, SavedHistory
from emporium.roles.frontend.monitor.supervisor import SupervisorClient
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.view import ClusterView
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeConnections

ADDRESSES = {"catalog": ("h:8001", "h:8002", "h:8003"), "order": ("h:8011", "h:8012", "h:8013")}


class Frontend:
    """One frontend: its observer, and its link to the others."""

    def __init__(self, world: World, replica: int) -> None:
        self.world, self.replica = world, replica
        self.connections = FakeConnections(FakeStore())
        cluster = ClusterClient(ClusterView(ADDRESSES, 1e9), self.connections, world.clock)
        self.meter = SalesMeter(world.clock)
        self.peers = Peers(replica, ("h:8000", "h:8010", "h:8020"), 1_000.0)
        self.verdict = Verdict()
        self.observer = ClusterObserver(
            *(cluster, self.meter, self.peers, self, lambda: self.verdict, world.clock)
        )

    def send(self, replica: int, report: FrontendReport) -> None:
        """Reports arrive at once."""
        if why_degraded(self.observer.cluster):
            report = DegradedReport(*astuple(report))
        if replica in self.world.frontends and not self.world.partitioned:
            self.world.frontends[replica].peers.receive(report, self.world.clock.now_ms())

    def fetch(self, replica: int, wanted: ShowHistory, timeout_ms: float) -> object:
        """So do histories."""
        if replica not in self.world.frontends:
            raise Unreachable(f"nothing within {timeout_ms} ms", sent=False)
        return self.world.frontends[replica].observer.part(wanted.after)

    def changes(self) -> list[tuple[int, str, int]]:
        """Number, kind and process of each change."""
        return [(each.number, each.what, each.replica) for each in self.observer.history.changes]


class World:
    """Frontends on one clock that all hear the same replicas."""

    def __init__(self, *running: int) -> None:
        self.clock = ManualClock()
        self.frontends: dict[int, Frontend] = {}
        self.partitioned = False  # whether the reports between frontends are lost
        for replica in running:
            self.start(replica)

    def start(self, replica: int) -> Frontend:
        """Start a frontend, which hears every replica for the first time."""
        made = self.frontends[replica] = Frontend(self, replica)
        made.connections.heartbeat_all()
        return made

    def run(self, ms: float) -> None:
        """Let the time pass."""
        for _ in range(int(ms / REPORT_MS)):
            self.clock.advance(REPORT_MS)
            for frontend in self.frontends.values():
                frontend.observer.tick()

    def lead(self, replica: int, epoch: int, *, failed: bool = False) -> None:
        """Another catalog leads. Unless it has `failed`, the old leader hands over."""
        for frontend in self.frontends.values():
            if not failed:
                old = frontend.observer.cluster.leader("catalog")
                frontend.connections.heartbeat(
                    "catalog", old.replica, leading=True, epoch=old.epoch
                )
            frontend.connections.heartbeat("catalog", replica, leading=True, epoch=epoch)


def test_the_history_knows_the_initial_leader_and_health_but_lists_no_changes() -> None:
    world = World(0, 1)
    world.run(3_000)
    first = world.frontends[0].observer
    assert world.frontends[0].changes() == []
    known = {(each.what, each.role, each.replica) for each in first.history.known()}
    assert ("leader", "catalog", 0) in known
    assert ("healthy", "frontend", 1) in known


def test_all_frontends_record_the_same_changes_with_the_same_numbers_and_times() -> None:
    world = World(0, 1)
    world.run(3_000)
    world.lead(1, 2)
    world.run(1_000)
    first, second = (world.frontends[each].observer for each in (0, 1))
    assert world.frontends[0].changes() == [(1, "leader", 1)]
    assert list(first.history.changes) == list(second.history.changes)
    assert first.part(0) == second.part(0)


def test_a_new_frontend_gets_the_existing_history_and_its_start_adds_one_change() -> None:
    world = World(0)
    world.run(3_000)
    world.lead(1, 2)
    world.run(5_000)
    late = world.start(1)
    late.connections.heartbeat("catalog", 1, leading=True, epoch=2)
    world.run(2_000)
    assert late.changes() == [(1, "leader", 1), (2, "healthy", 1)]
    assert late.observer.part(0) == world.frontends[0].observer.part(0)


def test_the_history_has_no_gap_or_duplicate_after_the_oldest_frontend_dies() -> None:
    """The oldest frontend records the history, and the next oldest takes over from it."""
    world = World(0)
    world.run(250)
    world.start(1)
    world.run(250)
    world.start(2)
    world.run(3_000)
    world.lead(1, 2)
    world.run(500)
    del world.frontends[0]
    world.lead(2, 3)
    world.run(3_000)
    expected = [(1, "leader", 1), (2, "leader", 2), (3, "silent", 0)]
    assert world.frontends[1].changes() == expected
    assert world.frontends[2].changes() == expected
    world.start(0)  # again, as the youngest: it keeps no history
    world.run(2_000)
    assert world.frontends[0].changes() == [*expected, (4, "healthy", 0)]


def test_old_changes_expire_but_the_leaders_stay_known_and_numbering_continues() -> None:
    """The first bar of a timeline needs the leader from before the window."""
    world = World(0)
    world.run(3_000)
    world.lead(1, 2)
    world.run(1_000)
    world.run(WINDOW_MS + 1_000)
    history = world.frontends[0].observer.history
    assert not history.changes
    leaders = [each for each in history.known() if each.what == "leader"]
    assert {(each.role, each.replica) for each in leaders} == {("catalog", 1), ("order", 0)}
    world.lead(2, 3)
    world.run(1_000)
    assert world.frontends[0].changes() == [(2, "leader", 2)]


def test_all_frontends_report_downtime_while_a_purchase_waits_at_one_of_them() -> None:
    world = World(0, 1)
    world.run(3_000)
    first, second = (world.frontends[each] for each in (0, 1))
    with first.meter.purchase():
        world.run(250)
    with first.meter.purchase():
        since = world.clock.stamp_ms()
        world.run(2_000)
        assert first.observer.stopped_since() == since
        assert second.observer.stopped_since() == since
        assert second.observer.gap_seconds() == {"gap_seconds": 2.0, "longest_gap_seconds": 2.0}
    world.run(500)
    assert first.observer.stopped_since() is None
    assert second.observer.stopped_since() is None
    world.run(4_000)
    assert second.observer.gap_seconds() == {"gap_seconds": 0.0, "longest_gap_seconds": 2.0}


def test_merging_the_frontends_self_checks_sums_lost_purchases_and_keeps_the_oldest_time() -> None:
    """Each frontend checks only the purchases that it acknowledged. Until its first check, its
    start time counts as the time of its check."""
    world = World(0, 1, 2)
    first, second, third = world.frontends.values()
    started = world.clock.stamp_ms()
    world.run(3_000)
    now = world.clock.stamp_ms()
    assert first.observer.checks() == Verdict()
    first.verdict = Verdict(1, 0, 0, replicas_equal=True, at=now)
    second.verdict = Verdict(2, 0, 0, replicas_equal=True, at=now - 700)
    world.run(500)
    assert first.observer.checks() == Verdict(3, 0, 0, replicas_equal=True, at=started)
    third.verdict = second.verdict
    world.run(500)
    assert first.observer.checks() == Verdict(5, 0, 0, replicas_equal=True, at=now - 700)


def test_an_externally_observed_kill_enters_the_history_with_its_own_timestamp() -> None:
    world = World(0)
    world.run(3_000)
    at = world.clock.stamp_ms() - 20
    world.frontends[0].observer.observe([ObservedChange(at, "kill", "order", 2)])
    world.run(500)
    (change,) = world.frontends[0].observer.history.changes
    assert (change.at, change.what, change.replica) == (at, "kill", 2)


def test_a_frontend_writes_a_no_leader_log_line_when_a_group_loses_its_leader(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """The log must not name a leader with the id -1."""
    world = World(0)
    connections = world.frontends[0].connections
    with caplog.at_level("INFO", "emporium"):
        for replica in range(3):
            connections.heartbeat("catalog", replica, leading=False, epoch=1)
    logged = [(each.getMessage(), vars(each)["fields"]) for each in caplog.records]
    assert ("no leader", {"of": "catalog"}) in logged


@pytest.mark.parametrize("step_ms", [-3_600_000, -8_000, 60_000, 3_600_000])
def test_sales_statistics_and_history_stay_correct_after_a_clock_step(step_ms: int) -> None:
    """A step during a purchase does not count as downtime, but a later outage does."""
    world = World(0, 1)
    first, clock = world.frontends[0], world.clock

    def sell(per_tick: int) -> None:
        for _ in range(32):
            for frontend in [*world.frontends.values()] * per_tick:
                with frontend.meter.purchase():
                    frontend.meter.read()
            world.run(REPORT_MS)

    sell(1)
    world.lead(1, 2)
    sell(1)
    with first.meter.purchase():
        clock.set_stamp(clock.stamp_ms() + step_ms)
    sell(2)
    assert first.observer.sales.figures()["purchases_per_second"] == 16
    assert not any(first.observer.gap_seconds().values())
    changes, late = first.changes(), world.start(2)
    with first.meter.purchase():
        world.run(2_000)
        assert late.observer.stopped_since() == clock.stamp_ms() - 2_000
    assert late.changes()[:-1] == changes
    part = late.observer.part(0)
    times = [each.at for each in (*part.known, *part.changes, *part.seconds)]
    assert max(part.began, *times) <= clock.stamp_ms()


def lose_majority(*frontends: Frontend, lost: bool = True) -> None:
    """The catalog's leader reports that it has lost, or regained, its majority."""
    for frontend in frontends:
        frontend.connections.heartbeat("catalog", 0, leading=True, reaches_majority=not lost)


def lengths(frontend: Frontend) -> list[int]:
    return [gap.end - gap.start for gap in frontend.observer.gaps()]


@pytest.mark.parametrize(("ms", "expected"), [(250, []), (5_000, [5_250]), (700_000, [700_250])])
def test_an_outage_without_purchases_is_kept_for_ten_minutes(ms: int, expected: list[int]) -> None:
    world = World(0)
    (frontend,) = world.frontends.values()
    world.run(3_000)
    lose_majority(frontend)
    world.run(ms)
    lose_majority(frontend, lost=False)
    world.run(3_000)
    assert lengths(frontend) == expected
    world.run(WINDOW_MS)
    assert lengths(frontend) == []


def test_the_next_historian_ends_the_outage_that_the_first_has_started() -> None:
    world = World(0, 1)
    world.run(3_000)
    lose_majority(*world.frontends.values())
    world.run(3_000)
    since = world.frontends.pop(0).observer.stopped_since()
    world.run(3_000)
    lose_majority(world.frontends[1], lost=False)
    world.run(1_000)
    assert [gap.start for gap in world.frontends[1].observer.gaps()] == [since]
    assert lengths(world.frontends[1])[0] >= 5_500


def test_a_leader_that_only_the_historian_misses_is_no_outage() -> None:
    world = World(0, 1)
    world.run(3_000)
    lose_majority(world.frontends[0])
    world.run(3_000)
    lose_majority(world.frontends[0], lost=False)
    world.run(3_000)
    assert lengths(world.frontends[0]) == lengths(world.frontends[1]) == []


@pytest.mark.parametrize(("silent_ms", "expected"), [(0, []), (1_000, [1_250])])
def test_a_failover_counts_from_the_old_leaders_last_heartbeat(
    silent_ms: int, expected: list[int]
) -> None:
    world = World(0)
    world.run(3_000)
    world.frontends[0].connections.heartbeat_all()
    world.run(silent_ms)
    world.lead(1, 2, failed=True)
    world.run(3_000)
    assert lengths(world.frontends[0]) == expected


def test_a_restarted_frontend_continues_the_saved_history() -> None:
    """It adds its absence as an outage, and the leader that was elected meanwhile."""
    world, keeper = World(0), HistoryKeeper()
    world.run(3_000)
    world.lead(1, 2)
    for _ in range(2):
        world.run(1_000)
        keeper.add(world.frontends[0].observer.to_save())
    before = world.frontends.pop(0).changes()
    world.run(5_000)
    frontend = world.start(0)
    frontend.observer.take_saved(keeper.saved)
    world.lead(2, 3)
    world.run(2_000)
    assert frontend.changes()[:1] == before == [(1, "leader", 1)]
    assert ("leader", 2) in [change[1:] for change in frontend.changes()]
    assert lengths(frontend) == [5_250]


@pytest.mark.parametrize("outages", [0, 1])
def test_a_historian_that_was_paused_adopts_what_happened_meanwhile(outages: int) -> None:
    """It neither erases an outage, nor takes the replicas' silence during its pause for one."""
    world = World(0, 1)
    world.run(3_000)
    paused, other = world.frontends.pop(0), world.frontends[1]
    for lost in (bool(outages), False):
        lose_majority(other, lost=lost)
        world.run(3_000)
    expected = other.observer.gaps()
    world.frontends[0] = paused
    paused.connections.heartbeat("catalog", 1, leading=True, epoch=2)
    world.run(2_000)
    assert len(expected) == outages
    assert paused.observer.gaps() == other.observer.gaps() == expected


def act(frontend: Frontend, *actions: tuple[int, str, int]) -> None:
    """The supervisor reports the time, kind and frontend of each of its actions."""
    frontend.observer.observe(ObservedChange(at, what, "frontend", n) for at, what, n in actions)


@pytest.mark.parametrize(
    ("other", "after_ms", "expected"),
    [("kill", -3_000, [10_000]), ("kill", 4_000, [6_000]), ("pause", 0, [10_000]), ("", 0, [])],
)
def test_a_pause_is_an_outage_while_no_other_frontend_runs(
    other: str, after_ms: int, expected: list[int]
) -> None:
    """The other frontend stops `after_ms` after the pause begins, or keeps running."""
    world = World(0, 1)
    world.run(3_000)
    first, paused_at = world.frontends[0], world.clock.stamp_ms() + 3_000
    for ms in range(-3_000, 10_000, 1_000):
        if ms == 0:
            del world.frontends[0]
        if other and ms == after_ms:
            del world.frontends[1]
            act(first, (world.clock.stamp_ms(), other, 1))
        world.run(1_000)
    world.frontends[0] = first
    act(first, (paused_at, "pause", 0), (world.clock.stamp_ms(), "resume", 0))
    first.connections.heartbeat_all()
    world.run(3_000)
    assert lengths(first) == expected


@pytest.mark.parametrize("isolated", [0, 1])
@pytest.mark.parametrize(("outage_ms", "expected"), [(0, []), (2_000, [2_250])])
def test_the_history_of_an_isolated_frontend_is_discarded(
    isolated: int, outage_ms: int, expected: list[int]
) -> None:
    """Only the outage that the other frontend has had meanwhile counts."""
    world = World(0, 1)
    world.run(3_000)
    alone, other = world.frontends[isolated], world.frontends[1 - isolated]
    world.partitioned = True
    lose_majority(alone)
    world.run(4_000)
    lose_majority(other)
    world.run(outage_ms)
    lose_majority(other, lost=False)
    world.run(4_000)
    world.partitioned = False
    lose_majority(alone, lost=False)
    world.run(3_000)
    assert lengths(alone) == lengths(other) == expected


def test_the_last_running_frontend_passes_its_outage_to_a_restarted_frontend() -> None:
    world = World(0, 1)
    world.run(3_000)
    del world.frontends[1]
    world.run(3_000)
    lose_majority(world.frontends[0])
    world.run(5_000)
    lose_majority(world.start(1))
    world.run(5_000)
    lose_majority(*world.frontends.values(), lost=False)
    world.run(3_000)
    assert lengths(world.frontends[0]) == lengths(world.frontends[1]) == [10_250]


def test_the_supervisor_keeps_no_outage_of_an_isolated_frontend() -> None:
    """Both sides of a partition save their history."""
    world, keeper, savers = World(0, 1), HistoryKeeper(), []
    for each in world.frontends.values():
        saver = SupervisorClient(None, "", None, None, to_save=each.observer.to_save)
        saver.act = lambda _, body: keeper.add(msgspec.convert(body, SavedHistory))
        savers.append(saver)

    def run(seconds: int) -> None:
        for _ in range(seconds):
            world.run(1_000)
            for saver in savers:
                saver._save()

    run(3)
    world.partitioned = True
    run(3)
    act(world.frontends[1], *[(world.clock.stamp_ms(), "start", 2)] * 3)
    run(1)
    lose_majority(world.frontends[0])
    run(3)
    world.partitioned = False
    lose_majority(world.frontends[0], lost=False)
    run(3)
    assert keeper.saved.part.changes == world.frontends[1].observer.part(0).changes
