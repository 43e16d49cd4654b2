"""A second table for the rejections that do not fit in the 24-hour table (PROTOCOL 3.3).

The catalog stores each rejection under its idempotency key for 24 hours, so that a retry gets the
same response. A sold-out store rejects more orders than any table can keep for a day. Once the
24-hour table is full, a new rejection is kept only until any concurrent attempt with the same key
must have finished or timed out. Memory then depends on the rate of rejections instead of their
number.
"""

from typing import Final

from emporium.core.contracts.messages.housekeeping import LimitRejections
from emporium.core.contracts.messages.shop_requests import NOT_ON_SALE, TOO_EARLY, Rejection
from emporium.roles.catalog.idempotency.refusals import Refusals

BRIEF_MS: Final = 60_000
"""The second table keeps a rejection for at least this long plus the request timeout."""
MAX_BRIEF: Final = 500_000
"""The minimum capacity of the second table: enough for 7,500 rejections per second, in 40 MiB."""


def is_early(rejection: Rejection) -> bool:
    """Whether the order came before the start of an item's sale window."""
    return rejection.reason == NOT_ON_SALE and rejection.value == TOO_EARLY


class Overflow:
    """The second table (`brief`) and the limits of both tables. Until limits are set, every
    rejection goes to the first table (`kept`)."""

    def __init__(self, kept: Refusals) -> None:
        self.limits: LimitRejections | None = None
        self.brief = Refusals("brief refusals")
        self._kept = kept

    def age(self, stamp: int) -> None:
        """Expire rejections in the second table after `brief_ms`. Its newest `max_kept` rejections
        are exempt, and stay for up to 24 hours. `stamp` is the current time in ms."""
        if self.limits is not None and self.brief:
            self.brief.age(stamp)
            spared = min(self.limits.max_kept, self.limits.max_brief - 1)
            self.brief.age(stamp, self.limits.brief_ms, spared)

    def table_with_space(self, *, early: bool = False) -> Refusals | None:
        """Return the table that should store the next rejection, or None if there is no space. Once
        `limits` are set, the rejection of an order that came before its sale window (`early`) goes
        straight to the second table, so that customers who poll for the start do not fill the first
        table before the sale begins."""
        if self.limits is None or (not early and len(self._kept) < self.limits.max_kept):
            return self._kept
        return self.brief if len(self.brief) < self.limits.max_brief else None

    def table_of(self, key: str) -> Refusals | None:
        """Return the table that has a rejection for this idempotency key, or None."""
        if self._kept.find(key):
            return self._kept
        return self.brief if self.limits is not None and self.brief.find(key) else None
