"""Writes a restored store whose holds and tables of keys are as full as its catalog."""

import json
from dataclasses import replace
from typing import Any, Final

from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK, ItemChanged
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.shop_requests import Rejection
from emporium.core.contracts.rules.attribute_kinds import MAX_USES
from emporium.core.contracts.rules.attributes import ItemAttributes
from emporium.core.contracts.rules.extended import extended
from emporium.core.contracts.rules.limits import LONGEST_TITLE, LONGEST_TOPIC
from emporium.core.contracts.rules.shop_limits import MAX_ITEMS
from emporium.core.ledger.json_text import dump
from emporium.core.ops.clock import SYSTEM
from emporium.core.replication import wire
from emporium.core.replication.snapshots.snapshot_text import joined
from emporium.core.storage.backup import decode_backup, encode_backup
from emporium.core.storage.data_folder import RESTORE
from emporium.lab.bench.large_stores.held_store import write_held_store
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.idempotency import outcomes, refusals
from emporium.roles.catalog.idempotency.overflow import BRIEF_MS, MAX_BRIEF
from emporium.roles.catalog.items.inventory import details_of

SHAPES: Final = {
    "typical": (36, 60, 20, 1_024, 0),
    "longest": (64, LONGEST_TITLE, LONGEST_TOPIC, MAX_ITEMS, MAX_USES),
}
"""The characters of an id, a title and a topic, the number of topics, and the `uses` of an item."""
YEAR_2100_MS: Final = 4_102_444_800_000


def items(shape: str, count: int) -> list[Any]:
    """One title has an emoji, which must not quadruple the memory of a snapshot."""
    name, title, topic, topics, used = SHAPES[shape]
    uses = tuple((f"{n:0{name}}", 1) for n in range(used))
    rules = ItemAttributes(uses=uses, sale_starts_at=1, sale_ends_at=YEAR_2100_MS)
    found = []
    for n in range(count):
        texts = f"{n:0{name}}", f"{n:x>{title}}" if n else "🎫", f"{n % topics:x>{topic}}"
        item = ItemState(*texts, 100 + n % 9_900, 1_000_000, limit_per_customer=used * 1_000)
        found.append(extended(item, rules if n >= used > 0 else None))
    return found


def write(folder: StoreFolder, catalog: list[Any], refusals_mib: int) -> None:
    """With the maximum number of items, every table is full."""
    write_held_store(folder, catalog, lambda _: None)
    share = len(catalog) / MAX_ITEMS
    kept = (refusals_mib << 20) // refusals.COST_BYTES
    stamp = SYSTEM.stamp_ms() + refusals.KEEP_MS  # nothing ages during the run
    change = ("change", catalog[-1].item, 100, None)
    changed = wire.to_plain(ItemChanged(details_of(catalog[-1], 1)))
    changes = range(int(share * outcomes.LIMIT))
    tables = {
        "refusals": _rejections("kept", int(share * kept), stamp),
        "brief": _rejections("brief", int(share * MAX_BRIEF), stamp),
        "overflow": [kept, MAX_BRIEF, BRIEF_MS, 0],
        "outcomes": [[f"{n:036}", stamp, change, changed] for n in changes],
    }
    files = list(folder.root.glob(f"replicas/catalog-*/{RESTORE}"))
    backup = decode_backup(files[0].read_text("utf-8"))
    text = encode_backup(replace(backup, head=joined([dump(json.loads(backup.head) | tables)])))
    for file in files:
        file.write_text(text, "utf-8")


def _rejections(prefix: str, count: int, stamp: int) -> str:
    table = refusals.Refusals()
    for number in range(count):
        table.add_rejection(f"{prefix}-{number}", stamp, (), Rejection(OUT_OF_STOCK))
    return "".join(text for _, text in table.pages(()))
