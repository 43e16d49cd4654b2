"""Decides whether sale windows can be evaluated from cached items (PROTOCOL 6.13).

A window opens when the catalog leader's clock reaches its start, without any write that would
invalidate the cache. A frontend therefore compares the window with the last time that it received
from the leader. It asks the leader again if that reading is old, or close to the window's start or
end.
"""

import math
from typing import Final

from msgspec.structs import replace

from emporium.core.contracts.messages.offers import Offers
from emporium.core.contracts.rules.extended import attributes_of

MAX_AGE_MS: Final = 1_000
# The minimum distance between the reading and a window's start or end. It allows for the reading's
# age (`MAX_AGE_MS`) and for small jumps of cluster time.
MARGIN_MS: Final = 5_000


class SaleClock:
    """The latest cluster time that a frontend has read. Safe for all threads."""

    def __init__(self) -> None:
        self._reading = (0, -math.inf, -1)

    def observe(self, stamp: int, sent_ms: float, view: int) -> None:
        """Record the cluster time `stamp`. `sent_ms` is when its request was sent, and `view`
        counts the cluster changes, such as new leaders, that this frontend had seen by then. Any
        later change invalidates the reading."""
        self._reading = (stamp, sent_ms, view)

    def stamped(self, offers: Offers, now_ms: float, view: int) -> Offers | None:
        """Return the cached items (`offers`), stamped with a cluster time that is accurate enough
        to evaluate their sale windows, or None if the leader must be asked."""
        windows = [attributes_of(each) for each in offers.items]
        times = [at for each in windows for at in (each.sale_starts_at, each.sale_ends_at) if at]
        if not times:
            return offers
        stamp, sent_ms, seen = self._reading
        is_recent = seen == view and now_ms - sent_ms <= MAX_AGE_MS
        is_clear = all(abs(at - stamp) > MARGIN_MS for at in times)
        return replace(offers, stamp=stamp) if is_recent and is_clear else None
