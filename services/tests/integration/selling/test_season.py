"""The seeded season of `tests/support/season.py`, in one process and on a real store."""

import threading
from urllib.parse import urlsplit

import pytest

from emporium.client._operations import Operations
from emporium.client.http_client import Client
from emporium.client.responses import HttpAnswer
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.service import CatalogService
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import FakeContext, Replica
from tests.support.in_memory.frontend import TOKEN
from tests.support.in_memory.restarts import restarted
from tests.support.in_memory.wired_frontend import WiredFrontend
from tests.support.processes.up_process import Up, config_text, run_apart
from tests.support.sampling import sampled
from tests.support.season import Season
from tests.support.waiting import eventually
from tests.unit.roles.order.test_occupancy import rebuilt


class WiredStore:
    """Restarts from snapshots, and restores from the ledger alone, as from an archive."""

    def __init__(self):
        self.wired, self.client = WiredFrontend(), Client("127.0.0.1:1", deadline_s=0)
        self.shop, client = self.wired.shop, self.client
        self._lock = threading.Lock()  # an import sends from threads, but the fakes allow only one
        client._new_call = lambda: Operations(client._shared, client._transport, self.fetch)

    async def fetch(self, _call, method, url, headers=None, body=None):
        path, query = urlsplit(url)[2:4]
        headers = {**(headers or {}), "Authorization": f"Bearer {TOKEN}"}
        with self._lock:
            reply = self.wired.client.open(
                f"{path}?{query}", method=method, json=body, headers=headers
            )
        return HttpAnswer(reply.status_code, reply.json, reply.headers)

    def expire(self, _number):
        self.wired.wait(2_000)

    def restart(self):
        self.start(restarted(self.shop.state), restarted(self.shop.order_state))

    def back_up(self):
        self.saved = restarted(rebuilt(self.shop))

    def restore(self):
        self.start(self.saved, OrderState())

    def start(self, catalog, orders):
        shop, clock = self.shop, self.shop.catalog.context.clock
        shop.state, shop.order_state = catalog, orders
        shop.catalog = Replica(catalog, CatalogService(catalog), FakeContext(clock=clock))
        shop.orders = Replica(orders, OrderService(orders, sold=True), FakeContext(clock=clock))
        shop.set_level(catalog.level)
        shop.wait(1_000)


class RealStore:
    """Processes with a cache, which are killed, backed up and restored by the commands."""

    def __init__(self, path):
        self.path = path
        (path / "config").write_text(config_text({"frontend": 1, "catalog": 3, "order": 1}))
        self.start()

    def start(self):
        options = (f"--{name}={self.path / name}" for name in ("data", "config"))
        self.up = Up(*options, "--edition=shop").ready()
        address = (self.path / "config").read_text().split()[0].split(",")[1]
        self.client = Client(address, token=StoreFolder(self.path / "data").token())

    def stop(self):
        self.client.close()
        self.up.close([])

    def run(self, *words):
        run_apart(*map(str, words), f"--data={self.path / 'data'}")

    def expire(self, number):
        eventually(lambda: self.client.order(number).state == "expired", "the hold expires")

    def restart(self):
        for command in ("kill", "start"):
            self.run(command, "catalog-0", "catalog-1", "catalog-2")

    def back_up(self):
        (self.path / "backup").unlink(missing_ok=True)
        self.run("backup", self.path / "backup")

    def restore(self):
        self.stop()
        self.run("restore", self.path / "backup", "--yes")
        self.start()


@pytest.mark.parametrize("seed", sampled(range(100)))
def test_a_season_fills_every_room_exactly(seed):
    """The default seed covers an overfull room, an import and a conflict."""
    season = Season(store := WiredStore(), seed)
    with store.client:
        season.play(4)
    assert seed or set(+season.seen) == {"overfull", "imported", "conflict"}


@pytest.mark.local
@pytest.mark.parametrize("seed", sampled(range(3), 0, full=1))
def test_a_season_on_real_processes(seed, tmp_path):
    """With large enough rooms at its end, `verify` finds no fault."""
    store = RealStore(tmp_path)
    try:
        season = Season(store, seed)
        season.play(4)
        for name, free in season.free().items():
            store.client.change(name, restock=max(0, -free))
        store.run("verify", "--all")
    finally:
        store.stop()
