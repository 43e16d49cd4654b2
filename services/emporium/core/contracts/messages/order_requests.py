"""The requests to the order role, their responses, and the command in its log."""

from emporium.core.contracts.messages.catalog_requests import AnyOrder, LedgerRecord, Sale
from emporium.core.replication.wire import Int64, Record


class Purchase(Record, frozen=True):
    """Buy or sell one item, exactly once per idempotency key (`request_id`). A follower forwards
    the request to the leader unless it is already `forwarded`. Responses: OrderRecorded,
    PurchaseRefused, PurchaseConflict, or a record of `failures.py`."""

    item: str
    quantity: Int64
    side: str
    request_id: str
    forwarded: bool


class OrderRecorded(Record, frozen=True):
    """The order that the purchase placed. `repeated` is true if an earlier attempt placed it."""

    sale: Sale | AnyOrder
    repeated: bool


class PurchaseRefused(Record, frozen=True):
    """The purchase was rejected, as is a retry with its key. `reason` is as in `TakeRefused`."""

    reason: str


class PurchaseConflict(Record, frozen=True):
    """The idempotency key was used for a different request. HTTP 422."""


class ReadOrder(Record, frozen=True):
    """Read one order at the consistency level `read`, such as "linearizable". A follower that lacks
    the order forwards the query to the leader, unless the query is already `forwarded`. Responses:
    OrderFound, OrderMissing."""

    number: Int64
    read: str
    forwarded: bool = False


class OrderFound(Record, frozen=True):
    """The order that ReadOrder asked for: a `Sale` for a plain purchase, or for a cart an `Order`
    whose state may be stale."""

    sale: Sale | AnyOrder


class OrderMissing(Record, frozen=True):
    """No order has this number."""

    number: Int64


class OrdersSince(Record, frozen=True):
    """Read up to 256 orders after number `after`. `forwarded` is as in `ReadOrder`. Response:
    OrderPage."""

    after: Int64
    read: str
    forwarded: bool = False


class OrderPage(Record, frozen=True):
    """Orders by ascending number. `watermark` is the newest order's number."""

    orders: tuple[Sale | AnyOrder, ...]
    watermark: Int64


class FindPurchase(Record, frozen=True):
    """Look up the outcome of an idempotency key. Response: PurchaseFound."""

    request_id: str


class PurchaseFound(Record, frozen=True):
    """A key's outcome. `state` is recorded (with `number`), refused (with `reason`) or unknown."""

    state: str
    number: Int64
    reason: str


class RecordSales(Record, frozen=True):
    """The log command that appends catalog rows to the order group's ledger. Outcome:
    SalesRecorded, or Unavailable if `apply` stops at a row that does not continue that ledger."""

    sales: tuple[LedgerRecord, ...]


class SalesRecorded(Record, frozen=True):
    """All rows of the command are recorded. `watermark` is the number of rows in the ledger."""

    watermark: Int64


class OrderDigest(Record, frozen=True):
    """An order replica's state. Replicas at the same `applied` index have the same `digest`.

    `watermark` and `chain` are the newest order's number and hash. `items` is a JSON object with
    each item's units bought and sold_back, according to the orders."""

    applied: Int64
    digest: str
    watermark: Int64
    chain: str
    items: str
