"""The results and the command of the sale on simulated cloud disks."""

import io
import json
from dataclasses import replace

import pytest

from emporium.cli.commands.lab import bench
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.lab.bench.cloud_disks.disks import Limits
from emporium.lab.bench.cloud_sale import comparison, systems
from emporium.lab.bench.cloud_sale.results import EMPTY, LARGE, LOADS, PEAK, POSTGRES, Result, Run
from emporium.lab.bench.cloud_sale.workload import QUICK
from emporium.local.errors import LocalError


def run_with(**figures):
    """A run of ten checkouts."""
    return Run(dict.fromkeys(LOADS, figures), Limits(1, {}, []), 10, {}, {"hall": 20, "ticket": 20})


def test_the_summary_hides_no_bad_run():
    """Rates are medians, failures and elections are totals, and ratios pair the runs."""
    ours = [run_with(per_s=n, failed=n // 90, elections=n // 45) for n in (10, 20, 90)]
    result = Result(QUICK, {LARGE: ours, POSTGRES: [run_with(per_s=n) for n in (5, 40, 30)]})
    assert result.summary(LARGE, PEAK) == {"per_s": 20, "failed": 1, "elections": 2}
    assert result.ratios(POSTGRES, PEAK)["per_s"].to_json() == {"median": 2, "low": 0.5, "high": 3}


@pytest.mark.parametrize(
    ("hall", "ticket", "failure", "matches"),
    [
        (20, 20, "hold: 503", True),
        (22, 22, "hold: 503", False),
        (22, 22, "confirm: 503", True),
        (24, 24, "confirm: 503", False),
        (18, 18, "confirm: 503", False),
        (20, 22, "confirm: 503", False),
    ],
)
def test_units_must_match_the_checkouts(hall, ticket, failure, matches):
    """Only a failed confirmation explains further units, and nothing explains missing units."""
    run = replace(run_with(), failures={failure: 1}, sold={"hall": hall, "ticket": ticket})
    assert run.units_match() is matches


def test_the_command_reports_unlimited_disks_and_wrong_units(monkeypatch, tmp_path):
    """Both are in the output and the JSON, and wrong units fail the command."""
    bad = replace(run_with(per_s=0), checkouts=0, disks=Limits(None, {}, ["no controller"]))
    runs = {LARGE: [run_with(per_s=1)] * 2, EMPTY: [run_with(per_s=1)] * 2, POSTGRES: [bad] * 2}
    monkeypatch.setattr(comparison, "run", lambda options, _: Result(options, runs))
    path, output = tmp_path / "sale.json", io.StringIO()
    words = ["bench", "sale", "--quick", "--runs", "2", "--json", str(path)]
    with pytest.raises(LocalError, match="PostgreSQL, run 2"):
        bench.run_bench(build_parser().parse_args(words), Console(output, colour=False))
    (sale,) = json.loads(path.read_text())["sale"]
    assert (sale["disks_limited"], sale["units_match"]) == (False, False)
    assert (sale["options"]["runs"], sale["options"]["orders"]) == (2, QUICK.orders)
    assert "no controller" in output.getvalue()


def test_other_files_are_not_mistaken_for_an_earlier_store(tmp_path):
    """A directory with other files is left alone."""
    (tmp_path / "notes").touch()
    with pytest.raises(LocalError, match="neither empty nor a store"):
        systems.ensure_earlier_store(tmp_path, 10, print)
