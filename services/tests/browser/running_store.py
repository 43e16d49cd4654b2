"""A real store with its processes, for the page."""

import contextlib
import http.client
import json
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import HOST, Up, config_text, run_apart

COUNTS = {"frontend": 2, "cache": 1, "catalog": 3, "order": 3}
SMALL = COUNTS | {"catalog": 1, "order": 1}
BOOKS = (
    ("How to get a good grade in 677 in 20 minutes a day", "distributed systems", 10),
    ("RPCs for Dummies", "distributed systems", 20),
    ("Xen and the Art of Surviving Graduate School", "graduate school", 5),
    ("Cooking for the Impatient Graduate Student", "graduate school", 15),
    ("How to finish Project 3 on time", "distributed systems", 15),
    ("Why theory classes are so hard", "graduate school", 8),
    ("Spring in the Pioneer Valley", "travel", 12),
)
STOCK = 100_000


class RunningStore:
    """A store of nine processes, whose faults and operator's routes are open."""

    def __init__(
        self,
        folder: Path,
        *options: str,
        counts: dict[str, int] = COUNTS,
        host: str = HOST,
        demo: bool = True,
        replaces: RunningStore | None = None,
    ) -> None:
        """Start it with its data in this folder, and with further options of `up`. Without `demo`
        it has its edition's own items and access rules. It gets the ports of the store that it
        `replaces`."""
        folder.mkdir(exist_ok=True)
        self.data = folder / "data"
        config, items = folder / "config", folder / "items"
        self.config = replaces.config if replaces else config_text(counts).replace(HOST, host)
        config.write_text(self.config)
        lines = [
            f"init,{number},{STOCK},{cost},{topic},{title}\n"
            for number, (title, topic, cost) in enumerate(BOOKS, 1)
        ]
        items.write_text("".join(lines))
        words = ["--data", str(self.data), "--config", str(config), "--no-restart"]
        if demo:
            words += ["--items", str(items), "--faults"]
        self.up = Up(*words, *options).ready()
        lines = config.read_text().split()
        served = [line.partition(",")[2] for line in lines if line.startswith("frontend")]
        self.addresses = [f"http://{each}/" for each in served]

    @property
    def address(self) -> str:
        """Where its first frontend answers."""
        return self.addresses[0]

    def run(self, *words: str) -> str:
        """Run an `emporium` command on this store."""
        return run_apart(*words, "--data", str(self.data))

    def get(self, path: str, frontend: int = 0) -> Any:
        """The answer of a frontend to the operator."""
        with self._answer(path, frontend) as answer:
            return json.loads(answer.read())

    def write(self, method: str, path: str, body: object) -> Any:
        """Send a write as the operator, and return its successful response."""
        with self._answer(path, 1, method, json.dumps(body)) as answer:
            document = json.loads(answer.read())
        assert answer.status < 300, document
        return document

    def token(self, scope: str) -> str:
        """The `read`, `sell`, `manage` or `operator` token."""
        return (self.data / f"{scope}-token").read_text().strip()

    @contextlib.contextmanager
    def _answer(
        self, path: str, frontend: int, method: str = "GET", body: str | None = None
    ) -> Iterator[http.client.HTTPResponse]:
        host = self.addresses[frontend].removeprefix("http://").rstrip("/")
        headers = {"Authorization": f"Bearer {self.token('operator')}"}
        if body:
            headers["Content-Type"] = "application/json"
        if body and not path.startswith("v1/orders/"):
            headers["Idempotency-Key"] = uuid.uuid4().hex
        with contextlib.closing(http.client.HTTPConnection(host, timeout=30)) as line:
            line.request(method, f"/{path}", body, headers)
            with line.getresponse() as response:  # it owns the socket after `Connection: close`
                yield response

    def stream(self) -> contextlib.AbstractContextManager[http.client.HTTPResponse]:
        """The events of the cluster from the first frontend."""
        return self._answer("v1/cluster/events", 0)

    def leader(self, role: str) -> str:
        """The name of a group's leader; empty without one."""
        leader = self.get("v1/cluster", 1)["leaders"][role]
        return f"{role}-{leader['id']}" if leader else ""

    def whole(self) -> bool:
        """Whether all replicas vote and have caught up."""
        replicas = self.get("v1/cluster", 1)["replicas"]
        return all(
            each["healthy"] and each.get("voter", True) and each.get("caught_up", True)
            for each in replicas
        )

    def orders(self) -> int:
        """The number of orders."""
        found: int = self.get("v1/orders", 1)["watermark"]
        return found

    def close(self) -> None:
        """Stop it."""
        launcher = Launcher.recorded(StoreFolder(self.data))
        self.up.close([] if launcher is None else list(launcher.keys().values()))


@contextlib.contextmanager
def running_store(folder: Path, *options: str, **more: Any) -> Iterator[RunningStore]:
    """A store that runs while the block does."""
    store = RunningStore(folder, *options, **more)
    try:
        yield store
    finally:
        store.close()
