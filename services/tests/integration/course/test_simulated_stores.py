"""`emporium up` with what the course designs simulate: a slow store, a failing one, deliveries."""

import hashlib
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
import requests

from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.integration.roles.test_modes import BOUGHT
from tests.support.in_process import run_here
from tests.support.processes.up_process import Up, config_text, run_apart
from tests.support.waiting import eventually

pytestmark = pytest.mark.full
COUNTS = {"frontend": 1, "catalog": 1, "order": 3}
BOOK, STOCK = "1", 3
FAILS_AT = 3
DELAY_MS = 100
SIMULATED = (
    *("--restock", "500", "--store-delay-ms", str(DELAY_MS)),
    *("--fail-store", f"order-2@order={FAILS_AT}", "--no-restart", "--cache", "frontend"),
)


@pytest.fixture
def store(tmp_path: Path) -> Iterator[tuple[StoreFolder, Up]]:
    """A running store that simulates everything."""
    folder = StoreFolder(tmp_path / "data")
    config = tmp_path / "config"
    config.write_text(config_text(COUNTS))
    up = Up("--data", str(folder.root), "--config", str(config), *SIMULATED)
    up.ready()
    yield folder, up
    up.close(list(Launcher.running(folder).keys().values()))


def test_clients_notice_the_delay_alone(store: tuple[StoreFolder, Up]) -> None:
    """Purchases go on while a store fails, and after the last piece is sold; the replica says why
    it left, and comes back by `start`."""
    folder, up = store
    frontend = LocalCluster.running(folder).frontends()[0]
    item = f"{frontend}/v1/items/{BOOK}"
    with closing(Store([frontend])) as reader:  # nobody has read it: `up` leaves no copies
        assert not reader.lookup(BOOK).cached
    for number in range(1, 2 * STOCK + 1):
        if number == STOCK + 1:
            eventually(lambda: requests.get(item, timeout=10).json()["stock"], "it is restocked")
        started = time.monotonic()
        answer = requests.post(
            f"{frontend}/v1/orders",
            json={"item": BOOK, "quantity": 1, "side": "buy"},
            headers={"Idempotency-Key": f"purchase-number-{number}"},
            timeout=10,
        )
        assert answer.status_code in BOUGHT
        assert answer.json().get("number") == number
        assert time.monotonic() - started >= DELAY_MS / 1000
    launcher = Launcher.running(folder)
    eventually(lambda: launcher.state("order-2") == "dead", "order-2 has left")
    eventually(lambda: "EMPORIUM_FAIL_STORE" in up.text, "`up` says why")
    with closing(Store([frontend])) as reader:
        eventually(lambda: reader.lookup(BOOK).cached, "a copy, which waits for no store")
    run_apart("start", "order-2", "--data", str(folder.root))
    eventually(
        lambda: LocalCluster.running(folder).replicas("order")[2].healthy,
        "order-2 is a voter again",
        timeout_s=30,
    )
    text = run_here("verify", "--data", str(folder.root))
    files = [folder.output / f"order{number}" / "orders.csv" for number in range(COUNTS["order"])]
    assert len({file.read_bytes() for file in files}) == 1
    content = files[0].read_text()
    assert content.count("\n") == 1 + 2 * STOCK
    assert hashlib.sha256(content.encode()).hexdigest() in text
    run_here("export", str(folder.root.parent / "tables"), "--data", str(folder.root))
    for file in (*files, folder.output / "catalog0" / "catalog.csv"):
        exported = folder.root.parent / "tables" / file.relative_to(folder.output)
        lines = zip(exported.read_text().splitlines(), file.read_text().splitlines(), strict=True)
        assert all(
            line == own if file in files else line.startswith(f"{own},") for line, own in lines
        )
