"""A store of real processes whose programs speak different message versions: a roll, and back."""

import re
import sys
from pathlib import Path
from typing import Any

import pytest

from emporium.client.http_client import Recorded
from emporium.core.ops.telemetry.scrape import read_status
from emporium.core.replication import wire
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local.launcher import SERVE
from tests.support.waiting import eventually

NOW = wire.NEWEST_MESSAGE_VERSION
OTHER = (sys.executable, str(Path(__file__).parents[2] / "support/processes/other_version.py"))
NEWER = (*OTHER, str(NOW + 1), str(NOW))
ALIEN = (*OTHER, str(NOW + 2), str(NOW + 1))
BOOK, GROUP = "4", ("catalog-0", "catalog-1", "catalog-2")
SERVES_S = 30.0

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def cluster():
    """A store with a replicated catalog. Each test ends with the current program running."""
    counts = {"frontend": 1, "catalog": 3, "order": 1}
    with LocalCluster.fresh(counts, cache_mode="off", settings=(("LOG_LEVEL", "debug"),)) as store:
        yield store


def version_of(cluster: LocalCluster, name: str) -> Any:
    """The lowest message version that a replica speaks with somebody."""
    (place,) = [member for member in cluster.members() if member.name == name]
    return (read_status(place.health) or {}).get("message_version")


def replaced(cluster: LocalCluster, name: str, program: tuple[str, ...]) -> None:
    """Stop the process, and start it as this program."""
    cluster.kill(name)
    cluster.launcher.command = program
    cluster.start(name)


def whole(cluster: LocalCluster) -> bool:
    """Whether all catalog replicas are voters that serve."""
    return all(replica.healthy for replica in cluster.replicas("catalog"))


def rolled(cluster: LocalCluster, program: tuple[str, ...]) -> list[int]:
    """Replace the catalog's processes in turn, with a purchase at each; the orders' numbers."""
    numbers = []
    store = Store(cluster.frontends())
    for name in GROUP:
        replaced(cluster, name, program)
        bought = store.buy(BOOK)
        assert isinstance(bought, Recorded), bought
        numbers.append(bought.number)
        cluster.wait_until(lambda: whole(cluster), SERVES_S, "the group is whole again")
    store.close()
    return numbers


def test_a_group_is_rolled_to_a_newer_message_version_and_back(cluster):
    """One process after the other: purchases go on, and two newer ones speak the newer version."""
    numbers = rolled(cluster, NEWER)
    log = cluster.folder.log("catalog-2")
    agreed = re.compile(rf"catalog-1.*version {NOW + 1}\b")
    eventually(lambda: agreed.search(log.read_text()), "the newer version is negotiated")
    # Frontend and order stay as they were, so that everybody speaks NOW with somebody.
    eventually(lambda: version_of(cluster, "catalog-2") == NOW, "the frontend's stream")
    assert numbers + rolled(cluster, SERVE) == list(range(numbers[0], numbers[0] + 6))


def test_a_program_without_a_common_version_is_kept_out(cluster):
    """It is a replica that nobody hears; the others sell, and it comes back as the old program."""
    replaced(cluster, "catalog-2", ALIEN)
    log = cluster.folder.log("catalog-2")
    ranges = (f"{wire.OLDEST_MESSAGE_VERSION} to {NOW}", f"{NOW + 1} to {NOW + 2}")
    eventually(
        lambda: any(all(each in line for each in ranges) for line in log.read_text().splitlines()),
        "the log names the versions of both sides",
    )
    store = Store(cluster.frontends())
    assert isinstance(store.buy("1"), Recorded)
    store.close()
    assert version_of(cluster, "catalog-2") == NOW + 2
    assert not cluster.replicas("catalog")[2].serving
    replaced(cluster, "catalog-2", SERVE)
    cluster.wait_until(lambda: whole(cluster), SERVES_S, "the group is whole again")
