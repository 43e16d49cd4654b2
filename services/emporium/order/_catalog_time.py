"""A lower bound of the catalog's cluster time, at an order replica.

A successful stock deduction gets no reply of its own, so the ledger does not say which request made
a sale. But a sale that is older than a request cannot be its result.
"""

from __future__ import annotations

from emporium.order.catalog_watch import CatalogWatch
from emporium.replication.settings import DRIFT


class CatalogTime:
    """Continues the newest stamp of the catalog while the catalog is silent."""

    def __init__(self, watch: CatalogWatch) -> None:
        self._watch = watch
        self._stamp, self._seen_at = 0, 0.0

    def reached(self, now: float) -> int:
        """A stamp that the catalog has reached by `now`. Call it in every step."""
        if self._stamp != self._watch.stamp:
            self._stamp, self._seen_at = self._watch.stamp, now
        # The catalog's clock may be slower than this one, and cluster time slower than that clock.
        return self._stamp + int((now - self._seen_at) / DRIFT**2)
