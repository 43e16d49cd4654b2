"""Decides whether cached items can be compared with their sale windows (PROTOCOL 6.13).

A window opens without a write, and by the catalog leader's clock. A recent reading of that clock
suffices unless a window starts or ends near it.
"""

from __future__ import annotations

import math
from typing import Final

from msgspec.structs import replace

from emporium.contracts._messages.offers import Offers
from emporium.contracts._rules.extended import attributes_of

MAX_AGE_MS: Final = 1_000
MARGIN_MS: Final = 5_000  # covers that age, and small jumps of cluster time


class SaleClock:
    """The latest cluster time that a frontend has read. Safe for all threads."""

    def __init__(self) -> None:
        self._reading = (0, -math.inf, -1)

    def observe(self, stamp: int, sent_ms: float, view: int) -> None:
        """`view` is the number of the cluster view's last change when the request was sent."""
        self._reading = (stamp, sent_ms, view)

    def stamped(self, offers: Offers, now_ms: float, view: int) -> Offers | None:
        """Cached offers with a time that decides their windows; None if the leader must."""
        windows = [attributes_of(each) for each in offers.items]
        times = [at for each in windows for at in (each.sale_starts_at, each.sale_ends_at) if at]
        if not times:
            return offers
        stamp, sent_ms, seen = self._reading
        is_recent = seen == view and now_ms - sent_ms <= MAX_AGE_MS
        is_clear = all(abs(at - stamp) > MARGIN_MS for at in times)
        return replace(offers, stamp=stamp) if is_recent and is_clear else None
