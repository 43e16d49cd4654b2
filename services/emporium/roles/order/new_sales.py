"""Tells a new sale from a retry after the order leader has resent a batch (PROTOCOL 3.1).

The catalog calls every purchase that it already has a retry, even if a lost attempt of the same
batch has made it. A sale counts as new if it is not older than that batch, and no other response
has reported it.
"""

from collections.abc import Iterable
from typing import Final

from emporium.core.contracts.messages.batches import Outcome
from emporium.core.contracts.messages.order_requests import OrderRecorded
from emporium.core.contracts.rules.plain_purchases import is_cart
from emporium.core.replication.messages import Heartbeat
from emporium.core.replication.settings import DRIFT
from emporium.roles.order.catalog_watch import CatalogWatch
from emporium.roles.order.known_orders import KnownOrders

REMEMBERED: Final = 8_192


class NewSales:
    """Remembers the latest purchases that this process has reported as new."""

    def __init__(self, orders: KnownOrders) -> None:
        self._orders = orders
        self._reported: dict[str, None] = {}  # their chain hashes, oldest first

    def note(self, outcomes: Iterable[Outcome]) -> None:
        """Remember the new sales among these outcomes."""
        new = [x.sale.chain for x in outcomes if type(x) is OrderRecorded and not x.repeated]
        self._reported.update(dict.fromkeys(new))
        if len(self._reported) > 2 * REMEMBERED:
            self._reported = dict.fromkeys([*self._reported][-REMEMBERED:])

    def judged(self, outcome: Outcome, sent_stamp: int) -> Outcome:
        """The outcome to report for a batch that was first sent at this log time."""
        if not isinstance(outcome, OrderRecorded):
            return outcome
        sale, row = outcome.sale, self._orders.placement(outcome.sale.number)
        is_recent = row and sale.stamp >= sent_stamp + self._orders.clock_shift(row.number)
        is_own = not outcome.repeated or (is_recent and not is_cart(sale))
        outcome = OrderRecorded(sale, not is_own or sale.chain in self._reported)
        self.note([outcome])
        return outcome


class CatalogTime:
    """A lower bound of the catalog's log time. It extrapolates from the newest timestamp of the
    catalog's leader while that leader is silent."""

    def __init__(self, watch: CatalogWatch) -> None:
        self._watch = watch
        self._leader = 0  # the last seen `CatalogWatch.number`, which counts leader changes
        # The timestamp in that leader's newest heartbeat, and the local time of its arrival.
        self._stamp, self._seen_at = 0, 0.0
        # The newest timestamp that `watch` knew when that leader appeared. It is not a safe lower
        # bound, because a restarted catalog resumes from the last timestamp in its log, which may
        # be earlier.
        self._inherited = 0

    def observe(self, heartbeat: Heartbeat, now: float) -> None:
        """Record the timestamp in a heartbeat of the catalog's leader. Pass the heartbeat to
        `CatalogWatch.observe` first."""
        watch = self._watch
        if heartbeat.leading and (heartbeat.group, heartbeat.epoch) == (watch.group, watch.epoch):
            if self._leader != watch.number:
                self._leader, self._inherited, self._stamp = watch.number, watch.stamp, 0
            if heartbeat.stamp > self._stamp:
                self._stamp, self._seen_at = heartbeat.stamp, now

    def reached(self, now: float) -> int:
        """A log time that the catalog has certainly reached at the local time `now`."""
        # Allow for drift twice: the catalog's clock may be slower than the local clock, and log
        # time may be slower than the catalog's clock.
        continued = self._stamp + int((now - self._seen_at) / DRIFT**2)
        newest = self._watch.stamp  # also includes the timestamps in the catalog's responses
        return max(continued, newest) if newest > self._inherited else continued
