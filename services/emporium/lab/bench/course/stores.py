"""What the experiments do to a store before they measure it."""

from typing import Final

from emporium.client.http_client import Client
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.limits import QUANTITY_LIMIT
from emporium.lab.cluster.port import Cluster
from emporium.lab.faults.runner import Deadlines, FaultRunner

DEADLINES: Final = Deadlines(takeover_s=60.0, healthy_s=180.0)


def settle(cluster: Cluster) -> None:
    """Wait until the store is healthy, with the leaders that its modes prefer. Otherwise a failback
    would disturb the measurement. Raises DeadlinePassedError."""
    runner = FaultRunner(cluster, DEADLINES)
    runner.wait_healthy()
    for role in GROUPS:
        runner.settled_primary(role)


def stock_up(cluster: Cluster) -> None:
    """Add so many units that no item sells out. Raises StoreError."""
    with Client(cluster.frontends(), token=cluster.operator_token()) as operator:
        for each in operator.items():
            operator.change(each.item, restock=QUANTITY_LIMIT)
