"""Builds the keys, other than idempotency keys, under which the ledger's index finds events.

A row has one unique key, and may have secondary keys that it shares with other rows. Every key
built here contains a tab, so it cannot collide with an idempotency key, customer id or item id. A
hexadecimal prefix keeps related keys on the same index pages (`rows.key_hash`).
"""

from typing import Final
from zlib import crc32

from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.contracts.messages.events import (
    ExpiredBatch,
    ExtendedOrderChange,
    OrderChange,
    RowChange,
)

BASELINE_END: Final = "\tbaseline"
CLOCK_SHIFTS: Final = "\tclock"  # the secondary key of all clock resets
_NEIGHBORS: Final = 16  # consecutive orders per expiry key; bounds the rows that a lookup reads


def of_row(sequence: int) -> str:
    """Return a placeholder unique key for row `sequence`, which is never looked up by key."""
    return f"{sequence >> 8:010x}\t\trow {sequence}"


def of_transition(order: int, *, slot: str) -> str:
    """The key of the event that changed an order's state. `slot` is "confirmed" for its
    confirmation, and "released" for its cancellation or expiry."""
    return f"{order >> 8:010x}\t\t{slot} {order}"


def of_customer(customer: str) -> str:
    """The secondary key of the rows that place a customer's orders."""
    return f"{crc32(customer.encode()):010x}\t{customer}"


def of_units(customer_key: str, item: str) -> str:
    """The secondary key of the events that change a customer's units of an item."""
    return f"{customer_key}\t{item}"


def of_expiries(order: int) -> str:
    """The secondary key of the expiry batches (rows that expire several holds at once) that may
    include the hold with the number `order`. Each block of `_NEIGHBORS` consecutive order numbers
    shares one key."""
    return f"{order >> 8:010x}\t\texpired {order // _NEIGHBORS}"


def of_corrections(row: int, item: str) -> str:
    """The secondary key of the expiry batches that correct ledger row `row`. That row recorded how
    many units of `item` its customer had in total, and these batches have since lowered the total
    (PROTOCOL 6.3). Unlike customer keys, these keys cluster on a few index pages."""
    return f"{row >> 8:010x}\t\tcorrected {row} {item}"


def of_successor(order: int) -> str:
    """The secondary key of the row that places the replacement of this order."""
    return of_transition(order, slot="replaced")


def indexed(key: str, change: RowChange) -> str:
    """Join an event's unique `key` and its secondary keys with newlines, for `Rows.append`."""
    if type(change) is ExpiredBatch:
        firsts = dict.fromkeys([order - order % _NEIGHBORS for order in change.orders])
        totals = [of_corrections(row, item) for row, item, _ in change.customer_units]
        return "\n".join([key, *map(of_expiries, firsts), *totals])
    if type(change) is ExtendedOrderChange and change.attributes.replaces and not change.previous:
        key += f"\n{of_successor(change.attributes.replaces)}"
    if not isinstance(change, OrderChange):
        return f"{key}\n{CLOCK_SHIFTS}" if type(change) is ClockShifted else key
    if not change.customer or not change.sign:
        return key
    customer = of_customer(change.customer)
    units = [of_units(customer, line.item) for line in change.lines]
    return "\n".join([key, *units] if change.previous else [key, customer, *units])
