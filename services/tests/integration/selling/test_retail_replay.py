"""A retailer's day is imported and replayed through leader kills.

The file has the columns of the UCI Online Retail data set. To replay your own and see its figures:

    RETAIL_FILE=day.csv pytest -s services/tests/integration/selling/test_retail_replay.py
"""

import csv
import os
import random
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path

import pytest

from emporium import Client, Order
from emporium.admin.importing.item_import import ItemImport
from emporium.contracts.csv_table import csv_lines
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from emporium.lab.checkers.orders import in_full
from emporium.lab.cluster.local import LocalCluster
from emporium.local.readiness import status_of
from tests.support.waiting import eventually

HEADER = "InvoiceNo,StockCode,Description,Quantity,InvoiceDate,UnitPrice,CustomerID,Country"


def generated_day():
    """Sixty orders with repeated items, one with 600 lines, and rows that are not sales."""
    choose = random.Random(1)
    rows = [("C900", 1, -1, 2, ""), (901, 1, 5, 0, ""), (902, 1, -5, 2, "")]
    for invoice in range(60):
        codes = choose.sample(range(700), 599 if invoice == 20 else choose.randint(1, 20))
        customer = choose.choice(("", "c1", "c2"))
        rows += [
            (invoice, code, choose.randint(1, 1200), 2.55, customer) for code in (*codes, codes[0])
        ]
    return f"{HEADER}\n" + csv_lines(
        (invoice, f"{code}A", f"MUG, {code}", units, "2010-12-01 08:00:00", price, customer, "UK")
        for invoice, code, units, price, customer in rows
    )


def sales():
    """The lines of numeric invoices that have a positive quantity and price."""
    path = os.environ.get("RETAIL_FILE")
    text = Path(path).read_text("utf-8-sig", "replace") if path else generated_day()
    return [
        row
        for row in csv.DictReader(text.splitlines())
        if row["InvoiceNo"].isdigit() and int(row["Quantity"]) > 0 and Decimal(row["UnitPrice"]) > 0
    ]


def kill_leader(store, role):
    """Kill the group's leader, and start it again without waiting for it."""
    replicas = store.launcher.plan.of(role)
    leaders = eventually(
        lambda: [each.name for each in replicas if (status_of(each) or {}).get("leading")], "leader"
    )
    store.kill(leaders[0])
    store.start(leaders[0])


@pytest.mark.full
def test_the_stock_matches_the_sums_of_the_file():
    """Each item starts with three times its demand, so an order applied twice would show."""
    rows, invoices, demand, products = sales(), defaultdict(list), Counter(), {}
    for row in rows:
        invoices[row["InvoiceNo"]].append(row)
        demand[row["StockCode"]] += int(row["Quantity"])
        products[row["StockCode"]] = (row["Description"], round(Decimal(row["UnitPrice"]), 2))
    table = csv_lines((code, *products[code], 3 * units) for code, units in demand.items())
    file = reader.parse(f"sku,title,price,stock\n{table}", "items", ReadOptions(is_import=True))
    ids = {code: item.item for code, item in zip(demand, file.items, strict=True)}
    kills = {len(invoices) // 3: "order", 2 * len(invoices) // 3: "catalog"}
    counts = {"frontend": 1, "cache": 1, "catalog": 3, "order": 3}

    def place(position, invoice):
        if role := kills.pop(position, None):  # the other threads have orders in flight
            kill_leader(store, role)
        lines = [(ids[row["StockCode"]], int(row["Quantity"])) for row in invoices[invoice]]
        customer, key = invoices[invoice][0]["CustomerID"], f"retail-invoice-{invoice}"
        with Client(store.frontends(), token=store.operator_token(), deadline_s=120) as seller:
            return seller.place_order(lines, customer, request_id=key)

    with (
        LocalCluster.fresh(counts, edition="shop", faults=False) as store,
        Client(store.frontends(), token=store.operator_token(), deadline_s=120) as client,
        ThreadPoolExecutor(4) as pool,
    ):
        job, during_import = ItemImport(client, file), ["catalog"]
        job.apply(job.plan(), lambda *_: during_import and kill_leader(store, during_import.pop()))
        orders = list(pool.map(place, range(len(invoices)), invoices))
        assert [each for each in orders if not isinstance(each, Order)] == []
        retried = pool.map(place, range(len(invoices)), invoices)
        assert [*map(in_full, retried)] == [*map(in_full, orders)]
        by_number = sorted(orders, key=lambda each: each.number)
        assert [*map(in_full, client.orders())] == [*map(in_full, by_number)]
        stock = {each.item: each.stock for each in client.items()}
        assert stock == {ids[code]: 2 * units for code, units in demand.items()}
        events = Counter(each.type for each in client.events())
        assert events == {"item.created": len(ids), "order.confirmed": len(invoices)}
        eventually(lambda: client.get("/v1/audit")["good"], "a good audit", every_s=0.2)
    print(  # noqa: T201 (the figures of a user's file)
        f"{len(orders)} orders, {len(rows)} lines (at most {max(map(len, invoices.values()))}),"
        f" {len(ids)} items, {demand.total()} units; the stock matches after 3 leader kills"
    )
