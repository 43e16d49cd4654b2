"""The flash-sale scenario at full size, against real processes."""

import pytest

from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios import runner
from emporium.local.layout import DEFAULT_COUNTS
from emporium.local.modes import settings_of


@pytest.mark.timeout(600)
@pytest.mark.release  # `make e2e` has this scenario
@pytest.mark.parametrize("mode", ["primary-backup", "leader", "raft"])
def test_exactly_1000_tickets_are_sold(tmp_path, mode):
    """The store starts empty, in the edition that a team would use."""
    settings = settings_of({"catalog": mode, "order": mode})
    settings = (*settings, ("PRIVATE", "false"))  # the customers read items without a token
    with LocalCluster.fresh(
        DEFAULT_COUNTS, edition="shop", faults=False, settings=settings, keep_logs=tmp_path
    ) as cluster:
        report = runner.run(cluster, ["flash-sale"], tmp_path)
    assert report.passed, report.to_text()
    assert report.results[0].figures["customers"] == 5_000
