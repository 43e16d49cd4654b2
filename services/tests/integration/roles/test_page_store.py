"""One small store of real processes for all that the page can see and do."""

import http.client
import json
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.in_process import run_here
from tests.support.processes.up_process import Up, config_text
from tests.support.waiting import eventually

COUNTS = {"frontend": 2, "catalog": 3, "order": 3}
PLAYED_S = 100.0


class Shop:
    """The running store."""

    def __init__(self, root: Path) -> None:
        config = root / "config"
        config.write_text(config_text(COUNTS))
        self.data = root / "data"
        self.up = Up("--data", str(self.data), "--config", str(config), "--stock", "5000").ready()
        places = [line.rpartition(":")[2] for line in config.read_text().splitlines()]
        self.ports = [int(port) for port in places[:2]]

    def ask(self, method: str, path: str, wanted: Any = None, frontend: int = 0) -> Any:
        """An operator's request; it must succeed."""
        token = StoreFolder(self.data).token()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        body = None if wanted is None else json.dumps(wanted)
        port = self.ports[frontend]
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=20)) as line:
            line.request(method, path, body, headers)
            answer = line.getresponse()
            found = json.loads(answer.read())
        assert answer.status < 300, found
        return found

    def run(self, *words: str) -> Any:
        """The JSON that a command prints."""
        return json.loads(run_here(*words, "--json", "--data", str(self.data)))

    def changes(self, frontend: int = 0) -> list[tuple[str, str, int]]:
        """What has happened since the start."""
        history = self.ask("GET", "/v1/cluster/history", frontend=frontend)
        return [
            (each["what"], each["role"], each["id"])
            for each in history["changes"]
            if each["number"]
        ]


@pytest.fixture(scope="module")
def shop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    """A store for all tests of this module."""
    made = Shop(tmp_path_factory.mktemp("page"))
    yield made
    launcher = Launcher.recorded(StoreFolder(made.data))
    made.up.close([] if launcher is None else list(launcher.keys().values()))


@pytest.mark.parametrize(
    "number", [9, *(pytest.param(each, marks=pytest.mark.release) for each in (12, 15, 16, 11))]
)
@pytest.mark.full
def test_a_scenario_is_played_and_its_verdict_is_good(shop: Shop, number: int) -> None:
    """A group loses its leader while four clients buy; every frontend knows of it."""
    shop.ask("POST", f"/v1/scenarios/{number}?reading_ms=0")
    port = shop.ports[1]
    steps: list[dict[str, Any]] = []
    with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PLAYED_S)) as line:
        line.request("GET", "/v1/cluster/events")
        with line.getresponse() as stream:
            while not steps or not (steps[-1]["verdict"] or steps[-1]["state"] == "failed"):
                text = stream.readline()
                assert text, "the stream ended before the verdict"
                if text == b"event: step\n":
                    step = json.loads(stream.readline().removeprefix(b"data: "))
                    steps += [step] if step["scenario"] == number else []
    assert steps[-1]["state"] == "passed", steps[-1]
    assert steps[-1]["step"] == steps[-1]["steps"]
    fault = {12: ("pause", "catalog"), 15: ("cut", "catalog")}.get(number, ("kill", "order"))
    assert fault in [change[:2] for change in shop.changes()]
    eventually(lambda: shop.changes(0) == shop.changes(1), "both frontends have the same history")


@pytest.mark.full
def test_a_cut_link_is_seen_and_healed(shop: Shop) -> None:
    """From a terminal; the frontends show it."""
    shop.run("cut", "order-2", "order-1")

    def cut() -> set[str]:
        rows = shop.ask("GET", "/v1/cluster")["replicas"]
        return {f"{row['role']}-{row['id']}" for row in rows if row["faults"]}

    eventually(lambda: cut() == {"order-1", "order-2"}, "the cut is shown")
    shop.run("heal")
    eventually(lambda: not cut(), "it is healed")


def test_a_slow_disk_is_seen_and_healed(shop: Shop) -> None:
    """The command slows one replica, and the frontends list the fault."""
    shop.run("slow-disk", "order-2", "--ms", "400")

    def faults() -> dict[str, Any]:
        rows = shop.ask("GET", "/v1/cluster")["replicas"]
        return {f"{row['role']}-{row['id']}": row["faults"] for row in rows if row.get("faults")}

    slow = {"order-2": [{"kind": "slow-disk", "from": None, "ms": 400}]}
    eventually(lambda: faults() == slow, "the slow disk is listed")
    shop.run("heal", "order-2")
    eventually(lambda: not faults(), "the disk is healed")


@pytest.mark.full
def test_the_shop_from_a_terminal(shop: Shop) -> None:
    """Items, orders, load and restock as JSON."""
    figures = shop.run("load", "--clients", "2", "--p", "1", "--seconds", "2")
    assert figures["purchases"] > 0
    assert figures["unknown"] == 0
    (newest,) = shop.run("orders", "--last", "1")
    assert newest["number"] >= figures["purchases"]
    item = shop.run("items")[0]
    assert shop.run("restock", item["item"], "7")["stock"] == item["stock"] + 7
    eventually(lambda: shop.ask("GET", "/v1/audit")["good"], "a conclusive, good audit")
