"""A replica of a store with many sales comes back without its disk."""

import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from emporium.admin.inspect.verify import compare_running
from emporium.client.http_client import Recorded
from emporium.core.contracts.roles import GROUPS
from emporium.core.node.row_copying import FEWEST
from emporium.core.ops.telemetry.scrape import read_status
from emporium.core.storage.journal import HIGH_WATER_MARK, RESTORED_ROWS
from emporium.core.storage.row_copy import PART_ROWS
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local.folder import StoreFolder
from emporium.local.launcher import SERVE
from tests.support.processes.up_process import run_apart
from tests.support.waiting import eventually

SALES = 8 * FEWEST  # a quick machine fetches twice as many in less time than a look at it takes
SERVES_S, VERIFIES_S = 60.0, 200.0
NAME = "catalog-1"
OTHERS = ("catalog-0", "catalog-2")
HELD_COPY = (sys.executable, str(Path(__file__).parents[2] / "support/processes/held_copy.py"))


@pytest.fixture(scope="module")
def cluster() -> Iterator[LocalCluster]:
    """The store. Each test leaves it whole."""
    counts = {"frontend": 1, **dict.fromkeys(GROUPS, 3)}

    def sell(folder: StoreFolder) -> None:
        write_sold_store(folder, SALES, lambda _: None)

    with LocalCluster.fresh(counts, cache_mode="off", faults=False, prepare=sell) as found:
        yield found


def lose_disk(cluster: LocalCluster) -> None:
    """Kill the replica, and delete its data and its log."""
    cluster.lose_disk(NAME)
    cluster.folder.log(NAME).unlink()


def kill_in_the_copy(cluster: LocalCluster) -> None:
    """Start the replica, and kill it when it has copied a part of the rows."""
    cluster.launcher.command = HELD_COPY
    cluster.start(NAME)
    cluster.launcher.command = SERVE
    (own,) = [each for each in cluster.members() if each.name == NAME]
    copies = f"{PART_ROWS:,} of {SALES:,}"
    eventually(
        lambda: copies in (read_status(own.health) or {}).get("starting", ""),
        "it copies the rows",
        timeout_s=SERVES_S,
    )
    verified = run_apart("verify", "--data", str(cluster.folder.root), timeout_s=VERIFIES_S)
    assert any(NAME in line and copies in line for line in verified.splitlines())
    cluster.kill(NAME)
    assert (cluster.folder.replica(NAME) / f"{RESTORED_ROWS}.copied").exists()


def buy(cluster: LocalCluster) -> None:
    """Buy one piece."""
    with closing(Store(cluster.frontends())) as store:
        assert isinstance(store.buy("2"), Recorded)


def comes_back(cluster: LocalCluster) -> None:
    """It is a voter again, has copied the rows, and is equal to the others."""
    eventually(
        lambda: any(each.name == NAME and each.healthy for each in cluster.replicas()),
        "it is a voter again",
        timeout_s=SERVES_S,
    )
    assert "rows copied" in cluster.launcher.log_tail(NAME, 1_000)
    assert all(found.passed for found in compare_running(cluster.launcher))


@pytest.mark.full
def test_a_replica_copies_the_rows_that_it_has_lost(cluster: LocalCluster) -> None:
    """It gets the old ones by a copy, the new ones as always: also after it was killed in the
    middle of the copy."""
    lose_disk(cluster)
    kill_in_the_copy(cluster)
    buy(cluster)
    cluster.start(NAME)
    comes_back(cluster)


@pytest.mark.full
def test_a_replica_that_starts_before_the_others_copies_the_rows(cluster: LocalCluster) -> None:
    """It finds no source at first, and can't know whether the group is new."""
    cluster.kill_all(OTHERS)
    lose_disk(cluster)
    cluster.start(NAME)
    journal = cluster.folder.replica(NAME) / HIGH_WATER_MARK
    eventually(journal.exists, "it begins without rows", timeout_s=SERVES_S)
    for other in OTHERS:
        cluster.start(other)
    comes_back(cluster)
    buy(cluster)
