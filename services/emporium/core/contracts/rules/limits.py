"""The limits of ids, quantities and prices, and the checks of requests against them.

The HTTP adapters check the same fields with their own error messages. The services and `apply`
check them again, so that no internal caller can bring an invalid command into the log.
"""

import re
from collections.abc import Sequence
from typing import Protocol

from emporium.core.contracts.messages.catalog_requests import SIDES, ChangeItem
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.rules.text import ITEM_ID_PATTERN, RULE, is_text

ITEM_ID = re.compile(ITEM_ID_PATTERN)
LONGEST_TOPIC, LONGEST_TITLE = 200, 500  # characters
TEXT_LIMIT = 128  # characters of an item id or an idempotency key
QUANTITY_LIMIT = 1_000_000  # units in one purchase or restock
PRICE_LIMIT = 100_000_000  # cents
LAST_NUMBER = 9_007_199_254_740_991  # the highest order number that JSON parsers keep exact
LEVELS = LINEARIZABLE, PRIMARY, LOCAL = "linearizable", "primary", "local"
"""The read levels. `linearizable` follows PROTOCOL 1.9 and 4.3, `primary` reads the leader's state,
and `local` reads the state of any replica."""
TAKE_LIFE_MS = 30_000  # the maximum time until an order attempt's deadline (PROTOCOL 3.3)
# A process that was suspended for longer than this discards the input that arrived meanwhile
# (PROTOCOL 3.3).
MAX_STALL_MS = 10_000.0
FOLLOWED_SALES = 512  # the rows that the catalog streams for one `FollowLedger` subscription
FOLLOWED_BYTES = 512 * 1024  # the size limit of those rows
FOLLOWED_MS = 2_000.0  # the lifetime of the subscription
# Why the catalog rejects an order leader's attempt as outdated (`TakeFenced`): its epoch is old,
# its order group is not the registered group, or its deadline has passed.
EPOCH, GROUP, DEADLINE = "epoch", "group", "deadline"


def text_problem(field: str, value: str) -> Malformed | None:
    """The validation error of an id or an idempotency key, or None."""
    if not 0 < len(value) <= TEXT_LIMIT:
        return Malformed(field, f"must have 1 to {TEXT_LIMIT} characters")
    if value.isascii() and value.isprintable():
        return None
    if not is_text(value, TEXT_LIMIT):  # a line break in an id would corrupt the activity log
        return Malformed(field, f"must be a string {RULE}")
    return None


def level_problem(level: str) -> Malformed | None:
    """The validation error of a read level, or None."""
    return None if level in LEVELS else Malformed("read", f"must be one of {', '.join(LEVELS)}")


class PurchaseFields(Protocol):
    """The fields that `TakeStock` and `Purchase` have in common."""

    @property
    def item(self) -> str:
        """The item's id."""

    @property
    def quantity(self) -> int:
        """The number of units."""

    @property
    def side(self) -> str:
        """BUY or SELL."""

    @property
    def request_id(self) -> str:
        """The client's idempotency key."""


def purchase_problem(asked: PurchaseFields, sides: Sequence[str] = SIDES) -> Malformed | None:
    """The validation error of a purchase in a store that allows these `sides`, or None."""
    problem = text_problem("item", asked.item) or text_problem("request_id", asked.request_id)
    if problem is not None:
        return problem
    if not 0 < asked.quantity <= QUANTITY_LIMIT:
        return Malformed("quantity", f"must be from 1 to {QUANTITY_LIMIT}")
    if asked.side not in sides:
        return Malformed("side", f"must be {' or '.join(sides)} in this edition")
    return None


def change_problem(change: ChangeItem) -> Malformed | None:
    """The validation error of an item change, or None."""
    problem = text_problem("item", change.item) or text_problem("request_id", change.request_id)
    if problem is not None:
        return problem
    if change.price is None and change.restock is None:
        return Malformed("price", "price or restock is required")
    if change.price is not None and not 0 <= change.price <= PRICE_LIMIT:
        return Malformed("price", f"must be from 0 to {PRICE_LIMIT} cents")
    if change.restock is not None and abs(change.restock) > QUANTITY_LIMIT:
        return Malformed("restock", f"must be from -{QUANTITY_LIMIT} to {QUANTITY_LIMIT}")
    return None
