"""Clock resets among the usual faults. The shop's model assumes one time scale, so these runs have
no holds or sale windows."""

import pytest

from emporium.contracts._clock import ResetClock
from emporium.lab.checkers.shop_model import ShopModel
from emporium.replication import levels
from tests.simulation import verdict, watch
from tests.simulation.plan import base_plan_of
from tests.simulation.run import run_seed
from tests.support.sampling import sampled

DAY_MS = 86_400_000


@pytest.mark.parametrize("seed", sampled(range(40), 3))
def test_every_guarantee_holds_while_the_time_is_set_back(seed, monkeypatch):
    """All wall clocks step back three times, and the operator keeps asking for a reset."""
    monkeypatch.setattr(ShopModel, "untimed", 10**9)
    # A reset reads the clocks from heartbeats, so log time can then gain their age.
    monkeypatch.setattr(watch, "WALL_START_MS", watch.WALL_START_MS + 1_000)
    # Log time omits an outage during which the clocks were behind.
    monkeypatch.setattr(verdict, "WALL_START_MS", 0)
    stores = []

    def script(store):
        def step_back():
            for replica in store.everyone:
                replica.clock.origin_ms += DAY_MS

        def ask():
            store.operator.ask("catalog", ResetClock(dry_run=False))
            store.world.after(100.0, ask)

        stores.append(store)
        store.nemesis.start()
        for share in (0.1, 0.3, 0.5):
            store.world.after(share * store.plan.fault_ms, step_back)
        ask()

    failure = run_seed(seed, base_plan_of(seed).changed(level=levels.NEWEST), script).failure
    assert not failure
    leader, now = stores[0].leader("catalog"), stores[0].world.now
    cluster_time = leader.node.clock + leader.machine.clock_shift
    assert cluster_time == pytest.approx(leader.clock.wall(now), abs=1_500)
