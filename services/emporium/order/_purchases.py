"""Builds the order leader's messages for plain purchases, which predate carts (PROTOCOL 3.1).

A successful purchase gets no reply of its own, and its ledger row does not say which request made
it. But a row that is older than a request cannot be its result.
"""

from __future__ import annotations

import math

from emporium.contracts._messages.catalog_requests import LedgerRecord, RequestTake, TakeStock
from emporium.contracts._messages.order_requests import OrderRecorded, Purchase, PurchaseConflict
from emporium.contracts._rules.plain_purchases import is_cart
from emporium.ledger.records import caused_by, sale_of
from emporium.ledger.sales import fingerprint
from emporium.order.catalog_watch import CatalogWatch
from emporium.replication.messages import Heartbeat
from emporium.replication.settings import DRIFT


def attempt(number: int, purchase: Purchase, group: str, epoch: int, until: int) -> RequestTake:
    """Build one attempt to deduct stock, the plain purchase's equivalent of `SubmitOrder`."""
    take = TakeStock(
        purchase.item, purchase.quantity, purchase.side, purchase.request_id, group, epoch, until
    )
    return RequestTake(number, take)


def response(
    purchase: Purchase, row: LedgerRecord, sent_stamp: float = math.inf
) -> OrderRecorded | PurchaseConflict:
    """The response to a purchase whose key has this row. An order from before the first attempt, at
    `sent_stamp`, may have been acknowledged and even cancelled, so it counts as repeated."""
    if not caused_by(row, ("take", *fingerprint(purchase))):
        return PurchaseConflict()
    order = sale_of(row)
    return OrderRecorded(order, row.stamp < sent_stamp or is_cart(order))


class CatalogTime:
    """A lower bound of the catalog's log time. It extrapolates from the newest timestamp of the
    catalog's leader while that leader is silent."""

    def __init__(self, watch: CatalogWatch) -> None:
        self._watch = watch
        self._leader = 0  # the leader's `CatalogWatch.number`
        self._stamp, self._seen_at = 0, 0.0  # of that leader's newest heartbeat
        # The watch's stamp when that leader appeared. It may be ahead of the leader, because a
        # restarted catalog resumes from the last stamp in its log.
        self._inherited = 0

    def observe(self, heartbeat: Heartbeat, now: float) -> None:
        """Record a heartbeat, after the watch has observed it."""
        watch = self._watch
        if heartbeat.leading and (heartbeat.group, heartbeat.epoch) == (watch.group, watch.epoch):
            if self._leader != watch.number:
                self._leader, self._inherited, self._stamp = watch.number, watch.stamp, 0
            if heartbeat.stamp > self._stamp:
                self._stamp, self._seen_at = heartbeat.stamp, now

    def reached(self, now: float) -> int:
        """A stamp that the catalog has reached by `now`."""
        # The catalog's clock may be slower than this one, and log time slower than that clock.
        continued = self._stamp + int((now - self._seen_at) / DRIFT**2)
        newest = self._watch.stamp  # includes responses, such as that to the registration
        return max(continued, newest) if newest > self._inherited else continued
