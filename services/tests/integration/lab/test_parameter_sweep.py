"""A short `emporium sweep` with real processes. No time is checked."""

import io
import json
from pathlib import Path

import pytest

from emporium import editions
from emporium.cli.commands.lab.sweep import run_parameter_sweep
from emporium.cli.main import build_parser
from emporium.cli.shared.console import Console
from emporium.lab.bench.course import parameter_sweep

pytestmark = [pytest.mark.release, pytest.mark.local]


@pytest.mark.parametrize("edition", [each for each in editions.OURS if each != "shop"])  # no items
def test_clients_with_one_try_notice_no_kill_of_the_leader(
    edition: str, tmp_path: Path, monkeypatch
) -> None:
    """The order group's leader is killed while they buy; every request of theirs is answered, every
    order is right, and the replicas end equal."""
    monkeypatch.setitem(parameter_sweep.COUNTS, "catalog", 1)
    words = ["--edition", edition, "--p", "0,0.8", "--clients", "3", "--iterations", "8"]
    words += ["--kill", "leader", "--kills", "1", "--no-plots", "--output", str(tmp_path)]
    console = Console(io.StringIO(), colour=False)
    assert run_parameter_sweep(build_parser().parse_args(["sweep", *words]), console) == 0
    found = json.loads((tmp_path / f"{edition}.json").read_text("utf-8"))
    assert [(each["cache"], each["p"]) for each in found["points"]] == [
        *(("frontend", 0.0), ("off", 0.0), ("frontend", 0.8), ("off", 0.8)),
    ]
    assert [kill["led"] for kill in found["kills"]] == [True]
    assert found["during_kills"]["noticed"] == {}
    assert found["during_kills"]["verified"] > 0
    assert len(found["answers"]) == 4
    assert [each["passed"] for each in found["replicas"].values()] == [True, True]
    assert "orders.csv" in found["replicas"]["frontend"]["detail"]
