"""The benchmark's sale against a real store, on ordinary directories."""

import os
import signal
from dataclasses import replace
from functools import partial

import pytest

from emporium.lab.bench.cloud_disks import disks
from emporium.lab.bench.cloud_sale import comparison, large_journal, systems
from emporium.lab.bench.cloud_sale.workload import QUICK, RATE
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.local.errors import LocalError


@pytest.mark.release
def test_a_generated_store_sells_the_units_of_its_checkouts(tmp_path, monkeypatch):
    """The sale runs in a store with earlier orders, even if the disks cannot be limited."""
    monkeypatch.setattr(disks, "LINUX", False)
    monkeypatch.setattr(systems, "CATCH_UP_S", 60.0)  # the default assumes an idle machine
    options = replace(QUICK, orders=150, warm_up_seconds=0, steady_seconds=1, peak_seconds=1)
    systems.ensure_earlier_store(tmp_path / "earlier", options.orders, print)
    run = comparison.run_one(partial(systems.store, tmp_path / "earlier"), options, print)
    assert run.checkouts > RATE
    assert run.units_match()
    assert run.disks.problems


@pytest.mark.release
def test_a_run_without_one_follower_is_not_counted(monkeypatch):
    """The others would still sell, with less CPU time."""
    monkeypatch.setattr(disks, "LINUX", False)
    with disks.cloud_disks() as volumes, systems.store(None, QUICK, volumes) as system:
        assert system.sold()
        os.killpg(dict(zip(system.health, system.pids, strict=True))["order-1"], signal.SIGKILL)
        with pytest.raises(DeadlinePassedError):
            system.sold()


@pytest.mark.release
def test_journals_without_limits_are_not_measured(monkeypatch):
    """Their short steps would prove nothing."""
    monkeypatch.setattr(disks, "LINUX", False)
    with pytest.raises(LocalError, match="memory is not limited"):
        large_journal.run(replace(QUICK, orders=1), print)
