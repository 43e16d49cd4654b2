"""Linearizable queries for the staff's pages, from feature level 5 on."""

from typing import ClassVar

from emporium.core.contracts.messages.catalog_requests import ExtendedItemDetails, ItemDetails
from emporium.core.contracts.messages.events import OrderStatus, Part
from emporium.core.contracts.messages.shop_requests import OrderList
from emporium.core.replication.wire import Int64, Record


class ReadSales(Record, frozen=True):
    """Read the order counts, units sold and revenue. The report's time series covers the `last_s`
    seconds before the wall clock time `now`, or all sales if `last_s` is 0. Response: SalesReport,
    with per-item sums for the requested `items` and for those in `SalesReport.notable`."""

    min_level: ClassVar[int] = 5
    now: Int64
    last_s: Int64
    utc_offset_s: Int64
    items: tuple[str, ...]
    forwarded: bool = False


class Series(Part, frozen=True):
    """The change in units sold and in revenue during consecutive intervals of `step_s`."""

    start_s: Int64
    step_s: Int64
    points: tuple[tuple[int, int], ...]


class SalesReport(Record, frozen=True):
    """Sales totals. The ledger has `rows` rows, and the totals cover the first `counted` rows.
    Revenue can exceed 64 bits.

    `notable` names the best sellers and the item whose sale starts next. `items` has the units sold
    and the revenue of each item. Those units include the units taken through `uses`, and cover the
    whole ledger even if `counted` is below `rows`."""

    counted: Int64
    rows: Int64
    orders: dict[str, int]  # by state
    units: int
    revenue: int
    series: Series
    notable: tuple[str, ...]
    items: dict[str, tuple[int, int]]


class ReadHistory(Record, frozen=True):
    """Read an order's state changes. Responses: OrderHistory, OrderMissing."""

    min_level: ClassVar[int] = 5
    number: Int64
    forwarded: bool = False


class OrderHistory(Record, frozen=True):
    """The states that an order has entered, each with its cluster time, oldest first."""

    states: tuple[tuple[OrderStatus, Int64], ...]


class ListNewest(Record, frozen=True):
    """Read up to `limit` of a customer's orders below the number `before` (0: no bound). Response:
    OrderList, but by descending number."""

    min_level: ClassVar[int] = 5
    customer: str
    before: Int64
    limit: Int64
    forwarded: bool = False


class ListOrdersAt(Record, frozen=True):
    """Read up to `limit` orders with numbers above `after`, optionally of one customer, as of the
    ledger row `position` with the hash `chain`. Position 0 means the newest row. Responses:
    OrdersAt, CursorInvalid."""

    min_level: ClassVar[int] = 6
    after: Int64
    limit: Int64
    customer: str
    position: Int64
    chain: str
    forwarded: bool = False


class OrdersAt(OrderList, frozen=True):
    """A page of orders, and the ledger position as of which it was read."""

    position: Int64
    chain: str


Report = ReadSales | ReadHistory | ListNewest | ListOrdersAt
"""The queries to the order group."""


class ReadFigures(Record, frozen=True):
    """Ask the catalog for the sales figures of `items`, and of the items in their `uses`, such as a
    ticket's hall. Responses: FiguresReport, ItemMissing."""

    min_level: ClassVar[int] = 6
    items: tuple[str, ...]


class ItemFigures(Part, frozen=True):
    """An item's sales figures. `sold` counts its units in confirmed orders. `taken` has the units
    of other items that its held and confirmed orders took through `uses`."""

    view: ItemDetails | ExtendedItemDetails
    sold: Int64
    taken: dict[str, int]
    revision: str


class FiguresReport(Record, frozen=True):
    """The figures of several items, read at the same log index."""

    items: tuple[ItemFigures, ...]


class ReadOccupancy(ReadFigures, frozen=True):
    """Like ReadFigures, but also asks for the units that orders occupy of each item. Responses:
    OccupancyReport, ItemMissing."""

    min_level: ClassVar[int] = 7


class OccupancyReport(FiguresReport, frozen=True):
    """Adds the occupied units of each item, even if it has no capacity."""

    occupied: dict[str, int]


class ListUsers(Record, frozen=True):
    """Like QueryTopic, for the items whose `uses` name any of the items `used`. Response:
    ItemList."""

    used: tuple[str, ...]
    read: str
    after: str = ""
    limit: Int64 = 0


class FindCurrentSales(Record, frozen=True):
    """Ask the catalog which items need the staff's attention now. Response: CurrentSales."""

    min_level: ClassVar[int] = 7


class CurrentSales(Record, frozen=True):
    """The items that need the staff's attention. `items` names a few items of each of three kinds:
    items of which existing orders need more units than were removed from the stock
    (`uncounted_units`), the newest items on sale, and the items whose sales start next.
    `open_items` counts all items that are on sale now."""

    items: tuple[str, ...]
    open_items: Int64
