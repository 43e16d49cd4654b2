"""`bench` and `evaluate` run with real processes, with too few requests to measure anything. No
time is checked."""

import io
import json
import shutil
import sys
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from emporium.cli.commands.lab import bench, evaluate
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.course import cost_by_tier, repeats
from emporium.lab.bench.faults import failover, lasting_faults
from emporium.lab.bench.large_stores import archiving, mass_expiry, scale
from emporium.lab.bench.load import connections, overload, throughput, viewers
from emporium.lab.bench.load.throughput import Effort
from emporium.lab.bench.profiling import one_request, process_costs
from emporium.lab.workload import generator
from tests.support.shared_store import repaired

pytestmark = pytest.mark.release


@pytest.fixture
def console() -> Console:
    """A console that keeps its output."""
    return Console(io.StringIO(), colour=False)


@pytest.fixture(scope="module")
def uncached_store():
    """A store with one replica in each group."""
    with systems_under_test.store(1, "off") as cluster:
        yield cluster


@pytest.fixture
def _small(uncached_store, monkeypatch: pytest.MonkeyPatch) -> None:
    """Use stores with one replica in each group, and share the one without a cache."""
    repaired(uncached_store.launcher)
    start = systems_under_test.store
    monkeypatch.setattr(
        systems_under_test,
        "store",
        lambda _replicas, mode: nullcontext(uncached_store) if mode == "off" else start(1, mode),
    )


@pytest.fixture
def _in_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Run the load generator without starting an interpreter for each task."""
    monkeypatch.setattr(
        systems_under_test, "generate", lambda task: generator.MODES[task["mode"]](task).run()
    )


def printed(console: Console) -> str:
    """The output so far."""
    assert isinstance(console.stream, io.StringIO)
    return console.stream.getvalue()


@pytest.mark.usefixtures("_small")
def test_bench_compares_a_store_with_a_bare_endpoint(
    console: Console, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In one short round of the uncached lookup both systems answer every request."""
    monkeypatch.setattr(throughput, "QUICK", Effort(1, 0.1))
    path = tmp_path / "bench.json"
    arguments = build_parser().parse_args(["bench", "uncached", "--quick", "--json", str(path)])
    assert bench.run_bench(arguments, console) == 0
    found = json.loads(path.read_text("utf-8"))
    assert [each["clients"] for each in found["rates"]] == list(throughput.CLIENTS)
    assert all(each["failed"] == 0 and each["ratio"]["median"] > 0 for each in found["rates"])
    assert found["rates"][0]["system"] in printed(console)


@pytest.mark.usefixtures("_small")
def test_evaluate_writes_its_document(console: Console, tmp_path: Path, monkeypatch) -> None:
    """With eight requests of each kind, from one and two clients, all tables are written."""
    monkeypatch.setattr(repeats, "RUNS", 2)
    monkeypatch.setattr(cost_by_tier, "WARM", 1)
    path = tmp_path / "docs" / "EVALUATION.md"
    words = ["--clients", "1,2", "--requests", "8", "--output", str(path), "--no-plots"]
    words += ["--json", str(tmp_path / "figures.json")]
    arguments = build_parser().parse_args(["evaluate", *words])
    assert evaluate.run_evaluate(arguments, console) == 0
    figures = json.loads((tmp_path / "figures.json").read_text("utf-8"))
    assert {cell["mode"] for cell in figures["cells"]} == {"off", "server", "frontend"}
    assert all(cell["failed"] == 0 for cell in figures["cells"])
    tiers = {cell["operation"]: set(cell["tiers_ms"]) for cell in figures["cells"][:9]}
    assert {"frontend", "order"} <= tiers["buy"] <= {"frontend", "order", "catalog"}
    lifetimes = {lifetime["mode"]: lifetime for lifetime in figures["lifetimes"]}
    assert not any(lifetime["failed"] for lifetime in lifetimes.values())
    assert all(len(cell["runs_ms"]["client"]) == 2 and cell["cpu_ms"] for cell in figures["cells"])
    assert lifetimes["off"]["before_copies"] == 0
    assert lifetimes["server"]["after_copies"] == lifetimes["frontend"]["after_copies"] == 0
    slowest = max(cell["client_ms"] for cell in figures["cells"])
    assert f"| {slowest:.2f} (" in path.read_text("utf-8")
    assert f"{slowest:.2f}" in printed(console)


@pytest.mark.usefixtures("_small", "_in_process")
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_bench_measures_costs_overload_and_viewers(
    console: Console, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Of one store: a buy takes a sync of each leader, up to eight clients buy, and nine look."""
    monkeypatch.setattr(bench, "QUICK_COST_BUYS", 20)
    monkeypatch.setattr(process_costs, "IDLE_S", 0.3)
    monkeypatch.setattr(process_costs, "WARM_BUYS", 20)
    monkeypatch.setattr(overload, "QUICK_ROUNDS", 1)
    monkeypatch.setattr(overload, "CLIENTS", (1, 8))
    monkeypatch.setattr(overload, "WARM_S", 0.1)
    monkeypatch.setattr(overload, "POINT_S", 1.0)
    monkeypatch.setattr(viewers, "IDLE", 3)
    monkeypatch.setattr(viewers, "MOST", 9)
    monkeypatch.setattr(viewers, "IDLE_S", 0.1)
    monkeypatch.setattr(throughput, "QUICK", Effort(1, 0.1))
    path = tmp_path / "bench.json"
    words = ["bench", "cost", "overload", "viewers", "--quick", "--json", str(path)]
    assert bench.run_bench(build_parser().parse_args(words), console) == 0
    found = json.loads(path.read_text("utf-8"))
    costs = {(each["process"], each["clients"]): each for each in found["cost"]}
    assert costs["catalog-0", 1]["syncs"] >= 1
    assert costs["frontend-0", 9]["cpu_ms"] > 0
    assert [(each["clients"], each["failed"]) for each in found["overload"]] == [(1, 0), (8, 0)]
    assert "CPU of 3 idle viewers" in [each["name"][:21] for each in found["viewers"]]
    assert "catalog-0" in printed(console)


def test_bench_measures_what_watching_costs(console, tmp_path, monkeypatch) -> None:
    """On a clock that ticks 1 µs per function call, metrics and tracing each cost a part of a
    request, so each variant really omits its code."""
    calls = 0

    def count(_frame, event, _argument):
        nonlocal calls
        calls += event in {"call", "c_call"}

    monkeypatch.setattr(one_request, "ROUNDS", 5)
    monkeypatch.setattr(one_request, "REQUESTS", 4)
    monkeypatch.setattr(one_request, "time", SimpleNamespace(thread_time=lambda: calls / 1e6))
    arguments = build_parser().parse_args(["bench", "request", "--json", str(tmp_path / "out")])
    previous = sys.getprofile()
    sys.setprofile(count)
    try:
        assert bench.run_bench(arguments, console) == 0
    finally:
        sys.setprofile(previous)
    found = json.loads((tmp_path / "out").read_text("utf-8"))["request"]
    total, metrics, metrics_percent, tracing, tracing_percent = (each["value"] for each in found)
    assert round(metrics) >= 1 and round(tracing) >= 1
    assert metrics + tracing < total < calls / (5 * 4)
    assert metrics_percent == pytest.approx(100 * metrics / total)
    assert tracing_percent == pytest.approx(100 * tracing / total)
    assert f"{total:.2f}" in printed(console)


def test_bench_measures_lasting_faults_and_a_busy_machine(console, tmp_path, monkeypatch):
    """Both parts run against real stores and report their figures."""
    name = "catalog-0 syncs in 400 ms"
    monkeypatch.setattr(lasting_faults, "FAULTS", {name: lasting_faults.FAULTS[name]})
    monkeypatch.setattr(lasting_faults, "QUICK", lasting_faults.Durations(0.2, 3.0, 5.0))
    monkeypatch.setattr(lasting_faults, "BUSY_CLIENTS", 4)
    path = tmp_path / "bench.json"
    words = ["bench", "faults", "busy", "--quick", "--json", str(path)]
    assert bench.run_bench(build_parser().parse_args(words), console) == 0
    found = json.loads(path.read_text("utf-8"))
    assert [each["name"].startswith(name) for each in found["faults"]] == [True] * 3
    assert found["busy"][0]["value"] > 0
    assert name in printed(console)


def test_bench_measures_mass_expiry(monkeypatch):
    """The holds are open until the measurement begins."""
    open_holds, epochs = [], mass_expiry.epoch_sum

    def count(cluster):
        open_holds.append(mass_expiry._open_holds(cluster))
        return epochs(cluster)

    monkeypatch.setattr(mass_expiry, "epoch_sum", count)
    monkeypatch.setattr(mass_expiry, "QUICK", (400, 45))
    monkeypatch.setattr(mass_expiry, "HOLDS_PER_CUSTOMER", (4,))
    found = {each.name: each.value for each in mass_expiry.measure(print, quick=True)}
    assert open_holds == [400, 0]
    assert found["4 per customer: throughput before"] > 0


@pytest.mark.skipif(not shutil.which("wrk"), reason="requires wrk")
def test_bench_measures_many_connections(monkeypatch):
    """Ratios refer to the smallest number of connections."""
    monkeypatch.setattr(connections, "CONNECTIONS", (4, 16))
    monkeypatch.setattr(connections, "SECONDS", 2)
    found = {each.name: each.value for each in connections.measure(print, quick=True)}
    ratio = found["16 connections: throughput"] / found["4 connections: throughput"]
    assert found["16 connections: relative throughput"] == pytest.approx(ratio)


@pytest.mark.skipif(not shutil.which("wrk"), reason="requires wrk")
def test_the_hold_workload_writes_no_audit_lines():
    """A backend's confirmations do not either."""
    with systems_under_test.store(1, "frontend", items=wrk_workloads.ITEMS_FILE) as store:
        address = systems_under_test.frontends_of(store)[0]
        token = store.folder.sell_token_file.read_text().strip()
        result = wrk.run(address, wrk_workloads.HOLD_AND_CONFIRM, 2, 2, token=token)
        assert result.completed and not result.failed
        assert "/confirm" not in (store.folder.output / "audit/frontend-0.log").read_text()


def test_bench_measures_the_gap_that_a_kill_leaves() -> None:
    """A kill -9 of the catalog's primary gives a gap within the deadline."""
    (result,) = failover.run(failover.FAULTS[:1], 1, print)
    (injection,) = result.injections
    assert injection.name.startswith("catalog-")
    assert 0 < injection.gap_s < failover.TAKEOVER_S


@pytest.mark.release  # test_lost_disk.py and test_large_store.py cover the store's behavior
@pytest.mark.timeout(900)  # 90 s of CPU-bound work, beside other load tests
@pytest.mark.usefixtures("_small")
def test_bench_measures_a_store_that_has_sold_a_lot(
    console: Console, tmp_path: Path, monkeypatch
) -> None:
    """Enough that a replica without its disk copies the table. What isn't a time must be met."""
    monkeypatch.setattr(throughput, "QUICK", Effort(1, 0.1))
    monkeypatch.setattr(throughput, "WARM", 1)
    monkeypatch.setattr(scale, "BEFORE_S", 0.3)
    monkeypatch.setattr(scale, "QUICK_BEHIND", 100)
    path = tmp_path / "bench.json"
    words = ["bench", "scale", "--quick", "--sales", "300000", "--json", str(path)]
    words += ["--plots", str(tmp_path)]
    assert bench.run_bench(build_parser().parse_args(words), console) == 0
    found = {each["name"]: each for each in json.loads(path.read_text("utf-8"))["scale"]}
    for name in ("disk for a sale and replica", scale.MEMORY, "emporium backup, memory"):
        assert found[name]["aim"].endswith(": met"), found[name]
    assert found["sales that it fetches"]["sales"] == 300_000
    assert (tmp_path / scale.PLOT).exists()


@pytest.mark.skipif(not shutil.which("wrk"), reason="requires wrk")
def test_bench_measures_the_archive(monkeypatch, tmp_path):
    """It leaves no object in the target."""
    monkeypatch.setattr(archiving, "SECONDS", 2)
    figures = archiving.measure(print, quick=True, target=str(tmp_path))
    found = {each.name: each.value for each in figures}
    assert found["archiver CPU time"] > 0 and found["10,000 orders: restore"] > 0
    assert not list(tmp_path.rglob("*.gz"))
