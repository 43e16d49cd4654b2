"""The documented rotation of tokens, in a shop that keeps selling."""

import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from emporium import Client, Order
from emporium.cli.main import main
from emporium.lab.cluster.local import LocalCluster
from tests.support.processes.up_process import run_apart
from tests.support.waiting import eventually

COUNTS = {"frontend": 2, "cache": 0, "catalog": 1, "order": 1}
ITEMS = "id,price,stock\nticket,45,1000000\n"
NEW = "a-new-sell-token-0123456789"


@pytest.mark.full
def test_a_restart_adds_the_manage_token_to_an_existing_store():
    """The data directory of 0.2.0 lacks the file."""
    with LocalCluster.fresh(
        COUNTS, items=ITEMS, edition="shop", cache_mode="off", faults=False
    ) as store:
        path = store.folder.token_files["manage"]
        path.unlink()
        run_apart("restart", "frontend-0", "--data", str(store.folder.root))
        remote = ("--url", store.frontends()[0], "--token-file", str(path))
        assert main(["restock", "ticket", "1", *remote]) == 0
        assert main(["upgrade", "status", *remote]) == 1


@pytest.mark.full
def test_no_order_fails_while_the_sell_token_is_rotated():
    """A backend orders throughout, and a command that reads the file works at every stage."""
    with (
        LocalCluster.fresh(
            COUNTS, items=ITEMS, edition="shop", cache_mode="off", faults=False
        ) as store,
        ThreadPoolExecutor(1) as pool,
    ):
        path, urls = store.folder.sell_token_file, store.frontends()
        token = old = path.read_text().strip()
        outcomes, done = [], threading.Event()

        def order(frontends, token):
            with Client(frontends, token=token, first=0) as client:
                return client.place_order({"ticket": 1})

        def sell():
            while not done.wait(0.03):
                outcomes.append(order(urls[:: -1 if len(outcomes) % 2 else 1], token))

        def expect_sales():
            count = len(outcomes)
            eventually(lambda: len(outcomes) > count + 2, "the backend orders")
            for url in urls:
                assert main(["buy", "ticket", "--url", url, "--token-file", str(path)]) == 0

        def roll_out(*tokens):
            path.write_text("\n".join(tokens) + "\n")
            expect_sales()
            for name in ("frontend-0", "frontend-1"):
                restart = ("restart", name, "--data", store.folder.root)
                subprocess.run([sys.executable, "-m", "emporium", *restart], check=True)
                expect_sales()

        backend = pool.submit(sell)
        try:
            roll_out(NEW, old)
            token = NEW
            roll_out(NEW)
        finally:
            done.set()
        backend.result()
        assert [each for each in outcomes if not isinstance(each, Order)] == []
        assert [order(url, old).reason for url in urls] == ["unauthorized"] * 2
