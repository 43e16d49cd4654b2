"""The frontends stay in their Service while the order group is down."""

import pytest

from emporium_e2e._visitors import UNAVAILABLE, order_group_scaled, visiting
from emporium_e2e.cluster import OWN
from emporium_e2e.workload import STORE
from tests.support.waiting import never

FRONTENDS = {f"{STORE}-frontend-{each}" for each in (0, 1)}
OUTAGE_S = 35
"""Longer than the readiness probes tolerate."""


@pytest.mark.usefixtures("found")
def test_reads_continue_without_order_pods(shop, steps):
    """Orders get the store's 503."""
    if shop.cluster.kind != OWN:
        pytest.skip("requires the local cluster")
    shop.wait_ready()
    with steps.step("visit the Service without order pods"), shop.evidence_of_failure():
        with visiting(shop) as visitors, order_group_scaled(shop, 0):
            visitors.wait_for_orders(UNAVAILABLE, 2)
            never(lambda: FRONTENDS - shop.ready_pods(), "a frontend is unready", OUTAGE_S, 1)
        shop.wait_ready()
