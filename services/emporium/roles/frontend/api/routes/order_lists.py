"""The filters and pages of `/v1/orders`, `/v1/ledger` and `/v1/orders.csv`.

From feature level 7 on, the order group's leader applies the filters. Below that level, and for
`read=local`, the frontend fetches one page and filters it itself.
"""

from collections.abc import Mapping, Sequence
from typing import Annotated, Final, NamedTuple

from msgspec import UNSET, UnsetType, structs

from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.events import OrderStatus
from emporium.core.contracts.messages.order_selection import (
    OrderFilter,
    OrderSearch,
    SearchOrders,
    SelectedOrders,
    SelectOrders,
)
from emporium.core.contracts.messages.reports import ListOrdersAt, OrdersAt
from emporium.core.contracts.messages.shop_requests import CursorInvalid
from emporium.core.contracts.rules import order_cursors
from emporium.core.contracts.rules.limits import LINEARIZABLE, LOCAL
from emporium.core.contracts.rules.plain_purchases import as_order
from emporium.core.http.web.validation import Parameter, string
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies import fields
from emporium.roles.frontend.api.routes.sales import ItemIds
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.events.cursors import PATTERN, Cursor, CursorGone
from emporium.roles.frontend.routing import feature_level
from emporium.roles.frontend.routing.order_reader import OrderReader, Page
from emporium.roles.frontend.routing.reading import LEADER_FIRST

ITEM: Final = Parameter[str](
    "item",
    "query",
    ItemIds,
    "Return orders of these comma-separated items, or of items that use them",
)
STATE: Final = Parameter[str]("state", "query", OrderStatus, "Return orders in this state")
REFERENCE: Final = Parameter[str](
    "reference", "query", fields.Customer, "Return the orders with exactly this reference"
)
SEARCH: Final = Parameter[str](
    "q",
    "query",
    fields.Customer,
    "Return orders whose reference is this text, or whose customer contains it, ignoring case and"
    " accents. It reads every order, so prefer `reference` or `customer`",
)
FILTERS: Final = (fields.CUSTOMER.name, ITEM.name, STATE.name, REFERENCE.name, SEARCH.name)
AT: Final = Parameter[str](
    "at",
    "query",
    Annotated[str, string(PATTERN, "must be the `at` value of the list's first page")],
    "The `at` of an earlier page, to read at its instant from an order number. It overrides `read`",
)


class Listed(NamedTuple):
    """A page of orders. `at` is the ledger position that it reflects, and `times` has each order's
    confirmation and cancellation time. Both depend on the query that read the page: `SelectOrders`
    sets both, `ListOrdersAt` sets only `at`, and the queries of lower feature levels leave both
    empty."""

    orders: Sequence[Sale]
    next: int | None
    watermark: int = 0
    at: str = ""
    times: Sequence[tuple[int | None, int | None]] = ()

    def rest(self, *, plain: bool) -> tuple[int | None, str | UnsetType]:
        """The response's `next` and `at`. The next request may reach any frontend, so `next` must
        be a `plain` order number while a release runs that cannot unpack it."""
        position = 0 if plain else Cursor.parse(self.at).position
        at = (self.next and self.at) or UNSET
        return self.next and order_cursors.pack(position, self.next), at


def start_of(query: Mapping[str, str], cursor: Parameter[int]) -> tuple[Cursor, int]:
    """The instant and the order number at which a page starts. Raises BadRequest."""
    position, number = order_cursors.unpack(cursor.read(query))
    at = Cursor.parse(AT.read(query))
    return at if at.position else Cursor(position), number


class OrderLister:
    """Reads the orders that a request's `FILTERS` select. The methods can make several calls to
    replicas, so use them within `single_permit`, which keeps one slot under the frontend's
    concurrency limit for all those calls."""

    def __init__(self, dependencies: FrontendDependencies, query: Mapping[str, str]) -> None:
        """Parse the filters in `query`. Raises BadRequest."""
        items = tuple(filter(None, ITEM.read(query).split(",")))
        filters = fields.CUSTOMER.read(query), items, STATE.read(query)
        search = REFERENCE.read(query), SEARCH.read(query)
        self._wanted = OrderSearch(*filters, *search) if any(search) else OrderFilter(*filters)
        self._query: type[SelectOrders] = SearchOrders if any(search) else SelectOrders
        self._orders = OrderReader(dependencies.cluster, dependencies.reader)
        self._used = items  # until `_add_users` has read the items that use them
        self._scans = bool(items or self._wanted.state or any(search))

    async def oldest(self, at: Cursor, after: int, limit: int, level: str = LINEARIZABLE) -> Listed:
        """Read up to `limit` matching orders with numbers above `after`, oldest first, as they were
        at the ledger position `at`. Position 0 is the newest, and only then does the read
        consistency `level` apply. Raises CursorGone."""
        await self._add_users(level)
        customer = self._wanted.customer
        if not at.position and (level == LOCAL or not self._has(ListOrdersAt)):
            return self._filtered(await self._orders.page(after, limit, level, customer))
        if self._scans and self._has(SelectOrders):
            return await self._select(self._query(self._wanted, after, limit, *at))
        page = await self._ask(ListOrdersAt(after, limit, customer, *at), OrdersAt)
        return self._filtered(page, str(Cursor(page.position, page.chain)))

    async def newest(self, at: Cursor, before: int, limit: int) -> Listed:
        """Like `oldest`, for the orders below `before` (0 for no bound), newest first."""
        await self._add_users()
        if at.position or self._has(SelectOrders):
            query = self._query(self._wanted, before, limit, *at, newest_first=True)
            return await self._select(query)
        found, rest = await self._orders.newest(before, limit, self._wanted.customer)
        return Listed(self._matching(found), rest)

    async def with_times(self, at: Cursor, after: int, limit: int) -> Listed:
        """Like `oldest`, but also reads the `times` if the feature level allows that."""
        await self._add_users()
        if self._has(SelectOrders):
            return await self._select(self._query(self._wanted, after, limit, *at))
        return await self.oldest(at, after, limit)

    async def _add_users(self, level: str = LINEARIZABLE) -> None:
        """Add a room's tickets to the filter. Their seats follow their current `uses`, so the
        catalog decides, and not the `uses` in an order's ledger row."""
        if users := [each.item for each in await self._orders.reader.users(self._used, level)]:
            self._wanted = structs.replace(self._wanted, items=(*self._used, *users))
        self._used = ()

    def _has(self, query: type[SelectOrders | ListOrdersAt]) -> bool:
        return feature_level.known_enabled(self._orders.cluster, query.min_level)

    async def _select(self, query: SelectOrders) -> Listed:
        page = await self._ask(query, SelectedOrders)
        at = str(Cursor(page.position, page.chain))
        return Listed(page.orders, page.cursor or None, page.watermark, at, page.times)

    async def _ask[Response](
        self, query: SelectOrders | ListOrdersAt, kind: type[Response]
    ) -> Response:
        found = await self._orders.reader.ask_async("order", query, LEADER_FIRST)
        if isinstance(found, CursorInvalid):
            raise CursorGone(query.position, "read the list again from its first page")
        if not isinstance(found, kind):
            raise errors.NotServing("unexpected response from the order replica")
        return found

    def _filtered(self, page: Page | OrdersAt, at: str = "") -> Listed:
        rest = page.orders[-1].number if page.more else None
        return Listed(self._matching(page.orders), rest, page.watermark, at)

    def _matching(self, sales: Sequence[Sale]) -> Sequence[Sale]:
        if not self._scans:
            return sales
        return [each for each in sales if self._wanted.matches(as_order(each))]
