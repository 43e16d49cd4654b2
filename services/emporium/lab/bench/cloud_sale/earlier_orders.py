"""Generates a store with past orders, each with a random customer and idempotency key.

Only the first order goes through the catalog's state machine. The others are modified copies of its
ledger row. That is several times as fast as placing every order, and keeps none of them in memory.
"""

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Final

from msgspec.structs import replace

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages.shop_requests import CartLine, PlaceOrder
from emporium.core.ledger.json_text import dump
from emporium.core.ledger.records import order_change_of
from emporium.core.ledger.sales import decode_rows, first_chain, keys_of_record
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication.feature_levels import levels
from emporium.core.storage.restore import write_rows
from emporium.core.storage.row_table import RowsOfFile
from emporium.lab.bench.cloud_sale.buyers import random_key
from emporium.lab.bench.large_stores.sold_store import SHOWN, Progress, place_replicas
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

ITEM: Final = "earlier"
# A fingerprint is a hash of a request, and is only compared when its idempotency key is reused.
# These orders are never retried, so a dummy value is enough.
FINGERPRINT: Final = "0" * 16


def write_store(folder: StoreFolder, orders: int, progress: Progress) -> None:
    """Write the data directory of a store with one replica per group, as a pending restore: each
    replica gets a snapshot and a table of ledger rows to start from. Raises OSError."""
    folder.make()
    path = folder.root / "table"
    table = RowsOfFile(path)
    catalog, order = CatalogState(table), OrderState(table)
    item = InitialItem(ITEM, orders, 100, "past", "an earlier event")
    catalog.start(data_set([item], level=levels.NEWEST))
    catalog.stamp = order.stamp = SYSTEM.stamp_ms()
    cart = PlaceOrder(random_key(), (CartLine(ITEM, 1),), random_key())
    catalog.ordering.place(0, catalog.stamp, cart, FINGERPRINT)
    write_rows(path, chain(catalog.rows.texts(), _copies(catalog, orders, progress)), _keys)
    (last,) = decode_rows(table.after(table.last - 1, 1))
    catalog.ledger.resume(last.number, last.chain)
    catalog.inventory.buy(catalog.inventory[ITEM], orders - 1)
    order.level = catalog.level
    order.orders.resume(last.number, last.chain)
    order.totals.add(ITEM, orders, 0)
    heads = {"catalog": catalog.head(), "order": order.head()}
    place_replicas(folder, path, heads, (last.number, last.chain), progress, replicas=1)


def _copies(catalog: CatalogState, orders: int, progress: Progress) -> Iterator[str]:
    """Yield the ledger rows of all orders after the first, as `Ledger.add_event` writes them."""
    first = catalog.ledger.record(catalog.ledger.length)
    placed, link = order_change_of(first), first.chain
    for row, number in enumerate(range(2, orders + 1), first.number + 1):
        change = replace(placed, number=number, customer=random_key())
        hashed = dump((row, random_key(), number, first.stamp, FINGERPRINT, change))
        link = first_chain(link + hashed)
        yield f'{hashed[:-1]},"{link}",0]'
        if number % SHOWN == 0:
            progress(f"  {number:,} of {orders:,} earlier orders")


def _keys(_previous: str, texts: Sequence[str]) -> list[str]:
    return list(map(keys_of_record, decode_rows(texts)))
