"""A lower bound of the catalog's cluster time, at an order replica.

A successful stock deduction gets no reply of its own, so the ledger does not say which request made
a sale. But a sale that is older than a request cannot be its result.
"""

from __future__ import annotations

from emporium.order.catalog_watch import CatalogWatch
from emporium.replication.messages import Heartbeat
from emporium.replication.settings import DRIFT


class CatalogTime:
    """Continues the newest stamp of the catalog's leader while that leader is silent."""

    def __init__(self, watch: CatalogWatch) -> None:
        self._watch = watch
        self._leader = 0  # as the watch numbers them
        self._stamp, self._seen_at = 0, 0.0  # of that leader's newest heartbeat
        # The watch's stamp when that leader appeared. It may be ahead of the leader, because a
        # restarted catalog resumes from the last stamp in its log.
        self._inherited = 0

    def observe(self, heartbeat: Heartbeat, now: float) -> None:
        """Take in a heartbeat that the watch has seen."""
        watch = self._watch
        if heartbeat.leading and (heartbeat.group, heartbeat.epoch) == (watch.group, watch.epoch):
            if self._leader != watch.number:
                self._leader, self._inherited, self._stamp = watch.number, watch.stamp, 0
            if heartbeat.stamp > self._stamp:
                self._stamp, self._seen_at = heartbeat.stamp, now

    def reached(self, now: float) -> int:
        """A stamp that the catalog has reached by `now`."""
        # The catalog's clock may be slower than this one, and cluster time slower than that clock.
        continued = self._stamp + int((now - self._seen_at) / DRIFT**2)
        newest = self._watch.stamp  # includes responses, such as that to the registration
        return max(continued, newest) if newest > self._inherited else continued
