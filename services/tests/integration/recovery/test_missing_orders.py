"""A real store stops selling once it has proof that orders are missing, and only then."""

import os
import pty
import re
import shlex
import shutil
import subprocess
import sys
import uuid
from contextlib import closing

import pytest

from tests.support.processes.faulty_store import CATALOGS, NODES, FaultyStore
from tests.support.waiting import eventually

pytestmark = pytest.mark.timeout(600)


@pytest.fixture
def machine(tmp_path):
    """A stopped store of single replicas that has returned to a snapshot, beside its archive."""
    with closing(FaultyStore(tmp_path, archived=True, size=1)) as store:
        store.up()
        store.sell(1)
        store.snapshot()
        store.sell()
        store.close()
        assert store.run("restore", str(store.archive), "--if-exists").returncode == 0
        store.return_to_snapshot(*store.replicas)
        yield store


def assert_only_reads(store):
    """Writes fail definitely, and `status` agrees."""
    for path, body in (("orders", {"quantity": 1}), ("items", {"price": 1, "stock": 1})):

        def is_rejected(path=path, body=body):
            headers = {"Idempotency-Key": uuid.uuid4().hex}
            got = store.call("POST", f"/v1/{path}", json={"item": "gala", **body}, headers=headers)
            assert got.status_code == 503
            return got.json()["definite"] and "missing" in got.json()["detail"]

        eventually(is_rejected, "a leader rejects the write")
    for action in ("confirm", "cancel"):  # a 404 would end a backend's retries
        path = f"/v1/orders/999/{action}?request_id={uuid.uuid4().hex}"
        eventually(lambda path=path: store.call("POST", path).status_code == 503, action)
    assert store.call("GET", "/v1/items/gala").ok and store.orders() < store.sold
    status = store.run("status")
    assert status.returncode and "cannot sell" in status.stdout
    return status.stdout


@pytest.mark.full
def test_the_archive_stops_a_rolled_back_machine_until_it_is_restored(machine):
    """From its first request on, and also after a restart without the archive."""
    machine.up()
    assert_only_reads(machine)
    machine.close()
    assert machine.run("verify").returncode
    assert machine.run("backup", str(machine.root / "partial")).returncode
    machine.up("--archive", "")
    assert_only_reads(machine)
    machine.up()
    down, restore, *_ = re.findall(r"`emporium ([^`]+)`", assert_only_reads(machine))
    assert machine.run(*shlex.split(down)).returncode == 1  # it warns of the archive's problem
    assert machine.run(*shlex.split(restore)).returncode == 0
    machine.up()
    machine.sell(1)
    assert machine.orders() == machine.sold
    eventually(lambda: machine.run("status").returncode == 0, "a healthy store")


def restore_at_a_terminal(store, reply):
    """Run `restore` on the store's own archive, and type a reply."""
    keyboard, terminal = pty.openpty()
    try:
        os.write(keyboard, f"{reply}\n".encode())
        words = [sys.executable, "-m", "emporium", "restore", "--data", str(store.folder.root)]
        return subprocess.run(
            words, stdin=terminal, capture_output=True, text=True, timeout=120, check=False
        )
    finally:
        os.close(keyboard)
        os.close(terminal)


def files_of(store):
    """The files of a stopped store, without the index and empty log that SQLite's readers make."""
    files = (each for each in store.folder.root.rglob("*") if each.is_file())
    return {
        each: each.read_bytes() for each in files if each.stat().st_size and "-shm" not in each.name
    }


@pytest.mark.full
def test_a_restore_shows_the_orders_that_it_adds_and_asks(machine):
    """Until the operator agrees, neither it nor `--if-exists` changes a file."""
    before = files_of(machine)
    noticed = machine.run("restore", str(machine.archive), "--if-exists")
    assert noticed.returncode == 1 and files_of(machine) == before
    declined = restore_at_a_terminal(machine, "no")
    assert declined.returncode == 2 and files_of(machine) == before
    for text in (noticed.stderr, declined.stdout):
        assert re.search(r"3 orders from \S+Z to \S+Z.*3 of 'gala'.*resume-sales", text, re.DOTALL)
    assert restore_at_a_terminal(machine, "yes").returncode == 0
    machine.up()
    assert machine.orders() == machine.sold


@pytest.mark.full
def test_the_real_store_survives_a_rehearsal_on_a_clone(tmp_path):
    """It keeps its stock and price, and goes on archiving and restarting."""
    with closing(FaultyStore(tmp_path, archived=True, size=1)) as store:
        store.up()
        store.close()
        real = store.folder.root.rename(tmp_path / "real")
        shutil.copytree(real, store.folder.root)
        store.up()
        assert store.run("edit-item", "gala", "--price", "0.01", "--yes").returncode == 0
        store.sell()
        store.close()
        shutil.rmtree(store.folder.root)
        real.rename(store.folder.root)
        store.up()
        eventually(lambda: "3 orders and 1 other change" in store.run("status").stdout, "the facts")
        status = assert_only_reads(store)
        assert "clone" in status and "`emporium resume-sales" in status
        assert store.run("resume-sales", "--yes").returncode == 0
        eventually(lambda: store.run("status").returncode == 0, "the claim")
        store.sold.clear()
        for _ in range(2):
            store.close()
            assert store.run("restore", str(store.archive), "--if-exists").returncode == 0
            store.up()
            gala = eventually(lambda: store.call("GET", "/v1/items/gala"), "the item").json()
            assert (gala["price"], gala["stock"]) == (100, 100_000 - len(store.sold))
            store.sell(1)
            eventually(lambda: store.run("status").returncode == 0, "a healthy store")
        store.close()
        shutil.rmtree(store.folder.root)
        assert store.run("restore", str(store.archive)).returncode == 0
        store.up()
        assert store.orders() == store.sold


@pytest.mark.full
def test_restore_if_exists_leads_to_the_owners_history(machine):
    """After a second return to the snapshot, that is the history of the restored store."""
    for _ in range(2):
        machine.return_to_snapshot(*machine.replicas)
        noticed = machine.run("restore", str(machine.archive), "--if-exists")
        assert noticed.returncode == 1
        command = re.search(r"`emporium (restore[^`]*)`", noticed.stderr)[1]
        assert machine.run(*shlex.split(command)).returncode == 0
        machine.up()
        machine.sell(1)
        assert machine.orders() == machine.sold
        machine.close()


@pytest.mark.full
def test_an_archive_stops_sales_only_once_it_is_reachable(machine):
    """An operator then resumes them, which also outlasts a restart."""
    unmounted = machine.archive.rename(machine.root / "unmounted")
    assert machine.run("restore", str(machine.archive), "--if-exists").returncode == 0
    machine.up()
    machine.sell(1)
    unmounted.rename(machine.archive)
    eventually(machine.has_proof, "the archiver's proof")
    assert machine.run("resume-sales").returncode == 2
    assert_only_reads(machine)
    assert machine.run("resume-sales", "--yes").returncode == 0
    eventually(lambda: machine.run("status").returncode == 0, "the claim")
    assert machine.buy()
    machine.close()
    assert machine.run("restore", str(machine.archive), "--if-exists").returncode == 0
    machine.up()
    machine.sell()
    assert not machine.has_proof()


@pytest.mark.full
def test_an_outdated_copy_sells(machine, tmp_path):
    """It runs without the archive of its original."""
    (tmp_path / "copy").mkdir()
    with closing(FaultyStore(tmp_path / "copy", size=1)) as copy:
        shutil.copytree(machine.folder.root, copy.folder.root)
        for _ in range(2):
            copy.up("--archive", "")
            copy.sell(1)
            copy.close()


@pytest.mark.full
@pytest.mark.parametrize("witness", NODES[0])
def test_an_intact_replica_stops_sales_until_an_operator_resumes_them(tmp_path, witness):
    """Neither its death, a failover nor a restart does. It then rejoins, and keeps its orders."""
    with closing(FaultyStore(tmp_path)) as store:
        store.up()
        store.sell(1)
        store.snapshot()
        lost = store.roll_back_a_majority()
        store.start(witness)
        eventually(store.has_proof, "the replica's proof")
        store.kill(witness)
        leader = next(name for name in CATALOGS if store.status(name).get("leading"))
        with store.stopped(leader):
            pass
        assert_only_reads(store)
        store.up()
        assert_only_reads(store)
        assert store.run("resume-sales", "--yes").returncode == 0
        eventually(lambda: store.run("status").returncode == 0, "a healthy store")
        store.sell()
        quarantine = store.folder.replica(witness) / "set-aside-1"
        store.python("emporium", "export", str(tmp_path / "lost"), "--data", str(quarantine))
        exported = "".join(each.read_text() for each in tmp_path.glob("lost/*/order_keys.csv"))
        assert all(key in exported for key in lost)
