"""Leader selection with real processes: switchover, nomination and changing the mode."""

import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import requests

from emporium.cli import main as cli
from emporium.core.ops.random_ids import new_request_id
from emporium.core.ops.telemetry.scrape import read_event_counts, read_status
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios import runner
from emporium.lab.scenarios.context import Options
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.local.folder import StoreFolder
from emporium.local.layout import DEFAULT_COUNTS
from emporium.local.modes import settings_of
from tests.support.load import LIGHT_LOAD
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually, never

BOUGHT = (200, 201)  # 200: the frontend had to ask a second time, and found the order
BACK_S = 60.0
CUSTOMERS = 4
FAILBACK_S = 3.0  # a preferred replica that is steady leads again after two seconds
PATIENT = (("HEARTBEAT_INTERVAL_MS", "1000"),)
"""No replica loses its leadership because a slow disk keeps it silent."""


class Customer:
    """Buys without a retry, and looks at the cluster."""

    def __init__(self, frontend: str, item: str = "1") -> None:
        self._frontend = frontend
        self._item = item

    def buy(self) -> None:
        """Buy one piece; the one request must succeed."""
        answer = requests.post(
            f"{self._frontend}/v1/orders",
            json={"item": self._item, "quantity": 1, "side": "buy"},
            headers={"Idempotency-Key": new_request_id()},
            timeout=10,
        )
        assert answer.status_code in BOUGHT, answer.text

    def cluster(self) -> dict[str, Any]:
        """`/v1/cluster`."""
        found: dict[str, Any] = requests.get(f"{self._frontend}/v1/cluster", timeout=10).json()
        return found

    def buys_until_it_leads(self, replica: int, longest_s: float) -> None:
        """Buy, one purchase after the other, until this order replica leads."""

        def leads() -> bool:
            self.buy()
            leader = self.cluster()["leaders"]["order"]
            return leader is not None and bool(leader["id"] == replica)

        eventually(leads, f"order-{replica} leads", timeout_s=longest_s)


@pytest.fixture(scope="module")
def cluster() -> Iterator[LocalCluster]:
    """Orders in mode `leader`, the catalog in mode `primary-backup`."""
    settings = settings_of({"catalog": "primary-backup", "order": "leader"}) + PATIENT
    with LocalCluster.fresh(DEFAULT_COUNTS, items=scenario_items(), settings=settings) as started:
        yield started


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


@pytest.mark.full
def test_no_customer_notices_a_switchover(
    cluster: LocalCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    """The chosen replicas lead until they stop, although their modes prefer others; the frontends
    nominate the chosen one. What can't lead is refused with the reason."""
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
    assert "replica 2" in capsys.readouterr().err
    cluster.start("catalog-2")
    assert switch_over("order", 2) == 0  # as the next tests expect


@pytest.mark.full
def test_frontends_pick_the_greatest_id_and_no_customer_notices(cluster: LocalCluster) -> None:
    """`kill order-2`: 1 leads. `start order-2`: it gets the orders that it missed, then the
    leadership."""
    customer = Customer(cluster.frontends()[0], LOAD_ITEMS[0])
    customer.buys_until_it_leads(2, BACK_S)
    assert customer.cluster()["nominated"] == {"order": 2}
    assert customer.cluster()["modes"] == {"catalog": "primary-backup", "order": "leader"}
    cluster.kill("order-2")
    customer.buys_until_it_leads(1, BACK_S)
    counts = [read_event_counts(cluster.member(f"order-{each}").health) for each in (0, 1)]
    assert any(each.get("death_proved") for each in counts)  # nobody waited for a timeout
    customer.buy()
    cluster.start("order-2")
    customer.buys_until_it_leads(2, BACK_S)
    status = read_status(cluster.member("order-2").health)
    assert status is not None
    assert status["missed_orders"] > 0
    assert "resync,1" in cluster.logs("order-2")


@pytest.mark.full
def test_frontends_that_contradict_each_other_or_die_harm_nothing(
    cluster: LocalCluster, tmp_path: Path
) -> None:
    """Scenarios 17 and 18: no second leader, and one without any frontend."""
    names = ["two-frontends", "frontends-gone"]
    options = Options(purchases=60, before=20, during=20, load=LIGHT_LOAD)
    report = runner.run(cluster, names, tmp_path, lambda _line: None, options)
    assert report.passed, report.to_text()


@pytest.mark.full
def test_a_group_keeps_its_mode_and_a_restored_one_gets_another(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Another mode is refused, with both names and the way there."""
    config, data, backup = tmp_path / "config", tmp_path / "data", str(tmp_path / "backup")
    config.write_text(config_text({"frontend": 1, "catalog": 1, "order": 1}))
    words = ("--data", str(data), "--config", str(config), "--cache", "off")

    def modes_of_running() -> dict[str, str]:
        up = Up(*words).ready()
        try:
            [frontend] = LocalCluster.running(StoreFolder.at(data)).frontends()
            Customer(frontend).buy()
            return dict(Customer(frontend).cluster()["modes"])
        finally:
            up.close([])

    assert set(modes_of_running().values()) == {"primary-backup"}
    assert cli.main(["up", *words, "--mode", "order=raft"]) == 1
    refused = capsys.readouterr().err
    assert all(word in refused for word in ("primary-backup", "raft", "restore", "--mode"))
    assert cli.main(["backup", "--data", str(data), backup]) == 0
    assert cli.main(["restore", "--data", str(data), backup, "--mode", "order=raft"]) == 0
    assert modes_of_running() == {"catalog": "primary-backup", "order": "raft"}
