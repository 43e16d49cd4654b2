"""The backup of a store with many sales, made without any process."""

import json

from emporium.admin.backup.store_backup import StoreBackup
from emporium.core.contracts.messages.catalog_requests import BUY, Sale
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ledger.sales import next_chain, row_for_new_group
from emporium.core.replication import wire
from emporium.core.storage.backup import Backup
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

ITEM = "4"
STOCK = 1_000_000
STAMP = 1_700_000_000_000


def large_backup(sales: int) -> StoreBackup:
    """Both groups after `sales` sales of one piece each, with `STOCK` pieces left."""
    catalog, order = CatalogState(), OrderState()
    stock = STOCK + sales
    item = {"item": ITEM, "title": "Long sold", "topic": "novels", "price": 1000, "stock": stock}
    catalog.start(json.dumps({"items": [item]}))
    book = catalog.inventory.get(ITEM)
    assert book is not None
    for number in range(1, sales + 1):
        bare = Sale(number, f"{number:032x}", ITEM, 1, BUY, 1000, STAMP + number, "")
        chain = next_chain(catalog.ledger.chain, bare)
        sale = Sale(number, f"{number:032x}", ITEM, 1, BUY, 1000, STAMP + number, chain)
        catalog.inventory.buy(book, 1)
        catalog.ledger.append(number + 1, sale)
        order.apply(number + 1, wire.encode(RecordSales((sale,))))
    catalog.stamp = STAMP + sales
    rows = [row_for_new_group(text) for text in catalog.rows.after(0, sales, sales)]
    return StoreBackup(
        edition="bookstore",
        made="2026-01-01 00:00:00",
        replicas={"catalog": 3, "order": 3},
        order=_part("order", order.head(), sales, order.chain),
        catalog=_part("catalog", catalog.head(), sales, catalog.ledger.chain),
        modes={"catalog": "primary-backup", "order": "primary-backup"},
        row_texts=lambda _: rows,
    )


def _part(role: str, head: str, sales: int, chain: str) -> Backup:
    return Backup(role, "g", sales + 1, 1, "c", (0, 1, 2), sales, chain, head, STAMP)
