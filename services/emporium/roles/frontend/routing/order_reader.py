"""Reads orders with their current states, at any feature level.

An `Order` has a state such as held or cancelled. Its base class `Sale` records a plain purchase
without a state. The fields of a `Sale` never change, so an order replica can serve it even while
the catalog has no majority. Only `find` returns a bare `Sale`; the other reads fail if they cannot
learn the state.
"""

from dataclasses import dataclass
from typing import Final

from emporium.core.contracts.messages.catalog_requests import Order, Sale
from emporium.core.contracts.messages.order_requests import OrderFound, OrderMissing, ReadOrder
from emporium.core.contracts.messages.reports import ListNewest, OrderHistory, ReadHistory
from emporium.core.contracts.messages.shop_requests import ListOrders, OrderList
from emporium.core.contracts.rules.limits import LAST_NUMBER, LINEARIZABLE, LOCAL
from emporium.core.contracts.rules.plain_purchases import as_order
from emporium.core.ops import errors
from emporium.roles.frontend.routing import feature_level
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.reading import LEADER_FIRST, Reader

STATE_TIMEOUT_MS: Final = 2_000.0
POLL_MS: Final = 50.0


@dataclass(frozen=True, slots=True)
class Page:
    """A page of orders, oldest first. `more` tells whether further orders follow, and `watermark`
    is the highest order number in the store."""

    orders: tuple[Sale, ...]
    more: bool
    watermark: int


confirmed: Final = as_order
"""Converts a `Sale` to a confirmed `Order`. The caller must know that it was not cancelled."""


@dataclass(frozen=True, slots=True)
class OrderReader:
    """Reads orders from the order group. The methods make several calls, so use them within
    `single_permit`, which keeps one slot under the frontend's concurrency limit for all those
    calls. Their parameter `level` is the read consistency, not a feature level. They raise the
    errors of `Reader.ask`."""

    cluster: ClusterClient
    reader: Reader

    async def find(
        self, number: int, level: str = LINEARIZABLE, *, recent: bool = False
    ) -> Sale | None:
        """Look up an order, so that the caller can check access to it. Its state may be stale, and
        `current` refreshes it. A `recent` order is requested from the leader first, because
        followers may lack it."""
        where = LEADER_FIRST if recent else level
        found = await self.reader.ask_async("order", ReadOrder(number, level), where)
        if not isinstance(found, OrderFound | OrderMissing):
            raise errors.NotServing("unexpected response from the order replica")
        return found.sale if isinstance(found, OrderFound) else None

    async def current(self, sale: Sale, level: str = LINEARIZABLE) -> Sale:
        """Return `sale` with its current state, reading the order again if necessary."""
        if isinstance(sale, Order):
            if level == LOCAL:
                return sale
        elif await self._none_cancelled(level):
            return confirmed(sale)
        orders = (await self._states(ListOrders(sale.number - 1, 1, level))).orders
        if not orders or orders[0].request_id != sale.request_id:
            raise errors.NotServing(f"the state of order {sale.number} is unavailable")
        return orders[0]

    async def history(self, number: int) -> OrderHistory | None:
        """Read the states that an order has passed through, or None if it does not exist. Needs
        feature level 5."""
        found = await self.reader.ask_async("order", ReadHistory(number), LEADER_FIRST)
        if not isinstance(found, OrderHistory | OrderMissing):
            raise errors.NotServing("unexpected response from the order replica")
        return found if isinstance(found, OrderHistory) else None

    async def page(self, after: int, limit: int, level: str, customer: str = "") -> Page:
        """Up to `limit` orders with numbers above `after`. Large orders shorten the page."""
        if customer:
            return await self._list(ListOrders(after, limit, level, customer))
        if not feature_level.known_enabled(self.cluster):
            found = await self.reader.orders_since_async(after, level)
            sales = found.orders[:limit]
            more = bool(sales) and sales[-1].number < found.watermark
            if not sales or await self._none_cancelled(level):
                return Page(tuple(map(confirmed, sales)), more, found.watermark)
        return await self._states(ListOrders(after, limit, level))

    async def newest(
        self, before: int, limit: int, customer: str = ""
    ) -> tuple[tuple[Sale, ...], int | None]:
        """Up to `limit` orders below the number `before` (0: no bound), newest first, and the
        `before` of the next page."""
        if customer:
            page = await self._list(ListNewest(customer, before, limit))
            return page.orders, page.orders[-1].number if page.more else None
        before = before or (await self.page(LAST_NUMBER, 1, LINEARIZABLE)).watermark + 1
        first = max(1, before - limit)
        while first < before:
            page = await self.page(first - 1, before - first, LINEARIZABLE)
            if not page.more or page.orders[-1].number >= before - 1:
                return page.orders[::-1], first if first > 1 else None
            # Large orders cut the page short. Pages are in ascending order, so the newest orders
            # are the ones missing. Retry with at most the upper half of the range.
            first = max(page.orders[-1].number + 1, (first + before) // 2)
        return (), None

    async def _none_cancelled(self, level: str) -> bool:
        """Whether no order can have been cancelled, because the store is below the feature level
        that introduced cancellation. Except for a local read, the catalog must confirm that."""
        cluster = self.cluster
        deadline = cluster.now_ms() + STATE_TIMEOUT_MS
        while not feature_level.known_enabled(cluster):
            if level == LOCAL or await feature_level.confirmed_disabled(cluster, deadline):
                return True
            if cluster.now_ms() >= deadline or cluster.closed:
                break
            await cluster.await_change(cluster.last_change, POLL_MS)
        return False

    async def _states(self, query: ListOrders) -> Page:
        """Like `_list`, for a read that every feature level serves once the catalog responds."""
        try:
            return await self._list(query)
        except errors.FeatureNotEnabled:
            raise errors.NotServing("the orders' states are unavailable") from None

    async def _list(self, query: ListOrders | ListNewest) -> Page:
        level = query.read if isinstance(query, ListOrders) else LINEARIZABLE
        where = LEADER_FIRST if level == LINEARIZABLE else level  # a follower would only relay it
        found = await self.reader.ask_async("order", query, where)
        if not isinstance(found, OrderList):
            raise errors.NotServing("unexpected response from the order replica")
        return Page(found.orders, found.more, found.watermark)
