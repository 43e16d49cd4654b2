"""All local scenarios and a short kill loop against real processes on this machine."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from emporium import Client
from emporium.cli.main import main
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios import kill_loop, runner
from emporium.lab.scenarios.context import Options
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.local.layout import DEFAULT_COUNTS
from emporium.local.modes import settings_of
from tests.support.load import LIGHT_LOAD
from tests.support.sampling import sampled

# Beside the stores of other tests, 16 scenarios can take longer than the default limit.
pytestmark = pytest.mark.timeout(1200)

OPTIONS = Options(purchases=60, before=20, during=20, load=LIGHT_LOAD)
MODES = [
    pytest.param("primary-backup", marks=pytest.mark.full),
    pytest.param("leader", marks=pytest.mark.release),
    pytest.param("raft", marks=pytest.mark.release),
]


def expect_passed(scenarios: str, mode: str, output: Path) -> None:
    """Run a range of scenarios on a new store."""
    settings = settings_of({"catalog": mode, "order": mode})
    with LocalCluster.fresh(DEFAULT_COUNTS, items=scenario_items(), settings=settings) as cluster:
        report = runner.run(cluster, [scenarios], output, print, OPTIONS)
    assert report.passed, report.to_text()


@pytest.mark.parametrize("mode", MODES)
def test_the_scenarios_pass(tmp_path: Path, mode: str) -> None:
    """In the default mode, the test with the web UI runs 1 to 8. test_modes.py runs 17 and 18."""
    expect_passed("9-16" if mode == "primary-backup" else "1-16", mode, tmp_path)


@pytest.mark.parametrize("mode", MODES)
def test_lasting_faults_are_tolerated(tmp_path: Path, mode: str) -> None:
    """Scenarios 41 and 42 pass. They get their own store, where no earlier fault delays a
    failback."""
    expect_passed("41-42", mode, tmp_path)


@pytest.mark.parametrize(
    ("design", "expected"),
    [
        pytest.param("bookstore", [1, 2, 3, 4, 11, 13, 50], marks=pytest.mark.full),
        pytest.param(
            "replicated-bookstore",
            [*range(1, 10), *range(11, 17), 18, 19, 41, 42, 48],
            marks=pytest.mark.release,
        ),
        *(
            pytest.param(
                design, sorted([9, 11, 13, 14, 18, 41, 51, 52, 53, *own]), marks=pytest.mark.release
            )
            for design, own in {
                "stock-bazaar": [56, 57],
                "toy-store": [54, 56, 57, 58, 61],
                "raft-toy-store": [49, 54, 55, 56, 57, 59, 60],
            }.items()
        ),
    ],
)
def test_a_design_passes_the_scenarios_that_fit_it(
    design: str, expected: list[int], tmp_path: Path
) -> None:
    """The store starts without the load's items, and every other scenario is listed."""
    status = main(["scenarios", f"--like={design}", f"--output={tmp_path}"])
    report = json.loads((tmp_path / "scenarios" / "scenarios.json").read_text("utf-8"))
    assert status == 0, (tmp_path / "scenarios" / "scenarios.md").read_text("utf-8")
    assert [result["number"] for result in report["results"]] == expected
    assert len(report["left_out"]) == len(runner.ONE_MACHINE) - len(expected)


@pytest.mark.full
def test_the_course_tests_pass_beside_an_open_web_ui(tmp_path: Path) -> None:
    """The page keeps listing the items, which the activity logs show."""
    closed = threading.Event()

    def browse(frontends: list[str]) -> None:
        with Client(frontends) as client:
            while not closed.wait(0.05):
                client.get("/v1/items?limit=20")

    with LocalCluster.fresh(DEFAULT_COUNTS) as cluster, ThreadPoolExecutor() as pool:
        browsing = pool.submit(browse, cluster.frontends())
        try:
            report = runner.run(cluster, ["1-8"], tmp_path, print, OPTIONS)
        finally:
            closed.set()
        browsing.result()
    assert report.passed, report.to_text()


@pytest.mark.full
def test_the_load_leaves_the_stores_items_alone(tmp_path: Path) -> None:
    """Even an item with the ID of a load item is not bought, and a second run reuses the items of
    the first."""
    counts = {"frontend": 1, "catalog": 1, "order": 1}
    own = "init,101,500,9,poetry,Odes\n"
    with LocalCluster.fresh(counts, items=own, cache_mode="off") as cluster:
        for _ in range(2):
            report = runner.run(cluster, ["retry-storm"], tmp_path, print, OPTIONS)
            assert report.passed, report.to_text()
        with Client(cluster.frontends()) as client:
            stock = {each.item: each.stock for each in client.items()}
    assert stock.pop("101") == 500
    assert len(stock) == len(LOAD_ITEMS) + 1


@pytest.mark.full
@pytest.mark.parametrize(
    ("waiting", "edition", "mode"),
    sampled([(True, "stocks", "leader"), (False, "toys", "raft")], full=1),
)
def test_a_short_kill_loop_passes(
    tmp_path: Path, *, waiting: bool, edition: str, mode: str
) -> None:
    """A few faults of random replicas, in both forms of the loop, lose and duplicate no purchase,
    and no sale back of stocks. Toys are restocked meanwhile."""
    with LocalCluster.fresh(
        DEFAULT_COUNTS,
        items=scenario_items(),
        edition=edition,
        cache_mode="frontend",
        settings=settings_of({"catalog": mode, "order": mode}),
    ) as cluster:
        report = kill_loop.run(
            cluster,
            2 if waiting else 4,
            11,
            waiting,
            tmp_path,
            progress=lambda _line: None,
            options=OPTIONS,
        )
    assert report.passed, report.to_text()
