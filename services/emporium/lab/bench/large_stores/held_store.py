"""Generates the data directory of a store with open holds for each item.

As after a restore from a backup, each replica gets a snapshot and the ledger rows, but no log.
"""

import random
from collections.abc import Callable, Sequence

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.contracts.messages.shop_requests import CartLine, PlaceOrder
from emporium.core.contracts.rules.shop_limits import MAX_HOLD_SECONDS
from emporium.core.ledger.records import fingerprint_digest
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.random_ids import new_request_id
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import SetLevel
from emporium.core.replication.snapshots.rows import PAGE_ROWS
from emporium.core.storage.restore import write_rows
from emporium.lab.bench.large_stores.sold_store import place_replicas
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.idempotency.fingerprints import fingerprint_of
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState


def write_held_store(
    folder: StoreFolder,
    items: Sequence[InitialItem],
    progress: Callable[[str], None],
    holds_per_item: int = 1,
    hold_seconds: int = MAX_HOLD_SECONDS,
    holds_per_customer: int = 1,
) -> None:
    """Generate the store in `folder`. All holds start now, and all holds of one customer are for
    the same item. Raises OSError."""
    customers = [*range(len(items) * holds_per_item // holds_per_customer)] * holds_per_customer
    if holds_per_customer > 1:
        random.Random(0).shuffle(customers)
    progress(f"  generating {holds_per_item * len(items):,} holds")
    catalog, order = CatalogState(), OrderState()
    catalog.start(data_set(items, level=levels.NEWEST))
    catalog.stamp = SYSTEM.stamp_ms()
    for number in customers:
        lines = (CartLine(items[number % len(items)].item, 1),)
        cart = PlaceOrder(new_request_id(), lines, f"customer-{number}", hold_seconds)
        fingerprint = fingerprint_digest(fingerprint_of(cart)).hex()
        catalog.ordering.place(0, catalog.stamp, cart, fingerprint)
    ledger = catalog.ledger
    order.apply(0, wire.encode(SetLevel(levels.NEWEST)))
    while records := ledger.after(order.watermark, ledger.length, PAGE_ROWS):
        order.apply(0, wire.encode(RecordSales(records)))
    folder.make()
    table = folder.root / "table"
    write_rows(table, iter(order.rows.after(0, ledger.length, ledger.length)), keys_of_rows)
    heads = {"catalog": catalog.head(), "order": order.head()}
    place_replicas(folder, table, heads, (ledger.length, ledger.chain), progress)
