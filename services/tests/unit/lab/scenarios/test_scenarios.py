"""The scenarios pass on a correct fake store, and fail on one that breaks a promise."""

import dataclasses
import json
from pathlib import Path
from unittest.mock import Mock

import pytest

from emporium.lab.checkers import history
from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.port import FaultInjectionError
from emporium.lab.report.results import FAILED, NOT_SHOWN, PASSED, Report
from emporium.lab.scenarios import kill_loop, purchase_scenarios, runner
from emporium.lab.scenarios.context import Options, ScenarioContext
from emporium.lab.scenarios.items import LOAD_ITEMS, SCARCE_ITEM
from emporium.lab.workload.recording import LoadSettings
from tests.support.fakes import fake_replicas, fake_store, healing_cluster
from tests.support.fakes.fake_cluster import FakeCluster
from tests.support.fakes.healing_cluster import HealingCluster
from tests.support.sampling import sampled

QUICK = Options(
    purchases=60,
    before=20,
    during=10,
    healthy_s=10,
    takeover_s=0.1,  # the fake elects synchronously
    load_s=60,
    settle_s=0.2,
    hold_s=0.05,
    load=LoadSettings(buyers=3, readers=2, buy_pause_s=0.001, read_pause_s=0.002, deadline_s=5),
)
TIMES_OUT = ("kill", fault_injection.SCALE, healing_cluster.ROTATION, healing_cluster.TOKEN)
"""A scenario waits until `healthy_s` expires if one of these faults is ignored."""


def run(bug: str, names: list[str], output: Path, options: Options = QUICK) -> Report:
    """Run the named scenarios on a fresh store with a planted bug."""
    with FakeCluster.open(bug) as cluster:
        return runner.run(cluster, names, output, lambda _line: None, options)


@pytest.fixture(autouse=True)
def _short_faults(monkeypatch):
    monkeypatch.setattr(kill_loop, "SHORTEST_S", 0.01)
    monkeypatch.setattr(kill_loop, "LONGEST_S", 0.05)


def explain(report: Report) -> str:
    """The report, for a failed assertion."""
    return report.to_text()


@pytest.mark.full
def test_all_scenarios_pass_on_a_correct_store(tmp_path: Path) -> None:
    """Every scenario passes, and the output folder has the report and the histories."""
    report = run("", [], tmp_path)
    assert [result.verdict for result in report.results] == [PASSED] * 21, explain(report)
    assert report.passed
    document = json.loads((tmp_path / "scenarios.json").read_text("utf-8"))
    assert document["passed"] and len(document["results"]) == 21
    assert "frontends-gone" in (tmp_path / "scenarios.md").read_text()
    page = (tmp_path / "scenarios.html").read_text("utf-8")
    assert page.count("<svg") == 21
    assert "order-0 killed" in page
    partition, disk = report.results[-3:-1]
    assert {"handover_s", "sales_resumed_s", "relay_s"} <= set(partition.figures)
    assert {"handover_s", "failback_s"} <= set(disk.figures)
    operations = history.read(tmp_path / "history-09.jsonl")
    assert sum(operation.acknowledged for operation in operations) >= QUICK.purchases
    assert (tmp_path / "operation_logs" / "catalog0_log").exists()
    assert "Client0: Send request http" in (tmp_path / "client_log").read_text()


def test_a_check_of_nothing_is_not_listed(tmp_path: Path) -> None:
    """A search has no order and no history. A kill's victim is not counted as equal."""
    search, crash = run("", ["1", "7"], tmp_path).results
    about_orders = {"conservation", "no duplicate order", "order numbers without gap"}
    about_orders |= {"no acknowledged purchase lost", "reads linearizable", "golden log: order all"}
    assert not about_orders & {each.name for each in search.checks}
    details = {each.name: each.detail for each in crash.checks}
    assert about_orders <= details.keys()
    assert "catalog-1" in details["replicas equal"]


@pytest.mark.full
@pytest.mark.parametrize(
    ("bug", "name", "checks"),
    sampled(
        [
            (fake_store.OVERSELL, "4", {"three clients win, one loses", "nothing oversold"}),
            (fake_store.LOSE, "9", {"no acknowledged purchase lost", "order numbers without gap"}),
            (
                fake_store.DOUBLE,
                "13",
                {"all requests return the same order", "no duplicate order"},
            ),
            (fake_store.GAP, "9", {"order numbers without gap"}),
            (fake_store.STALE, "9", {"reads linearizable"}),
            (fake_store.UNEQUAL, "2", {"replicas equal"}),
            (fake_store.NOT_CONSERVED, "1", {"conservation"}),
            (fake_replicas.UNEVEN, "3", {"reads are balanced across live replicas"}),
        ],
        3,
    ),
)
def test_a_broken_promise_is_seen(bug: str, name: str, checks: set[str], tmp_path: Path) -> None:
    """Each planted bug fails the check for it."""
    report = run(bug, [name], tmp_path, dataclasses.replace(QUICK, purchases=110))
    (result,) = report.results
    assert result.verdict == FAILED
    failed = {found.name for found in result.checks if not found.passed}
    assert checks <= failed, explain(report)
    assert not report.passed


@pytest.mark.parametrize("name", sampled(["5", "9", "10", "11", "16", "18"]))
def test_a_fault_that_did_not_happen_is_not_a_pass(name: str, tmp_path: Path) -> None:
    """Where kills have no effect, no scenario that needs one passes."""
    report = run(
        fake_replicas.NO_FAULT, [name], tmp_path, dataclasses.replace(QUICK, healthy_s=0.2)
    )
    assert report.results[0].verdict in (NOT_SHOWN, FAILED)
    assert not report.passed


@pytest.mark.parametrize(
    ("bug", "name"),
    sampled(
        [
            (fake_replicas.NO_HANDOVER, "partial-partition"),
            (fake_replicas.FLAPS, "partial-partition"),
            (fake_replicas.NO_RELAY, "partial-partition"),
            (fake_replicas.NO_HANDOVER, "slow-disk"),
            (fake_replicas.FLAPS, "slow-disk"),
            (fake_replicas.NO_FAILBACK, "slow-disk"),
        ]
    ),
)
def test_a_store_that_does_not_tolerate_a_lasting_fault_fails(
    bug: str, name: str, tmp_path: Path
) -> None:
    """The scenario still removes its faults."""
    load = dataclasses.replace(QUICK.load, deadline_s=0.5)
    options = dataclasses.replace(QUICK, load=load, load_s=2)
    with FakeCluster.open(bug) as cluster:
        report = runner.run(cluster, [name], tmp_path, lambda _line: None, options)
        assert not cluster.store.cuts and not cluster.store.slow_disks
    assert report.results[0].verdict == FAILED, explain(report)


@pytest.mark.full
def test_a_scenario_that_needs_a_fresh_store_runs_once(tmp_path: Path) -> None:
    """The second round leaves it out, reports that, and passes."""
    with FakeCluster.open() as cluster:
        for again in (False, True):
            report = runner.run(
                cluster, ["3", "13"], tmp_path, lambda _line: None, QUICK, again=again
            )
            assert report.passed, explain(report)
    assert [result.name for result in report.results] == ["retry-storm"]
    assert report.to_plain()["left_out"] == {"buy": runner.ONCE}
    assert runner.ONCE in report.to_text()


@pytest.mark.full
def test_customers_of_a_bazaar_sell_too(tmp_path: Path) -> None:
    """The bookstore's scenarios are left out there. A store that forgets what it bought back
    fails."""
    options = dataclasses.replace(QUICK, purchases=100)
    for bug, verdict in (("", PASSED), (fake_store.KEEPS_NOTHING, FAILED)):
        with FakeCluster.open(bug, "stocks") as cluster:
            report = runner.run(cluster, ["8-9"], tmp_path, lambda _line: None, options)
        (result,) = report.results
        assert (result.name, result.verdict) == ("order-primary", verdict), explain(report)
        assert int(result.figures["sold_back"]) > options.purchases / 10
        assert report.left_out == {"backup-recovery": runner.BOOKS}
    failed = {found.name for found in result.checks if not found.passed}
    assert {"conservation", "reads linearizable"} <= failed


def test_without_names_only_what_fits_runs(tmp_path: Path) -> None:
    """After a customer's purchase, the course tests leave the books alone. They are listed with
    the reason, as is a scenario whose fault is missing."""
    known = runner.choose(["1-8", "13", "15"])
    with FakeCluster.open() as cluster:
        cluster.store.buy("7", 1, "buy", "a-customers-order")
        report = runner.run(cluster.without("cut"), [], tmp_path, print, QUICK, known)
        assert {sale.item for sale in cluster.store.sales[1:]} <= {*LOAD_ITEMS, SCARCE_ITEM}
    assert report.passed, explain(report)
    assert [result.number for result in report.results] == [13]
    assert "9 skipped" in report.to_text().strip().splitlines()[-1]
    assert "cut" in report.left_out.pop("one-way-cut")
    assert [("book 7" in why) for why in report.left_out.values()] == [True] * 8


@pytest.mark.parametrize(
    ("edition", "name", "reason"),
    [("bookstore", "buy", "book 1"), ("stocks", "buy", "bookstore"), ("stocks", "19", "level")],
)
def test_a_named_scenario_that_cannot_run_fails(
    edition: str, name: str, reason: str, tmp_path: Path
) -> None:
    """Its line gives the reason, and it buys nothing."""
    lines: list[str] = []
    with FakeCluster.open("", edition) as cluster:
        cluster.store.buy("1", 1, "buy", "a-customers-order")
        report = runner.run(cluster, [name], tmp_path, lines.append, QUICK, strict=True)
        assert len(cluster.store.sales) == 1
    assert [result.verdict for result in report.results] == [NOT_SHOWN], explain(report)
    assert reason in lines[-1]


def test_a_range_skips_the_scenarios_of_another_edition(tmp_path: Path) -> None:
    """Jobs pass such ranges to any store. A range that leaves nothing to run fails."""
    with FakeCluster.open("", "stocks") as cluster:
        report = runner.run(cluster, ["3-4", "4"], tmp_path, lambda _line: None, QUICK, strict=True)
        empty = runner.run(cluster, ["3-4"], tmp_path, lambda _line: None, QUICK, strict=True)
    assert list(report.left_out) == ["buy"]
    assert [(result.name, result.verdict) for result in report.results] == [("race", NOT_SHOWN)]
    assert not empty.passed
    assert json.loads((tmp_path / "scenarios.json").read_text("utf-8"))["results"] == []


def test_wrong_books_fail_a_new_store(tmp_path: Path) -> None:
    """Nobody can have bought them, so the course tests are not skipped."""
    options = dataclasses.replace(QUICK, new_store=True)
    with FakeCluster.open() as cluster:
        cluster.store.buy("1", 1, "buy", "a-missing-copy")
        report = runner.run(cluster, [], tmp_path, print, options, runner.choose(["lookup"]))
    assert [result.verdict for result in report.results] == [FAILED]


def test_a_run_stops_at_a_store_that_does_not_recover(tmp_path: Path, monkeypatch) -> None:
    """Each later scenario would wait for it again."""
    monkeypatch.setattr(ScenarioContext, "wait_healthy", Mock(side_effect=TimeoutError))
    report = run("", ["9-11"], tmp_path)
    assert [(result.number, result.verdict) for result in report.results] == [(9, FAILED)]
    written = json.loads((tmp_path / "scenarios.json").read_text("utf-8"))
    assert list(written["left_out"]) == ["cache-and-frontend", "all-at-once"]


def test_a_load_without_a_cached_read_is_not_shown(tmp_path: Path) -> None:
    """A scenario under load without a cached read is "not shown", which fails the run."""
    with FakeCluster.open(fake_replicas.UNCACHED) as cluster:
        report = runner.run(cluster, ["9"], tmp_path, lambda _line: None, QUICK)
    assert report.results[0].verdict == NOT_SHOWN, explain(report)
    assert not report.passed


def test_a_missing_fault_is_not_shown(tmp_path: Path) -> None:
    """A cluster that can't cut connections doesn't pass the scenario of the cuts."""
    with FakeCluster.open() as cluster:
        report = runner.run(
            cluster.without("cut"), ["one-way-cut"], tmp_path, lambda _line: None, QUICK
        )
    assert report.results[0].verdict == NOT_SHOWN, explain(report)


def test_an_unexpected_error_ends_one_scenario_alone(tmp_path: Path) -> None:
    """The report has the place of the error; the store is checked all the same, and the next
    scenario runs."""

    def act(context: ScenarioContext) -> None:
        """Err."""
        context.wait_for_purchases(1)
        [][context.options.before]

    known = [
        runner.Scenario(1, "errs", act, under_load=True),
        runner.Scenario(2, "lookup", purchase_scenarios.lookup_twice),
    ]
    with FakeCluster.open() as cluster:
        report = runner.run(cluster, [], tmp_path, lambda _line: None, QUICK, known)
    errs, lookup = report.results
    assert errs.verdict == FAILED and lookup.verdict == PASSED, explain(report)
    assert errs.error.startswith("IndexError: list index out of range\n")
    assert "[][context.options.before]" in errs.error
    checked = {check.name for check in errs.checks if check.passed}
    assert {"no acknowledged purchase lost", "reads linearizable"} <= checked
    assert "store" not in errs.figures


def test_the_store_is_checked_without_the_fault(tmp_path: Path) -> None:
    """A store that loses an order fails, also where the fault can't be injected."""
    options = dataclasses.replace(QUICK, before=60)  # one of them is lost
    with FakeCluster.open(fake_store.LOSE) as cluster:
        cluster.without("cut")
        report = runner.run(cluster, ["15"], tmp_path, lambda _line: None, options)
    assert report.results[0].verdict == FAILED, explain(report)


def test_a_store_without_digests_is_not_checked(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The figures show that, and the error is the scenario's."""

    def silent(_cluster: FakeCluster, name: str) -> None:
        raise FaultInjectionError(f"{name} gives no digest")

    def act(_context: ScenarioContext) -> None:
        """Make all digests fail."""
        monkeypatch.setattr(FakeCluster, "digest", silent)
        raise FaultInjectionError("no replica is left")

    with FakeCluster.open() as cluster:
        known = [runner.Scenario(1, "silent", act)]
        report = runner.run(cluster, [], tmp_path, lambda _line: None, QUICK, known)
    (result,) = report.results
    assert result.figures == {"store": "not checked"}, explain(report)
    assert result.error.startswith("FaultInjectionError: no replica is left\n")


def test_names_numbers_and_ranges_choose_scenarios() -> None:
    """Scenarios are chosen by number, range or name, and an unknown one is an error."""
    assert [s.number for s in runner.choose(["05", "9-11", "race"])] == [4, 5, 9, 10, 11]
    assert len(runner.choose([])) == len(runner.catalogue()) == len(runner.ONE_MACHINE)
    with pytest.raises(ValueError, match="'zebra'"):
        runner.choose(["zebra"])


@pytest.mark.parametrize("waiting", [True, False])
def test_the_kill_loop_passes_on_a_correct_store(waiting: bool, tmp_path: Path) -> None:
    """Both forms of the kill loop run and write their report."""
    with FakeCluster.open() as cluster:
        report = kill_loop.run(
            cluster,
            4,
            seed=1,
            waiting=waiting,
            output_dir=tmp_path,
            progress=lambda _line: None,
            options=QUICK,
        )
    assert report.passed, explain(report)
    assert (tmp_path / "kill-loop.json").exists()


def test_the_kill_loop_sees_a_lost_order(tmp_path: Path) -> None:
    """A store that loses orders doesn't pass the kill loop."""
    with FakeCluster.open(fake_store.LOSE) as cluster:
        report = kill_loop.run(
            cluster, 3, 1, waiting=False, output_dir=tmp_path, progress=print, options=QUICK
        )
    assert not report.passed


@pytest.mark.full
class TestKubernetesScenarios:
    """Scenarios for a substrate that restarts processes."""

    @pytest.fixture(autouse=True)
    def _quick_rollouts(self, monkeypatch):
        replace_all = HealingCluster._replace_all

        def quickly(cluster):
            with monkeypatch.context() as patch:
                patch.setattr(healing_cluster, "BACK_S", 0.01)
                replace_all(cluster)

        monkeypatch.setattr(HealingCluster, "_replace_all", quickly)

    def test_all_pass_where_every_fault_works(self, tmp_path: Path) -> None:
        """Each has its evidence; gaps and thresholds become figures."""
        report = self.play("", [], tmp_path)
        assert [result.verdict for result in report.results] == [PASSED] * 15, explain(report)
        graceful = report.results[0].figures
        assert len(str(graceful["gaps_s"]).split()) == 2
        assert str(graceful["threshold"]).startswith(("met: 2 faults", "MISSED: 2 faults"))

    @pytest.mark.parametrize(
        ("ignored", "name"),
        [
            ("kill", "21"),
            ("kill", "24"),
            (fault_injection.KILL_PROCESS, "23"),
            (fault_injection.CUT_NODE, "26"),
            (fault_injection.EVICT_POD, "25"),
            (fault_injection.UPGRADE, "27"),
            (fault_injection.ROLLBACK, "28"),
            (fault_injection.API_OUTAGE, "34"),
            (fault_injection.SCALE, "35"),
            (fault_injection.CRASH_NODE, "32"),
            (healing_cluster.OTHER_IMAGE, "33"),
            (healing_cluster.ROTATION, "36"),
            (healing_cluster.TOKEN, "36"),
        ],
    )
    def test_a_fault_that_does_nothing_is_seen(
        self, ignored: str, name: str, tmp_path: Path
    ) -> None:
        """A scenario whose fault had no effect doesn't pass."""
        (result,) = self.play(ignored, [name], tmp_path).results
        assert result.verdict != PASSED, result

    def test_a_cut_instead_of_a_crash_is_seen(self, tmp_path: Path) -> None:
        """After a cut the same process comes back, and after a crash another one."""
        with HealingCluster.open() as cluster:
            assert isinstance(cluster, HealingCluster)
            cluster.cuts_only = True
            (result,) = self.play_on(cluster, ["32"], tmp_path).results
        bad = [found.name for found in result.evidence if not found.passed]
        assert len(bad) == 1 and result.verdict == NOT_SHOWN, result

    @pytest.mark.parametrize("ignored", ["", fault_injection.EVICT_POD])
    def test_a_budget_is_shown_where_the_drained_pod_moves(
        self, ignored: str, tmp_path: Path
    ) -> None:
        """Two pods of the group are evicted then, and the second eviction must be refused."""
        with HealingCluster.open() as cluster:
            assert isinstance(cluster, HealingCluster)
            cluster.moves, cluster.ignored = True, ignored
            (result,) = self.play_on(cluster, ["25"], tmp_path).results
        evicted = [
            parameters["pod"]
            for verb, parameters in cluster.done
            if verb == fault_injection.EVICT_POD
        ]
        assert len(set(evicted)) == 2, evicted
        assert (result.verdict == PASSED) == (not ignored), result

    def test_a_pod_that_never_starts_is_seen(self, tmp_path: Path) -> None:
        """The scenario fails, and the role is scaled back."""
        with HealingCluster.open() as cluster:
            assert isinstance(cluster, HealingCluster)
            cluster.stuck = True
            (result,) = self.play_on(cluster, ["35"], tmp_path, healthy_s=1).results
            assert result.error.startswith("DeadlinePassedError")
            assert len(cluster.pods("catalog")) == 3

    def test_a_node_is_healed_without_a_takeover(self, tmp_path: Path) -> None:
        """A scenario that fails still ends its fault."""
        with HealingCluster.open() as cluster:
            assert isinstance(cluster, HealingCluster)
            cluster.ignored = fault_injection.CUT_NODE
            (result,) = self.play_on(cluster, ["26"], tmp_path, takeover_s=0.5).results
        assert result.verdict == FAILED
        verbs = [verb for verb, _ in cluster.done]
        assert (
            verbs.count(fault_injection.CUT_NODE) == verbs.count(fault_injection.HEAL_NODE) == 1
        ), result

    def test_node_faults_spare_the_jobs_node_without_a_failback(self, tmp_path: Path) -> None:
        """The job avoids only the nodes of replica 0, and a failback can wait ten minutes."""
        with HealingCluster.open(fake_replicas.NO_FAILBACK) as cluster:
            report = self.play_on(cluster, ["26", "25"], tmp_path, repeats=4, takeover_s=2)
        faults = (fault_injection.CUT_NODE, fault_injection.DRAIN_NODE)
        pods = {parameters["pod"] for verb, parameters in cluster.done if verb in faults}
        assert pods == {"catalog-0", "order-0"}
        assert report.passed, explain(report)

    def test_a_long_gap_fails(self, tmp_path: Path) -> None:
        """The longest time without a buy has a bound where one is given."""
        report = self.play("", ["21"], tmp_path, longest_gap_s=0.001)
        failed = [found.name for found in report.results[0].checks if not found.passed]
        assert len(failed) == 1 and "0.001" in failed[0], explain(report)

    def play(
        self, ignored: str, names: list[str], output: Path, longest_gap_s: float = 0
    ) -> Report:
        """Run the named scenarios on a fresh store; the fault `ignored` has no effect."""
        with HealingCluster.open() as cluster:
            assert isinstance(cluster, HealingCluster)
            cluster.ignored = ignored
            return self.play_on(
                cluster,
                names,
                output,
                longest_gap_s=longest_gap_s,
                healthy_s=1 if ignored in TIMES_OUT else QUICK.healthy_s,
            )

    def play_on(
        self, cluster: HealingCluster, names: list[str], output: Path, **options: float
    ) -> Report:
        """Run the named scenarios on this store."""
        chosen = dataclasses.replace(
            QUICK,
            repeats=2,
            rolling_purchases=100,
            next_tag="1.0.0-next",
        )
        chosen = dataclasses.replace(chosen, **options)  # type: ignore[arg-type]
        return runner.run(cluster, names, output, lambda _line: None, chosen, runner.KUBERNETES)
