"""Times order searches on a small and a large store, and the purchases of a buyer beside them.

Run it in `services/`: `../.venv/bin/python -m tests.benchmarks.order_searches [ORDERS ...]`.
"""

import random
import statistics
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from threading import Event

from emporium.client.http_client import Client
from emporium.contracts.edition import SHOP
from emporium.core.contracts.messages.events import OrderChange
from emporium.core.contracts.rules.extended import with_extended
from emporium.lab.bench.cloud_sale import earlier_orders
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder

SIZES = (1_000, 1_000_000)
COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
ITEM, LOOKUPS, PAUSE_S, PATIENCE_S = "ticket", 300, 0.02, 3_600


def reference_of(number: int) -> str:
    return f"pi_{number:024d}"


def with_reference(change: OrderChange) -> OrderChange:
    return with_extended(change, reference=reference_of(change.number))


def timed_ms(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return (time.perf_counter() - began) * 1000


def resident_mib(pid: int) -> float:
    """The anonymous memory of a process and its children."""
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    status = Path(f"/proc/{pid}/status").read_text()
    own = int(status.partition("RssAnon:")[2].split()[0]) / 1024
    return own + sum(resident_mib(int(child)) for child in children)


def beside_buyer(buyer: Client, name: str, work: Callable[[], object]) -> dict[str, float]:
    """The time of `work`, and the latencies of a buyer who orders meanwhile."""
    done, latencies = Event(), []

    def buy() -> None:
        while not latencies or not done.wait(PAUSE_S):
            latencies.append(timed_ms(lambda: buyer.buy(ITEM).unwrap()))

    with ThreadPoolExecutor(1) as pool:
        buying = pool.submit(buy)
        try:
            took_ms = timed_ms(work)
        finally:
            done.set()
        buying.result()
    return {
        f"{name}, ms": took_ms,
        f"{name}: buyer's p50, ms": statistics.median(latencies),
        f"{name}: buyer's max, ms": max(latencies),
    }


def measure(orders: int) -> dict[str, float]:
    """The figures of a store with this many orders, each with its own reference."""

    def prepare(folder: StoreFolder) -> None:
        earlier_orders.write_store(folder, orders, partial(print, file=sys.stderr), with_reference)
        folder.store_file.unlink()

    def look_up() -> None:
        number = random.randint(2, orders)
        found = staff.orders(PATIENCE_S, reference=reference_of(number))
        assert [order.number for order in found] == [number]

    def search_customers() -> None:
        assert staff.orders(PATIENCE_S, q="no such customer") == []

    with LocalCluster.fresh(COUNTS, edition=SHOP, faults=False, prepare=prepare) as store:
        connect = partial(Client, store.frontends(), token=store.folder.token(), direct=True)
        [pid] = [each.pid for each in store.members() if each.name == "order-0"]
        with connect() as staff, connect() as buyer:
            staff.create_items([{"item": ITEM, "price": 100, "stock": 10**6}])
            figures = beside_buyer(buyer, "no search", partial(Event().wait, 5))
            figures |= beside_buyer(buyer, "part of a customer in a sale", search_customers)
            before_mib = resident_mib(pid)
            figures |= beside_buyer(buyer, "first reference in a sale", look_up)
            figures["memory of the index, MiB"] = resident_mib(pid) - before_mib
            later = [timed_ms(look_up) for _ in range(LOOKUPS)]
            figures["later references: p50, ms"] = statistics.median(later)
            store.kill("order-0")
            store.start("order-0")
            buyer.buy(ITEM, deadline_s=60).unwrap()
            Event().wait(2)  # reads have all of the replica's time a second after the last order
            figures["first reference, ms"] = timed_ms(look_up)
            figures["part of a customer, ms"] = timed_ms(search_customers)
    return figures


if __name__ == "__main__":
    sizes = [int(each) for each in sys.argv[1:]] or SIZES
    columns = [measure(size) for size in sizes]
    print(f"{'orders':<48}", *(f"{size:>12,}" for size in sizes))
    for figure in columns[0]:
        print(f"{figure:<48}", *(f"{column[figure]:>12,.1f}" for column in columns))
