"""`emporium bench rush` with real processes and a small crowd. No time is checked."""

import io
import json

import pytest

from emporium.cli.commands.lab import bench
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.lab.bench.rush import rush
from emporium.lab.workload.crowd import Size

pytestmark = [pytest.mark.local, pytest.mark.release]


@pytest.mark.parametrize(("flags", "buyers"), [([], 600), (["--look-first"], 6_000)])
def test_a_small_rush_sells_every_ticket_through_a_leader_kill(
    monkeypatch, tmp_path, flags, buyers
) -> None:
    """Every check passes and every figure is measured, although checkouts are abandoned."""
    size = Size(buyers=600, connections=40, tickets=60, items=100, browsers=2, hold_s=2)
    monkeypatch.setattr(rush, "QUICK", size)
    path = tmp_path / "bench.json"
    options = ["bench", "rush", "--quick", "--json", str(path), "--plots", str(tmp_path)]
    options += ["--ticket-types", "3", "--dashboards", "2", *flags]
    console = Console(io.StringIO(), colour=False)
    assert bench.run_bench(build_parser().parse_args(options), console) == 0
    (result,) = json.loads(path.read_text("utf-8"))["rush"]
    assert result["checks"] and all(each["passed"] for each in result["checks"])
    figures = result["figures"]
    assert set(figures) == set(rush.FIGURES) and None not in figures.values()
    assert figures["abandoned"] and figures["searches"] and figures["dashboard_updates"]
    assert result["answers"][-1][1] == buyers
    assert (tmp_path / "rush.svg").exists()
