"""A planned change of the leader, with real processes and customers who don't repeat a request."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from emporium.cli import main as cli
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.local.layout import DEFAULT_COUNTS
from emporium.local.modes import settings_of
from tests.integration.test_modes import BACK_S, PATIENT, Customer
from tests.support.waiting import eventually, never

CUSTOMERS = 4
FAILBACK_S = 3.0  # a preferred replica that is steady leads again after two seconds


@contextmanager
def buying(customers: list[Customer]) -> Iterator[None]:
    """All buy, one purchase after the other, while the block runs. Each request must succeed."""
    ended = threading.Event()

    def shop(customer: Customer) -> int:
        count = 0
        while not ended.is_set():
            customer.buy()
            count += 1
        return count

    with ThreadPoolExecutor(len(customers)) as threads:
        trades = [threads.submit(shop, customer) for customer in customers]
        try:
            yield
        finally:
            ended.set()
        assert all(each.result() for each in trades)


def test_no_customer_notices_a_switchover(capsys: pytest.CaptureFixture[str]) -> None:
    """The chosen replicas lead until they stop, although their modes prefer others; the frontends
    nominate the chosen one. What can't lead is refused with the reason."""
    settings = settings_of({"catalog": "primary-backup", "order": "leader"}) + PATIENT
    with LocalCluster.fresh(DEFAULT_COUNTS, items=scenario_items(), settings=settings) as cluster:
        customers = [
            Customer(cluster.frontends()[number % 2], LOAD_ITEMS[0]) for number in range(CUSTOMERS)
        ]

        def leaders() -> dict[str, int]:
            found = customers[0].cluster()["leaders"]
            return {role: leader["id"] for role, leader in found.items() if leader}

        def switch_over(role: str, replica: int) -> int:
            folder = str(cluster.launcher.folder.root)
            words = ("switchover", role, "--to", str(replica), "--json", "--data", folder)
            return cli.main(words)

        eventually(lambda: leaders() == {"catalog": 0, "order": 2}, "the preferred", BACK_S)
        with buying(customers):
            for role, replica in (("catalog", 2), ("order", 0)):
                assert switch_over(role, replica) == 0
                led = json.loads(capsys.readouterr().out)
                assert (led["role"], led["id"]) == (role, replica)
            never(lambda: leaders() != {"catalog": 2, "order": 0}, "a failback", FAILBACK_S)
        assert customers[0].cluster()["nominated"] == {"order": 0}
        cluster.kill("catalog-2")
        eventually(lambda: leaders().get("catalog") == 0, "the preferred one again", BACK_S)
        assert switch_over("catalog", 2) == 1
        assert "replica 2 doesn't answer" in capsys.readouterr().err
