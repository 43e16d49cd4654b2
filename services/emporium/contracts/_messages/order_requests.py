"""The requests to the order role, its answers, and the command in its log."""

from __future__ import annotations

from emporium.contracts._messages.catalog_requests import AnyOrder, LedgerRecord, Sale
from emporium.replication.wire import Int64, Record


class Purchase(Record, frozen=True):
    """Buy or sell, exactly once under the client's request id. A backup forwards it to the leader
    unless it is `forwarded` already. Answers: OrderRecorded, PurchaseRefused, PurchaseConflict,
    and those of `failures`."""

    item: str
    quantity: Int64
    side: str
    request_id: str
    forwarded: bool


class OrderRecorded(Record, frozen=True):
    """The order of the request id; its number is the sale's. `repeated`: it existed before."""

    sale: Sale | AnyOrder
    repeated: bool


class PurchaseRefused(Record, frozen=True):
    """There is no order and will be none under this request id. `reason`: see `TakeRefused`."""

    reason: str


class PurchaseConflict(Record, frozen=True):
    """The request id was used for another purchase (422)."""


class ReadOrder(Record, frozen=True):
    """Read one order at the read level `read`. A backup that lacks it forwards the question to the
    leader unless it is `forwarded` already. Answers: OrderFound, OrderMissing."""

    number: Int64
    read: str
    forwarded: bool = False


class OrderFound(Record, frozen=True):
    """The order, as its sale. A cart is an `Order`, whose state may be stale."""

    sale: Sale | AnyOrder


class OrderMissing(Record, frozen=True):
    """No order has this number."""

    number: Int64


class OrdersSince(Record, frozen=True):
    """Read up to 256 orders after number `after`. `forwarded`: see `ReadOrder`. Answer:
    OrderPage."""

    after: Int64
    read: str
    forwarded: bool = False


class OrderPage(Record, frozen=True):
    """Orders by ascending number. `watermark` is the newest order's number."""

    orders: tuple[Sale | AnyOrder, ...]
    watermark: Int64


class FindPurchase(Record, frozen=True):
    """Find out what became of a request id. Answer: PurchaseFound."""

    request_id: str


class PurchaseFound(Record, frozen=True):
    """`state`: recorded (with `number`), refused (with `reason`) or unknown."""

    state: str
    number: Int64
    reason: str


class RecordSales(Record, frozen=True):
    """Record the orders of sales. `apply` accepts only the next ones of the same ledger. Outcome:
    SalesRecorded, or Unavailable from the first on that isn't next."""

    sales: tuple[LedgerRecord, ...]


class SalesRecorded(Record, frozen=True):
    """All these sales have their orders; `watermark` is the newest order's number."""

    watermark: Int64


class AskOrderDigest(Record, frozen=True):
    """Read the digest of the orders at this replica. Answer: OrderDigest."""


class OrderDigest(Record, frozen=True):
    """`digest` is equal at equal `applied`. `watermark` and `chain` are those of the newest order.
    `items` is JSON: by item the pieces bought and sold_back, according to the orders."""

    applied: Int64
    digest: str
    watermark: Int64
    chain: str
    items: str
