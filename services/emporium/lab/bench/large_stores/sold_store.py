"""Generates the data directory of a store with many past sales, without running the store.

The directory looks like a restored store, so new groups form at the first start. The sales have a
valid hash chain, and are the same in both groups. The table of sales is therefore written once, and
copied for each replica.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.roles import GROUPS
from emporium.core.ledger.json_text import dump
from emporium.core.ledger.sales import first_chain
from emporium.core.storage.backup import Backup
from emporium.core.storage.restore import place, write_rows
from emporium.core.storage.row_table import RowsOfFile
from emporium.editions import find_edition
from emporium.local.folder import StoreFolder, write_json
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

Progress = Callable[[str], None]

REPLICAS: Final = 3
ITEM: Final = "1"
PRICE: Final = 1_000
LEFT: Final = 9_000_000  # the remaining stock of each item
STAMP: Final = 1_700_000_000_000
SHOWN: Final = 100_000
SPREAD: Final = 2_654_435_761


def write_sold_store(
    folder: StoreFolder, sales: int, progress: Progress, items: Sequence[InitialItem] = ()
) -> None:
    """Write a bookstore with `sales` sales of one unit each. `items` gives the stock that remains
    after those sales (default: `LEFT` units of each book). Raises OSError."""
    folder.make()
    items = items or [replace(each, stock=LEFT) for each in find_edition("bookstore").items]
    data = data_set(
        [replace(i, stock=i.stock + sales) if i.item == ITEM else i for i in items],
    )
    table = folder.root / "table"
    write_rows(table, _rows(sales, first_chain(data), progress), _keys)
    chain = json.loads(RowsOfFile(table).text(sales) or "")[-2]
    ledger = [sales, chain]
    heads = {
        "catalog": _catalog_head(data, ledger),
        "order": _changed(OrderState().head(), orders=ledger, pieces={ITEM: [sales, 0]}),
    }
    place_replicas(folder, table, heads, (sales, chain), progress)


def place_replicas(
    folder: StoreFolder,
    table: Path,
    heads: dict[str, str],
    end: tuple[int, str],
    progress: Progress,
    replicas: int = REPLICAS,
) -> None:
    """Write each replica's journal from its group's snapshot in `heads` and the ledger rows in the
    file `table`, which is then deleted. `end` is the ledger's length and last hash."""
    for role in GROUPS:
        voters = tuple(range(replicas))
        backup = Backup(role, "", end[0], 1, "", voters, *end, heads[role], STAMP)
        for number in voters:
            progress(f"  journal of {role}-{number}")
            replica = folder.replica(f"{role}-{number}")
            replica.mkdir(parents=True)
            place(replica, backup, table)
    table.unlink()
    store = {"edition": "bookstore", **dict.fromkeys(GROUPS, replicas), "made": "by emporium bench"}
    write_json(folder.store_file, store)


def _changed(head: str, **fields: Any) -> str:
    """Return the JSON snapshot `head`, with its timestamp and the given fields replaced."""
    return dump(json.loads(head) | {"stamp": STAMP} | fields)


def _catalog_head(data: str, ledger: list[Any]) -> str:
    catalog = CatalogState()
    catalog.start(data)
    item = catalog.inventory.get(ITEM)
    if item is not None:
        catalog.inventory.buy(item, ledger[0])
    return _changed(catalog.head(), sales=ledger)


def _rows(sales: int, base: str, progress: Progress) -> Iterator[str]:
    """Yield the ledger row of each sale, as `ledger.sales.row_of` writes it."""
    chain = base
    for number in range(1, sales + 1):
        random = f"{number * SPREAD % 2**72:018x}"
        request_id = f"{STAMP + number:012x}7{random[:3]}8{random[3:]}"  # a UUIDv7, as clients send
        row = f'[{number},"{request_id}","{ITEM}",1,"buy",{PRICE},{STAMP}'
        chain = first_chain(f"{chain}{row}]")
        yield f'{row},"{chain}",0]'
        if number % SHOWN == 0 or number == sales:
            progress(f"  {number:,} of {sales:,} sales")


def _keys(_previous: str, texts: Sequence[str]) -> list[str]:
    """Extract the rows' idempotency keys. The hash chain is not verified, because `_rows` has just
    computed it."""
    return [text.split('"', 2)[1] for text in texts]
