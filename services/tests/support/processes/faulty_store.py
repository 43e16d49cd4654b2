"""A shop under `emporium up` whose disks and clocks can fail, and which remembers what it sold."""

import contextlib
import csv
import gzip
import json
import os
import re
import shutil
import subprocess
import sys
import uuid

import requests

from emporium.core.ops.files import replace_file
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.readiness import status_of
from tests.support.archives import new_archive
from tests.support.processes.up_process import SERVICES, Up, config_text
from tests.support.waiting import eventually

REPLICAS = [f"{role}-{number}" for role in ("catalog", "order") for number in range(3)]
CATALOGS, ORDERS = REPLICAS[:3], REPLICAS[3:]
NODES = list(zip(CATALOGS, ORDERS, strict=True))


class FaultyStore:
    """`sold` has the keys of the acknowledged orders, except those that a fault took off every
    disk. `era` changes whenever the store may forget a proof of missing orders."""

    def __init__(self, root, *, archived=False, size=3):
        self.archive = new_archive(root / "archive") if archived else None
        self.replicas = CATALOGS[:size] + ORDERS[:size]
        self.era, self.acknowledged = 0, set()
        self.root, self.folder, self.sold = root, StoreFolder(root / "data"), set()
        self.faults = {"clocks": {}, "syncs": []}
        self.set_faults()
        self.variables = {
            "BAD_MACHINE": str(root / "faults"),
            "PYTHONPATH": f"{SERVICES / 'tests/support/bad_machine'}{os.pathsep}{SERVICES}",
        }
        (root / "config").write_text(config_text({"frontend": 1, "catalog": size, "order": size}))
        (root / "items.csv").write_text("item,price,stock\ngala,1.00,100000\n")
        self.process = None

    def up(self, *options):
        """Start the store, and wait until it answers."""
        words = ["--data", self.folder.root, "--config", self.root / "config", "--faults"]
        words += options or (["--archive", self.archive] if self.archive else [])
        if not self.folder.store_file.exists():
            words += ["--edition", "shop", "--items", self.root / "items.csv"]
        self.close()
        self.era += 1
        through = ("env", *map("=".join, self.variables.items()))
        self.process = Up(*map(str, words), through=through)
        self.process.ready()
        self.launcher = Launcher.running(self.folder)
        self.frontend = self.launcher.plan.endpoint("frontend-0")

    def close(self):
        """Stop every process."""
        if self.process is not None:
            self.process.close([])

    def python(self, *words, **variables):
        """Run a module, and print its output for the report of a failed test."""
        done = subprocess.run(
            [sys.executable, "-m", *words],
            env=os.environ | self.variables | variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        print("$", *words, "->", done.returncode, "\n" + done.stdout + done.stderr)  # noqa: T201
        return done

    def run(self, *words):
        """Run a command of `emporium`."""
        return self.python("emporium", *words, "--data", str(self.folder.root))

    def call(self, method, path, **options):
        """The frontend's response."""
        url = f"http://{self.frontend.address}{path}"
        response = requests.request(method, url, timeout=30, **options)
        assert response.status_code != 500, response.text
        return response

    def status(self, name):
        """A replica's status; empty if it does not respond."""
        return status_of(self.launcher.plan.endpoint(name)) or {}

    def has_proof(self):
        """The name of the catalog's leader, if it knows of missing orders."""
        for name in set(CATALOGS) & set(self.replicas):
            if (status := self.status(name)).get("leading") and status["missing_orders"]:
                return name
        return None

    def absent_from(self, directories, keys):
        """The keys that no journal in these directories of `replicas` has."""
        keys, disks = set(keys), b""
        for path in self.folder.root.glob(f"replicas/{directories}/journal.sqlite*"):
            with contextlib.suppress(FileNotFoundError):
                disks += path.read_bytes()
        return {key for key in keys if key.encode() not in disks}

    # --- orders ---

    def buy(self):
        """Try one order. Returns it if it was acknowledged."""
        key, body = uuid.uuid4().hex, {"item": "gala", "quantity": 1}
        response = self.call("POST", "/v1/orders", json=body, headers={"Idempotency-Key": key})
        if not response.ok:
            return None
        self.sold.add(key)
        self.acknowledged.add(key)
        return response.json()

    def sell(self, count=3):
        """Place orders, and wait until the connected replicas know that they are committed."""
        for _ in range(count):
            eventually(self.buy, "an order")
        eventually(self._at_rest, "the replicas apply their logs")

    def _at_rest(self):
        serving = [each for each in map(self.status, self.replicas) if each.get("serving")]
        return all(each["applied"] == each["last_index"] for each in serving)

    def orders(self):
        """The keys of the store's orders."""
        keys, after = set(), 0
        while after is not None:
            path = f"/v1/orders?after={after}"
            page = eventually(lambda path=path: self.call("GET", path), "the orders").json()
            keys |= {order["request_id"] for order in page["orders"]}
            after = page["next"]
        return keys

    def unmerged_orders(self):
        """The keys of the orders that `force-new` saved from a conflicting history."""
        return {
            row["idempotency_key"]
            for path in self.folder.root.glob("output/unmerged-*/*.csv")
            for row in csv.DictReader(path.read_text("utf-8-sig").splitlines())
        }

    def archived_orders(self, histories="*"):
        """The keys of the acknowledged orders in these histories of the archive."""
        paths = self.root.glob(f"archive/{histories}/ledger/0*.gz")
        text = b"".join(gzip.decompress(path.read_bytes()) for path in paths).decode()
        return set(self.sold) & set(re.findall("[0-9a-f]{32}", text))

    # --- faults ---

    def set_faults(self, **faults):
        """See `bad_machine/sitecustomize.py`."""
        self.faults |= faults
        replace_file(self.root / "faults", json.dumps(self.faults))

    def running(self, names):
        """Those of the processes that are alive."""
        return [name for name in names if self.launcher.state(name) != "dead"]

    def kill(self, *names):
        """Kill those that run."""
        if running := self.running(names):
            assert self.run("kill", *running).returncode == 0

    def start(self, *names):
        """Start processes, without waiting for a leader."""
        for name in names:
            body = {"action": "start", "target": name}
            eventually(lambda body=body: self.call("POST", "/v1/cluster/faults", json=body), name)
        self._await_start(names)

    def _await_start(self, names):
        def started():
            return all(each.get("up") or each.get("halted") for each in map(self.status, names))

        eventually(started, f"{names} start")

    @contextlib.contextmanager
    def stopped(self, *names):
        """The replicas are down during the block. Those that ran are started again."""
        running = self.running(names)
        self.kill(*names)
        yield
        self.start(*running)

    def fail_syncs(self, *names):
        """Let the syncs of these replicas fail during two orders; `up` restarts those that exit."""
        running = self.running(names)
        self.set_faults(syncs=names)
        _ = self.buy() and self.buy()
        self.set_faults(syncs=[])
        self._await_start(running)

    def snapshot(self):
        """Copy every replica's directory."""
        with self.stopped(*self.replicas):
            shutil.copytree(self.folder.root / "replicas", self.root / "snapshot")

    def return_to_snapshot(self, *names):
        """Replace the directories of stopped replicas."""
        self.era += 1
        for name in names:
            shutil.rmtree(self.folder.replica(name))
            shutil.copytree(self.root / "snapshot" / name, self.folder.replica(name))

    def roll_back(self, *names):
        """Return running replicas to the snapshot."""
        with self.stopped(*names):
            self.return_to_snapshot(*names)
            self.sold -= self.absent_from("**", self.sold) - self.archived_orders()

    def roll_back_a_majority(self, *, later_epochs=True):
        """Node 2 misses a sale, node 1 forgets it, and both sell again while node 0 is down.
        Returns the keys that node 0 has. The side with the earlier epochs halts when they meet."""
        self.kill(*NODES[2])
        self.sell(10)
        if not later_epochs:
            self._elect_beyond([each + 2 for each in self._epochs()])
        self.kill(*NODES[0])
        epochs = self._epochs()
        self.roll_back(*NODES[1])
        original = set(self.sold)
        self.start(*NODES[2])
        self.sell(1)
        if later_epochs:
            self._elect_beyond(epochs)
        return original

    def _epochs(self):
        return [self.status(name)["epoch"] for name in NODES[1]]

    def _elect_beyond(self, epochs):
        while any(now <= then for now, then in zip(self._epochs(), epochs, strict=True)):
            with self.stopped(*REPLICAS):
                pass
            self.sell(1)
