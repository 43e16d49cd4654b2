"""The command that starts a real sale also brings it back."""

import shutil

import pytest

from emporium.lab.cluster.local import LocalCluster
from emporium.local import ports
from emporium.local.folder import StoreFolder
from emporium.local.layout import DEFAULT_COUNTS, HOST, port_offsets
from tests.support.archives import new_archive
from tests.support.level_3 import call, sender
from tests.support.processes.up_process import Up
from tests.support.waiting import eventually

SEATS, SOLD = 5, 3
SEAT = {"item": "gala", "quantity": 1}


@pytest.mark.full
def test_no_archived_seat_sells_again_after_the_loss_of_all_disks(tmp_path, run):
    """Nothing stops gracefully, and the item file with the initial stock is passed again."""
    folder, items = StoreFolder(tmp_path / "sale"), tmp_path / "items.csv"
    items.write_text(f"sku,price,stock\ngala,45,{SEATS}\n")
    port = ports.free_base(HOST, port_offsets(DEFAULT_COUNTS))
    words = ["--edition=shop", f"--archive={new_archive(tmp_path / 'archive')}", f"--items={items}"]
    words += [f"--data={folder.root}", f"--port={port}"]

    first = Up(*words)
    try:
        first.ready()
        store = LocalCluster.running(folder)
        sold = [call(sender(store), "POST /v1/orders", 201, SEAT) for _ in range(SOLD)]
        archived = f"{SOLD} orders"
        verify = ("verify", "--archive", tmp_path / "archive")
        eventually(lambda: archived in run(*verify, code=None), "the archive has the orders")
        first.process.kill()
        store.launcher.stop(grace_s=0)
    finally:
        first.close([])
    shutil.rmtree(folder.root)

    second = Up(*words)
    try:
        second.ready()
        send = sender(LocalCluster.running(folder))
        kept = call(send, "GET /v1/orders")["orders"]
        assert [each["request_id"] for each in kept] == [each["request_id"] for each in sold]
        for number in range(SOLD + 1, SEATS + 1):
            assert call(send, "POST /v1/orders", 201, SEAT)["number"] == number
        call(send, "POST /v1/orders", 409, SEAT)
    finally:
        second.close([])
