"""Clock resets among the usual faults. The shop's model assumes one time scale, so these runs have
holds but no sale windows."""

import pytest

from emporium.catalog._replica import clock_reset
from emporium.contracts._messages.clock import ResetClock
from emporium.replication import levels
from tests.simulation import verdict, watch
from tests.simulation.plan import base_plan_of
from tests.simulation.run import run_seed
from tests.support.sampling import sampled

DAY_MS, SLEEP_MS = 86_400_000, 600_000


@pytest.mark.parametrize("seed", sampled(range(40)))
def test_every_guarantee_holds_while_the_clocks_step(seed, monkeypatch):
    """All wall clocks step three times, and the leader follows them. With odd seeds, the second
    step is forward. With every third seed, the operator also keeps asking for a reset."""
    monkeypatch.setattr(clock_reset, "AGREED_MS", 100.0)
    monkeypatch.setattr(clock_reset, "SAMPLE_MS", 10.0)
    forward_ms = seed % 2 * SLEEP_MS  # a replica that restarts takes it for an outage
    # A reset reads the clocks from heartbeats, so log time can then gain their age.
    monkeypatch.setattr(watch, "WALL_START_MS", watch.WALL_START_MS + 1_000 + forward_ms)
    # Log time omits an outage during which the clocks were behind.
    monkeypatch.setattr(verdict, "WALL_START_MS", 0)
    stores = []

    def script(store):
        def step(ms):
            for replica in store.everyone:
                replica.clock.origin_ms -= ms

        def ask():
            store.operator.ask("catalog", ResetClock(dry_run=False))
            store.world.after(100.0, ask)

        stores.append(store)
        store.nemesis.start()
        for share, ms in ((0.1, -DAY_MS), (0.3, forward_ms or -DAY_MS), (0.5, -DAY_MS)):
            store.world.after(share * store.plan.fault_ms, step, ms)
        if seed % 3 == 2:
            ask()

    plan = base_plan_of(seed).changed(level=levels.NEWEST, clients=1, shoppers=2)
    assert not run_seed(seed, plan, script).failure
    stores[0].world.run_until(stores[0].world.now + 500.0)
    leader, now = stores[0].leader("catalog"), stores[0].world.now
    cluster_time = leader.node.clock + leader.machine.clock_shift
    assert cluster_time == pytest.approx(leader.clock.wall(now), abs=1_500)
