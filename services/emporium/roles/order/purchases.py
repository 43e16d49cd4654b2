"""Builds the order leader's messages for plain purchases, which predate carts (PROTOCOL 3.1).

The catalog sends no reply to a successful purchase: the order leader finds the result in the ledger
stream. The row does not say whether this request created it, or an earlier request with the same
idempotency key. The leader therefore compares timestamps: if the row is older than the request, the
request is a retry.
"""

import math

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, RequestTake, TakeStock
from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    Purchase,
    PurchaseConflict,
)
from emporium.core.contracts.rules.plain_purchases import is_cart
from emporium.core.ledger.records import caused_by, sale_of
from emporium.core.ledger.sales import fingerprint
from emporium.core.replication.messages import Heartbeat
from emporium.core.replication.settings import DRIFT
from emporium.roles.order.catalog_watch import CatalogWatch


def attempt(number: int, purchase: Purchase, group: str, epoch: int, until: int) -> RequestTake:
    """Build the stock deduction request for attempt `number` of a plain purchase.

    `group` and `epoch` identify the order leader, and `until` is the deadline in log time, the
    never-decreasing clock that timestamps the catalog's log entries.
    """
    take = TakeStock(
        purchase.item, purchase.quantity, purchase.side, purchase.request_id, group, epoch, until
    )
    return RequestTake(number, take)


def response(
    purchase: Purchase, row: LedgerRecord, sent_stamp: float = math.inf
) -> OrderRecorded | PurchaseConflict:
    """Build the response to a purchase from the ledger row that has its idempotency key.

    `sent_stamp` is the catalog's time when this request was first sent to it. An older row comes
    from an earlier request, whose order may have been acknowledged and even cancelled since. The
    response is then marked as `repeated`.
    """
    if not caused_by(row, ("take", *fingerprint(purchase))):
        return PurchaseConflict()
    order = sale_of(row)
    return OrderRecorded(order, row.stamp < sent_stamp or is_cart(order))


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
