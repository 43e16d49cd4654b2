"""When a replica counts as impaired (PROTOCOL 2.6)."""

import pytest

from emporium.core.replication.heartbeats.outliers import Outliers
from emporium.core.replication.heartbeats.vital_signs import UNREACHABLE


@pytest.mark.parametrize(
    ("costs_ms", "impaired_after_ms"),
    [
        ((400.0, 2.0), 3_000),
        ((UNREACHABLE, 2.0), 1_000),
        ((120.0, 1.0), None),  # fast enough
        ((900.0, 550.0), None),  # the other replica is not much better
        ((UNREACHABLE, UNREACHABLE), None),
    ],
)
def test_a_replica_is_marked_impaired_only_if_it_stays_slow_and_much_slower_than_another(
    costs_ms, impaired_after_ms
):
    """The fastest replica is never impaired."""
    outliers, first = Outliers(1_000.0), None
    for now in range(0, 10_000, 500):
        outliers.update(dict(enumerate(costs_ms)), now)
        if outliers.impaired and first is None:
            first = now
    assert first == impaired_after_ms
    assert outliers.impaired <= {0}


def test_one_fast_measurement_restarts_the_wait_before_a_slow_replica_is_marked_impaired():
    """Intermittent stalls do not add up."""
    outliers = Outliers(1_000.0)
    for now, cost_ms in ((0, 400.0), (2_500, 2.0), (3_000, 400.0), (5_500, 400.0)):
        outliers.update({0: cost_ms, 1: 2.0}, now)
        assert not outliers.impaired
