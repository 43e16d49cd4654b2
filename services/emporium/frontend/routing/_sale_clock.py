"""Decides whether sale windows can be evaluated from cached items (PROTOCOL 6.13).

A window opens when the catalog leader's clock reaches its start, without any write. A recent
reading of that clock suffices, unless a window starts or ends close to the reading.
"""

from __future__ import annotations

import math
from typing import Final

from msgspec.structs import replace

from emporium.contracts._messages.offers import Offers
from emporium.contracts._rules.extended import attributes_of

MAX_AGE_MS: Final = 1_000
MARGIN_MS: Final = 5_000  # covers `MAX_AGE_MS` and small jumps of cluster time


class SaleClock:
    """The latest cluster time that a frontend has read. Safe for all threads."""

    def __init__(self) -> None:
        self._reading = (0, -math.inf, -1)

    def observe(self, stamp: int, sent_ms: float, view: int) -> None:
        """Record the cluster time `stamp`. `sent_ms` is when its request was sent, and `view` is
        the number of the cluster view's last change at that time."""
        self._reading = (stamp, sent_ms, view)

    def stamped(self, offers: Offers, now_ms: float, view: int) -> Offers | None:
        """The cached offers with a cluster time that is accurate enough to evaluate their sale
        windows, or None if the leader must be asked."""
        windows = [attributes_of(each) for each in offers.items]
        times = [at for each in windows for at in (each.sale_starts_at, each.sale_ends_at) if at]
        if not times:
            return offers
        stamp, sent_ms, seen = self._reading
        is_recent = seen == view and now_ms - sent_ms <= MAX_AGE_MS
        is_clear = all(abs(at - stamp) > MARGIN_MS for at in times)
        return replace(offers, stamp=stamp) if is_recent and is_clear else None
