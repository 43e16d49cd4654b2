"""A small rush through nginx and the example's page."""

import sys

import pytest

from emporium.lab.workload.crowd import Size
from tests.benchmarks.page_rush import sale
from tests.benchmarks.page_rush.servers import NGINX
from tests.benchmarks.page_rush.visitors import Arrivals
from tests.support.processes.ticket_shop import EXAMPLES


@pytest.mark.skipif(not NGINX or sys.platform != "linux", reason="requires nginx and Linux")
def test_every_ticket_is_sold_and_paid_through_a_leader_kill():
    """Some buyers release their tickets or leave, and others then buy them."""
    size = Size(buyers=5_000, connections=40, tickets=60, items=0, browsers=0, hold_s=1)
    result = sale.run(EXAMPLES, size, Arrivals(20, 3, 200), print)
    assert result.checks and [each for each in result.checks if not each.passed] == []
