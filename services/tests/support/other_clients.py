"""Steady traffic from clients that a scenario knows nothing about."""

import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

from emporium import Client, Order
from emporium.client.http_client import StoreError


def plain_round(client, item, number):
    """Read, buy, restock and reprice an item, as any feature level allows."""
    client.lookup(item)
    client.buy(item)
    client.change(item, restock=-1 if number % 3 == 2 else 3)
    client.change(item, price=700 + number % 5)


def full_round(client, item, number):
    """Also hold, confirm, cancel, let expire, rename and create."""
    plain_round(client, item, number)
    held = client.place_order({item: 1}, f"other-{number}", hold_seconds=1)
    if isinstance(held, Order) and number % 4:
        if number % 4 > 1:
            client.confirm(held.number)
        if number % 4 != 2:
            client.cancel(held.number)
    client.create_item(f"other-{number}", price=5, stock=5, topic="other")
    client.change(f"other-{number}", title="Renamed", stock=2)


@contextlib.contextmanager
def other_clients(cluster, items, each_round=full_round, pause_s=0.01):
    """Use `items` in turn during the block. It begins after the first round."""
    stop, began = threading.Event(), threading.Event()

    def use():
        with Client(cluster.frontends(), token=cluster.operator_token()) as client:
            for number, item in enumerate(itertools.cycle(items)):
                with contextlib.suppress(StoreError):
                    each_round(client, item, number)
                    began.set()
                if stop.wait(pause_s):
                    return

    with ThreadPoolExecutor(1) as pool:
        using = pool.submit(use)
        try:
            assert began.wait(30), "no round of the other clients succeeded"
            yield
        finally:
            stop.set()
            using.result()
