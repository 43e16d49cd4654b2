"""Staff run a ticket sale, with mistakes and failovers, in a shop that release 0.6.0 created."""

import csv
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from decimal import Decimal
from functools import partial

import pytest
import requests

from emporium import Client
from emporium.lab.cluster.local import LocalCluster
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.roles.frontend.api.bodies.fields import MOST_ORDERS
from emporium_tools.releases import checkout
from tests.support.in_process import run_here
from tests.support.processes.ticket_shop import (
    TicketShop,
    customer_of,
    kill_leader,
    seats_over_time,
)
from tests.support.processes.up_process import Up, config_text, run_apart
from tests.support.waiting import eventually
from tests.unit.editions.test_workbooks import xlsx

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]

SEATS = 60
TYPES = ("early", "regular", "student")
TRUE, FALSE = ('t="b"', "<v>1</v>"), ('t="b"', "<v>0</v>")
SHEET = [
    ("sku", "price", "stock", "on_sale", "uses", "sale_starts_at", "limit_per_customer"),
    ("early", 10, 50, TRUE, "hall:1", "2040-03-01T10:00:00+01:00", 4),
    ("regular", 20, 50, TRUE),
    ("student", 5, 50, TRUE),
    ("hall", 1, SEATS, FALSE),
]


@contextmanager
def running(directory, *words, through=()):
    """`emporium up`, and the operator's client."""
    data, config = directory / "data", directory / "config"
    config.write_text(config_text({"frontend": 1, "catalog": 3, "order": 3}))
    up = Up(
        "--edition", "shop", "--config", str(config), "--data", str(data), *words, through=through
    )
    try:
        up.ready()
        cluster = LocalCluster.running(StoreFolder(data))
        with Client(cluster.frontends(), token=cluster.operator_token(), deadline_s=120) as store:
            yield cluster, store
    finally:
        up.close([])


def test_seats_sales_and_payments_agree(tmp_path, monkeypatch):
    """The hall fills exactly, although a ticket type was sold without its `uses`."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    release = ("env", "PYTHONSAFEPATH=1", f"PYTHONPATH={checkout('583c7883') / 'services'}")
    with running(tmp_path, "--no-deprecated-metrics", through=release) as (cluster, store):
        assert store.get("/v1/cluster/upgrade")["supported_feature_level"] == 7
        store.create_item("rehearsal", price=100, stock=1)
        store.cancel(store.place_order({"rehearsal": 1}).number)
        stop_for_upgrade(cluster)
    workbook = xlsx(tmp_path / "items.xlsx", SHEET, merged=("E2:E4", "F2:F4", "G2:G4"))

    def staff(*words):
        return run_here(*words, "--data", str(tmp_path / "data"))

    with running(tmp_path) as (cluster, store), TicketShop.replicated(cluster, tmp_path) as shop:
        staff("upgrade", "finalize", "--wait", "60")
        staff("import", str(workbook))
        shop.environment["TOPIC"] = "shop"  # the default of an import
        shop.start()
        for item in TYPES:
            assert shop.checkout("eager", item, **{item: 1}) == "not_on_sale"
            staff("edit-item", item, "--sale-starts-at", "", "--yes")
            assert shop.checkout("greedy", item, **{item: 5}) == "customer_limit"
        staff("add-item", "vip", "--topic", "shop", "--price", "50", "--stock", "50")
        late = [shop.pay(shop.checkout(f"late{n}", vip=2)) for n in range(4)]
        for hold in store.orders(state="held"):  # they expire before their webhooks arrive
            store.place_order(hold.lines, hold_seconds=1, replaces=hold.number).unwrap()
        eventually(lambda: store.lookup("vip").held == 0, "the holds expire")
        vips = [buy(shop, f"vip{n}", vip=2) for n in range(5)]
        for n in range(11):
            buy(shop, f"c{n}", **{TYPES[n % 3]: 4})
        deduct_earlier_sales(store, shop, staff)

        before = payments(shop) - Counter({f"late{n}": 100 for n in range(4)})  # not confirmed yet
        pages = download(shop)
        first = next(pages)
        with ThreadPoolExecutor(5) as pool:
            refund = pool.submit(shop.staff, "refund", vips[0]["id"], "--keep", "vip", "1")
            paid = pool.map(shop.deliver_until_accepted, map(shop.event_of, late))
            kill_leader(cluster, "catalog")
            list(paid)
        assert (refund.result(), shop.refunds(vips[0])) == (0, [5000])
        assert sorted(map(shop.refunds, late)) == [[], [], [], [10000]]
        kill_leader(cluster, "order")
        rest = list(pages)
        assert rest
        assert confirmed([first, *rest], "amount") == before

        buy(shop, "last", student=1)
        for item in (*TYPES, "vip"):
            assert shop.checkout("unlucky", item, **{item: 1}) == "out_of_stock"
        check_totals(store, shop)


def stop_for_upgrade(cluster):
    """The store is too old for a rolling upgrade, so only `down` stops or starts a process."""
    launcher, data = cluster.launcher, f"--data={cluster.folder.root}"
    cluster.kill("order-2")
    cluster.pause("catalog-2")
    before = launcher.alive_names(), launcher.keys(), launcher.plan
    for command in ("restart frontend", "start order-2", "group add catalog 3"):
        error = run_apart(*command.split(), data, code=1)
        assert all(each in error for each in ("frontend-0", "catalog-2", "emporium down", "0.8.0"))
    launcher.read_plan()
    assert (launcher.alive_names(), launcher.keys(), launcher.plan) == before
    run_here("down", data)
    assert not any(map(processes.alive, before[1].values()))


def buy(shop, customer, **cart):
    """Check out and pay in time."""
    session = shop.pay(shop.checkout(customer, **cart))
    shop.deliver_until_accepted(shop.event_of(session))
    return session


def deduct_earlier_sales(store, shop, staff):
    """Ten sold and two held tickets get seats. The hold then ends, which leaves six seats."""
    hold = shop.checkout("undecided", vip=2)
    for _ in range(MOST_ORDERS):  # holds that fill the first page of the CSV file
        store.cancel(store.place_order({"rehearsal": 1}, hold_seconds=600).number)
    staff("edit-item", "vip", "--uses", "hall:1", "--yes")
    hall = store.get("/v1/items/hall")
    assert (hall["stock"], hall["deducted_units"]) == (4, 12)
    shop.deliver_until_accepted(shop.event_of(shop.pay(hold, "pay_by_debit", "debit_fails")))
    assert store.lookup("hall").stock == 6


def download(shop):
    """The pages of the CSV file, each requested when it is needed."""
    origin, path = shop.environment["FRONTENDS"], "/v1/orders.csv?limit=256"
    headers = {"Authorization": f"Bearer {shop.environment['READ_TOKEN']}"}
    while path:
        page = eventually(partial(requests.get, origin + path, headers=headers, timeout=60), path)
        yield page.text
        path = page.links.get("next", {}).get("url")


def confirmed(pages, column):
    """The sum of a column's confirmed rows, by customer."""
    sums = Counter()
    for row in csv.DictReader("".join(pages).splitlines()):
        if row["state"] == "confirmed":
            sums[row["customer"]] += Decimal(row[column])
    return sums


def payments(shop):
    """The amount paid and not refunded, by customer."""
    sums = Counter()
    for each in shop.stripe.sessions.values():
        if each["payment_status"] == "paid":
            sums[customer_of(each)] += Decimal(each["amount_total"] - sum(shop.refunds(each))) / 100
    return sums


def check_totals(store, shop):
    """The feed, the Sale page's report, the CSV file and the payments describe the same sale."""
    pages, paid = list(download(shop)), payments(shop)
    totals = eventually(lambda: store.get("/v1/sales")["totals"], "the sales are counted")
    assert max(seats_over_time(store)) == SEATS
    assert totals["units"] == confirmed(pages, "quantity").total() == SEATS
    assert confirmed(pages, "amount") == paid
    assert totals["revenue"] == paid.total() * 100
    (hall,) = store.get("/v1/sales?items=hall")["items"]
    assert (hall["sold"] + hall["item"]["deducted_units"], hall["item"]["stock"]) == (SEATS, 0)
    assert "uncounted_units" not in hall["item"]
    assert shop.staff("reconcile") == 0
    assert payments(shop) == paid
