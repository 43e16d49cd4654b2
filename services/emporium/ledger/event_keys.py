"""The derived keys by which events are found in the row index.

Each contains a tab, which no idempotency key, customer id or item id can. A hexadecimal prefix
keeps related keys on the same index pages (`rows.key_hash`).
"""

from __future__ import annotations

from typing import Final
from zlib import crc32

from emporium.contracts.events import ItemBatch, OrderChange

BASELINE_END: Final = "\tbaseline"
_UNLISTED: Final = "-"
"""The fingerprint of an expiry without secondary keys, from feature level 5 on. Its hold is the
newest row under each of those keys, and leads to it (PROTOCOL 6.1)."""


def _is_derived(key: str) -> bool:
    return "\t" in key


def of_row(sequence: int) -> str:
    """The key of a row that is never looked up by key."""
    return f"{sequence >> 8:010x}\t\trow {sequence}"


def of_transition(order: int, *, released: bool = False, slot: str = "confirmed") -> str:
    """The key of an order's transition in this `slot`. `released` is short for that slot."""
    return f"{order >> 8:010x}\t\t{'released' if released else slot} {order}"


def of_customer(customer: str) -> str:
    """The secondary key of a customer's new orders."""
    return f"{crc32(customer.encode()):010x}\t{customer}"


def of_units(customer_key: str, item: str) -> str:
    """The secondary key of the events that change a customer's units of an item."""
    return f"{customer_key}\t{item}"


def indexed(key: str, change: OrderChange | ItemBatch, fingerprint: str = "") -> str:
    """All keys of an event, as `Rows.append` takes them."""
    if fingerprint == _UNLISTED or not (
        isinstance(change, OrderChange) and change.customer and change.sign
    ):
        return key
    customer = of_customer(change.customer)
    units = [of_units(customer, line.item) for line in change.lines]
    return "\n".join([key, *units] if change.previous else [key, customer, *units])
