"""Creates the items that only the scenarios buy."""

from dataclasses import replace
from typing import Final

from emporium.client.catalog import stock_of
from emporium.client.errors import ItemNotFoundError
from emporium.client.http_client import Client, ReadItem, StoreError
from emporium.contracts.activity import InitialItem
from emporium.core.ops.random_ids import new_suffix
from emporium.editions.files import parse_items
from emporium.lab.scenarios import books
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.items import (
    LOAD_COPIES,
    LOAD_ITEMS,
    LOAD_TOPIC,
    SCARCE_ITEM,
    load_items,
)
from emporium.lab.scenarios.post_run_checks import has_carts
from emporium.lab.scenarios.store_audit import read_digests
from emporium.lab.workload.recording import LoadSettings

PREFIXES: Final = ("", "emporium-load-")
"""The IDs get the second prefix if the store uses the plain numbers for items of its own."""


def provide(operator: Client, load: LoadSettings) -> LoadSettings:
    """Create the items that neither an items file nor an earlier run has added, and refill those
    that are half empty. Returns `load` with their IDs. Raises StoreError."""
    for prefix in PREFIXES:
        wanted = [replace(each, item=prefix + each.item) for each in parse_items(load_items())]
        found = {each: _find(operator, each.item) for each in wanted}
        taken = [each.item for each, now in found.items() if now and not _is_ours(now, each)]
        if taken:
            continue
        for each in wanted:
            if (now := found[each]) is None:
                operator.create_item(
                    each.item,
                    price=each.price,
                    stock=each.stock,
                    title=each.title,
                    topic=each.topic,
                )
            elif each.stock == LOAD_COPIES and stock_of(now) < LOAD_COPIES // 2:
                operator.change(each.item, restock=LOAD_COPIES // 2)
        items = tuple(prefix + item for item in LOAD_ITEMS)
        return replace(load, items=items, scarce_item=prefix + SCARCE_ITEM)
    raise StoreError(f"cannot create the load's items: the ID {taken[0]} belongs to another item")


def book(context: ScenarioContext, number: str) -> str:
    """The item to buy for one of the designs' books. Call it before the scenario's first order.

    A second order for a book could be a customer's purchase or the store's duplicate. So if other
    clients order too, this is a new item with the book's initial stock, provided that the store's
    feature level can create items. Each scenario gets its own, so that others have little time to
    find it. Raises StoreError and FaultInjectionError.
    """
    if context.options.shared:
        orders = max(each.length for each in read_digests(context, ["catalog"]))
        context.books.needed |= orders > context.orders_before
    if not (context.books.needed and has_carts(context)):
        return number
    (like,) = (each for each in books.SEVEN.books if each.item == number)
    item = f"TestBook{number}-{new_suffix()[:8]}"
    with context.operator() as operator:
        operator.create_item(item, price=like.price, stock=like.stock, topic=LOAD_TOPIC)
    context.books.items[number] = item
    context.books.created.append(item)
    return item


def _find(store: Client, item: str) -> ReadItem | None:
    try:
        return store.lookup(item, read="primary")
    except ItemNotFoundError:
        return None


def _is_ours(found: ReadItem, wanted: InitialItem) -> bool:
    return (found.title, found.topic) == (wanted.title, wanted.topic)
