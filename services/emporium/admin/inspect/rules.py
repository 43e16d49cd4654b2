"""Validates every item of a catalog. A normal write validates only the items that it changes.

Recovery can produce invalid items: a batch of item changes may span several ledger rows, and a
recovered ledger may have only the first of those rows.
"""

from collections.abc import Iterator
from itertools import chain, islice
from typing import Final

from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.occupancy import miscounted
from emporium.core.contracts.messages.events import BASELINE, ItemBatch
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES
from emporium.core.contracts.rules.item_rules import first_problem
from emporium.core.ledger.json_text import load_object
from emporium.core.ledger.records import change_of, payload_bytes
from emporium.core.ledger.sales import Ledger
from emporium.core.ops.terminal import plural
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.items.item import Item
from emporium.roles.catalog.items.item_writes import ROW_CHARACTERS
from emporium.roles.catalog.state_machine import CatalogState

RULES: Final = "items obey their rules"
_SHOWN: Final = 20


def broken_rules(catalog: CatalogState | str, *, count_orders: bool = False) -> list[str]:
    """Describe each invalid item of a catalog or its snapshot, and how to correct it. The ledger is
    read only with `count_orders`, to recount the units that orders occupy. A long list ends with
    the number of further problems."""
    if isinstance(catalog, str):
        snapshot, catalog = catalog, CatalogState()
        catalog.load_without_sales(load_object(snapshot))
    problems = chain(_problems(catalog.inventory), miscounted(catalog) if count_orders else ())
    shown = list(islice(problems, _SHOWN))
    if more := sum(1 for _ in problems):
        shown.append(f"{plural(more, 'more problem')}; correct these, then run `emporium verify`.")
    return shown


def rules_finding(catalog: CatalogState) -> Finding:
    """The result of `broken_rules` as a finding of `emporium verify`, with one problem per line."""
    problems = broken_rules(catalog, count_orders=True)
    return Finding(RULES, not problems, "".join(f"\n{'':9}{each}" for each in problems))


def _problems(inventory: Inventory) -> Iterator[str]:
    for item in inventory.all():
        if item.attributes is NO_ITEM_ATTRIBUTES:
            continue
        name = item.item
        if name in inventory.overfull:
            yield _overfull(item)
        if found := first_problem({name: item.attributes}, inventory.attributes_of):
            is_lost = any(inventory.get(used) is None for used, _ in item.attributes.uses)
            yield (
                f"item {name} is invalid: `{found.field}` {found.rule}."
                f" {'Create the missing item, or run' if is_lost else 'Run'}"
                f" `emporium edit-item {name} --{found.field.replace('_', '-')} ...`."
            )


def _overfull(item: Item) -> str:
    text = f"item {item.item} is overfull by {item.attributes.uncounted_units - item.stock:,}"
    if item.attributes.capacity is not None:
        return (
            f"{text}, with a capacity of {item.attributes.capacity:,}. Cancel orders, or move"
            " ticket types to another room."
        )
    return (
        f"{text}, including any orders that have moved elsewhere. If it is a room, finalize any"
        f" upgrade, and run `emporium edit-item {item.item} --capacity N` with its real size."
        " Otherwise cancel orders, or add the units of a delivery."
    )


def cut_batch(ledger: Ledger, row: int) -> str:
    """Return a warning if ledger row `row` may be only the first part of an item batch, or else an
    empty string.

    A batch is split only when a row is full, and the JSON of a full row is longer than half of
    `ROW_CHARACTERS`. A shorter row must therefore be the end of its batch, and needs no warning.
    """
    change = change_of(last := ledger.record(row))
    is_write = isinstance(change, ItemBatch) and change.action != BASELINE
    if not is_write or payload_bytes(last) <= ROW_CHARACTERS // 2:
        return ""
    return (
        "the ledger ends in a large item batch whose last items may be lost. Check them, and send"
        " any that are missing with a new idempotency key."
    )
