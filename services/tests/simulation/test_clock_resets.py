"""Clock resets among the usual faults. The shop's model assumes one time scale, so these runs have
holds but no sale windows."""

import pytest

from emporium.core.contracts.messages.clock import ResetClock
from emporium.core.replication.feature_levels import levels
from emporium.roles.catalog.replica import clock_reset
from tests.simulation import verdict, watch
from tests.simulation.plan import base_plan_of
from tests.simulation.run import run_seed
from tests.support.sampling import sampled

DAY_MS, SLEEP_MS = 86_400_000, 600_000


@pytest.mark.parametrize("seed", sampled([*range(40), 346]))
def test_every_guarantee_holds_while_the_clocks_step(seed, monkeypatch):
    """All wall clocks step three times. With even seeds they fall back, and the operator keeps
    asking for a reset. With odd seeds they step forward, back and forward again, and the leader
    follows by itself, though with every third seed the operator asks too."""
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
        steps_ms = (forward_ms, -forward_ms, forward_ms) if forward_ms else (-DAY_MS,) * 3
        for share, ms in zip((0.1, 0.3, 0.5), steps_ms, strict=True):
            store.world.after(share * store.plan.fault_ms, step, ms)
        if not forward_ms or seed % 3 == 2:
            ask()

    plan = base_plan_of(seed).changed(level=levels.NEWEST, clients=1, shoppers=2)
    assert not run_seed(seed, plan, script).failure
    stores[0].world.run_until(stores[0].world.now + 500.0)
    leader, now = stores[0].leader("catalog"), stores[0].world.now
    cluster_time = leader.node.clock + leader.machine.clock_shift
    assert cluster_time == pytest.approx(leader.clock.wall(now), abs=1_500)
