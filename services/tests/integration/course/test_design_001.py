"""The tests of the course design 001 on a store with one process of each role.

`design_001/` has the logs of its section *Test Output*, with a stock check for each buy (its text
for test 3 has three for four buys) and the first stock, which its document describes.
"""

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import ClientLog, Store
from tests.support.waiting import eventually

pytestmark = pytest.mark.local
GOLDEN = Path(__file__).with_name("design_001")
IN_ORDER = (
    *("search?topic=distributed+systems", "search?topic=graduate+school"),
    *(f"lookup?item_number={number}" for number in range(1, 5)),
    *("buy?item_number=1",) * 4,
)
RACING = ("buy?item_number=2",) * 4


@pytest.fixture
def store() -> Iterator[LocalCluster]:
    """A frontend, a catalog and an order server; no cache."""
    counts = {"frontend": 1, "catalog": 1, "order": 1}
    with LocalCluster.fresh(counts, cache_mode="off") as started:
        yield started


def whole_log(path: Path, lines: int) -> list[str]:
    """The lines of an activity log, once it has so many."""

    def read() -> list[str]:
        found = path.read_text("utf-8").splitlines()
        return found if len(found) >= lines else []

    return eventually(read, f"{path.name} has {lines} lines")


def test_its_tests_leave_its_logs(store: LocalCluster, tmp_path: Path) -> None:
    """`catalog_log`, `order_log` and `client_log` have the lines of its document, and no others."""
    log = ClientLog(tmp_path / "client_log")
    [frontend] = store.frontends()

    def ask(number: int, path: str) -> None:
        with closing(Store([frontend], name=f"Client{number}", log=log)) as client:
            client.get_at(f"{frontend}/{path}")

    for path in IN_ORDER:
        ask(0, path)
    with ThreadPoolExecutor(len(RACING)) as pool:
        list(pool.map(ask, range(1, 5), RACING))
    for name, racing in (("catalog_log", 7), ("order_log", 3)):
        golden = (GOLDEN / name).read_text("utf-8").splitlines()
        found = whole_log(store.folder.output / name, len(golden))
        assert found[:-racing] == golden[:-racing]
        assert sorted(found[-racing:]) == sorted(golden[-racing:])
    told = [re.sub(r"http://[^/]+", "http://127.0.0.1:8000", line) for line in log.lines()]
    golden = (GOLDEN / "client_log").read_text("utf-8").splitlines()
    first = 2 * len(IN_ORDER)
    assert told[:first] == golden[:first]
    assert sorted(line[9:] for line in told[first:]) == sorted(line[9:] for line in golden[first:])
