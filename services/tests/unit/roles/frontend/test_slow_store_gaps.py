"""A simulated store delay is not reported as write downtime."""

import pytest

from emporium.roles.frontend.routing.cluster_client import ClusterClient
from tests.unit.roles.frontend.test_cluster_history import World


@pytest.mark.parametrize(("took_ms", "stopped"), [(3_000, False), (5_000, True)])
def test_a_slow_purchase_counts_as_downtime_only_if_it_exceeds_the_simulated_storage_latency(
    monkeypatch: pytest.MonkeyPatch, took_ms: int, *, stopped: bool
) -> None:
    monkeypatch.setattr(ClusterClient, "store_delay_ms", 3_000)
    world = World(0, 1)
    world.run(3_000)
    frontend = world.frontends[0]
    for _ in range(2):
        with frontend.meter.purchase():
            world.run(took_ms)
            assert bool(frontend.observer.stopped_since()) is stopped
    world.run(4_000)
    assert bool(frontend.observer.gaps()) is stopped
