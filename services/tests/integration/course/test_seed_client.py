"""The first seed's client program, as a stand-in, with `emporium up --faults`.

Its requests are those of the seed's client logs, tests 1 to 8 in that order: plain GETs without a
request id and without retries. Where the seed's program sleeps after a `shutdown`, this one waits
for a leader. It doesn't wait after a `recover`.
"""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
import requests

from emporium.editions import find_edition
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.readiness import status_of
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

COUNTS = {"frontend": 1, "cache": 1, "catalog": 3, "order": 1}
TIMEOUT_S = 30.0
TOPICS = ("distributed%20systems", "graduate%20school")

pytestmark = pytest.mark.full


class SeedClient:
    """Knows the processes of the seed's config file: one frontend and two catalog servers."""

    def __init__(self, frontend: str, replicas: list[Endpoint]) -> None:
        self.frontend = frontend
        self.replicas = replicas
        self.catalog = [each.address for each in replicas[:2]]

    def get(self, address: str, path: str) -> Any:
        """Send one request. Returns its result."""
        answer = requests.get(f"http://{address}/{path}", timeout=TIMEOUT_S)
        assert answer.status_code == 200, answer.text
        return answer.json()["result"]

    def buy(self, item: int) -> Any:
        """Buy once through the frontend."""
        return self.get(self.frontend, f"buy?item_number={item}")

    def shutdown(self, server: int) -> None:
        """Shut a catalog server down, then wait until another one leads."""
        assert self.get(self.catalog[server], "shutdown") == "Succeed"
        others = [each for each in self.replicas if each.replica != server]
        eventually(
            lambda: any((status_of(each) or {}).get("leading") for each in others),
            "another leader",
            timeout_s=TIMEOUT_S,
        )

    def recover(self, server: int) -> None:
        """Let a catalog server recover."""
        assert self.get(self.catalog[server], "recover") == "Succeed"


@pytest.fixture
def client(tmp_path: Path) -> Iterator[SeedClient]:
    """A client of a fresh store that was started with --faults."""
    folder = StoreFolder(tmp_path / "data")
    config = tmp_path / "config"
    config.write_text(config_text(COUNTS))
    up = Up("--faults", "--data", str(folder.root), "--config", str(config))
    try:
        up.ready()
        plan = Launcher.running(folder).plan
        yield SeedClient(plan.endpoint("frontend-0").address, list(plan.of("catalog")))
    finally:
        left = Launcher.recorded(folder)
        up.close(list(left.keys().values()) if left else [])


def test_the_seeds_client_runs_its_complete_list(client: SeedClient) -> None:
    """Tests 1 to 8 of the first seed, request by request."""
    books = find_edition("bookstore").items
    for topic in TOPICS * 2:
        found = client.get(client.frontend, f"search?topic={topic}")
        wanted = [
            {"item_number": book.item, "title": book.title}
            for book in books
            if book.topic == topic.replace("%20", " ")
        ]
        assert found == wanted
    for book in books:
        wanted_book = {
            "item_number": book.item,
            "stock": book.stock,
            "cost": str(book.price // 100),
            "type": book.topic,
            "title": book.title,
        }
        for _ in range(2):
            assert client.get(client.frontend, f"lookup?item_number={book.item}") == wanted_book
    assert [client.buy(1) for _ in range(4)] == ["Success"] * 3 + ["Failed"]
    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(client.buy, [2] * 4)) == ["Failed"] + ["Success"] * 3
    for server, left in ((0, 3), (1, 0)):
        client.shutdown(server)
        assert [client.buy(4) for _ in range(3)] == ["Success"] * 3
        client.recover(server)
        for address in reversed(client.catalog):
            assert client.get(address, "query_by_item?item_number=4") == {
                "item_number": "4",
                "stock": left,
                "cost": "15",
                "type": "graduate school",
                "title": "Cooking for the Impatient Graduate Student",
            }
