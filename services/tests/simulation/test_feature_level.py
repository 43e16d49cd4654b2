"""The feature level is raised while the nemesis crashes, partitions and erases replicas."""

import pytest

from emporium.core.replication.feature_levels import levels
from tests.simulation.plan import plan_of
from tests.simulation.run import run_seed
from tests.support.sampling import sampled

SEEDS = sampled(range(1, 301), 2)


def check_fences(store):
    """No disk holds anything of a level above its format."""
    for replica in store.everyone:
        disk = replica.journal.durable()
        assert all(levels.of_entry(entry) <= disk.fence for entry in disk.entries)
        assert disk.snapshot is None or levels.of_snapshot(disk.snapshot.head) <= disk.fence
    store.world.after(500.0, check_fences, store)


@pytest.mark.simulation
@pytest.mark.parametrize("seed", SEEDS)
def test_both_groups_agree_on_the_level(seed):
    """All guarantees hold, and the level rises unless a replica stays unreachable."""
    stores = []

    def script(store):
        stores.append(store)
        store.nemesis.start()
        check_fences(store)

    plan = plan_of(seed, "upgraded").changed(small_limits=False)  # the store outlives the run
    assert not run_seed(seed, plan, script).failure
    (store,) = stores
    store.world.run_until(store.world.now + 3 * store.plan.timeout_ms)
    reachable = [
        each for each in store.everyone if each.alive and each.name not in store.cut_for_ever
    ]
    (level,) = {each.state.level for each in reachable}
    assert level == levels.NEWEST or reachable != store.everyone
