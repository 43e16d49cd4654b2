"""Ratios, CPU time per order and the tables of the comparison with the tuned baseline."""

import json

import pytest

from emporium.lab.bench.baselines.tuned_results import Round, Scenario, compare, in_turns
from emporium.lab.bench.measuring import Spread
from emporium.lab.bench.wrk import WrkResult
from emporium.lab.bench.wrk_workloads import ORDER
from emporium.lab.report import tuned_tables
from emporium.local.errors import LocalError

SCENARIO = Scenario("order", ORDER, 32, 1.0)


def rounds(*completed, failed=0, cpu_ms=None, leader_changed=False):
    """Rounds of one second whose p99 in ms is a tenth of their completed orders."""
    used = cpu_ms or {"app": 100.0}
    return [Round(WrkResult(1.0, n, failed, n / 10), used, leader_changed) for n in completed]


def test_the_ratio_divides_the_median_rates():
    """The ratio is that of the medians, and its range is that of the single rounds."""
    row = compare(SCENARIO, "frontend", rounds(100, 200, 900), rounds(400, 100, 300))
    assert row.ratio == Spread(pytest.approx(200 / 300), 0.25, 3.0)
    assert (row.store.p99_ms, row.baseline.p99_ms) == (20, 30)


@pytest.mark.parametrize(
    ("mode", "completed", "verdict"),
    [("frontend", 100, ">= 1x: met"), ("frontend", 99, ">= 1x: not met"), ("server", 100, "")],
)
def test_targets_apply_to_cache_mode_frontend(mode, completed, verdict):
    """Only cache mode `frontend` is judged against the target."""
    assert compare(SCENARIO, mode, rounds(completed), rounds(100)).verdict == verdict


def test_cpu_time_is_divided_by_completed_orders():
    """CPU time per order excludes failures from the divisor, and the roles add up to the total."""
    store = rounds(100, 300, failed=50, cpu_ms={"frontend": 200.0, "order leader": 100.0})
    side = compare(SCENARIO, "frontend", store, rounds(100, 100)).store
    assert side.cpu_ms_by_role == {"frontend": 1.0, "order leader": 0.5}
    assert (side.cpu_ms, side.failed) == (1.5, 100)


def test_a_store_that_completes_nothing_shows_its_failures():
    """A store without a successful response has ratio zero and no CPU time per order."""
    row = compare(SCENARIO, "frontend", rounds(0, failed=7), rounds(100))
    head, (_, line) = tuned_tables.throughput([row])
    cells = dict(zip(head, line, strict=True))
    assert (cells["ratio (range)"], cells["CPU ms"]) == ("0.00 (0.00-0.00)", "-")
    assert cells["failed"] == "7"
    assert json.loads(json.dumps(row.to_json(), allow_nan=False))["store"]["cpu_ms"] is None


def test_a_baseline_that_completes_nothing_is_an_error():
    """A baseline round without a successful response never yields a ratio."""
    with pytest.raises(LocalError, match="9 failed"):
        compare(SCENARIO, "frontend", rounds(5), rounds(0, failed=9))


def test_systems_take_turns_after_a_discarded_warm_up():
    """Each round measures every system once and reports progress, and the first is discarded."""
    results, lines = iter(rounds(1, 2, 3, 4, 5, 6)), []
    found = in_turns(dict.fromkeys("ab", lambda: next(results)), 2, lines.append)
    completed = {name: [each.load.completed for each in found[name]] for name in found}
    assert completed == {"a": [3, 5], "b": [4, 6]}
    assert [line.split(":")[0].strip() for line in lines] == [
        "warm-up",
        "round 1 of 2",
        "round 2 of 2",
    ]


def test_the_throughput_table_shows_the_baseline_once_per_scenario():
    """The baseline's line precedes the lines of both cache modes."""
    baseline = rounds(100, failed=2)
    rows = [compare(SCENARIO, mode, rounds(200), baseline) for mode in ("frontend", "server")]
    store = ["200 (200-200)", "2.00 (2.00-2.00)", "20.00", "0.500", "0"]
    assert tuned_tables.throughput(rows)[1] == [
        ["order", "32", "PostgreSQL x3", "100 (100-100)", "", "10.00", "1.000", "2"],
        ["", "", "store, cache frontend", *store],
        ["", "", "store, cache server", *store],
    ]


def test_the_role_table_has_a_column_per_scenario_of_one_cache_mode():
    """CPU time by role lists each role and the total for the chosen cache mode only."""
    store = rounds(100, cpu_ms={"frontend": 50.0, "cache": 25.0})
    rows = [
        compare(SCENARIO, "frontend", rounds(100), rounds(100)),
        compare(SCENARIO, "server", store, rounds(100)),
    ]
    head, lines = tuned_tables.cpu_by_role(rows, "server")
    assert head[1:] == ["order/32"]
    assert lines == [["frontend", "0.500"], ["cache", "0.250"], ["total", "0.750"]]


def test_a_leader_change_is_reported():
    """A leader change during a round produces a warning about the attribution to roles."""
    stable = compare(SCENARIO, "frontend", rounds(100), rounds(100))
    changed = compare(SCENARIO, "server", rounds(100, leader_changed=True), rounds(100))
    (warning,) = tuned_tables.warnings([stable, changed])
    assert "order/32" in warning and "server" in warning
