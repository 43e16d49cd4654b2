"""Linearizable queries to the order group for the staff's pages, from feature level 5 on."""

from __future__ import annotations

from typing import ClassVar, TypeAlias

from emporium.contracts.events import OrderStatus, Part
from emporium.replication.wire import Int64, Record


class ReadSales(Record, frozen=True):
    """Sum up the ledger. The series covers the `last_s` seconds before the wall clock time `now`,
    or with 0 the whole sale. Response: SalesReport, with the sums of `items` and its `notable`."""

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
    """The sums over the first `counted` of the ledger's `rows`. Revenue can exceed 64 bits.

    `notable` names the best sellers and the next item to open. `items` has the units sold and the
    revenue of each item. Those units include used ones, and always cover all rows."""

    counted: Int64
    rows: Int64
    orders: dict[str, int]  # by state
    units: int
    revenue: int
    series: Series
    notable: tuple[str, ...]
    items: dict[str, tuple[int, int]]


class ReadHistory(Record, frozen=True):
    """Responses: OrderHistory, OrderMissing."""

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


Report: TypeAlias = ReadSales | ReadHistory | ListNewest
