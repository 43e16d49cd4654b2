"""A store loses its namespace and every volume, and the same `helm install` restores it from S3."""

import base64
import gzip
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest

from emporium import Client, Order
from emporium.admin.backup.in_pod import SUFFIX
from emporium.lab.checkers.orders import in_full
from emporium.lab.cluster import fault_injection
from emporium_e2e._s3 import Bucket
from emporium_e2e.client import wait_until
from emporium_e2e.fault_agent import FaultAgent
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import CHART, FRONTEND_PORT, INSTALL_S, READY_S, STORE, Shop

RECOVERY_POINT_S = 5.0
LOAD_S = 2 * RECOVERY_POINT_S
BUYERS, STOCK, CART = 4, 1_000_000, {"ticket": 1}

Connect = Callable[[], Client]
Sale = tuple[float, Order]
"""An order, and the time at which it was acknowledged."""


def install(shop: Shop, bucket: Bucket) -> None:
    """The values of a real sale, with backups, and no more pods than the test needs."""
    name = bucket.server.bucket
    shop.install(
        f"--values={CHART}/values-sale.yaml",
        *("--set=frontend.replicas=1,cache.mode=frontend", "--set-literal=items="),
        f"--set=archive.url=s3://{name}/archive",
        f"--set=backup.enabled=true,backup.s3.bucket={name},backup.s3.prefix=backups/",
        *bucket.grant(shop.kubectl),
    )


@contextmanager
def clients(shop: Shop) -> Iterator[Connect]:
    """Creates clients with the operator token."""
    secret = shop.kubectl.get("secret", f"{STORE}-secrets")
    token = base64.b64decode(secret["data"]["operator-token"]).decode()
    with shop.kubectl.forward(f"service/{STORE}-frontend", FRONTEND_PORT) as url:
        yield partial(Client, url, token=token, deadline_s=READY_S)


@contextmanager
def selling(connect: Connect) -> Iterator[list[Sale]]:
    """Buy as fast as possible during the block, and collect the acknowledged orders."""
    sales: list[Sale] = []
    done = threading.Event()

    def buy(customer: str) -> None:
        with connect() as client:
            while not done.is_set():
                order = client.place_order(CART, customer, deadline_s=RECOVERY_POINT_S)
                if isinstance(order, Order):
                    sales.append((time.monotonic(), order))

    with ThreadPoolExecutor(BUYERS) as pool:
        buyers = [pool.submit(buy, f"customer-{n}") for n in range(BUYERS)]
        try:
            yield sales
        finally:
            done.set()
    for buyer in buyers:
        buyer.result()


def wait_for_backups(shop: Shop, bucket: Bucket, count: int) -> None:
    """The installation's first backup succeeds, and the bucket then has `count` or more."""
    jobs = partial(shop.kubectl.items, "jobs", "--selector=app.kubernetes.io/component=backup")
    wait_until(
        "a backup succeeds", READY_S, lambda: any(j["status"].get("succeeded") for j in jobs())
    )
    assert sum(key.endswith(SUFFIX) for key in bucket.objects("backups/")) >= count


def lose_while_selling(shop: Shop, bucket: Bucket) -> list[tuple[float, Order]]:
    """Returns each order that was acknowledged before the loss, with its age at that moment."""
    with clients(shop) as connect:
        with connect() as staff:
            staff.create_item("ticket", price=4500, capacity=STOCK)
        with selling(connect) as sales:
            wait_for_backups(shop, bucket, 1)
            wait_until("it sells", READY_S, lambda: sales and sales[-1][0] - sales[0][0] > LOAD_S)
            with bucket.partitioned():  # or the flush on SIGTERM would hide the archive's lag
                lost_at = time.monotonic()
                shop.remove_namespace()
    return [(lost_at - at, order) for at, order in sales if at <= lost_at]


def lose_volumes(shop: Shop) -> None:
    """Delete the claims and pods of both groups, and wait until those pods have ended."""
    groups = "app.kubernetes.io/component in (catalog,order)"
    old = shop.pod_uids(groups)
    shop.kubectl.text("delete", "pvc,pod", f"--selector={groups}", "--wait=false")
    wait_until("the old pods end", READY_S, lambda: not old & shop.pod_uids(groups))


def expect_restored(connect: Connect, sold: list[tuple[float, Order]]) -> None:
    """Only the newest orders may be lost, and a retry of any other order returns it."""
    with connect() as client:
        restored = set(map(in_full, client.orders()))
    lost = [age for age, order in sold if in_full(order) not in restored]
    oldest = max(lost, default=0)
    report(f"lost {len(lost)} of {len(sold)} orders; the oldest lost one was {oldest:.2f} s old")
    assert oldest <= RECOVERY_POINT_S
    kept = [order for _, order in sold if in_full(order) in restored]

    def retry(orders: list[Order]) -> None:
        with connect() as client:
            for order in orders:
                again = client.place_order(CART, order.customer, request_id=order.request_id)
                assert in_full(again) == in_full(order)

    with ThreadPoolExecutor(BUYERS) as pool:
        list(pool.map(retry, (kept[n::BUYERS] for n in range(BUYERS))))
    with connect() as client:
        assert client.lookup("ticket").stock == STOCK - len(restored)


def archived_rows(bucket: Bucket) -> bytes:
    """The text of all histories."""
    objects = bucket.objects("archive/").items()
    return b"".join(gzip.decompress(data) for key, data in objects if key.endswith(".gz"))


def expect_archived_sale(connect: Connect, bucket: Bucket) -> None:
    """A new order succeeds, and its row reaches the bucket."""
    customer = uuid.uuid4().hex
    with connect() as client:
        assert isinstance(client.place_order(CART, customer), Order)
    wait_until("it is archived", READY_S, lambda: customer.encode() in archived_rows(bucket))


def expect_verified(shop: Shop, directory: Path) -> None:
    """The journals of all replicas pass `emporium verify`."""
    shop.emporium("pods", "pull", f"-n{shop.namespace}", f"--store={STORE}", f"--data={directory}")
    shop.emporium("verify", f"--data={directory}")


def test_orders_survive_the_loss_of_the_namespace(
    empty: Shop, bucket: Bucket, steps: Steps, tmp_path: Path
) -> None:
    """The restored store sells and archives, and survives further losses by itself."""
    with steps.step("install with an archive"):
        install(empty, bucket)
    with empty.evidence_of_failure(), steps.step("delete the namespace under load"):
        sold = lose_while_selling(empty, bucket)
    history = bucket.objects("archive/")
    with steps.step("repeat the installation"):
        empty.make_namespace()
        install(empty, bucket)
    with empty.evidence_of_failure(), clients(empty) as connect:
        with steps.step("check the restored store"):
            expect_restored(connect, sold)
            expect_archived_sale(connect, bucket)
            wait_for_backups(empty, bucket, 2)
            assert "message=backed_up" in empty.operate("logs", "--audit")
            assert "verified at" in empty.smoke()
            assert history.items() <= bucket.objects("archive/").items()
        with (
            steps.step("replace a volume while the bucket is unreachable"),
            bucket.partitioned(),
            FaultAgent(empty.cluster, empty.kubectl, empty.helm, STORE) as agent,
        ):
            answer = agent.execute(fault_injection.LOSE_DISK, {"pod": "catalog-0"})
            assert answer["ok"], answer
            wait_until("it rejoins", READY_S, lambda: f"{STORE}-catalog-0" in empty.ready_pods())
        with steps.step("lose every volume while the frontend and the archivers run"):
            expect_archived_sale(connect, bucket)
            with connect() as client:
                before, ready = set(map(in_full, client.orders())), empty.ready_pods()
                with selling(connect) as sales:
                    wait_until("it sells", READY_S, lambda: len(sales) > 100)
                    lose_volumes(empty)
                wait_until("the pods return", INSTALL_S, lambda: empty.ready_pods() >= ready)
                empty.smoke()
                acknowledged = before | {in_full(order) for _, order in sales}
                assert not acknowledged - set(map(in_full, client.orders()))
            expect_archived_sale(connect, bucket)
        with steps.step("verify the restored store"):
            expect_verified(empty, tmp_path / "pulled")


@pytest.mark.release
def test_a_graceful_deletion_archives_every_order(empty: Shop, bucket: Bucket) -> None:
    """Kubernetes stops the archivers together with the store."""
    install(empty, bucket)
    with clients(empty) as connect:
        with connect() as staff:
            staff.create_item("ticket", price=4500, capacity=STOCK)
        with selling(connect) as sales:
            wait_until("it sells", READY_S, lambda: len(sales) > 200)
            empty.remove_namespace()
    rows = archived_rows(bucket)
    report(f"{len(sales)} orders were acknowledged")
    assert not [order for _, order in sales if order.request_id.encode() not in rows]
